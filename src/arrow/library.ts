import type { ViewFields } from "../codec/classes/serializers.ts";
import { formatOf, Type, type TypeInfo } from "./format.ts";
import type { StoredBatch, StoredField, StoredSchema } from "./stored.ts";

/** An adapter for an Arrow library. */
export interface Library {
  /** The prototype of the library's tables. */
  readonly prototype: object;
  /** Converts a table to its encoded form. */
  store(table: object): [schema: StoredSchema, batches: readonly StoredBatch[]];
  /** Builds a table over the buffers of the encoded form. */
  load(schema: StoredSchema, batches: readonly StoredBatch[]): object;
}

/** A column's name and type. The fields of apache-arrow and of flechette both have this shape. */
export interface LibraryField {
  readonly name: string;
  readonly type: LibraryType;
  readonly nullable: boolean;
  readonly metadata: ReadonlyMap<string, string> | null;
}

/** A column type in either library. Some parameters appear twice because apache-arrow names them differently. */
export interface LibraryType extends TypeInfo {
  readonly children?: readonly LibraryField[] | null;
  readonly dictionary?: LibraryType;
  readonly indices?: LibraryType;
  readonly keysSorted?: boolean;
  readonly ordered?: boolean;
  readonly isOrdered?: boolean;
  readonly isSigned?: boolean;
  readonly byteWidth?: number;
  readonly listSize?: number;
}

/** Converts a library's field to its encoded form. */
export function describe({ name, type, nullable, metadata }: LibraryField): StoredField {
  const isDictionary = type.typeId === Type.Dictionary;
  const own = isDictionary ? type.indices! : type;
  const signed = own.isSigned ?? own.signed;
  const stride = own.byteWidth ?? own.listSize ?? own.stride;
  return {
    name: String(name),
    format: formatOf({ ...factsOf(own), signed, stride }),
    nullable: nullable !== false,
    ...(metadata && metadata.size > 0 && { metadata: new Map(metadata) }),
    ...(!isDictionary && type.children?.length && { children: type.children.map(describe) }),
    ...(isDictionary && {
      dictionary: describe({ name: "", type: type.dictionary!, nullable: true, metadata: null }),
      ordered: type.isOrdered ?? type.ordered ?? false,
    }),
    ...(type.typeId === Type.Map && { keysSorted: type.keysSorted ?? false }),
  };
}

/** Copies a type's parameters one by one, because some are getters, which a spread would skip. */
function factsOf({ typeId, bitWidth, precision, scale, unit, timezone, mode, typeIds }: LibraryType): TypeInfo {
  return { typeId, bitWidth, precision, scale, unit, timezone, mode, typeIds };
}

/** Returns the constructor arguments of the types for which both libraries take the same ones, by type id. */
export function commonArgs({ precision, unit, bitWidth, timezone, stride }: TypeInfo): Record<number, unknown[]> {
  return {
    [Type.Float]: [precision],
    [Type.Date]: [unit],
    // Older versions of flechette do not derive the bit width from the unit.
    [Type.Time]: [unit, bitWidth],
    [Type.Timestamp]: [unit, timezone],
    [Type.Interval]: [unit],
    [Type.Duration]: [unit],
    [Type.FixedSizeBinary]: [stride],
  };
}

/** Maps each type id to its name. apache-arrow and flechette name their type constructors after these names. */
export const TYPE_NAMES = new Map<number, string>(Object.entries(Type).map(([name, id]) => [id, name]));

/** The properties that both Arrow libraries use to link a table to its columns, chunks and nested arrays. */
interface Node {
  readonly children?: readonly Node[] | null;
  readonly data?: readonly (Node | Uint8Array)[];
  readonly dictionary?: Node;
}

/** Lists the typed arrays of each chunk of a table. Columns and rows read through the same chunks. */
export function viewFieldsOf(table: object): ViewFields[] {
  const nodes = new Set<Node>([table]);
  const fields: ViewFields[] = [];
  // Iterating a Set also visits entries added during the loop.
  for (const node of nodes) {
    const { children, data = [], dictionary } = node;
    for (const next of [...(children ?? []), ...data, dictionary])
      if (next && !ArrayBuffer.isView(next)) nodes.add(next);
    // Read descriptors instead of values, because a getter may decode a whole dictionary.
    const properties = Object.entries(Object.getOwnPropertyDescriptors(node));
    const names = properties.filter(([, { value }]) => ArrayBuffer.isView(value)).map(([name]) => name);
    if (names.length > 0) fields.push([node, names]);
  }
  return fields;
}

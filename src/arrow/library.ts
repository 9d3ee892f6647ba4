import { formatOf, Type, type TypeFacts } from "./format.ts";
import type { StoredBatch, StoredField, StoredSchema } from "./stored.ts";

/** A library for Arrow's tables. */
export interface Library {
  /** Its tables inherit from this. */
  readonly prototype: object;
  /** Returns the parts of a table for a message. */
  store(table: object): [schema: StoredSchema, batches: readonly StoredBatch[]];
  /** Returns a table over the parts of a message. */
  load(schema: StoredSchema, batches: readonly StoredBatch[]): object;
}

/** A column's name and type, as both libraries have them. */
export interface LibraryField {
  readonly name: string;
  readonly type: LibraryType;
  readonly nullable: boolean;
  readonly metadata: ReadonlyMap<string, string> | null;
}

/** The parameters have other names in apache-arrow. */
export interface LibraryType extends TypeFacts {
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

/** Describes a column for a message. */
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

/** Some of the fields are getters, which a copy by `...` would leave out. */
function factsOf({ typeId, bitWidth, precision, scale, unit, timezone, mode, typeIds }: LibraryType): TypeFacts {
  return { typeId, bitWidth, precision, scale, unit, timezone, mode, typeIds };
}

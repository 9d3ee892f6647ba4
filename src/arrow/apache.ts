import { InvalidArgumentError } from "../base/errors.ts";
import { type Chunk, ChunkWriter } from "./chunk.ts";
import { hasOffsets, hasValidity, parseFormat, Type } from "./format.ts";
import { describe, type Library, type LibraryField, type LibraryType } from "./library.ts";
import {
  type Elements,
  type ElementsConstructor,
  emptyArray,
  type StoredArray,
  type StoredBatch,
  type StoredField,
  type StoredSchema,
  viewAs,
} from "./stored.ts";

// biome-ignore lint/suspicious/noExplicitAny: the library's own types must not be needed without it
type Constructor = new (...args: any[]) => any;

/**
 * The exports of apache-arrow that are used here.
 *
 * @example `const arrow: ApacheArrow = await import("apache-arrow");`
 */
export interface ApacheArrow {
  readonly Table: Constructor;
  readonly RecordBatch: Constructor;
  readonly Schema: Constructor;
  readonly Vector: Constructor;
  readonly Data: Constructor;
  tableFromIPC(bytes: Uint8Array): object;
}

/** Its class `Data`. */
interface Data {
  readonly type: LibraryType;
  readonly length: number;
  readonly offset: number;
  readonly nullCount: number;
  readonly children: readonly Data[];
  readonly values?: Elements;
  readonly valueOffsets?: Int32Array | BigInt64Array;
  readonly typeIds?: Int8Array;
  readonly nullBitmap?: Uint8Array;
  readonly variadicBuffers?: readonly Uint8Array[];
  readonly dictionary?: { readonly data: readonly Data[] };
}

interface Table {
  readonly schema: { readonly fields: readonly LibraryField[]; readonly metadata: ReadonlyMap<string, string> };
  readonly batches: readonly { readonly schema: object; readonly numRows: number; readonly data: Data }[];
}

/** Classes of types by their number; they get the parameters and the children. */
type Makers = Record<string, Constructor | undefined>;

/** Stores and loads tables of apache-arrow. */
export class Apache implements Library {
  readonly prototype: object;
  readonly #arrow: ApacheArrow;

  constructor(arrow: ApacheArrow) {
    this.#arrow = arrow;
    this.prototype = arrow.Table.prototype as object;
  }

  store(table: object): [StoredSchema, StoredBatch[]] {
    const { schema, batches } = table as Table;
    const writer = new ChunkWriter();
    // A batch without rows may lack the data of its columns.
    const filled = batches.filter(batch => batch.numRows > 0);
    const columns = filled[0]?.data.children;
    // For columns with the same name, the library's schema has the type of the last one.
    const fields = schema.fields.map(({ name, nullable, metadata, type }, i) =>
      describe({ name, nullable, metadata, type: columns?.[i]?.type ?? type }),
    );
    const stored = filled.map(({ numRows, data }) => ({
      length: numRows,
      columns: fields.map((field, i) => writer.store(field, chunkOf(data.children[i]!))),
    }));
    return [{ fields, ...(schema.metadata.size > 0 && { metadata: new Map(schema.metadata) }) }, stored];
  }

  load({ fields, metadata }: StoredSchema, batches: readonly StoredBatch[]): object {
    const { Schema, RecordBatch, Table, Data } = this.#arrow;
    const schema = new Schema(
      fields.map(field => this.#field(field)),
      metadata,
    ) as Table["schema"];
    const rows = this.#make("Struct", schema.fields);
    const dictionaries = new Map<readonly StoredArray[], object>();
    const made = batches.map(({ length, columns }) => {
      const children = columns.map((column, i) => this.#data(schema.fields[i]!.type, fields[i]!, column, dictionaries));
      return new RecordBatch(schema, new Data(rows, 0, length, 0, [], children)) as Table["batches"][number];
    });
    // A batch gives columns with the same name one type in its schema, and a table must have the same one.
    return new Table(made[0]?.schema ?? schema, made) as object;
  }

  #make(name: string, ...args: unknown[]): LibraryType {
    const type = (this.#arrow as unknown as Makers)[name];
    if (type !== undefined) return new type(...args) as LibraryType;
    throw new InvalidArgumentError(
      `this version of apache-arrow has no type ${name}`,
      {},
      "Read the table with a newer version, or with @uwdata/flechette.",
    );
  }

  #field(field: StoredField): LibraryField {
    return this.#make(
      "Field",
      field.name,
      this.#type(field),
      field.nullable,
      field.metadata,
    ) as unknown as LibraryField;
  }

  #type(field: StoredField): LibraryType {
    const { typeId, signed, bitWidth, precision, scale, unit, timezone, stride, mode, typeIds } = parseFormat(
      field.format,
    );
    if (field.dictionary !== undefined) {
      const indexes = this.#type({ ...field, dictionary: undefined });
      return this.#make("Dictionary", this.#type(field.dictionary), indexes, null, field.ordered);
    }
    const children = (field.children ?? []).map(child => this.#field(child));
    const [name] = Object.entries(Type).find(([, id]) => id === typeId)!;
    const [child] = children;
    switch (typeId) {
      case Type.Int:
        return this.#make("Int", signed, bitWidth);
      case Type.Float:
        return this.#make("Float", precision);
      case Type.Decimal:
        return this.#make("Decimal", scale, precision, bitWidth);
      case Type.Date:
        return this.#make("Date_", unit);
      case Type.Time:
        return this.#make("Time", unit, bitWidth);
      case Type.Timestamp:
        return this.#make("Timestamp", unit, timezone);
      case Type.FixedSizeBinary:
        return this.#make("FixedSizeBinary", stride);
      case Type.FixedSizeList:
        return this.#make("FixedSizeList", stride, child);
      case Type.Map:
        return this.#make("Map_", child, field.keysSorted);
      case Type.Union:
        return this.#make("Union", mode, typeIds, children);
      case Type.Struct:
        return this.#make("Struct", children);
      case Type.Interval:
      case Type.Duration:
        return this.#make(name, unit);
      default:
        return child === undefined ? this.#make(name) : this.#make(name, child);
    }
  }

  #data(
    type: LibraryType,
    field: StoredField,
    { length, nullCount, buffers, children = [], dictionary }: StoredArray,
    dictionaries: Map<readonly StoredArray[], object>,
  ): object {
    const facts = parseFormat(field.format);
    const [validity, ...rest] = (hasValidity(facts) ? buffers : [null, ...buffers]) as (Elements | null)[];
    const { ArrayType, OffsetArrayType } = (type.indices ?? type) as unknown as Record<string, ElementsConstructor>;
    const typeIds = facts.typeId === Type.Union ? viewAs(Int8Array, rest.shift()!) : undefined;
    const offsets = hasOffsets(facts) ? rest.shift()! : undefined;
    const values = rest.shift();
    const below = children.map((child, i) =>
      this.#data(type.children![i]!.type, field.children![i]!, child, dictionaries),
    );
    let vector: object | undefined;
    if (dictionary !== undefined) {
      vector = dictionaries.get(dictionary);
      vector ??= new this.#arrow.Vector(
        (dictionary.length > 0 ? dictionary : [emptyArray(field.dictionary!)]).map(part =>
          this.#data(type.dictionary!, field.dictionary!, part, dictionaries),
        ),
      ) as object;
      dictionaries.set(dictionary, vector);
    }
    const parts = [
      offsets && viewAs(OffsetArrayType!, offsets),
      values && viewAs(ArrayType!, values),
      validity ?? new Uint8Array(0),
      typeIds,
    ];
    return new this.#arrow.Data(type, 0, length, nullCount, parts, below, vector, rest) as object;
  }
}

function chunkOf(data: Data): Chunk {
  const { dictionary } = data;
  return {
    length: data.length,
    firstBit: data.offset,
    nullCount: data.nullCount,
    validity: data.nullBitmap,
    values: data.values,
    offsets: data.valueOffsets,
    typeIds: data.typeIds,
    texts: data.variadicBuffers,
    children: data.children.map(chunkOf),
    dictionary: dictionary && { key: dictionary, parts: () => dictionary.data.map(chunkOf) },
  };
}

import { InvalidArgumentError } from "../base/errors.ts";
import { type Chunk, ChunkWriter } from "./chunk.ts";
import { parseFormat, Type } from "./format.ts";
import { commonArgs, describe, type Library, type LibraryField, type LibraryType, TYPE_NAMES } from "./library.ts";
import {
  type ElementsConstructor,
  emptyArray,
  nameBuffers,
  type StoredArray,
  type StoredBatch,
  type StoredField,
  type StoredSchema,
  viewAs,
} from "./stored.ts";

// biome-ignore lint/suspicious/noExplicitAny: the library's own types must not be needed without it
type Constructor = new (...args: any[]) => any;

/** The exports of apache-arrow that are used here. */
export interface ApacheArrow {
  readonly Table: Constructor;
  readonly RecordBatch: Constructor;
  readonly Schema: Constructor;
  readonly Vector: Constructor;
  readonly Data: Constructor;
  tableFromIPC(bytes: Uint8Array): object;
}

/** The parts of apache-arrow's `Data` class that are used here. */
interface Data extends Pick<Chunk, "length" | "nullCount" | "values" | "typeIds"> {
  readonly type: LibraryType;
  readonly offset: number;
  readonly children: readonly Data[];
  readonly valueOffsets?: Chunk["offsets"];
  readonly nullBitmap?: Uint8Array;
  readonly variadicBuffers?: readonly Uint8Array[];
  readonly dictionary?: { readonly data: readonly Data[] };
}

interface Table {
  readonly schema: { readonly fields: readonly LibraryField[]; readonly metadata: ReadonlyMap<string, string> };
  readonly batches: readonly { readonly schema: object; readonly numRows: number; readonly data: Data }[];
}

/** apache-arrow's constructors, looked up by name. */
type Constructors = Record<string, Constructor | undefined>;

/** Converts apache-arrow tables to and from their encoded form. */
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
    // Skip empty batches, which may have no column data at all.
    const nonEmpty = batches.filter(batch => batch.numRows > 0);
    const columns = nonEmpty[0]?.data.children;
    // The library's schema gives same-named columns the type of the last one, so take each type from the column data.
    const fields = schema.fields.map(({ name, nullable, metadata, type }, i) =>
      describe({ name, nullable, metadata, type: columns?.[i]?.type ?? type }),
    );
    const stored = nonEmpty.map(({ numRows, data }) => ({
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
    const rows = this.#create("Struct", schema.fields);
    const dictionaries = new Map<readonly StoredArray[], object>();
    const loaded = batches.map(({ length, columns }) => {
      const children = columns.map((column, i) => this.#data(schema.fields[i]!.type, fields[i]!, column, dictionaries));
      return new RecordBatch(schema, new Data(rows, 0, length, 0, [], children)) as Table["batches"][number];
    });
    // RecordBatch changes the types of same-named columns. Give the Table a batch's schema, so that the two match.
    return new Table(loaded[0]?.schema ?? schema, loaded) as object;
  }

  #create<T = LibraryType>(name: string, ...args: unknown[]): T {
    const type = (this.#arrow as unknown as Constructors)[name];
    if (type !== undefined) return new type(...args) as T;
    throw new InvalidArgumentError(
      `this version of apache-arrow has no type ${name}`,
      {},
      "Read the table with a newer version, or with @uwdata/flechette.",
    );
  }

  #field(field: StoredField): LibraryField {
    return this.#create("Field", field.name, this.#type(field), field.nullable, field.metadata);
  }

  #type(field: StoredField): LibraryType {
    const facts = parseFormat(field.format);
    const { typeId, signed, bitWidth, precision, scale, stride, mode, typeIds } = facts;
    if (field.dictionary !== undefined) {
      const indexes = this.#type({ ...field, dictionary: undefined });
      return this.#create("Dictionary", this.#type(field.dictionary), indexes, null, field.ordered);
    }
    const children = (field.children ?? []).map(child => this.#field(child));
    const [child] = children;
    // Constructor arguments by type. Types that are not listed take only their child field, if they have one.
    const args: Record<number, unknown[]> = {
      ...commonArgs(facts),
      [Type.Int]: [signed, bitWidth],
      [Type.Decimal]: [scale, precision, bitWidth],
      [Type.FixedSizeList]: [stride, child],
      [Type.Map]: [child, field.keysSorted],
      [Type.Union]: [mode, typeIds, children],
      [Type.Struct]: [children],
    };
    const suffix = typeId === Type.Date || typeId === Type.Map ? "_" : "";
    return this.#create(`${TYPE_NAMES.get(typeId)}${suffix}`, ...(args[typeId] ?? children.slice(0, 1)));
  }

  #data(
    type: LibraryType,
    field: StoredField,
    array: StoredArray,
    dictionaries: Map<readonly StoredArray[], object>,
  ): object {
    const { length, nullCount, children = [], dictionary } = array;
    const { validity, typeIds, offsets, values, dataBuffers } = nameBuffers(parseFormat(field.format), array);
    const { ArrayType, OffsetArrayType } = (type.indices ?? type) as unknown as Record<string, ElementsConstructor>;
    const childData = children.map((child, i) =>
      this.#data(type.children![i]!.type, field.children![i]!, child, dictionaries),
    );
    const vector =
      dictionary &&
      dictionaries.getOrInsertComputed(dictionary, () => {
        const chunks = dictionary.length > 0 ? dictionary : [emptyArray(field.dictionary!)];
        return new this.#arrow.Vector(
          chunks.map(chunk => this.#data(type.dictionary!, field.dictionary!, chunk, dictionaries)),
        );
      });
    const buffersByType = [
      offsets && viewAs(OffsetArrayType!, offsets),
      values && viewAs(ArrayType!, values),
      validity,
      typeIds,
    ];
    return new this.#arrow.Data(type, 0, length, nullCount, buffersByType, childData, vector, dataBuffers) as object;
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
    dataBuffers: data.variadicBuffers,
    children: data.children.map(chunkOf),
    dictionary: dictionary && { key: dictionary, chunks: () => dictionary.data.map(chunkOf) },
  };
}

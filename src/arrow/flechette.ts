import { InvalidArgumentError } from "../base/errors.ts";
import { type Chunk, ChunkWriter } from "./chunk.ts";
import { isView, parseFormat, Type } from "./format.ts";
import { commonArgs, describe, type Library, type LibraryField, type LibraryType, TYPE_NAMES } from "./library.ts";
import {
  type ElementsConstructor,
  nameBuffers,
  type StoredArray,
  type StoredBatch,
  type StoredField,
  type StoredSchema,
  viewAs,
} from "./stored.ts";

// biome-ignore lint/suspicious/noExplicitAny: the library's own types must not be needed without it
type AnyFunction = (...args: any[]) => any;
// biome-ignore lint/suspicious/noExplicitAny: as above
type Constructor = new (...args: any[]) => any;

/** The exports of flechette that are used here. */
export interface Flechette {
  readonly Table: Constructor;
  readonly Column: Constructor;
  readonly batchType: AnyFunction;
  readonly dictionary: AnyFunction;
  readonly tableFromIPC: AnyFunction;
}

/**
 * How flechette converts values to JavaScript. These are the options of its `tableFromIPC`.
 *
 * @example
 * ```ts
 * import * as flechette from "@uwdata/flechette";
 * useArrow(flechette, { useDate: true, useBigInt: true });
 * ```
 */
export interface FlechetteOptions {
  /** Dates and timestamps are Dates, not numbers. Default: false. */
  readonly useDate?: boolean;
  /** Decimals are scaled integers, not fractions. Default: false. */
  readonly useDecimalInt?: boolean;
  /** 64-bit integers are BigInts, not numbers. Default: false. */
  readonly useBigInt?: boolean;
  /** Timestamps are BigInts in their own unit, without rounding. Older versions of flechette ignore it. Default: false. */
  readonly useBigIntTimestamp?: boolean;
  /** Arrow's maps are Maps, not arrays of pairs. Default: false. */
  readonly useMap?: boolean;
  /** Rows and structs are proxies that read columns lazily. Default: false. */
  readonly useProxy?: boolean;
}

/** The parts of flechette's `Batch` class that are used here. */
interface Batch extends Pick<Chunk, "length" | "nullCount" | "validity" | "values" | "offsets" | "sizes" | "typeIds"> {
  readonly type: LibraryType;
  readonly children?: readonly Batch[];
  readonly data?: readonly Uint8Array[];
  readonly dictionary?: Column;
  value(index: number): unknown;
}

interface Column {
  readonly data: readonly Batch[];
  cache(): unknown;
}

interface Table {
  readonly schema: { readonly fields: readonly LibraryField[]; readonly metadata: ReadonlyMap<string, string> | null };
  readonly children: readonly Column[];
}

/** Caches a Column per dictionary and type object, because flechette's writer can't share one between types. */
type Dictionaries = Map<readonly StoredArray[], Map<LibraryType, Column>>;

/** The row count of each batch, for tables that have no columns. flechette records lengths only in columns. */
const lengthsWithoutColumns = new WeakMap<object, number[]>();

/** Arrow metadata version V5 (encoded as 4), and little-endian byte order. */
const SCHEMA = { version: 4, endianness: 0 };

/** Converts flechette tables to and from their encoded form. */
export class FlechetteLibrary implements Library {
  readonly prototype: object;
  readonly #flechette: Flechette;
  readonly #options: FlechetteOptions;

  constructor(flechette: Flechette, options: FlechetteOptions) {
    this.#flechette = flechette;
    this.#options = options;
    this.prototype = flechette.Table.prototype as object;
  }

  store(table: object): [StoredSchema, StoredBatch[]] {
    const { schema, children } = table as Table;
    const fields = schema.fields.map(describe);
    const lengths = children[0]?.data.map(batch => batch.length) ?? lengthsWithoutColumns.get(table) ?? [];
    if (children.some(({ data }) => data.length !== lengths.length || data.some((b, i) => b.length !== lengths[i]))) {
      throw new InvalidArgumentError(
        "the columns of the table have batches of different lengths",
        {},
        "Split all columns at the same rows.",
      );
    }
    const writer = new ChunkWriter();
    const batches = lengths.map((length, batchIndex) => ({
      length,
      columns: fields.map((field, i) => writer.store(field, chunkOf(children[i]!.data[batchIndex]!))),
    }));
    return [{ fields, ...(schema.metadata?.size && { metadata: new Map(schema.metadata) }) }, batches];
  }

  load({ fields, metadata }: StoredSchema, batches: readonly StoredBatch[]): object {
    const { Table, Column } = this.#flechette;
    const schema = { ...SCHEMA, fields: fields.map(field => this.#field(field)), metadata: metadata ?? null };
    const dictionaries: Dictionaries = new Map();
    const columns = fields.map((field, i) => {
      const { type } = schema.fields[i]!;
      const chunks = batches.map(({ columns }) => this.#batch(type, field, columns[i]!, dictionaries));
      return new Column(chunks, type) as object;
    });
    const table = new Table(schema, columns, this.#options.useProxy) as object;
    if (fields.length === 0)
      lengthsWithoutColumns.set(
        table,
        batches.map(({ length }) => length),
      );
    return table;
  }

  #create(name: string, ...args: unknown[]): LibraryType {
    const factory = (this.#flechette as unknown as Record<string, AnyFunction | undefined>)[name];
    if (factory !== undefined) return factory(...args) as LibraryType;
    throw new InvalidArgumentError(`this version of @uwdata/flechette has no type ${name}`, {}, "Upgrade it.");
  }

  #field(field: StoredField): LibraryField {
    return { name: field.name, type: this.#type(field), nullable: field.nullable, metadata: field.metadata ?? null };
  }

  #type(field: StoredField): LibraryType {
    const facts = parseFormat(field.format);
    const { typeId, signed, bitWidth, precision, scale, stride, mode, typeIds } = facts;
    if (field.dictionary !== undefined) {
      const indexes = this.#type({ ...field, dictionary: undefined });
      return this.#create("dictionary", this.#type(field.dictionary), indexes, field.ordered);
    }
    const children = (field.children ?? []).map(child => this.#field(child));
    if (typeId === Type.Struct) return { typeId, children };
    // flechette's `map()` would wrap the key and value in a new entries field, so build the type directly.
    if (typeId === Type.Map)
      return { typeId, keysSorted: field.keysSorted, children, offsets: Int32Array } as LibraryType;
    // Factory arguments by type. Types that are not listed take only their child fields.
    const args: Record<number, unknown[]> = {
      ...commonArgs(facts),
      [Type.Int]: [bitWidth, signed],
      [Type.Decimal]: [precision, scale, bitWidth],
      [Type.FixedSizeList]: [children[0], stride],
      [Type.Union]: [mode, children, typeIds],
    };
    return this.#create(nameOf(typeId), ...(args[typeId] ?? children));
  }

  #batch(type: LibraryType, field: StoredField, array: StoredArray, dictionaries: Dictionaries): Batch {
    const { length, nullCount, children, dictionary } = array;
    const facts = parseFormat(field.format);
    const { typeId } = facts;
    const own = (type.indices ?? type) as unknown as { values?: ElementsConstructor; offsets: ElementsConstructor };
    const { validity, typeIds, offsets, sizes, values: data, dataBuffers } = nameBuffers(facts, array);
    const values = data && viewAs(own.values ?? Uint8Array, data);
    const BatchType = this.#flechette.batchType(type, this.#options, field.metadata) as Constructor;
    // flechette rejects a negative decimal scale, so build the batch with scale 0 and multiply its values by `factor`.
    const factor = typeId === Type.Decimal && facts.scale! < 0 ? 10 ** -facts.scale! : undefined;
    const batch = new BatchType({
      ...{ length, nullCount, validity, typeIds },
      offsets: offsets && viewAs(own.offsets, offsets),
      sizes: sizes && viewAs(own.offsets, sizes),
      type: factor === undefined ? type : { ...type, scale: 0 },
      // Trim the padding of integer arrays: they may hold run ends, and flechette searches the whole array.
      values: typeId === Type.Int && values && values.length > length ? values.subarray(0, length) : values,
      children: field.children?.map((child, i) =>
        this.#batch(type.children![i]!.type, child, children![i]!, dictionaries),
      ),
      ...(isView(facts) && { data: dataBuffers }),
    }) as Batch;
    if (factor !== undefined) {
      const unscaled = batch.value.bind(batch);
      Object.assign(
        batch,
        { type },
        this.#options.useDecimalInt || { value: (i: number) => Number(unscaled(i)) * factor },
      );
    }
    if (dictionary !== undefined) this.#setDictionary(batch, field.dictionary!, dictionary, dictionaries);
    return batch;
  }

  /** Attaches a dictionary to a batch lazily. flechette's own method decodes all values up front, which can throw. */
  #setDictionary(batch: Batch, field: StoredField, chunks: readonly StoredArray[], dictionaries: Dictionaries): void {
    const type = batch.type.dictionary!;
    const columns = dictionaries.getOrInsertComputed(chunks, () => new Map());
    const [first] = columns.values();
    const dictionary = columns.getOrInsertComputed(type, () => {
      const data = first?.data ?? chunks.map(chunk => this.#batch(type, field, chunk, dictionaries));
      return new this.#flechette.Column(data, type) as Column;
    });
    const get = () => {
      const value = (first ?? dictionary).cache();
      Object.defineProperty(batch, "cache", { value });
      return value;
    };
    Object.defineProperty(Object.assign(batch, { dictionary }), "cache", { get, configurable: true });
  }
}

/** Returns the name of flechette's factory function for a type, such as `largeUtf8`. */
function nameOf(typeId: number): string {
  const name = typeId === Type.Null ? "NullType" : TYPE_NAMES.get(typeId)!;
  return name.charAt(0).toLowerCase() + name.slice(1);
}

function chunkOf(batch: Batch): Chunk {
  const { dictionary } = batch;
  return {
    length: batch.length,
    firstBit: 0,
    nullCount: batch.nullCount,
    validity: batch.validity,
    values: batch.values,
    offsets: batch.offsets,
    sizes: batch.sizes,
    typeIds: batch.typeIds,
    dataBuffers: batch.data,
    children: (batch.children ?? []).map(chunkOf),
    dictionary: dictionary && { key: dictionary.data, chunks: () => dictionary.data.map(chunkOf) },
  };
}

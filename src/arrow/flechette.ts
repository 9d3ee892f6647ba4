import { InvalidArgumentError } from "../errors.ts";
import { type Chunk, ChunkWriter } from "./chunk.ts";
import { hasOffsets, hasValidity, parseFormat, Type } from "./format.ts";
import { isFile } from "./ipc/metadata.ts";
import { partsOfStream } from "./ipc/parts.ts";
import { describe, type Library, type LibraryField, type LibraryType } from "./library.ts";
import { carryOwnBytes } from "./own-bytes.ts";
import {
  type Elements,
  type ElementsConstructor,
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

/**
 * The exports of flechette that are used here.
 *
 * @example `const flechette: Flechette = await import("@uwdata/flechette");`
 */
export interface Flechette {
  readonly Table: Constructor;
  readonly Column: Constructor;
  readonly batchType: AnyFunction;
  readonly dictionary: AnyFunction;
  readonly tableFromIPC: AnyFunction;
}

/**
 * How flechette shows values; they are the options of its `tableFromIPC`.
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
  /** Arrow's maps are Maps, not arrays of pairs. Default: false. */
  readonly useMap?: boolean;
  /** Rows and structs are proxies, which read a column only when it is asked for. Default: false. */
  readonly useProxy?: boolean;
}

/** Its class `Batch`. */
interface Batch {
  readonly type: LibraryType;
  readonly length: number;
  readonly nullCount: number;
  readonly children?: readonly Batch[];
  readonly values?: Elements;
  readonly offsets?: Int32Array | BigInt64Array;
  readonly sizes?: Int32Array | BigInt64Array;
  readonly typeIds?: Int8Array;
  readonly validity?: Uint8Array;
  readonly data?: readonly Uint8Array[];
  readonly dictionary?: Column;
}

interface Column {
  readonly data: readonly Batch[];
}

interface Table {
  readonly schema: { readonly fields: readonly LibraryField[]; readonly metadata: ReadonlyMap<string, string> | null };
  readonly children: readonly Column[];
}

/** The last dictionary of each type. Columns with the same one get a column each, or flechette could not write them. */
type Dictionaries = Map<LibraryType, { parts: readonly StoredArray[]; column: object }>;

/** Version 5 of Arrow's metadata, and little-endian numbers. */
const SCHEMA = { version: 4, endianness: 0 };

/** Stores and loads tables of flechette. */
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
    const lengths = (children[0]?.data ?? []).map(batch => batch.length);
    if (children.some(({ data }) => data.length !== lengths.length || data.some((b, i) => b.length !== lengths[i]))) {
      throw new InvalidArgumentError(
        "the columns of the table have parts of different lengths",
        {},
        "Make each column of parts that end at the same rows.",
      );
    }
    const writer = new ChunkWriter();
    const batches = lengths.map((length, part) => ({
      length,
      columns: fields.map((field, i) => writer.store(field, chunkOf(children[i]!.data[part]!))),
    }));
    carryOwnBytes(writer.arrays);
    return [{ fields, ...(schema.metadata?.size && { metadata: new Map(schema.metadata) }) }, batches];
  }

  load({ fields, metadata }: StoredSchema, batches: readonly StoredBatch[]): object {
    const { Table, Column } = this.#flechette;
    const schema = { ...SCHEMA, fields: fields.map(field => this.#field(field)), metadata: metadata ?? null };
    const dictionaries: Dictionaries = new Map();
    const columns = fields.map((field, i) => {
      const { type } = schema.fields[i]!;
      const parts = batches.map(({ columns }) => this.#batch(type, field, columns[i]!, dictionaries));
      return new Column(parts, type) as object;
    });
    return new Table(schema, columns, this.#options.useProxy) as object;
  }

  parse(bytes: Uint8Array): object {
    const { Column, Table, tableFromIPC } = this.#flechette;
    // A file cannot replace a dictionary.
    const parts = isFile(bytes) ? [] : partsOfStream(bytes);
    if (parts.length < 2) return tableFromIPC(bytes, this.#options) as object;
    const tables = parts.map(part => tableFromIPC(part, this.#options) as Table);
    const { schema } = tables[0]!;
    const columns = schema.fields.map(({ type }, i) => {
      const batches = tables.flatMap(({ children }) => children[i]!.data);
      return new Column(batches, type) as object;
    });
    return new Table(schema, columns, this.#options.useProxy) as object;
  }

  #make(name: string, ...args: unknown[]): LibraryType {
    return (this.#flechette as unknown as Record<string, AnyFunction>)[name]!(...args) as LibraryType;
  }

  #field(field: StoredField): LibraryField {
    return { name: field.name, type: this.#type(field), nullable: field.nullable, metadata: field.metadata ?? null };
  }

  #type(field: StoredField): LibraryType {
    const { typeId, signed, bitWidth, precision, scale, unit, timezone, stride, mode, typeIds } = parseFormat(
      field.format,
    );
    if (field.dictionary !== undefined) {
      const indexes = this.#type({ ...field, dictionary: undefined });
      return this.#make("dictionary", this.#type(field.dictionary), indexes, field.ordered);
    }
    const children = (field.children ?? []).map(child => this.#field(child));
    const [child] = children;
    switch (typeId) {
      case Type.Null:
        return this.#make("nullType");
      case Type.Int:
        return this.#make("int", bitWidth, signed);
      case Type.Float:
        return this.#make("float", precision);
      case Type.Decimal:
        return this.#make("decimal", precision, scale, bitWidth);
      case Type.Timestamp:
        return this.#make("timestamp", unit, timezone);
      case Type.Date:
      case Type.Time:
      case Type.Interval:
      case Type.Duration:
        return this.#make(nameOf(typeId), unit);
      case Type.FixedSizeBinary:
        return this.#make("fixedSizeBinary", stride);
      case Type.FixedSizeList:
        return this.#make("fixedSizeList", child, stride);
      case Type.Map:
        // The function `map` takes the fields of the entries, and gives them a field of its own.
        return { typeId, keysSorted: field.keysSorted, children, offsets: Int32Array } as LibraryType;
      case Type.Union:
        return this.#make("union", mode, children, typeIds);
      case Type.Struct:
        return { typeId, children };
      default:
        return this.#make(nameOf(typeId), ...children);
    }
  }

  #batch(
    type: LibraryType,
    field: StoredField,
    { length, nullCount, buffers, children, dictionary }: StoredArray,
    dictionaries: Dictionaries,
  ): object {
    const facts = parseFormat(field.format);
    const { typeId } = facts;
    const [validity, ...rest] = (hasValidity(facts) ? buffers : [null, ...buffers]) as (Elements | null)[];
    const own = (type.indices ?? type) as unknown as { values?: ElementsConstructor; offsets: ElementsConstructor };
    const typeIds = typeId === Type.Union ? rest.shift() : undefined;
    const offsets = hasOffsets(facts) ? viewAs(own.offsets, rest.shift()!) : undefined;
    const sizes = typeId === Type.ListView || typeId === Type.LargeListView ? rest.shift() : undefined;
    const values = rest.shift();
    const BatchType = this.#flechette.batchType(type, this.#options) as Constructor;
    const batch = new BatchType({
      ...{ length, nullCount, type, typeIds, offsets, sizes },
      validity: validity ?? new Uint8Array(0),
      values: values && viewAs(own.values ?? Uint8Array, values),
      children: children?.map((child, i) =>
        this.#batch(type.children![i]!.type, field.children![i]!, child, dictionaries),
      ),
      ...((typeId === Type.BinaryView || typeId === Type.Utf8View) && { data: rest }),
    }) as { setDictionary(column: object): object };
    if (dictionary === undefined) return batch;
    const known = dictionaries.get(type);
    if (known?.parts === dictionary) return batch.setDictionary(known.column);
    const column = new this.#flechette.Column(
      dictionary.map(part => this.#batch(type.dictionary!, field.dictionary!, part, dictionaries)),
      type.dictionary,
    ) as object;
    dictionaries.set(type, { parts: dictionary, column });
    return batch.setDictionary(column);
  }
}

/** The function that makes a type: `largeUtf8`. */
function nameOf(typeId: number): string {
  const [name] = Object.entries(Type).find(([, id]) => id === typeId)!;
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
    texts: batch.data,
    children: (batch.children ?? []).map(chunkOf),
    dictionary: dictionary && { key: dictionary, parts: () => dictionary.data.map(chunkOf) },
  };
}

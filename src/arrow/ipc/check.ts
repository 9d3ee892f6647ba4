import { check, isFile, Kind, MAGIC_BYTES, Metadata, messageAt, viewOf } from "./metadata.ts";

// The library for Arrow believes the lengths in the metadata. With a damaged one, it makes lists of billions of elements, or never ends.

/** Types in Arrow's schema. */
const Type = {
  NULL: 1,
  DECIMAL: 7,
  TIMESTAMP: 10,
  STRUCT: 13,
  UNION: 14,
  FIXED_SIZE_BINARY: 15,
  FIXED_SIZE_LIST: 16,
  RUNS: 22,
};

/** Records before version 4 of the metadata have 8 more bytes for each buffer. */
const V4 = 3;

/** The largest decimals have 76 digits. The reader computes a power of ten. */
const MOST_SCALE = 1000;

/** Checks the lengths in the metadata of a stream or file, so that its reader needs no more time than its size suggests. @throws RangeError */
export function checkArrow(bytes: Uint8Array): void {
  const reader = new Reader(viewOf(bytes));
  if (isFile(bytes)) reader.file();
  else reader.stream();
}

class Reader {
  readonly #view: DataView;
  /** The schema has no columns, or a type whose rows need no bytes. */
  #hasFreeRows = false;

  constructor(view: DataView) {
    this.#view = view;
  }

  stream(): void {
    for (let at: number | undefined = 0; at !== undefined; ) at = this.#message(at);
  }

  file(): void {
    const end = this.#view.byteLength - MAGIC_BYTES - 4;
    const length = this.#view.getInt32(end, true);
    const metadata = new Metadata(this.#view, end - length, length);
    const footer = metadata.table(0);
    this.#schema(metadata, footer(1)!);
    this.#pairs(metadata, footer(4));
    for (const blocks of [2, 3])
      for (const block of metadata.vector(footer(blocks), 24)) this.#message(metadata.int64(block));
  }

  /** Returns where the next message begins; undefined at the end of the stream. */
  #message(start: number): number | undefined {
    const message = messageAt(this.#view, start);
    if (message === undefined) return undefined;
    const { metadata, version, kind, header, bodyBytes, end } = message;
    check(bodyBytes >= 0 && end <= this.#view.byteLength);
    if (header !== undefined) {
      const isOld = version < V4;
      if (kind === Kind.SCHEMA) this.#schema(metadata, header);
      if (kind === Kind.DICTIONARY) this.#batch(metadata, metadata.table(header)(1)!, bodyBytes, isOld);
      if (kind === Kind.BATCH) this.#batch(metadata, header, bodyBytes, isOld);
    }
    return end;
  }

  #schema(metadata: Metadata, place: number): void {
    const schema = metadata.table(place);
    const fields = metadata.vector(schema(1), 4);
    this.#hasFreeRows ||= fields.length === 0;
    for (const field of fields) this.#field(metadata, field);
    this.#pairs(metadata, schema(2));
  }

  #field(metadata: Metadata, place: number): void {
    const [name, , kind, type, dictionary, children, pairs] = [0, 1, 2, 3, 4, 5, 6].map(metadata.table(place));
    metadata.vector(name, 1);
    const id = kind === undefined ? 0 : metadata.uint8(kind);
    const fields = type === undefined ? undefined : metadata.table(type);
    const scale = id === Type.DECIMAL ? fields?.(1) : undefined;
    check(scale === undefined || Math.abs(metadata.int32(scale)) <= MOST_SCALE);
    if (id === Type.TIMESTAMP) metadata.vector(fields?.(1), 1);
    if (id === Type.UNION) metadata.vector(fields?.(1), 4);
    if (dictionary !== undefined) metadata.table(dictionary);
    const inner = metadata.vector(children, 4);
    for (const child of inner) this.#field(metadata, child);
    const isFixed = id === Type.FIXED_SIZE_BINARY || id === Type.FIXED_SIZE_LIST;
    const width = fields?.(0);
    const isEmpty = isFixed ? width === undefined || metadata.int32(width) === 0 : inner.length === 0;
    this.#hasFreeRows ||= id === Type.NULL || id === Type.RUNS || ((isFixed || id === Type.STRUCT) && isEmpty);
    this.#pairs(metadata, pairs);
  }

  #pairs(metadata: Metadata, place: number | undefined): void {
    for (const pair of metadata.vector(place, 4))
      for (const text of [0, 1]) metadata.vector(metadata.table(pair)(text), 1);
  }

  #batch(metadata: Metadata, place: number, bodyBytes: number, isOld: boolean): void {
    const [length, nodes, buffers, compression, counts] = [0, 1, 2, 3, 4].map(metadata.table(place));
    const isSparse = this.#hasFreeRows || compression !== undefined;
    const lengths = [length, ...metadata.vector(nodes, 16)].map(at => (at === undefined ? 0 : metadata.int64(at)));
    // The smallest row has a bit.
    for (const rows of lengths) check(rows >= 0 && (isSparse || rows <= bodyBytes * 8));
    // flechette counts the rows of the columns, and apache-arrow those of the batch.
    check(lengths.length === 1 || lengths[0] === lengths[1]);
    const regions = metadata.vector(buffers, isOld ? 24 : 16);
    for (const region of regions) {
      const [offset, length] = [0, 8].map(part => metadata.int64(region + (isOld ? 8 : 0) + part)) as [number, number];
      check(offset >= 0 && length >= 0 && offset + length <= bodyBytes);
    }
    for (const count of metadata.vector(counts, 8)) {
      const most = metadata.int64(count);
      check(most >= 0 && most <= regions.length);
    }
  }
}

/** The kinds of messages in a stream. */
export const Kind = { SCHEMA: 1, DICTIONARY: 2, BATCH: 3 } as const;

/** Each byte of metadata may be read so often. A damaged offset may lead to the same table again and again. */
const READS_PER_BYTE = 16;

/** A table of the metadata: where its fields are, by number. Undefined: the field has its default. */
export type Fields = (index: number) => number | undefined;

/** Metadata in the format of flatbuffers. A read behind its end is a RangeError. */
export class Metadata {
  readonly #view: DataView;
  #reads: number;

  constructor(view: DataView, from: number, bytes: number) {
    this.#view = new DataView(view.buffer, view.byteOffset + from, bytes);
    this.#reads = bytes * READS_PER_BYTE;
  }

  uint8 = (place: number) => this.#view.getUint8(place);
  int16 = (place: number) => this.#view.getInt16(place, true);
  int32 = (place: number) => this.#view.getInt32(place, true);
  bigint = (place: number) => this.#view.getBigInt64(place, true);
  int64 = (place: number) => Number(this.bigint(place));

  /** The table to which an offset at `place` leads. */
  table(place: number): Fields {
    this.#count(4);
    const table = place + this.int32(place);
    const offsets = table - this.int32(table);
    const size = this.int16(offsets);
    return index => {
      const slot = 4 + 2 * index;
      const offset = slot < size ? this.int16(offsets + slot) : 0;
      return offset === 0 ? undefined : table + offset;
    };
  }

  /** The places of a vector's elements, which have so many bytes each. */
  vector(place: number | undefined, bytes: number): number[] {
    if (place === undefined) return [];
    const first = place + this.int32(place) + 4;
    const length = this.int32(first - 4);
    check(length >= 0 && first + length * bytes <= this.#view.byteLength);
    this.#count(length * bytes);
    // Nothing is read of a text.
    return bytes === 1 ? [] : Array.from({ length }, (_, i) => first + i * bytes);
  }

  #count(bytes: number): void {
    this.#reads -= bytes;
    check(this.#reads >= 0);
  }
}

export function check(isPossible: boolean): void {
  if (!isPossible) throw new RangeError("a length in Arrow's metadata is impossible");
}

export const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

export const MAGIC_BYTES = 6;

/** Whether the bytes are a file of Arrow, and not a stream. */
export const isFile = (bytes: Uint8Array) => String.fromCharCode(...bytes.subarray(0, MAGIC_BYTES)) === "ARROW1";

/** A message of a stream: metadata, and a body. */
export interface Message {
  readonly metadata: Metadata;
  readonly version: number;
  readonly kind: number;
  /** The place of an offset to its header. */
  readonly header: number | undefined;
  readonly bodyBytes: number;
  /** Where the next message begins. */
  readonly end: number;
}

/** Reads the message at `start`; undefined at the end of a stream. @throws RangeError if it is cut off */
export function messageAt(view: DataView, start: number): Message | undefined {
  if (start + 4 > view.byteLength) return undefined;
  // Streams before Arrow 0.15 have no -1 before the length.
  const at = view.getInt32(start, true) === -1 ? start + 8 : start + 4;
  const length = view.getInt32(at - 4, true);
  if (length === 0) return undefined;
  const metadata = new Metadata(view, at, length);
  const [version, kind, header, body] = [0, 1, 2, 3].map(metadata.table(0));
  const bodyBytes = body === undefined ? 0 : metadata.int64(body);
  return {
    metadata,
    version: version === undefined ? 0 : metadata.int16(version),
    kind: kind === undefined ? 0 : metadata.uint8(kind),
    header,
    bodyBytes,
    end: at + length + bodyBytes,
  };
}

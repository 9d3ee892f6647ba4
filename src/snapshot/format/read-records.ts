import { crc32 } from "node:zlib";
import type { ByteReader } from "./bytes.ts";
import { type Pace, PIECE_BYTES } from "./pace.ts";
import { decodeHeader, type Header, readWord, SaveFileError } from "./save-format.ts";
import { SmallRecord } from "./small-record.ts";

/** Enough for an object with 50 million refs. Keeps a corrupt length from reading the whole file into memory. */
const MAX_HEADER_BYTES = 2 ** 28;

/** Reads the records of a saved file: `header`, then the message if it has one, then `end`. @throws SaveFileError */
export class RecordReader {
  readonly #from: ByteReader;
  readonly #small = new SmallRecord();
  /** The checksum of the current record so far. */
  #sum = 0;
  /** The position of the current record. */
  at = 0;
  /** A checksum of the records so far. */
  digest = 0;

  constructor(from: ByteReader) {
    this.#from = from;
  }

  get position(): number {
    return this.#from.position;
  }

  /** Continues at the record at this position of a regular file. */
  seek(position: number): void {
    this.#from.seek(position);
  }

  async header(): Promise<Header> {
    this.at = this.#from.position;
    this.#sum = 0;
    const length = readWord(this.#buffered(4) ?? (await this.#take(4)));
    if (length > MAX_HEADER_BYTES) throw new SaveFileError(`the record at byte ${this.at} is damaged`);
    return decodeHeader(this.#buffered(length) ?? (await this.#take(length)), this.at);
  }

  /** Passes the next record to `take` if it is small and already buffered. Consumes it if `take` returns true. */
  trySmall(take: (record: SmallRecord) => boolean): boolean {
    const { buffered, taken } = this.#from;
    const end = this.#small.read(buffered, taken);
    if (end === 0 || !take(this.#small)) return false;
    this.digest = (Math.imul(this.digest, 31) + readWord(buffered, end)) >>> 0;
    return this.#from.trySkip(end + 4 - taken);
  }

  async readBytes(length: number, pace: Pace): Promise<Uint8Array> {
    if (length <= PIECE_BYTES) return this.#buffered(length) ?? (await this.#take(length));
    // The memory is not touched until it is filled, so a damaged length costs no more than the file's size.
    const bytes = this.#allocate(length);
    await this.fill(bytes, pace);
    return bytes;
  }

  async fill(target: Uint8Array, pace: Pace): Promise<void> {
    for (let at = 0; at < target.length; at += PIECE_BYTES) {
      const piece = target.subarray(at, at + PIECE_BYTES);
      if ((await this.#from.fill(piece)) < piece.length) throw this.#truncatedError();
      this.#sum = crc32(piece, this.#sum);
      if (pace.isDue()) await pace.pause();
    }
  }

  /** Skips the last `length` bytes of the message, and verifies the checksum as `end` does. */
  async skipToEnd(length: number, pace: Pace): Promise<void> {
    if (this.#buffered(length) !== undefined) return await this.end();
    const scratch = new Uint8Array(Math.min(length, PIECE_BYTES));
    for (let left = length; left > 0; left -= scratch.length) await this.fill(scratch.subarray(0, left), pace);
    await this.end();
  }

  /** Verifies the record's checksum. */
  async end(): Promise<void> {
    const expected = this.#sum;
    if (readWord(this.#from.tryTake(4) ?? (await this.#take(4))) !== expected)
      throw new SaveFileError(`the record that ends at byte ${this.position} is damaged`);
    this.digest = (Math.imul(this.digest, 31) + expected) >>> 0;
  }

  missingChildError(): SaveFileError {
    return new SaveFileError(`the object at byte ${this.at} contains an object that is not in the file`);
  }

  #allocate(length: number): Uint8Array {
    try {
      return new Uint8Array(length);
    } catch (cause) {
      throw new SaveFileError(
        `the record at byte ${this.at} claims ${length} bytes, which do not fit in memory`,
        cause,
      );
    }
  }

  #buffered(length: number): Uint8Array | undefined {
    const bytes = this.#from.tryTake(length);
    if (bytes !== undefined) this.#sum = crc32(bytes, this.#sum);
    return bytes;
  }

  async #take(length: number): Promise<Uint8Array> {
    const bytes = await this.#from.take(length);
    if (bytes.length < length) throw this.#truncatedError();
    this.#sum = crc32(bytes, this.#sum);
    return bytes;
  }

  #truncatedError(): SaveFileError {
    return new SaveFileError(`the file is cut off at byte ${this.position}`);
  }
}

import type { FileHandle } from "node:fs/promises";
import { formatOf, MAX_HEADER_BYTES } from "../../codec/wire/header.ts";
import { CHUNK_BYTES, DiskPlace, Span, u64 } from "../../native/layout.ts";
import { REF_WORDS } from "../../native/ref-id.ts";
import type { Segment } from "../../native/segment.ts";
import { type ObjectRef, unpackRefs } from "../../object/ref.ts";

/** Objects with more refs are loaded into the store, not read from disk here: listing refs holds the store's lock. */
const MAX_REFS = 4096;

/** Objects with more buffers are loaded into the store, not read from disk here: each buffer costs a system call. */
const MAX_BUFFERS = 4096;

const refWords = new Int32Array(MAX_REFS * REF_WORDS);

/** A byte range of the payload. */
interface Section {
  readonly at: number;
  readonly bytes: number;
}

/** Reads a spilled object from its file, using no store memory. Works until `close`, even if the object is moved. */
export class SpilledFile {
  readonly #segment: Segment;
  readonly #place: Uint32Array;
  readonly #file: FileHandle;
  /** The byte ranges of the encoded value and then of each buffer. */
  readonly #sections: Section[];
  /** The first bytes of the encoded value. */
  readonly #head: Uint8Array;
  /** The refs in the value. They don't retain their objects. */
  readonly references: readonly ObjectRef[];

  private constructor(segment: Segment, place: Uint32Array, file: FileHandle, references: readonly ObjectRef[]) {
    this.#segment = segment;
    this.#place = place;
    this.#file = file;
    this.#sections = [{ at: 0, bytes: place[DiskPlace.inband >> 2]! }];
    this.#head = new Uint8Array(Math.min(MAX_HEADER_BYTES, this.#sections[0]!.bytes));
    this.references = references;
  }

  /** Opens an object's spill file. Returns undefined if it has none, or if the object must be restored to be read. */
  static async open(segment: Segment, ref: ObjectRef): Promise<SpilledFile | undefined> {
    const place = new Uint32Array(DiskPlace.size / 4);
    const isOnDisk = segment.byRef.diskPlaceOf(ref, place, refWords, MAX_REFS) === 1;
    if (!isOnDisk || place[DiskPlace.buffers >> 2]! > MAX_BUFFERS) return undefined;
    const references = unpackRefs(refWords.subarray(0, place[DiskPlace.references >> 2]! * REF_WORDS));
    // Loaded here, because every pool imports this module, and only a server calls this.
    const { constants, open } = process.getBuiltinModule("node:fs/promises");
    let file: FileHandle | undefined;
    try {
      file = await open(pathOf(place), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
      const opened = new SpilledFile(segment, place, file, references);
      await Promise.all([opened.#readTable(), opened.#read(opened.#head, 0)]);
      return opened;
    } catch {
      await file?.close();
      return undefined;
    }
  }

  /** The object's file offset and path, which change when spill files are compacted. */
  get place(): string {
    return `${u64(this.#place, DiskPlace.offset)} ${pathOf(this.#place)}`;
  }

  /** The format of the encoded value. */
  get format(): number {
    return formatOf(this.#head);
  }

  /** The length of the encoded value, then of each buffer. */
  get lengths(): number[] {
    return this.#sections.map(({ bytes }) => bytes);
  }

  /** Verifies the payload's checksum. Don't trust any other data of this object until this returns true. */
  async isIntact(): Promise<boolean> {
    const place = this.#place.slice();
    const total = u64(place, DiskPlace.bytes);
    const buffer = new Uint8Array(Math.min(total, CHUNK_BYTES));
    let isWhole = false;
    try {
      for (let at = 0; at < total; at += buffer.length) {
        const piece = buffer.subarray(0, total - at);
        await this.#read(piece, at);
        isWhole = this.#segment.core.plasmid_disk_verify(place, piece, piece.length) === 1;
      }
    } catch {
      return false;
    }
    return isWhole;
  }

  /** Streams the encoded value and the buffers, starting at byte `from`. @throws if the file cannot be read */
  async *chunks(from: number): AsyncGenerator<Uint8Array, void> {
    let left = this.#sections.reduce((sum, { bytes }) => sum + bytes, -from);
    let section = 0;
    let at = from;
    while (left > 0) {
      const chunk = new Uint8Array(Math.min(left, CHUNK_BYTES));
      for (let filled = 0; filled < chunk.length;) {
        while (at >= this.#sections[section]!.bytes) at -= this.#sections[section++]!.bytes;
        const piece = chunk.subarray(filled, filled + this.#sections[section]!.bytes - at);
        await this.#read(piece, this.#sections[section]!.at + at);
        filled += piece.length;
        at += piece.length;
      }
      left -= chunk.length;
      yield chunk;
    }
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  // Reads each buffer's offset and length from the table that follows the encoded value.
  async #readTable(): Promise<void> {
    const table = new Uint32Array((this.#place[DiskPlace.buffers >> 2]! * Span.size) / 4);
    await this.#read(new Uint8Array(table.buffer), Math.ceil(this.#sections[0]!.bytes / 8) * 8);
    for (let row = 0; row < table.byteLength; row += Span.size)
      this.#sections.push({ at: u64(table, row + Span.address), bytes: u64(table, row + Span.bytes) });
  }

  async #read(to: Uint8Array, at: number): Promise<void> {
    if (at + to.length > u64(this.#place, DiskPlace.bytes) && to.length > 0)
      throw new RangeError("a buffer lies outside of its object");
    const start = u64(this.#place, DiskPlace.offset) + at;
    for (let done = 0; done < to.length;) {
      const { bytesRead } = await this.#file.read(to, done, to.length - done, start + done);
      if (bytesRead === 0) throw new RangeError("the spill file was truncated");
      done += bytesRead;
    }
  }
}

function pathOf(place: Uint32Array): string {
  const text = Buffer.from(place.buffer, DiskPlace.path);
  return text.toString("utf8", 0, text.indexOf(0));
}

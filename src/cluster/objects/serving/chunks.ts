import { CHUNK_BYTES } from "../../../native/layout.ts";
import { SUM_BYTES } from "../messages.ts";

/** Splits a payload into chunks. Only chunks that span two or more sources are copied. */
export function* chunksOf(sources: readonly Uint8Array[], from = 0, size = CHUNK_BYTES): Generator<Uint8Array, void> {
  const pieces: Uint8Array[] = [];
  const takeChunk = () => (pieces.length === 1 ? pieces.pop()! : Buffer.concat(pieces.splice(0)));
  let filled = 0;
  let at = from;
  for (const source of sources) {
    while (at < source.length) {
      const piece = source.subarray(at, at + size - filled);
      pieces.push(piece);
      at += piece.length;
      filled = (filled + piece.length) % size;
      if (filled === 0) yield takeChunk();
    }
    at -= source.length;
  }
  if (filled > 0) yield takeChunk();
}

/** Number of objects whose checksums are cached. They take 8 KiB per GiB of payload. */
const MAX_OBJECTS = 32;

/** The checksums of one object's chunks. */
export class ObjectSums {
  /** One checksum per chunk. 0 means not computed yet; 1 means that a native thread is computing it. */
  readonly words: BigUint64Array;

  constructor(bytes: number) {
    this.words = new BigUint64Array(Math.ceil(bytes / CHUNK_BYTES));
  }

  /** Returns a chunk's checksum, calling `compute` if it is not cached. */
  get(chunk: number, compute: () => Uint8Array): Uint8Array {
    const sum = new Uint8Array(this.words.buffer, chunk * SUM_BYTES, SUM_BYTES);
    if (this.words[chunk]! <= 1n) sum.set(compute());
    return sum;
  }
}

/** LRU cache of chunk checksums, so that they are computed once when several nodes fetch the same object. */
export class ChunkSums {
  readonly #objects = new Map<string, ObjectSums>();

  /** Returns an object's cache entry, creating an empty one if needed. `bytes` is the size of its payload. */
  of(id: string, bytes: number): ObjectSums {
    const sums = this.#objects.get(id) ?? new ObjectSums(bytes);
    this.#objects.delete(id);
    this.#objects.set(id, sums);
    if (this.#objects.size > MAX_OBJECTS) this.#objects.delete(this.#objects.keys().next().value!);
    return sums;
  }
}

import { CHUNK_BYTES } from "../../native/layout.ts";

const SUM_BYTES = 8;

/** The objects whose checksums are kept. Those of 1 GiB take 8 KiB. */
const MOST_OBJECTS = 32;

/** The checksums of one object's chunks. */
export class ObjectSums {
  /** One for each chunk. 0: nobody has computed it; 1: a thread of the core does so. */
  readonly words: BigUint64Array;

  constructor(bytes: number) {
    this.words = new BigUint64Array(Math.ceil(bytes / CHUNK_BYTES));
  }

  /** The checksum of a chunk. `compute` is called if nobody has asked for it before. */
  get(chunk: number, compute: () => Uint8Array): Uint8Array {
    const sum = new Uint8Array(this.words.buffer, chunk * SUM_BYTES, SUM_BYTES);
    // 0 and 1 mean that it is not known, or that a thread computes it.
    if (this.words[chunk]! <= 1n) sum.set(compute());
    return sum;
  }
}

/** The checksums of the objects that were sent last. Several nodes often want the same object at once, and its bytes never change. */
export class ChunkSums {
  readonly #objects = new Map<string, ObjectSums>();

  /** `bytes`: the size of the object's payload. */
  of(id: string, bytes: number): ObjectSums {
    const sums = this.#objects.get(id) ?? new ObjectSums(bytes);
    this.#objects.delete(id);
    this.#objects.set(id, sums);
    if (this.#objects.size > MOST_OBJECTS) this.#objects.delete(this.#objects.keys().next().value!);
    return sums;
  }
}

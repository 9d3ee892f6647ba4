import { FreedError, NotSealedError, ObjectLostError } from "../../errors.ts";
import type { EncodedValue } from "../../object/item.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { INLINE_BYTES, type ObjectAnswer, type PackedAnswers, REF_WORDS, REMOTE_WORDS } from "./messages.ts";

/** How long an answer may wait for objects on disk. */
const PATIENCE_MS = 1000;

/** The packed objects of one answer. Further ones get a record each. */
const PACKED_BYTES = 1 << 20;

/** An answer ends after so many refs and buffers. Millions would block both servers until they count as dead. */
const MOST_PARTS = 32_768;

/** Reads this node's objects for other nodes. */
export class ObjectReader {
  readonly #store: Store;
  readonly #gathered = new Uint8Array(PACKED_BYTES);

  /** `store` must be one of `Store.openMessages`. */
  constructor(store: Store) {
    this.#store = store;
  }

  /** Describes objects, five words each. Small ones are complete. Those beyond the limit of an answer are "unsealed", so the asker asks again. */
  async describe(refs: Uint32Array): Promise<PackedAnswers> {
    const access = this.#store.node;
    const small = new Int32Array(refs.length / REF_WORDS);
    let bytes = 0;
    for (let i = 0; i < small.length; i++) {
      small[i] = access.copy(refs, i * REF_WORDS, this.#gathered, bytes);
      bytes += Math.max(0, small[i]!);
    }
    const payload = this.#gathered.slice(0, bytes);
    const objects: ObjectAnswer[] = [];
    const end = performance.now() + PATIENCE_MS;
    let parts = 0;
    for (let i = small.indexOf(-1); i >= 0; i = small.indexOf(-1, i + 1)) {
      const answer: ObjectAnswer =
        parts < MOST_PARTS ? await this.#describe(access.refOf(refs, i * REF_WORDS), end) : { state: "unsealed" };
      if (answer.state === "sealed") parts += answer.buffers.length + answer.references.length / REMOTE_WORDS;
      objects.push(answer);
    }
    return { small, payload, objects };
  }

  /** Calls `work` with an object's encoded value and buffers, which stay until its promise is fulfilled. @throws FreedError, ObjectLostError */
  async read(ref: ObjectRef, work: (parts: Uint8Array[]) => Promise<void>): Promise<void> {
    // A lease of an object on disk would block the event loop while it is read.
    if (this.#isOnDisk(ref)) await this.#store.get(ref);
    await this.#store.lease(ref).use(value => {
      const { inband, buffers } = value as EncodedValue;
      return work([inband, ...buffers]);
    });
  }

  async #describe(ref: ObjectRef, end: number): Promise<ObjectAnswer> {
    try {
      // The asker asks again for what is still on disk.
      if (this.#isOnDisk(ref) && !(await doneBy(this.#store.get(ref), end))) return { state: "unsealed" };
      return this.#store.lease(ref).use(value => this.#answer(value as EncodedValue));
    } catch (error) {
      if (error instanceof FreedError) return { state: "freed" };
      if (error instanceof NotSealedError) return { state: "unsealed" };
      if (error instanceof ObjectLostError) return { state: "lost" };
      return { state: "failed", reason: (error as Error).message };
    }
  }

  #isOnDisk(ref: ObjectRef): boolean {
    return this.#store.server.objectInfo(ref)?.state === "spilled";
  }

  #answer({ inband, buffers, references }: EncodedValue): ObjectAnswer {
    const lengths = buffers.map(({ length }) => length);
    const bytes = lengths.reduce((sum, length) => sum + length, inband.length);
    return {
      state: "sealed",
      inband: inband.length,
      buffers: lengths,
      references: this.#store.node.remoteWords(references),
      ...(bytes <= INLINE_BYTES && { payload: Buffer.concat([inband, ...buffers]) }),
    };
  }
}

/** False if `work` is not done at that time. It goes on, and its result counts for nobody. */
async function doneBy(work: Promise<unknown>, end: number): Promise<boolean> {
  work.catch(() => undefined);
  const timer = Promise.withResolvers<false>();
  const timeout = setTimeout(() => timer.resolve(false), Math.max(0, end - performance.now()));
  try {
    return await Promise.race([work.then(() => true), timer.promise]);
  } finally {
    clearTimeout(timeout);
  }
}

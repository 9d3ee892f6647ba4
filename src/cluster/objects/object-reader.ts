import { now, startTimeout } from "../../base/clock.ts";
import { FreedError, NotSealedError, ObjectLostError } from "../../base/errors.ts";
import { race } from "../../base/race.ts";
import type { EncodedValue } from "../../object/item.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import type { SpilledFile } from "../../store/node/spilled-file.ts";
import type { Store } from "../../store/store.ts";
import { SPILL_VERIFICATION_TTL_MS, SPILLED_DESCRIBE_TIMEOUT_MS } from "../timeouts.ts";
import type { ExportedObjects } from "./exported-objects.ts";
import { INLINE_BYTES, type ObjectAnswer, type PackedAnswers, REF_WORDS, REMOTE_WORDS } from "./messages.ts";

/** Maximum bytes of small objects concatenated into one reply. Any further objects are described individually. */
const PACKED_BYTES = 1 << 20;

/** Maximum refs and buffers per reply. Handling millions would stall both servers until peers presumed them dead. */
const MAX_PARTS = 32_768;

/** Maximum refs in an object sent to a peer. Each ref blocks both servers for about 5 µs, delaying heartbeats. */
const MAX_REFERENCES = 262_144;

/** An object's encoded value and buffers: either in memory, or in a spill file that passed its integrity check. */
export type Payload = Uint8Array[] | SpilledFile;

/** Reads local objects for peers. Spilled ones are streamed from disk, so that reading them evicts nothing. */
export class ObjectReader {
  readonly #store: Store;
  readonly #exported: ExportedObjects;
  readonly #gathered = new Uint8Array(PACKED_BYTES);
  /** Whether a spill file is intact, cached by object id and file position. */
  readonly #verified = new Map<string, Promise<boolean>>();

  /** `store` must have been opened with `openMessages`. */
  constructor(store: Store, exported: ExportedObjects) {
    this.#exported = exported;
    this.#store = store;
  }

  /**
   * Describes the objects in `refs` (five words each), inlining small ones. Objects beyond a reply's limits are
   * reported as "unsealed", which makes the peer retry.
   */
  async describe(refs: Uint32Array): Promise<PackedAnswers> {
    const access = this.#store.internals.node;
    const small = new Int32Array(refs.length / REF_WORDS);
    let bytes = 0;
    for (let i = 0; i < small.length; i++) {
      small[i] = access.copy(refs, i * REF_WORDS, this.#gathered, bytes);
      bytes += Math.max(0, small[i]!);
    }
    const payload = this.#gathered.slice(0, bytes);
    const objects: ObjectAnswer[] = [];
    const deadline = now() + SPILLED_DESCRIBE_TIMEOUT_MS;
    let parts = 0;
    for (let i = small.indexOf(-1); i >= 0; i = small.indexOf(-1, i + 1)) {
      const answer: ObjectAnswer =
        parts < MAX_PARTS ? await this.#describe(access.refOf(refs, i * REF_WORDS), deadline) : { state: "unsealed" };
      if (answer.state === "sealed") parts += answer.buffers.length + answer.references.length / REMOTE_WORDS;
      objects.push(answer);
    }
    return { small, payload, objects };
  }

  /** Calls `work` with an object's payload, which is valid until `work` settles. @throws FreedError, ObjectLostError */
  async read(ref: ObjectRef, work: (payload: Payload) => Promise<void>): Promise<void> {
    const isOnDisk = this.#store.internals.server.objectInfo(ref)?.state === "spilled";
    const file = isOnDisk ? await this.#openOrRestore(ref) : undefined;
    if (file !== undefined) return await work(file).finally(() => file.close());
    await this.#store.lease(ref).use(value => {
      const { inband, buffers } = value as EncodedValue;
      return work([inband, ...buffers]);
    });
  }

  async #describe(ref: ObjectRef, deadline: number): Promise<ObjectAnswer> {
    try {
      const info = this.#store.internals.server.objectInfo(ref);
      if (info !== undefined && info.references > MAX_REFERENCES)
        return { state: "failed", reason: `it has over ${MAX_REFERENCES} refs: split it into several containers` };
      if (info?.state !== "spilled") return this.#describeLeased(ref);
      // If the disk read is too slow, report "unsealed" so that the peer retries.
      const answer =
        now() < deadline ? await race(this.#describeSpilled(ref), { timeoutMs: deadline - now() }) : undefined;
      return answer ?? { state: "unsealed" };
    } catch (error) {
      if (error instanceof FreedError) return { state: "freed" };
      if (error instanceof NotSealedError) return { state: "unsealed" };
      if (error instanceof ObjectLostError) return { state: "lost" };
      return { state: "failed", reason: (error as Error).message };
    }
  }

  #describeLeased(ref: ObjectRef): ObjectAnswer {
    return this.#store.lease(ref).use(value => {
      const { inband, buffers, references } = value as EncodedValue;
      const parts = [inband, ...buffers];
      const lengths = parts.map(({ length }) => length);
      return this.#answer(lengths, references, isInline(lengths) ? Buffer.concat(parts) : undefined);
    });
  }

  async #describeSpilled(ref: ObjectRef): Promise<ObjectAnswer> {
    const file = await this.#openOrRestore(ref);
    if (file === undefined) return this.#describeLeased(ref);
    try {
      const { lengths, references } = file;
      const payload = isInline(lengths) ? Buffer.concat(await Array.fromAsync(file.chunks(0))) : undefined;
      return this.#answer(lengths, references, payload);
    } finally {
      await file.close();
    }
  }

  // Returns an object's spill file if it is intact. Otherwise restores the object to memory and returns undefined. If
  // the file is damaged, the restore marks the object as lost and throws.
  async #openOrRestore(ref: ObjectRef): Promise<SpilledFile | undefined> {
    const file = await this.#store.internals.node.openSpilled(ref);
    if (file !== undefined && (await this.#isIntact(ref, file))) return file;
    await file?.close();
    // Restore asynchronously: leasing a spilled object would block the event loop during the read.
    await this.#exported.restoring(ref, () => this.#store.get(ref));
    return undefined;
  }

  #isIntact(ref: ObjectRef, file: SpilledFile): Promise<boolean> {
    if (isInline(file.lengths)) return file.isIntact();
    const key = `${idText(ref)} ${file.place}`;
    const forgetLater = () => startTimeout(() => this.#verified.delete(key), SPILL_VERIFICATION_TTL_MS).unref();
    return this.#verified.getOrInsertComputed(key, () => file.isIntact().finally(forgetLater));
  }

  #answer([inband, ...buffers]: number[], references: readonly ObjectRef[], payload?: Uint8Array): ObjectAnswer {
    return {
      state: "sealed",
      inband: inband!,
      buffers,
      references: this.#store.internals.node.remoteWords(references),
      ...(payload !== undefined && { payload }),
    };
  }
}

function isInline(lengths: readonly number[]): boolean {
  return lengths.reduce((sum, length) => sum + length) <= INLINE_BYTES;
}

import { race } from "../../../base/async/race.ts";
import {
  FreedError,
  NotSealedError,
  ObjectLostError,
  ObjectNotFoundError,
  StoreDestroyedError,
  StoreFullError,
} from "../../../base/errors.ts";
import { timeouts } from "../../../base/timeouts.ts";
import { formatOf } from "../../../codec/wire/header.ts";
import type { EncodedValue } from "../../../object/item.ts";
import { idText, type ObjectRef } from "../../../object/ref.ts";
import { now, startTimeout } from "../../../runtime/time/clock.ts";
import { gateOf, inspectorOf, nodeAccessOf, refsOf } from "../../../store/access.ts";
import type { SpilledFile } from "../../../store/cluster-node/spilled-file.ts";
import {
  forEachRef,
  type RefList,
  refCount,
  refIn,
  remoteRefCount,
  toRemoteRefList,
} from "../../../store/remote/remote-refs.ts";
import type { Store } from "../../../store/store.ts";
import { DESCRIBE_TIMEOUT_MS, SPILL_VERIFICATION_TTL_MS } from "../../timeouts.ts";
import { INLINE_BYTES, type ObjectAnswer, type PackedAnswers } from "../messages.ts";
import type { ExportedObjects } from "../references/exported-objects.ts";

/** Maximum bytes of small objects concatenated into one reply. Any further objects are described individually. */
const PACKED_BYTES = 1 << 20;

/** Maximum refs and buffers per reply. Handling millions would stall both servers until peers presumed them dead. */
const MAX_ITEMS = 32_768;

/** Maximum refs in an object sent to a peer. Each ref blocks both servers for about 5 µs, delaying heartbeats. */
const MAX_REFERENCES = 262_144;

/** Attempts to describe an object before a full store counts as a failure. */
const MAX_ATTEMPTS = 4;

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
   * Describes the objects in `refs`, inlining small ones. Objects beyond a reply's limits are
   * reported as "unsealed", which makes the peer retry.
   */
  async describe(refs: RefList): Promise<PackedAnswers> {
    const access = nodeAccessOf(this.#store);
    const small = new Int32Array(refCount(refs));
    let bytes = 0;
    forEachRef(refs, (ref, i) => {
      small[i] = access.copy(ref, this.#gathered, bytes);
      bytes += Math.max(0, small[i]!);
    });
    const payload = this.#gathered.slice(0, bytes);
    const objects: ObjectAnswer[] = [];
    const deadline = now() + DESCRIBE_TIMEOUT_MS;
    let items = 0;
    for (let i = small.indexOf(-1); i >= 0; i = small.indexOf(-1, i + 1)) {
      const answer: ObjectAnswer =
        items < MAX_ITEMS
          ? await this.#describe(refsOf(this.#store).borrow(refIn(refs, i)), deadline)
          : { state: "unsealed" };
      if (answer.state === "sealed") items += answer.buffers.length + remoteRefCount(answer.references);
      objects.push(answer);
    }
    return { small, payload, objects };
  }

  /**
   * Calls `work` with an object's payload. It is valid until `work` settles.
   *
   * @throws FreedError, ObjectLostError; ObjectNotFoundError if this node's copy has another message format
   */
  async read(ref: ObjectRef, work: (payload: Payload) => Promise<void>, format: number): Promise<void> {
    const isOnDisk = inspectorOf(this.#store).objectInfo(ref)?.state === "spilled";
    const file = isOnDisk ? await this.#openOrRestore(ref) : undefined;
    const workIfSame = async (stored: number, payload: Payload) => {
      if (stored !== format) throw new ObjectNotFoundError(`this node has the object in format ${stored}`);
      await work(payload);
    };
    if (file !== undefined) return await workIfSame(file.format, file).finally(() => file.close());
    const lease = this.#store.lease(ref);
    try {
      const { inband, buffers } = lease.value as EncodedValue;
      await workIfSame(formatOf(inband), [inband, ...buffers]);
    } finally {
      // This also releases the value's refs, which would retain the parts of old versions until a garbage collection.
      lease.finish();
    }
  }

  async #describe(ref: ObjectRef, deadline: number, attempts = MAX_ATTEMPTS): Promise<ObjectAnswer> {
    try {
      const info = inspectorOf(this.#store).objectInfo(ref);
      if (info !== undefined && info.references > MAX_REFERENCES)
        return { state: "failed", reason: `it has over ${MAX_REFERENCES} refs: split it into several containers` };
      if (info?.state !== "spilled") return this.#describeInMemory(ref);
      // If the disk read is too slow, report "unsealed" so that the peer retries.
      if (now() >= deadline) return { state: "unsealed" };
      return (await race(this.#describeSpilled(ref), { timeoutMs: deadline - now() })) ?? { state: "unsealed" };
    } catch (error) {
      if (error instanceof FreedError) return { state: "freed" };
      if (error instanceof NotSealedError) return { state: "unsealed" };
      if (error instanceof ObjectLostError || error instanceof StoreDestroyedError) return { state: "lost" };
      // The object was spilled, or its file compacted, since its state was read. Reading the new file needs no room.
      if (error instanceof StoreFullError && attempts > 1) return await this.#describe(ref, deadline, attempts - 1);
      // Let the peer retry for a while, because the lock's holder may be resumed.
      const lock = gateOf(this.#store);
      if (lock.catches(error) && lock.stuckMs < timeouts.lockedStoreMs) return { state: "unsealed" };
      return { state: "failed", reason: (error as Error).message };
    }
  }

  #describeInMemory(ref: ObjectRef): ObjectAnswer {
    const lease = this.#store.lease(ref);
    try {
      const { inband, buffers, references } = lease.value as EncodedValue;
      const pieces = [inband, ...buffers];
      const lengths = pieces.map(({ length }) => length);
      return this.#answer(lengths, formatOf(inband), references, isInline(lengths) ? Buffer.concat(pieces) : undefined);
    } finally {
      lease.finish();
    }
  }

  async #describeSpilled(ref: ObjectRef): Promise<ObjectAnswer> {
    const file = await this.#openOrRestore(ref);
    if (file === undefined) return this.#describeInMemory(ref);
    try {
      const { lengths, references } = file;
      const payload = isInline(lengths) ? Buffer.concat(await Array.fromAsync(file.chunks(0))) : undefined;
      return this.#answer(lengths, file.format, references, payload);
    } finally {
      await file.close();
    }
  }

  // Returns an object's spill file if it is intact. Otherwise restores the object to memory and returns undefined.
  // If the file is damaged, the restore marks the object as lost and throws.
  async #openOrRestore(ref: ObjectRef): Promise<SpilledFile | undefined> {
    const file = await nodeAccessOf(this.#store).openSpilled(ref);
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

  #answer(
    [inband, ...buffers]: number[],
    format: number,
    references: readonly ObjectRef[],
    payload?: Uint8Array,
  ): ObjectAnswer {
    return {
      state: "sealed",
      inband: inband!,
      buffers,
      format,
      references: toRemoteRefList(nodeAccessOf(this.#store).remoteRefsOf(references)),
      ...(payload !== undefined && { payload }),
    };
  }
}

function isInline(lengths: readonly number[]): boolean {
  return lengths.reduce((sum, length) => sum + length) <= INLINE_BYTES;
}

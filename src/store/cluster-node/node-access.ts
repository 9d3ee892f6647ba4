import { Code, ItemFlag, PeerPin, ServerChange } from "../../native/code.ts";
import { isOutOfSpace } from "../../native/failure.ts";
import { Exchange, Home, Item, setU64, u64 } from "../../native/layout.ts";
import { type Destination, Receive, type Transfer } from "../../native/receive.ts";
import { packRefs, REF_WORDS, type RefId, writeRef } from "../../native/ref-id.ts";
import type { Segment } from "../../native/segment.ts";
import { Send, type Upload } from "../../native/send.ts";
import { type ObjectRef, type Origin, refAt } from "../../object/ref.ts";
import { ptr } from "../../runtime/core/ffi.ts";
import { MAX_TIMER_MS, startInterval } from "../../runtime/time/clock.ts";
import { fillRandom } from "../../runtime/values/random.ts";
import { objectInfoOf } from "../admin/object-info.ts";
import type { Refs } from "../refs.ts";
import { nodeAt, packHome, type RemoteRef, RemoteRows, remoteRef, toRefList } from "../remote/remote-refs.ts";
import type { SpaceReclaimer } from "../space/space-reclaimer.ts";
import { UPLOAD_PROGRESS_INTERVAL_MS } from "../timeouts.ts";
import { OVERFLOWS, type SpaceOptions } from "../wait/wait-options.ts";
import type { WaitQueue } from "../wait/wait-queue.ts";
import type { Exports } from "../write/exports.ts";
import type { PendingObjects } from "../write/pending-objects.ts";
import { type ArrivingLayout, ArrivingObject } from "./arriving-object.ts";
import { SlotChanges } from "./slot-changes.ts";
import { SpilledFile } from "./spilled-file.ts";

/** Rows read or written per native call. */
const ROWS = 1024;

const copyRange = Buffer.prototype.copy as (this: Uint8Array, ...range: [Uint8Array, number, number, number]) => number;

/** A request for an object that this store does not have. */
export interface FetchRequest {
  /** The object's placeholder in this store. */
  readonly ref: ObjectRef;
  readonly remote: RemoteRef;
  /** 2 if a reader is waiting for the object, 1 for a prefetch. */
  readonly priority: number;
}

interface NodeDeps {
  readonly segment: Segment;
  readonly waits: WaitQueue;
  readonly reclaimer: SpaceReclaimer;
  readonly refs: Refs;
  readonly pending: PendingObjects;
  readonly exports: Exports;
}

/** The operations that never throw a LockTimeoutError: they need no lock, postpone themselves, or return a code. */
export type LockFreeNodeAccess = Pick<
  NodeAccess,
  | ("number" | "uptimeMs" | "leaveForRestart" | "renewPeerPins" | "reportMissing" | "free")
  | ("requests" | "fetch" | "copy" | "fill" | "download" | "upload" | "memory" | "checksum" | "confirmFree")
>;

/** Store operations used only by the server of a cluster node. */
export class NodeAccess {
  readonly changes: SlotChanges;
  readonly exports: Pick<Exports, "pin" | "timeLeft">;
  readonly #segment: Segment;
  readonly #deps: NodeDeps;
  readonly #requested = new RemoteRows(ROWS);
  readonly #item = new Uint32Array(Item.size / 4);

  constructor(deps: NodeDeps) {
    this.changes = new SlotChanges(deps.segment);
    this.exports = deps.exports;
    this.#segment = deps.segment;
    this.#deps = deps;
  }

  /** The number that identifies this node in its cluster; undefined before `join`. */
  get number(): string | undefined {
    return this.#deps.refs.origins.node;
  }

  /** Returns the time since the machine booted, which is the same in every time namespace. */
  uptimeMs(): number {
    return this.#segment.core.plasmid_uptime_ms();
  }

  /** Makes the store a node of a cluster. This process must be its server. */
  join(): void {
    this.#segment.check(this.#segment.core.plasmid_server(this.#segment.at, ServerChange.JOIN));
  }

  /** Leaves the cluster, so that objects are no longer fetched for this store. */
  leave(): void {
    const code = this.#segment.core.plasmid_server(this.#segment.at, ServerChange.LEAVE);
    if (code !== Code.DESTROYED) this.#segment.check(code);
  }

  /**
   * Like `leave`, but reads of remote objects wait up to `graceMs` for the next server. Returns false, and changes
   * nothing, if the store does not outlive this process.
   */
  leaveForRestart(graceMs: number): boolean {
    const code = this.#segment.core.plasmid_server_restart(this.#segment.at, graceMs);
    // If the lock is stuck, the restart goes ahead unannounced. To the local processes it looks like a crash.
    return code === 1 || code === Code.LOCK_TIMEOUT;
  }

  /** Waits for fetch requests and dequeues them. */
  async requests(signal: AbortSignal): Promise<FetchRequest[]> {
    const { core, at } = this.#segment;
    const rows = this.#requested;
    let count = 0;
    const poll = () => {
      // Watch first, so that no request between the two calls is missed.
      this.#segment.check(core.plasmid_watch_requests(at));
      count = this.#segment.check(core.plasmid_requests(at, rows.words, ROWS));
      return count > 0;
    };
    await this.#deps.waits.until(poll, { signal });
    const requestOf = (i: number) => ({
      ref: rows.ref(i),
      remote: rows.remote(i),
      priority: rows.field(i, "priority"),
    });
    return Array.from({ length: count }, (_, i) => requestOf(i));
  }

  prefetch(ref: RefId): void {
    this.#segment.check(this.#segment.byRef.request(ref, 1));
  }

  /** Requests objects, and waits until each has arrived or is gone. @throws (rejects) the reason for a failed fetch */
  async fetch(refs: readonly RefId[], signal: AbortSignal): Promise<void> {
    let missing = refs;
    const poll = () => {
      missing = missing.filter(ref => this.#segment.check(this.#segment.byRef.watch(ref)) !== 0);
      return missing.length === 0;
    };
    await this.#deps.waits.until(poll, { signal });
  }

  /**
   * Calls `use` with a local ref for each of `remotes`, and retains the objects meanwhile. A missing object gets a
   * placeholder, to be fetched later. A new object can't contain refs to freed or lost ones, so `use` gets stand-ins
   * for those, which are marked as freed or lost afterwards.
   */
  async holding<R>(remotes: readonly RemoteRef[], use: (refs: ObjectRef[]) => Promise<R>): Promise<R> {
    const { core, at } = this.#segment;
    const tokens: number[] = [];
    const refs: ObjectRef[] = [];
    const ended: { ref: RefId; code: number }[] = [];
    let failure = 0;
    try {
      for (let from = 0; from < remotes.length; from += ROWS) {
        const count = Math.min(ROWS, remotes.length - from);
        const rows = new RemoteRows(count);
        for (let i = 0; i < count; i++) rows.set(i, remotes[from + i]!);
        core.plasmid_promise(at, rows.words, count);
        for (let i = 0; i < count; i++) {
          const code = rows.field(i, "status");
          const hasEnded = code === Code.FREED || code === Code.LOST;
          const [found, at] = hasEnded ? [this.#promiseStandIn(), 0] : [rows, i];
          const [token, ref] = [found.field(at, "token"), found.ref(at)];
          if (token !== 0) tokens.push(token);
          refs.push(this.#deps.refs.borrow(ref));
          if (hasEnded) ended.push({ ref, code });
          else if (failure === 0) failure = code;
        }
        this.#segment.check(failure);
      }
      return await use(refs);
    } finally {
      for (const { ref, code } of ended) this.#deps.pending.fail(ref, code);
      for (const token of tokens) core.plasmid_forget(at, token);
    }
  }

  /** Copies a small object without buffers or refs into `to`. Returns its length, or -1 for any other object. */
  copy(ref: RefId, to: Uint8Array, offset: number): number {
    const { byRef, counts, data } = this.#segment;
    const bytes = byRef.peek(ref);
    if (bytes < 0 || counts[Exchange.buffers >> 2] !== 0 || bytes > to.length - offset) return -1;
    // Avoids `subarray`, which would cost as much as the copy.
    return copyRange.call(data, to, offset, 0, bytes);
  }

  openSpilled(ref: ObjectRef): Promise<SpilledFile | undefined> {
    return SpilledFile.open(this.#segment, ref);
  }

  /** Converts local refs to `RemoteRef`s by looking up each object's home node. */
  remoteRefsOf(refs: readonly RefId[]): RemoteRef[] {
    const self = this.#deps.refs.origins.id;
    const home = packHome();
    return refs.map(ref => {
      const isLocal = this.#segment.checkLock(this.#segment.byRef.homeOf(ref, home)) < 0 || u64(home, Home.node) === 0;
      return remoteRef(
        ref,
        isLocal ? { node: self, slot: ref.slot } : { node: nodeAt(home), slot: home[Home.slot >> 2]! },
      );
    });
  }

  /**
   * Stores objects received from another node; they must have no buffers or refs. `payload` holds their concatenated
   * bytes, and a negative length skips an object. Returns a code for each object: 0, or why it was not stored.
   */
  fill(refs: readonly RefId[], lengths: Int32Array, payload: Uint8Array): Int32Array {
    const { core, at } = this.#segment;
    const codes = new Int32Array(lengths.length).fill(Code.NOT_SEALED);
    if (payload.length === 0) return codes;
    core.plasmid_fulfil_many(at, toRefList(refs), lengths, payload, lengths.length, codes);
    for (let i = 0, from = 0; i < lengths.length; from += Math.max(0, lengths[i++]!)) {
      if (codes[i] !== Code.INVALID) continue;
      codes[i] = this.#fulfilViaDraft(refs[i]!, payload.subarray(from, from + lengths[i]!));
    }
    return codes;
  }

  /** Allocates an incoming object, waiting for space if needed. @throws StoreFullError, FreedError, ObjectLostError */
  async receive(ref: RefId, layout: ArrivingLayout, options: SpaceOptions): Promise<ArrivingObject> {
    const object = new ArrivingObject(this.#segment, ref, layout);
    let code = object.create();
    if (isOutOfSpace(code)) {
      const bytes = layout.buffers.reduce((sum, length) => sum + length, layout.inband);
      const wait = { [OVERFLOWS]: this.#segment.spills, ...options };
      code = await this.#deps.reclaimer.reclaimAsync(onDisk => object.create(onDisk), bytes, wait);
    }
    this.#segment.check(code);
    return object;
  }

  /** Downloads straight into store memory. Returns the number of bytes received and verified. @throws AbortedError */
  async download(transfer: Transfer & { readonly offset: number }, signal: AbortSignal): Promise<number> {
    const receive = new Receive(this.#segment);
    let started = false;
    let code: number | undefined;
    const poll = () => {
      // If too many transfers are running, `begin` fails and the core wakes this store when one finishes.
      started ||= receive.begin(transfer);
      if (started) code = receive.poll();
      return code !== undefined;
    };
    try {
      await this.#deps.waits.until(poll, { signal });
    } finally {
      receive.end();
    }
    if (code === Code.SYSTEM) this.#segment.check(code);
    return Math.max(transfer.offset, receive.bytes);
  }

  /**
   * Sends a payload, except for its last checksum, on one of this process's connections. Returns false if the caller
   * must send all of it instead. `progress` receives the bytes sent since its last call.
   *
   * @throws AbortedError; NodeUnavailableError if the peer stops reading.
   */
  async upload(transfer: Upload, signal: AbortSignal, progress: (bytes: number) => void): Promise<boolean> {
    const send = new Send(this.#segment);
    if (!send.begin(transfer)) return false;
    let code: number | undefined;
    let reported = transfer.offset;
    const poll = () => {
      code = send.poll();
      if (send.bytes > reported) progress(send.bytes - reported);
      reported = Math.max(reported, send.bytes);
      return code !== undefined;
    };
    const timer = startInterval(poll, UPLOAD_PROGRESS_INTERVAL_MS);
    try {
      await this.#deps.waits.until(poll, { signal });
    } finally {
      timer.cancel();
      send.end();
    }
    this.#segment.check(code!);
    return true;
  }

  /** Returns a view on a draft's memory. The caller must keep the draft alive. */
  memory({ address, bytes }: Destination): Uint8Array {
    return this.#segment.borrow(address, bytes);
  }

  /** Computes the checksum of a chunk for transfer to another node. */
  checksum(chunk: Uint8Array): Uint8Array {
    const sum = new Uint8Array(8);
    this.#segment.check(this.#segment.core.plasmid_checksum(chunk, chunk.length, sum));
    return sum;
  }

  /** Fails the waiting reads of an object with LOST. Later reads request it again, because its node may return. */
  reportMissing(ref: RefId): void {
    this.#whenUnlocked(() => this.#segment.byRef.missing(ref));
  }

  /**
   * Sets the node (`home`) from which a missing object is fetched. Without `home`, this process must create the object
   * itself. Returns false if the object is no longer needed or is already in this store.
   */
  redirect(ref: RefId, home?: Origin): boolean {
    return this.#segment.checkLock(this.#segment.byRef.redirect(ref, packHome(home))) === 0;
  }

  /** Whether this is a complete object of this node whose ref existed before its value: a result, or an adopted copy. */
  wasPromised(ref: RefId): boolean {
    const [state] = this.states([ref]);
    if ((state !== 0 && state !== Code.SPILLED) || !this.#deps.refs.originOf(ref)?.isHere) return false;
    // The core refuses to redirect any complete object, with INVALID if it was not promised.
    return this.#segment.byRef.redirect(ref, packHome()) === Code.ALREADY_SEALED;
  }

  /**
   * Records that a remote object has moved to `home`. Without `home`, the local copy becomes an object of this node.
   * Returns false if the object is not remote, or if that copy is missing.
   */
  rehome(ref: RefId, home?: Origin): boolean {
    return this.#segment.checkLock(this.#segment.byRef.rehome(ref, packHome(home))) === 0;
  }

  /** Yields batches of the remote objects that something on this node retains. */
  *retainedRemotes(): Generator<RemoteRef[], void> {
    for (const { rows, count } of this.#remoteRows()) {
      const batch: RemoteRef[] = [];
      for (let i = 0; i < count; i++) if (rows.field(i, "kept") !== 0) batch.push(rows.remote(i));
      yield batch;
    }
  }

  /** Yields the remote objects that have a local copy. */
  *copies(): Generator<{ ref: ObjectRef; bytes: number }, void> {
    for (const { rows, count } of this.#remoteRows()) {
      for (let i = 0; i < count; i++) {
        const ref = rows.ref(i);
        const info = objectInfoOf(this.#segment, ref);
        if (info?.state === "sealed" || info?.state === "spilled") yield { ref, bytes: info.bytes };
      }
    }
  }

  /** Returns the state of each object: 0, or a code such as FREED. */
  states(refs: readonly RefId[]): Int32Array {
    const { core, at } = this.#segment;
    const states = new Int32Array(refs.length);
    for (let from = 0; from < states.length; from += ROWS) {
      const some = states.subarray(from, from + ROWS);
      this.#segment.check(core.plasmid_states(at, packRefs(refs.slice(from, from + ROWS)), some.length, some));
      if (some.includes(Code.LOCK_TIMEOUT)) throw this.#segment.failure(Code.LOCK_TIMEOUT);
    }
    return states;
  }

  /**
   * Makes `changes` report an object's removal. Given `isNeeded`, also pins or unpins it for other nodes. Returns its
   * slot, or undefined if it is gone.
   */
  track(ref: RefId, isNeeded?: boolean): number | undefined {
    const pin = isNeeded === undefined ? PeerPin.UNCHANGED : isNeeded ? PeerPin.SET : PeerPin.CLEAR;
    const code = this.#segment.byRef.track(ref, pin);
    const isGone = code === Code.FREED || code === Code.LOST || code === Code.DESTROYED;
    return isGone ? undefined : this.#segment.check(code);
  }

  /** Makes the pins for other nodes last for `ttlMs` from now, even if this process exits. */
  renewPeerPins(ttlMs: number): void {
    this.#segment.core.plasmid_renew_peer_pins(this.#segment.at, Math.min(ttlMs, MAX_TIMER_MS));
  }

  /** Frees the local copy of an object. */
  free(ref: RefId): void {
    this.#whenUnlocked(() => this.#segment.byRef.free(ref));
  }

  /** Confirms that the home node was notified that a remote object was freed. This releases its local slot. */
  confirmFree(ref: RefId): void {
    this.#whenUnlocked(() => this.#segment.byRef.track(ref, PeerPin.FREE_DELIVERED));
  }

  // Makes a call whose result does not matter, but which must not be skipped because the lock is stuck.
  #whenUnlocked(call: () => number): void {
    this.#deps.waits.lock.run(() => this.#segment.checkLock(call()));
  }

  // Stores a large received object in two steps, create and seal, so the core copies it without holding its lock.
  #fulfilViaDraft(ref: RefId, payload: Uint8Array): number {
    const { core, at } = this.#segment;
    const item = this.#item;
    setU64(item, Item.inband, ptr(payload));
    item[Item.inbandBytes >> 2] = payload.length;
    item[Item.flags >> 2] = ItemFlag.REMOTE;
    writeRef(item, Item.ref >> 2, ref);
    const draft = core.plasmid_create(at, item);
    if (draft < 0) return draft;
    const token = this.#segment.sealOrDiscard(draft);
    if (token >= 0) core.plasmid_forget(at, token);
    return Math.min(token, 0);
  }

  // Yields the core's rows for remote objects. Each batch overwrites the previous one.
  *#remoteRows(): Generator<{ rows: RemoteRows; count: number }, void> {
    const { core, at } = this.#segment;
    const rows = new RemoteRows(ROWS);
    const next = Uint32Array.of(1);
    do {
      const count = this.#segment.check(core.plasmid_remotes(at, next[0]!, rows.words, ROWS, next));
      yield { rows, count };
    } while (next[0] !== 0);
  }

  // Creates an empty entry with a random id, to stand in for a freed or lost object.
  #promiseStandIn(): RemoteRows {
    const id = refAt(fillRandom(new Uint32Array(REF_WORDS)));
    const rows = new RemoteRows(1).set(0, remoteRef(id, { node: "1".padStart(16, "0"), slot: 0 }));
    this.#segment.check(this.#segment.core.plasmid_promise(this.#segment.at, rows.words, 1));
    return rows;
  }
}

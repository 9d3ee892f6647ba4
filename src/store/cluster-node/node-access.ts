import { MAX_TIMER_MS, startInterval } from "../../base/clock.ts";
import type { Governor } from "../../gc/governor.ts";
import { Code, ItemFlag, PeerPin, ServerChange } from "../../native/code.ts";
import { Exchange, Home, Item, setU64 } from "../../native/layout.ts";
import { type Destination, Receive, type Transfer } from "../../native/receive.ts";
import type { Segment } from "../../native/segment.ts";
import { Send, type Upload } from "../../native/send.ts";
import { type ObjectRef, type Origin, refAt } from "../../object/ref.ts";
import { ptr } from "../../runtime/ffi.ts";
import { objectInfoOf } from "../admin/object-info.ts";
import type { Refs } from "../refs.ts";
import { RemoteRows } from "../remote/rows.ts";
import { UPLOAD_PROGRESS_INTERVAL_MS } from "../timeouts.ts";
import type { LockGate } from "../wait/lock-gate.ts";
import { SpaceReclaimer } from "../wait/space-reclaimer.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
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
  /** The ref in this store: slot and id. */
  readonly words: Uint32Array;
  /** The ref as sent between nodes: the slot on the node that created the object, the id, and that node's number. */
  readonly remote: Uint32Array;
  /** 2 if a reader is waiting for the object, 1 for a prefetch. */
  readonly priority: number;
}

interface NodeParts {
  readonly segment: Segment;
  readonly waits: WaitQueue;
  readonly reclaimer: SpaceReclaimer;
  readonly gc: Governor;
  readonly refs: Refs;
  readonly pending: PendingObjects;
  readonly exports: Exports;
}

/** Store operations used only by the server of a cluster node. */
export class NodeAccess {
  readonly changes: SlotChanges;
  readonly lock: LockGate;
  readonly refs: Refs;
  readonly pending: PendingObjects;
  readonly exports: Pick<Exports, "pin" | "timeLeft">;
  readonly #segment: Segment;
  readonly #waits: WaitQueue;
  readonly #reclaimer: SpaceReclaimer;
  readonly #gc: Governor;
  readonly #requested = new RemoteRows(ROWS);
  readonly #item = new Uint32Array(Item.size / 4);

  constructor({ segment, waits, reclaimer, gc, refs, pending, exports }: NodeParts) {
    this.changes = new SlotChanges(segment);
    this.lock = waits.lock;
    this.#segment = segment;
    this.#waits = waits;
    this.#reclaimer = reclaimer;
    this.#gc = gc;
    this.refs = refs;
    this.pending = pending;
    this.exports = exports;
  }

  /** The number that identifies this node in its cluster; undefined before `join`. */
  get number(): string | undefined {
    return this.refs.origins.node;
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
    // If the lock is stuck, only the local programs are not told. To them it looks like a crash.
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
    await this.#waits.until(poll, { signal });
    return Array.from({ length: count }, (_, i) => {
      const remote = new Uint32Array(7);
      rows.get(i, remote, 0);
      return { words: rows.ref(i), remote, priority: rows.field(i, "priority") };
    });
  }

  prefetch({ slot, a, b, c, d }: ObjectRef): void {
    const { core, at } = this.#segment;
    this.#segment.check(core.plasmid_request(at, slot, a, b, c, d, 1));
  }

  /** Requests objects, and waits until each has arrived or ended. @throws (rejects) the reason why one can't be fetched */
  async fetch(refs: readonly ObjectRef[], signal: AbortSignal): Promise<void> {
    const { core, at } = this.#segment;
    let missing = refs;
    const poll = () => {
      missing = missing.filter(
        ({ slot, a, b, c, d }) => this.#segment.check(core.plasmid_watch(at, slot, a, b, c, d)) !== 0,
      );
      return missing.length === 0;
    };
    await this.#waits.until(poll, { signal });
  }

  /**
   * Calls `use` with a local ref for each remote ref in `remotes` (seven words each), and retains the objects
   * meanwhile. A missing object gets an entry to be fetched later. A new object can't contain refs to freed or lost
   * ones, so `use` gets stand-ins for those, which are marked as freed or lost afterwards.
   */
  async holding<R>(remotes: Uint32Array, use: (refs: ObjectRef[]) => Promise<R>): Promise<R> {
    const { core, at } = this.#segment;
    const tokens: number[] = [];
    const refs: ObjectRef[] = [];
    const ended: { words: Uint32Array; code: number }[] = [];
    let failure = 0;
    try {
      for (let from = 0; from < remotes.length; from += ROWS * 7) {
        const count = Math.min(ROWS, (remotes.length - from) / 7);
        const rows = new RemoteRows(count);
        for (let i = 0; i < count; i++) rows.set(i, remotes, from + i * 7);
        core.plasmid_promise(at, rows.words, count);
        for (let i = 0; i < count; i++) {
          const code = rows.status(i);
          const hasEnded = code === Code.FREED || code === Code.LOST;
          const [found, at] = hasEnded ? [this.#promisePlaceholder(), 0] : [rows, i];
          const [token, words] = [found.field(at, "token"), found.ref(at)];
          if (token !== 0) tokens.push(token);
          refs.push(this.refs.borrowAt(words));
          if (hasEnded) ended.push({ words, code });
          else if (failure === 0) failure = code;
        }
        this.#segment.check(failure);
      }
      return await use(refs);
    } finally {
      for (const { words, code } of ended) this.pending.fail(refAt(words), code);
      for (const token of tokens) core.plasmid_forget(at, token);
    }
  }

  /** Copies a small object without buffers or refs into `to`. Returns its length, or -1 for any other object. */
  copy(refs: ArrayLike<number>, at: number, to: Uint8Array, offset: number): number {
    const { core, at: store, counts, data } = this.#segment;
    const bytes = core.plasmid_peek(store, refs[at]!, refs[at + 1]!, refs[at + 2]!, refs[at + 3]!, refs[at + 4]!);
    if (bytes < 0 || counts[Exchange.buffers >> 2] !== 0 || bytes > to.length - offset) return -1;
    // Avoids `subarray`, which would cost as much as the copy.
    return copyRange.call(data, to, offset, 0, bytes);
  }

  openSpilled(ref: ObjectRef): Promise<SpilledFile | undefined> {
    return SpilledFile.open(this.#segment, ref);
  }

  /** Converts local refs to the form that is sent between nodes, seven words each. */
  remoteWords(references: readonly ObjectRef[]): Uint32Array {
    const { core, at } = this.#segment;
    const words = new Uint32Array(references.length * 7);
    const home = new Uint32Array(Home.size / 4);
    core.plasmid_node(at, home);
    const [low, high] = [home[0]!, home[1]!];
    for (const [i, { slot, a, b, c, d }] of references.entries()) {
      const code = this.#segment.checkLock(core.plasmid_home_of(at, slot, a, b, c, d, home));
      const isLocal = code < 0 || (home[0] === 0 && home[1] === 0);
      const row = i * 7;
      words[row] = isLocal ? slot : home[Home.slot >> 2]!;
      words[row + 1] = a;
      words[row + 2] = b;
      words[row + 3] = c;
      words[row + 4] = d;
      words[row + 5] = isLocal ? low : home[0]!;
      words[row + 6] = isLocal ? high : home[1]!;
    }
    return words;
  }

  /**
   * Stores objects received from another node; they must have no buffers or refs. `refs` has five words per object, and
   * `payload` their concatenated bytes. A negative length skips an object. Returns a code for each object: 0, or the
   * reason why it was not stored.
   */
  fill(refs: Uint32Array, lengths: Int32Array, payload: Uint8Array): Int32Array {
    const { core, at } = this.#segment;
    const codes = new Int32Array(lengths.length).fill(Code.NOT_SEALED);
    if (payload.length === 0) return codes;
    core.plasmid_fulfil_many(at, refs, lengths, payload, lengths.length, codes);
    for (let i = 0, from = 0; i < lengths.length; from += Math.max(0, lengths[i++]!)) {
      if (codes[i] !== Code.INVALID) continue;
      codes[i] = this.#fulfilViaDraft(refs.subarray(i * 5, i * 5 + 5), payload.subarray(from, from + lengths[i]!));
    }
    return codes;
  }

  /** Allocates an incoming object, waiting for space if needed. @throws StoreFullError, FreedError, ObjectLostError */
  async receive(
    words: Uint32Array,
    layout: ArrivingLayout,
    options: WaitOptions & { timeoutMs: number },
  ): Promise<ArrivingObject> {
    const object = new ArrivingObject(this.#segment, words, layout);
    let code = object.create();
    if (SpaceReclaimer.isOutOfSpace(code)) {
      const bytes = layout.buffers.reduce((sum, length) => sum + length, layout.inband);
      code = await this.#reclaimer.reclaimOrOverflow(onDisk => object.create(onDisk), bytes, options);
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
      await this.#waits.until(poll, { signal });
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
      await this.#waits.until(poll, { signal });
    } finally {
      timer.cancel();
      send.end();
    }
    this.#segment.check(code!);
    return true;
  }

  /** Returns a view on a draft's memory. The caller must keep the draft alive. */
  memory({ address, bytes }: Destination): Uint8Array {
    return new Uint8Array(this.#segment.borrow(address, bytes));
  }

  /** Computes the checksum of a chunk for transfer to another node. */
  checksum(chunk: Uint8Array): Uint8Array {
    const sum = new Uint8Array(8);
    this.#segment.check(this.#segment.core.plasmid_checksum(chunk, chunk.length, sum));
    return sum;
  }

  /** Fails the reads that are waiting for an object with LOST. Later ones request it again, as its node may return. */
  reportMissing(words: ArrayLike<number>): void {
    const { core, at } = this.#segment;
    this.#whenUnlocked(() => core.plasmid_missing(at, words[0]!, words[1]!, words[2]!, words[3]!, words[4]!));
  }

  /**
   * Sets the node (`home`) from which a missing object is fetched. Without `home`, this process must create the object
   * itself. Returns false if the object is no longer needed or is already in this store.
   */
  redirect(words: ArrayLike<number>, home?: Origin): boolean {
    const { core, at } = this.#segment;
    const code = core.plasmid_redirect(at, words[0]!, words[1]!, words[2]!, words[3]!, words[4]!, homeRow(home));
    return this.#segment.checkLock(code) === 0;
  }

  /**
   * Records that a remote object has moved to `home`. Without `home`, the local copy becomes an object of this node.
   * Returns false if the object is not remote, or if that copy is missing.
   */
  rehome(words: ArrayLike<number>, home?: Origin): boolean {
    const { core, at } = this.#segment;
    const code = core.plasmid_rehome(at, words[0]!, words[1]!, words[2]!, words[3]!, words[4]!, homeRow(home));
    return this.#segment.checkLock(code) === 0;
  }

  /** Yields batches of the remote objects that something retains, as refs of seven words. */
  *retainedRemotes(): Generator<Uint32Array[], void> {
    for (const { rows, count } of this.#remoteRows()) {
      const batch: Uint32Array[] = [];
      for (let i = 0; i < count; i++) {
        if (rows.field(i, "kept") === 0) continue;
        batch.push(new Uint32Array(7));
        rows.get(i, batch.at(-1)!, 0);
      }
      yield batch;
    }
  }

  /** Yields the remote objects that have a local copy. */
  *copies(): Generator<{ words: Uint32Array; bytes: number }, void> {
    for (const { rows, count } of this.#remoteRows()) {
      for (let i = 0; i < count; i++) {
        const words = rows.ref(i);
        const info = objectInfoOf(this.#segment, this.refs.borrowAt(words));
        if (info?.state === "sealed" || info?.state === "spilled") yield { words, bytes: info.bytes };
      }
    }
  }

  /** Returns the state of each ref (five words each): 0, or a code such as FREED. @throws LockTimeoutError */
  states(refs: Int32Array): Int32Array {
    const { core, at } = this.#segment;
    const states = new Int32Array(refs.length / 5);
    for (let from = 0; from < states.length; from += ROWS) {
      const some = states.subarray(from, from + ROWS);
      this.#segment.check(core.plasmid_states(at, refs.subarray(from * 5), some.length, some));
      if (some.includes(Code.LOCK_TIMEOUT)) throw this.#segment.failure(Code.LOCK_TIMEOUT);
    }
    return states;
  }

  /**
   * Makes `changes` report an object's removal. Given `isNeeded`, also pins or unpins it for other nodes. Returns its
   * slot, or undefined if it is gone. @throws LockTimeoutError
   */
  track(words: ArrayLike<number>, isNeeded?: boolean): number | undefined {
    const { core, at } = this.#segment;
    const pin = isNeeded === undefined ? PeerPin.UNCHANGED : isNeeded ? PeerPin.SET : PeerPin.CLEAR;
    const code = core.plasmid_track(at, words[0]!, words[1]!, words[2]!, words[3]!, words[4]!, pin);
    const isGone = code === Code.FREED || code === Code.LOST || code === Code.DESTROYED;
    return isGone ? undefined : this.#segment.check(code);
  }

  /** Returns the node that this store counts as an object's home. @throws LockTimeoutError */
  homeOf(words: Uint32Array): string | undefined {
    return this.refs.origins.originOf(this.refs.borrowAt(words))?.node;
  }

  /** Makes the pins for other nodes last for `ttlMs` from now, even if this process exits. */
  renewPeerPins(ttlMs: number): void {
    this.#segment.core.plasmid_renew_peer_pins(this.#segment.at, Math.min(ttlMs, MAX_TIMER_MS));
  }

  /** Asks all processes of this store, including this one, to collect garbage because another node needs space. */
  collectAll(): void {
    this.#segment.core.plasmid_request_collection(this.#segment.at);
    this.#gc.serveRequest();
  }

  /** Frees the local copy of an object. */
  free(words: ArrayLike<number>): void {
    const { core, at } = this.#segment;
    this.#whenUnlocked(() => core.plasmid_free(at, words[0]!, words[1]!, words[2]!, words[3]!, words[4]!));
  }

  // Makes a call whose result does not matter, but which must not be skipped because the lock is stuck.
  #whenUnlocked(call: () => number): void {
    this.lock.run(() => this.#segment.checkLock(call()));
  }

  // Stores a large received object in two steps, create and seal, so the core copies it without holding its lock.
  #fulfilViaDraft(words: Uint32Array, payload: Uint8Array): number {
    const { core, at } = this.#segment;
    const item = this.#item;
    setU64(item, Item.inband, ptr(payload));
    item[Item.inbandBytes >> 2] = payload.length;
    item[Item.flags >> 2] = ItemFlag.REMOTE;
    item.set(words, Item.ref >> 2);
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
  #promisePlaceholder(): RemoteRows {
    const { core, at } = this.#segment;
    const rows = new RemoteRows(1);
    const id = crypto.getRandomValues(new Uint32Array(4));
    rows.set(0, Uint32Array.of(0, ...id, 1, 0), 0);
    this.#segment.check(core.plasmid_promise(at, rows.words, 1));
    return rows;
  }
}

/** Returns a `plasmid_home`. Node 0 is this store. */
function homeRow({ node, slot }: Origin = { node: "0".repeat(16), slot: 0 }): Uint32Array {
  return Uint32Array.of(Number.parseInt(node.slice(8), 16), Number.parseInt(node.slice(0, 8), 16), slot, 0);
}

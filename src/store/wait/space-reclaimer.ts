import { now, startTimeout } from "../../base/clock.ts";
import { type StoreError, StoreFullError, TableFullError } from "../../base/errors.ts";
import { Code, Shortage } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import { holderRows, holdersOf } from "../admin/holders.ts";
import { statsOf } from "../admin/stats.ts";
import { SPACE_POLL_MS } from "../timeouts.ts";
import type { GcTrigger } from "./gc-trigger.ts";
import { SpaceQueue } from "./space-queue.ts";
import type { WaitOptions } from "./wait-options.ts";
import type { WaitQueue } from "./wait-queue.ts";

/** A collection that is not older is recent: spilling is tried before the next one. */
const RECENT_MS = 1000;

/**
 * Makes space for an object that does not fit. The core has already released garbage, grown the heap and evicted objects. The steps are:
 *
 * 1. Collect the garbage of this process, which releases its leases and handles.
 * 2. Spill referenced objects that nobody leases, if the store spills. Then move objects that only views of this process keep to private
 *    memory.
 * 3. Repeat both without the references that the engine's compiler keeps.
 * 4. Ask every other process for the same, and wait for space in order of arrival; not if no other process has the store open.
 * 5. End weak pins, which refs in the JSON of ended processes have left.
 * 6. Throw StoreFullError or TableFullError, which name the holders; NoSpaceError if the file system is full, SpillError if the disk fails.
 *
 * An object that is larger than the store goes to disk. Then the limit on disk use is short, and the garbage of others may fill that too. A
 * process over its quota takes the same steps. A collection takes some milliseconds, so after a recent one the second step comes first.
 */
export class SpaceReclaimer {
  readonly #segment: Segment;
  readonly #waits: WaitQueue;
  readonly #gc: GcTrigger;
  readonly #fullTimeoutMs: number;
  readonly #privateViews: number;
  // Why no further views could move to private memory; empty if there were none.
  #privateLimit = "";
  readonly #queue: SpaceQueue;
  // Why the last pass spilled nothing, if it failed.
  #spillCode = 0;
  #spillFailure: StoreError | undefined;
  /** What the core said of that failure. */
  #spillReason = "";
  #looksNext = false;
  #looksLater = false;

  /** `privateViews`: the most bytes of views that may move to private memory. */
  constructor(segment: Segment, waits: WaitQueue, gc: GcTrigger, fullTimeoutMs: number, privateViews: number) {
    this.#segment = segment;
    this.#waits = waits;
    this.#gc = gc;
    this.#fullTimeoutMs = fullTimeoutMs;
    this.#privateViews = privateViews;
    this.#queue = new SpaceQueue(segment);
  }

  /** True for the codes that `reclaim` can do something about. */
  static isOutOfSpace(code: number): boolean {
    return code === Code.STORE_FULL || code === Code.TABLE_FULL || code === Code.NO_SPACE || code === Code.SPILL_LIMIT;
  }

  /** Calls a function when another process needs space, and asks for garbage collections. */
  onNeed(react: () => void): void {
    this.#gc.onAsked = react;
  }

  /** Asks all processes for a collection, this one included, because another node needs space. */
  collectAll(): void {
    const { core, at } = this.#segment;
    core.plasmid_request_collection(at);
    this.#gc.answer();
  }

  /**
   * Takes the steps until `attempt`, which needs so many bytes, has space. Returns the code of the last attempt. Blocks this thread while it
   * spills, and at most `fullTimeoutMs` for others. `largest`: the size of the largest of several objects.
   */
  reclaim(attempt: () => number, bytes: number, largest = bytes): number {
    const { core, at } = this.#segment;
    const needed = this.#spaceNeeded(bytes, largest);
    let code = this.#reclaimOwn(attempt, needed);
    if (!SpaceReclaimer.isOutOfSpace(code)) return code;
    // Dead processes may still hold space. And the last collected objects may have kept others from being spilled.
    core.plasmid_reap(at);
    // Before the last attempts, because another thread may free space until it ends.
    const isAlone = core.plasmid_others(at) === 0;
    code = this.#spillOrPrivatize(attempt, attempt(), needed);
    if (SpaceReclaimer.isOutOfSpace(code))
      code = this.#gc.retryCompiled(() => this.#spillOrPrivatize(attempt, attempt(), needed), code);
    if (isAlone) code = this.#endWeakPins(attempt, code, needed);
    if (!SpaceReclaimer.isOutOfSpace(code)) return code;
    if (isAlone && !this.#isUnannounced(code)) throw this.#full(code, bytes);
    const ticket = this.#queue.join(bytes);
    try {
      return this.#awaitOthers(() => this.#queue.attempt(ticket, attempt), needed, bytes);
    } finally {
      if (this.#queue.leave(ticket)) this.#lookInNextTurn();
    }
  }

  // Blocks until other processes have released enough.
  #awaitOthers(attempt: () => number, needed: number, bytes: number): number {
    const { core, at } = this.#segment;
    const begin = now();
    const deadline = begin + this.#fullTimeoutMs;
    for (;;) {
      this.#gc.ask();
      // Wait even without time left, because a wait that times out reaps dead processes.
      const left = Math.max(0, Math.ceil(deadline - now()));
      const waited = core.plasmid_wait_space(at, Math.min(left, SPACE_POLL_MS));
      let code = this.#spillOrPrivatize(attempt, attempt(), needed);
      const isLate = waited < 0 && now() >= deadline;
      if (isLate || now() - begin >= SPACE_POLL_MS) code = this.#endWeakPins(attempt, code, needed);
      if (!SpaceReclaimer.isOutOfSpace(code)) return code;
      if (isLate) throw this.#full(code, bytes);
    }
  }

  /**
   * As `reclaim`, but waits at most `timeoutMs` without blocking. Only the first waiter of this thread collects garbage, as much as an event
   * loop can afford. A later one only attempts, and only if it needs less than all before it.
   */
  async reclaimAsync(attempt: () => number, bytes: number, options: WaitOptions): Promise<number> {
    const { core, at } = this.#segment;
    const needed = this.#spaceNeeded(bytes, bytes);
    const begin = now();
    const ticket = this.#queue.join(bytes);
    const inTurn = () => this.#queue.attempt(ticket, attempt);
    let code = 0;
    let looks = 0;
    const look = () => {
      // Watch before the attempt, so that no release between the two is missed.
      this.#segment.check(core.plasmid_watch_space(at));
      if (!this.#queue.mayFit(ticket, bytes)) return false;
      code = inTurn();
      if (!this.#queue.isFirst(ticket)) return !SpaceReclaimer.isOutOfSpace(code);
      if (SpaceReclaimer.isOutOfSpace(code) && looks++ === 0) {
        // The stack of this turn may still refer to garbage. So the expensive steps are for the next turn.
        code = this.#gc.retryYoung(inTurn);
        if (SpaceReclaimer.isOutOfSpace(code)) this.#lookInNextTurn();
      } else if (SpaceReclaimer.isOutOfSpace(code)) {
        const isDue = looks === 2 || now() - this.#gc.at >= SPACE_POLL_MS;
        code = this.#spillOrPrivatize(inTurn, isDue ? this.#gc.retryBriefly(inTurn, code, begin) : code, needed);
        // By then other processes have had time to collect their garbage.
        if (now() - begin >= SPACE_POLL_MS) code = this.#endWeakPins(inTurn, code, needed);
      }
      if (!SpaceReclaimer.isOutOfSpace(code)) return true;
      this.#gc.ask();
      // The core takes a first waiter that makes no attempts for stopped, and serves the next one.
      this.#lookLater();
      return false;
    };
    const late = () => {
      core.plasmid_reap(at);
      code = inTurn();
      if (SpaceReclaimer.isOutOfSpace(code)) code = this.#gc.retryBriefly(inTurn, code, begin);
      code = this.#endWeakPins(inTurn, code, needed);
      return SpaceReclaimer.isOutOfSpace(code) ? this.#full(code, bytes) : undefined;
    };
    try {
      await this.#waits.until(look, options, late);
      return code;
    } finally {
      if (this.#queue.leave(ticket)) this.#lookInNextTurn();
    }
  }

  /** Takes only the first step and attempts again. After a recent collection it returns `code`, of the last attempt, unless `again` is true. */
  collect(attempt: () => number, code: number, again = false): number {
    const isRecent = now() - this.#gc.at < RECENT_MS;
    return isRecent && !again ? code : this.#gc.retry(attempt);
  }

  // True if the file system or the disk is full. Any process may free space there, and the store is not told. The store's own limit on disk use
  // is different: only processes that have the store open use that space.
  #isUnannounced(code: number): boolean {
    return (
      code === Code.NO_SPACE ||
      (code === Code.STORE_FULL && this.#spillCode < 0 && this.#spillCode !== Code.SPILL_LIMIT)
    );
  }

  // For the next waiter, or for a stack without references to garbage. One timer for all.
  #lookInNextTurn(): void {
    if (this.#looksNext) return;
    this.#looksNext = true;
    const look = () => {
      this.#looksNext = false;
      this.#waits.look();
    };
    startTimeout(look, 0);
  }

  // One timer for all waiters. It does not keep the process alive, but they do.
  #lookLater(): void {
    if (this.#looksLater) return;
    this.#looksLater = true;
    const look = () => {
      this.#looksLater = false;
      this.#waits.look();
    };
    startTimeout(look, SPACE_POLL_MS).unref();
  }

  // The bytes that the heap must have; 0 for an object that goes to disk.
  #spaceNeeded(bytes: number, largest: number): number {
    const { capacity, quota, spillFolders } = statsOf(this.#segment);
    if (spillFolders > 0 && largest > capacity) return 0;
    // The object is larger than the whole store, or this process's quota. No release could help.
    if (bytes > capacity || (quota > 0 && bytes > quota)) throw this.#full(Code.STORE_FULL, bytes);
    return bytes;
  }

  // The steps that need no other process.
  #reclaimOwn(attempt: () => number, needed: number): number {
    if (now() - this.#gc.at < RECENT_MS) {
      const code = this.#spill(attempt, needed === 0 ? attempt() : Code.STORE_FULL, needed);
      // Views move only after a collection, because garbage is not worth a copy.
      return SpaceReclaimer.isOutOfSpace(code) ? this.#privatize(attempt, this.#gc.retry(attempt)) : code;
    }
    return this.#spillOrPrivatize(attempt, this.#gc.retry(attempt), needed);
  }

  // Returns the code of the last attempt, or `code` if there was none.
  #spillOrPrivatize(attempt: () => number, code: number, needed: number): number {
    return this.#privatize(attempt, this.#spill(attempt, code, needed));
  }

  // Ends some weak pins and attempts again, until none is left that could help.
  #endWeakPins(attempt: () => number, code: number, needed: number): number {
    const { core, at } = this.#segment;
    const end = (shortage: number) => core.plasmid_end_weak_pins(at, shortage) > 0;
    let last = code;
    while (SpaceReclaimer.isOutOfSpace(last)) {
      const isDiskFull = this.#spillCode === Code.SPILL_LIMIT || this.#spillCode === Code.SPILL;
      const hasEnded =
        last === Code.TABLE_FULL
          ? end(Shortage.SLOTS)
          : last === Code.SPILL_LIMIT
            ? end(Shortage.DISK)
            : end(Shortage.MEMORY) || (isDiskFull && end(Shortage.DISK));
      if (!hasEnded) break;
      last = this.#spillOrPrivatize(attempt, attempt(), needed);
    }
    return last;
  }

  // Moves some views to private memory and attempts again, until that frees no more.
  #privatize(attempt: () => number, code: number): number {
    const { core, at } = this.#segment;
    let last = code;
    this.#privateLimit = "";
    while (last === Code.STORE_FULL || last === Code.NO_SPACE) {
      const gone = core.plasmid_privatize(at, this.#privateViews);
      if (gone === Code.NO_MEMORY) this.#privateLimit = String(core.plasmid_detail());
      if (gone <= 0) return last;
      last = attempt();
    }
    return last;
  }

  // Spills some objects and attempts again, until that frees no more.
  #spill(attempt: () => number, code: number, needed: number): number {
    const { core, at } = this.#segment;
    let last = code;
    while (last === Code.STORE_FULL || last === Code.NO_SPACE) {
      const gone = core.plasmid_spill(at, needed);
      this.#spillCode = gone;
      this.#spillReason = gone < 0 ? String(core.plasmid_detail()) : "";
      this.#spillFailure = gone < 0 ? this.#segment.failure(gone) : undefined;
      if (gone <= 0) return last;
      last = attempt();
    }
    return last;
  }

  #full(code: number, bytes: number): Error {
    const failed = code === Code.SPILL_LIMIT ? undefined : this.#spillFailure;
    if (failed !== undefined && this.#spillCode !== Code.SPILL_LIMIT) return failed;
    if (code === Code.NO_SPACE) return this.#segment.failure(code);
    const { name } = this.#segment;
    const holders = holdersOf(holderRows(this.#segment));
    if (code === Code.TABLE_FULL) {
      return new TableFullError("the store holds as many objects as its table can hold", { store: name }, holders);
    }
    const { largest, quota, charged } = statsOf(this.#segment);
    // With a quota or a full disk, only the core's detail tells what was full.
    const detailed = quota > 0 || code === Code.SPILL_LIMIT;
    const said = detailed ? String(this.#segment.core.plasmid_detail()) : "the store is full";
    const spilled = failed === undefined ? "" : `, and nothing more can be spilled (${this.#spillReason})`;
    const what = `${said}${spilled}${this.#privateLimit && `; ${this.#privateLimit} (option privateViews)`}`;
    const share = quota > 0 ? { quota, charged } : undefined;
    return new StoreFullError(what, { store: name }, bytes, largest, holders, share);
  }
}

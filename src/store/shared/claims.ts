import type { ProcessId } from "../../base/system/process-id.ts";
import { Code } from "../../native/code.ts";
import { Claimed, ClaimRow, processAt, u64 } from "../../native/layout.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
import type { SharedStructure, SharedStructures } from "./structures.ts";

/** Flags for acquiring and releasing permits; mirrors the C enum `plasmid_claim_flag`. */
const Flag = { WAIT: 1, ALL: 2, JOIN: 4 } as const;

/** Layout of the table of lock holders and waiters. Must match `PLASMID_CLAIM_BYTES` and `PLASMID_CLAIM_GROUP`. */
const ROW_BYTES = 48;
const GROUP = 64;
const HEADER_BYTES = 64;

const MAX_LISTED = 4096;

/** Returns the bytes for a table of lock holders and waiters. Keys are hashed into `groups` groups of 64 rows. */
export function claimBytes(groups = 1): number {
  return HEADER_BYTES + groups * GROUP * ROW_BYTES;
}

/** A thread's request for permits. */
export interface ClaimRequest {
  /** `low` and `high` are the halves of the 64-bit key to claim. Both are 0 if the structure has a single key. */
  readonly low: number;
  readonly high: number;
  readonly permits: number;
  /** Total number of permits for the key. */
  readonly limit: number;
  /** If true, adds the permits to the table row that this thread already holds, rather than taking another row. */
  readonly joins?: boolean;
}

/** Permits held by this thread. */
export interface Claim {
  readonly claims: Claims;
  readonly row: number;
  readonly permits: number;
  /** Fencing token: greater than that of every earlier owner. */
  readonly token: number;
}

/** Describes one thread that holds permits or is waiting for them. */
export interface ClaimInfo {
  /** The two halves of the key. */
  low: number;
  high: number;
  process: ProcessId;
  /** True if the thread holds the permits, false if it is waiting for them. */
  owns: boolean;
  permits: number;
  /** For waiters, tokens increase in order of arrival. */
  token: number;
  /** How long the thread has held or awaited the permits. */
  ms: number;
}

/** Acquires and releases permits for this thread, in a shared table of holders and waiters; see claims.h. */
export class Claims {
  readonly #structures: SharedStructures;
  readonly #structure: SharedStructure;
  /** After a failed attempt, the process that holds the permits or is next in line. */
  ahead: ProcessId = { pid: 0 };
  /** Whether the last attempt failed because the table of holders and waiters was full. */
  isFull = false;
  /** After a failed `acquireOrEnqueue`, this thread's row in the table of waiters; 0 if the table was full. */
  waiting = 0;

  constructor(structures: SharedStructures, structure: SharedStructure) {
    this.#structures = structures;
    this.#structure = structure;
  }

  /** Acquires the permits if they are free and no other thread is queued for them. */
  tryAcquire(request: ClaimRequest): Claim | undefined {
    return this.#take(0, request, 0) ? this.#claimed(request) : undefined;
  }

  /**
   * Waits for the permits; `onTimeout` creates the timeout error. Up to 64 threads per key queue in order, and further
   * ones wait unordered. Returns undefined if `isOver` returns true before the permits are acquired.
   */
  async acquire(
    request: ClaimRequest,
    options: WaitOptions | undefined,
    onTimeout: () => unknown,
    isOver: () => boolean,
  ): Promise<Claim | undefined> {
    let row = 0;
    let claim: Claim | undefined;
    const endIfOver = () => {
      const over = isOver();
      if (over) this.release(row);
      return over;
    };
    const poll = () => {
      // Check `isOver` first, so that threads that no longer need the permits don't each acquire them in turn.
      if (row !== 0 && endIfOver()) return true;
      claim = this.acquireOrEnqueue(row, request);
      if (claim !== undefined) return true;
      row = this.waiting;
      // The core has already registered this thread as a waiter, so this check cannot miss a wake-up.
      return endIfOver();
    };
    try {
      await this.#structures.until(poll, options, onTimeout);
      return claim;
    } catch (error) {
      if (claim !== undefined) this.release(claim.row, request.permits);
      else if (row !== 0) this.release(row);
      throw error;
    }
  }

  /** Whether another thread is waiting for this claim's permits, or may be because the store's lock is stuck. */
  isAwaited({ row }: Claim): boolean {
    const { core, at } = this.#structures.segment;
    return isTrueOrUnknown(core.plasmid_claim_awaited(at, this.#structure.token, row));
  }

  /** Acquires the permits or joins the queue. `row` is 0 on the first call, and `this.waiting` on later ones. */
  acquireOrEnqueue(row: number, request: ClaimRequest): Claim | undefined {
    if (this.#take(row, request, Flag.WAIT)) return this.#claimed(request);
    this.waiting = this.#structures.segment.counts[Claimed.row / 4]!;
    return undefined;
  }

  /** Lists the claims of all threads. Empty if the store is closed. @throws LockTimeoutError */
  list(): ClaimInfo[] {
    const { segment } = this.#structures;
    const rows = new Uint32Array((MAX_LISTED * ClaimRow.size) / 4);
    const code = segment.checkLock(segment.core.plasmid_claims(segment.at, this.#structure.token, rows, MAX_LISTED));
    return Array.from({ length: Math.max(0, code) }, (_, i) => {
      const at = i * ClaimRow.size;
      const word = (field: number) => rows[(at + field) / 4]!;
      return {
        low: word(ClaimRow.key),
        high: word(ClaimRow.key + 4),
        process: processAt(rows, at, ClaimRow),
        owns: word(ClaimRow.owns) === 1,
        permits: word(ClaimRow.permits),
        token: u64(rows, at + ClaimRow.token),
        ms: word(ClaimRow.ms),
      };
    });
  }

  /** Releases `permits` permits; 0 releases all and ends the claim. With `all`, wakes every waiter, not just one. */
  release(row: number, permits = 0, all = false): void {
    const { core, at } = this.#structures.segment;
    core.plasmid_claim_end(at, this.#structure.token, row, permits, all ? Flag.ALL : 0);
  }

  /** Whether this thread still holds the claim's permits. Nobody can take them while the store's lock is stuck. */
  holds(row: number): boolean {
    const { core, at } = this.#structures.segment;
    return isTrueOrUnknown(core.plasmid_claim_holds(at, this.#structure.token, row));
  }

  #take(row: number, { low, high, permits, limit, joins }: ClaimRequest, waits: number): boolean {
    const { segment } = this.#structures;
    const flags = joins ? waits | Flag.JOIN : waits;
    const code = segment.core.plasmid_claim(segment.at, this.#structure.token, row, low, high, permits, limit, flags);
    if (code < 0 && code !== Code.TABLE_FULL) throw segment.failure(code);
    this.isFull = code === Code.TABLE_FULL;
    if (code !== 1) this.ahead = processAt(segment.counts, 0, Claimed);
    return code === 1;
  }

  #claimed({ permits }: ClaimRequest): Claim {
    const { counts } = this.#structures.segment;
    return { claims: this, row: counts[Claimed.row / 4]!, permits, token: counts[0]! + counts[1]! * 2 ** 32 };
  }
}

function isTrueOrUnknown(code: number): boolean {
  return code === 1 || code === Code.LOCK_TIMEOUT;
}

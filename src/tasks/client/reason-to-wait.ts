// The caller's decision whether to send a call now. docs/internals/scheduler.md lists what can delay it before and after.

import type { StoreStats } from "../../store/admin/stats.ts";
import { ENTRIES_PER_CALL, STORE_SHARE } from "../protocol/store-share.ts";

/** `submit` never defers smaller arguments for lack of space, because the call's ref takes about as much. */
const MIN_DEFERRED_BYTES = 256;

export type ReasonToWait =
  | "order" // an earlier call is deferred
  | "lock" // the store's lock is stuck, so the free space is unknown
  | "entries" // the unfinished calls have their share of the object table, or fill the actor's queue
  | "bytes"; // their arguments have their share of the store

export interface NextCall {
  readonly bytes: number;
  readonly isBehindOthers?: boolean;
  /** Whether the limits don't apply to it. */
  readonly isExempt?: boolean;
}

/** The calls of one outbox that have been sent and may be unfinished, and the store as of the last measurement. */
export interface SentCalls {
  readonly calls: number;
  readonly maxCalls: number;
  /** Small calls are counted in groups. The open group has no result to check yet, and has room for `openBytes`. */
  readonly groups: readonly { readonly bytes: number }[];
  readonly openBytes: number;
  /** How many calls can run at once. */
  readonly concurrency: number;
  /** What is admitted in any case, because no call has finished for a while. */
  readonly widened: { readonly bytes: number; readonly calls: number };
  /** Undefined if the lock was stuck. */
  readonly stats: StoreStats | undefined;
}

/** Returns undefined if the call may be sent. Unless `isSmallCall` holds, `sent` must have just been measured. */
export function reasonToWait({ bytes, isBehindOthers, isExempt }: NextCall, sent: SentCalls): ReasonToWait | undefined {
  if (isBehindOthers) return "order";
  if (isExempt || isSmallCall(bytes, sent)) return undefined;
  // A lone call is always sent, because there is no call to wait for.
  if (sent.groups.length === 0) return undefined;
  if (sent.stats === undefined) return "lock";
  if (sent.calls >= sent.maxCalls) return "entries";
  if (!hasBytes(bytes, sent, sent.stats)) return "bytes";
  return undefined;
}

/** Whether a call fits into the open group and the last limit, so that it needs no new measurement. */
export function isSmallCall(bytes: number, sent: SentCalls): boolean {
  return bytes < sent.openBytes && sent.calls < sent.maxCalls;
}

/** Whether a new call of `submit` is exempt. Those of a synchronous loop may exceed memory, so they go to disk if they can. */
export function isExemptSubmit(bytes: number, storeSpills: boolean): boolean {
  return bytes < MIN_DEFERRED_BYTES || storeSpills;
}

/**
 * Returns how many calls may be unfinished. Like the share of bytes, this shrinks as the store fills, so that callers
 * leave room without knowing of each other. `queue` is the pool's option. See `CallWindow.isDue`.
 */
export function maxCallsOf(sent: SentCalls, stats: StoreStats, queue: number, isDue: boolean): number {
  const { maxObjects, objects, evictable } = stats;
  const room = (maxObjects - objects + evictable) / ENTRIES_PER_CALL + sent.calls;
  const max = ((1 - STORE_SHARE) * maxObjects) / ENTRIES_PER_CALL;
  const limit = isDue ? max : Math.min(max, queue, Math.max(STORE_SHARE * room, sent.widened.calls));
  return Math.max(sent.concurrency, limit);
}

export function bytesOf({ groups }: SentCalls): number {
  return groups.reduce((sum, { bytes }) => sum + bytes, 0);
}

function hasBytes(bytes: number, sent: SentCalls, { capacity, used }: StoreStats): boolean {
  const free = capacity - used;
  // A call that exceeds the store goes to disk, or fails. One that can start at once only has to leave a share free.
  if (bytes > capacity || (sent.calls < sent.concurrency && bytes <= free - STORE_SHARE * capacity)) return true;
  // The calls that keep the workers busy get the whole share, because the store may be full of evictable objects.
  const own = bytesOf(sent);
  const room = sent.groups.length < 2 * sent.concurrency ? capacity : free + own;
  return own + bytes <= Math.max(STORE_SHARE * room, sent.widened.bytes);
}

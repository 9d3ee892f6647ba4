/** Lists the messages in channels without consuming them. */

import { QueuedFlag } from "../native/code.ts";
import { isGone } from "../native/failure.ts";
import { ChannelQuery, QueuedRow, setU64, u64 } from "../native/layout.ts";
import type { ObjectRef } from "../object/ref.ts";
import { refsOf, structuresOf, valuesOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { contentsOf } from "./bundle.ts";
import type { ChannelCalls } from "./calls.ts";
import { decodeFailure, type Failure, FailureTable } from "./failures.ts";

/** Rows that one call lists. It holds the store's lock for about 0.1 ms. */
const ROWS_PER_CALL = 2048;

const ROW_WORDS = QueuedRow.size / 4;
const QUERY_WORDS = ChannelQuery.size / 4;

/** A message as it was when it was listed: a view of a `plasmid_queued`. It retains nothing. */
export class Queued {
  readonly #words: Uint32Array;
  readonly #at: number;

  constructor(words: Uint32Array, index: number) {
    this.#words = words;
    this.#at = index * QueuedRow.size;
  }

  /** Reads a 32-bit field. `field` is a byte offset from `QueuedRow`. */
  word(field: number): number {
    return this.#words[(this.#at + field) >> 2]!;
  }

  /** Reads a 64-bit field. */
  wide(field: number): number {
    return u64(this.#words, this.#at + field);
  }

  has(flag: number): boolean {
    return (this.word(QueuedRow.flags) & flag) !== 0;
  }

  get words(): Uint32Array {
    return this.#words.subarray(this.#at >> 2, (this.#at >> 2) + ROW_WORDS);
  }

  get state(): "ready" | "running" | "delayed" {
    return this.has(QueuedFlag.RUNNING) ? "running" : this.wide(QueuedRow.dueMs) === 0 ? "ready" : "delayed";
  }

  /** Identifies the message, also after it has moved to another channel. */
  get key(): string {
    return [QueuedRow.ref, QueuedRow.ref + 4, QueuedRow.ref + 8, QueuedRow.offset].map(at => this.word(at)).join();
  }

  refIn(store: Store, field: number = QueuedRow.ref): ObjectRef {
    return refsOf(store).borrowAt(this.#words, (this.#at + field) >> 2);
  }

  /** Retains the message's failure, if it has one, until the result is disposed. */
  holdFailure(store: Store): Disposable | undefined {
    if (this.word(QueuedRow.failure) === 0) return undefined;
    return refsOf(store).tryHold(this.refIn(store, QueuedRow.failure));
  }

  /** Returns the encoded failure, unless the message has none or has left its channel. */
  failureBytes(store: Store): Uint8Array | undefined {
    if (this.word(QueuedRow.failure) === 0) return undefined;
    return unlessGone(() => contentsOf(valuesOf(store).resolver.copyOf(this.refIn(store, QueuedRow.failure))));
  }

  failure(store: Store): Failure | undefined {
    const bytes = this.failureBytes(store);
    return bytes && decodeFailure(bytes);
  }
}

/** Returns undefined if `read` finds that its object no longer exists. */
export function unlessGone<R>(read: () => R): R | undefined {
  try {
    return read();
  } catch (error) {
    if (isGone(error)) return undefined;
    throw error;
  }
}

/** The order of delivery: the queue, and then the delayed messages as they become due. */
export function byDelivery(a: Queued, b: Queued): number {
  return a.wide(QueuedRow.dueMs) - b.wide(QueuedRow.dueMs) || a.wide(QueuedRow.order) - b.wide(QueuedRow.order);
}

/** The arguments of a `plasmid_channel_query`. By default, a query selects all messages. */
export interface Query {
  readonly channel: ChannelCalls;
  readonly after?: number;
  readonly start?: number;
  readonly end?: number;
}

export interface Answer {
  /** 0, or the error code of a channel that was destroyed. */
  readonly status: number;
  readonly order: number;
  readonly nowMs: number;
  readonly rows: number;
  readonly messages: Queued[];
}

/** Answers the queries in one critical section. `expected` is a guess at the number of messages. */
export function listAtOnce(store: Store, queries: readonly Query[], expected: number): Answer[] {
  if (queries.length === 0) return [];
  const { segment } = structuresOf(store);
  const words = new Uint32Array(queries.length * QUERY_WORDS);
  queries.forEach(({ channel, after = 0, start = 0, end = -1 }, i) => {
    setU64(words, i * ChannelQuery.size + ChannelQuery.after, after);
    words.set([channel.token, start, end], i * QUERY_WORDS + ChannelQuery.structure / 4);
  });
  const limit = Math.max(1, expected);
  const all = new Uint32Array(limit * ROW_WORDS);
  const total = segment.check(segment.core.plasmid_channel_list(segment.at, words, queries.length, all, limit));
  // The recursion terminates, because the channels' capacities bound the total.
  if (total > limit) return listAtOnce(store, queries, 2 * total);
  const rows = all.slice(0, total * ROW_WORDS);
  let next = 0;
  return queries.map((_, i) => {
    const word = (field: number) => words[i * QUERY_WORDS + field / 4]!;
    return {
      status: word(ChannelQuery.status) | 0,
      order: u64(words, i * ChannelQuery.size + ChannelQuery.order),
      nowMs: u64(words, i * ChannelQuery.size + ChannelQuery.nowMs),
      rows: word(ChannelQuery.rows),
      messages: Array.from({ length: word(ChannelQuery.count) }, () => new Queued(rows, next++)),
    };
  });
}

/** Lists a channel in small batches. A message that stays in the channel throughout appears in exactly one batch. */
export function* listInSteps(store: Store, channel: ChannelCalls): Generator<Answer, void> {
  for (let start = 0, { rows } = channel; start < rows; start += ROWS_PER_CALL) {
    const query = { channel, start, end: start + ROWS_PER_CALL };
    const answer = listAtOnce(store, [query], Math.min(ROWS_PER_CALL, rows))[0]!;
    rows = answer.rows;
    yield answer;
  }
}

export function failureAt(store: Store, channel: ChannelCalls, row: number): Failure | undefined {
  using _ = new FailureTable(channel).open({ creates: false });
  return listAtOnce(store, [{ channel, start: row - 1, end: row }], 1)[0]!.messages[0]?.failure(store);
}

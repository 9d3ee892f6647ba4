/**
 * Lists all channels for a save, in short steps, while messages arrive, leave, and move between channels.
 *
 * Whenever a message arrives in a channel, is delayed or becomes due, it gets a greater sequence number than any
 * before. So we note each channel's number, list the messages up to it in steps, and then list the later ones of all
 * channels in one critical section. A message that is in some channel at that moment is in one of the two lists.
 */

import { ChannelCalls } from "../../channel/calls.ts";
import { ChannelEndedError } from "../../channel/errors.ts";
import { FailureTable } from "../../channel/failures.ts";
import { listAtOnce, listInSteps, type Queued } from "../../channel/queued.ts";
import { QueuedRow } from "../../native/layout.ts";
import { unixMs } from "../../runtime/process/process.ts";
import { inspectorOf, structuresOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";

/** Limit on repeats of the last step. It is repeated if a new channel appears, since messages may have moved there. */
const MAX_REPEATS = 3;

const EXPECTED_ARRIVALS = 256;

/** As the `after` of a query, this sequence number selects no messages. */
const LAST_ORDER = Number.MAX_SAFE_INTEGER;

export interface Listing {
  readonly channel: ChannelCalls;
  readonly dropped: number;
  readonly hasEnded: boolean;
  /** The sequence number up to which `messages` were listed in steps. */
  order: number;
  /** Unordered. Empty for a fanout channel, whose messages belong to receivers that don't survive a reboot. */
  messages: Queued[];
  /** The channel's clock and the Unix time at the last step, in milliseconds. */
  nowMs: number;
  unixMs: number;
}

/** Yields between steps. The channels stay open until `held` is disposed. */
export function* listForSave(store: Store, held: DisposableStack): Generator<undefined, Listing[]> {
  const listings = new Map<string, Listing>();
  const listAll = (after: (listing: Listing) => number) => {
    const all = [...listings.values()];
    const queries = all.map(each => ({
      channel: each.channel,
      after: each.channel.fansOut ? LAST_ORDER : after(each),
    }));
    const answers = listAtOnce(store, queries, EXPECTED_ARRIVALS);
    for (const [i, { channel }] of all.entries()) if (answers[i]!.status !== 0) listings.delete(channel.name);
    return all.map((listing, i) => ({ listing, ...answers[i]!, at: unixMs() })).filter(({ status }) => status === 0);
  };
  // Hold the failures, because requeuing a message would free its failure before that is saved.
  const holdFailures = (messages: Queued[]) => {
    for (const message of messages) held.use(message.holdFailure(store));
    return messages;
  };

  if (!(yield* openNew(store, listings, held))) return [];
  for (const { listing, order } of listAll(() => LAST_ORDER)) {
    listing.order = order;
    for (const { messages } of listing.channel.fansOut ? [] : listInSteps(store, listing.channel)) {
      listing.messages.push(...holdFailures(messages.filter(message => message.wide(QueuedRow.order) <= order)));
      yield;
    }
  }
  let arrivals: ReturnType<typeof listAll>;
  let repeats = 0;
  do {
    arrivals = listAll(({ order }) => order);
    for (const { messages } of arrivals) holdFailures(messages);
  } while (repeats++ < MAX_REPEATS && (yield* openNew(store, listings, held)));

  // Drop stale results of the incremental scan: messages that have since moved, or whose row has been reused.
  const moved = new Set(arrivals.flatMap(({ messages }) => messages.map(({ key }) => key)));
  for (const { listing, messages, nowMs, at } of arrivals) {
    const reused = new Set(messages.map(message => message.word(QueuedRow.row)));
    const isCurrent = (message: Queued) => !reused.has(message.word(QueuedRow.row)) && !moved.has(message.key);
    if (moved.size > 0) listing.messages = listing.messages.filter(isCurrent).concat(messages);
    listing.nowMs = nowMs;
    listing.unixMs = at;
    yield;
  }
  return arrivals.map(({ listing }) => listing);
}

/** Adds the channels that `listings` lacks. Returns whether there were any. */
function* openNew(store: Store, listings: Map<string, Listing>, held: DisposableStack): Generator<undefined, boolean> {
  const known = listings.size;
  for (const name of inspectorOf(store).structureNames("channel")) {
    yield;
    const channel = name === undefined || listings.has(name) ? undefined : ChannelCalls.find(structuresOf(store), name);
    if (channel === undefined) continue;
    held.use(channel);
    held.use(new FailureTable(channel).open({ creates: false }));
    try {
      // This also takes back the messages of dead receivers.
      const { dropped } = channel.state();
      listings.set(channel.name, {
        channel,
        dropped,
        hasEnded: channel.hasEnded,
        order: 0,
        messages: [],
        nowMs: 0,
        unixMs: 0,
      });
    } catch (error) {
      // Skip a channel that was destroyed during the scan.
      if (!(error instanceof ChannelEndedError)) throw error;
    }
  }
  return listings.size > known;
}

import { checkInteger, checkOptions, showValue } from "../base/arguments.ts";
import { TimeSlice } from "../base/async/time-slice.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { DecodeError } from "../codec/index.ts";
import { QueuedFlag } from "../native/code.ts";
import { isGone } from "../native/failure.ts";
import { QueuedRow } from "../native/layout.ts";
import { structuresOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { BUNDLE_HEAD_BYTES, contentsOf } from "./bundle.ts";
import type { ChannelCalls } from "./calls.ts";
import { type Failure, FailureTable } from "./failures.ts";
import { ageOf } from "./info.ts";
import { byDelivery, listInSteps, type Queued } from "./queued.ts";
import { TIME_SLICE_MS } from "./timeouts.ts";

/** A message that is still in its channel. */
export interface MessageInfo<T = unknown> {
  /** The message's value. Reading it throws a DecodeError if this process can't decode it. */
  readonly value: T;
  /** Whether it waits for a receiver, is leased, or waits for its delay. */
  state: "ready" | "running" | "delayed";
  /** The number of times it has been delivered from this channel. */
  attempts: number;
  /** Milliseconds since it was first sent, or up to a second more. */
  ageMs: number;
  /** Milliseconds until its delay expires, or 0. */
  delayMs: number;
  /** Its encoded size. */
  bytes: number;
  /** For a dead letter, why it is one. */
  failure: Failure | undefined;
}

/** Options for `peek`. */
export interface PeekOptions {
  /** Maximum number of messages to return; may be `Infinity`. Default: 100. */
  limit?: number;
  /** Number of messages to skip. Default: 0. */
  offset?: number;
  /** Returns only the messages in this state. Default: all. */
  state?: MessageInfo["state"];
}

const OPTION_NAMES = new OptionNames<PeekOptions>("peek", { limit: 1, offset: 1, state: 1 });
export const MESSAGE_STATES = ["ready", "running", "delayed"] as const;

/** See `Channel.peek`. `read` returns a message's value. */
export async function peek<T>(
  store: Store,
  channel: ChannelCalls,
  options?: PeekOptions,
  read = async (message: Queued) => valueIn(store, message, await store.get(message.refIn(store))),
): Promise<MessageInfo<T>[]> {
  checkOptions(options, "{ limit: 10 }", OPTION_NAMES);
  const { limit = 100, offset = 0, state } = options ?? {};
  const context = { store: store.name };
  if (limit !== Infinity) checkInteger(limit, "limit", 0, Infinity, context);
  checkInteger(offset, "offset", 0, Infinity, context);
  if (state !== undefined && !MESSAGE_STATES.includes(state))
    throw new InvalidArgumentError(`state is ${showValue(state)}`, context, "use ready, running or delayed");
  const { messages, nowMs } = listInOrder(store, channel);
  const slice = new TimeSlice(TIME_SLICE_MS);
  const found: MessageInfo<T>[] = [];
  for (const message of messages.filter(each => state === undefined || each.state === state).slice(offset)) {
    if (found.length === limit) break;
    if (slice.isOver()) await slice.yield();
    const info = {
      state: message.state,
      attempts: message.word(QueuedRow.attempts),
      ageMs: ageOf(message.word(QueuedRow.sentS)),
      delayMs: Math.max(0, message.wide(QueuedRow.dueMs) - nowMs),
      bytes: message.wide(QueuedRow.bytes),
      failure: message.failure(store),
    };
    try {
      found.push({ value: (await read(message)) as T, ...info });
    } catch (error) {
      if (isGone(error)) continue;
      if (!(error instanceof DecodeError)) throw error;
      const get = () => {
        throw error;
      };
      found.push(Object.defineProperty(info, "value", { get }) as MessageInfo<T>);
    }
  }
  return found;
}

/** Lists all messages in the order of delivery, and reads the channel's clock. @throws ChannelEndedError */
export function listInOrder(store: Store, channel: ChannelCalls): { messages: Queued[]; nowMs: number } {
  // This applies the expired timers, and takes back the messages of dead receivers.
  channel.state();
  using _ = new FailureTable(channel).open({ creates: false });
  const answers = [...listInSteps(store, channel)];
  for (const { status } of answers) channel.check(status);
  return { messages: answers.flatMap(({ messages }) => messages).sort(byDelivery), nowMs: answers.at(-1)!.nowMs };
}

/** Extracts a message's value from that of its object, which may be a bundle. */
export function valueIn(store: Store, message: Queued, object: unknown): unknown {
  if (!message.has(QueuedFlag.PART)) return object;
  const start = message.word(QueuedRow.offset) - BUNDLE_HEAD_BYTES;
  const bytes = message.wide(QueuedRow.bytes);
  const { segment, codec } = structuresOf(store);
  segment.data.set(contentsOf(object).subarray(start, start + bytes));
  return codec.decoder.copied(0, bytes, 0);
}

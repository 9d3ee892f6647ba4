/** Moves the messages that a plain loop cannot decode to `NAME-undecodable`, so that they don't block the others. */

import { PlasmidError } from "../base/errors.ts";
import { FailFlag, POSTPONED } from "../native/code.ts";
import { isFull } from "../native/failure.ts";
import { NAME_BYTES } from "../native/layout.ts";
import type { ObjectRef } from "../object/ref.ts";
import { unixMs } from "../runtime/process/process.ts";
import { xxHash64 } from "../runtime/values/hash.ts";
import { inspectorOf, refsOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { ChannelCalls, ENDED, FULL } from "./calls.ts";
import { ChannelFullError } from "./errors.ts";
import { encodeFailure, FailureTable, tryPutFailure } from "./failures.ts";
import { MAX_CAPACITY } from "./options.ts";

const SUFFIX = "-undecodable";

/** The longest name of a channel that can have a failure table, whose own name adds a prefix and a row number. */
const MAX_NAME_BYTES = NAME_BYTES - 8;

/** What remains of a name that is too long for the suffix. A UTF-16 unit takes up to 3 bytes. */
const SHORTENED_LENGTH = 150;

/** The channel is created small, because the store may be full of waiting messages. It grows once there is space. */
const FIRST_CAPACITY = 256;

/** In a store below 64 MiB, this limits the rows, which would otherwise leave little of the quarter for messages. */
const STORE_BYTES_PER_ROW = 1024;

/** The last failure of each source, which equal ones share to save objects. `ref` does not retain it. */
const lastFailures = new WeakMap<ChannelCalls, { readonly bytes: Uint8Array; readonly ref: ObjectRef }>();

function undecodableNameOf(source: string): string {
  if (Buffer.byteLength(source + SUFFIX) <= MAX_NAME_BYTES) return source + SUFFIX;
  return `${source.slice(0, SHORTENED_LENGTH).toWellFormed()}-${xxHash64(source).toString(16)}${SUFFIX}`;
}

/** Finds the channel whose undecodable messages go to `name`, for those whose failure found no space in the store. */
export function sourceOfUndecodable(store: Store, name: string): string | undefined {
  if (!name.endsWith(SUFFIX)) return undefined;
  const sources = inspectorOf(store).structureNames("channel");
  return sources.find(source => source !== undefined && undecodableNameOf(source) === name);
}

/**
 * Moves a fetched message atomically, and notes that in its `error`. Returns false if the receiver no longer holds it.
 *
 * @throws ChannelFullError if the message has to stay.
 */
export function moveUndecodable(
  store: Store,
  source: ChannelCalls,
  receiver: number,
  row: number,
  error: unknown,
): boolean {
  const name = undecodableNameOf(source.name);
  const [from, to] = [source.name, name].map(each => JSON.stringify(each));
  const stays = (reason: string, advice: string) => {
    const what = `a message that this process cannot decode stays in the channel ${from}, because ${to} ${reason}`;
    return new ChannelFullError(what, { store: store.name, cause: error }, `${advice}. ${String(error)}`);
  };
  const otherwise = `receive the message in a process that can decode it, discard it in a leased loop, or purge ${from}`;

  using target = open(store, source, name, ({ message }) => stays("cannot be opened", `${message} Or ${otherwise}`));
  if (target.fansOut) throw stays("is a fanout channel", "Destroy that channel");
  using table = new FailureTable(target);
  using failure = holdFailure(store, source, table, error);
  const code = source.check(source.reject(receiver, row, target, failure, FailFlag.WITHIN_SHARE));
  if (code === ENDED) throw stays("has ended", "Requeue or purge its messages, and then destroy it");
  if (code === FULL && target.state().length === 0)
    throw stays(
      "may take only a quarter of the space",
      `The message is larger, so there is nothing to requeue or purge there. Resize the store, ${otherwise}`,
    );
  if (code === FULL) {
    const where = source.hasEnded ? ` to another channel, since ${from} has ended` : "";
    throw stays("is full", `Once the class is back, requeue the messages of ${to}${where}, or purge them now`);
  }
  // A postponed move may still fail, and the next loop then gets the message again.
  if (code === 1 && error instanceof PlasmidError) append(error, `The message was moved to the channel ${to}.`);
  return code === 1 || code === POSTPONED;
}

function open(store: Store, source: ChannelCalls, name: string, explain: (error: Error) => Error): ChannelCalls {
  const capacity = Math.min(MAX_CAPACITY, Math.floor(store.stats().capacity / STORE_BYTES_PER_ROW));
  let target: ChannelCalls | undefined;
  try {
    target = ChannelCalls.open(source.structures, name, { mode: "queue" }, { capacity: FIRST_CAPACITY });
    if (target.options.capacity < capacity) target.adopt({ capacity });
    return target;
  } catch (error) {
    target?.[Symbol.dispose]();
    throw isFull(error) ? explain(error as Error) : error;
  }
}

function holdFailure(store: Store, source: ChannelCalls, table: FailureTable, error: unknown): ObjectRef | undefined {
  // Without the stack and the milliseconds, the failures of a backlog are equal.
  const bytes = encodeFailure(source.name, 1, String(error), 1000 * Math.floor(unixMs() / 1000));
  const last = lastFailures.get(source);
  const held = last && Buffer.compare(last.bytes, bytes) === 0 ? refsOf(store).tryHold(last.ref) : undefined;
  const ref = held ?? tryPutFailure(store, table, bytes);
  if (ref !== undefined) lastFailures.set(source, { bytes, ref });
  return ref;
}

function append(error: Error, text: string): void {
  const { message, stack } = error;
  error.message = `${message}${message.endsWith(".") ? "" : "."} ${text}`;
  error.stack = stack?.replace(message, () => error.message);
}

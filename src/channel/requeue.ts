import { checkInteger, checkOptions, showValue } from "../base/arguments.ts";
import { TimeSlice } from "../base/async/time-slice.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { Code } from "../native/code.ts";
import type { Store } from "../store/store.ts";
import { ChannelCalls } from "./calls.ts";
import { FailureTable } from "./failures.ts";
import { listInOrder } from "./peek.ts";
import { MESSAGES_PER_CLOCK_READ, TIME_SLICE_MS } from "./timeouts.ts";
import { sourceOfUndecodable } from "./undecodable.ts";

/** Options for `requeue`. */
export interface RequeueOptions {
  /** The name of the channel that gets the messages. Default: the `failure.source` of each. */
  to?: string;
  /** Maximum number of messages to move. Default: no limit. */
  limit?: number;
}

/** The result of `requeue`. */
export interface Requeued {
  /** The number of messages that were moved. */
  requeued: number;
  /** The number of ready messages that stayed: beyond `limit`, without a source, or with a full or ended target. */
  left: number;
}

const OPTION_NAMES = new OptionNames<RequeueOptions>("requeue", { to: 1, limit: 1 });

export async function requeue(store: Store, channel: ChannelCalls, options?: RequeueOptions): Promise<Requeued> {
  checkOptions(options, '{ to: "jobs" }', OPTION_NAMES);
  const { to, limit = Infinity } = options ?? {};
  const invalid = (what: string, advice: string) => new InvalidArgumentError(what, { store: store.name }, advice);
  if (limit !== Infinity) checkInteger(limit, "limit", 0, Infinity, { store: store.name });
  if (to !== undefined && (typeof to !== "string" || to === channel.name))
    throw invalid(`to is ${showValue(to)}`, "pass the name of another channel");
  if (channel.fansOut) throw invalid("a fanout channel has no dead letters", "call requeue on a dead-letter channel");
  using opened = new DisposableStack();
  /** Target channels by name. One that refuses a message is set to undefined, so later messages cannot overtake it. */
  const targets = new Map<string | undefined, ChannelCalls | undefined>([[undefined, undefined]]);
  const targetOf = (name: string | undefined) => {
    if (targets.has(name) || name === channel.name) return targets.get(name);
    const target = opened.use(ChannelCalls.open(channel.structures, name!, undefined));
    return targets.set(name, target.fansOut ? undefined : target).get(name);
  };
  if (to !== undefined && targetOf(to) === undefined)
    throw invalid(`${JSON.stringify(to)} is a fanout channel`, "requeue to a queue");
  opened.use(new FailureTable(channel).open({ creates: false }));
  let named: { source: string | undefined } | undefined;
  const sourceByName = () => {
    named ??= { source: sourceOfUndecodable(store, channel.name) };
    return named.source;
  };
  const slice = new TimeSlice(TIME_SLICE_MS, MESSAGES_PER_CLOCK_READ);
  const result = { requeued: 0, left: 0 };
  // Only the messages that are here now move, so the loop ends even if they fail again at once.
  for (const message of listInOrder(store, channel).messages) {
    if (message.state !== "ready") continue;
    if (slice.isOver()) await slice.yield();
    const target =
      result.requeued < limit ? targetOf(to ?? message.failure(store)?.source ?? sourceByName()) : undefined;
    const code = target && channel.move(message.words, target);
    if (code === 1) result.requeued++;
    if (code === 0 || code === 1) continue;
    result.left++;
    if (code === Code.FREED || code === Code.LOST) channel.checkExists();
    else if (code !== undefined) channel.check(code);
    if (target !== undefined) targets.set(target.name, undefined);
  }
  return result;
}

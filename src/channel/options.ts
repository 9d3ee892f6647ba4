import { checkInteger, checkOptions, showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { type Duration, parseDuration, parseWholeMs } from "../base/units/duration.ts";
import { CHANNEL_UNCHOSEN_AT, ChannelHeader } from "../native/layout.ts";
import { MAX_TIMER_MS } from "../runtime/time/clock.ts";
import type { WaitOptions } from "../store/wait/wait-options.ts";

/** A channel's fixed size and its size per message (`PLASMID_CHANNEL_FIXED` and `PLASMID_CHANNEL_ROW_BYTES` in C). */
const FIXED_BYTES = 20224;
const ROW_BYTES = 40;

export const MAX_CAPACITY = 65536;
const DEFAULT_CAPACITY = 1024;

/** Option values, in the order of the C enums `plasmid_channel_mode` and `plasmid_channel_overflow`. */
const MODES = ["queue", "fanout"] as const;
const OVERFLOWS = ["wait", "drop-oldest", "error"] as const;

/** The options in the order of their words in memory, and of their bits in the mask of unset options. */
export const OPTION_KEYS = ["capacity", "mode", "overflow"] as const;

/** The settings of a channel. Each is set by the first process that states it, even if the channel already exists. */
export interface ChannelOptions {
  /** Maximum number of messages, including leased ones that are not done; 1 to 65,536. Default: 1,024. */
  capacity?: number;
  /** `"queue"`: each message goes to one receiver. `"fanout"`: it goes to all current receivers. Default: `"queue"`. */
  mode?: "queue" | "fanout";
  /**
   * What `send` does when the channel is full. `"wait"`: waits for room. `"drop-oldest"`: drops the oldest message and
   * counts it in `dropped`. `"error"`: throws a ChannelFullError. Default: `"wait"`.
   */
  overflow?: "wait" | "drop-oldest" | "error";
}

/** The delay of a message, for `send`, `sendMany`, `trySend` and `job.retry`. */
export interface DelayOptions {
  /**
   * How long the message stays hidden from receivers: milliseconds, or a string such as `"30s"`. It then joins the end
   * of the queue. Default: 0, except for `job.retry` within `each`, which backs off.
   */
  delay?: Duration;
}

/** Options for `job.retry`, besides `delay`. */
export interface RetryOptions {
  /** Why the attempt failed. If it was the last, the dead letter keeps this. Default: within `each`, what `work` threw. */
  error?: unknown;
}

/** The limits that a loop applies to the messages that it leases. */
export interface LeaseOptions {
  /**
   * How often a message may be delivered. After that, it moves to `deadLetter`; without one, it is dropped. If a
   * process dies or hangs while it holds several messages, that attempt does not count, and each of them is then
   * delivered alone. Default: no limit.
   */
  maxAttempts?: number;
  /**
   * The name of the channel that gets the messages that have used up `maxAttempts`. It is created if necessary. While
   * it is full, the messages stay in this channel and are not delivered. Not for fanout channels. Default: none.
   */
  deadLetter?: string;
  /**
   * How long a job may stay unsettled: milliseconds, or a string such as `"30s"`, up to 24 days. The attempt then
   * fails, `job.signal` aborts, and `job.done()` returns false. Default: no limit.
   */
  leaseTimeout?: Duration;
}

/** `LeaseOptions`, validated. */
export interface JobLimits {
  readonly maxAttempts: number;
  readonly deadLetter: string | undefined;
  readonly timeoutMs: number;
  /** The receiver stands in for a plain loop, and so ends at a message that it cannot decode, and moves that aside. */
  readonly isPlainLoop?: true;
}

export const JOB_LIMIT_NAMES = { maxAttempts: 1, deadLetter: 1, leaseTimeout: 1 } as const;

const OPEN_OPTION_NAMES = new OptionNames<ChannelOptions>(
  "Channel.open",
  { capacity: 1, mode: 1, overflow: 1 },
  Object.fromEntries(Object.keys(JOB_LIMIT_NAMES).map(name => [name.toLowerCase(), "Pass it to each() or leased()."])),
);
const SEND_OPTION_NAMES = new OptionNames<WaitOptions & DelayOptions>("send", {
  timeout: 1,
  signal: 1,
  delay: 1,
});

/** Checks the options of `send`. @throws InvalidArgumentError if they are not an object. */
export function checkSendOptions(options: WaitOptions | undefined): void {
  checkOptions(options, "{ timeout: 5000 }", SEND_OPTION_NAMES);
}

/** Returns the delay in milliseconds, or undefined if there is none. @throws InvalidArgumentError */
export function delayOf(options: DelayOptions | undefined): number | undefined {
  if (options?.delay === undefined) return undefined;
  const ms = parseDuration(options.delay, "delay");
  if (ms !== Infinity) return ms;
  throw new InvalidArgumentError("delay is Infinity", {}, "use a finite delay");
}

/** @throws InvalidArgumentError */
export function limitsOf(options: LeaseOptions | undefined): JobLimits {
  const { maxAttempts = Infinity, deadLetter, leaseTimeout = Infinity } = options ?? {};
  if (maxAttempts !== Infinity) checkInteger(maxAttempts, "maxAttempts", 1, Infinity);
  if (deadLetter !== undefined && typeof deadLetter !== "string")
    throw new InvalidArgumentError(`deadLetter is ${showValue(deadLetter)}`, {}, "pass the name of a channel");
  if (deadLetter !== undefined && options?.maxAttempts === undefined)
    throw new InvalidArgumentError("deadLetter is set, but maxAttempts is not", {}, "set both");
  const timeoutMs = leaseTimeout === Infinity ? Infinity : parseWholeMs(leaseTimeout, "leaseTimeout", 1, MAX_TIMER_MS);
  return { maxAttempts, deadLetter, timeoutMs };
}

/** Validates the options and encodes them as the first words of the shared structure. */
export function wordsOf(
  options: ChannelOptions | undefined,
  defaults?: ChannelOptions,
): [capacity: number, mode: number, overflow: number] {
  checkOptions(options, '{ capacity: 1024, mode: "queue" }', OPEN_OPTION_NAMES);
  const {
    capacity = defaults?.capacity ?? DEFAULT_CAPACITY,
    mode = defaults?.mode ?? "queue",
    overflow = defaults?.overflow ?? "wait",
  } = options ?? {};
  checkInteger(capacity, "capacity", 1, MAX_CAPACITY);
  return [capacity, indexOf(MODES, mode, "mode"), indexOf(OVERFLOWS, overflow, "overflow")];
}

/** Decodes the options from the shared structure. */
export function optionsOf(words: Int32Array): Required<ChannelOptions> {
  return { capacity: words[0]!, mode: MODES[words[1]!]!, overflow: OVERFLOWS[words[2]!]! };
}

/** Returns a bit mask of the options that were passed explicitly. */
export function statedBits(options: ChannelOptions | undefined): number {
  return OPTION_KEYS.reduce((bits, key, i) => bits | (options?.[key] === undefined ? 0 : 1 << i), 0);
}

export function initialBytes(words: readonly number[], stated: number): Uint8Array {
  const header = new Uint32Array(CHANNEL_UNCHOSEN_AT / 4 + 1);
  header.set(words);
  header[ChannelHeader.changing / 4] = 1;
  header[CHANNEL_UNCHOSEN_AT / 4] = ~stated & ((1 << OPTION_KEYS.length) - 1);
  return new Uint8Array(header.buffer);
}

/** Like `optionsOf`, but leaves out the options that nobody has chosen. */
export function chosenOptions(words: Int32Array): ChannelOptions {
  // Read in this order, because a writer stores the value before it marks the option as set.
  const unchosen = Atomics.load(words, CHANNEL_UNCHOSEN_AT / 4);
  const options = optionsOf(words);
  return Object.fromEntries(OPTION_KEYS.filter((_, i) => ((unchosen >> i) & 1) === 0).map(key => [key, options[key]]));
}

/** Returns the bytes of shared memory for a channel that holds `capacity` messages. */
export function channelBytes(capacity: number): number {
  return FIXED_BYTES + capacity * ROW_BYTES;
}

/** The inverse of `channelBytes`. */
export function rowsIn(bytes: number): number {
  return (bytes - FIXED_BYTES) / ROW_BYTES;
}

function indexOf(names: readonly string[], name: unknown, option: string): number {
  const index = names.indexOf(name as string);
  if (index >= 0) return index;
  throw new InvalidArgumentError(`${option} is ${showValue(name)}`, {}, `use one of ${names.join(", ")}`);
}

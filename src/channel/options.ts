import { checkInteger, checkOptionsStrict, showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import type { WaitOptions } from "../store/wait/wait-options.ts";

/** A channel's fixed size and its size per message (`PLASMID_CHANNEL_FIXED` and `PLASMID_CHANNEL_ROW_BYTES` in C). */
const FIXED_BYTES = 20224;
const ROW_BYTES = 40;

const MAX_CAPACITY = 65536;
const DEFAULT_CAPACITY = 1024;

/** Option values, in the order of the C enums `plasmid_channel_mode` and `plasmid_channel_overflow`. */
const MODES = ["queue", "fanout"] as const;
const OVERFLOWS = ["wait", "drop-oldest", "error"] as const;

/**
 * The settings of a channel. They are fixed by the process that creates it.
 *
 * @example `const frames = Channel.open(store, "frames", { capacity: 16, mode: "fanout", overflow: "drop-oldest" });`
 */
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

const OPEN_OPTION_NAMES = new OptionNames<ChannelOptions>("Channel.open", { capacity: 1, mode: 1, overflow: 1 });
const SEND_OPTION_NAMES = new OptionNames<WaitOptions>("send", { timeoutMs: 1, signal: 1 });

/** Checks the options of `send`. @throws InvalidArgumentError if they are not an object. */
export function checkSendOptions(options: WaitOptions | undefined): void {
  checkOptionsStrict(options, "{ timeoutMs: 5000 }", SEND_OPTION_NAMES);
}

/** Validates the options and encodes them as the first words of the shared structure. */
export function wordsOf(options: ChannelOptions | undefined): [capacity: number, mode: number, overflow: number] {
  checkOptionsStrict(options, '{ capacity: 1024, mode: "queue" }', OPEN_OPTION_NAMES);
  const { capacity = DEFAULT_CAPACITY, mode = "queue", overflow = "wait" } = options ?? {};
  checkInteger(capacity, "capacity", 1, MAX_CAPACITY);
  return [capacity, indexOf(MODES, mode, "mode"), indexOf(OVERFLOWS, overflow, "overflow")];
}

/** Decodes the options from the shared structure. */
export function optionsOf(words: Int32Array): Required<ChannelOptions> {
  return { capacity: words[0]!, mode: MODES[words[1]!]!, overflow: OVERFLOWS[words[2]!]! };
}

/** Returns the bytes of shared memory for a channel that holds `capacity` messages. */
export function channelBytes(capacity: number): number {
  return FIXED_BYTES + capacity * ROW_BYTES;
}

function indexOf(names: readonly string[], name: unknown, option: string): number {
  const index = names.indexOf(name as string);
  if (index >= 0) return index;
  throw new InvalidArgumentError(`${option} is ${showValue(name)}`, {}, `use one of ${names.join(", ")}`);
}

import { nameErrors } from "../base/error-names.ts";
import { type FailureContext, StoreError } from "../base/errors.ts";

const FULL_ADVICE = 'Send again later, or open the channel with overflow: "wait".';
const OPTIONS_ADVICE = "Open it without options to use the existing ones.";

/**
 * The channel is full and `send` cannot wait any longer, the channel has reached its limit of receivers, or
 * `NAME-undecodable` has no room for a message that a loop cannot decode.
 */
export class ChannelFullError extends StoreError {
  declare readonly code: "ERR_PLASMID_CHANNEL_FULL";

  constructor(what: string, context?: FailureContext, advice: string = FULL_ADVICE) {
    super("ERR_PLASMID_CHANNEL_FULL", what, context, advice);
  }
}

/**
 * The channel no longer accepts messages, because a process called `end` or destroyed it. To reuse the name, destroy
 * the channel and open it again.
 */
export class ChannelEndedError extends StoreError {
  declare readonly code: "ERR_PLASMID_CHANNEL_ENDED";

  constructor(what: string, context?: FailureContext) {
    super("ERR_PLASMID_CHANNEL_ENDED", what, context, "Channel.destroy() lets you open a new one under this name.");
  }
}

/**
 * Different options were already chosen for the channel, or it cannot adopt these. Open it without options to accept them.
 *
 * @example
 * ```ts
 * using frames = Channel.open(store, "frames", { capacity: 4 });
 * Channel.open(store, "frames", { capacity: 8 }); // throws a ChannelOptionsError
 * ```
 */
export class ChannelOptionsError extends StoreError {
  declare readonly code: "ERR_PLASMID_CHANNEL_OPTIONS";

  constructor(what: string, context?: FailureContext, advice: string = OPTIONS_ADVICE) {
    super("ERR_PLASMID_CHANNEL_OPTIONS", what, context, advice);
  }
}

nameErrors({ ChannelFullError, ChannelEndedError, ChannelOptionsError });

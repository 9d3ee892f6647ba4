import { nameErrors } from "../base/error-names.ts";
import { type FailureContext, StoreError } from "../base/errors.ts";

const FULL_ADVICE = 'Send again later, or open the channel with overflow: "wait".';

/**
 * The channel is full, and `send` does not wait longer; or it has the most receivers.
 *
 * @example `if (error instanceof ChannelFullError) console.error("the receivers are too slow:", error.message);`
 */
export class ChannelFullError extends StoreError {
  declare readonly code: "ERR_PLASMID_CHANNEL_FULL";

  constructor(what: string, context?: FailureContext, advice: string = FULL_ADVICE) {
    super("ERR_PLASMID_CHANNEL_FULL", what, context, advice);
  }
}

/**
 * The channel takes no messages any more: a process called `end`, or destroyed it.
 *
 * @example `if (error instanceof ChannelEndedError) console.error("nobody receives this:", error.message);`
 */
export class ChannelEndedError extends StoreError {
  declare readonly code: "ERR_PLASMID_CHANNEL_ENDED";

  constructor(what: string, context?: FailureContext) {
    super("ERR_PLASMID_CHANNEL_ENDED", what, context, "Channel.destroy() lets you open a new one under this name.");
  }
}

/**
 * The channel exists with other options.
 *
 * @example `Channel.open(store, "jobs", { capacity: 8 }); // throws a ChannelOptionsError if it has another capacity`
 */
export class ChannelOptionsError extends StoreError {
  declare readonly code: "ERR_PLASMID_CHANNEL_OPTIONS";

  constructor(what: string, context?: FailureContext) {
    super("ERR_PLASMID_CHANNEL_OPTIONS", what, context, "Open it without options to accept those that it has.");
  }
}

nameErrors({ ChannelFullError, ChannelEndedError, ChannelOptionsError });

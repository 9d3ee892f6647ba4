/** Cross-process queues. Messages are written once and read in place. */
export { Channel } from "./channel.ts";
export type { Consumer, EachOptions, StopOptions } from "./each.ts";
export { ChannelEndedError, ChannelFullError, ChannelOptionsError } from "./errors.ts";
export { Job } from "./job.ts";
export type { ChannelOptions, DelayOptions, LeaseOptions } from "./options.ts";

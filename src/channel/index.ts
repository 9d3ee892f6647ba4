/** Cross-process queues. Messages are written once and read in place. */
export { Channel, type EachOptions } from "./channel.ts";
export { ChannelEndedError, ChannelFullError, ChannelOptionsError } from "./errors.ts";
export { Job } from "./job.ts";
export type { ChannelOptions } from "./options.ts";

/** Cross-process queues. Messages are written once and read in place. */
export { Channel } from "./channel.ts";
export type { Consumer, EachOptions, StopOptions } from "./each.ts";
export { ChannelEndedError, ChannelFullError, ChannelOptionsError } from "./errors.ts";
export type { Failure } from "./failures.ts";
export { type ChannelInfo, listChannels } from "./info.ts";
export { Job } from "./job.ts";
export type { ChannelOptions, DelayOptions, LeaseOptions, RetryOptions } from "./options.ts";
export type { MessageInfo, PeekOptions } from "./peek.ts";
export type { Requeued, RequeueOptions } from "./requeue.ts";

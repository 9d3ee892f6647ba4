export * from "./base/errors.ts";
export type { ProcessId } from "./base/system/process-id.ts";
export type { Duration } from "./base/units/duration.ts";
export type { Size } from "./base/units/size.ts";
export {
  capture,
  DecodeError,
  deregisterSerializer,
  EncodeError,
  explain,
  FailTuple,
  inspectSerializability,
  register,
  registerModule,
  registerSerializer,
  type Serializer,
  unregister,
  unregisterModule,
} from "./codec/index.ts";
export { type ExportOptions, ObjectRef } from "./object/ref.ts";
export type { Holder } from "./store/admin/holders.ts";
export type { ObjectInfo } from "./store/admin/object-info.ts";
export type { CheckOptions } from "./store/admin/payloads.ts";
export type { StoreStats } from "./store/admin/stats.ts";
export type { Usage } from "./store/admin/usage.ts";
export { Current, type CurrentOptions, type ReadyCurrent } from "./store/follow/current.ts";
export { Follower, type FollowOptions } from "./store/follow/follower.ts";
export type { OpenOptions, PublishOptions, PutOptions, SpillOptions } from "./store/options.ts";
export { Lease } from "./store/read/lease.ts";
export { Store } from "./store/store.ts";
export type { StructureName } from "./store/structure-name.ts";
export type { Target, ValueOf } from "./store/target.ts";
export type { UpdateOptions } from "./store/update/update-options.ts";
export type { DeathEvent, GapEvent, ObjectEvent, StoreEvent } from "./store/wait/events.ts";
export { type SubscribeOptions, Subscription } from "./store/wait/subscription.ts";
export type { GetOptions, WaitOptions } from "./store/wait/wait-options.ts";
export { Draft, type View, type ViewConstructor, type Views } from "./store/write/draft.ts";
export type { DraftLayout, ViewsOf } from "./store/write/draft-layout.ts";

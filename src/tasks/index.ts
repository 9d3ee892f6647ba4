/** Functions that run in other processes, on the objects of a store. */
import "./client/names.ts";
import "./worker/bundled-main.ts";
import { capturableExports } from "../codec/classes/module-name.ts";
import { Pool } from "./pool.ts";

export { inspectSerializability } from "../codec/index.ts";
export {
  Actor,
  type ActorDefinitionOptions,
  type ActorGroupOptions,
  type ActorOptions,
  type ActorPoolOptions,
  type ActorType,
  actor,
  sentActor,
} from "./client/actor.ts";
export type { ActorCallOptions } from "./client/actor-call.ts";
export {
  type ActorCalls,
  type ActorGroup,
  type ActorProxy,
  actorProxy,
  type BoundActor,
} from "./client/actor-proxy.ts";
export { PoolClient } from "./client/client.ts";
export { type TaskContext, taskContext } from "./client/context.ts";
export { sharedHandle } from "./client/handles.ts";
export type { MapIterableOptions, MapOptions } from "./client/map.ts";
export type { Progress } from "./client/progress.ts";
export { type ContextPropagator, propagateContext } from "./client/propagation.ts";
export type { CloseOptions } from "./client/shutdown.ts";
export { onWorkerStop } from "./client/stop-hooks.ts";
export { RefStream, refStream } from "./client/stream.ts";
export {
  type BoundTask,
  type OrRef,
  type Results,
  type SubmitOptions,
  type Submitted,
  sentTask,
  Task,
  type TaskOptions,
  task,
} from "./client/task.ts";
export { ConnectedPool, type ConnectOptions } from "./link/connected-pool.ts";
export { Pool, type PoolOptions, type WorkerRange } from "./pool.ts";
export { isWorker } from "./process/worker-mark.ts";
export {
  ActorDiedError,
  ActorNameTakenError,
  ActorNotFoundError,
  TaskCancelledError,
  TaskError,
  type TaskPlace,
  TaskQueueFullError,
  TaskUnknownError,
  UnfinishedCallsError,
  WorkerDiedError,
} from "./protocol/errors.ts";
export { failedTask } from "./protocol/failure.ts";
export type { ActorInfo } from "./protocol/messages.ts";
export type { TraceEvent } from "./protocol/trace.ts";

capturableExports.set(Pool, { module: "plasmid-store/tasks", name: "Pool" });

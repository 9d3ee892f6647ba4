/** Functions that run in other processes, on the objects of a store. */
import "./names.ts";

export { inspectSerializability } from "../codec/index.ts";
export {
  Actor,
  type ActorCalls,
  type ActorOptions,
  type ActorProxy,
  type ActorType,
  actor,
  actorProxy,
  sentActor,
} from "./actor.ts";
export { PoolClient } from "./client.ts";
export {
  ActorDiedError,
  TaskCancelledError,
  TaskError,
  type TaskPlace,
  TaskQueueFullError,
  TaskUnknownError,
  WorkerDiedError,
} from "./errors.ts";
export { failedTask } from "./failure.ts";
export { ConnectedPool, type ConnectOptions } from "./link/connected-pool.ts";
export { LinkedPool } from "./link/linked-pool.ts";
export type { MapOptions } from "./map.ts";
export { Pool, type PoolOptions } from "./pool.ts";
export type { Progress } from "./progress.ts";
export { RefStream, refStream } from "./stream.ts";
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
} from "./task.ts";
export type { TraceEvent } from "./trace.ts";
export { type TaskContext, taskContext } from "./worker/context.ts";

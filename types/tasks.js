// Programs load this file where nobody knows that Bun runs them. `bun run types` writes it.
import { load } from "./needs-bun.js";

export const { Actor, ActorDiedError, ConnectedPool, LinkedPool, Pool, PoolClient, RefStream, Task, TaskCancelledError, TaskError, TaskQueueFullError, TaskUnknownError, WorkerDiedError, actor, inspectSerializability, task, taskContext } = load("../src/tasks/index.ts");

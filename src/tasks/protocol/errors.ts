import { nameErrors } from "../../base/error-names.ts";
import { InvalidArgumentError, PlasmidError } from "../../base/errors.ts";
import { storedError } from "../../codec/wire/errors.ts";

/** Identifies a failed task and the process it ran in. */
export interface TaskPlace {
  /** The name of the task. */
  readonly task: string;
  /** The process ID, or 0 if the task never ran. */
  readonly pid: number;
  /** In a cluster, the name of the node on which the task ran, if it is known. */
  readonly node?: string | undefined;
}

/** The failure of a call, which is stored in place of its result. */
export abstract class CallError extends PlasmidError implements TaskPlace {
  declare readonly task: string;
  declare readonly pid: number;
  declare readonly node?: string | undefined;
  /** From a map, the position of the item among all items. For a batch, that of its first item. */
  declare readonly index?: number;

  constructor(code: string, what: string, { task, pid, node }: TaskPlace, options?: ErrorOptions) {
    super(code, what, options);
    storedError(Object.assign(this, { task, pid }, node !== undefined && { node }));
  }
}

/**
 * A task threw an error, available as `cause`. Every `get` of the task's result throws this.
 *
 * @example
 * ```ts
 * await pool.get(divide.submit(1, 0)); // throws a TaskError
 * ```
 */
export class TaskError extends CallError {
  declare readonly code: "ERR_PLASMID_TASK";

  constructor(what: string, place: TaskPlace, cause?: unknown) {
    super("ERR_PLASMID_TASK", what, place, { cause });
  }
}

/** A worker died before finishing its task. Only `idempotent` tasks are retried after that. */
export class WorkerDiedError extends CallError {
  declare readonly code: "ERR_PLASMID_WORKER_DIED";

  constructor(what: string, place: TaskPlace) {
    super("ERR_PLASMID_WORKER_DIED", what, place);
  }
}

/**
 * An actor's process or node was lost before the call returned. The call may have partly run. Create the actor again, or
 * give it `restarts`. If a restart has failed, `cause` is what the constructor threw.
 */
export class ActorDiedError extends CallError {
  declare readonly code: "ERR_PLASMID_ACTOR_DIED";

  constructor(what: string, place: TaskPlace, cause?: unknown) {
    super("ERR_PLASMID_ACTOR_DIED", what, place, { cause });
  }
}

/**
 * No live actor has the name. Create it first, or use `getOrCreate`.
 *
 * @example `await Counter.lookup("nobody"); // throws an ActorNotFoundError`
 */
export class ActorNotFoundError extends InvalidArgumentError {}

/**
 * Another actor has the name. Use `getOrCreate` or `lookup`.
 *
 * @example `await Counter.create({ name: "counter" }); // throws an ActorNameTakenError`
 */
export class ActorNameTakenError extends InvalidArgumentError {}

/** The pool's `queue` limit is reached. Use `submitAsync` to wait for space. */
export class TaskQueueFullError extends PlasmidError {
  declare readonly code: "ERR_PLASMID_TASK_QUEUE_FULL";

  constructor(limit: number, reason: "tasks" | "actor refs" | "stalled actor" = "tasks") {
    const messages = {
      tasks: `The pool has ${limit} unfinished tasks, which is the limit that its option queue sets. Use submitAsync, which waits, or open the pool with a larger queue.`,
      "actor refs": `This process has ${limit} unfinished actor calls, whose refs take half of the store's object table. Call the methods without \`call\` or \`with\`, which waits, or create the store with a larger maxObjects.`,
      "stalled actor": `A task has returned without sending this call: the actor has finished none of its ${limit} earlier calls for 10 minutes. Make sure that the actor does not wait for the task, or create the store with a larger maxObjects.`,
    };
    super("ERR_PLASMID_TASK_QUEUE_FULL", messages[reason]);
  }
}

/** The task was cancelled or exceeded its `timeout`. */
export class TaskCancelledError extends CallError {
  declare readonly code: "ERR_PLASMID_TASK_CANCELLED";

  constructor(what: string, place: TaskPlace, cause?: unknown) {
    super("ERR_PLASMID_TASK_CANCELLED", what, place, cause === undefined ? undefined : { cause });
  }
}

/**
 * A pool was closed or an actor was disposed of, and `count` calls did not finish in time. They were cancelled, and the
 * pool or actor has stopped. Await the calls first, or pass `timeout` or `drain: false` to `close`.
 */
export class UnfinishedCallsError extends PlasmidError {
  declare readonly code: "ERR_PLASMID_UNFINISHED_CALLS";
  /** The number of calls that were cancelled. */
  readonly count: number;

  constructor(count: number, what: string, advice: string) {
    const calls = count === 1 ? "1 unfinished call was" : `${count} unfinished calls were`;
    super("ERR_PLASMID_UNFINISHED_CALLS", `${calls} cancelled, because ${what}. ${advice}`);
    this.count = count;
  }
}

/** A worker imported the task's module, but the module does not define the task. Define tasks at the top level. */
export class TaskUnknownError extends CallError {
  declare readonly code: "ERR_PLASMID_TASK_UNKNOWN";

  constructor(what: string, place: TaskPlace, cause?: unknown) {
    super("ERR_PLASMID_TASK_UNKNOWN", what, place, { cause });
  }
}

nameErrors({
  ActorDiedError,
  ActorNameTakenError,
  ActorNotFoundError,
  TaskError,
  TaskQueueFullError,
  WorkerDiedError,
  TaskCancelledError,
  TaskUnknownError,
  UnfinishedCallsError,
});

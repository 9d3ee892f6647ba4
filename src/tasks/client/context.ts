import { AsyncLocalStorage } from "node:async_hooks";
import { WaitGroup } from "../../base/async/wait-group.ts";
import { keptAcrossReloads } from "../../runtime/modules/hot-reload.ts";
import { withoutFingerprints } from "../protocol/definitions.ts";
import { thisNode } from "../protocol/failure.ts";
import type { Assignment } from "../protocol/messages.ts";

/**
 * Information about the running task, available inside its function.
 *
 * @example
 * ```ts
 * const poll = task(import.meta, "poll", async () => {
 *   while (!taskContext()?.signal.aborted) await new Promise(resolve => setTimeout(resolve, 10));
 * });
 * ```
 */
export interface TaskContext {
  /** The name of the task. */
  readonly task: string;
  /** Aborted when the task is cancelled. */
  readonly signal: AbortSignal;
  /** The name of the node that runs the task. Undefined outside a cluster. */
  readonly node: string | undefined;
  /** 1 for the first attempt, and one more for each retry, on whichever node. */
  readonly attempt: number;
  /**
   * The indexes of the units that the task holds of each of its `resources`, such as `{ gpu: [1] }`. The list is empty
   * for a resource of which the pool has more than 256.
   */
  readonly resources: Readonly<Record<string, readonly number[]>>;
}

/** A `TaskContext` plus the job number that the host assigned. */
export interface JobContext extends TaskContext {
  readonly job: number | undefined;
  /** See `Assignment`. */
  readonly actor: number | undefined;
  readonly call: number | undefined;
  /** See `currentCaller` and `beforeReturn`. */
  caller: number | undefined;
  hooks: Map<object, () => Promise<void> | undefined> | undefined;
}

const FIRST_ATTEMPT: Assignment = { attempt: 1, resources: Object.freeze({}) };

const running = keptAcrossReloads("context", () => new AsyncLocalStorage<JobContext>());

/**
 * Returns the context of the current task, or undefined outside a task.
 *
 * @example `const signal = taskContext()?.signal;`
 */
export function taskContext(): TaskContext | undefined {
  return running.getStore();
}

export function currentJob(): number | undefined {
  return running.getStore()?.job;
}

export function currentContext(): JobContext | undefined {
  return running.getStore();
}

let lastCaller = 0;

/** Identifies the running task or actor as a caller of actors. It is 0 in the application. */
export function currentCaller(): number {
  const context = running.getStore();
  if (context === undefined) return 0;
  // A task in a pool without workers has no job number.
  context.caller ??= ++lastCaller;
  return context.caller;
}

/** Awaits `hook` before the result of the running task or call is stored. It replaces an earlier one with this key. */
export function beforeReturn(key: object, hook: () => Promise<void> | undefined): void {
  const context = running.getStore();
  if (context === undefined) return;
  context.hooks ??= new Map();
  context.hooks.set(key, hook);
}

const CANCELLATION = Symbol("cancellation");

/** All contexts share this getter. With one each, every context would need a property table of its own. */
const SIGNAL: PropertyDescriptor = {
  get(this: { [CANCELLATION]: Cancellation }) {
    return this[CANCELLATION].signal;
  },
  enumerable: true,
  configurable: true,
};

/** Creates the context of a call. Timers and promises may retain it, so it must not refer to the arguments or result. */
export function contextOf(
  task: string,
  job: number | undefined,
  cancellation: Cancellation,
  { attempt, resources, actor, call }: Assignment = FIRST_ATTEMPT,
): JobContext {
  const { name: node } = thisNode;
  const caller = job ?? actor;
  const context = {
    task: withoutFingerprints(task),
    node,
    attempt,
    resources,
    job,
    actor,
    call,
    caller,
    hooks: undefined,
  };
  Object.defineProperty(context, CANCELLATION, { value: cancellation });
  return Object.defineProperty(context, "signal", SIGNAL) as JobContext;
}

export function runInContext<T>(context: JobContext, work: () => T): T {
  return running.run(context, work);
}

/** `unfinished` counts the aborted calls that have used their signal, and so may be cleaning up. */
export const abortedCalls = { unfinished: new WaitGroup(), areAbandoned: false };

/** A lazily created AbortController, because most tasks never use their signal. */
export class Cancellation {
  #controller: AbortController | undefined;
  #isAborted = false;
  #hasEnded = false;
  #group: WaitGroup | undefined;

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#isAborted) this.#controller.abort();
    return this.#controller.signal;
  }

  get isAborted(): boolean {
    return this.#isAborted;
  }

  /** Whether the call was aborted because this process is exiting. It leaves its result to a later attempt. */
  get isAbandoned(): boolean {
    return this.#isAborted && abortedCalls.areAbandoned;
  }

  abort(): void {
    if (this.#controller !== undefined && !this.#isAborted && !this.#hasEnded) {
      this.#group = abortedCalls.unfinished;
      this.#group.add();
    }
    this.#isAborted = true;
    this.#controller?.abort();
  }

  /** Call it when the function has returned. */
  end(): void {
    this.#hasEnded = true;
    this.#group?.done();
  }
}

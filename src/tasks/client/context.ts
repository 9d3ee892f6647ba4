import { AsyncLocalStorage } from "node:async_hooks";
import { withoutFingerprints } from "../protocol/definitions.ts";

/**
 * The running task, as its function sees it.
 *
 * @example
 * ```ts
 * const poll = task(import.meta, "poll", async () => {
 *   while (!taskContext()?.signal.aborted) await Bun.sleep(10);
 * });
 * ```
 */
export interface TaskContext {
  /** The name of the task. */
  readonly task: string;
  /** Aborted when the task is cancelled. */
  readonly signal: AbortSignal;
}

/** The context with the host's number of the job. */
export interface JobContext extends TaskContext {
  readonly job: number | undefined;
}

const running = new AsyncLocalStorage<JobContext>();

/**
 * The task in which this code runs; undefined outside of a worker.
 *
 * @example `const signal = taskContext()?.signal;`
 */
export function taskContext(): TaskContext | undefined {
  return running.getStore();
}

/** The host's number of the running job. */
export function currentJob(): number | undefined {
  return running.getStore()?.job;
}

/**
 * The context of a call. Timers and promises that begin in the call keep it, maybe for ever. So it is made here, where it cannot keep the
 * parameters and the result.
 */
export function contextOf(
  task: string,
  job: number | undefined,
  cancellation: { readonly signal: AbortSignal },
): JobContext {
  return {
    get task() {
      return withoutFingerprints(task);
    },
    get signal() {
      return cancellation.signal;
    },
    job,
  };
}

export function runInContext<T>(context: JobContext, work: () => T): T {
  return running.run(context, work);
}

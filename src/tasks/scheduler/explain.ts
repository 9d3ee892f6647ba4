/** Words the scheduler's decisions for users. */

import { InvalidArgumentError } from "../../base/errors.ts";
import { withoutFingerprints } from "../protocol/definitions.ts";
import { cancelledMessage, processText, thisNode } from "../protocol/failure.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import type { Cause, JobFailure } from "../state-machine/events.ts";
import type { Job } from "../state-machine/job.ts";
import type { State } from "../state-machine/state.ts";
import type { Executor } from "./executor.ts";

/** A warning lists at most this many task names in each group. */
const MAX_NAMES = 5;

/** The process that was involved in a failure. */
export type Involved = Pick<Executor, "pid" | "exitSummary">;

export function failureFor({ call, cancelledBy }: Job, cause: Cause, involved?: Involved): JobFailure {
  const { task, module, options } = call;
  const pid = involved?.pid ?? 0;
  const isRequested = cause === "closed" || (cause === "request" && cancelledBy === undefined);
  const cancelled = (message: string): JobFailure => ({ kind: "cancelled", message, pid, isRequested });
  const died = (what: string, why = involved?.exitSummary): JobFailure => {
    return { kind: "died", message: `${processText(pid)} ${what}: ${why}`, pid, node: thisNode.name };
  };
  switch (cause) {
    case "request":
      return cancelled(cancelledMessage(task, undefined) + (cancelledBy === undefined ? "" : ` by ${cancelledBy}`));
    case "timeout":
      return cancelled(cancelledMessage(task, options.timeoutMs));
    case "import":
      return cancelled(`${cancelledMessage(task, undefined)}: its module ${module} did not finish loading in time`);
    case "closed":
      return cancelled(`the pool of task "${task}" was closed`);
    case "died":
      return died(`died while it ran task "${task}"`);
    case "diedImporting":
      return died(`died while importing ${module}`);
    case "noWorkers":
      return { kind: "died", message: `the pool's workers fail to start: ${involved?.exitSummary}`, pid };
    case "stuck": {
      const why = "a cancelled task kept running there, and the thread stopped responding";
      const advice = "Submit tasks that may have to be killed with `timeout` or `signal`, and without `cpus: 0`.";
      return died(`was killed while it ran task "${task}"`, `${why}. ${advice}`);
    }
    default:
      return cause;
  }
}

/** The error for a call that needs more than the pool has in total. */
export function shortageError(
  state: State,
  { task, actor, options: { cpus, resources } }: TaskCall,
): InvalidArgumentError {
  const who = `${actor === undefined ? "task" : "actor"} "${task}"`;
  const name = state.resources.lacking(resources);
  if (name === undefined || !state.canRun({ cpus })) {
    const what = `${who} needs ${cpus} workers, and the pool has ${state.config.slots}`;
    return new InvalidArgumentError(what, {}, "open the pool with more workers");
  }
  const what = `${who} needs ${resources![name]} of "${name}", and the pool has ${state.resources.totalOf(name)}`;
  return new InvalidArgumentError(what, {}, "open the pool with more resources");
}

/** Describes what an unassigned job is waiting for. Returns undefined if the job is in the cluster's queue. */
export function awaitedBy({ resources }: State, job: Job): string | undefined {
  if (job.isPostponed || job.state === "throttled") return "store space";
  if (job.state === "waiting") return "its arguments";
  if (job.state === "fetching") return "its arguments from another node";
  if (job.state === "delayed") return "its retry delay";
  if (job.state !== "ready") return undefined;
  const name = resources.exhaustedFor(job);
  if (name !== undefined) return `the resource "${name}"`;
  return job.cpus > 1 ? `${job.cpus} free workers` : "a free worker";
}

export function stallWarning(store: string, holders: readonly Job[], queued: readonly Job[], ms: number): string {
  return (
    `The pool "${store}" may be deadlocked: no task has finished for ${Math.round(ms / 1000)} s. ` +
    `Waiting, but holding a worker or a resource: ${namesOf(holders)}. Unable to start: ${namesOf(queued)}. ` +
    "If the former wait for the latter, use pool.get for that wait. Give tasks that mostly wait `cpus: 0`."
  );
}

function namesOf(jobs: readonly Job[]): string {
  const groups = [...Map.groupBy(jobs, ({ call }) => withoutFingerprints(call.task))];
  const names = groups.map(([name, { length }]) => (length === 1 ? `"${name}"` : `${length} of "${name}"`));
  return names.slice(0, MAX_NAMES).join(", ") + (names.length > MAX_NAMES ? " and others" : "");
}

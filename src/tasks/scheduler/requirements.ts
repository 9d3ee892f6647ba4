/** Compares what a call needs with what a pool has. */

import { InvalidArgumentError } from "../../base/errors.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import type { Job } from "../state-machine/job.ts";
import type { State } from "../state-machine/state.ts";

/** Returns an error if a call needs more than the pool has in total. */
export function shortageOf(
  { config, resources: available }: State,
  { task, options: { cpus = 1, resources } }: Pick<TaskCall, "task" | "options">,
): InvalidArgumentError | undefined {
  if (cpus > config.slots && !config.isInline) {
    const what = `task "${task}" needs ${cpus} workers, and the pool has ${config.slots}`;
    return new InvalidArgumentError(what, {}, "open the pool with more workers");
  }
  if (resources === undefined) return undefined;
  const lacking = Object.entries(resources).find(([name, amount]) => amount > available.totalOf(name));
  if (lacking === undefined) return undefined;
  const [name, amount] = lacking;
  const what = `task "${task}" needs ${amount} of "${name}", and the pool has ${available.totalOf(name)}`;
  return new InvalidArgumentError(what, {}, "open the pool with more resources");
}

/**
 * Adapts a call to a pool without workers, which starts no further task while one can go on. A call from a task or an
 * actor (`isNested`) therefore takes no slot, and no call waits for a resource whose holder may be waiting for it.
 */
export function inlineCallOf(state: State, call: TaskCall, isNested: boolean, parent: Job | undefined): TaskCall {
  const isLight = isNested || call.options.cpus === 0;
  const needsNothing = call.needs === undefined && call.options.resources === undefined;
  if (needsNothing && call.options.cpus === (isLight ? 0 : undefined)) return call;
  const { needs, options: given, ...rest } = call;
  const { cpus: _, resources = {}, ...options } = given;
  // A generator's reader may be a later task, and any task may be waiting for an actor.
  const reserves = !call.stream && (!isNested || parent !== undefined);
  const amounts = Object.entries(reserves ? resources : {})
    .map(([name, amount]): [string, number] => [name, Math.min(amount, state.resources.totalOf(name))])
    .filter(([name, amount]) => amount > 0 && !holds(state, parent, name));
  // Other calls keep their place in the order, and wait for their arguments when it is their turn.
  const mayBeOvertaken = isLight || amounts.length > 0 || options.priority !== undefined;
  return {
    ...rest,
    ...(needs !== undefined && mayBeOvertaken && { needs }),
    options: {
      ...options,
      ...(isLight && { cpus: 0 }),
      ...(amounts.length > 0 && { resources: Object.fromEntries(amounts) }),
    },
  };
}

// Whether a job or one of its ancestors has some of a resource.
function holds({ jobs }: State, first: Job | undefined, name: string): boolean {
  for (let job = first; job !== undefined; job = jobs.get(job.parent ?? 0))
    if (Object.hasOwn(job.call.options.resources ?? {}, name)) return true;
  return false;
}

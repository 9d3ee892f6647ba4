/** What a host's tasks need, for autoscalers. It is computed on request, so calls pay only for a timestamp. */

import { now } from "../../runtime/time/clock.ts";
import type { Scheduler } from "../../tasks/scheduler/scheduler.ts";
import { isCancelled } from "../../tasks/state-machine/cancel.ts";
import { isOnWorker, type Job } from "../../tasks/state-machine/job.ts";

/** Clients choose the names of resources. These limits apply to those that this server does not have. */
const MAX_FOREIGN_RESOURCES = 32;
const MAX_NAME_LENGTH = 100;

/** Stands for the resources beyond those limits. */
const OTHERS = "(other)";

export interface ResourceDemand {
  /** The amount requested by queued tasks that are ready to start. */
  queued: number;
  /** The amount that running tasks hold. */
  running: number;
  readonly capacity: number;
}

export interface Demand {
  /** How long the oldest queued task has been ready to start; 0 if there is none. */
  readonly oldestQueuedMs: number;
  /** By resource. `cpus` counts workers. */
  readonly resources: Readonly<Record<string, ResourceDemand>>;
}

/** Each task is counted on exactly one node: the node it was granted to, or else the node where it was submitted. */
export function demandOf({ state }: Scheduler): Demand {
  const time = now();
  let oldest = time;
  // Packed jobs need one worker each. They can't affect `oldest`, because they are queued behind an older job.
  const cpus = { queued: state.packedCount, running: state.usedSlots, capacity: state.config.slots };
  // Short tasks are sent to a worker in advance, so all but one of its active tasks count as queued.
  for (const { active } of state.workers.values()) cpus.queued += Math.max(0, active - 1);

  const resources = new Map<string, ResourceDemand>([["cpus", cpus]]);
  for (const [name, capacity] of Object.entries(state.config.resources))
    resources.set(labelOf(name), { queued: 0, running: 0, capacity });
  const maxSize = resources.size + MAX_FOREIGN_RESOURCES;
  const entryOf = (label: string) => {
    const isListed = resources.has(label) || (resources.size < maxSize && label.length <= MAX_NAME_LENGTH);
    return resources.getOrInsert(isListed ? label : OTHERS, { queued: 0, running: 0, capacity: 0 });
  };
  for (const job of state.jobs.values()) {
    const use = isOnWorker(job.state) || job.state === "hosting" ? "running" : isQueued(job) ? "queued" : undefined;
    if (use === undefined) continue;
    if (use === "queued") {
      oldest = Math.min(oldest, job.queuedAt!);
      cpus.queued += job.cpus;
    }
    for (const [name, amount] of Object.entries(job.call.options.resources ?? {}))
      entryOf(labelOf(name))[use] += amount;
  }
  return { oldestQueuedMs: Math.round(time - oldest), resources: Object.fromEntries(resources) };
}

// More workers would not help a task that waits for other results or for its next attempt.
function isQueued(job: Job): boolean {
  return job.queuedAt !== undefined && job.node === undefined && job.state !== "delayed" && !isCancelled(job);
}

function labelOf(resource: string): string {
  return resource === "cpus" ? "resources.cpus" : resource;
}

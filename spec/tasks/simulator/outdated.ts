import type { Event } from "../../../src/tasks/state-machine/events.ts";
import type { Job } from "../../../src/tasks/state-machine/job.ts";
import type { Worker } from "../../../src/tasks/state-machine/worker.ts";
import type { World } from "./world.ts";

/** Events that come too late or twice, given the current states. The scheduler must ignore each of them. */
export function* outdatedEvents(world: World, jobs: readonly Job[]): Generator<Event> {
  const failure = { kind: "died", message: "outdated", pid: 0 } as const;
  for (const job of jobs) {
    const isIn = (...states: string[]) => states.includes(job.state);
    const hasEnded = isIn("done", "failed", "cancelled");
    const isAway = isIn("away", "withdrawing");
    if (!isIn("waiting")) yield { type: "resolved", job, inputs: [], byteLimit: Infinity };
    if (!isIn("hosting")) yield { type: "vacate", job };
    if (!isIn("fetching")) yield { type: "fetched", job };
    if (!isIn("ready", "throttled")) yield { type: "sendAway", job };
    if (hasEnded || isAway || isIn("waiting", "delayed")) yield { type: "inputLost", job };
    if (hasEnded || isAway || job.worker !== 0 || isIn("hosting")) yield { type: "release", job };
    if (!world.hasTimer(job)) yield { type: "timer", job };
    if (!isIn("assigned", "importing")) yield { type: "recall", jobs: [job] };
    if (!job.isPostponed) yield { type: "resume", job, isPreferred: true };
    if (hasEnded) yield { type: "cancel", job, isEnforced: true };
    if (!isAway) {
      yield { type: "returned", job, isFirst: true, failure };
      yield { type: "finishedAway", job, hasFailed: true };
      yield { type: "failedAway", job };
      yield { type: "lost", job, isSpent: false, failure };
    }
    const worker = world.state.workers.values().find(({ id }) => id !== job.worker);
    if (worker !== undefined) yield* eventsAbout(worker, job);
  }
  for (const worker of world.workers.keys()) {
    if (world.state.workers.has(worker.id)) continue;
    yield { type: "refused", worker, failure };
    yield { type: "exited", worker, running: [], finished: [], spent: [], importing: "a" };
  }
}

function* eventsAbout(worker: Worker, job: Job): Generator<Event> {
  yield { type: "started", worker, job };
  yield { type: "finished", worker, job, outcome: "done" };
  yield { type: "recalled", worker, jobs: [job] };
}

/** The rest of a cluster, as one scheduler sees it. spec/cluster/simulator has the real thing. */

import type { JobFailure } from "../../../src/tasks/state-machine/events.ts";
import { isFinal, isUnconfirmed, type Job } from "../../../src/tasks/state-machine/job.ts";
import { check } from "./pool.ts";
import { expectedOf } from "./scenario.ts";
import type { World } from "./world.ts";

const FAILURE: JobFailure = { kind: "died", message: "the node left", pid: 0 };

/** Another node refuses a job that is away, runs it, or dies while it does. */
export function runAway(world: World, job: Job): void {
  const call = world.callOf(job);
  const fate = world.random(8);
  const ms = world.random(10) === 0 ? 1500 : world.random(30);
  if (fate < 3) {
    world.after(ms, () =>
      world.emit({ type: "returned", job, isFirst: fate === 0, failure: fate === 2 ? FAILURE : undefined }),
    );
    return;
  }
  world.onStart(call);
  world.after(ms, () => {
    if (fate === 4 && job.retries < job.call.options.retries) {
      call.thrown++;
      world.emit({ type: "failedAway", job });
      check(job.state === "delayed" || isFinal(job.state), () => `failed elsewhere, and ${job.state}`);
      return;
    }
    if (fate < 6) {
      const hasFailed = fate === 3;
      world.store(call, hasFailed ? "failure" : expectedOf(world.scenario, call.program));
      world.after(1, () => world.emit({ type: "finishedAway", job, hasFailed }));
      return;
    }
    call.crashes++;
    call.isSpent ||= world.random(4) === 0;
    world.emit({ type: "lost", job, isSpent: call.isSpent, failure: FAILURE });
    check(job.state === "away" || job.state === "failed" || job.state === "cancelled", () => `lost, and ${job.state}`);
    if (job.state === "away") runAway(world, job);
  });
}

/** Other nodes take the queued jobs. */
export function steal(world: World): Job[] {
  const jobs = [...world.jobsIn("ready"), ...world.jobsIn("throttled")];
  for (const job of jobs) {
    world.emit({ type: "sendAway", job });
    check(job.state === "away", () => `${job.call.task} is not handed over`);
    runAway(world, job);
  }
  return jobs;
}

/** The jobs turn out to be another node's, which takes back those that have not started and runs them itself. */
export function reclaim(world: World): void {
  const jobs = [...world.state.jobs.values()].filter(
    ({ state }) => state === "ready" || state === "running" || isUnconfirmed(state),
  );
  const unstarted = jobs.filter(job => {
    const attempt = world.workers.get(world.state.workers.get(job.worker)!)?.attemptOf(job);
    return job.state === "ready" || ["queued", "held", "taken"].includes(attempt?.stage ?? "");
  });
  world.emit({ type: "recall", jobs });
  for (const job of unstarted) release(world, job);
}

/** Answers the effect "retry": the job stays here, or moves. */
export function placeRetry(world: World, job: Job): void {
  const stays = world.random(2) === 0;
  if (job.state === "delayed" && !stays) release(world, job);
  if (job.state !== "away") return;
  if (stays) world.emit({ type: "returned", job, isFirst: true, failure: undefined });
  else runAway(world, job);
}

function release(world: World, job: Job): void {
  const call = world.callOf(job);
  call.isReleased = true;
  world.emit({ type: "release", job });
  check(job.state === "cancelled" && call.result === undefined, () => `${job.call.task} is not given back`);
  world.store(call, expectedOf(world.scenario, call.program));
}

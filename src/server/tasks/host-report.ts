import { idText } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import type { Progress } from "../../tasks/client/progress.ts";
import type { GroupHost } from "../../tasks/host/actor-group.ts";
import type { ActorReport } from "../../tasks/host/actors.ts";
import { type CallCounts, progressOf, type TaskHost } from "../../tasks/host/task-host.ts";
import { withoutFingerprints } from "../../tasks/protocol/definitions.ts";
import { isCancelled } from "../../tasks/state-machine/cancel.ts";
import { isAssigned, isAway, isOnWorker, type Job } from "../../tasks/state-machine/job.ts";
import type { DeathRecord, TaskJournal } from "./task-journal.ts";

/** The status of an unfinished task. */
export interface TaskReport {
  /** The object ID of the task's result, which is the same on all nodes. */
  readonly id: string;
  readonly task: string;
  readonly state: "queued" | "running" | "away" | "cancelled";
  /** The worker's process ID, or 0 while the task is queued. */
  readonly pid: number;
  /** The time since it was queued, or null while it waits for other results. */
  readonly ageMs: number | null;
  /** The name of the remote node that the task was granted to, if any. */
  readonly node?: string;
  /** A description of what the task is waiting for. Absent once it is assigned to a worker or another node. */
  readonly waitsFor?: string | undefined;
}

/** The calls of one task or method. Each is in exactly one of the five counts. */
export interface CallReport {
  readonly task: string;
  readonly waiting: number;
  readonly running: number;
  readonly succeeded: number;
  readonly failed: number;
  readonly cancelled: number;
  /** Of its latest calls that have succeeded; null if there is none. */
  readonly medianMs: number | null;
}

export interface GroupReport {
  readonly type: string;
  /** The IDs of its actors that have not stopped. */
  readonly actors: readonly string[];
  /** Its calls that no actor has started. */
  readonly waiting: number;
  readonly running: number;
}

/** The current state of a host's tasks, workers and actors. The counts are the sums of `calls`. */
export interface HostReport extends Progress {
  /** Like `failed`, these are among the `done` ones. */
  readonly cancelled: number;
  readonly calls: readonly CallReport[];
  readonly groups: readonly GroupReport[];
  /** The latest deaths of actors, newest first, and the number of all. */
  readonly deaths: readonly DeathRecord[];
  readonly deathCount: number;
  /** This node's name, in a cluster. */
  readonly node?: string | undefined;
  readonly workers: readonly { pid: number; tasks: number; finished: number; rss: number }[];
  /** The unfinished tasks, starting with those that are assigned to a worker or another node. */
  readonly tasks: readonly TaskReport[];
  readonly actors: readonly ActorReport[];
}

/** `limit` is the maximum number of tasks to list. */
export function hostReportOf(host: TaskHost, limit: number): HostReport {
  const { scheduler, placement } = host;
  const unplaced = [...scheduler.state.actorJobs].filter(job => job.state !== "hosting" && job.node === undefined);
  const calls = host.countByName(unplaced);
  const { deaths, deathCount } = scheduler.history.journal as TaskJournal;
  return {
    ...progressOf(calls),
    cancelled: calls.reduce((sum, { cancelled }) => sum + cancelled, 0),
    calls: calls
      .map(callReportOf)
      .filter(({ task: _, medianMs: __, ...counts }) => Object.values(counts).some(Boolean)),
    groups: host.actorRegistry.groups.map(groupReportOf),
    deaths,
    deathCount,
    node: placement?.nameOf(placement.node),
    workers: [...scheduler.state.workers.values()].map(({ id, jobs, finishedCount: finished, rss }) => ({
      pid: scheduler.pidOf(id),
      tasks: jobs.size,
      finished,
      rss,
    })),
    tasks: [...taskReports(host).take(limit)],
    actors: host.actors,
  };
}

function callReportOf({ name, waiting, running, done, failed, cancelled, durations }: CallCounts): CallReport {
  const sorted = durations.toArray().sort((a, b) => a - b);
  const medianMs = sorted.length === 0 ? null : sorted[sorted.length >> 1]! / 1000;
  return { task: name, waiting, running, succeeded: done, failed, cancelled, medianMs };
}

function groupReportOf({ queue, actors, members }: GroupHost): GroupReport {
  // Unlike the host's counts, these include the calls on other nodes.
  const counts = { waiting: queue.state.calls.size, running: 0 };
  for (const { queue, settings } of actors) {
    const lent = queue.state.calls.values().filter(({ request, outcome }) => request.loan && outcome === undefined);
    const { length } = [...lent];
    counts.running += Math.min(length, settings.concurrency);
    counts.waiting += Math.max(0, length - settings.concurrency);
  }
  return { type: withoutFingerprints(actors[0]!.settings.type), actors: members.map(({ id }) => id), ...counts };
}

function* taskReports(host: TaskHost): Generator<TaskReport> {
  const { scheduler } = host;
  const time = now();
  const reportOf = (job: Job): TaskReport => ({
    id: idText(job.call.results[0]!),
    task: job.call.task,
    state: reportedStateOf(job),
    pid: scheduler.pidOf(job.worker),
    ageMs: job.queuedAt === undefined ? null : Math.round(time - job.queuedAt),
    ...(job.node !== undefined && { node: host.placement!.nameOf(job.node) }),
  });
  // An actor's job is listed only while it is waiting to be scheduled.
  for (const job of scheduler.jobs.values()) if (isAssigned(job) && job.call.actor === undefined) yield reportOf(job);
  for (const job of scheduler.allJobs())
    if (!isAssigned(job) && job.state !== "hosting") yield { ...reportOf(job), waitsFor: host.awaitedBy(job) };
}

function reportedStateOf(job: Job): TaskReport["state"] {
  if (isAway(job.state)) return "away";
  return isCancelled(job) ? "cancelled" : isOnWorker(job.state) ? "running" : "queued";
}

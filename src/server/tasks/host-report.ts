import { idText } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import type { Progress } from "../../tasks/client/progress.ts";
import type { ActorReport } from "../../tasks/host/actors.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { isCancelled } from "../../tasks/state-machine/cancel.ts";
import { isAssigned, isAway, isOnWorker, type Job } from "../../tasks/state-machine/job.ts";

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

/** The current state of a host's tasks, workers and actors. */
export interface HostReport extends Progress {
  /** This node's name, in a cluster. */
  readonly node?: string | undefined;
  readonly workers: readonly { pid: number; tasks: number; finished: number; rss: number }[];
  /** The unfinished tasks, starting with those that are assigned to a worker or another node. */
  readonly tasks: readonly TaskReport[];
  readonly actors: readonly ActorReport[];
}

/** `limit` is the maximum number of tasks to list. */
export function hostReportOf(host: TaskHost, limit: number): HostReport {
  const { scheduler, progress, placement } = host;
  const unplaced = [...scheduler.state.actorJobs].filter(job => job.state !== "hosting" && job.node === undefined);
  return {
    ...progress,
    waiting: progress.waiting + unplaced.length,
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

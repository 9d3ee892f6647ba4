/** Offers the jobs that wait for a busy node, this one included, to the idle nodes that can run them. */

import type { Job } from "../../../tasks/state-machine/job.ts";
import { OFFER_POLL_MS } from "../../timeouts.ts";
import { MAX_OFFERS, retract, updateWindow } from "./offers.ts";
import { freeRoom } from "./room.ts";
import { canRunHere, canTake, fits, giveToScheduler, isAvailable, isMovable, requirementsOf } from "./routing.ts";
import { PLAIN_SURPLUS, RequirementGroup, type State, surplusName } from "./state.ts";

/** Maximum jobs scanned per queue for ones that can move to another node. */
const MAX_SCANNED_JOBS = 1024;

/** Maximum queues and groups scanned. In the worst case, every job has different requirements and its own queue. */
const MAX_SCANNED_QUEUES = 256;

/** Short queues are scanned at every dispatch. Longer ones get a pause of 1 ms for this many jobs and nodes. */
const SCANNED_PER_MS = 100;

/** How many surpluses, each with its own requirements, are offered at a time. */
const MAX_OFFERED_GROUPS = 16;

/** Assumed transfer rate, about gigabit Ethernet. A job waits for its arguments' transfer time before it may move. */
const TRANSFER_BYTES_PER_MS = 100_000;

/** The waiting jobs that have the same requirements. */
interface Backlog {
  readonly sample: Job;
  /** The groups that wait for other nodes, because those have the arguments. */
  readonly groups: RequirementGroup[];
  /** Iterators over the matching jobs in the local scheduler's queues. */
  readonly queues: (() => IteratorObject<Job>)[];
}

export function updateSurplus(state: State): void {
  const { surpluses, now } = state;
  const { ready, light, throttled } = state.scheduler;
  const isQueued = ready.size + light.size + throttled.size > 0 && state.members.size > 0;
  if (!isQueued && !state.groups.values().some(({ isMovable }) => isMovable)) {
    for (const group of surpluses.values()) remove(state, group);
    return;
  }
  if (now < state.surplusAt) {
    state.wakeIn(state.surplusAt - now);
    return;
  }
  const size = ready.size + light.size + throttled.size + state.tasks.size + state.members.size;
  state.surplusAt = now + Math.min(OFFER_POLL_MS, Math.floor(size / SCANNED_PER_MS));
  state.wakeIn(OFFER_POLL_MS);
  const backlogs = backlogsOf(state);
  for (const group of surpluses.values()) if (!backlogs.has(group.name)) remove(state, group);
  // Take back from only one backlog per round, because `freeRoom` is outdated until the scheduler has those jobs.
  backlogs.values().some(backlog => takeBack(state, backlog));
  let offered = 0;
  for (const [name, backlog] of backlogs) {
    const group = surpluses.getOrInsertComputed(
      name,
      () => new RequirementGroup(name, requirementsOf(backlog.sample), [], false),
    );
    group.busySince = backlog.queues.length > 0 ? Math.min(group.busySince, now) : Number.POSITIVE_INFINITY;
    group.isStuck = backlog.queues.length > 0 && state.scheduler.isCrowdedOut(group.requirements);
    offer(state, group, offered < MAX_OFFERED_GROUPS ? jobsOf(state, group, backlog) : Iterator.from([]));
    if (group.nodes.length > 0) offered++;
  }
}

/** The jobs behind one entry of `State.surpluses`: they wait for a busy node, and could run elsewhere. */
export function surplusJobs(state: State, group: RequirementGroup): IteratorObject<Job> | undefined {
  const backlog = backlogsOf(state).get(group.name);
  return backlog && jobsOf(state, group, backlog);
}

function backlogsOf(state: State): Map<string, Backlog> {
  const { ready, light, throttled } = state.scheduler;
  const backlogs = new Map<string, Backlog>();
  const backlogOf = (sample: Job) => backlogs.getOrInsert(surplusName(sample), { sample, groups: [], queues: [] });
  const movable = state.groups.values().filter(({ isMovable, jobs }) => isMovable && jobs.size > 0);
  for (const group of movable.take(MAX_SCANNED_QUEUES))
    backlogOf(group.jobs.plainJobs().next().value).groups.push(group);
  if (ready.plainCount > 0) backlogOf(ready.plainJobs().next().value).queues.push(() => ready.plainJobs());
  for (const { levels } of [ready, light].filter(({ size, plainCount }) => size > plainCount)) {
    const queues = levels.values().flatMap(({ special }) => special.values());
    for (const queue of queues.take(MAX_SCANNED_QUEUES))
      backlogOf(queue.first!).queues.push(() => Iterator.from(queue));
  }
  for (const jobs of Map.groupBy(throttled.plainJobs().take(MAX_SCANNED_JOBS), surplusName).values())
    backlogOf(jobs[0]!).queues.push(() => jobs.values());
  return backlogs;
}

function* jobsOf(state: State, { name, busySince }: RequirementGroup, backlog: Backlog): Generator<Job> {
  yield* preferringOthers(state, backlog);
  const { workers } = state.scheduler;
  // Forwarding a short task takes longer than running it. Only plain tasks queue up in workers.
  const hasShortTasks = workers.size > 0 && workers.values().every(worker => worker.hasShortTasks && worker.active > 1);
  if (hasShortTasks && name === PLAIN_SURPLUS) return;
  // Ignore a preference for this node if the job would have to wait for an actor to stop.
  const isStuck = state.scheduler.isCrowdedOut(backlog.sample.call.options);
  const mayLeave = (job: Job) => (isStuck ? !job.call.isGuest : isMovable(state, job) && !state.failedFetches.has(job));
  for (const queue of backlog.queues)
    for (const job of overdue(state, queue(), busySince)) if (mayLeave(job) && !state.tasks.has(job)) yield job;
}

function* preferringOthers(state: State, { groups }: Backlog): Generator<Job> {
  for (const { busySince, jobs } of groups) yield* overdue(state, jobs.plainJobs(), busySince);
}

// Yields the jobs that have waited long enough to justify transferring their arguments, and requests a tick for the
// others. Their queue has not been empty since `busySince`.
function* overdue(state: State, jobs: IteratorObject<Job>, busySince: number): Generator<Job> {
  if (busySince > state.now) return;
  for (const job of jobs.take(MAX_SCANNED_JOBS)) {
    const bytes = job.call.sizes?.reduce((sum, size) => sum + size, 0) ?? 0;
    const leftMs = busySince + Math.floor(bytes / TRANSFER_BYTES_PER_MS) - state.now;
    if (leftMs <= 0) yield job;
    else state.wakeIn(leftMs);
  }
}

// Moves jobs that are waiting for another node to the local scheduler, if it has room. Returns whether any moved.
function takeBack(state: State, backlog: Backlog): boolean {
  const { firstThrottled, bytes } = state.scheduler;
  if (backlog.groups.length === 0 || state.isDraining) return false;
  // Jobs that wait for space or for their arguments use no slot yet, but this node is not idle.
  if (firstThrottled !== undefined || bytes.holders.values().some(job => job.state === "fetching")) return false;
  const runnable = preferringOthers(state, backlog).filter(job => canRunHere(state, job));
  const jobs = [...runnable.take(freeRoom(state, backlog.sample.call.options))];
  for (const job of jobs) giveToScheduler(state, state.tasks.get(job)!);
  return jobs.length > 0;
}

// Offers the group to each node that can take at least one of the waiting jobs, even if it cannot take the first.
function offer(state: State, group: RequirementGroup, waiting: IteratorObject<Job>): void {
  const members = [...state.members.values()].filter(one => isAvailable(state, one) && fits(one, group.requirements));
  const unserved = new Set(members);
  const jobs: Job[] = [];
  for (const job of members.length > 0 ? waiting.take(MAX_SCANNED_JOBS) : []) {
    if (!members.some(member => canTake(state, member, job))) continue;
    for (const member of unserved) if (canTake(state, member, job)) unserved.delete(member);
    if (jobs.push(job) >= MAX_OFFERS && unserved.size === 0) break;
  }
  const nodes = members.filter(member => !unserved.has(member)).map(({ id }) => id);
  // The open offers may be in streams that no longer reach all of the nodes.
  if (nodes.join() !== group.nodes.join()) for (const id of group.offers.keys()) retract(state, group, id);
  group.nodes = nodes;
  updateWindow(state, group, jobs.length, jobs[0]);
}

function remove(state: State, group: RequirementGroup): void {
  for (const id of group.offers.keys()) retract(state, group, id);
  state.surpluses.delete(group.name);
}

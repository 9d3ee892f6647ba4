/** Keeps a bounded window of offers in the streams for each lane that has tasks. */

import { isPlain, type Job } from "../../../tasks/core/job.ts";
import type { JobQueue } from "../../../tasks/core/job-queue.ts";
import { OFFER_DELAY_MS, OFFER_TTL_MS } from "../../timeouts.ts";
import { freeSlots } from "./room.ts";
import { giveToScheduler, isAvailable, nodesFor } from "./routing.ts";
import { ping, sessionWith } from "./sessions.ts";
import { ANY_STREAM, type Lane, nodeStream, resourceStream, type State } from "./state.ts";

/** The maximum number of open offers of a lane. */
export const MAX_OFFERS = 32;

/** How many jobs of a queue are searched for those that may move. */
const MAX_SCANNED_JOBS = 1024;

/** Before a job moves, it waits as long as its arguments would take at this rate, about that of gigabit Ethernet. */
const TRANSFER_BYTES_PER_MS = 100_000;

export function updateOffers(state: State): void {
  updateOverflow(state);
  for (const lane of state.lanes.values()) {
    updateWindow(state, lane, lane.jobs.size, lane.jobs.plainJobs().next().value);
    if (lane.jobs.size === 0) state.lanes.delete(lane.name);
  }
}

/** The jobs that have waited for a busy node for a while, and could run on any other. */
export function* overflowJobs(state: State): Generator<Job> {
  yield* movableJobs(state);
  const { workers, ready, throttled } = state.scheduler;
  // Forwarding a short task takes longer than running it.
  const hasShortTasks = workers.size > 0 && workers.values().every(({ ahead, active }) => ahead > 2 && active > 1);
  if (hasShortTasks) return;
  for (const queue of [ready, throttled])
    for (const job of overdueJobs(queue, state.now - state.backlogSince)) if (mayLeave(state, job)) yield job;
}

function mayLeave({ tasks, failedFetches }: State, job: Job): boolean {
  const { call } = job;
  return !call.isGuest && call.near === undefined && isPlain(call) && !tasks.has(job) && !failedFetches.has(job);
}

function* movableJobs(state: State): Generator<Job> {
  for (const { isMovable, busySince, jobs } of state.lanes.values())
    if (isMovable) yield* overdueJobs(jobs, state.now - busySince);
}

// The jobs that are worth moving away from their arguments, from a queue that has not been empty for `waitedMs`.
function* overdueJobs(queue: JobQueue, waitedMs: number): Generator<Job> {
  const maxBytes = (waitedMs - OFFER_DELAY_MS) * TRANSFER_BYTES_PER_MS;
  if (maxBytes < 0) return;
  for (const job of queue.plainJobs().take(MAX_SCANNED_JOBS))
    if ((job.call.sizes?.reduce((sum, bytes) => sum + bytes, 0) ?? 0) <= maxBytes) yield job;
}

export function retract(state: State, lane: Lane, id: number): void {
  const open = lane.offers.get(id);
  if (open === undefined) return;
  lane.offers.delete(id);
  state.effects.push({ type: "retract", stream: open.stream, offer: open.offer });
}

function updateOverflow(state: State): void {
  const { overflow, now } = state;
  const { ready, throttled, bytes } = state.scheduler;
  const hasBacklog = ready.plainCount + throttled.size > 0 && state.members.size > 0;
  state.backlogSince = hasBacklog ? Math.min(state.backlogSince, now) : Number.POSITIVE_INFINITY;
  if (!hasBacklog && overflow.offers.size === 0 && !state.lanes.values().some(({ isMovable }) => isMovable)) return;
  if (now >= state.overflowAt) {
    state.overflowAt = now + OFFER_DELAY_MS;
    // Jobs that wait for space or for their arguments use no slot yet, but this node is not idle.
    const isFetching = throttled.size > 0 || bytes.holders.values().some(job => job.state === "fetching");
    const room = state.isDraining || isFetching ? 0 : Math.max(0, freeSlots(state));
    for (const job of [...movableJobs(state).take(room)]) giveToScheduler(state, state.tasks.get(job)!);
    const jobs = [...overflowJobs(state).take(MAX_OFFERS)];
    overflow.nodes = jobs.length === 0 ? [] : nodesFor(state, jobs[0]!);
    updateWindow(state, overflow, jobs.length, jobs[0]);
  }
  state.wakeIn(state.overflowAt - now);
}

function updateWindow(state: State, lane: Lane, count: number, first: Job | undefined): void {
  const { offers, nodes } = lane;
  const size = Math.min(count, nodes.length, MAX_OFFERS);
  for (const [id, { offer, since }] of offers) {
    const hasExpired = state.now - since >= OFFER_TTL_MS;
    if (size > 0 && !hasExpired && offer.priority >= first!.priority) continue;
    retract(state, lane, id);
    // The nodes may be busy, or unable to reach this one.
    if (hasExpired && lane !== state.overflow)
      for (const node of nodes.slice(0, MAX_OFFERS)) ping(state, sessionWith(state, node));
  }
  if (size === 0 || offers.size >= Math.min(nodes.length, MAX_OFFERS)) return;
  for (const stream of streamsFor(state, lane, size)) {
    const { name, requirements } = lane;
    const offer = {
      owner: state.config.node,
      id: ++state.lastId,
      lane: name,
      priority: first!.priority,
      ...requirements,
    };
    offers.set(offer.id, { stream, offer, since: state.now });
    state.effects.push({ type: "post", stream, offer });
  }
}

// The streams that need another offer. A shared stream is used only if each of its readers may take the tasks, because
// any other reader would swallow the offers. Otherwise each node is addressed, since it is unknown which has room.
function streamsFor(state: State, lane: Lane, size: number): string[] {
  const shared = sharedStreamOf(state, lane);
  if (shared !== undefined) return Array.from({ length: size - lane.offers.size }, () => shared);
  const open = new Set(lane.offers.values().map(({ stream }) => stream));
  const streams = lane.nodes.map(nodeStream).filter(stream => !open.has(stream));
  const first = state.lastId % streams.length;
  return [...streams.slice(first), ...streams.slice(0, first)].slice(0, MAX_OFFERS - lane.offers.size);
}

function sharedStreamOf(state: State, lane: Lane): string | undefined {
  const [name] = Object.keys(lane.requirements.resources ?? {});
  const isOverflow = lane === state.overflow;
  if (!isOverflow && (name === undefined || lane.nodes.length === 1 || name in state.resources)) return undefined;
  const readers = [...state.members.values()].filter(
    member => isAvailable(state, member) && (isOverflow ? member.workers > 0 : name! in member.resources),
  );
  if (readers.length !== lane.nodes.length) return undefined;
  return isOverflow ? ANY_STREAM : resourceStream(name!);
}

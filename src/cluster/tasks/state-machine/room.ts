/** How many tasks this node may pull. */

import { isPlain, type Job } from "../../../tasks/state-machine/job.ts";
import { TOLERANCE } from "../../../tasks/state-machine/resources.ts";
import { ARGUMENT_ARRIVAL_MS, BUSY_NODE_TURN_MS } from "../../timeouts.ts";
import type { Guest, Requirements } from "./events.ts";
import { isSurplus, type OpenOffer, type State } from "./state.ts";

/** The maximum number of tasks in one bid. */
export const MAX_BID = 512;

/** A node makes no more bids while this many guests are here, even if all of them only wait. */
export const MAX_GUESTS = 4096;

/** Short tasks are prefetched up to this many times the length of the workers' queues. */
const PREFETCH_FACTOR = 16;

/** Tasks of a few milliseconds are prefetched up to this many per worker, to cover the time of a round trip. */
const BRIEF_TASKS_PER_WORKER = 4;

/** The number of slots that are neither in use nor needed by a local job or a bid. Negative if jobs are queued. */
export function freeSlots(state: State): number {
  const { usedSlots, actorSlots, ready, resources, config } = state.scheduler;
  const isNext = (job: Job) => resources.fits(job) && job.cpus <= config.slots - actorSlots;
  let needed = ready.plainCount + reserved(state, slotsOf);
  for (const { special } of ready.levels)
    for (const { first, size } of special.values()) if (isNext(first!)) needed += size * first!.cpus;
  for (const guest of state.preparing) {
    if (isPreparing(guest) && state.now - guest.since < ARGUMENT_ARRIVAL_MS)
      needed += slotsOf(guest.grant.call.options);
    else state.preparing.delete(guest);
  }
  return state.slots - usedSlots - needed;
}

/** How much of a resource is neither in use nor needed by a guest or a bid. */
export function freeAmount(state: State, name: string): number {
  const { resources } = state.scheduler;
  const amountOf = (requirements: Requirements) => requirements.resources?.[name] ?? 0;
  let needed = (resources.used.get(name) ?? 0) + reserved(state, amountOf);
  for (const guest of state.guestResources.used.get(name) ? state.guests : []) {
    // A guest that has long been waiting for its arguments may depend on a task that needs the same resource.
    const isStuck = guest.job?.state === "waiting" && !state.preparing.has(guest);
    if (!isStuck && !guest.job?.worker && guest.job?.state !== "hosting") needed += amountOf(guest.grant.call.options);
  }
  return resources.totalOf(name) * (1 + TOLERANCE) - needed;
}

/** How many tasks with these requirements could start now in `slots`. */
export function freeRoom(state: State, { cpus = 1, resources = {} }: Requirements, slots = freeSlots(state)): number {
  let room = cpus === 0 ? MAX_BID : slots / cpus;
  for (const [name, amount] of Object.entries(resources)) room = Math.min(room, freeAmount(state, name) / amount);
  return Math.max(0, Math.floor(room));
}

/** Whether this node may take other nodes' surplus. It makes no bids while its own jobs wait for space. */
export function isIdle(state: State): boolean {
  return freeSlots(state) > 0 && state.scheduler.firstThrottled === undefined;
}

/** Whether a worker gets tasks in advance, because its last ones were short. */
export function isPrefetching({ scheduler }: State): boolean {
  return scheduler.workers.values().some(({ ahead }) => ahead > 1);
}

/** The number of tasks to bid for. */
export function roomFor(state: State, { offer, since }: OpenOffer): number {
  // A throttled job shows that the limit on input bytes is used up.
  if (state.scheduler.firstThrottled !== undefined || state.slots === 0) return 0;
  const cpus = slotsOf(offer);
  let slots = freeSlots(state);
  if (isSurplus(offer) && cpus > 0 && slots <= 0) return 0;
  // Bid even when busy once the offer is old enough, or tasks that need this node would starve behind local ones.
  if (slots < cpus && !isSurplus(offer) && state.now - since >= BUSY_NODE_TURN_MS) slots = slotsForTurn(state, cpus);
  const taken = state.guests.size + reserved(state, () => 1);
  const room = Math.max(freeRoom(state, offer, slots), prefetchRoom(state, offer, taken));
  return Math.max(0, Math.min(room, MAX_BID, MAX_GUESTS - taken));
}

// The slots that a busy node may bid for: those not taken by actors, bids or guests. Generators are ignored because
// they mostly wait, and guests with fewer `cpus` because they would starve a task that needs many.
function slotsForTurn(state: State, cpus: number): number {
  let slots = state.slots - state.scheduler.actorSlots - reserved(state, slotsOf);
  for (const { grant, job } of state.guests) {
    const { stream, options } = grant.call;
    if (!stream && job?.state !== "hosting" && slotsOf(options) >= cpus) slots -= slotsOf(options);
  }
  return slots;
}

// How many short tasks to prefetch to hide the round-trip time. Bids start small, and double each time one is filled.
function prefetchRoom({ scheduler, lastGrantSize, guests }: State, offer: Requirements, taken: number): number {
  if (scheduler.ready.size > guests.size || slotsOf(offer) > 1) return 0;
  let depth = 0;
  for (const { ahead, hasShortTasks, jobs } of scheduler.workers.values()) {
    // A resource limits how many workers run these tasks, so the throughput of the other workers is irrelevant.
    if (offer.resources !== undefined && jobs.values().every(({ call }) => isPlain(call))) continue;
    if (ahead > 1) depth += hasShortTasks ? PREFETCH_FACTOR * ahead : BRIEF_TASKS_PER_WORKER;
  }
  return 2 * taken > depth ? 0 : Math.min(depth - taken, 2 * lastGrantSize);
}

// What the unanswered bids reserve. Old bids don't count, so that a silent owner cannot block this node for long.
function reserved({ bidding, now }: State, amountOf: (requirements: Requirements) => number): number {
  let sum = 0;
  for (const { bids } of bidding)
    for (const { open, room, since } of bids) if (now - since < ARGUMENT_ARRIVAL_MS) sum += room * amountOf(open.offer);
  return sum;
}

function slotsOf({ cpus = 1 }: Requirements): number {
  return cpus;
}

function isPreparing({ job }: Guest): boolean {
  return job === undefined || job.state === "waiting" || job.state === "fetching";
}

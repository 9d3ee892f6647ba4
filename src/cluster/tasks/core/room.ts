/** How many tasks this node may pull. */

import { TOLERANCE } from "../../../tasks/core/budgets.ts";
import { ARGUMENT_ARRIVAL_MS, BUSY_NODE_TURN_MS, OFFER_DELAY_MS } from "../../timeouts.ts";
import type { Guest } from "./events.ts";
import { ANY_STREAM, type HeldOffer, type State } from "./state.ts";

/** The maximum number of tasks in one claim. */
export const MAX_CLAIM = 512;

/** No more is claimed while this many guests are here, even if all of them only wait. */
export const MAX_GUESTS = 4096;

/** Short tasks are prefetched up to this many times the length of the workers' queues. */
const PREFETCH_FACTOR = 16;

/** Tasks of a few milliseconds are prefetched up to this many per worker, to cover the time of a round trip. */
const BRIEF_TASKS_PER_WORKER = 4;

/** The slots that no job here and no claim is about to use. Negative if jobs are queued. */
export function freeSlots(state: State): number {
  const { usedSlots, ready, resources } = state.scheduler;
  let queued = ready.plainCount;
  for (const { special } of ready.levels)
    for (const lane of special.values()) if (resources.fits(lane.first!)) queued += lane.size;
  for (const guest of state.preparing)
    if (!isPreparing(guest) || state.now - guest.since >= ARGUMENT_ARRIVAL_MS) state.preparing.delete(guest);
  return state.slots - usedSlots - queued - state.preparing.size - claimedCount(state);
}

/** How much of a resource is neither in use nor needed by a guest. */
export function freeAmount(
  { scheduler: { resources }, guestResources, guests, preparing }: State,
  name: string,
): number {
  let needed = guestResources.used.get(name) ?? 0;
  // A guest that has long been waiting for its arguments may depend on a task that needs the same resource.
  for (const guest of needed > 0 ? guests : [])
    if (guest.job?.state === "waiting" && !preparing.has(guest))
      needed -= guest.grant.call.options.resources?.[name] ?? 0;
  const used = Math.max(resources.used.get(name) ?? 0, needed);
  return resources.totalOf(name) * (1 + TOLERANCE) - used;
}

/** Whether this node may take the overflow of others. A slot that has just become free may get a task of its own. */
export function isIdle({ idleSince, isHelping, now }: State): boolean {
  return now - idleSince >= (isHelping ? 0 : OFFER_DELAY_MS);
}

/** The number of tasks to claim for an offer. */
export function roomFor(state: State, { offer, stream, since }: HeldOffer): number {
  const { guests, scheduler, slots } = state;
  const taken = guests.size + claimedCount(state);
  // A throttled job shows that the byte budget is used up.
  if (scheduler.throttled.size > 0 || slots === 0) return 0;
  const isOverflow = offer.lane === state.overflow.name;
  if (isOverflow && !isIdle(state)) return 0;
  const { cpus = 1, resources = {} } = offer;
  let room = cpus === 0 ? MAX_CLAIM : Math.ceil(freeSlots(state) / cpus);
  // Without a turn in the local queue, tasks that need this node would starve behind those of its own clients.
  if (room <= 0 && stream !== ANY_STREAM && !isOverflow && state.now - since >= BUSY_NODE_TURN_MS)
    room = slots - taken + guests.values().reduce((count, { grant }) => count + Number(mostlyWaits(grant.call)), 0);
  for (const [name, amount] of Object.entries(resources))
    room = Math.min(room, Math.floor(freeAmount(state, name) / amount));
  return Math.max(0, Math.min(Math.max(room, prefetchRoom(state, taken)), MAX_CLAIM, MAX_GUESTS - taken));
}

// A round trip takes longer than many short tasks. Their claims start small and double while they are filled.
function prefetchRoom({ scheduler, lastGrantSize, guests }: State, taken: number): number {
  if (scheduler.ready.size > guests.size) return 0;
  let depth = 0;
  for (const { ahead } of scheduler.workers.values())
    if (ahead > 1) depth += ahead > 2 ? PREFETCH_FACTOR * ahead : BRIEF_TASKS_PER_WORKER;
  return 2 * taken > depth ? 0 : Math.min(depth - taken, 2 * lastGrantSize);
}

// A claim that its owner does not answer must not block this node for long.
function claimedCount({ claiming, now }: State): number {
  let count = 0;
  for (const { claims } of claiming)
    for (const { room, since } of claims) if (now - since < ARGUMENT_ARRIVAL_MS) count += room;
  return count;
}

function isPreparing({ state, job }: Guest): boolean {
  return state === "arriving" || job?.state === "waiting" || job?.state === "fetching";
}

function mostlyWaits({ stream, options }: Guest["grant"]["call"]): boolean {
  return stream === true || options.cpus === 0;
}

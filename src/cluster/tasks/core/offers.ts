/** Keeps a bounded window of offers in the streams for each lane that has tasks. */

import type { Job } from "../../../tasks/state-machine/job.ts";
import { OFFER_TTL_MS } from "../../timeouts.ts";
import { isAvailable } from "./routing.ts";
import { ping, sessionWith } from "./sessions.ts";
import { ANY_STREAM, type Lane, nodeStream, PLAIN_OVERFLOW, resourceStream, type State } from "./state.ts";

/** The maximum number of open offers of a lane. */
export const MAX_OFFERS = 32;

export function updateOffers(state: State): void {
  for (const lane of state.lanes.values()) {
    updateWindow(state, lane, lane.jobs.size, lane.jobs.plainJobs().next().value);
    if (lane.jobs.size === 0) state.lanes.delete(lane.name);
  }
}

export function retract(state: State, lane: Lane, id: number): void {
  const open = lane.offers.get(id);
  if (open === undefined) return;
  lane.offers.delete(id);
  state.effects.push({ type: "retract", stream: open.stream, offer: open.offer });
}

/** Keeps offers open for `count` jobs, of which `first` has the highest priority. */
export function updateWindow(state: State, lane: Lane, count: number, first: Job | undefined): void {
  const { offers, nodes } = lane;
  const isOverflow = state.overflows.has(lane.name);
  const size = Math.min(count, nodes.length, MAX_OFFERS);
  for (const [id, { offer, since }] of offers) {
    const hasExpired = state.now - since >= OFFER_TTL_MS;
    if (size > 0 && !hasExpired && offer.priority === first!.priority) continue;
    retract(state, lane, id);
    // The nodes may be busy, or unable to reach this one.
    if (hasExpired && !isOverflow) for (const node of nodes.slice(0, MAX_OFFERS)) ping(state, sessionWith(state, node));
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
      ...(isOverflow && { isOverflow }),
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
  const nodes = lane.nodes.filter(node => !open.has(nodeStream(node)));
  const first = state.lastId % nodes.length;
  const loadOf = (node: string) => state.sessions.get(node)?.granted.size ?? 0;
  return [...nodes.slice(first), ...nodes.slice(0, first)]
    .sort((a, b) => loadOf(a) - loadOf(b))
    .slice(0, MAX_OFFERS - lane.offers.size)
    .map(nodeStream);
}

function sharedStreamOf(state: State, lane: Lane): string | undefined {
  const [name] = Object.keys(lane.requirements.resources ?? {});
  const isPlain = lane.name === PLAIN_OVERFLOW;
  // A reader that has too little of the resource left for one offer misses the next, so nodes are addressed if possible.
  if (!isPlain && (name === undefined || lane.nodes.length <= MAX_OFFERS)) return undefined;
  // This node would read its own offers. Only the overflow posts them again at a limited rate.
  if (!state.overflows.has(lane.name) && name! in state.resources) return undefined;
  const readers = [...state.members.values()].filter(
    member => isAvailable(state, member) && (isPlain ? member.workers > 0 : name! in member.resources),
  );
  if (readers.length !== lane.nodes.length) return undefined;
  return isPlain ? ANY_STREAM : resourceStream(name!);
}

/** Keeps a bounded window of offers in the streams for each group that has tasks. */

import type { Job } from "../../../tasks/state-machine/job.ts";
import { OFFER_TTL_MS } from "../../timeouts.ts";
import { dialogWith, ping } from "./dialogs.ts";
import { isIdle } from "./room.ts";
import { isAvailable } from "./routing.ts";
import { ANY_STREAM, nodeStream, PLAIN_SURPLUS, type RequirementGroup, resourceStream, type State } from "./state.ts";

/** The maximum number of open offers of a group. */
export const MAX_OFFERS = 32;

export function updateOffers(state: State): void {
  for (const group of state.groups.values()) {
    updateWindow(state, group, group.jobs.size, group.jobs.plainJobs().next().value);
    if (group.jobs.size === 0) state.groups.delete(group.name);
  }
}

export function retract(state: State, group: RequirementGroup, id: number): void {
  const open = group.offers.get(id);
  if (open === undefined) return;
  group.offers.delete(id);
  state.effects.push({ type: "retract", stream: open.stream, offer: open.offer });
}

/** Keeps offers open for `count` jobs, of which `first` has the highest priority. */
export function updateWindow(state: State, group: RequirementGroup, count: number, first: Job | undefined): void {
  const { offers, nodes } = group;
  const isSurplus = state.surpluses.has(group.name);
  const size = Math.min(count, nodes.length, MAX_OFFERS);
  for (const [id, { offer, since }] of offers) {
    const hasExpired = state.now - since >= OFFER_TTL_MS;
    if (size > 0 && !hasExpired && offer.priority === first!.priority) continue;
    retract(state, group, id);
    // Nobody has bid. A ping shows whether the nodes are only busy, or cannot reach this one.
    if (hasExpired && !isSurplus) for (const node of nodes.slice(0, MAX_OFFERS)) ping(state, dialogWith(state, node));
  }
  if (size === 0 || offers.size >= Math.min(nodes.length, MAX_OFFERS)) return;
  for (const stream of streamsFor(state, group, size)) {
    const { name, requirements } = group;
    const offer = {
      owner: state.config.node,
      id: ++state.lastId,
      lane: name,
      priority: first!.priority,
      ...requirements,
      ...(isSurplus && { isOverflow: true }),
      ...(group.isStuck && { isStuck: true }),
    };
    offers.set(offer.id, { stream, offer, since: state.now });
    state.effects.push({ type: "post", stream, offer });
  }
}

// Returns the streams that need another offer. A shared stream is used only if all its readers may take the tasks,
// since any other reader would swallow offers. Otherwise the nodes' own streams are used, as any of them may have room.
function streamsFor(state: State, group: RequirementGroup, size: number): string[] {
  const shared = group.isStuck ? undefined : sharedStreamOf(state, group);
  if (shared !== undefined) return Array.from({ length: size - group.offers.size }, () => shared);
  const open = new Set(group.offers.values().map(({ stream }) => stream));
  const nodes = group.nodes.filter(node => !open.has(nodeStream(node)));
  const first = state.lastId % nodes.length;
  const loadOf = (node: string) => state.dialogs.get(node)?.granted.size ?? 0;
  return [...nodes.slice(first), ...nodes.slice(0, first)]
    .sort((a, b) => loadOf(a) - loadOf(b))
    .slice(0, MAX_OFFERS - group.offers.size)
    .map(nodeStream);
}

function sharedStreamOf(state: State, group: RequirementGroup): string | undefined {
  const [name] = Object.keys(group.requirements.resources ?? {});
  const isPlain = group.name === PLAIN_SURPLUS;
  // A reader stops reading a shared stream while an offer from it is too large for its room, so prefer the nodes' own streams.
  if (!isPlain && (name === undefined || group.nodes.length <= MAX_OFFERS)) return undefined;
  // If this node has the resource, it would read and repost its own offers in a loop. That is acceptable only for
  // surplus groups, whose offers are rate-limited.
  if (!state.surpluses.has(group.name) && name! in state.resources) return undefined;
  // An idle node reads the shared stream, and so would consume its own offers. It offers only jobs that it cannot run
  // itself, so that could continue for as long as an actor holds their slots.
  if (isPlain && isIdle(state)) return undefined;
  const readers = [...state.members.values()].filter(
    member => isAvailable(state, member) && (isPlain ? member.workers > 0 : name! in member.resources),
  );
  if (readers.length !== group.nodes.length) return undefined;
  return isPlain ? ANY_STREAM : resourceStream(name!);
}

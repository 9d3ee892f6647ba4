/** The runner's side: reads offers, bids for as many tasks as it has room for, and reports on them. */

import { isFinal, type Job } from "../../../tasks/state-machine/job.ts";
import { blockersOf, TOLERANCE } from "../../../tasks/state-machine/resources.ts";
import { OFFER_POLL_MS, OFFER_TTL_MS, PREFETCH_HOLD_MS } from "../../timeouts.ts";
import { dialogWith, send } from "./dialogs.ts";
import {
  type Grant,
  GUEST_TRANSITIONS,
  type Guest,
  type GuestState,
  type MessageOf,
  type Offer,
  type ReturnReason,
} from "./events.ts";
import { retract } from "./offers.ts";
import { freeAmount, isIdle, isPrefetching, roomFor } from "./room.ts";
import { fits, isAvailable } from "./routing.ts";
import {
  ANY_STREAM,
  type Dialog,
  isSurplus,
  nodeStream,
  type OpenOffer,
  PLAIN_SURPLUS,
  resourceStream,
  type State,
} from "./state.ts";

export function onOffers(state: State, stream: string, offers: readonly Offer[]): void {
  state.reading.delete(stream);
  for (const offer of offers) {
    if (offer.owner === state.config.node) {
      const group = state.surpluses.get(offer.lane);
      if (group !== undefined) retract(state, group, offer.id);
      // A busy node goes on reading the stream of a free resource, so it could get the replacement too.
      if (stream !== ANY_STREAM) state.surplusAt = state.now + OFFER_POLL_MS;
      continue;
    }
    const key = keyOf(offer);
    // The offer replaces one that has expired at its owner, and keeps that one's place in the order.
    const since = state.openOffers.get(key)?.since ?? state.now;
    state.openOffers.set(key, { stream, offer, since, expiresAt: state.now + 2 * OFFER_TTL_MS, isReported: false });
  }
}

function keyOf({ owner, lane: group }: Offer): string {
  return `${owner} ${group}`;
}

/** Bids on the offers that this node has room for, and reads more. */
export function pull(state: State): void {
  if (state.isDraining || !state.isOnline) {
    // Decline offers from reads that began earlier. Otherwise no other node would get them until they expire.
    for (const { offer, isReported } of state.openOffers.values())
      if (!isReported && state.members.has(offer.owner))
        send(state, dialogWith(state, offer.owner), { type: "claim", lane: offer.lane, offer: offer.id, room: 0 });
    state.openOffers.clear();
    return;
  }
  if (state.openOffers.size > 0) placeBids(state);
  // A node always reads its own stream, to tell the owners when it is busy.
  read(state, nodeStream(state.config.node));
  for (const name in state.resources)
    if (freeAmount(state, name) > 2 * TOLERANCE * state.resources[name]!) read(state, resourceStream(name));
  if (isIdle(state)) read(state, ANY_STREAM);
}

function placeBids(state: State): void {
  const rank = (offer: Offer) => Number(isSurplus(offer));
  const sorted = [...state.openOffers].sort(
    ([, { offer: a }], [, { offer: b }]) => b.priority - a.priority || rank(a) - rank(b),
  );
  for (const [key, open] of sorted) {
    const { owner, lane: group, id } = open.offer;
    // An owner that is not listed has just joined, or has died.
    const isKnown = state.members.has(owner);
    const room = isKnown ? roomFor(state, open) : 0;
    if (room > 0 || state.now >= open.expiresAt) state.openOffers.delete(key);
    // Don't report being busy while a recent bid is unanswered: the room that it reserves may turn out to be free.
    const isWaiting = state.dialogs.get(owner)?.bids.some(({ since }) => since > state.now - OFFER_TTL_MS);
    if (room === 0 && (open.isReported || !isKnown || isWaiting)) continue;
    open.isReported = true;
    const dialog = dialogWith(state, owner);
    const isCrowdedOut = state.scheduler.isCrowdedOut(open.offer);
    send(state, dialog, { type: "claim", lane: group, offer: id, room, ...(isCrowdedOut && { isCrowdedOut }) });
    if (room === 0) continue;
    dialog.bids.push({ open, room, since: state.now });
    state.bidding.add(dialog);
  }
  if (state.openOffers.size > 0) state.wakeIn(OFFER_POLL_MS);
}

function read(state: State, stream: string): void {
  if (state.reading.has(stream)) return;
  const isShared = stream !== nodeStream(state.config.node);
  // The next offer could replace an open one, whose owner would then wait for it to expire.
  const isFromStream = (open: OpenOffer) => open.stream === stream && state.members.has(open.offer.owner);
  if (isShared && state.openOffers.values().some(isFromStream)) return;
  state.reading.add(stream);
  state.effects.push({ type: "read", stream });
}

export function onGrant(state: State, dialog: Dialog, { grants }: MessageOf<"grant">): void {
  const bid = dialog.bids.shift();
  const isFilled = bid?.room === grants.length;
  state.lastGrantSize = isFilled ? grants.length : 0;
  // The group probably has more, so the next bid does not wait for an offer through Redis.
  if (isFilled) state.openOffers.getOrInsert(keyOf(bid.open.offer), { ...bid.open, since: state.now });
  if (dialog.bids.length === 0) state.bidding.delete(dialog);
  if (state.isDraining) {
    const numbers = grants.map(({ number }) => number);
    sendReturn(state, dialog, numbers, "unstarted", "");
    return;
  }
  const newClient = (number: number) => ({ owner: dialog.node, number, guestCount: 0, hasEnded: false });
  const isPrefetched = isPrefetching(state);
  for (const grant of grants) {
    const client = dialog.clients.getOrInsertComputed(grant.client, newClient);
    const guest: Guest = { grant, client, since: state.now, state: "arriving", job: undefined, isPrefetched };
    client.guestCount++;
    dialog.guests.set(grant.number, guest);
    state.guests.add(guest);
    state.preparing.add(guest);
    if (grant.call.stream && !isAnnouncedOnYield(grant)) state.unannounced.add(guest);
    state.guestResources.charge(grant, 1);
    state.arriving.add(client, guest, state.now + state.config.orderMs);
    state.effects.push({ type: "prepare", guest });
  }
}

/**
 * The only way to change a guest's state.
 *
 * @throws Error if the table of transitions forbids the change, which is a bug in the state machine
 */
function moveGuest(state: State, guest: Guest, to: GuestState): void {
  const { client, grant, state: from } = guest;
  if (!(GUEST_TRANSITIONS[from] as readonly GuestState[]).includes(to))
    throw new Error(`The task queue cannot move a guest from ${from} to ${to}. Please report this.`);
  guest.state = to;
  if (from === "arriving") state.arriving.delete(client, guest);
  if (to === "scheduled") return;
  state.unannounced.delete(guest);
  if (from !== "detached") state.dialogs.get(client.owner)!.guests.delete(grant.number);
  if (to === "detached") return;
  state.guests.delete(guest);
  state.preparing.delete(guest);
  state.guestResources.charge(grant, -1);
  if (--client.guestCount === 0 && client.hasEnded) state.effects.push({ type: "disconnect", client });
}

export function onPrepared(state: State, guest: Guest): void {
  if (guest.state === "arriving") start(state, state.arriving.complete(guest.client, guest, state.now));
}

export function start(state: State, guests: readonly Guest[]): void {
  for (const guest of guests) {
    moveGuest(state, guest, "scheduled");
    state.effects.push({ type: "start", guest });
  }
}

/** A generator with retries is announced only at its first value, because its owner cannot retry it afterwards. */
export function isAnnouncedOnYield({ call, usedRetries }: Grant): boolean {
  return call.stream === true && usedRetries !== undefined;
}

/** Tells the owners of generators that have started. Until then, a generator may still be returned. */
export function announceStreams(state: State): void {
  for (const guest of state.unannounced) {
    if (!hasStarted(guest.job)) continue;
    state.unannounced.delete(guest);
    send(state, dialogOf(state, guest), { type: "streaming", number: guest.grant.number });
    state.effects.push({ type: "announced", guest });
  }
}

export function onFinished(state: State, guest: Guest, hasFailed: boolean, results: unknown): void {
  if (guest.state === "gone") return;
  if (guest.state !== "detached")
    send(state, dialogOf(state, guest), { type: "done", number: guest.grant.number, hasFailed, results });
  moveGuest(state, guest, "gone");
}

export function onRejected(state: State, guest: Guest, reason: ReturnReason, detail: string): void {
  giveBack(state, [guest], reason === "lost" && !hasStarted(guest.job) ? "unfetched" : reason, detail);
}

/** Returns a guest that awaits a retry, unless it must be retried here. */
export function onFailed(state: State, job: Job): void {
  const guest = state.guests.values().find(other => other.job === job);
  // An attempt that was killed because of another job uses no retry, and is not counted against this node.
  const hasFailed = job.state === "delayed" && job.retriesLeft < job.call.options.retries;
  if (hasFailed && guest?.state === "scheduled") giveBack(state, [guest], "failed");
}

/** Returns guests of one owner, in the order in which they were granted. */
function giveBack(state: State, guests: readonly Guest[], reason: ReturnReason, detail = ""): void {
  const numbers = guests.filter(isAttached).map(({ grant }) => grant.number);
  if (numbers.length > 0) sendReturn(state, dialogOf(state, guests[0]!), numbers, reason, detail);
  for (const guest of guests) if (guest.state !== "gone") drop(state, guest, reason === "failed");
}

// Consecutive returns share a message, so that the owner can restore their order.
function sendReturn(state: State, dialog: Dialog, numbers: number[], reason: ReturnReason, detail: string): void {
  const last = dialog.outbox.at(-1);
  if (last?.type === "return" && last.reason === reason && last.detail === detail)
    for (const number of numbers) last.numbers.push(number);
  else send(state, dialog, { type: "return", numbers, reason, detail });
}

/** Takes guests back from workers, where they may be queued behind a task that outlasts the node. */
export function recall(state: State): void {
  const attached = [...state.guests].filter(isAttached);
  // A guest that is being retried has started before, so it cannot be returned.
  state.effects.push({ type: "recall", jobs: attached.flatMap(({ job }) => (job?.retries === 0 ? job : [])) });
}

/**
 * Gives unstarted guests back to their owners. A draining node gives back all of them. Otherwise it gives back those
 * that were prefetched but got no worker in time, whose resources another task has taken, or whose `holdMs` expired.
 */
export function giveBackUnstarted(state: State): void {
  const { resources, usedSlots } = state.scheduler;
  // Moving is pointless if a slot is free here, or if this node's own surplus is already on offer to all others.
  const mayMove = usedSlots >= state.slots && state.surpluses.get(PLAIN_SURPLUS)?.nodes.length !== state.members.size;
  const hasSlowedDown = !isPrefetching(state);
  const isStale = ({ job, since, grant, isPrefetched }: Guest, index: number) => {
    if (job?.state !== "ready" && job?.state !== "throttled") return false;
    if (state.scheduler.isCrowdedOut(job.call.options)) return state.now - since >= PREFETCH_HOLD_MS;
    if (job.state === "throttled") return false;
    if (mayMove && isPrefetched && hasSlowedDown && grant.holdMs !== undefined) return true;
    if (index >= state.slots || !resources.fits(job)) return state.now - since >= PREFETCH_HOLD_MS;
    return mayMove && state.now - since >= (grant.holdMs ?? Number.POSITIVE_INFINITY);
  };
  for (const { node, guests, bids } of state.dialogs.values()) {
    // The tasks granted for an unanswered bid would overtake the returned ones.
    if (bids.length > 0 && !state.isDraining) continue;
    const all = [...guests.values()].filter(guest => !isHosting(guest));
    // All guests after the first stale one are returned too, to keep their order.
    const first = state.isDraining ? 0 : all.findIndex(isStale);
    const unstarted = first < 0 ? [] : all.slice(first).filter(({ job }) => !hasStarted(job));
    if (unstarted.length === 0) continue;
    giveBack(state, unstarted, "unstarted");
    state.lastGrantSize = 0;
    // Reset the age of this owner's offers, so that idle nodes can bid for the returned tasks before this one does.
    for (const open of state.openOffers.values()) if (open.offer.owner === node) open.since = state.now;
  }
}

/** Asks the actors on a draining node to move. An actor that fits beside no other node's actors stays. */
export function moveActors(state: State): void {
  const hosts = [...state.members.values()].filter(member => isAvailable(state, member));
  for (const guest of state.guests) {
    if (!isHosting(guest) || state.moves.has(guest) || !guest.job!.call.actor!.mayMove?.()) continue;
    const { options } = guest.grant.call;
    const host = hosts.find(({ id, workers, resources, actors = [] }) => {
      const coming = [...state.moves].flatMap(([{ grant }, node]) => (node === id ? grant.call.options : []));
      const blockers = blockersOf(options, { cpus: workers, resources }, [...actors, ...coming]);
      return fits({ workers, resources }, options) && blockers.length === 0;
    });
    if (host === undefined) continue;
    state.moves.set(guest, host.id);
    state.effects.push({ type: "leave", guest });
  }
}

export function isHosting({ job }: Guest): boolean {
  return job?.state === "hosting";
}

export function onCancel(state: State, { guests }: Dialog, { number }: MessageOf<"cancel">): void {
  const guest = guests.get(number);
  if (guest === undefined) return;
  const { job } = guest;
  if (job === undefined) giveBack(state, [guest], "unstarted");
  else state.effects.push({ type: "schedule", event: { type: "cancel", job, isEnforced: false } });
}

export function onForget(state: State, { guests }: Dialog, { number, isKept }: MessageOf<"forget">): void {
  const guest = guests.get(number);
  if (guest === undefined) return;
  if (!isKept) {
    drop(state, guest);
    return;
  }
  // The worker waits for an argument list that has not arrived yet.
  if (guest.state === "arriving") start(state, [guest]);
  moveGuest(state, guest, "detached");
}

export function endClient(state: State, { clients }: Dialog, number: number): void {
  const client = clients.get(number);
  if (client === undefined) return;
  clients.delete(number);
  client.hasEnded = true;
  if (client.guestCount === 0) state.effects.push({ type: "disconnect", client });
}

/** Stops a guest without storing a result. With `hasFailed`, its attempt is over and has left the results pending. */
export function drop(state: State, guest: Guest, hasFailed = false): void {
  const { job } = guest;
  const { effects } = state;
  const isUnderWay = !hasFailed && hasStarted(job);
  effects.push({ type: "discard", guest, hasStarted: isUnderWay });
  if (job !== undefined && !isFinal(job.state))
    effects.push({
      type: "schedule",
      event: isUnderWay ? { type: "cancel", job, isEnforced: true } : { type: "release", job },
    });
  moveGuest(state, guest, "gone");
}

// Whether the job's function may have been called.
function hasStarted(job: Job | undefined): boolean {
  return job !== undefined && (job.worker !== 0 || job.retries > 0 || job.state === "hosting" || isFinal(job.state));
}

function isAttached({ state }: Guest): boolean {
  return state === "arriving" || state === "scheduled";
}

function dialogOf(state: State, { client }: Guest): Dialog {
  return state.dialogs.get(client.owner)!;
}

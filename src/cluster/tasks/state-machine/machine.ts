import { OFFER_POLL_MS, PING_INTERVAL_MS, PREFETCH_HOLD_MS } from "../../timeouts.ts";
import { accept, acknowledge, dialogWith, flush, isSilent, ping, send, supersedes } from "./dialogs.ts";
import type { Effect, Event, Message, MessageOf } from "./events.ts";
import { updateOffers } from "./offers.ts";
import * as owner from "./owner.ts";
import { reroute, route, routeParked } from "./routing.ts";
import * as runner from "./runner.ts";
import type { Dialog, State } from "./state.ts";
import { updateSurplus } from "./surplus.ts";

const MAX_DEPARTED_NODES = 1000;

type EventOf<Type extends Event["type"]> = Extract<Event, { type: Type }>;

/**
 * The state machine of the task queue: applies an event that happened at the time `now`, and returns the effects that
 * the host must perform, in order. It does no I/O, reads no clock and sets no timer. Outdated events are ignored.
 */
export function handle(state: State, event: Event, now: number): Effect[] {
  state.now = now;
  state.effects = [];
  HANDLERS[event.type](state, event as never);
  return state.effects;
}

/** Whether the node's only guests are actors, and it has no messages to send or to wait for. */
export function isQuiet({ guests, bidding, sending }: State): boolean {
  // Ignore pings and actor traffic, which may continue until the node stops if an actor cannot move.
  const isNews = ({ type }: Message) => !["ping", "pong", "command", "report"].includes(type);
  const hasNews = ({ outbox, batch }: Dialog) => outbox.some(isNews) || batch?.messages.some(isNews);
  return bidding.size === 0 && guests.values().every(runner.isHosting) && !sending.values().some(hasNews);
}

const HANDLERS: { readonly [Type in Event["type"]]: (state: State, event: EventOf<Type>) => void } = {
  dispatch,
  tick,
  drain: (state, { isDraining }) => {
    state.isDraining = isDraining;
    state.moves.clear();
    if (!isDraining) return;
    runner.recall(state);
    // Don't wait for the next dispatch: the drain may check for remaining work in this turn of the event loop.
    runner.moveActors(state);
  },
  recalled: runner.giveBackUnstarted,
  member: onMember,
  left: onLeft,
  listed: (state, { time }) => {
    state.isListing = false;
    state.listedAt = time;
    routeParked(state);
  },
  health: (state, { isUp, problem }) => {
    if (isUp && !state.isUp) state.settledAt = state.now + state.config.settleMs;
    state.isUp = isUp;
    state.problem = problem;
    reroute(state);
  },
  offers: (state, { stream, offers }) => runner.onOffers(state, stream, offers),
  received: onReceived,
  sent: (state, { node, batch, reply }) => {
    const dialog = state.dialogs.get(node);
    if (dialog?.batch === batch && !acknowledge(state, dialog, reply)) restart(state, dialog);
  },
  submit: (state, { job, node }) => owner.submit(state, job, node),
  located: (state, { job, node }) => owner.locate(state, job, node),
  cancel: (state, { job }) => owner.cancel(state, job),
  retry: (state, { job }) => (job.call.isGuest ? runner.onFailed(state, job) : owner.retry(state, job)),
  closed: (state, { job, isKept }) => owner.close(state, job, isKept),
  disconnect: (state, { client }) => owner.disconnect(state, client),
  command: (state, { job, body }) => {
    const dialog = state.tasks.get(job)?.dialog;
    if (dialog !== undefined) send(state, dialog, { type: "command", number: job.number, body });
  },
  report: (state, { guest: { client, grant, state: guestState }, body, results }) => {
    if (guestState === "scheduled")
      send(state, dialogWith(state, client.owner), { type: "report", number: grant.number, body, results });
  },
  prepared: (state, { guest }) => runner.onPrepared(state, guest),
  scheduled: (state, { guest, job }) => {
    guest.job = job;
    if (guest.state === "gone") state.effects.push({ type: "schedule", event: { type: "release", job } });
  },
  yielded: (state, { guest }) => guest.state === "scheduled" && state.unannounced.add(guest),
  finished: (state, { guest, hasFailed, results }) => runner.onFinished(state, guest, hasFailed, results),
  rejected: (state, { guest, reason, detail }) => runner.onRejected(state, guest, reason, detail),
  printed: (state, { client, lines }) => {
    if (!client.hasEnded) send(state, dialogWith(state, client.owner), { type: "print", client: client.number, lines });
  },
};

function dispatch(state: State): void {
  for (const task of state.locating.expire(state.now)) route(state, task);
  runner.start(state, state.arriving.expire(state.now));
  if (state.isDraining) {
    runner.giveBackUnstarted(state);
    runner.moveActors(state);
  }
  runner.announceStreams(state);
  for (const { dialog, bid } of state.receivedBids.splice(0))
    if (state.dialogs.get(dialog.node) === dialog) owner.onBid(state, dialog, bid);
  updateSurplus(state);
  updateOffers(state);
  runner.pull(state);
  flush(state);
  if (!state.locating.isEmpty || !state.arriving.isEmpty) state.wakeIn(OFFER_POLL_MS);
  const { ready, light } = state.scheduler;
  if (state.guests.size > 0 && ready.size + light.size > 0) state.wakeIn(PREFETCH_HOLD_MS);
  const { tasks, guests, bidding, refusals, dialogs } = state;
  const isWatching = () => dialogs.values().some(({ silentMs }) => silentMs !== undefined);
  if (state.tickAt === Number.POSITIVE_INFINITY)
    if (tasks.size + guests.size + bidding.size + refusals.size + state.sending.size > 0 || isWatching())
      state.wakeIn(state.pingAt > state.now ? state.pingAt - state.now : PING_INTERVAL_MS);
}

function tick(state: State): void {
  state.tickAt = Number.POSITIVE_INFINITY;
  runner.giveBackUnstarted(state);
  if (state.now < state.pingAt) return;
  state.pingAt = state.now + PING_INTERVAL_MS;
  for (const dialog of [...state.dialogs.values()]) watch(state, dialog);
  owner.expireRefusals(state);
  if (state.groups.values().some(({ rerouteAt }) => rerouteAt <= state.now)) reroute(state);
  else routeParked(state);
}

// Pings a node while tasks, bids or messages depend on it. If it stops replying, expires grants and ends the dialog.
function watch(state: State, dialog: Dialog): void {
  const { node, granted, guests, bids, batch } = dialog;
  const isInUse = granted.size + guests.size + bids.length > 0;
  if (dialog.silentMs === undefined) {
    if (isInUse || batch !== undefined) ping(state, dialog);
    return;
  }
  const wasSilent = isSilent(state, node);
  const wasLost = isSilent(state, node, state.config.lostMs);
  dialog.silentMs += PING_INTERVAL_MS;
  if (isSilent(state, node)) owner.expireGrants(state, dialog);
  if (isSilent(state, node, state.config.lostMs) && !wasLost) {
    end(state, dialog, `node ${state.nameOf(node)} stopped answering`);
    // Carry `silentMs` over to the new dialog, so that the node counts as unresponsive until it replies.
    if (state.members.has(node)) {
      ping(state, dialogWith(state, node));
      dialogWith(state, node).silentMs = dialog.silentMs;
    }
  }
  if (isSilent(state, node) && !wasSilent) reroute(state);
}

function onMember(state: State, { member }: EventOf<"member">): void {
  const { id, epoch } = member;
  const dialog = state.dialogs.get(id);
  const hasRestarted = (state.members.get(id)?.epoch ?? epoch) !== epoch;
  state.members.set(id, member);
  // Keep the dialog if its other end is already the new server.
  if (hasRestarted && dialog?.peerId?.startsWith(epoch) === false) restart(state, dialog);
  else if (hasRestarted && dialog?.silentMs !== undefined) dialog.silentMs = 0;
  if (state.departed.delete(id)) ping(state, dialogWith(state, id));
  reroute(state);
}

function onLeft(state: State, { node }: EventOf<"left">): void {
  const dialog = state.dialogs.get(node);
  if (dialog !== undefined) end(state, dialog, `node ${state.nameOf(node)} has left`);
  state.members.delete(node);
  if (dialog !== undefined && state.departed.add(node).size > MAX_DEPARTED_NODES)
    state.departed.delete(state.departed.values().next().value!);
  for (const [key, { offer }] of state.openOffers) if (offer.owner === node) state.openOffers.delete(key);
  reroute(state);
}

function onReceived(state: State, { node, batch }: EventOf<"received">): void {
  if (supersedes(dialogWith(state, node), batch)) restart(state, dialogWith(state, node));
  const dialog = dialogWith(state, node);
  // No "left" event will come for a node that is not listed, so only an unanswered ping can end this dialog.
  if (!state.members.has(node)) ping(state, dialog);
  for (const message of accept(dialog, batch)) MESSAGE_HANDLERS[message.type](state, dialog, message as never);
}

const MESSAGE_HANDLERS: {
  [Type in Message["type"]]: (state: State, dialog: Dialog, message: MessageOf<Type>) => void;
} = {
  ping: (state, dialog) => send(state, dialog, { type: "pong" }),
  pong: (state, dialog) => {
    const wasSilent = isSilent(state, dialog.node);
    dialog.silentMs = undefined;
    if (wasSilent) reroute(state);
  },
  claim: (state, dialog, bid) => state.receivedBids.push({ dialog, bid }),
  streaming: owner.onStreaming,
  done: owner.onDone,
  return: owner.onReturn,
  print: (state, _, message) => state.effects.push(message),
  report: (state, { granted, node }, { number, body, results }) => {
    const job = granted.get(number)?.job;
    if (job !== undefined) state.effects.push({ type: "report", job, node, body, results });
  },
  command: (state, { guests }, { number, body }) => {
    const guest = guests.get(number);
    if (guest !== undefined) state.effects.push({ type: "command", guest, body });
  },
  grant: runner.onGrant,
  cancel: runner.onCancel,
  forget: runner.onForget,
  disconnect: (state, dialog, { client }) => runner.endClient(state, dialog, client),
};

// Ends a dialog that the other node has given up or forgotten.
function restart(state: State, dialog: Dialog): void {
  const wasSilent = isSilent(state, dialog.node);
  end(state, dialog, `node ${state.nameOf(dialog.node)} was restarted or cut off`);
  if (wasSilent) reroute(state);
}

// Voids all grants of a dialog, in both directions.
function end(state: State, dialog: Dialog, why: string): void {
  for (const task of [...dialog.granted.values()]) owner.lose(state, task, why);
  for (const guest of [...dialog.guests.values()]) runner.drop(state, guest);
  for (const client of [...dialog.clients.keys()]) runner.endClient(state, dialog, client);
  state.dialogs.delete(dialog.node);
  state.sending.delete(dialog);
  state.bidding.delete(dialog);
}

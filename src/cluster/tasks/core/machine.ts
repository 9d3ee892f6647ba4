import { HEARTBEAT_MS, OFFER_DELAY_MS, PREFETCH_HOLD_MS } from "../../timeouts.ts";
import type { Effect, Event, Message } from "./events.ts";
import { updateOffers } from "./offers.ts";
import { updateOverflow } from "./overflow.ts";
import * as owner from "./owner.ts";
import { reroute, route, routeParked } from "./routing.ts";
import * as runner from "./runner.ts";
import { accept, acknowledge, flush, isSilent, ping, send, sessionWith, supersedes } from "./sessions.ts";
import type { Session, State } from "./state.ts";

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

/** Whether the node has no guests, and nothing to tell other nodes or to expect from them. */
export function isQuiet({ guests, claiming, sending }: State): boolean {
  const isNews = ({ type }: Message) => type !== "ping" && type !== "pong";
  const hasNews = ({ outbox, batch }: Session) => outbox.some(isNews) || batch?.messages.some(isNews);
  return guests.size + claiming.size === 0 && !sending.values().some(hasNews);
}

const HANDLERS: { readonly [Type in Event["type"]]: (state: State, event: EventOf<Type>) => void } = {
  dispatch,
  tick,
  drain: (state, { isDraining }) => {
    state.isDraining = isDraining;
    if (isDraining) runner.recall(state);
  },
  recalled: runner.giveBackSurplus,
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
    const session = state.sessions.get(node);
    if (session?.batch === batch && !acknowledge(state, session, reply)) restart(state, session);
  },
  submit: (state, { job, node }) => owner.submit(state, job, node),
  located: (state, { job, node }) => owner.locate(state, job, node),
  cancel: (state, { job }) => owner.cancel(state, job),
  retry: (state, { job }) => (job.call.isGuest ? runner.onFailed(state, job) : owner.retry(state, job)),
  closed: (state, { job, isKept }) => owner.close(state, job, isKept),
  disconnect: (state, { client }) => owner.disconnect(state, client),
  prepared: (state, { guest }) => runner.onPrepared(state, guest),
  scheduled: (state, { guest, job }) => {
    guest.job = job;
    if (guest.state === "gone") state.effects.push({ type: "schedule", event: { type: "release", job } });
  },
  yielded: (state, { guest }) => guest.state === "scheduled" && state.unannounced.add(guest),
  finished: (state, { guest, hasFailed, results }) => runner.onFinished(state, guest, hasFailed, results),
  rejected: (state, { guest, reason, detail }) => runner.onRejected(state, guest, reason, detail),
  printed: (state, { client, lines }) => {
    if (!client.hasEnded)
      send(state, sessionWith(state, client.owner), { type: "print", client: client.number, lines });
  },
};

function dispatch(state: State): void {
  for (const task of state.locating.expire(state.now)) route(state, task);
  runner.start(state, state.arriving.expire(state.now));
  if (state.isDraining) runner.giveBackSurplus(state);
  runner.announceStreams(state);
  updateOverflow(state);
  updateOffers(state);
  runner.pull(state);
  flush(state);
  if (!state.locating.isEmpty || !state.arriving.isEmpty) state.wakeIn(OFFER_DELAY_MS);
  const { ready, light } = state.scheduler;
  if (state.guests.size > 0 && ready.size + light.size > 0) state.wakeIn(PREFETCH_HOLD_MS);
  const { tasks, guests, claiming, refusals, sessions } = state;
  const isWatching = () => sessions.values().some(({ silentMs }) => silentMs !== undefined);
  if (state.tickAt === Number.POSITIVE_INFINITY)
    if (tasks.size + guests.size + claiming.size + refusals.size + state.sending.size > 0 || isWatching())
      state.wakeIn(state.heartbeatAt > state.now ? state.heartbeatAt - state.now : HEARTBEAT_MS);
}

function tick(state: State): void {
  state.tickAt = Number.POSITIVE_INFINITY;
  runner.giveBackSurplus(state);
  if (state.now < state.heartbeatAt) return;
  state.heartbeatAt = state.now + HEARTBEAT_MS;
  for (const session of [...state.sessions.values()]) watch(state, session);
  owner.expireRefusals(state);
  if (state.lanes.values().some(({ rerouteAt }) => rerouteAt <= state.now)) reroute(state);
  else routeParked(state);
}

// Pings a node while something depends on it, and acts on its silence.
function watch(state: State, session: Session): void {
  const { node, granted, guests, claims, batch } = session;
  const isInUse = granted.size + guests.size + claims.length > 0;
  if (session.silentMs === undefined) {
    if (isInUse || batch !== undefined) ping(state, session);
    return;
  }
  const wasSilent = isSilent(state, node);
  const wasLost = isSilent(state, node, state.config.lostMs);
  session.silentMs += HEARTBEAT_MS;
  if (isSilent(state, node)) owner.expireGrants(state, session);
  if (isSilent(state, node, state.config.lostMs) && !wasLost) {
    end(state, session, `node ${state.nameOf(node)} stopped answering`);
    // The node stays silent until it answers in a new session.
    if (state.members.has(node)) ping(state, sessionWith(state, node));
    if (state.members.has(node)) sessionWith(state, node).silentMs = session.silentMs;
  }
  if (isSilent(state, node) && !wasSilent) reroute(state);
}

function onMember(state: State, { member }: EventOf<"member">): void {
  const { id, epoch } = member;
  const session = state.sessions.get(id);
  const hasRestarted = (state.members.get(id)?.epoch ?? epoch) !== epoch;
  state.members.set(id, member);
  // The session may already be one with the new server.
  if (hasRestarted && session?.peerId?.startsWith(epoch) === false) restart(state, session);
  else if (hasRestarted && session?.silentMs !== undefined) session.silentMs = 0;
  if (state.departed.delete(id)) ping(state, sessionWith(state, id));
  reroute(state);
}

function onLeft(state: State, { node }: EventOf<"left">): void {
  const session = state.sessions.get(node);
  const why = `node ${state.nameOf(node)} has left`;
  state.members.delete(node);
  if (session !== undefined) {
    end(state, session, why);
    if (state.departed.add(node).size > MAX_DEPARTED_NODES)
      state.departed.delete(state.departed.values().next().value!);
  }
  for (const [key, { offer }] of state.held) if (offer.owner === node) state.held.delete(key);
  reroute(state);
}

function onReceived(state: State, { node, batch }: EventOf<"received">): void {
  if (supersedes(sessionWith(state, node), batch)) restart(state, sessionWith(state, node));
  const session = sessionWith(state, node);
  // If the node has already left, only its silence can end this session.
  if (!state.members.has(node)) ping(state, session);
  for (const message of accept(session, batch)) onMessage(state, session, message);
}

function onMessage(state: State, session: Session, message: Message): void {
  const guest = "number" in message ? session.guests.get(message.number) : undefined;
  switch (message.type) {
    case "ping":
      send(state, session, { type: "pong" });
      break;
    case "pong": {
      const wasSilent = isSilent(state, session.node);
      session.silentMs = undefined;
      if (wasSilent) reroute(state);
      break;
    }
    case "claim":
      owner.onClaim(state, session, message);
      break;
    case "streaming":
      owner.onStreaming(state, session, message.number);
      break;
    case "done":
      owner.onDone(state, session, message);
      break;
    case "return":
      owner.onReturn(state, session, message);
      break;
    case "print":
      state.effects.push(message);
      break;
    case "grant":
      runner.onGrant(state, session, message.grants);
      break;
    case "cancel":
      if (guest !== undefined) runner.onCancel(state, guest);
      break;
    case "forget":
      if (guest !== undefined) runner.onForget(state, guest, message.isKept);
      break;
    case "disconnect":
      if (session.clients.has(message.client)) runner.endClient(state, session, session.clients.get(message.client)!);
      break;
  }
}

// Ends a session that the other node has given up or forgotten.
function restart(state: State, session: Session): void {
  const wasSilent = isSilent(state, session.node);
  end(state, session, `node ${state.nameOf(session.node)} was restarted or cut off`);
  if (wasSilent) reroute(state);
}

// Voids all grants of a session, in both directions.
function end(state: State, session: Session, why: string): void {
  for (const task of [...session.granted.values()]) owner.lose(state, task, why);
  for (const guest of [...session.guests.values()]) runner.drop(state, guest);
  for (const client of [...session.clients.values()]) runner.endClient(state, session, client);
  state.sessions.delete(session.node);
  state.sending.delete(session);
  state.claiming.delete(session);
}

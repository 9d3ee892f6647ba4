/**
 * Delivers messages between two nodes in order and exactly once, over requests that may be lost or repeated. One batch
 * is in flight at a time. Each end has an ID, and takes a new one when it gives up the session. The other end then
 * gives up too, so both agree on which grants are void.
 */

import { backoffDelay } from "../../../base/backoff.ts";
import { SESSION_BACKOFF_MS } from "../../timeouts.ts";
import type { Batch, Message } from "./events.ts";
import { Session, type State } from "./state.ts";

/** Limits the size of a request. */
const MAX_MESSAGES = 2048;

export function sessionWith(state: State, node: string): Session {
  const { sessions, config } = state;
  return sessions.get(node) ?? sessions.getOrInsert(node, new Session(node, `${config.epoch}.${++state.lastId}`));
}

/** The reply to a batch from `node`. */
export function sessionIdFor(state: State, node: string): string {
  return sessionWith(state, node).id;
}

export function send(state: State, session: Session, message: Message): void {
  session.outbox.push(message);
  state.sending.add(session);
}

/** Checks that messages travel in both directions, unless such a check is under way. */
export function ping(state: State, session: Session): void {
  if (session.silentMs !== undefined) return;
  session.silentMs = 0;
  send(state, session, { type: "ping" });
}

export function isSilent({ sessions, config }: State, node: string, ms = config.silentMs): boolean {
  return (sessions.get(node)?.silentMs ?? 0) >= ms;
}

export function flush(state: State): void {
  for (const session of state.sending) {
    const { node, id: from, peerId: to, outbox } = session;
    if (session.batch === undefined && outbox.length === 0) {
      state.sending.delete(session);
    } else if (session.sendAt > state.now) {
      state.wakeIn(session.sendAt - state.now);
    } else {
      session.batch ??=
        to === undefined
          ? { from, to, sequence: 0, messages: [] }
          : { from, to, sequence: ++session.sentCount, messages: outbox.splice(0, batchLength(outbox)) };
      session.sendAt = Number.POSITIVE_INFINITY;
      state.effects.push({ type: "send", node, batch: session.batch });
    }
  }
}

// A grant can be large by itself, so it ends its batch.
function batchLength(outbox: readonly Message[]): number {
  return Math.min(MAX_MESSAGES, outbox.findIndex(({ type }) => type === "grant") + 1 || outbox.length);
}

/** Records the outcome of a request. Returns false if the other end has given up the session. */
export function acknowledge(state: State, session: Session, reply: string | undefined): boolean {
  if (reply === undefined) {
    session.sendAt = state.now + backoffDelay(SESSION_BACKOFF_MS, session.failures++);
    return true;
  }
  session.peerId ??= reply;
  session.isConfirmed = true;
  session.batch = undefined;
  session.sendAt = 0;
  session.failures = 0;
  return session.peerId === reply;
}

/** Whether a batch shows that its sender has given up the session. */
export function supersedes({ id, peerId }: Session, { from, to }: Batch): boolean {
  return (to === undefined || to === id) && peerId !== undefined && from !== peerId;
}

/** Returns the messages of a batch, or none if it is a duplicate or belongs to an earlier session. */
export function accept(session: Session, { from, to, sequence, messages }: Batch): readonly Message[] {
  if (to !== undefined && to !== session.id) return [];
  session.peerId = from;
  if (sequence !== session.receivedCount + 1) return [];
  session.receivedCount = sequence;
  return messages;
}

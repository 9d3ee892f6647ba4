/** Events and messages that come too late or twice. The task queue must ignore each of them. */

import type { Event, Message } from "../../../src/cluster/tasks/state-machine/events.ts";
import type { State } from "../../../src/cluster/tasks/state-machine/state.ts";
import type { ServerCall } from "./call.ts";

/** About a job and a client that no dialog knows. */
export const OUTDATED_MESSAGES: readonly Message[] = [
  { type: "streaming", number: -1 },
  { type: "done", number: -1, hasFailed: true, results: "failure" },
  { type: "return", numbers: [-1], reason: "lost", detail: "" },
  { type: "cancel", number: -1 },
  { type: "command", number: -1, body: { cancel: 1 } },
  { type: "report", number: -1, body: { restarts: 0, isOpen: true } },
  { type: "forget", number: -1, isKept: false },
  { type: "disconnect", client: -1 },
  { type: "claim", lane: "gone", offer: -1, room: 0 },
];

export function* outdatedEvents(state: State, { job, guest }: ServerCall): Generator<Event> {
  for (const node of state.members.keys())
    yield { type: "sent", node, batch: { from: "", to: "", sequence: 1, messages: [] }, reply: "another dialog" };
  for (const { node, peerId, receivedCount } of state.dialogs.values()) {
    if (peerId === undefined || !state.members.has(node)) continue;
    const batch = { from: peerId, to: "an earlier dialog", sequence: receivedCount + 1 };
    yield { type: "received", node, batch: { ...batch, messages: [{ type: "ping" }] } };
  }
  if (guest === undefined) {
    const task = state.tasks.get(job);
    if (job.state !== "away" || task !== undefined) {
      yield { type: "submit", job, node: state.config.node };
      yield { type: "retry", job };
    }
    if (task?.state !== "locating") yield { type: "located", job, node: state.config.node };
    if (task?.state !== "granted") yield { type: "command", job, body: { cancel: 1 } };
    if (task === undefined) yield { type: "closed", job, isKept: true };
    return;
  }
  if (guest.state !== "arriving") yield { type: "prepared", guest };
  if (job !== undefined && job.state !== "delayed") yield { type: "retry", job };
  if (guest.state !== "scheduled") yield { type: "yielded", guest };
  if (guest.state !== "scheduled") yield { type: "report", guest, body: { restarts: 0, isOpen: true } };
  if (guest.client.hasEnded) yield { type: "printed", client: guest.client, lines: { printed: "", isError: false } };
  if (guest.state !== "gone") return;
  yield { type: "finished", guest, hasFailed: true, results: "failure" };
  yield { type: "rejected", guest, reason: "refused", detail: "" };
}

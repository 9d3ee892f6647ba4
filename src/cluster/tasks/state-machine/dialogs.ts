/**
 * Delivers messages between two nodes in order and exactly once, over requests that may be lost or repeated. One batch
 * is in flight at a time. Each end has an ID, and takes a new one when it gives up the dialog. The other end then
 * gives up too, so both agree on which grants are void.
 */

import { backoffDelay } from "../../../base/async/backoff.ts";
import { DIALOG_BACKOFF_MS } from "../../timeouts.ts";
import type { Batch, Message } from "./events.ts";
import { Dialog, type State } from "./state.ts";

/** Limits the size of a request. */
const MAX_MESSAGES = 2048;

export function dialogWith(state: State, node: string): Dialog {
  const { dialogs, config } = state;
  return dialogs.get(node) ?? dialogs.getOrInsert(node, new Dialog(node, `${config.epoch}.${++state.lastId}`));
}

/** This end's ID in the dialog with `node`, which is the reply to each batch. */
export function dialogIdFor(state: State, node: string): string {
  return dialogWith(state, node).id;
}

export function send(state: State, dialog: Dialog, message: Message): void {
  dialog.outbox.push(message);
  state.sending.add(dialog);
}

/** Checks that messages travel in both directions, unless such a check is under way. */
export function ping(state: State, dialog: Dialog): void {
  if (dialog.silentMs !== undefined) return;
  dialog.silentMs = 0;
  send(state, dialog, { type: "ping" });
}

export function isSilent({ dialogs, config }: State, node: string, ms = config.silentMs): boolean {
  return (dialogs.get(node)?.silentMs ?? 0) >= ms;
}

export function flush(state: State): void {
  for (const dialog of state.sending) {
    const { node, id: from, peerId: to, outbox } = dialog;
    if (dialog.batch === undefined && outbox.length === 0) {
      state.sending.delete(dialog);
    } else if (dialog.sendAt > state.now) {
      state.wakeIn(dialog.sendAt - state.now);
    } else {
      dialog.batch ??=
        to === undefined
          ? { from, to, sequence: 0, messages: [] }
          : { from, to, sequence: ++dialog.sentCount, messages: outbox.splice(0, batchLength(outbox)) };
      dialog.sendAt = Number.POSITIVE_INFINITY;
      state.effects.push({ type: "send", node, batch: dialog.batch });
    }
  }
}

// A grant can be large by itself, so it ends its batch.
function batchLength(outbox: readonly Message[]): number {
  return Math.min(MAX_MESSAGES, outbox.findIndex(({ type }) => type === "grant") + 1 || outbox.length);
}

/** Records the outcome of a request. Returns false if the other end has given up the dialog. */
export function acknowledge(state: State, dialog: Dialog, reply: string | undefined): boolean {
  if (reply === undefined) {
    dialog.sendAt = state.now + backoffDelay(DIALOG_BACKOFF_MS, dialog.failures++);
    return true;
  }
  dialog.peerId ??= reply;
  dialog.isConfirmed = true;
  dialog.batch = undefined;
  dialog.sendAt = 0;
  dialog.failures = 0;
  return dialog.peerId === reply;
}

/** Whether a batch shows that its sender has given up the dialog. */
export function supersedes({ id, peerId }: Dialog, { from, to }: Batch): boolean {
  return (to === undefined || to === id) && peerId !== undefined && from !== peerId;
}

/** Returns the messages of a batch, or none if it is a duplicate or belongs to an earlier dialog. */
export function accept(dialog: Dialog, { from, to, sequence, messages }: Batch): readonly Message[] {
  if (to !== undefined && to !== dialog.id) return [];
  dialog.peerId = from;
  if (sequence !== dialog.receivedCount + 1) return [];
  dialog.receivedCount = sequence;
  return messages;
}

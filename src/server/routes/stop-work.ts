/** The routes with which an operator cancels a task or stops an actor. */

import { race } from "../../base/async/race.ts";
import { NodeUnavailableError } from "../../base/errors.ts";
import { idText, isRefText, ObjectRef } from "../../object/ref.ts";
import { gateOf } from "../../store/access.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { withoutFingerprints } from "../../tasks/protocol/definitions.ts";
import { isFinal } from "../../tasks/state-machine/job.ts";
import type { ServerCall, ServerRoute } from "../context.ts";
import { badRequest, notFound } from "../http/http-error.ts";
import { sendJson } from "../http/send.ts";
import { ACTOR_SEARCH_TIMEOUT_MS, CANCEL_WAIT_MS } from "../timeouts.ts";

export interface CancelledTask {
  readonly id: string;
  readonly task: string;
  /** "done": the task returned a value anyway. "cancelling": its worker or node has not confirmed that it stopped. */
  readonly state: "cancelled" | "done" | "cancelling";
}

export interface StoppedActor {
  readonly id: string;
  readonly type: string | undefined;
  readonly name: string | undefined;
  /** The name of the actor's node, if it ran on a remote node. */
  readonly node?: string;
}

export const STOP_WORK_ROUTES: readonly ServerRoute[] = [
  {
    method: "DELETE",
    path: "/v1/stores/{store}/tasks/{task}",
    about:
      "Cancels an unfinished task, given its ID or the ref of its result. If it is running, its signal is aborted, and it is stopped by force a second later.",
    access: "write",
    answers: {
      200: "the task has ended",
      202: "the task is cancelled, but its worker or node has not reported its end yet",
      400: "the ID is malformed",
      404: "this server has no such unfinished task",
    },
    handle: cancelTask,
  },
  {
    method: "DELETE",
    path: "/v1/stores/{store}/actors/{actor}",
    about: "Stops an actor permanently, given its ID or name. A name also finds an actor on another node.",
    access: "write",
    answers: { 200: "the actor has stopped", 404: "there is no such actor", 503: "the actor's node cannot be reached" },
    handle: stopActor,
  },
];

/** Describes the sender of a request, for the errors that callers get. */
function operatorOf({ request }: ServerCall, { placement }: TaskHost): string {
  const { remoteAddress } = request.socket;
  const at = remoteAddress ? ` at ${remoteAddress}` : "";
  return `an operator${at}${placement === undefined ? "" : ` on node ${placement.nameOf(placement.node)}`}`;
}

function resultOf(text: string): ObjectRef {
  const ref = /^[0-9a-f]{32}$/.test(text) ? `plasmid:${text}@0` : text;
  if (isRefText(ref)) return ObjectRef.parse(ref);
  throw badRequest(`${JSON.stringify(text)} is not the ID of a task: expected 32 hexadecimal digits, or a ref`);
}

async function cancelTask(call: ServerCall): Promise<void> {
  const { context, path, response } = call;
  const store = path.store!;
  const host = context.tasks.of(store);
  const [result, by] = [resultOf(path.task!), operatorOf(call, host)];
  const job = await gateOf(context.stores.get(store)).retry(() => host.scheduler.cancelFor(by, result));
  if (job === undefined) {
    const elsewhere = host.placement === undefined ? "" : ". Only its own node and the one that runs it know a task";
    const what = `there is no unfinished task ${idText(result)} on this server${elsewhere}`;
    throw notFound(what);
  }
  const first = job.call.results[0]!;
  const named = { id: idText(first), task: withoutFingerprints(job.call.task) };
  context.log.write("task cancelled", { store, ...named, by });
  if (!isFinal(job.state)) await race(host.scheduler.ended(first), { timeoutMs: CANCEL_WAIT_MS });
  const state = job.state === "done" ? "done" : isFinal(job.state) ? "cancelled" : "cancelling";
  sendJson(response, state === "cancelling" ? 202 : 200, { ...named, state } satisfies CancelledTask);
}

async function stopActor(call: ServerCall): Promise<void> {
  const { context, path, response } = call;
  const store = path.store!;
  const host = context.tasks.of(store);
  const by = operatorOf(call, host);
  const { actor, node } = await findActor(host, path.actor!);
  const number = (node === undefined && host.actorRegistry.withId(actor.id)?.number) || Number(actor.id);
  await host.disposeActor({ number, ...(node !== undefined && { node }) }, undefined, `it was stopped by ${by}`);
  context.log.write("actor stopped", { store, id: actor.id, actor: actor.name ?? actor.type, by });
  sendJson(response, 200, actor);
}

async function findActor(host: TaskHost, key: string): Promise<{ actor: StoppedActor; node?: string }> {
  const { actors, placement } = host;
  const own = actors.find(({ id }) => id === key) ?? host.actorRegistry.named(key)?.report;
  if (own !== undefined) return { actor: { id: own.id, type: own.type, name: own.name } };
  const quoted = JSON.stringify(key);
  const onTimeout = () => {
    const advice = "Check `plasmid nodes`, and stop the actor on its own node.";
    throw new NodeUnavailableError(`the node that has the actor ${quoted} does not answer`, {}, advice);
  };
  const found = await race(placement?.findActor(key), { timeoutMs: ACTOR_SEARCH_TIMEOUT_MS, onTimeout });
  if (found === undefined) {
    const elsewhere = placement === undefined ? "" : ". An ID is valid only on the actor's own node";
    throw notFound(`there is no actor with the name or ID ${quoted}${elsewhere}`);
  }
  const node = found.node!;
  return {
    actor: { id: String(found.number), type: found.details?.type, name: key, node: placement!.nameOf(node) },
    node,
  };
}

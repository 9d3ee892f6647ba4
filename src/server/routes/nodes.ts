import { isCount, isIntegerIn } from "../../base/arguments.ts";
import { VersionError } from "../../base/errors.ts";
import { timeouts } from "../../base/timeouts.ts";
import { DrainPath } from "../../cluster/drain/messages.ts";
import { RECOVER_PATH, REFERENCED_PATH } from "../../cluster/lineage/messages.ts";
import { HELLO_PATH, TUNNEL_PATH } from "../../cluster/link/protocol.ts";
import { serveTunnel } from "../../cluster/link/tunnel-server.ts";
import type { NodeService } from "../../cluster/node-service.ts";
import { checkReferencesRequest, checkRefsMessage } from "../../cluster/objects/messages.ts";
import { FREE_MOVED_PATH } from "../../cluster/objects/moves/moved-objects.ts";
import { FIND_PATH } from "../../cluster/objects/moves/object-search.ts";
import { LOCKED_PATH } from "../../cluster/objects/peers/locked-nodes.ts";
import { PRESENCE_PATH } from "../../cluster/objects/serving/locations.ts";
import { TaskPath } from "../../cluster/tasks/task-messages.ts";
import { CHUNK_BYTES } from "../../native/layout.ts";
import { decodeMessage, MAX_MESSAGE_BYTES } from "../../rpc/encoding.ts";
import { LinkError } from "../../rpc/link-error.ts";
import type { ServerCall, ServerContext, ServerRoute } from "../context.ts";
import { readBody } from "../http/body.ts";
import { badRequest, HttpError, stoppingError } from "../http/http-error.ts";
import { closeWhenIdle } from "../http/idle-watch.ts";
import { nodeOf } from "./call.ts";

const MESSAGE = ["application/octet-stream"] as const;
const POST = { method: "POST", access: null, accepts: MESSAGE, gives: MESSAGE } as const;

const MAX_HELLO_BYTES = 4096;

const RESPONSES = { 200: "the signed reply", 401: "the request is not signed by a cluster node" } as const;

type Answer = (node: NodeService, peer: string, message: unknown, context: ServerContext) => unknown;

function taskMessage(path: TaskPath, about: string): [string, { about: string; answer: Answer }] {
  return [path, { about, answer: (_, peer, message, { tasks }) => tasks.answer(path, peer, message) }];
}

/** Handlers for messages between nodes, by path. Each message can arrive as an HTTP request or on a tunnel. */
const MESSAGES: Readonly<Record<string, { about: string; answer: Answer }>> = {
  "/v1/cluster/objects": {
    about: "Describes objects to another node, which holds references to them from then on.",
    answer: (node, peer, message) => node.objects.describe(peer, message),
  },
  "/v1/cluster/references": {
    about: "Updates the references that another node holds.",
    answer: (node, peer, message) => node.exported.apply(peer, checkReferencesRequest(message)),
  },
  "/v1/cluster/freed": {
    about: "Reports objects that their home node has freed.",
    answer: (node, peer, message) => node.objects.free(peer, message),
  },
  "/v1/cluster/collect": {
    about: "Collects garbage on this machine, to release references to objects whose space another node needs.",
    answer: node => node.collect(),
  },
  "/v1/cluster/ready": {
    about: "Reports that objects which this node is waiting for have been sealed.",
    answer: (node, _, message) => node.fetcher.retry(checkRefsMessage(message).refs),
  },
  [FIND_PATH]: {
    about: "Returns which objects this node has, for a node that cannot get them from their home.",
    answer: (node, _, message) => node.moved.find(node.messages, message),
  },
  [FREE_MOVED_PATH]: {
    about: "Frees objects that have moved to or from this node.",
    answer: (node, _, message) => node.moved.free(message),
  },
  [DrainPath.SURVEY]: {
    about: "Returns the objects that this node needs from a draining node, and its free space.",
    answer: (_, peer, message, { drain }) => drain!.adoption.survey(peer, message),
  },
  [DrainPath.ADOPT]: {
    about: "Fetches objects from a draining node, and becomes their home.",
    answer: (_, peer, message, { drain }) => drain!.adoption.adopt(peer, message),
  },
  [DrainPath.ADOPT_NAMES]: {
    about: "Takes over the published names of a draining node.",
    answer: (_, __, message, { drain }) => drain!.adoption.adoptNames(message),
  },
  [DrainPath.MOVED]: {
    about: "Reports the new homes of a draining node's objects.",
    answer: (_, peer, message, { drain }) => drain!.adoption.moved(peer, message),
  },
  [LOCKED_PATH]: {
    about: "Reports that a stopped process holds the lock of another node's store.",
    answer: (node, peer) => node.locked.add(peer),
  },
  [PRESENCE_PATH]: {
    about: "Returns whether this node has an object.",
    answer: (node, _, message) => node.locations.presence(message),
  },
  [RECOVER_PATH]: {
    about: "Recomputes lost results of this node's tasks, and returns where they are.",
    answer: (_node, _peer, message, { tasks }) => tasks.lineage!.answerLosses(tasks.nodeStore!, message),
  },
  [REFERENCED_PATH]: {
    about: "Returns whether anything here refers to the results of another node's tasks.",
    answer: (_node, _peer, message, { tasks }) => tasks.lineage!.answerUses(tasks.nodeStore!, message),
  },
  ...Object.fromEntries([
    taskMessage(TaskPath.BATCH, "Accepts bids, grants and reports of tasks from another node."),
    taskMessage(TaskPath.BUNDLE, "Returns a bundle of a task module."),
    taskMessage(TaskPath.PROBE, "Checks whether the calling node can be reached at its address."),
    taskMessage(TaskPath.BYTES, "Returns the sizes of objects."),
    taskMessage(TaskPath.DONE, "Reports the results of actor calls that another node has run."),
    taskMessage(TaskPath.STATES, "Returns the states of another node's actor calls."),
    taskMessage(TaskPath.CANCEL, "Cancels another node's actor calls."),
    taskMessage(TaskPath.RESUME, "Resumes or stops a generator task whose consumer is on another node."),
    taskMessage(TaskPath.FIND_ACTOR, "Finds a named actor for another node."),
    taskMessage(TaskPath.CALL_ACTOR, "Calls actors for another node."),
    taskMessage(TaskPath.COUNT_CALLS, "Counts the unfinished subtasks of another node's client."),
    taskMessage(TaskPath.END_ACTOR, "Stops an actor for another node."),
    taskMessage(TaskPath.WAITING, "Returns the actor calls that may be part of a deadlock."),
    taskMessage(TaskPath.DISPLACED, "Returns the actors that have left a draining node, and do not run again yet."),
    taskMessage(TaskPath.KEEP, "Returns whether another node's objects are in use here, or only cached."),
  ]),
};

const MESSAGE_ROUTES = Object.entries(MESSAGES).map(
  ([path, { about, answer }]): ServerRoute => ({
    ...POST,
    path,
    about,
    answers: RESPONSES,
    async handle(call) {
      const { request, response, context } = call;
      const node = nodeOf(call);
      node.link.expect(request);
      const encoded = await readBody(request, MAX_MESSAGE_BYTES, context.stalls);
      const peer = node.link.verify(request, encoded);
      node.departures.recordMessage(peer);
      const message = decodeMessage(encoded);
      const { headers, body } = node.link.answer(request, await answer(node, peer, message, context));
      response.writeHead(200, headers).end(body);
    },
  }),
);

async function tunnel(call: ServerCall): Promise<void> {
  const { request, response, context } = call;
  const node = nodeOf(call);
  const peer = node.link.verify(request, new Uint8Array(0));
  // Refuse new tunnels during shutdown, which they would delay. The peer then sends plain HTTP requests instead.
  if (context.stopping.aborted) throw stoppingError();
  await serveTunnel(response, {
    key: node.link.tunnelKey(request),
    stopping: context.stopping,
    answer(path, message) {
      const entry = MESSAGES[path];
      if (entry === undefined) throw new LinkError("ERR_PLASMID_ROUTE", "unknown message type");
      node.departures.recordMessage(peer);
      return entry.answer(node, peer, message, context);
    },
  });
}

async function hello(call: ServerCall): Promise<void> {
  const { request, response, context } = call;
  const node = nodeOf(call);
  const sent = await readBody(request, MAX_HELLO_BYTES, context.stalls);
  try {
    const body = node.link.hello(sent);
    response.writeHead(200, { "content-type": MESSAGE[0], "content-length": body.length }).end(body);
  } catch (error) {
    throw error instanceof VersionError ? new HttpError(400, error.code, error.message) : error;
  }
}

async function sendPayload(call: ServerCall): Promise<void> {
  const { request, response, path, query } = call;
  const node = nodeOf(call);
  const peer = node.link.verify(request, new Uint8Array(0));
  const [slot, from] = [Number(query.get("slot")), Number(query.get("from"))];
  const format = Number(path.format);
  if (
    !/^[0-9a-f]{32}$/.test(path.id!) ||
    !isIntegerIn(format, 1) ||
    !Number.isSafeInteger(slot) ||
    !isCount(from) ||
    from % CHUNK_BYTES > 0
  )
    throw badRequest("the request needs a valid object id, format, slot and offset");
  closeWhenIdle(request.socket, timeouts.idleLinkMs);
  await node.sender.send(peer, response, { id: path.id!, format, slot, from });
}

/** Routes for other nodes. Each request is signed with the cluster's secret, so no token is needed. */
export const NODE_ROUTES: readonly ServerRoute[] = [
  {
    ...POST,
    path: HELLO_PATH,
    about: "Authenticates a peer.",
    answers: {
      200: "a login",
      400: "the node's release has another sharing number",
      401: "the node does not have the cluster's secret",
    },
    handle: hello,
  },
  ...MESSAGE_ROUTES,
  {
    ...POST,
    path: TUNNEL_PATH,
    about: "Opens a tunnel that carries another node's signed messages and their replies, until either side closes it.",
    answers: {
      101: "signed frames follow, after `Upgrade: plasmid-rpc`",
      400: "the request is no upgrade",
      401: "the request is not signed by a cluster node",
    },
    handle: tunnel,
  },
  {
    method: "GET",
    path: "/v1/cluster/objects/{id}/{format}",
    about: "Sends the bytes of an object to another node, with a checksum after each MiB.",
    access: null,
    query: [
      { name: "slot", about: "the object's slot; 0 if unknown", type: "integer" },
      { name: "from", about: "the start offset, a multiple of 1 MiB", type: "integer" },
    ],
    gives: MESSAGE,
    answers: {
      200: "all bytes",
      206: "the bytes from the offset on",
      401: "the request is not signed by a cluster node",
      404: "this node's copy has another message format",
      410: "the object is gone",
    },
    handle: sendPayload,
  },
];

import { serveChannel } from "../../cluster/link/channel-server.ts";
import { CHANNEL_PATH, HELLO_PATH } from "../../cluster/link/protocol.ts";
import type { NodeService } from "../../cluster/node-service.ts";
import { PRESENCE_PATH } from "../../cluster/objects/locations.ts";
import { TaskPath } from "../../cluster/tasks/task-messages.ts";
import { CHUNK_BYTES } from "../../native/layout.ts";
import { MAX_MESSAGE_BYTES } from "../../rpc/encoding.ts";
import { LinkError } from "../../rpc/link-error.ts";
import type { ServerContext } from "../context.ts";
import { readBody } from "../http/body.ts";
import { HttpError } from "../http/http-error.ts";
import type { Call, Route } from "../http/router.ts";
import { nodeOf } from "./call.ts";

type NodeCall = Call<ServerContext>;

const MESSAGE = ["application/octet-stream"] as const;

const MOST_HELLO_BYTES = 4096;

const ANSWERS = { 200: "the answer, signed", 401: "no node of the cluster has signed the request" } as const;

type Answer = (node: NodeService, peer: string, message: unknown, context: ServerContext) => unknown;

/** A message about tasks. */
function aboutTasks(path: TaskPath, about: string): [string, { about: string; answer: Answer }] {
  return [path, { about, answer: (_, peer, message, { tasks }) => tasks.answer(path, peer, message) }];
}

/** The messages between nodes, by path. Each has a route, and also travels in channels. */
const MESSAGES: Readonly<Record<string, { about: string; answer: Answer }>> = {
  "/v1/cluster/objects": {
    about: "Describes objects to another node, which refers to them from now on.",
    answer: (node, peer, message) => node.describe(peer, message),
  },
  "/v1/cluster/references": {
    about: "Takes the refs that another node has begun or ceased to need.",
    answer: (node, peer, message) => node.updateReferences(peer, message),
  },
  "/v1/cluster/freed": {
    about: "Takes the objects that their home has freed.",
    answer: (node, peer, message) => node.free(peer, message),
  },
  "/v1/cluster/collect": {
    about: "Collects garbage on this machine, because another node needs the space of the objects that it keeps.",
    answer: node => node.collect(),
  },
  "/v1/cluster/ready": {
    about: "Takes the objects that were not there when this node asked for them, and are now.",
    answer: (node, _, message) => node.fetchReady(message),
  },
  [PRESENCE_PATH]: {
    about: "Tells another node whether this one has an object.",
    answer: (node, _, message) => node.presence(message),
  },
  ...Object.fromEntries([
    aboutTasks(TaskPath.IDLE, "Tells another node how many workers have been idle for a while."),
    aboutTasks(TaskPath.BYTES, "Tells another node how many bytes objects have."),
    aboutTasks(TaskPath.RUN, "Takes calls of tasks from another node."),
    aboutTasks(TaskPath.DONE, "Takes the places of results that another node has made."),
    aboutTasks(TaskPath.STATES, "Tells another node the states of its calls."),
    aboutTasks(TaskPath.CANCEL, "Cancels tasks of another node."),
    aboutTasks(TaskPath.ENDED, "Takes the programs of another node that have ended."),
    aboutTasks(TaskPath.GATE, "Lets a generator of this node go on, whose reader is on another one."),
    aboutTasks(TaskPath.FIND_ACTOR, "Finds named actors for another node."),
    aboutTasks(TaskPath.CALL_ACTOR, "Calls actors for another node."),
    aboutTasks(TaskPath.END_ACTOR, "Ends actors for another node."),
    aboutTasks(TaskPath.KEEP, "Tells another node whether its objects are needed here, or only in the cache."),
  ]),
};

const MESSAGE_ROUTES = Object.entries(MESSAGES).map(
  ([path, { about, answer }]): Route<ServerContext> => ({
    method: "POST",
    path,
    about,
    access: null,
    accepts: MESSAGE,
    gives: MESSAGE,
    answers: ANSWERS,
    async handle(call) {
      const { request, response, context } = call;
      const node = nodeOf(call);
      node.link.expect(request);
      const { peer, message } = node.open(request, await readBody(request, MAX_MESSAGE_BYTES, context.stalls));
      const { headers, body } = node.link.answer(request, await answer(node, peer, message, context));
      response.writeHead(200, headers).end(body);
    },
  }),
);

async function channel(call: NodeCall): Promise<void> {
  const { request, response, context } = call;
  const node = nodeOf(call);
  const peer = node.link.verify(request, new Uint8Array(0));
  // It would delay the end. Messages also have requests of their own.
  if (context.stopping.aborted) throw new HttpError(503, "ERR_PLASMID_STOPPING", "the server is stopping");
  await serveChannel(response, {
    key: node.link.channelKey(request),
    stopping: context.stopping,
    answer(path, message) {
      const known = MESSAGES[path];
      if (known === undefined) throw new LinkError("ERR_PLASMID_ROUTE", "there is no such message");
      node.hear(peer);
      return known.answer(node, peer, message, context);
    },
  });
}

async function hello(call: NodeCall): Promise<void> {
  const { request, response, context } = call;
  const node = nodeOf(call);
  const body = node.link.hello(await readBody(request, MOST_HELLO_BYTES, context.stalls));
  response.writeHead(200, { "content-type": MESSAGE[0], "content-length": body.length }).end(body);
}

async function sendPayload(call: NodeCall): Promise<void> {
  const { request, response, path, query } = call;
  const node = nodeOf(call);
  const peer = node.link.verify(request, new Uint8Array(0));
  const [slot, from] = [Number(query.get("slot")), Number(query.get("from"))];
  if (
    !/^[0-9a-f]{32}$/.test(path.id!) ||
    !Number.isSafeInteger(slot) ||
    !Number.isSafeInteger(from) ||
    from < 0 ||
    from % CHUNK_BYTES > 0
  )
    throw new HttpError(400, "ERR_PLASMID_INVALID", "name an object, its slot, and an offset");
  await node.send(peer, response, path.id!, slot, from);
}

/** The requests between nodes. Their secret signs each request, so no token is needed. */
export const NODE_ROUTES: readonly Route<ServerContext>[] = [
  {
    method: "POST",
    path: HELLO_PATH,
    about: "Logs in another node of the cluster.",
    access: null,
    accepts: MESSAGE,
    gives: MESSAGE,
    answers: { 200: "a session", 401: "the node does not have the cluster's secret" },
    handle: hello,
  },
  ...MESSAGE_ROUTES,
  {
    method: "POST",
    path: CHANNEL_PATH,
    about: "Takes signed messages of another node, and returns the answers, until one of both closes the connection.",
    access: null,
    accepts: MESSAGE,
    gives: MESSAGE,
    answers: {
      101: "signed frames follow, after `Upgrade: plasmid-rpc`",
      200: "signed frames in the body, without Upgrade",
      401: "no node of the cluster has signed the request",
    },
    handle: channel,
  },
  {
    method: "GET",
    path: "/v1/cluster/objects/{id}",
    about: "Sends the bytes of an object to another node, with a checksum behind each MiB.",
    access: null,
    query: [
      { name: "slot", about: "the object's slot; 0: not known", type: "integer" },
      { name: "from", about: "where to begin, a multiple of 1 MiB", type: "integer" },
    ],
    gives: MESSAGE,
    answers: {
      200: "all bytes",
      206: "the bytes from there on",
      401: "no node of the cluster has signed the request",
      410: "the object is gone",
    },
    handle: sendPayload,
  },
];

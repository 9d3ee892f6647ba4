import type { IncomingMessage } from "node:http";
import { attempt } from "../../base/attempt.ts";
import { ObjectNotFoundError } from "../../base/errors.ts";
import { parseTime, tryParseDuration } from "../../base/units/duration.ts";
import type { NodeStatus } from "../../cluster/node-service.ts";
import { codeOfNode, usageOfNode } from "../../cluster/tasks/task-node.ts";
import { timeoutSignal } from "../../runtime/time/clock.ts";
import type { ServerCall, ServerContext, ServerRoute } from "../context.ts";
import { readBody } from "../http/body.ts";
import { badRequest, HttpError, stoppingError } from "../http/http-error.ts";
import { checkContent } from "../http/message.ts";
import { evaluatePreconditions, isConditional, isCreateOnly, UNTAGGED } from "../http/preconditions.ts";
import { flag } from "../http/query.ts";
import { sendJson } from "../http/send.ts";
import { MAX_NAME_WAIT_MS } from "../timeouts.ts";
import { locationOf, nodeOf, requestSignal } from "./call.ts";

const MAX_PUBLICATION_BYTES = 4096;

function infoOf({ epoch: _epoch, release: _release, tasks, load, ...info }: NodeStatus): object {
  return { ...info, ...codeOfNode({ tasks }), ...usageOfNode({ tasks, load }) };
}

/** Parses the body of a request to publish a name. @throws HttpError */
async function readPublication(
  request: IncomingMessage,
  context: ServerContext,
): Promise<{ ref: string; replace: boolean }> {
  checkContent(request);
  const body = await readBody(request, MAX_PUBLICATION_BYTES, context.stalls);
  const { ref, replace = false } = attempt(() => JSON.parse(new TextDecoder().decode(body))) ?? {};
  if (typeof ref === "string" && typeof replace === "boolean") return { ref, replace };
  throw badRequest('send {"ref": "plasmid:…", "replace": false}');
}

const NAME = { name: "name", about: 'the name; required for "." and "..", which clients strip from paths' } as const;

function nameOf({ path, query }: ServerCall): string {
  return path.name ?? query.get("name") ?? "";
}

async function lookUp(call: ServerCall): Promise<void> {
  const node = nodeOf(call);
  const { query, response } = call;
  const name = nameOf(call);
  const wait = query.get("wait") ?? "false";
  // The parameter is also a flag, so 1 means true.
  const waitMs = wait === "false" ? 0 : wait === "1" ? undefined : parseTime(wait);
  const timeout = query.get("timeout") ?? waitMs ?? MAX_NAME_WAIT_MS;
  const timeoutMs = Math.min(tryParseDuration(timeout) ?? Number(timeout), MAX_NAME_WAIT_MS);
  if (!(timeoutMs >= 0)) throw badRequest("the timeout must be a number of milliseconds, or a duration such as 5s");
  const signal = waitMs !== 0 ? AbortSignal.any([requestSignal(call), timeoutSignal(timeoutMs)]) : undefined;
  const ref = await node.names.lookUp(name, signal, query.get("unless") ?? undefined);
  if (ref === undefined) {
    if (call.context.stopping.aborted) throw stoppingError();
    if (signal?.aborted) throw new HttpError(404, "ERR_PLASMID_TIMED_OUT", "no node has published the name in time");
    throw new ObjectNotFoundError("no node has published this name", { object: JSON.stringify(name) });
  }
  sendJson(response, 200, { ref });
}

const UNMET = "If-Match or If-None-Match is not met; a published name has no ETag, so only * matches";

/** Evaluates If-Match and If-None-Match against a published name. @throws HttpError */
async function checkPreconditions(call: ServerCall): Promise<void> {
  if (!isConditional(call.request)) return;
  const exists = (await nodeOf(call).names.lookUp(nameOf(call))) !== undefined;
  if (exists || call.request.method === "PUT") evaluatePreconditions(call.request, exists ? UNTAGGED : undefined);
}

const NAMES = "/v1/cluster/names";

/** Routes for a single name, given in the path or in the query. */
function routesFor(path: string): ServerRoute[] {
  const named = path === NAMES ? [NAME] : [];
  return [
    {
      method: "GET",
      path,
      about: "Returns the ref published under a name.",
      access: "read",
      query: [
        ...named,
        { name: "wait", about: "how long to wait until a node publishes it, such as 5s; true: until the timeout" },
        { name: "unless", about: "with wait: a ref; waits until the name is published for another one, or removed" },
        { name: "timeout", about: "how long to wait, at most an hour: milliseconds, or a duration such as 5s" },
      ],
      answers: { 200: "the ref", 404: "no node has published the name", 503: "the directory cannot be reached" },
      handle: lookUp,
    },
    {
      method: "PUT",
      path,
      query: [...named, { name: "pin", about: "false: the name does not keep the object", type: "boolean" }],
      about: "Publishes a cluster-wide name for an object on this node, which stays as long as it has the name.",
      access: "write",
      accepts: ["application/json"],
      answers: {
        201: "published",
        204: "the name was published already, and has this ref now",
        409: "the name is taken",
        410: "the object is gone",
        412: UNMET,
        415: "the body has a Content-Encoding",
        503: "the directory cannot be reached",
        507: "the store is full",
      },
      async handle(call) {
        const node = nodeOf(call);
        const keeps = !call.query.has("pin") || flag(call.query, "pin");
        const { ref, replace } = await readPublication(call.request, call.context);
        await checkPreconditions(call);
        // For a create-only request, never replace. If two such requests race, the cluster directory rejects one.
        const publication = { replace: replace && !isCreateOnly(call.request), keeps };
        const name = nameOf(call);
        const isNew = await node.names.publish(node.messages, name, ref, publication);
        if (isNew) sendJson(call.response, 201, { ref }, { location: locationOf(call, NAMES, name) });
        else call.response.writeHead(204).end();
      },
    },
    {
      method: "DELETE",
      path,
      query: named,
      about: "Removes a name that this node published.",
      access: "write",
      answers: { 204: "removed", 404: "this node has not published it", 412: UNMET },
      async handle(call) {
        const name = nameOf(call);
        await checkPreconditions(call);
        if (!(await nodeOf(call).names.unpublish(name)))
          throw new ObjectNotFoundError("this node has not published the name", { object: JSON.stringify(name) });
        call.response.writeHead(204).end();
      },
    },
  ];
}

/** Cluster routes for local clients and operators. Node-to-node routes are in nodes.ts. */
export const CLUSTER_ROUTES: readonly ServerRoute[] = [
  {
    method: "GET",
    path: "/v1/cluster",
    about:
      "Lists the cluster's nodes, this one first, with their `workers` and `resources`; the `deadNodes` of the last hour; and this node's fetch statistics.",
    access: "read",
    answers: { 200: "the nodes", 404: "the server is not in a cluster" },
    handle(call) {
      const node = nodeOf(call);
      sendJson(call.response, 200, {
        store: call.context.stores.names[0],
        node: node.number,
        isDirectoryAvailable: node.directory.isAvailable,
        nodes: node.nodes().map(infoOf),
        deadNodes: node.membershipLog.deadNodes(node.nodes(), node.directory.timeoutMs),
        fetches: node.fetcher.stats,
      });
    },
  },
  {
    method: "GET",
    path: "/v1/cluster/objects",
    about: "Lists the nodes that hold an object, its home node first.",
    access: "read",
    query: [{ name: "ref", about: "the object's ref" }],
    answers: { 200: "the nodes", 404: "the server is not in a cluster", 503: "the directory cannot be reached" },
    async handle(call) {
      const node = nodeOf(call);
      const ids = await node.locations.locate(call.query.get("ref") ?? "");
      const nodes = new Map(node.nodes().map(found => [found.id, found]));
      const found = ids.map(id => nodes.get(id)).filter(known => known !== undefined);
      sendJson(call.response, 200, found.map(infoOf));
    },
  },
  ...routesFor(NAMES),
  ...routesFor(`${NAMES}/{name}`),
];

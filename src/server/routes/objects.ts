import type { ServerResponse } from "node:http";
import { FreedError, NameTakenError, ObjectNotFoundError } from "../../base/errors.ts";
import { isRefText, localText, type ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { parseTarget } from "../../store/target.ts";
import {
  CONDITION,
  type ConditionalPutOptions,
  NEVER,
  type PutCondition,
  stillBoundTo,
} from "../../store/write/put-condition.ts";
import type { ServerContext } from "../context.ts";
import { FORM_TYPES, OFFERS, typeOf } from "../http/forms.ts";
import { HttpError } from "../http/http-error.ts";
import { checkContent } from "../http/message.ts";
import { evaluatePreconditions, isConditional, isCreateOnly } from "../http/preconditions.ts";
import { flag, seconds } from "../http/query.ts";
import type { Call, Route } from "../http/router.ts";
import { sendJson } from "../http/send.ts";
import { REMOTE_OBJECT_TIMEOUT_MS } from "../timeouts.ts";
import { endOf, goneOf } from "./call.ts";
import { formTag, lookUp, objectValidators } from "./object-tags.ts";
import { putBody } from "./put-body.ts";
import { sendObject } from "./send-object.ts";
import { sendReportText } from "./send-report.ts";

type ObjectCall = Call<ServerContext>;

const NAME = { name: "name", about: 'the name; for "." and "..", which clients remove from paths' } as const;

/** The object of a request: a name, or the text of a ref. */
function targetOf({ path, query }: ObjectCall): string {
  const name = path.name ?? query.get("name");
  if (name === null || name === undefined || name === "") {
    throw new HttpError(400, "ERR_PLASMID_INVALID", "name the object: .../objects/NAME or .../objects?name=NAME");
  }
  return name;
}

/** The object to change. With preconditions it is a ref, because another object may get the name meanwhile. @throws HttpError */
function changeOf(call: ObjectCall, store: Store): string {
  const text = targetOf(call);
  if (!isConditional(call.request)) return text;
  const ref = lookUp(store, text);
  // Preconditions don't apply to a request that fails anyway. In a cluster, it may succeed on another node.
  if (isRefText(text) && call.context.node === undefined && store.internals.server.localRef(ref) === undefined)
    return text;
  evaluatePreconditions(call.request, objectValidators(ref));
  return isRefText(text) ? text : ref.toString();
}

/** Waits for the object if the client wants that. Returns undefined if there is nothing to wait for. */
function arrival(call: ObjectCall, store: Store, text: string): Promise<unknown> | undefined {
  if (!call.query.has("wait")) return undefined;
  const timeoutMs = seconds(call.query, "wait") * 1000;
  const target = parseTarget(store.internals.server, text);
  if (timeoutMs === 0 || store.contains(target)) return undefined;
  return store.wait([target], { timeoutMs, signal: endOf(call) });
}

/** Whether the text is a ref, and this node of a cluster does not have the object. */
function isElsewhere({ context }: ObjectCall, store: Store, text: string): boolean {
  return context.node !== undefined && isRefText(text) && !store.contains(store.internals.server.parse(text));
}

/** Fetches the object of a ref from its node, and sends it. */
async function fetchAndSend(call: ObjectCall, store: Store, text: string): Promise<void> {
  const timeoutMs = call.query.has("wait") ? seconds(call.query, "wait") * 1000 : REMOTE_OBJECT_TIMEOUT_MS;
  const ref = store.parse(text);
  try {
    await store.wait([ref], { timeoutMs, signal: endOf(call) });
    await sendObject(call, store, localText(ref));
  } finally {
    store.internals.server.release([ref]);
  }
}

/** Without an await, the headers and the body of a small object leave in one system call. */
function read(call: ObjectCall): Promise<void> | undefined {
  const store = call.context.stores.get(call.path.store!);
  const name = targetOf(call);
  if (isElsewhere(call, store, name)) return fetchAndSend(call, store, name);
  const arriving = arrival(call, store, name);
  return arriving === undefined ? sendObject(call, store, name) : arriving.then(() => sendObject(call, store, name));
}

async function write(call: ObjectCall): Promise<void> {
  const { request, response, context, query } = call;
  checkContent(request);
  const store = context.stores.get(call.path.store!);
  const name = targetOf(call);
  const onlyNew = isCreateOnly(request);
  const pin = query.get("pin") === "name" ? "name" : flag(query, "pin", "true, false or name");
  const replace = (flag(query, "replace") && !onlyNew) || request.headers["if-match"] !== undefined;
  const hasCondition = isConditional(request) && !onlyNew;
  const check = (owner: ObjectRef | undefined) => evaluatePreconditions(request, owner && objectValidators(owner));
  const condition = (): PutCondition => {
    const owner = store.internals.server.lookUp(name);
    try {
      check(owner);
      return stillBoundTo(owner);
    } catch {
      return NEVER;
    }
  };
  // Without `replace`, the store itself refuses a name that is taken.
  const options: ConditionalPutOptions = {
    name,
    replace,
    pin,
    [CONDITION]: hasCondition && replace ? condition : undefined,
  };
  // This spares the client an upload that would be refused.
  if (hasCondition) check(store.internals.server.lookUp(name));
  let ref: ObjectRef;
  try {
    ref = await putBody(call, store, options);
  } catch (error) {
    if (onlyNew && error instanceof NameTakenError) throw new HttpError(412, error.code, error.message);
    if (hasCondition && error instanceof NameTakenError) check(store.internals.server.lookUp(name));
    throw error;
  }
  const segment = /^\.\.?$/.test(name) ? `?name=${name}` : `/${encodeURIComponent(name)}`;
  const location = `/v1/stores/${encodeURIComponent(store.name)}/objects${segment}`;
  // Without a pin the object is a cache from now on.
  store.internals.server.release([ref]);
  const form = OFFERS.find(({ type }) => type === typeOf(request))!;
  sendJson(response, 201, { ref: ref.toString(), name }, { location, etag: formTag(ref, form.name) });
}

function remove(call: ObjectCall): void {
  const store = call.context.stores.get(call.path.store!);
  const text = changeOf(call, store);
  let freed: boolean;
  try {
    freed = store.free(parseTarget(store.internals.server, text));
  } catch (error) {
    if (!(error instanceof FreedError)) throw error;
    freed = false;
  }
  if (!freed)
    throw new ObjectNotFoundError("nothing has this name", { store: store.name, object: JSON.stringify(text) });
  empty(call.response);
}

function empty(response: ServerResponse): void {
  response.writeHead(204).end();
}

/** POST .../objects/NAME/ACTION, and by the query for names that are no segment. */
interface Action {
  about: string;
  /** The meanings of its own errors, by status. */
  errors?: Readonly<Record<number, string>>;
  act(store: Store, name: string, context: ServerContext): void | Promise<void>;
}

const CONDITIONS = [
  { name: "If-Match", about: "only if the object has one of these ETags, in any form; *: only if it exists" },
  { name: "If-None-Match", about: "only if the object has none of these ETags; *: only if it does not exist" },
] as const;

const UNMET = "If-Match or If-None-Match is not met";

const GET = {
  method: "GET",
  headers: [
    CONDITIONS[0],
    { name: "If-None-Match", about: "304 if the chosen form has one of these ETags" },
    { name: "Range", about: "one range of bytes, such as bytes=0-99" },
    { name: "If-Range", about: "ignore Range unless the chosen form has this ETag" },
  ],
  about: "Returns an object by its name or ref. Accept chooses the form; without it, the value has its natural one.",
  access: "read",
  gives: FORM_TYPES,
  answers: {
    200: "the value; each form has its own ETag",
    206: "the range of it",
    304: "If-None-Match has its ETag",
    406: "it has no accepted form",
    412: "If-Match is not met",
    416: "it is shorter",
  },
  handle: read,
} as const;

const WAIT = { name: "wait", about: "wait for the object so long, such as 5s" } as const;

const PUT = {
  method: "PUT",
  about:
    "Makes an object of the body. With Content-Length, an octet stream, a .npy file or an Arrow stream or file goes straight into the store.",
  access: "write",
  headers: CONDITIONS,
  accepts: FORM_TYPES,
  answers: {
    201: "it exists now; Location has its path",
    409: "the name is taken",
    411: "a request in HTTP/1.0 has no Content-Length",
    412: UNMET,
    413: "the body is too large",
    415: "there is no value for its media type or charset, or it has a Content-Encoding",
    501: "it has another Transfer-Encoding than chunked",
    503: "other long bodies take all memory for them",
    507: "the store is full",
  },
  handle: write,
} as const;

const FLAGS = [
  { name: "replace", about: "rebind the name if it is taken; If-Match implies it", type: "boolean" },
  { name: "pin", about: "true: keep the object until it is unpinned or freed; name: as long as it has the name" },
] as const;

const ACTIONS: Readonly<Record<string, Action>> = {
  pin: {
    about: "Keeps an object until it is unpinned or freed.",
    act: (store, name) => store.pin(parseTarget(store.internals.server, name)),
  },
  // The text of an exported ref may name its pin, and the parsed ref does not.
  unpin: { about: "Removes a pin.", act: (store, name) => store.unpin(name) },
  touch: {
    about: "Counts as a use: the object is evicted later.",
    act: (store, name) => store.touch(parseTarget(store.internals.server, name)),
  },
  evict: {
    about: "Moves an object out of memory: to disk, or out of the store if nobody keeps it.",
    errors: { 400: "it must stay in memory" },
    act: (store, name, { housekeeping }) => housekeeping.evict(store.name, name),
  },
};

const ALL = "/v1/stores/{store}/objects";

/** The routes for one object. `path` has its name; otherwise the query must. */
function routesFor(path: string): Route<ServerContext>[] {
  const named = path === ALL ? [NAME] : [];
  return [
    { ...PUT, path, query: [...named, ...FLAGS] },
    {
      method: "DELETE",
      path,
      query: named,
      headers: CONDITIONS,
      about: "Frees an object.",
      access: "write",
      answers: { 204: "it is gone", 412: UNMET },
      handle: remove,
    },
    ...Object.entries(ACTIONS).map(
      ([action, { about, errors, act }]): Route<ServerContext> => ({
        method: "POST",
        path: `${path}/${action}`,
        query: named,
        headers: CONDITIONS,
        about,
        access: "write",
        answers: { 204: "done", 412: UNMET, ...errors },
        async handle(call) {
          const store = call.context.stores.get(call.path.store!);
          await act(store, changeOf(call, store), call.context);
          empty(call.response);
        },
      }),
    ),
  ];
}

async function listOrRead(call: ObjectCall): Promise<void> {
  if (call.query.has("name")) return await read(call);
  const { stores, housekeeping } = call.context;
  const query = { store: stores.get(call.path.store!).name, list: String(call.query) };
  await housekeeping.withPageMemory(memory =>
    sendReportText(call, ended => housekeeping.list({ ...query, memory }, ended, goneOf(call))),
  );
}

export const OBJECT_ROUTES: readonly Route<ServerContext>[] = [
  {
    method: "GET",
    path: ALL,
    about: "Lists objects, a page at a time. With `name`, it returns that object.",
    access: "read",
    query: [
      { name: "prefix", about: "only names that begin with it" },
      { name: "sort", about: "name, bytes, made or pins; the largest and newest come first" },
      { name: "limit", about: "objects a page, at most 10,000 (default 100)", type: "integer" },
      { name: "cursor", about: "that of the page before" },
      NAME,
      WAIT,
    ],
    headers: GET.headers,
    gives: FORM_TYPES,
    answers: { ...GET.answers, 200: "the objects, and the cursor of the next page" },
    handle: listOrRead,
  },
  // Before the routes with a name: a POST to .../objects/pin?name=NAME has no other object in its path.
  ...routesFor(ALL),
  { ...GET, path: `${ALL}/{name}`, query: [WAIT] },
  ...routesFor(`${ALL}/{name}`),
];

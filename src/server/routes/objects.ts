import { FreedError, ObjectNotFoundError } from "../../base/errors.ts";
import { isRefText, localText, ObjectRef } from "../../object/ref.ts";
import { refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { parseTarget } from "../../store/target.ts";
import type { ServerCall, ServerRoute } from "../context.ts";
import { badRequest, HttpError } from "../http/http-error.ts";
import { checkContent } from "../http/message.ts";
import { evaluatePreconditions, isConditional, isCreateOnly } from "../http/preconditions.ts";
import { seconds } from "../http/query.ts";
import { BODY_TYPES, CSV, FORM_TYPES, OFFERS, TSV, typeOf } from "../http/response-formats.ts";
import { sendJson } from "../http/send.ts";
import { REMOTE_OBJECT_TIMEOUT_MS } from "../timeouts.ts";
import { locationOf, PAGING, requestSignal, sendListing, storeOf } from "./call.ts";
import { removeEntries } from "./change-entries.ts";
import { jobCallOf, orConvert, storedValueOf } from "./jobs.ts";
import { checkPreconditions, formTag, lookUp, objectValidators } from "./object-tags.ts";
import { putBody } from "./put-body.ts";
import { hasRecords, putOptionsOf } from "./put-records.ts";
import { sendObject } from "./send-object.ts";

const NAME = { name: "name", about: 'the name; required for "." and "..", which clients strip from paths' } as const;

/** The object that a request addresses, as a name or ref string. */
function targetOf({ path, query }: ServerCall): string {
  const name = path.name ?? query.get("name");
  if (name === null || name === undefined || name === "") {
    throw badRequest("name the object: .../objects/NAME or .../objects?name=NAME");
  }
  return name;
}

/**
 * Checks preconditions and returns the name or ref of the object to modify. A conditional request gets the ref, because
 * the name could be rebound after the check.
 * @throws HttpError
 */
function checkedTargetOf(call: ServerCall, store: Store): string {
  const text = targetOf(call);
  if (!isConditional(call.request)) return text;
  const ref = lookUp(store, text);
  // If the ref's object is missing, skip the preconditions, so that the request fails with the usual error. In a
  // cluster, check them anyway, because the object may be on another node.
  if (isRefText(text) && call.context.node === undefined && !store.contains(ref)) return text;
  evaluatePreconditions(call.request, objectValidators(ref));
  return isRefText(text) ? text : ref.toString();
}

/** Waits for the object if the request has `?wait`. Returns undefined if no wait is needed. */
function waitForObject(call: ServerCall, store: Store, text: string): Promise<unknown> | undefined {
  if (!call.query.has("wait")) return undefined;
  const timeoutMs = seconds(call.query, "wait") * 1000;
  const target = parseTarget(refsOf(store), text);
  if (timeoutMs === 0 || store.contains(target)) return undefined;
  return store.wait([target], { timeout: timeoutMs, signal: requestSignal(call) });
}

/** Whether `text` is a ref to an object that this cluster node does not hold. */
function isRemote({ context }: ServerCall, store: Store, text: string): boolean {
  return context.node !== undefined && isRefText(text) && !store.contains(refsOf(store).parse(text));
}

async function fetchAndSend(call: ServerCall, store: Store, text: string): Promise<void> {
  const timeoutMs = call.query.has("wait") ? seconds(call.query, "wait") * 1000 : REMOTE_OBJECT_TIMEOUT_MS;
  const ref = store.parse(text);
  try {
    await store.wait([ref], { timeout: timeoutMs, signal: requestSignal(call) });
    await sendObject(call, store, localText(ref));
  } finally {
    refsOf(store).release([ref]);
  }
}

/** Handles a GET of an object. Not async, so that a small object's headers and body go out in one system call. */
function read(call: ServerCall): Promise<void> | undefined {
  const store = storeOf(call);
  const name = targetOf(call);
  if (isRemote(call, store, name)) return fetchAndSend(call, store, name);
  const arriving = waitForObject(call, store, name);
  return arriving === undefined ? sendObject(call, store, name) : arriving.then(() => sendObject(call, store, name));
}

async function write(call: ServerCall): Promise<void> {
  const { request, response, query } = call;
  const entry = query.get("entry");
  checkContent(request, hasRecords(call) && entry === null ? "gzip" : undefined);
  const store = storeOf(call);
  const name = targetOf(call);
  const job = jobCallOf(call, store, name);
  const options = putOptionsOf(job);
  const onlyNew = isCreateOnly(request);
  const hasCondition = isConditional(request) && !onlyNew;
  // Check the preconditions before reading the body, so that the client doesn't upload it in vain.
  if (hasCondition) checkPreconditions(request, store, name);
  const stored = await putBody(call, job, options).catch(error => {
    // Check the code, because an error from a converter has no class of its own.
    if (error.code !== "ERR_PLASMID_NAME_TAKEN") throw error;
    if (onlyNew) throw new HttpError(412, error.code, error.message);
    if (hasCondition) checkPreconditions(request, store, name);
    throw error;
  });
  const ref = refsOf(store).borrow(ObjectRef.parse(stored.ref));
  const objects = `/v1/stores/${encodeURIComponent(store.name)}/objects`;
  const location = locationOf(call, objects, name, entry === null ? {} : { entry });
  const form = OFFERS.find(({ type }) => type === typeOf(request))?.name ?? "json";
  sendJson(response, stored.isNew ? 201 : 200, { ref: ref.toString(), name }, { location, etag: formTag(ref, form) });
}

async function removeSome(call: ServerCall, store: Store): Promise<void> {
  const job = jobCallOf(call, store, targetOf(call));
  await orConvert(call, job, "removeEntries", undefined, storedValueOf(job).isLong ? undefined : removeEntries(job));
  call.response.writeHead(204).end();
}

function remove(call: ServerCall): Promise<void> | undefined {
  const store = storeOf(call);
  if (call.query.has("entry")) return removeSome(call, store);
  // Any other parameter could be a field of a collection's records, as in `?token=a`.
  const field = [...call.query.keys()].find(name => name !== "name" && name !== "pin");
  if (field !== undefined && storedValueOf(jobCallOf(call, store, targetOf(call))).isCollection)
    throw badRequest(
      `this request has no parameter ${JSON.stringify(field)}, so nothing was changed: to remove one entry, use ?entry=KEY; to free the whole collection, remove the parameter`,
    );
  const text = checkedTargetOf(call, store);
  let freed: boolean;
  try {
    // Only a ref string that the store parses itself can name an object that this node has never seen.
    freed = store.free(call.context.node === undefined ? parseTarget(refsOf(store), text) : text);
  } catch (error) {
    if (!(error instanceof FreedError)) throw error;
    freed = false;
  }
  if (!freed)
    throw new ObjectNotFoundError("nothing has this name", { store: store.name, object: JSON.stringify(text) });
  call.response.writeHead(204).end();
  return undefined;
}

/** An operation on an object, requested with POST .../objects/NAME/ACTION or .../objects/ACTION?name=NAME. */
interface Action {
  about: string;
  /** Descriptions of the action's own errors, by status. */
  errors?: Readonly<Record<number, string>>;
  query?: ServerRoute["query"];
  act(store: Store, name: string, call: ServerCall): void | Promise<void>;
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
  about: "Returns an object by its name or ref. Accept selects the format; the default depends on the value.",
  access: "read",
  gives: FORM_TYPES,
  answers: {
    200: "the value; each form has its own ETag",
    206: "the requested range",
    304: "If-None-Match matches the ETag",
    404: "the object does not exist, or it has no such `entry` (ERR_PLASMID_NO_KEY)",
    406: "the value is not available in an accepted format, or Accept-Encoding excludes identity",
    412: "If-Match is not met",
    416: "the range is not satisfiable",
  },
  handle: read,
} as const;

const WAIT = { name: "wait", about: "how long to wait for the object, such as 5s" } as const;

const ENTRY = {
  name: "entry",
  about:
    'return one entry: of a map or plain object by its key, of a list or array by its index, or true for a member of a set. Repeat it for nested entries. 17 finds the string, or else the number or BigInt; ["DE",17] finds an array',
} as const;

const PUT = {
  method: "PUT",
  about:
    "Stores the body as an object. With Content-Length, an octet stream, a .npy file or an Arrow stream or file goes straight into the store. JSON Lines become an array. With `key-field` or `as`, the records of JSON Lines, JSON, CSV or Arrow become a collection, or with `merge` are set in the existing one. With `entry`, one entry of a map or set is set.",
  access: "write",
  headers: [
    ...CONDITIONS,
    { name: "Content-Encoding", about: "gzip, for JSON Lines and with `key-field` or `as`; otherwise only identity" },
  ],
  accepts: [...BODY_TYPES, CSV, TSV],
  answers: {
    200: "the name or `entry` existed, and has the new value",
    201: "created; Location holds the path of the object or `entry`",
    409: "the name is taken",
    411: "a request in HTTP/1.0 has no Content-Length",
    412: UNMET,
    413: "the body is too large",
    415: "unsupported media type, charset or Content-Encoding; for the last, Accept-Encoding lists what is supported",
    501: "unsupported Transfer-Encoding",
    503: "too many large uploads are in progress",
    507: "the store is full",
  },
  handle: write,
} as const;

const FLAGS = [
  { name: "replace", about: "rebind the name if it is taken; If-Match implies it", type: "boolean" },
  {
    name: "pin",
    about:
      "name (default): keep the object as long as it has the name; true: until it is unpinned or freed; false: until a full store evicts it",
  },
  { name: "entry", about: "set only this entry of the name's map or set, spelled as for a GET" },
  { name: "key-field", about: "build a SharedMap of the body's records, keyed by this field" },
  { name: "merge", about: "with key-field or as: keep the other entries of the name's map or set", type: "boolean" },
  { name: "as", about: "map: build a SharedMap of [key, value] pairs; set: a SharedSet; list: a SharedList" },
  { name: "path", about: "with key-field or as: the records are in this array, such as data or result.items" },
  { name: "columns", about: "convert these CSV columns from strings, as in price:number,active:boolean" },
  { name: "header", about: "the CSV has a header, even if it looks like data or repeats a name", type: "boolean" },
  {
    name: "no-header",
    about: "the CSV has no header: columns lists all names, as in date,payee,amount:number",
    type: "boolean",
  },
  { name: "delimiter", about: "the character between CSV cells, or the word tab; detected by default" },
  { name: "encoding", about: "the encoding of the CSV, such as windows-1252; overrides the charset" },
  {
    name: "quotes",
    about: "quotes enclose CSV cells, even where they could be text, as in TSV",
    type: "boolean",
  },
  { name: "no-quotes", about: "quotes in the CSV are ordinary text", type: "boolean" },
  { name: "null", about: "store CSV cells with this text as null, such as NA; may be repeated" },
  { name: "ragged", about: "accept CSV rows with fewer or more cells than the header", type: "boolean" },
  { name: "skip-line", about: "skip the CSV rows on these lines, such as 2 for a second header, or 1-3,9" },
  { name: "allow-duplicates", about: "of different records with the same key, keep the last", type: "boolean" },
  { name: "sorted", about: "order the map or set by key", type: "boolean" },
  { name: "allow-empty", about: "replace an object even if the body has no JSON value", type: "boolean" },
] as const;

const ACTIONS: Readonly<Record<string, Action>> = {
  pin: {
    about: "Keeps an object until it is unpinned or freed.",
    act: (store, name) => store.pin(parseTarget(refsOf(store), name)),
  },
  // Pass the unparsed string: one from `ref.export()` can say which pin to remove, and parsing would lose that.
  unpin: { about: "Removes a pin.", act: (store, name) => store.unpin(name) },
  touch: {
    about: "Marks an object as recently used, which delays its eviction.",
    act: (store, name) => store.touch(parseTarget(refsOf(store), name)),
  },
  evict: {
    about: "Evicts an object and its parts from memory: spills it to disk, or removes it if it has no pin or holder.",
    query: [{ name: "expect", about: "spill or remove: refuse if evicting would do the other" }],
    errors: { 400: "the object cannot be evicted", 412: `${UNMET}, or \`expect\` does not apply` },
    act(store, name, { query, context }) {
      const expected = query.get("expect") ?? undefined;
      if (expected !== undefined && expected !== "spill" && expected !== "remove")
        throw badRequest(`expect is ${JSON.stringify(expected)}: use spill or remove`);
      return context.housekeeping.evict(store.name, name, expected);
    },
  },
};

const OBJECTS_PATH = "/v1/stores/{store}/objects";

/** Routes for a single object, whose name is given in the path or in the query. */
function routesFor(path: string): ServerRoute[] {
  const named = path === OBJECTS_PATH ? [NAME] : [];
  return [
    { ...PUT, path, query: [...named, ...FLAGS] },
    {
      method: "DELETE",
      path,
      query: [
        ...named,
        { name: "entry", about: "remove only this entry, spelled as for a GET; repeat it for several entries" },
        { name: "pin", about: "with entry: as for a PUT" },
      ],
      headers: CONDITIONS,
      about: "Frees an object, or with `entry` removes entries of a map or set.",
      access: "write",
      answers: { 204: "freed or removed", 404: GET.answers[404], 412: UNMET },
      handle: remove,
    },
    ...Object.entries(ACTIONS).map(
      ([action, { about, errors, query = [], act }]): ServerRoute => ({
        method: "POST",
        path: `${path}/${action}`,
        query: [...named, ...query],
        headers: CONDITIONS,
        about,
        access: "write",
        answers: { 204: "done", 412: UNMET, ...errors },
        async handle(call) {
          const store = storeOf(call);
          await act(store, checkedTargetOf(call, store), call);
          call.response.writeHead(204).end();
        },
      }),
    ),
  ];
}

async function listOrRead(call: ServerCall): Promise<void> {
  if (call.query.has("name")) return await read(call);
  const store = storeOf(call).name;
  await sendListing(call, { store, list: String(call.query), of: "objects" });
}

export const OBJECT_ROUTES: readonly ServerRoute[] = [
  {
    method: "GET",
    path: OBJECTS_PATH,
    about: "Lists objects, a page at a time. With `name`, it returns that object.",
    access: "read",
    query: [
      { name: "prefix", about: "only names with this prefix" },
      { name: "search", about: "only objects and structures whose name or ref begins with this text" },
      {
        name: "internal",
        about: "false omits Plasmid's own bookkeeping objects, and those with `partOf`",
        type: "boolean",
      },
      ...PAGING,
      NAME,
      ENTRY,
      WAIT,
    ],
    headers: GET.headers,
    gives: FORM_TYPES,
    answers: { ...GET.answers, 200: "the objects, and the cursor of the next page" },
    handle: listOrRead,
  },
  // Must precede the `{name}` routes, so that "pin" in .../objects/pin?name=NAME is not taken for an object name.
  ...routesFor(OBJECTS_PATH),
  { ...GET, path: `${OBJECTS_PATH}/{name}`, query: [ENTRY, WAIT] },
  ...routesFor(`${OBJECTS_PATH}/{name}`),
];

import type { Release } from "../../base/async/weighted-semaphore.ts";
import { NotSealedError } from "../../base/errors.ts";
import { isTable } from "../../formats/arrow.ts";
import { isCollection } from "../../formats/collections.ts";
import { entryAt } from "../../formats/entry.ts";
import { bytesIn, type Pieces } from "../../formats/pieces.ts";
import { bufferBytes, LONG_MESSAGE, LONG_MESSAGE_BYTES, LongText } from "../../object/long-text.ts";
import { idText, isRef, localText, type ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { inspectorOf, maintenanceOf } from "../../store/access.ts";
import type { Lease } from "../../store/read/lease.ts";
import type { Store } from "../../store/store.ts";
import type { ServerCall } from "../context.ts";
import type { Converted } from "../converters/converter-messages.ts";
import { evaluatePreconditions, isConditional } from "../http/preconditions.ts";
import { type Body, bodyOf, isSentAsJson } from "../http/response-formats.ts";
import { isLarge, SMALL_BODY_BYTES, sendBytes } from "../http/send.ts";
import { REMOTE_OBJECT_TIMEOUT_MS } from "../timeouts.ts";
import { requestSignal } from "./call.ts";
import { convert, type JobCall, jobCallOf, leaseQuickly } from "./jobs.ts";
import { etagOf, lookUp, representationValidators } from "./object-tags.ts";

/** A GET of an object by its name or ref. */
interface Get {
  readonly call: ServerCall;
  readonly store: Store;
  readonly name: string;
  /** Releases the memory reserved for copying the body. Set only if the request had to wait for that memory. */
  readonly reserved: Release | undefined;
}

interface Leased {
  readonly ref: ObjectRef;
  readonly lease: Lease<unknown>;
}

interface MissingPart {
  /** The ref string of a part that is on another node. */
  readonly part: string;
}

/** Sends an object, or its entry for `?entry`, in the client's preferred format. Small objects are sent synchronously. */
export function sendObject(
  call: ServerCall,
  store: Store,
  name: string,
  reserved?: Release,
): Promise<void> | undefined {
  const get = { call, store, name, reserved };
  const sending = sendCached(get);
  if (sending !== undefined) return sending;
  const leased = leaseOf(store, name);
  return "part" in leased ? fetchPartsAndSend(get, leased) : sendLeased(get, leased);
}

function sendLeased(get: Get, leased: Leased): Promise<void> | undefined {
  const { call } = get;
  const fail = (error: unknown) => {
    leased.lease.finish();
    throw error;
  };
  let body: Body | Promise<Body>;
  try {
    const entry = entryAt(leased.lease.value, call.query.getAll("entry"), LONG_MESSAGE);
    if (isSlowToRender(entry, get, leased)) return sendRendered(get, leased);
    body = bodyOf(entry, call.request.headers.accept);
  } catch (error) {
    return fail(error);
  }
  return body instanceof Promise
    ? body.then(body => sendNewBody(get, leased, body), fail)
    : sendNewBody(get, leased, body);
}

/** The server converts a value itself if it has at most this many nested items. 16 characters count as one item. */
const MAX_IN_PROCESS_ITEMS = 50_000;
/** A value with this many bytes in arrays stays with the server, which can send them without copying. */
const MIN_UNCOPIED_BYTES = 2 ** 26;

/** Whether building the body could block the event loop. An item counts each time it occurs, as it does in JSON. */
function isSlowToRender(value: unknown, { call, store }: Get, { ref, lease }: Leased): boolean {
  if (value === LONG_MESSAGE || typeof value !== "object") return value === LONG_MESSAGE;
  const { accept } = call.request.headers;
  const bytes = bufferBytes(lease.buffers);
  const pending = [value as unknown];
  for (let left = MAX_IN_PROCESS_ITEMS; pending.length > 0;) {
    const item = pending.pop();
    if (typeof item === "string") left -= item.length / 16;
    else if (typeof item !== "object" || item === null || ArrayBuffer.isView(item) || item instanceof LongText)
      continue;
    else if (isTable(item)) {
      // The rows of even a small table can expand enormously.
      if (isSentAsJson(item, accept)) return true;
    } else if (isCollection(item)) {
      // Its bytes are sent as they are, unless the object contains others: parts must be merged, and refs need JSON.
      if (bytes < LONG_MESSAGE_BYTES) continue;
      if (isSentAsJson(item, accept) || inspectorOf(store).objectInfo(ref)?.references !== 0) return true;
    } else if (!isRef(item)) {
      const isIterable = Array.isArray(item) || item instanceof Map || item instanceof Set;
      for (const child of isIterable ? item : Object.entries(item).flat()) {
        if (--left < 0) break;
        pending.push(child);
      }
    }
    if (left < 0) return bytes < MIN_UNCOPIED_BYTES;
  }
  return false;
}

interface Rendered extends Omit<Body, "bytes"> {
  readonly etag: string;
}

/** Builds a body in a converter, and passes it to `send` while the object is leased. @throws (rejects) HttpError */
export async function render(
  { request, query, store, name }: JobCall,
  send: (result: Rendered, output: Pieces) => Promise<void>,
): Promise<void> {
  const ref = lookUp(store, name);
  using lease = store.lease(ref);
  const body = await bodyOf(entryAt(lease.value, query.getAll("entry")), request.headers.accept);
  const { bytes, ...rest } = body;
  const etag = etagOf(ref, body, lease.buffers, query.getAll("entry"));
  await send({ ...rest, etag }, bytes instanceof Uint8Array ? [bytes] : bytes);
}

/** Has a converter build the body, once for all concurrent requests. Releases the lease. */
async function sendRendered(get: Get, leased: Leased): Promise<void> {
  const { call, store, name } = get;
  const { rendering } = call.context.bodies;
  const key = keyOf(call, store, leased.ref);
  const start = () =>
    convert(call, jobCallOf(call, store, localText(leased.ref)), "render", undefined, true).finally(() =>
      rendering.delete(key),
    );
  let converted: Converted;
  try {
    converted = await rendering.getOrInsertComputed(key, start);
  } catch (error) {
    leased.lease.finish();
    // A lease without views does not keep an object whose name was rebound meanwhile.
    if (store.contains(leased.ref) || lookUp(store, name).equals(leased.ref)) throw error;
    return await sendObject(call, store, name, get.reserved);
  }
  const { etag, ...body } = converted.result as Rendered;
  await sendNewBody(get, leased, { ...body, bytes: converted.output }, etag);
}

/** Sends a newly built body and releases its lease. */
function sendNewBody(get: Get, { ref, lease }: Leased, body: Body, knownTag?: string): Promise<void> | undefined {
  const { call, store, reserved } = get;
  const { bodies } = call.context;
  let hasViews = false;
  try {
    const etag = knownTag ?? etagOf(ref, body, lease.buffers, call.query.getAll("entry"));
    const pieces = body.bytes instanceof Uint8Array ? [body.bytes] : body.bytes;
    if (bytesIn(pieces) > SMALL_BODY_BYTES) bodies.cacheTag(keyOf(call, store, ref), etag);
    if (sendNotModified(call, ref, etag)) return undefined;
    if (!isLarge(call.request, body.bytes, etag)) return sendBody(call, body, etag);
    // Another request may have got the same bytes from a converter.
    const sharing = bodies.shared.get(keyOf(call, store, ref));
    if (sharing?.body.bytes === body.bytes) return sharing.use(() => sendBody(call, body, etag));
    const leasedBuffers = new Set<ArrayBufferLike>(lease.buffers);
    const copies = pieces.filter(({ buffer }) => !leasedBuffers.has(buffer));
    // If the object is only on disk, its bytes were read into process memory, so count the whole body as copied.
    const copied = bytesIn(inspectorOf(store).objectInfo(ref)?.state === "spilled" ? pieces : copies);
    // Small copies, such as a .npy header, don't count against the memory for responses.
    const bytes = copied > SMALL_BODY_BYTES ? copied : 0;
    const release = reserved === undefined ? bodies.copies.tryTake(bytes) : bodies.copies.exchange(reserved, bytes);
    if (release === undefined) return sendLater(get, bytes);
    // If the body has views into the store, keep the lease until all responses that share it have closed. Otherwise the
    // lease can be released now.
    hasViews = copies.length < pieces.length;
    const shared = bodies.share(keyOf(call, store, ref), body, etag, () => {
      release();
      if (hasViews) lease.finish();
    });
    return shared.use(() => sendBody(call, body, etag));
  } finally {
    if (!hasViews) lease.finish();
  }
}

/** Waits until `bytes` of the memory for responses are free, then sends the object. Holds no body or lease meanwhile. */
async function sendLater({ call, store, name }: Get, bytes: number): Promise<void> {
  const reserved = await call.context.bodies.copies.take(bytes, requestSignal(call));
  try {
    await sendObject(call, store, name, reserved);
  } finally {
    reserved();
  }
}

/** Fetches the parts that a full store has dropped, starting with `missing`, and then sends the object. */
async function fetchPartsAndSend(get: Get, missing: MissingPart): Promise<void> {
  const { call, store, name } = get;
  const deadline = now() + REMOTE_OBJECT_TIMEOUT_MS;
  let leased: Leased | MissingPart = missing;
  for (; "part" in leased; leased = leaseOf(store, name)) {
    using part = store.parse(leased.part);
    await store.get(part, { timeout: Math.max(0, deadline - now()), signal: requestSignal(call) });
  }
  await sendLeased(get, leased);
}

/** Leases the object, retrying if its name is rebound concurrently. */
function leaseOf(store: Store, text: string): Leased | MissingPart {
  const ref = lookUp(store, text);
  try {
    return { ref, lease: leaseQuickly(store, ref) };
  } catch (error) {
    if (error instanceof NotSealedError && store.contains(ref)) return { part: error.object! };
    if (lookUp(store, text).equals(ref)) throw error;
    return leaseOf(store, text);
  }
}

/** Returns the key under which a response body is shared. Responses with the same key have the same body. */
function keyOf({ request, query }: ServerCall, store: Store, ref: ObjectRef): string {
  return `${store.name}/${idText(ref)}/${JSON.stringify(query.getAll("entry"))}/${request.headers.accept ?? "*/*"}`;
}

/** Sends 304 if the client's copy is current, and returns whether it did. @throws HttpError if If-Match fails */
function sendNotModified({ request, response }: ServerCall, ref: ObjectRef, etag: string): boolean {
  if (!isConditional(request)) return false;
  const validators = representationValidators(ref, etag, request.headers.range !== undefined);
  if (!evaluatePreconditions(request, validators)) return false;
  response.writeHead(304, { etag, vary: "accept" }).end();
  return true;
}

function sendBody({ request, response, context }: ServerCall, { type, bytes }: Body, etag: string) {
  return sendBytes(request, response, bytes, { "content-type": type, etag }, context.stalls);
}

/**
 * Tries to respond without decoding the object: with a 304, or with the body of a response in progress. Returns
 * undefined if neither is possible.
 */
function sendCached({ call, store, name, reserved }: Get): Promise<void> | undefined {
  const { bodies } = call.context;
  if (bodies.shared.size === 0 && !(bodies.tags.size > 0 && isConditional(call.request))) return undefined;
  const ref = lookUp(store, name);
  const key = keyOf(call, store, ref);
  const shared = bodies.shared.get(key);
  const etag = shared?.etag ?? bodies.tags.get(key);
  // Once an object is freed, only responses already in progress may use its body.
  if (etag === undefined || !maintenanceOf(store).touch(ref)) return undefined;
  if (sendNotModified(call, ref, etag)) return Promise.resolve();
  if (shared === undefined) return undefined;
  reserved?.();
  return shared.use(body => sendBody(call, body, etag));
}

import type { Release } from "../../base/budget.ts";
import { now } from "../../base/clock.ts";
import { NotSealedError } from "../../base/errors.ts";
import { entryAt } from "../../formats/entry.ts";
import { bytesIn } from "../../formats/pieces.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import { inspectorOf, maintenanceOf, valuesOf } from "../../store/access.ts";
import type { Lease } from "../../store/read/lease.ts";
import type { Store } from "../../store/store.ts";
import type { ServerCall } from "../context.ts";
import { evaluatePreconditions, isConditional } from "../http/preconditions.ts";
import { entryKeys } from "../http/query.ts";
import { type Body, bodyOf } from "../http/response-formats.ts";
import { isLarge, SMALL_BODY_BYTES, sendBytes } from "../http/send.ts";
import { REMOTE_OBJECT_TIMEOUT_MS } from "../timeouts.ts";
import { requestSignal } from "./call.ts";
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
    body = bodyOf(entryAt(leased.lease.value, entryKeys(call.query)), call.request.headers.accept);
  } catch (error) {
    return fail(error);
  }
  return body instanceof Promise
    ? body.then(body => sendNewBody(get, leased, body), fail)
    : sendNewBody(get, leased, body);
}

/** Sends a newly built body and releases its lease. */
function sendNewBody(get: Get, { ref, lease }: Leased, body: Body): Promise<void> | undefined {
  const { call, store, reserved } = get;
  const { bodies } = call.context;
  let hasViews = false;
  try {
    const etag = etagOf(ref, body, lease.buffers, entryKeys(call.query));
    const pieces = body.bytes instanceof Uint8Array ? [body.bytes] : body.bytes;
    if (bytesIn(pieces) > SMALL_BODY_BYTES) bodies.cacheTag(keyOf(call, store, ref), etag);
    if (sendNotModified(call, ref, etag)) return undefined;
    if (!isLarge(call.request, body.bytes, etag)) return sendBody(call, body, etag);
    const leasedBuffers = new Set<ArrayBufferLike>(lease.buffers);
    const copies = pieces.filter(({ buffer }) => !leasedBuffers.has(buffer));
    // If the object is only on disk, its bytes were read into process memory, so count the whole body as copied.
    const copied = bytesIn(inspectorOf(store).objectInfo(ref)?.state === "spilled" ? pieces : copies);
    // Small copies, such as a .npy header, don't count against the memory budget for responses.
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

/** Waits until `bytes` of the memory budget are free, then sends the object. Holds no body or lease meanwhile. */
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
    await store.get(part, { timeoutMs: Math.max(0, deadline - now()), signal: requestSignal(call) });
  }
  await sendLeased(get, leased);
}

/** Leases the object, retrying if its name is rebound concurrently. */
function leaseOf(store: Store, text: string): Leased | MissingPart {
  const ref = lookUp(store, text);
  try {
    return { ref, lease: valuesOf(store).codec.withLongTexts(() => store.lease(ref)) };
  } catch (error) {
    if (error instanceof NotSealedError && store.contains(ref)) return { part: error.object! };
    if (lookUp(store, text).equals(ref)) throw error;
    return leaseOf(store, text);
  }
}

/** Returns the key under which a response body is shared. Responses with the same key have the same body. */
function keyOf({ request, query }: ServerCall, store: Store, ref: ObjectRef): string {
  return `${store.name}/${idText(ref)}/${JSON.stringify(entryKeys(query))}/${request.headers.accept ?? "*/*"}`;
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

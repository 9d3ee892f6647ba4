import { bytesIn } from "../../forms/pieces.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import type { Lease } from "../../store/read/lease.ts";
import type { Store } from "../../store/store.ts";
import type { Release } from "../budget.ts";
import type { ServerContext } from "../context.ts";
import { type Body, bodyOf } from "../http/forms.ts";
import type { Call } from "../http/router.ts";
import { isLong, SMALL, sendBytes } from "../http/send.ts";
import { endOf } from "./end-of.ts";
import { checkMatch, etagOf, hasTag, lookUp } from "./object-tags.ts";

type ObjectCall = Call<ServerContext>;

/** A GET of an object by its name or ref. */
interface Get {
  readonly call: ObjectCall;
  readonly store: Store;
  readonly name: string;
  /** The share of the copies for which the request has waited. */
  readonly reserved: Release | undefined;
}

interface Leased {
  readonly ref: ObjectRef;
  readonly etag: string;
  readonly lease: Lease<unknown>;
}

/** Sends an object in the form that the client prefers. A small one needs no promise. */
export function sendObject(
  call: ObjectCall,
  store: Store,
  name: string,
  reserved?: Release,
): Promise<void> | undefined {
  const get = { call, store, name, reserved };
  const sending = sendShared(get);
  if (sending !== undefined) return sending;
  const leased = leaseOf(store, name);
  const { ref, etag, lease } = leased;
  const fail = (error: unknown) => {
    lease.finish();
    throw error;
  };
  let body: Body | Promise<Body> | undefined;
  try {
    if (!answerUnchanged(call, ref, etag)) body = bodyOf(lease.value, call.request.headers.accept);
  } catch (error) {
    fail(error);
  }
  if (body instanceof Promise) return body.then(body => sendMade(get, leased, body), fail);
  if (body !== undefined) return sendMade(get, leased, body);
  lease.finish();
  return undefined;
}

/** Sends a new body, and ends its lease. */
function sendMade(get: Get, { ref, etag, lease }: Leased, body: Body): Promise<void> | undefined {
  const { call, store, reserved } = get;
  const { bodies } = call.context;
  let hasViews = false;
  try {
    if (!isLong(call.request, body.bytes, etag)) return sendBody(call, body, etag);
    const pieces = body.bytes instanceof Uint8Array ? [body.bytes] : body.bytes;
    const leasedBuffers = new Set<ArrayBufferLike>(lease.buffers);
    const copies = pieces.filter(({ buffer }) => !leasedBuffers.has(buffer));
    // An object that is still on disk was read into the memory of this process.
    const copied = bytesIn(store.server.objectInfo(ref)?.state === "spilled" ? pieces : copies);
    // The header of a .npy file is no reason to wait.
    const bytes = copied > SMALL ? copied : 0;
    const release = reserved === undefined ? bodies.copies.tryTake(bytes) : bodies.copies.exchange(reserved, bytes);
    if (release === undefined) return sendLater(get, bytes);
    // Views stay in place until the responses have closed: the system may send them late. A copy needs no decoded value beside it.
    hasViews = copies.length < pieces.length;
    const shared = bodies.share(keyOf(call, store, ref), body, () => {
      release();
      if (hasViews) lease.finish();
    });
    return shared.use(() => sendBody(call, body, etag));
  } finally {
    if (!hasViews) lease.finish();
  }
}

/** Waits for memory without a body or a lease, and then begins again. */
async function sendLater({ call, store, name }: Get, bytes: number): Promise<void> {
  const reserved = await call.context.bodies.copies.take(bytes, endOf(call));
  try {
    await sendObject(call, store, name, reserved);
  } finally {
    reserved();
  }
}

/** Leases the object, or the next one if the name is bound again meanwhile. */
function leaseOf(store: Store, text: string): Leased {
  const ref = lookUp(store, text);
  try {
    return { ref, etag: etagOf(ref), lease: store.server.keepingTexts(() => store.lease(ref)) };
  } catch (error) {
    if (lookUp(store, text).equals(ref)) throw error;
    return leaseOf(store, text);
  }
}

/** Responses with the same key have the same body. */
function keyOf({ request }: ObjectCall, store: Store, ref: ObjectRef): string {
  return `${store.name}/${idText(ref)}/${request.headers.accept ?? "*/*"}`;
}

/** Answers with 304 if the client has the object, and returns whether it did. @throws HttpError if the client wants another one */
function answerUnchanged(call: ObjectCall, ref: ObjectRef, etag: string): boolean {
  checkMatch(call, ref);
  const known = call.request.headers["if-none-match"];
  if (known === undefined || !hasTag(known, etag)) return false;
  call.response.writeHead(304, { etag, vary: "accept" }).end();
  return true;
}

function sendBody({ request, response, context }: ObjectCall, { type, bytes }: Body, etag: string) {
  return sendBytes(request, response, bytes, { "content-type": type, etag }, context.stalls);
}

/** Sends the body that another response is sending. Returns undefined if there is none. */
function sendShared({ call, store, name, reserved }: Get): Promise<void> | undefined {
  const { bodies } = call.context;
  if (bodies.isEmpty) return undefined;
  const ref = lookUp(store, name);
  const shared = bodies.find(keyOf(call, store, ref));
  // The body of a freed object is only for the responses that have begun.
  if (shared === undefined || !store.contains(ref)) return undefined;
  reserved?.();
  store.touch(ref);
  const etag = etagOf(ref);
  return shared.use(body => (answerUnchanged(call, ref, etag) ? undefined : sendBody(call, body, etag)));
}

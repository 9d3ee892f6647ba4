import type { Release } from "../../base/budget.ts";
import { bytesIn } from "../../forms/pieces.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import type { Lease } from "../../store/read/lease.ts";
import type { Store } from "../../store/store.ts";
import type { ServerContext } from "../context.ts";
import { type Body, bodyOf } from "../http/forms.ts";
import { evaluatePreconditions, isConditional } from "../http/preconditions.ts";
import type { Call } from "../http/router.ts";
import { isLong, SMALL, sendBytes } from "../http/send.ts";
import { endOf } from "./call.ts";
import { etagOf, lookUp, representationValidators } from "./object-tags.ts";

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
  const sending = sendKnown(get);
  if (sending !== undefined) return sending;
  const leased = leaseOf(store, name);
  const fail = (error: unknown) => {
    leased.lease.finish();
    throw error;
  };
  let body: Body | Promise<Body>;
  try {
    body = bodyOf(leased.lease.value, call.request.headers.accept);
  } catch (error) {
    return fail(error);
  }
  return body instanceof Promise ? body.then(body => sendMade(get, leased, body), fail) : sendMade(get, leased, body);
}

/** Sends a new body, and ends its lease. */
function sendMade(get: Get, { ref, lease }: Leased, body: Body): Promise<void> | undefined {
  const { call, store, reserved } = get;
  const { bodies } = call.context;
  let hasViews = false;
  try {
    const etag = etagOf(ref, body, lease.buffers);
    const pieces = body.bytes instanceof Uint8Array ? [body.bytes] : body.bytes;
    if (bytesIn(pieces) > SMALL) bodies.noteTag(keyOf(call, store, ref), etag);
    if (answerUnchanged(call, ref, etag)) return undefined;
    if (!isLong(call.request, body.bytes, etag)) return sendBody(call, body, etag);
    const leasedBuffers = new Set<ArrayBufferLike>(lease.buffers);
    const copies = pieces.filter(({ buffer }) => !leasedBuffers.has(buffer));
    // An object that is still on disk was read into the memory of this process.
    const copied = bytesIn(store.internals.server.objectInfo(ref)?.state === "spilled" ? pieces : copies);
    // The header of a .npy file is no reason to wait.
    const bytes = copied > SMALL ? copied : 0;
    const release = reserved === undefined ? bodies.copies.tryTake(bytes) : bodies.copies.exchange(reserved, bytes);
    if (release === undefined) return sendLater(get, bytes);
    // Views stay in place until the responses have closed: the system may send them late. A copy needs no decoded value beside it.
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
    return { ref, lease: store.internals.server.keepingTexts(() => store.lease(ref)) };
  } catch (error) {
    if (lookUp(store, text).equals(ref)) throw error;
    return leaseOf(store, text);
  }
}

/** Responses with the same key have the same body. */
function keyOf({ request }: ObjectCall, store: Store, ref: ObjectRef): string {
  return `${store.name}/${idText(ref)}/${request.headers.accept ?? "*/*"}`;
}

/** Answers with 304 if the client has the representation, and returns whether it did. @throws HttpError if the client wants another one */
function answerUnchanged({ request, response }: ObjectCall, ref: ObjectRef, etag: string): boolean {
  if (!isConditional(request)) return false;
  const validators = representationValidators(ref, etag, request.headers.range !== undefined);
  if (!evaluatePreconditions(request, validators)) return false;
  response.writeHead(304, { etag, vary: "accept" }).end();
  return true;
}

function sendBody({ request, response, context }: ObjectCall, { type, bytes }: Body, etag: string) {
  return sendBytes(request, response, bytes, { "content-type": type, etag }, context.stalls);
}

/** Answers without decoding the object: with 304, or with the body that another response is sending. Returns undefined if it cannot. */
function sendKnown({ call, store, name, reserved }: Get): Promise<void> | undefined {
  const { bodies } = call.context;
  if (bodies.isEmpty && !(bodies.hasTags && isConditional(call.request))) return undefined;
  const ref = lookUp(store, name);
  const key = keyOf(call, store, ref);
  const shared = bodies.find(key);
  const etag = shared?.etag ?? bodies.findTag(key);
  // The body of a freed object is only for the responses that have begun.
  if (etag === undefined || !store.contains(ref)) return undefined;
  store.touch(ref);
  if (answerUnchanged(call, ref, etag)) return Promise.resolve();
  if (shared === undefined) return undefined;
  reserved?.();
  return shared.use(body => sendBody(call, body, etag));
}

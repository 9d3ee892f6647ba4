import { fromArrow, StoredStream } from "../../forms/arrow.ts";
import { BUFFER_THRESHOLD } from "../../object/object-codec.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { PutOptions } from "../../store/options.ts";
import type { Store } from "../../store/store.ts";
import type { Release } from "../budget.ts";
import type { ServerContext } from "../context.ts";
import { checkArrayBytes, copyPart, eachPart, lengthOf, readBody } from "../http/body.ts";
import { ARROW, asBodyOf, NPY, OCTETS, parseBody, typeOf } from "../http/forms.ts";
import { HttpError } from "../http/http-error.ts";
import type { Call } from "../http/router.ts";
import { allocateAround } from "./allocate-around.ts";
import { endOf, goneOf } from "./end-of.ts";
import { putNpy } from "./put-npy.ts";

/** So long a long body waits for the end of others. */
const TURN_MS = 30_000;

type PutCall = Call<ServerContext>;

/** Makes an object of a request's body. A binary body of a known length goes straight into the object. @throws HttpError */
export function putBody(call: PutCall, store: Store, options: PutOptions): Promise<ObjectRef> {
  const type = typeOf(call.request);
  const length = lengthOf(call.request) ?? 0;
  if (type === OCTETS && length > 0) return putOctets(call, store, length, options);
  if (type === NPY && length > 0) return putNpy(call, store, length, options);
  // A smaller table has no buffers out of band.
  if (type === ARROW && length >= BUFFER_THRESHOLD) return putArrow(call, store, length, options);
  return putWhole(call, store, options);
}

async function putWhole(call: PutCall, store: Store, options: PutOptions): Promise<ObjectRef> {
  const { request, context } = call;
  const { maxBody } = context.settings;
  let release: Release | undefined;
  try {
    const body = await readBody(request, maxBody, context.stalls, async () => {
      release = await shareOf(call, lengthOf(request) ?? maxBody);
    });
    return await store.putAsync(parseBody(request, body), options);
  } finally {
    release?.();
  }
}

function shareOf(call: PutCall, bytes: number): Promise<Release> {
  const signal = AbortSignal.any([goneOf(call), AbortSignal.timeout(TURN_MS)]);
  return call.context.bodies.reads.take(bytes, signal).catch(() => {
    throw new HttpError(503, "ERR_PLASMID_BUSY", "other long bodies take all memory for them: send it again later");
  });
}

async function putOctets(call: PutCall, store: Store, length: number, options: PutOptions): Promise<ObjectRef> {
  checkArrayBytes(length);
  using draft = await store.writer.allocateBytes(length, options, () => ({ signal: endOf(call) }));
  await copyBody(call, draft.ownView);
  return draft.seal();
}

/** The object keeps the stream as it is, because its batches are not known before its end. */
async function putArrow(call: PutCall, store: Store, length: number, options: PutOptions): Promise<ObjectRef> {
  checkArrayBytes(length);
  using draft = await allocateAround(call, store, length, options, buffer => new StoredStream(new Uint8Array(buffer)));
  await copyBody(call, draft.ownView);
  asBodyOf(ARROW, () => fromArrow(draft.ownView));
  return draft.seal();
}

function copyBody({ request, context }: PutCall, to: Uint8Array): Promise<void> {
  let at = 0;
  return eachPart(request, context.stalls, part => {
    at = copyPart(part, to, at);
  });
}

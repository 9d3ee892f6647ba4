import type { ObjectRef } from "../../object/ref.ts";
import { valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { CONDITION, type ConditionalPutOptions } from "../../store/write/put-condition.ts";
import type { ServerCall } from "../context.ts";
import { checkArrayBytes, lengthOf } from "../http/body.ts";
import { ARROW, ARROW_FILE, NPY, OCTETS, parseBody, typeOf } from "../http/forms.ts";
import { requestSignal } from "./call.ts";
import { putArrow } from "./put-arrow.ts";
import { putNpy } from "./put-npy.ts";
import { copyBody, withWholeBody } from "./read-body.ts";

/** Stores a request body as an object. Binary bodies of known length stream directly into it. @throws HttpError */
export function putBody(call: ServerCall, store: Store, options: ConditionalPutOptions): Promise<ObjectRef> {
  const type = typeOf(call.request);
  const length = lengthOf(call.request) ?? 0;
  if (type === OCTETS && length > 0) return putOctets(call, store, length, options);
  if (type === NPY && length > 0) return putNpy(call, store, length, options);
  if (type === ARROW || type === ARROW_FILE) return putArrow(call, store, length, options);
  return withWholeBody(call, body => store.putAsync(parseBody(call.request, body), options));
}

async function putOctets(
  call: ServerCall,
  store: Store,
  length: number,
  options: ConditionalPutOptions,
): Promise<ObjectRef> {
  checkArrayBytes(length);
  using draft = await valuesOf(store).drafts.allocateBytes(length, options, () => ({ signal: requestSignal(call) }));
  draft.condition = options[CONDITION];
  await copyBody(call, draft.ownView);
  return draft.seal();
}

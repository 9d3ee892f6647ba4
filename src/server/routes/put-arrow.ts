import { fromArrow, StoredStream } from "../../forms/arrow.ts";
import { BUFFER_THRESHOLD } from "../../object/object-codec.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { PutOptions } from "../../store/options.ts";
import type { Store } from "../../store/store.ts";
import type { ServerContext } from "../context.ts";
import { checkArrayBytes } from "../http/body.ts";
import { asBodyOf, typeOf } from "../http/forms.ts";
import type { Call } from "../http/router.ts";
import { allocateAround } from "./allocate-around.ts";
import { copyBody, withWholeBody } from "./read-body.ts";

/** Stores the table in a body that is an IPC stream or file. `length` is 0 if it is unknown. @throws HttpError */
export async function putArrow(
  call: Call<ServerContext>,
  store: Store,
  length: number,
  options: PutOptions,
): Promise<ObjectRef> {
  const parse = (body: Uint8Array) => asBodyOf(typeOf(call.request), body, () => fromArrow(body));
  // A smaller table has no buffers out of band.
  if (length < BUFFER_THRESHOLD) return await withWholeBody(call, body => store.putAsync(parse(body), options));
  checkArrayBytes(length);
  // The object keeps the stream as it is, because its batches are not known before its end.
  using draft = await allocateAround(call, store, length, options, buffer => new StoredStream(new Uint8Array(buffer)));
  await copyBody(call, draft.ownView);
  parse(draft.ownView);
  return draft.seal();
}

import { sizeText } from "../../base/size-text.ts";
import { type ArrowInput, openArrow, StoredStream } from "../../forms/arrow.ts";
import { BUFFER_THRESHOLD } from "../../object/object-codec.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { PutOptions } from "../../store/options.ts";
import type { Store } from "../../store/store.ts";
import type { ServerContext } from "../context.ts";
import { checkArrayBytes } from "../http/body.ts";
import { asBodyOf, typeOf } from "../http/forms.ts";
import { HttpError } from "../http/http-error.ts";
import type { Call } from "../http/router.ts";
import { allocateAround } from "./allocate-around.ts";
import { copyBody, shareOf, withWholeBody } from "./read-body.ts";

type PutCall = Call<ServerContext>;

/** Stores the table in a body that is an IPC stream or file. `length` is 0 if it is unknown. @throws HttpError */
export async function putArrow(call: PutCall, store: Store, length: number, options: PutOptions): Promise<ObjectRef> {
  // A smaller table has no buffers out of band.
  if (length < BUFFER_THRESHOLD) {
    return await withWholeBody(call, async (body, resize) => {
      const input = open(call, body);
      if (input.convertedBytes !== undefined) await resize(memoryFor(call, body, input.convertedBytes));
      return await store.putAsync(input.read(), options);
    });
  }
  checkArrayBytes(length);
  // The object keeps the stream as it is, because its batches are not known before its end.
  using draft = await allocateAround(call, store, length, options, buffer => new StoredStream(new Uint8Array(buffer)));
  await copyBody(call, draft.ownView);
  const { convertedBytes, read } = open(call, draft.ownView);
  if (convertedBytes === undefined) {
    read();
    return draft.seal();
  }
  // Readers use the columns in place, so a compressed or big-endian body is stored as its table. The draft gives up its name and space first.
  const release = await shareOf(call, memoryFor(call, draft.ownView, convertedBytes));
  try {
    const body = draft.ownView.slice();
    draft[Symbol.dispose]();
    return await store.putAsync(open(call, body).read(), options);
  } finally {
    release();
  }
}

/** `openArrow`, with failures as HttpErrors. */
function open({ request }: PutCall, body: Uint8Array): ArrowInput {
  const type = typeOf(request);
  const { convertedBytes, read } = asBodyOf(type, body, () => openArrow(body));
  return { convertedBytes, read: () => asBodyOf(type, body, read) };
}

/** The bytes that converting a body needs outside of the store. @throws HttpError if it exceeds `max-body` in either form */
function memoryFor({ context }: PutCall, body: Uint8Array, convertedBytes: number): number {
  const { maxBody } = context.settings;
  const larger = Math.max(body.length, convertedBytes);
  if (larger <= maxBody) return body.length + convertedBytes;
  throw new HttpError(
    413,
    "ERR_PLASMID_BODY",
    `the Arrow body must be converted and has ${sizeText(larger)}, more than ${sizeText(maxBody)}: see --max-body, or send it uncompressed and little-endian, with a Content-Length`,
  );
}

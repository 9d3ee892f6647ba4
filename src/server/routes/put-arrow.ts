import { formatBytes } from "../../base/size-text.ts";
import { type ArrowInput, openArrow, StoredStream } from "../../formats/arrow.ts";
import { BUFFER_THRESHOLD } from "../../object/object-codec.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { PutOptions } from "../../store/options.ts";
import type { Store } from "../../store/store.ts";
import type { ServerCall } from "../context.ts";
import { checkArrayBytes } from "../http/body.ts";
import { asBodyOf, typeOf } from "../http/forms.ts";
import { HttpError } from "../http/http-error.ts";
import { allocateAround, copyBody, reserveBodyMemory, withWholeBody } from "./read-body.ts";

/** Stores a table from an Arrow IPC stream or file. `length` is 0 if unknown. @throws HttpError */
export async function putArrow(
  call: ServerCall,
  store: Store,
  length: number,
  options: PutOptions,
): Promise<ObjectRef> {
  // Read a small body into memory. Small tables are encoded inline, without a separate buffer to stream the body into.
  if (length < BUFFER_THRESHOLD) {
    return await withWholeBody(call, async (body, resize) => {
      const input = open(call, body);
      if (input.convertedBytes !== undefined) await resize(memoryFor(call, body, input.convertedBytes));
      return await store.putAsync(input.read(), options);
    });
  }
  checkArrayBytes(length);
  // Copy the body into the store unparsed, because the table's layout is unknown until the whole body has arrived.
  using draft = await allocateAround(call, store, length, options, buffer => new StoredStream(new Uint8Array(buffer)));
  await copyBody(call, draft.ownView);
  const { convertedBytes, read } = open(call, draft.ownView);
  if (convertedBytes === undefined) {
    read();
    return draft.seal();
  }
  // Readers use the columns in place, so a compressed or big-endian body must be converted. Dispose of the draft first,
  // to release its name and space.
  const release = await reserveBodyMemory(call, memoryFor(call, draft.ownView, convertedBytes));
  try {
    const body = draft.ownView.slice();
    draft[Symbol.dispose]();
    return await store.putAsync(open(call, body).read(), options);
  } finally {
    release();
  }
}

/** Like `openArrow`, but throws HttpError. */
function open({ request }: ServerCall, body: Uint8Array): ArrowInput {
  const type = typeOf(request);
  const { convertedBytes, read } = asBodyOf(type, body, () => openArrow(body));
  return { convertedBytes, read: () => asBodyOf(type, body, read) };
}

/** Process memory needed to convert a body. @throws HttpError if it exceeds `max-body` before or after conversion */
function memoryFor({ context }: ServerCall, body: Uint8Array, convertedBytes: number): number {
  const { maxBody } = context.settings;
  const larger = Math.max(body.length, convertedBytes);
  if (larger <= maxBody) return body.length + convertedBytes;
  throw new HttpError(
    413,
    "ERR_PLASMID_BODY",
    `the Arrow body must be converted and has ${formatBytes(larger)}, more than ${formatBytes(maxBody)}: see --max-body, or send it uncompressed and little-endian, with a Content-Length`,
  );
}

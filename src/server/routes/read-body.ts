import type { Release } from "../../base/budget.ts";
import { timeoutSignal } from "../../base/clock.ts";
import { Encoder } from "../../codec/index.ts";
import { placeholderBuffer } from "../../runtime/ffi.ts";
import { valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { Draft } from "../../store/write/draft.ts";
import { CONDITION, type ConditionalPutOptions } from "../../store/write/put-condition.ts";
import type { ServerCall } from "../context.ts";
import { copyChunk, forEachChunk, lengthOf, readBody } from "../http/body.ts";
import { HttpError } from "../http/http-error.ts";
import { BODY_BUDGET_TIMEOUT_MS } from "../timeouts.ts";
import { disconnectSignal, requestSignal } from "./call.ts";

/**
 * Buffers a body of up to `max-body` bytes and passes it to `use`. A large body counts against the memory budget until
 * `use` settles. `use` can call `resize` to reserve a different amount, waiting if necessary.
 * @throws HttpError
 */
export async function withWholeBody<T>(
  call: ServerCall,
  use: (body: Uint8Array, resize: (bytes: number) => Promise<void>) => Promise<T>,
): Promise<T> {
  const { request, context } = call;
  const { maxBody } = context.settings;
  let release: Release | undefined;
  const resize = async (bytes: number) => {
    release?.();
    release = await reserveBodyMemory(call, bytes);
  };
  try {
    const body = await readBody(request, maxBody, context.stalls, () => resize(lengthOf(request) ?? maxBody));
    return await use(body, resize);
  } finally {
    release?.();
  }
}

/** Waits to reserve `bytes` of the budget for request bodies. @throws HttpError */
export function reserveBodyMemory(call: ServerCall, bytes: number): Promise<Release> {
  const signal = AbortSignal.any([disconnectSignal(call), timeoutSignal(BODY_BUDGET_TIMEOUT_MS)]);
  return call.context.bodies.reads.take(bytes, signal).catch(() => {
    throw new HttpError(503, "ERR_PLASMID_BUSY", "too many large uploads are in progress: retry later");
  });
}

/** Copies a body into an array sized to its Content-Length. @throws HttpError */
export function copyBody({ request, context }: ServerCall, to: Uint8Array): Promise<void> {
  let at = 0;
  return forEachChunk(request, context.stalls, chunk => {
    at = copyChunk(chunk, to, at);
  });
}

/**
 * Allocates a draft (an unsealed object) for a value that wraps one buffer, which the caller fills from the request
 * body. `around` builds the value from a placeholder buffer, and must not read the placeholder's contents.
 */
export function allocateAround(
  call: ServerCall,
  store: Store,
  bytes: number,
  options: ConditionalPutOptions,
  around: (buffer: ArrayBuffer) => unknown,
): Promise<Draft<Uint8Array<ArrayBuffer>>> {
  const placeholder = placeholderBuffer(bytes);
  try {
    const inband = new Encoder({ bufferThreshold: 1 }).encode(around(placeholder));
    const message = { inband, buffers: [bytes], references: [] };
    return valuesOf(store)
      .drafts.allocateMessageAsync(message, options, () => ({ signal: requestSignal(call) }))
      .then(draft => Object.assign(draft, { condition: options[CONDITION] }));
  } finally {
    placeholder.transfer(0);
  }
}

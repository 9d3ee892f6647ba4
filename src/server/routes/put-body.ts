import type { Release } from "../../base/budget.ts";
import { timeoutSignal } from "../../base/clock.ts";
import { formatBytes } from "../../base/size-text.ts";
import { Encoder } from "../../codec/index.ts";
import { type ArrowInput, openArrow, StoredStream } from "../../formats/arrow.ts";
import { BUFFER_THRESHOLD } from "../../object/object-codec.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { placeholderBuffer } from "../../runtime/ffi.ts";
import { valuesOf } from "../../store/access.ts";
import type { PutOptions } from "../../store/options.ts";
import type { Store } from "../../store/store.ts";
import type { Draft } from "../../store/write/draft.ts";
import { CONDITION, type ConditionalPutOptions } from "../../store/write/put-condition.ts";
import { NPY_PREFIX_BYTES, type NpyLayout, npyHeaderEnd, npyLayout, tensorOf } from "../../tensor/npy.ts";
import type { Tensor } from "../../tensor/tensor.ts";
import type { ServerCall } from "../context.ts";
import { checkArrayBytes, copyChunk, forEachChunk, lengthOf, readBody } from "../http/body.ts";
import { badBody, HttpError } from "../http/http-error.ts";
import { ARROW, ARROW_FILE, asBodyOf, NPY, OCTETS, parseBody, typeOf } from "../http/response-formats.ts";
import { BODY_BUDGET_TIMEOUT_MS } from "../timeouts.ts";
import { disconnectSignal, requestSignal } from "./call.ts";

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
function reserveBodyMemory(call: ServerCall, bytes: number): Promise<Release> {
  const signal = AbortSignal.any([disconnectSignal(call), timeoutSignal(BODY_BUDGET_TIMEOUT_MS)]);
  return call.context.bodies.reads.take(bytes, signal).catch(() => {
    throw new HttpError(503, "ERR_PLASMID_BUSY", "too many large uploads are in progress: retry later");
  });
}

/** Copies a body into an array sized to its Content-Length. @throws HttpError */
function copyBody({ request, context }: ServerCall, to: Uint8Array): Promise<void> {
  let at = 0;
  return forEachChunk(request, context.stalls, chunk => {
    at = copyChunk(chunk, to, at);
  });
}

/**
 * Allocates a draft (an unsealed object) for a value that wraps one buffer, which the caller fills from the request
 * body. `around` builds the value from a placeholder buffer, and must not read the placeholder's contents.
 */
function allocateAround(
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

/** Stores a table from an Arrow IPC stream or file. `length` is 0 if unknown. @throws HttpError */
async function putArrow(call: ServerCall, store: Store, length: number, options: PutOptions): Promise<ObjectRef> {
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
  throw badBody(
    `the Arrow body must be converted and has ${formatBytes(larger)}, more than ${formatBytes(maxBody)}: see --max-body, or send it uncompressed and little-endian, with a Content-Length`,
    413,
  );
}

/** The largest header in .npy version 1. Headers up to this size are accepted even if `max-body` is smaller. */
const HEADER_BYTES = NPY_PREFIX_BYTES + 2 ** 16;

/** Stores a `.npy` body of nonzero `length` as a Tensor. Large arrays stream directly into it. @throws HttpError */
async function putNpy(call: ServerCall, store: Store, length: number, options: PutOptions): Promise<ObjectRef> {
  const { request, context } = call;
  const header = new Header(length, Math.max(HEADER_BYTES, context.settings.maxBody));
  checkArrayBytes(length - header.limit);
  let draft: Draft<Uint8Array<ArrayBuffer>> | undefined;
  let small: Tensor | undefined;
  let elements: Uint8Array | undefined;
  let at = 0;
  const begin = async (layout: NpyLayout, first: Uint8Array) => {
    const bytes = length - layout.start;
    checkArrayBytes(bytes);
    if (bytes < BUFFER_THRESHOLD) {
      // Read a small array into memory. Small Tensors are encoded inline, without a separate buffer to stream into.
      const buffer = new ArrayBuffer(bytes);
      small = tensorOf(layout, buffer);
      elements = new Uint8Array(buffer);
    } else {
      draft = await allocateAround(call, store, bytes, options, buffer => tensorOf(layout, buffer));
      elements = draft.ownView;
    }
    at = copyChunk(first, elements, 0);
  };
  try {
    await forEachChunk(request, context.stalls, chunk => {
      if (elements !== undefined) {
        at = copyChunk(chunk, elements, at);
        return undefined;
      }
      const found = header.add(chunk);
      return found && begin(found.layout, found.rest);
    });
    return draft?.seal() ?? (await store.putAsync(small, options));
  } finally {
    draft?.[Symbol.dispose]();
  }
}

/** Buffers the first chunks of a body until the header is complete. */
class Header {
  readonly #chunks: Uint8Array[] = [];
  #bytes = 0;
  /** Bytes needed before parsing is attempted again. */
  #needed: number;

  constructor(
    readonly bodyBytes: number,
    readonly limit: number,
  ) {
    this.#needed = Math.min(bodyBytes, NPY_PREFIX_BYTES);
  }

  /** Returns the parsed header and the bytes after it, or undefined if more chunks are needed. @throws HttpError */
  add(chunk: Uint8Array): { layout: NpyLayout; rest: Uint8Array } | undefined {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes < this.#needed) return undefined;
    const head = Buffer.concat(this.#chunks);
    this.#needed = asBodyOf(NPY, head, () => npyHeaderEnd(head, this.bodyBytes));
    if (this.#needed > this.limit) {
      const message = `the header of the .npy file is larger than ${formatBytes(this.limit)}: see --max-body`;
      throw badBody(message, 413);
    }
    if (this.#bytes < this.#needed) return undefined;
    this.#chunks.length = 0;
    const layout = asBodyOf(NPY, head, () => npyLayout(head, this.bodyBytes));
    return { layout, rest: head.subarray(layout.start) };
  }
}

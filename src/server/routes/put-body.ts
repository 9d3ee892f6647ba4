import type { Release } from "../../base/async/weighted-semaphore.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { Encoder } from "../../codec/index.ts";
import { StoredStream } from "../../formats/arrow.ts";
import { isGzip } from "../../formats/chunks.ts";
import { isArrow } from "../../formats/file-formats.ts";
import { BUFFER_THRESHOLD } from "../../object/object-encoder.ts";
import { placeholderBuffer } from "../../runtime/core/ffi.ts";
import { timeoutSignal } from "../../runtime/time/clock.ts";
import { valuesOf } from "../../store/access.ts";
import type { PutOptions } from "../../store/options.ts";
import type { Store } from "../../store/store.ts";
import type { Draft } from "../../store/write/draft.ts";
import { CONDITION } from "../../store/write/put-condition.ts";
import { NPY_PREFIX_BYTES, type NpyLayout, npyHeaderEnd, npyLayout, tensorOf } from "../../tensor/npy.ts";
import type { Tensor } from "../../tensor/tensor.ts";
import type { ServerCall } from "../context.ts";
import { checkArrayBytes, copyChunk, forEachChunk, lengthOf, readBody } from "../http/body.ts";
import { badBody, HttpError } from "../http/http-error.ts";
import { ARROW, ARROW_FILE, asBodyOf, formatOfType, NPY, OCTETS, typeOf } from "../http/response-formats.ts";
import { BODY_MEMORY_TIMEOUT_MS } from "../timeouts.ts";
import { disconnectSignal, requestSignal } from "./call.ts";
import { SMALL_COLLECTION_BYTES } from "./change-entries.ts";
import { convert, type JobCall, orConvert, storedValueOf } from "./jobs.ts";
import {
  bindName,
  checkNoStrayParameter,
  checkRecordsQuery,
  hasRecords,
  openTable,
  putWhole,
  type Stored,
} from "./put-records.ts";

/** The server decodes a body up to this size itself. Whatever its shape, that takes at most some tens of milliseconds. */
const SMALL_BYTES = 65_536;
/** Overrides `SMALL_BYTES`. An encoded message can repeat a long string with one byte; raw bytes and text are cheap. */
const SMALL_BYTES_BY_FORMAT: Record<string, number> = { encoded: 8192, raw: 2 ** 22, text: 2 ** 22 };

/** Stores a request body. Binary bodies of known length stream directly into the object. @throws (rejects) HttpError */
export async function putBody(call: ServerCall, job: JobCall, options: PutOptions): Promise<Stored> {
  const { query } = job;
  const type = typeOf(call.request);
  const length = lengthOf(call.request) ?? 0;
  checkNoStrayParameter(job);
  if (hasRecords(job)) {
    const readsOld = query.has("entry") || query.has("merge");
    const old = readsOld ? storedValueOf(job) : { bytes: 0, isLong: false };
    if (!old.isLong) checkRecordsQuery(job);
    const isOldSlow = old.isLong || (query.has("merge") && old.bytes > SMALL_COLLECTION_BYTES);
    // The size of gzip data or of a table does not predict the size of its records.
    return await putBuffered(
      call,
      job,
      body => isOldSlow || formatOfType(type) === "csv" || isGzip(body) || isArrow(body),
    );
  }
  if (type === OCTETS && length > 0) return await putOctets(call, job, length, options);
  if (type === NPY && length > 0) return await putNpy(call, job, length, options);
  if (type !== ARROW && type !== ARROW_FILE) return await putBuffered(call, job);
  // Small tables are encoded inline, without a separate buffer to stream the body into.
  if (length >= BUFFER_THRESHOLD) return await putArrow(call, job, length, options);
  return await putBuffered(call, job, body => openTable(job, body).convertedBytes !== undefined);
}

async function putOctets(call: ServerCall, job: JobCall, length: number, options: PutOptions): Promise<Stored> {
  checkArrayBytes(length);
  using draft = await valuesOf(job.store).drafts.allocateBytes(length, options, () => ({
    signal: requestSignal(call),
  }));
  await copyBody(call, draft.ownView);
  return await seal(job, draft, options);
}

function seal(job: JobCall, draft: Draft<Uint8Array<ArrayBuffer>>, options: PutOptions): Promise<Stored> {
  return bindName(job, options, options => Object.assign(draft, { condition: options[CONDITION] }).seal());
}

/**
 * Buffers a body of up to `max-body` bytes and stores it. A large body counts against the memory for request bodies meanwhile, and
 * is decoded by a converter, as is a small one that `isSlow`.
 * @throws HttpError
 */
async function putBuffered(call: ServerCall, job: JobCall, isSlow?: (body: Uint8Array) => boolean): Promise<Stored> {
  const { request, context } = call;
  let release: Release | undefined;
  const reserve = async () => {
    release = await reserveBodyMemory(call, lengthOf(request) ?? job.maxBody);
  };
  try {
    const body = await readBody(request, job.maxBody, context.stalls, reserve);
    const isLarge = body.length > (SMALL_BYTES_BY_FORMAT[formatOfType(typeOf(request))!] ?? SMALL_BYTES);
    return await orConvert(call, job, "put", body, isLarge || isSlow?.(body) ? undefined : putWhole(job, body));
  } finally {
    release?.();
  }
}

/** Waits to reserve `bytes` of the memory for request bodies. @throws HttpError */
function reserveBodyMemory(call: ServerCall, bytes: number): Promise<Release> {
  const signal = AbortSignal.any([disconnectSignal(call), timeoutSignal(BODY_MEMORY_TIMEOUT_MS)]);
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
  options: PutOptions,
  around: (buffer: ArrayBuffer) => unknown,
): Promise<Draft<Uint8Array<ArrayBuffer>>> {
  const placeholder = placeholderBuffer(bytes);
  try {
    const inband = new Encoder({ bufferThreshold: 1 }).encode(around(placeholder));
    const message = { inband, buffers: [bytes], references: [] };
    return valuesOf(store).drafts.allocateMessageAsync(message, options, () => ({ signal: requestSignal(call) }));
  } finally {
    placeholder.transfer(0);
  }
}

/** Stores a table from an Arrow IPC stream or file. @throws HttpError */
async function putArrow(call: ServerCall, job: JobCall, length: number, options: PutOptions): Promise<Stored> {
  checkArrayBytes(length);
  // Copy the body into the store unparsed, because the table's layout is unknown until the whole body has arrived.
  using draft = await allocateAround(
    call,
    job.store,
    length,
    options,
    buffer => new StoredStream(new Uint8Array(buffer)),
  );
  await copyBody(call, draft.ownView);
  const isInPlace =
    length > SMALL_BYTES
      ? (await convert(call, job, "checkArrow", draft.ownView)).result
      : checkArrow(job, draft.ownView);
  if (isInPlace) return await seal(job, draft, options);
  // Readers use the columns in place, so a compressed or big-endian body must be converted. Dispose of the draft first,
  // to release its name and space.
  const release = await reserveBodyMemory(call, length);
  try {
    const body = draft.ownView.slice();
    draft[Symbol.dispose]();
    return (await convert(call, job, "put", body)).result as Stored;
  } finally {
    release();
  }
}

/** Returns whether the columns of an Arrow body can be used in place, and if so validates them. @throws HttpError */
export function checkArrow(job: JobCall, body: Uint8Array): boolean {
  const { convertedBytes, read } = openTable(job, body);
  if (convertedBytes === undefined) read();
  return convertedBytes === undefined;
}

/** The largest header in .npy version 1. Headers up to this size are accepted even if `max-body` is smaller. */
const HEADER_BYTES = NPY_PREFIX_BYTES + 2 ** 16;

/** Stores a `.npy` body of nonzero `length` as a Tensor. Large arrays stream directly into it. @throws HttpError */
async function putNpy(call: ServerCall, job: JobCall, length: number, options: PutOptions): Promise<Stored> {
  const { request, context } = call;
  const { store } = job;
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
    if (draft !== undefined) return await seal(job, draft, options);
    return await bindName(job, options, options => store.putAsync(small, options));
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

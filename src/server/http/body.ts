import type { IncomingMessage, ServerResponse } from "node:http";
import { formatBytes } from "../../base/units/size-text.ts";
import { badBody, HttpError } from "./http-error.ts";
import type { StallWatch } from "./stall-watch.ts";

/** The Content-Length, or undefined for a chunked body. */
export function lengthOf({ headers }: IncomingMessage): number | undefined {
  const length = headers["content-length"];
  return length === undefined ? undefined : Number(length);
}

/** Requests whose clients are waiting for 100 Continue. */
const awaitingContinue = new WeakMap<IncomingMessage, ServerResponse>();

/** Defers the reply to `Expect: 100-continue`, so that a request can be rejected before its body is uploaded. */
export function postponeBody(request: IncomingMessage, response: ServerResponse): void {
  awaitingContinue.set(request, response);
}

/** Whether the client is still waiting for 100 Continue. */
export function isPostponed(request: IncomingMessage): boolean {
  return awaitingContinue.has(request);
}

/** Sends 100 Continue if the client is waiting for it. */
export function sendContinue(request: IncomingMessage): void {
  awaitingContinue.get(request)?.writeContinue();
  awaitingContinue.delete(request);
}

/** Frees a chunk immediately. Left to the GC, hundreds of megabytes of a large body would pile up. */
export function discard(chunk: Uint8Array): void {
  const { buffer } = chunk;
  if (buffer instanceof ArrayBuffer && buffer.byteLength === chunk.length) buffer.transfer(0);
}

/** Copies a chunk into `to` at offset `at`, frees it, and returns the offset for the next chunk. */
export function copyChunk(chunk: Uint8Array, to: Uint8Array, at: number): number {
  const end = at + chunk.length;
  if (end > to.length) throw badBody("the body is longer than its Content-Length");
  to.set(chunk, at);
  discard(chunk);
  return end;
}

/** @throws HttpError if `bytes` exceeds the maximum array size */
export function checkArrayBytes(bytes: number): void {
  if (bytes > 2 ** 32) throw badBody("an array is limited to 4 GiB: split the body into several objects", 413);
}

/**
 * Calls `onChunk` for each chunk of the body. If it returns a promise, reading pauses until that settles.
 *
 * @throws HttpError if the client stalls or disconnects; any rejection from `onChunk`
 */
export async function forEachChunk(
  request: IncomingMessage,
  stalls: StallWatch,
  onChunk: (chunk: Uint8Array) => Promise<void> | void,
): Promise<void> {
  sendContinue(request);
  let bytes = 0;
  let stalled = false;
  const onStall = () => {
    stalled = true;
    request.destroy();
  };
  let unwatch = stalls.watch(() => bytes, onStall);
  let paused: Promise<void> | undefined;
  const pauseFor = async (work: Promise<void>) => {
    request.pause();
    // Time spent paused doesn't count as a client stall.
    unwatch();
    await work;
    unwatch = stalls.watch(() => bytes, onStall);
    request.resume();
  };
  try {
    await new Promise<void>((resolve, reject) => {
      const fail = (error: unknown) => {
        request.removeAllListeners("data");
        reject(error);
      };
      request.on("data", (chunk: Uint8Array) => {
        bytes += chunk.length;
        try {
          const work = onChunk(chunk);
          if (work === undefined) return;
          paused = pauseFor(work);
          paused.catch(fail);
        } catch (error) {
          fail(error);
        }
      });
      request.once("end", resolve);
      request.once("error", reject);
      // No-op if "end" has already fired.
      request.once("close", () => reject(new Error("the connection is closed")));
    });
  } catch (error) {
    if (error instanceof HttpError) throw error;
    throw badBody(stalled ? "the body arrived too slowly" : "the body is not complete", stalled ? 408 : 400);
  } finally {
    await paused;
    unwatch();
  }
  const announced = lengthOf(request);
  if (stalled || (announced !== undefined && bytes !== announced)) {
    throw badBody("the body is not complete", stalled ? 408 : 400);
  }
}

/** Bodies up to this size are read without reserving memory: they need no more than the connection's own buffers. */
const SHORT_BYTES = 64 * 1024;

/**
 * Buffers a whole body. Once it exceeds `SHORT_BYTES`, reading pauses until `beforeRest` resolves.
 *
 * @throws HttpError if the body exceeds `limit`
 */
export async function readBody(
  request: IncomingMessage,
  limit: number,
  stalls: StallWatch,
  beforeRest?: () => Promise<void>,
): Promise<Uint8Array> {
  const check = (bytes: number) => {
    if (bytes <= limit) return;
    throw badBody(
      `the body is larger than ${formatBytes(limit)}: see --max-body, or send an octet stream, a .npy file or an Arrow stream with a Content-Length`,
      413,
    );
  };
  const length = lengthOf(request) ?? 0;
  check(length);
  // Joining the chunks of a large body at the end would block the event loop, and need its memory twice.
  const whole = length > SHORT_BYTES ? Buffer.allocUnsafeSlow(length) : undefined;
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  await forEachChunk(request, stalls, chunk => {
    const at = bytes;
    bytes += chunk.length;
    check(bytes);
    if (whole === undefined) chunks.push(chunk);
    else copyChunk(chunk, whole, at);
    return bytes > SHORT_BYTES && at <= SHORT_BYTES ? beforeRest?.() : undefined;
  });
  return whole ?? Buffer.concat(chunks);
}

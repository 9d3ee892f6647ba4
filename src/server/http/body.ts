import type { IncomingMessage, ServerResponse } from "node:http";
import { sizeText } from "../../base/size-text.ts";
import { HttpError } from "./http-error.ts";
import type { StallWatch } from "./stall-watch.ts";

/** The length that the client announces; undefined for a chunked body. */
export function lengthOf({ headers }: IncomingMessage): number | undefined {
  const length = headers["content-length"];
  return length === undefined ? undefined : Number(length);
}

/** The requests whose clients send the body when they are asked for it. */
const unasked = new WeakMap<IncomingMessage, ServerResponse>();

/** Notes that a client waits before it sends the body, as curl does with large files. So it need not send one that is refused. */
export function postponeBody(request: IncomingMessage, response: ServerResponse): void {
  unasked.set(request, response);
}

/** Whether the client still waits before it sends the body. */
export function isPostponed(request: IncomingMessage): boolean {
  return unasked.has(request);
}

/** Asks a waiting client for the body. */
export function askForBody(request: IncomingMessage): void {
  unasked.get(request)?.writeContinue();
  unasked.delete(request);
}

/** Frees the memory of a part at once. The collector would let hundreds of megabytes of a long body pile up. */
export function discard(part: Uint8Array): void {
  const { buffer } = part;
  if (buffer instanceof ArrayBuffer && buffer.byteLength === part.length) buffer.transfer(0);
}

/** Copies a part to `at` of its body's array, and frees it. Returns the offset of the next part. */
export function copyPart(part: Uint8Array, to: Uint8Array, at: number): number {
  const end = at + part.length;
  if (end > to.length) throw new HttpError(400, "ERR_PLASMID_BODY", "the body is longer than its Content-Length");
  to.set(part, at);
  discard(part);
  return end;
}

/** @throws HttpError if no array is so long */
export function checkArrayBytes(bytes: number): void {
  if (bytes > 2 ** 32)
    throw new HttpError(413, "ERR_PLASMID_BODY", "an array has at most 4 GiB: put the body in parts");
}

/**
 * Passes the parts of a body on, one at a time. If `take` returns a promise, the next part and the result wait for it.
 *
 * @throws HttpError if the client stalls or breaks off; the error of such a promise
 */
export async function eachPart(
  request: IncomingMessage,
  stalls: StallWatch,
  take: (part: Uint8Array) => Promise<void> | void,
): Promise<void> {
  askForBody(request);
  let bytes = 0;
  let stalled = false;
  const cutOff = () => {
    stalled = true;
    request.destroy();
  };
  let done = stalls.watch(() => bytes, cutOff);
  let paused: Promise<void> | undefined;
  const pauseFor = async (work: Promise<void>) => {
    request.pause();
    // The client is not to blame for this time.
    done();
    await work;
    done = stalls.watch(() => bytes, cutOff);
    request.resume();
  };
  try {
    await new Promise<void>((resolve, reject) => {
      const fail = (error: unknown) => {
        request.removeAllListeners("data");
        reject(error);
      };
      request.on("data", (part: Uint8Array) => {
        bytes += part.length;
        try {
          const work = take(part);
          if (work === undefined) return;
          paused = pauseFor(work);
          paused.catch(fail);
        } catch (error) {
          fail(error);
        }
      });
      request.once("end", resolve);
      request.once("error", reject);
      // Without effect after the end.
      request.once("close", () => reject(new Error("the connection is closed")));
    });
  } catch (error) {
    if (error instanceof HttpError) throw error;
    throw new HttpError(
      stalled ? 408 : 400,
      "ERR_PLASMID_BODY",
      stalled ? "the body came too slowly" : "the body is not complete",
    );
  } finally {
    await paused;
    done();
  }
  const announced = lengthOf(request);
  if (stalled || (announced !== undefined && bytes !== announced)) {
    throw new HttpError(stalled ? 408 : 400, "ERR_PLASMID_BODY", "the body is not complete");
  }
}

/** A body up to this size takes no more memory than the buffers of its connection. */
const SHORT_BYTES = 64 * 1024;

/** Reads a whole body that must be decoded. The rest of a long one waits for `beforeRest`. @throws HttpError beyond the limit */
export async function readBody(
  request: IncomingMessage,
  limit: number,
  stalls: StallWatch,
  beforeRest?: () => Promise<void>,
): Promise<Uint8Array> {
  const check = (bytes: number) => {
    if (bytes <= limit) return;
    throw new HttpError(
      413,
      "ERR_PLASMID_BODY",
      `the body is larger than ${sizeText(limit)}: see --max-body, or send an octet stream, a .npy file or an Arrow stream with a Content-Length`,
    );
  };
  check(lengthOf(request) ?? 0);
  const parts: Uint8Array[] = [];
  let bytes = 0;
  await eachPart(request, stalls, part => {
    bytes += part.length;
    check(bytes);
    parts.push(part);
    return bytes > SHORT_BYTES && bytes - part.length <= SHORT_BYTES ? beforeRest?.() : undefined;
  });
  return Buffer.concat(parts);
}

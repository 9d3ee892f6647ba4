import type { IncomingMessage, ServerResponse } from "node:http";
import { bytesIn, cutPieces, type Pieces } from "../../formats/pieces.ts";
import { inNextTurn, startTimeout } from "../../runtime/time/clock.ts";
import { BODY_DISCARD_TIMEOUT_MS } from "../timeouts.ts";
import { discard, isPostponed } from "./body.ts";
import { HttpError } from "./http-error.ts";
import type { StallWatch } from "./stall-watch.ts";

/** Response bodies up to this size are copied, so the object can be released before the client has read them. */
export const SMALL_BODY_BYTES = 65_536;
/** Bytes per write. A stalled client can leave up to this much buffered in the process. */
const CHUNK_BYTES = 524_288;

export function sendJson(
  response: ServerResponse,
  status: number,
  value: unknown,
  headers: Record<string, string> = {},
): void {
  const body = jsonOf(value);
  writeJsonHead(response, status, body, headers);
  response.end(body);
}

/** Sends JSON in chunks, disconnecting a stalled client. Resolves when the response has closed. */
export async function sendLargeJson(response: ServerResponse, body: Uint8Array, stalls: StallWatch): Promise<void> {
  if (response.destroyed) return;
  writeJsonHead(response, 200, body, {});
  if (body.length <= SMALL_BODY_BYTES) response.end(body);
  else await sendChunks(response, cutPieces([body], 0, body.length, CHUNK_BYTES), stalls);
}

export function jsonOf(value: unknown): Buffer {
  return Buffer.from(`${JSON.stringify(value)}\n`);
}

function writeJsonHead(response: ServerResponse, status: number, body: Uint8Array, headers: Record<string, string>) {
  response.writeHead(status, { "content-type": "application/json", "content-length": body.length, ...headers });
}

/** Whether more of the request body may still arrive. */
function isSending(request: IncomingMessage): boolean {
  const { "transfer-encoding": coding, "content-length": length = "0" } = request.headers;
  return (coding !== undefined || length !== "0") && !request.complete && !request.destroyed;
}

/** Drains a rejected request's body before closing, because many clients read the response only after uploading. */
function endAfterBody(response: ServerResponse): void {
  const timer = startTimeout(() => response.destroy(), BODY_DISCARD_TIMEOUT_MS);
  response.once("close", () => timer.cancel());
  response.req.once("end", () => response.end());
  response.req.on("data", discard).resume();
}

export function sendError(response: ServerResponse, error: HttpError, message = error.message): void {
  const { status, code, headers } = error;
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const { req: request } = response;
  const hasUnreadBody = isSending(request);
  // Don't reuse the connection after draining a body, or while the server is stopping.
  const ending: Record<string, string> = hasUnreadBody || status === 503 ? { connection: "close" } : {};
  const body = jsonOf({ error: { code, message } });
  writeJsonHead(response, status, body, { ...ending, ...headers });
  if (!hasUnreadBody || isPostponed(request)) {
    response.end(body);
    return;
  }
  response.write(body);
  endAfterBody(response);
}

/** A byte range, parsed from `bytes=0-99`, `bytes=100-` or `bytes=-100`. `to` is exclusive. */
interface Range {
  from: number;
  to: number;
}

/** The range that a GET requests, or undefined for the whole body. @throws HttpError if it is unsatisfiable */
function rangeOf({ headers, method }: IncomingMessage, length: number, etag: string): Range | undefined {
  const match = method === "GET" ? /^bytes=(\d*)-(\d*)$/i.exec(headers.range ?? "") : null;
  const condition = headers["if-range"];
  if (match === null || (match[1] === "" && match[2] === "") || (condition !== undefined && condition !== etag))
    return undefined;
  const [, first, last] = match as unknown as [string, string, string];
  const from = first === "" ? Math.max(0, length - Number(last)) : Number(first);
  const to = first === "" || last === "" ? length : Math.min(length, Number(last) + 1);
  if (from < to) return { from, to };
  // If the client asks for the last N bytes of an empty body, ignore Range: Content-Range can't express an empty range.
  if (first === "" && Number(last) > 0) return undefined;
  throw new HttpError(416, "ERR_PLASMID_RANGE", `the representation has ${length} bytes`, {
    "content-range": `bytes */${length}`,
  });
}

/** Whether a body is too large to copy, and so must stay valid while it is sent. @throws HttpError for a bad range */
export function isLarge(request: IncomingMessage, body: Uint8Array | Pieces, etag: string): boolean {
  const length = body instanceof Uint8Array ? body.length : bytesIn(body);
  if (length <= SMALL_BODY_BYTES || request.method === "HEAD") return false;
  const range = rangeOf(request, length, etag);
  return range === undefined || range.to - range.from > SMALL_BODY_BYTES;
}

/**
 * Sends `body`, honouring Range. If a promise is returned, `body` must stay valid until it resolves, which happens when
 * the response closes for any reason. Otherwise the bytes were copied.
 */
export function sendBytes(
  request: IncomingMessage,
  response: ServerResponse,
  body: Uint8Array | Pieces,
  headers: { "content-type": string; etag: string },
  stalls: StallWatch,
): Promise<void> | undefined {
  const pieces = body instanceof Uint8Array ? [body] : body;
  const length = bytesIn(pieces);
  const range = rangeOf(request, length, headers.etag);
  const { from, to } = range ?? { from: 0, to: length };
  response.writeHead(range === undefined ? 200 : 206, {
    ...headers,
    vary: "accept",
    "accept-ranges": "bytes",
    "content-length": to - from,
    ...(range !== undefined && { "content-range": `bytes ${from}-${to - 1}/${length}` }),
  });
  if (request.method === "HEAD") {
    response.end();
    return undefined;
  }
  if (to - from <= SMALL_BODY_BYTES) {
    response.end(Buffer.concat(range === undefined ? pieces : cutPieces(pieces, from, to)));
    return undefined;
  }
  return sendChunks(response, cutPieces(pieces, from, to, CHUNK_BYTES), stalls);
}

/** Writes the chunks with backpressure, disconnecting a stalled client. Resolves when the response has closed. */
function sendChunks(response: ServerResponse, chunks: Pieces, stalls: StallWatch): Promise<void> {
  if (response.destroyed) return Promise.resolve();
  return new Promise(resolve => {
    let next = 0;
    let written = 0;
    const unwatch = stalls.watch(
      () => written,
      () => response.destroy(),
    );
    response.once("close", () => {
      unwatch();
      resolve();
    });
    let yieldAt = CHUNK_BYTES;
    const write = () => {
      while (next < chunks.length && !response.destroyed) {
        // Yield to the event loop regularly. With a fast client, this loop would otherwise block other requests.
        if (written >= yieldAt) {
          yieldAt = written + CHUNK_BYTES;
          inNextTurn(write);
          return;
        }
        const chunk = chunks[next++]!;
        written += chunk.length;
        if (!response.write(chunk)) {
          response.once("drain", write);
          return;
        }
      }
      response.end();
    };
    write();
  });
}

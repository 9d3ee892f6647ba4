import type { IncomingMessage, ServerResponse } from "node:http";
import { inNextTurn, startTimeout } from "../../base/clock.ts";
import { bytesIn, cutPieces, type Pieces } from "../../forms/pieces.ts";
import { BODY_DISCARD_TIMEOUT_MS } from "../timeouts.ts";
import { discard, isPostponed } from "./body.ts";
import { HttpError } from "./http-error.ts";
import type { StallWatch } from "./stall-watch.ts";

/** A body up to this size is copied, so that it needs no lease until the client has read it. */
export const SMALL = 65_536;
/** Written at a time. A stalled client costs the memory of one part, because the system may take none of it. */
const PART = 524_288;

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

/** Sends a JSON text in parts, and cuts off a stalled client. The promise is fulfilled when the response has closed. */
export async function sendLongJson(response: ServerResponse, body: Uint8Array, stalls: StallWatch): Promise<void> {
  if (response.destroyed) return;
  writeJsonHead(response, 200, body, {});
  if (body.length <= SMALL) response.end(body);
  else await sendParts(response, cutPieces([body], 0, body.length, PART), stalls);
}

export function jsonOf(value: unknown): Buffer {
  return Buffer.from(`${JSON.stringify(value)}\n`);
}

function writeJsonHead(response: ServerResponse, status: number, body: Uint8Array, headers: Record<string, string>) {
  response.writeHead(status, { "content-type": "application/json", "content-length": body.length, ...headers });
}

/** Whether the client may still send a part of the body. */
function isSending(request: IncomingMessage): boolean {
  const { "transfer-encoding": coding, "content-length": length = "0" } = request.headers;
  return (coding !== undefined || length !== "0") && !request.complete && !request.destroyed;
}

/** Many clients only read a response after the last byte of their body. So the server takes the rest of a refused body before it closes. */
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
  const hasRest = isSending(request);
  // After the rest of a body, the connection is of no use. A stopping server wants no more requests.
  const ending: Record<string, string> = hasRest || status === 503 ? { connection: "close" } : {};
  const body = jsonOf({ error: { code, message } });
  writeJsonHead(response, status, body, { ...ending, ...headers });
  if (!hasRest || isPostponed(request)) {
    response.end(body);
    return;
  }
  response.write(body);
  endAfterBody(response);
}

/** A part of a representation: `bytes=0-99`, `bytes=100-`, `bytes=-100`. */
interface Range {
  from: number;
  to: number;
}

/** The range that a GET asks for; undefined for the whole. @throws HttpError if it has no byte */
function rangeOf({ headers, method }: IncomingMessage, length: number, etag: string): Range | undefined {
  const match = method === "GET" ? /^bytes=(\d*)-(\d*)$/i.exec(headers.range ?? "") : null;
  const condition = headers["if-range"];
  if (match === null || (match[1] === "" && match[2] === "") || (condition !== undefined && condition !== etag))
    return undefined;
  const [, first, last] = match as unknown as [string, string, string];
  const from = first === "" ? Math.max(0, length - Number(last)) : Number(first);
  const to = first === "" || last === "" ? length : Math.min(length, Number(last) + 1);
  if (from < to) return { from, to };
  // A suffix of an empty representation is all of it, which Content-Range cannot express.
  if (first === "" && Number(last) > 0) return undefined;
  throw new HttpError(416, "ERR_PLASMID_RANGE", `the representation has ${length} bytes`, {
    "content-range": `bytes */${length}`,
  });
}

/** Whether the response needs the body until it has closed. @throws HttpError if the request's range has no byte */
export function isLong(request: IncomingMessage, body: Uint8Array | Pieces, etag: string): boolean {
  const length = body instanceof Uint8Array ? body.length : bytesIn(body);
  if (length <= SMALL || request.method === "HEAD") return false;
  const range = rangeOf(request, length, etag);
  return range === undefined || range.to - range.from > SMALL;
}

/**
 * Sends bytes, of which the view must stay good until the returned promise is fulfilled: when the response has closed, whatever happened to
 * the client. Without a promise, the bytes were copied.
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
  if (to - from <= SMALL) {
    response.end(Buffer.concat(range === undefined ? pieces : cutPieces(pieces, from, to)));
    return undefined;
  }
  return sendParts(response, cutPieces(pieces, from, to, PART), stalls);
}

/** Writes the parts as fast as the client takes them, and cuts off a stalled one. The promise is fulfilled when the response has closed. */
function sendParts(response: ServerResponse, parts: Pieces, stalls: StallWatch): Promise<void> {
  if (response.destroyed) return Promise.resolve();
  return new Promise(resolve => {
    let next = 0;
    let written = 0;
    const done = stalls.watch(
      () => written,
      () => response.destroy(),
    );
    response.once("close", () => {
      done();
      resolve();
    });
    let turnEnd = PART;
    const write = () => {
      while (next < parts.length && !response.destroyed) {
        // While a client keeps up, neither `write` nor "drain" returns to the event loop.
        if (written >= turnEnd) {
          turnEnd = written + PART;
          inNextTurn(write);
          return;
        }
        const part = parts[next++]!;
        written += part.length;
        if (!response.write(part)) {
          response.once("drain", write);
          return;
        }
      }
      response.end();
    };
    write();
  });
}

import type { IncomingMessage } from "node:http";
import { badRequest, HttpError } from "./http-error.ts";
import { essenceOf, listOf, qualityOf } from "./media-types.ts";

/** The subset of a request that is available in a process without its connection. */
export type RequestHead = Pick<IncomingMessage, "method" | "headers">;

/** Headers that close the connection. After a framing error, the server can't tell where the next request starts. */
const CLOSE = { connection: "close" };

/** Lists the codings in a Transfer-Encoding or Content-Encoding header, except `identity`. */
function codingsOf(header: string): string[] {
  return listOf(header.toLowerCase()).filter(coding => coding !== "identity");
}

/** Whether the body has the content coding gzip, and no other. `x-gzip` is its old name (RFC 9110, section 8.4.1.3). */
export function declaresGzip({ headers }: RequestHead): boolean {
  return /^(?:x-)?gzip$/.test(codingsOf(headers["content-encoding"] ?? "").join());
}

/** Responses have no content coding. @throws HttpError if the client refuses that (RFC 9110, section 12.5.3) */
export function checkAcceptEncoding({ headers }: RequestHead): void {
  const header = headers["accept-encoding"];
  if (!header?.includes(";")) return;
  const find = (coding: string) => listOf(header).find(element => essenceOf(element) === coding);
  if (qualityOf(find("identity") ?? find("*") ?? "") > 0) return;
  const message = "the server does not compress responses: allow identity in Accept-Encoding";
  throw new HttpError(406, "ERR_PLASMID_TYPE", message, { vary: "accept-encoding" });
}

/** Rejects framings that Bun's parser accepts but does not decode correctly (RFC 9112, section 6). @throws HttpError */
export function checkFraming({ headers, httpVersion, method }: IncomingMessage): void {
  const header = headers["transfer-encoding"];
  if (httpVersion === "1.0" && (header !== undefined || (method === "PUT" && !("content-length" in headers)))) {
    const message = "a body in HTTP/1.0 needs a Content-Length and no Transfer-Encoding";
    throw new HttpError(header === undefined ? 411 : 400, "ERR_PLASMID_BODY", message, CLOSE);
  }
  if (header === undefined) return;
  const codings = codingsOf(header);
  if (codings.pop() !== "chunked")
    throw new HttpError(400, "ERR_PLASMID_BODY", "Transfer-Encoding must end with chunked", CLOSE);
  if (codings.length > 0) {
    const message = `the server does not decode ${codings.join(", ")}: send the bytes as they are, with Transfer-Encoding: chunked`;
    throw new HttpError(501, "ERR_PLASMID_BODY", message, CLOSE);
  }
}

/** @throws HttpError unless the body is the whole content of one media type, without an encoding other than `coding` */
export function checkContent(request: IncomingMessage, coding?: "gzip"): void {
  const { headers, rawHeaders } = request;
  if (headers["content-range"] !== undefined) throw badRequest("an object is put as a whole, without Content-Range");
  const encoding = headers["content-encoding"];
  if (encoding !== undefined && codingsOf(encoding).length > 0 && !(coding === "gzip" && declaresGzip(request))) {
    const message = `the server does not decode ${encoding} for this request: send the bytes as they are, without Content-Encoding`;
    throw new HttpError(415, "ERR_PLASMID_TYPE", message, { "accept-encoding": coding ?? "identity" });
  }
  // Check `rawHeaders` for conflicting Content-Type headers, because `headers` holds only the first.
  for (let i = 0; i < rawHeaders.length; i += 2) {
    if (rawHeaders[i]!.toLowerCase() === "content-type" && rawHeaders[i + 1] !== headers["content-type"])
      throw new HttpError(400, "ERR_PLASMID_TYPE", "the request has different Content-Type headers: send one");
  }
}

/** Rewrites an absolute target (`http://host/path`) as a path and a Host header (RFC 9112, section 3.2.2). */
export function normalizeTarget(request: IncomingMessage): void {
  const match = request.url![0] === "/" ? null : /^https?:\/\/([^/?]*)\/?(.*)/i.exec(request.url!);
  if (match === null) return;
  request.headers.host = match[1]!;
  request.url = `/${match[2]}`;
}

/** Removes the prefix of `--base-path` from the target, if it is there. Probes, nodes and some proxies don't send it. */
export function stripBasePath(request: IncomingMessage, basePath: string): void {
  if (basePath !== "" && request.url!.startsWith(`${basePath}/`)) request.url = request.url!.slice(basePath.length);
}

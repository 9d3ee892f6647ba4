import { HttpError } from "./http-error.ts";
import type { RequestHead } from "./message.ts";

/** Matches entity tags, including their quotes, against an existing resource. */
export interface Validators {
  /** Whether the tag satisfies If-Match. It may begin with `W/`. */
  satisfies(tag: string): boolean;
  /** Whether the tag matches for If-None-Match. The caller has already removed any `W/` prefix. */
  isCurrent(tag: string): boolean;
}

/** Validators for a resource without entity tags. Only `*` matches such a resource. */
export const UNTAGGED: Validators = { satisfies: () => false, isCurrent: () => false };

/** Matches one entity tag in a list. A tag may contain commas but, unlike a quoted string, no escapes. */
const TAG = /(?:"[^"]*"?|[^",])+/g;

function tagsOf(header: string): string[] {
  return header.includes(",") ? (header.match(TAG) ?? []).map(tag => tag.trim()) : [header];
}

/** Whether a request has an ETag condition. Date conditions are ignored, because no resource has a Last-Modified. */
export function isConditional({ headers }: RequestHead): boolean {
  return headers["if-match"] !== undefined || headers["if-none-match"] !== undefined;
}

/**
 * Evaluates the preconditions of a request (RFC 9110, section 13.2.2). `current` is undefined if the resource does
 * not exist. Returns true if the response to a GET or HEAD is 304.
 *
 * @throws HttpError 412
 */
export function evaluatePreconditions(request: RequestHead, current: Validators | undefined): boolean {
  const unmet = unmetPrecondition(request, current);
  if (unmet === undefined) return false;
  if (unmet.startsWith("If-None-Match") && (request.method === "GET" || request.method === "HEAD")) return true;
  throw new HttpError(412, "ERR_PLASMID_MATCH", unmet);
}

/** Describes the first precondition that is not met, beginning with the name of its header. */
export function unmetPrecondition({ headers }: RequestHead, current: Validators | undefined): string | undefined {
  const { "if-match": required, "if-none-match": excluded } = headers;
  if (required !== undefined) {
    if (current === undefined) return "If-Match is set, but no object has this name";
    if (!tagsOf(required).some(tag => tag === "*" || current.satisfies(tag)))
      return "If-Match does not list a current, strong ETag of the object: GET it again";
  }
  if (excluded === undefined || current === undefined) return undefined;
  const match = tagsOf(excluded).find(tag => tag === "*" || current.isCurrent(tag.replace(/^W\//, "")));
  if (match === undefined) return undefined;
  return match === "*" ? "If-None-Match is *, and the object exists" : "If-None-Match lists an ETag of the object";
}

/** Whether the request may only create its resource. */
export function isCreateOnly({ headers }: RequestHead): boolean {
  return headers["if-none-match"] === "*" && headers["if-match"] === undefined;
}

/** Refuses a request that is meant for another run of the server, in which names and ids may mean something else. */
export function checkRun({ headers }: RequestHead, run: string): void {
  if ((headers["plasmid-run"] ?? run) === run) return;
  const message = "the server has restarted, so the request had no effect: get the current run from /v1/stores";
  throw new HttpError(412, "ERR_PLASMID_RESTARTED", message);
}

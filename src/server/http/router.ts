import type { IncomingMessage, ServerResponse } from "node:http";
import { HttpError } from "./http-error.ts";
import type { Access } from "./tokens.ts";

/** A query parameter or request header, as the OpenAPI document describes it. */
export interface Parameter {
  name: string;
  about: string;
  type?: "string" | "integer" | "boolean";
}

export interface Route<Context> {
  method: "GET" | "PUT" | "POST" | "DELETE";
  /** The path pattern, in which `{name}` matches one percent-encoded segment. */
  path: string;
  about: string;
  /** Required access; null if no token is needed. */
  access: Access | null;
  /** Whether the response continues until the client closes it. */
  isEndless?: boolean;
  query?: readonly Parameter[];
  headers?: readonly Parameter[];
  /** Accepted media types of the request body. */
  accepts?: readonly string[];
  /** Response descriptions by status, excluding errors common to all routes. */
  answers: Record<number, string>;
  /** The media types of a successful response; JSON by default. */
  gives?: readonly string[];
  handle(call: Call<Context>): Promise<void> | void;
}

export interface Call<Context> {
  context: Context;
  request: IncomingMessage;
  response: ServerResponse;
  /** Decoded path parameters. */
  path: Record<string, string>;
  query: URLSearchParams;
}

export type RouteMatch<Context> = Pick<Call<Context>, "path" | "query"> & { route: Route<Context> };

function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new HttpError(400, "ERR_PLASMID_ROUTE", `${text} is not percent-encoded UTF-8`);
  }
}

/** Parses a query string. @throws HttpError for invalid UTF-8, which could make two different names decode the same */
function queryOf(text: string): URLSearchParams {
  if (text.includes("%")) text.match(/(?:%[0-9a-f]{2})+/gi)?.forEach(percentDecoded);
  return new URLSearchParams(text);
}

/** A route whose path is split into segments once, for fast matching. */
class CompiledRoute<Context> {
  readonly route: Route<Context>;
  /** The literal text of each segment, or undefined for a parameter. */
  readonly #literals: readonly (string | undefined)[];
  readonly #names: readonly (readonly [at: number, name: string])[];

  constructor(route: Route<Context>) {
    const segments = route.path.split("/");
    this.route = route;
    this.#literals = segments.map(text => (text.startsWith("{") ? undefined : text));
    this.#names = segments.flatMap((text, i) => (text.startsWith("{") ? [[i, text.slice(1, -1)] as const] : []));
  }

  /** Whether a request's path matches. `segments` must have the same length as the route's path. */
  matches(segments: readonly string[]): boolean {
    for (let i = 0; i < segments.length; i++) {
      const text = this.#literals[i];
      if (text === undefined ? segments[i] === "" : segments[i] !== text) return false;
    }
    return true;
  }

  /** Extracts the path parameters. @throws HttpError if they are not percent-encoded UTF-8 */
  parametersOf(segments: readonly string[]): Record<string, string> {
    const path: Record<string, string> = {};
    for (const [at, name] of this.#names) {
      const segment = segments[at]!;
      path[name] = segment.includes("%") ? percentDecoded(segment) : segment;
    }
    return path;
  }
}

export class Router<Context> {
  readonly #byLength = new Map<number, CompiledRoute<Context>[]>();

  constructor(routes: readonly Route<Context>[]) {
    for (const route of routes)
      this.#byLength.getOrInsert(route.path.split("/").length, []).push(new CompiledRoute(route));
  }

  /** @throws HttpError 404 for an unknown path, 405 for an unsupported method */
  find({ url = "/", method }: IncomingMessage): RouteMatch<Context> {
    const end = url.indexOf("?");
    const segments = (end < 0 ? url : url.slice(0, end)).split("/");
    const wanted = method === "HEAD" ? "GET" : method;
    const allowed: string[] = [];
    for (const compiled of this.#byLength.get(segments.length) ?? []) {
      if (!compiled.matches(segments)) continue;
      const { route } = compiled;
      if (route.method === wanted) {
        return { route, path: compiled.parametersOf(segments), query: queryOf(end < 0 ? "" : url.slice(end + 1)) };
      }
      allowed.push(...(route.method === "GET" ? ["GET", "HEAD"] : [route.method]));
    }
    if (allowed.length === 0) {
      throw new HttpError(404, "ERR_PLASMID_ROUTE", "unknown path: see /v1/openapi.json");
    }
    const allow = [...new Set(allowed)].join(", ");
    throw new HttpError(405, "ERR_PLASMID_ROUTE", `this path does not support ${method}`, { allow });
  }
}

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
  /** `{name}` is one segment, which the client percent-encodes. */
  path: string;
  about: string;
  /** null: it needs no token. */
  access: Access | null;
  query?: readonly Parameter[];
  headers?: readonly Parameter[];
  /** The media types of the request's body. */
  accepts?: readonly string[];
  /** The meaning of the response, by status. Errors that every route may have are left out. */
  answers: Record<number, string>;
  /** The media types of a successful response; JSON by default. */
  gives?: readonly string[];
  handle(call: Call<Context>): Promise<void> | void;
}

export interface Call<Context> {
  context: Context;
  request: IncomingMessage;
  response: ServerResponse;
  /** The values of the path's `{name}`s, decoded. */
  path: Record<string, string>;
  query: URLSearchParams;
}

export interface Found<Context> {
  route: Route<Context>;
  path: Record<string, string>;
  query: URLSearchParams;
}

function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new HttpError(400, "ERR_PLASMID_ROUTE", `${text} is not percent-encoded UTF-8`);
  }
}

/** @throws HttpError for invalid UTF-8, which URLSearchParams would replace: different names would then mean the same object */
function queryOf(text: string): URLSearchParams {
  if (text.includes("%")) text.match(/(?:%[0-9a-f]{2})+/gi)?.forEach(percentDecoded);
  return new URLSearchParams(text);
}

/** A route with its path in parts, which are the same for each request. */
class Known<Context> {
  readonly route: Route<Context>;
  /** For each segment its text, or undefined where a name is. */
  readonly #texts: readonly (string | undefined)[];
  readonly #names: readonly (readonly [at: number, name: string])[];

  constructor(route: Route<Context>) {
    const parts = route.path.split("/");
    this.route = route;
    this.#texts = parts.map(part => (part.startsWith("{") ? undefined : part));
    this.#names = parts.flatMap((part, i) => (part.startsWith("{") ? [[i, part.slice(1, -1)] as const] : []));
  }

  get length(): number {
    return this.#texts.length;
  }

  /** Whether this is the path of a request, which has as many segments. */
  fits(segments: readonly string[]): boolean {
    for (let i = 0; i < segments.length; i++) {
      const text = this.#texts[i];
      if (text === undefined ? segments[i] === "" : segments[i] !== text) return false;
    }
    return true;
  }

  /** The values of the names in the path. @throws HttpError if they are not percent-encoded UTF-8 */
  valuesOf(segments: readonly string[]): Record<string, string> {
    const path: Record<string, string> = {};
    for (const [at, name] of this.#names) {
      const segment = segments[at]!;
      path[name] = segment.includes("%") ? percentDecoded(segment) : segment;
    }
    return path;
  }
}

/** Finds the routes of requests. */
export class Router<Context> {
  readonly #byLength = new Map<number, Known<Context>[]>();

  constructor(routes: readonly Route<Context>[]) {
    for (const route of routes) {
      const known = new Known(route);
      const others = this.#byLength.get(known.length);
      if (others === undefined) this.#byLength.set(known.length, [known]);
      else others.push(known);
    }
  }

  /** @throws HttpError if there is no such path, or not with this method */
  find({ url = "/", method }: IncomingMessage): Found<Context> {
    const end = url.indexOf("?");
    const segments = (end < 0 ? url : url.slice(0, end)).split("/");
    const wanted = method === "HEAD" ? "GET" : method;
    const allowed: string[] = [];
    for (const known of this.#byLength.get(segments.length) ?? []) {
      if (!known.fits(segments)) continue;
      const { route } = known;
      if (route.method === wanted) {
        return { route, path: known.valuesOf(segments), query: queryOf(end < 0 ? "" : url.slice(end + 1)) };
      }
      allowed.push(...(route.method === "GET" ? ["GET", "HEAD"] : [route.method]));
    }
    if (allowed.length === 0) {
      throw new HttpError(404, "ERR_PLASMID_ROUTE", "there is no such path: see /v1/openapi.json");
    }
    const allow = [...new Set(allowed)].join(", ");
    throw new HttpError(405, "ERR_PLASMID_ROUTE", `this path does not know ${method}`, { allow });
  }
}

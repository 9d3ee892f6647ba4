import type { IncomingMessage, ServerResponse } from "node:http";
import { isIP } from "node:net";
import { canonicalHost } from "../settings/address.ts";
import { HttpError } from "./http-error.ts";
import type { Access, Tokens } from "./tokens.ts";

/** Access rules of one listener. A Unix socket needs no tokens, because only its owner can connect. */
export interface Guard {
  tokens?: Tokens;
  /** Allowed Host header names; undefined on a Unix socket. */
  hosts?: ReadonlySet<string>;
  /** The open requests that a token has authorized. Set together with `tokens`. */
  granted?: Map<ServerResponse, Grant>;
}

interface Grant {
  needed: Access;
  isEndless: boolean;
}

const LOOPBACK = ["localhost", "127.0.0.1", "[::1]"];

/** Returns the host names that a TCP listener accepts: loopback names, its own address, and any from --allow-host. */
export function hostsOf(address: string, allowed: readonly string[]): Set<string> {
  // `nameOf` returns undefined only for an IPv6 address without brackets, so add them.
  return new Set([...LOOPBACK, address, ...allowed].map(host => nameOf(host) ?? canonicalHost(`[${host}]`)));
}

/** Extracts the host name from `HOST` or `HOST:PORT`. */
function nameOf(host: string): string | undefined {
  const name = /^(\[[^\]]*\]|[^:]*)(?::\d+)?$/.exec(host)?.[1]?.toLowerCase();
  return name && canonicalHost(name);
}

/** The routes that probes and Prometheus request without a Host, or by an IP address that the server cannot know. */
const MONITORING = /^\/(?:healthz|readyz|metrics)(?:\?|$)/;

/** Whether a host is missing or an IP address. DNS rebinding needs a name. */
function isNameless(host: string): boolean {
  return host === "" || isIP(host.replace(/^\[(.*)\]$/, "$1")) !== 0;
}

/**
 * Rejects requests with a foreign Host header (DNS rebinding) or Origin header (cross-site). Runs before routing.
 * @throws HttpError
 */
export function checkSender({ headers, url }: IncomingMessage, { hosts }: Guard): void {
  if (hosts !== undefined) {
    const host = nameOf(headers.host ?? "");
    if (host === undefined || !(hosts.has(host) || (MONITORING.test(url!) && isNameless(host)))) {
      throw new HttpError(421, "ERR_PLASMID_HOST", "the Host header does not name this server: see --allow-host");
    }
  }
  const { origin } = headers;
  // A proxy may have rewritten Host. Browsers also report the relation in Sec-Fetch-Site, which a page cannot forge.
  if (origin === undefined || headers["sec-fetch-site"] === "same-origin") return;
  if (!(URL.canParse(origin) && new URL(origin).host === headers.host)) {
    const message = "cross-origin requests are not allowed. A proxy must pass on the Host header, including its port";
    throw new HttpError(403, "ERR_PLASMID_ORIGIN", message);
  }
}

/** Checks a request's token, and remembers the request for `closeRevoked`. @throws HttpError */
export function authorize(response: ServerResponse, guard: Guard, needed: Access, isEndless = false): void {
  checkAccess(response.req, guard, needed);
  const { granted } = guard;
  if (granted === undefined) return;
  granted.set(response, { needed, isEndless });
  response.once("close", () => granted.delete(response));
}

/** Closes the open requests that the current tokens would refuse. A finite response that has begun may finish. */
export function closeRevoked(guard: Guard): void {
  for (const [response, { needed, isEndless }] of guard.granted ?? []) {
    if (response.headersSent && !isEndless) continue;
    try {
      checkAccess(response.req, guard, needed);
    } catch {
      response.destroy();
    }
  }
}

/** @throws HttpError unless the request's token grants the `needed` access */
function checkAccess({ headers }: IncomingMessage, { tokens }: Guard, needed: Access): void {
  if (tokens === undefined) return;
  const token = /^Bearer +(\S+)$/i.exec(headers.authorization ?? "")?.[1];
  const access = token === undefined ? undefined : tokens.accessOf(token);
  if (access === undefined) {
    throw new HttpError(401, "ERR_PLASMID_TOKEN", "send Authorization: Bearer TOKEN, with a token of this server", {
      "www-authenticate": "Bearer",
    });
  }
  if (needed === "write" && access === "read") {
    throw new HttpError(403, "ERR_PLASMID_TOKEN", "this token only permits reading");
  }
}

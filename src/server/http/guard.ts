import type { IncomingMessage } from "node:http";
import { HttpError } from "./http-error.ts";
import type { Access, Tokens } from "./tokens.ts";

/** Access rules of one listener. A Unix socket needs no tokens, because only its owner can connect. */
export interface Guard {
  tokens?: Tokens;
  /** Allowed Host header names; undefined on a Unix socket. */
  hosts?: ReadonlySet<string>;
}

const LOOPBACK = ["localhost", "127.0.0.1", "[::1]"];

/** Returns the host names that a TCP listener accepts: loopback names, its own address, and any from --allow-host. */
export function hostsOf(address: string, allowed: readonly string[]): Set<string> {
  // `nameOf` returns undefined only for an IPv6 address without brackets, so add them.
  return new Set([...LOOPBACK, address, ...allowed].map(host => nameOf(host) ?? `[${host.toLowerCase()}]`));
}

/** Extracts the host name from `HOST` or `HOST:PORT`. */
function nameOf(host: string): string | undefined {
  return /^(\[[^\]]*\]|[^:]*)(?::\d+)?$/.exec(host)?.[1]?.toLowerCase();
}

/**
 * Rejects requests with a foreign Host header (DNS rebinding) or Origin header (cross-site). Runs before routing.
 * @throws HttpError
 */
export function checkSender({ headers }: IncomingMessage, { hosts }: Guard): void {
  if (hosts !== undefined) {
    const host = nameOf(headers.host ?? "");
    if (host === undefined || !hosts.has(host)) {
      throw new HttpError(421, "ERR_PLASMID_HOST", "the Host header does not name this server: see --allow-host");
    }
  }
  const { origin } = headers;
  if (origin !== undefined && !(URL.canParse(origin) && new URL(origin).host === headers.host)) {
    throw new HttpError(403, "ERR_PLASMID_ORIGIN", "cross-origin requests are not allowed");
  }
}

/** @throws HttpError unless the request's token grants the `needed` access */
export function checkAccess({ headers }: IncomingMessage, { tokens }: Guard, needed: Access): void {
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

import type { IncomingMessage } from "node:http";
import { HttpError } from "./http-error.ts";
import type { Access, Tokens } from "./tokens.ts";

/** The permissions on one listener. A Unix socket has no tokens, because only its owner can connect. */
export interface Guard {
  tokens?: Tokens;
  /** The names under which clients reach it; undefined on a Unix socket. */
  hosts?: ReadonlySet<string>;
}

const LOOPBACK = ["localhost", "127.0.0.1", "[::1]"];

/** The names of a TCP listener: this machine's, the address that it listens on, and those of --allow-host. */
export function hostsOf(address: string, allowed: readonly string[]): Set<string> {
  // Only an IPv6 address without brackets has no name in this form.
  return new Set([...LOOPBACK, address, ...allowed].map(host => nameOf(host) ?? `[${host.toLowerCase()}]`));
}

/** The name in `HOST` or `HOST:PORT`. */
function nameOf(host: string): string | undefined {
  return /^(\[[^\]]*\]|[^:]*)(?::\d+)?$/.exec(host)?.[1]?.toLowerCase();
}

/**
 * Checks a request before its route is known. The name of the host keeps out pages whose own name leads to this machine, and the origin keeps
 * out all other pages.
 *
 * @throws HttpError
 */
export function checkSender({ headers }: IncomingMessage, { hosts }: Guard): void {
  if (hosts !== undefined) {
    const host = nameOf(headers.host ?? "");
    if (host === undefined || !hosts.has(host)) {
      throw new HttpError(
        421,
        "ERR_PLASMID_HOST",
        "this server does not have the name in the Host header: see --allow-host",
      );
    }
  }
  const { origin } = headers;
  if (origin !== undefined && !(URL.canParse(origin) && new URL(origin).host === headers.host)) {
    throw new HttpError(403, "ERR_PLASMID_ORIGIN", "pages of other sites cannot use this server");
  }
}

/** @throws HttpError without a token that permits it */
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

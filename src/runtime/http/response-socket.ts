/**
 * Lets a thread in the core write a response body directly to its socket. Bun's `node:http` does not expose the file
 * descriptor of a connection (except in the private `_handle`), so the core finds it by matching the
 * connection's endpoints against each entry of /proc/self/fd (`pm_socket_find`).
 */

import type { ServerResponse } from "node:http";
import { nextTurn } from "../time/clock.ts";

/** Identifies a TCP connection of this process: the peer's address and port, and the local port. */
export interface Endpoints {
  host: string;
  port: number;
  ownPort: number;
}

/** Returns undefined unless the response is on an open TCP connection without TLS. */
export function plainEndpointsOf({ socket }: ServerResponse): Endpoints | undefined {
  const { remoteAddress: host, remotePort: port, localPort: ownPort } = socket ?? {};
  const isPlain = (socket as { encrypted?: boolean } | null)?.encrypted !== true;
  if (host === undefined || port === undefined || ownPort === undefined || !isPlain) return undefined;
  return { host, port, ownPort };
}

/** Resolves once the headers are written to the socket. Bun may buffer them until the event loop iteration ends. */
export function flushHeaders(response: ServerResponse): Promise<void> {
  response.flushHeaders();
  return nextTurn();
}

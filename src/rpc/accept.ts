import { type IncomingMessage, type Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { InvalidArgumentError } from "../base/errors.ts";
import { Connection, UPGRADE_PROTOCOL } from "./connection.ts";

const upgrades = new WeakSet<IncomingMessage>();

/**
 * Makes a server emit upgrade requests as ordinary "request" events, so that they pass the same guards and limits and
 * get the same error responses. The protocol switches only when a route calls `accept`.
 */
export function routeUpgrades(server: Server): void {
  // Upgrade only to our own protocol (not curl's h2c, for example), and only if the request has no body.
  const shouldUpgradeCallback = ({ method, headers }: IncomingMessage) =>
    method === "POST" &&
    headers.upgrade === UPGRADE_PROTOCOL &&
    (headers["content-length"] ?? "0") === "0" &&
    headers["transfer-encoding"] === undefined;
  Object.assign(server, { shouldUpgradeCallback }).on("upgrade", (request, socket: Socket, head) => {
    // Close the socket when the peer hangs up. An HTTP server would leave it half open.
    socket.on("end", () => socket.destroy()).on("error", () => socket.destroy());
    const response = new ServerResponse(request);
    try {
      response.assignSocket(socket);
    } catch {
      // The socket is still sending the response to an earlier, pipelined request, so it cannot be upgraded.
      return void socket.destroy();
    }
    if (head.length > 0) socket.unshift(head);
    // The socket has left the HTTP parser, so it cannot carry another request.
    response.shouldKeepAlive = false;
    response.once("finish", () => socket.end(() => socket.destroy()));
    upgrades.add(request);
    server.emit("request", request, response);
  });
}

/**
 * Completes the handshake of an authorized request. Aborting `signal` closes the connection.
 *
 * @throws InvalidArgumentError if the request is no upgrade
 */
export function accept(response: ServerResponse, signal: AbortSignal): Connection {
  if (!upgrades.has(response.req))
    throw new InvalidArgumentError(
      "this path only opens connections",
      {},
      `Send a POST with "Upgrade: ${UPGRADE_PROTOCOL}" and no body, and let any proxy forward that header.`,
    );
  const socket = response.socket!;
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${UPGRADE_PROTOCOL}\r\n\r\n`);
  return new Connection(socket, signal);
}

import type { Server } from "node:http";
import type { Socket } from "node:net";
import { now, startInterval, type Timeout } from "../../base/clock.ts";
import { IDLE_POLL_MS } from "../timeouts.ts";

/** Closes idle connections after a timeout, including those whose client never finishes sending its headers. */
export function watchIdle(server: Server, timeoutS: number): Timeout {
  /** When each socket became idle. */
  const idle = new Map<Socket, number>();
  server.on("connection", socket => {
    idle.set(socket, now());
    socket.once("close", () => idle.delete(socket));
  });
  server.on("request", ({ socket }, response) => {
    idle.delete(socket);
    response.once("close", () => {
      if (!socket.destroyed) idle.set(socket, now());
    });
  });
  return startInterval(() => {
    const before = now() - timeoutS * 1000;
    for (const [socket, since] of idle) {
      if (since >= before) break; // sockets are in the order they became idle
      idle.delete(socket);
      socket.destroy();
    }
  }, IDLE_POLL_MS).unref();
}

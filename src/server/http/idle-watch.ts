import type { Server } from "node:http";
import type { Socket } from "node:net";
import { now, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import { IDLE_POLL_MS } from "../timeouts.ts";

const shorterTimeouts = new WeakMap<Socket, number>();

/** Gives a connection a shorter idle timeout than its server's. */
export function closeWhenIdle(socket: Socket, timeoutMs: number): void {
  shorterTimeouts.set(socket, timeoutMs);
}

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
    const time = now();
    for (const [socket, since] of idle) {
      if (time - since <= Math.min(timeoutS * 1000, shorterTimeouts.get(socket) ?? Infinity)) continue;
      idle.delete(socket);
      socket.destroy();
    }
  }, IDLE_POLL_MS).unref();
}

import type { Server } from "node:http";
import type { Socket } from "node:net";
import { now, startInterval, type Timeout } from "../../base/clock.ts";
import { IDLE_POLL_MS } from "../timeouts.ts";

/** Closes idle connections after a timeout, including those whose client never finishes sending its headers. */
export class IdleWatch {
  /** When each socket became idle. */
  readonly #idle = new Map<Socket, number>();
  readonly #timer: Timeout;

  constructor(server: Server, timeoutS: number) {
    server.on("connection", socket => {
      this.#idle.set(socket, now());
      socket.once("close", () => this.#idle.delete(socket));
    });
    server.on("request", ({ socket }, response) => {
      this.#idle.delete(socket);
      response.once("close", () => {
        if (!socket.destroyed) this.#idle.set(socket, now());
      });
    });
    this.#timer = startInterval(() => this.#closeIdle(now() - timeoutS * 1000), IDLE_POLL_MS);
    this.#timer.unref();
  }

  stop(): void {
    this.#timer.cancel();
  }

  #closeIdle(before: number): void {
    for (const [socket, since] of this.#idle) {
      if (since >= before) break; // a Map iterates in insertion order
      this.#idle.delete(socket);
      socket.destroy();
    }
  }
}

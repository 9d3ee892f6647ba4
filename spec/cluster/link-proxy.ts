import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import type { Host } from "../support/network.ts";

/** The place of a proxy whose node has no host of its own. */
const LOOPBACK: Place = { address: "127.0.0.1", open: make => make() };

type Place = Pick<Host, "address" | "open">;

/** Whether the bytes of one direction arrive. `hold`: they wait, as on a cut cable. */
type Traffic = "pass" | "hold";

/** The way to one node. It can be slow, cut in either direction, or end connections. */
export class LinkProxy implements Disposable {
  /** The port of the node. */
  target = 0;
  /** The speed of replies. */
  bytesPerSecond = Number.POSITIVE_INFINITY;
  /** A connection is reset after so many bytes of replies. */
  mostBytes = Number.POSITIVE_INFINITY;
  /** A connection passes nothing more after so many bytes of replies. */
  heldFrom = Number.POSITIVE_INFINITY;
  /** Bytes of all replies. */
  passed = 0;
  /** New connections are reset. */
  isRefusing = false;
  /** The number of connections that were refused. */
  refused = 0;
  readonly #place: Place;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #requests: Traffic = "pass";
  #replies: Traffic = "pass";

  private constructor(place: Place) {
    this.#place = place;
    this.#server = createServer(client => this.#join(client));
  }

  /** `place`: the host of the node. The proxy listens at its address, and reaches the node over its loopback. */
  static async start(place = LOOPBACK): Promise<LinkProxy> {
    const proxy = new LinkProxy(place);
    await new Promise<void>(resolve => place.open(() => proxy.#server.listen(0, place.address, resolve)));
    return proxy;
  }

  get address(): string {
    return `${this.#place.address}:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Drops all further bytes, and closes no connection. */
  hold({ requests = true, replies = true } = {}): void {
    if (requests) this.#requests = "hold";
    if (replies) this.#replies = "hold";
  }

  /** The way is free again. Old connections are reset. */
  free(): void {
    this.#requests = "pass";
    this.#replies = "pass";
    this.isRefusing = false;
    this.mostBytes = Number.POSITIVE_INFINITY;
    this.heldFrom = Number.POSITIVE_INFINITY;
    this.reset();
  }

  /** Ends all connections. */
  reset(): void {
    for (const socket of this.#sockets) socket.resetAndDestroy();
  }

  [Symbol.dispose](): void {
    this.#server.close();
    this.reset();
  }

  #join(client: Socket): void {
    if (this.isRefusing) {
      this.refused++;
      client.on("error", () => undefined);
      client.resetAndDestroy();
      return;
    }
    // In any other namespace, the local address makes the connection fail.
    const target = { port: this.target, host: "127.0.0.1", localAddress: this.#place.address };
    const node = this.#place.open(() => connect(target));
    let replied = 0;
    for (const [socket, other] of [
      [client, node],
      [node, client],
    ] as const) {
      this.#sockets.add(socket);
      socket.on("error", () => undefined);
      socket.on("close", () => {
        this.#sockets.delete(socket);
        other.destroy();
      });
    }
    client.on("data", bytes => {
      if (this.#requests === "pass") node.write(bytes);
      else client.pause();
    });
    node.on("data", (all: Buffer) => {
      if (this.#replies === "hold" || replied >= this.heldFrom) {
        node.pause();
        return;
      }
      const bytes = all.subarray(0, Math.min(all.length, this.heldFrom - replied));
      replied += bytes.length;
      this.passed += bytes.length;
      if (replied > this.mostBytes) {
        client.resetAndDestroy();
        return;
      }
      const isFull = !client.write(bytes);
      const pauseMs = (bytes.length / this.bytesPerSecond) * 1000;
      if (!isFull && pauseMs < 1) return;
      node.pause();
      const resume = () => setTimeout(() => node.resume(), pauseMs);
      if (isFull) client.once("drain", resume);
      else resume();
    });
  }
}

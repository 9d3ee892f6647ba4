import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";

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
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #requests: Traffic = "pass";
  #replies: Traffic = "pass";

  private constructor() {
    this.#server = createServer(client => this.#join(client));
  }

  static async start(): Promise<LinkProxy> {
    const proxy = new LinkProxy();
    await new Promise<void>(resolve => proxy.#server.listen(0, "127.0.0.1", resolve));
    return proxy;
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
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
      client.on("error", () => undefined);
      client.resetAndDestroy();
      return;
    }
    const node = connect(this.target, "127.0.0.1");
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
    node.on("data", bytes => {
      if (this.#replies === "hold" || replied > this.heldFrom) {
        node.pause();
        return;
      }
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

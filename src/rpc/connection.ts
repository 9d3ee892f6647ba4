import type { Socket } from "node:net";

/** The protocol name in the `Upgrade` header. The request's path selects the framing. */
export const UPGRADE_PROTOCOL = "plasmid-rpc";

/** A duplex byte stream between two processes, after the HTTP handshake. */
export class Connection {
  readonly #socket: Socket;
  /** Resolves when either side has closed the connection. */
  readonly closed: Promise<void>;

  /** Aborting `signal` closes the connection. */
  constructor(socket: Socket, signal: AbortSignal) {
    this.#socket = socket;
    const close = () => this.close();
    socket.on("error", close);
    signal.addEventListener("abort", close);
    this.closed = new Promise<void>(resolve => socket.once("close", () => resolve())).then(() =>
      signal.removeEventListener("abort", close),
    );
  }

  /** Bytes that are buffered in this process because the peer is not reading them. */
  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  /** Starts reading. If `onData` throws, the connection closes: nothing after an invalid message can be trusted. */
  read(onData: (chunk: Uint8Array) => void): void {
    this.#socket.on("data", (chunk: Uint8Array) => {
      try {
        onData(chunk);
      } catch {
        this.close();
      }
    });
  }

  /** Sends data to the peer. No-op once the connection is closed. */
  write(data: Uint8Array | string): void {
    if (!this.#socket.destroyed) this.#socket.write(data);
  }

  /** Lets the process exit while the connection is open. */
  unref(): void {
    this.#socket.unref();
  }

  close(): void {
    this.#socket.destroy();
  }
}

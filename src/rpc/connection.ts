import type { Socket } from "node:net";
import type { Readable, Writable } from "node:stream";

/** The protocol name in the `Upgrade` header. The request's path selects the framing. */
export const UPGRADE_PROTOCOL = "plasmid-rpc";

/**
 * Handshake headers for older peers, which do not support Upgrade. The request and response bodies then serve as the
 * two directions of the connection, so each declares a length that is never reached.
 */
export const LEGACY_HEADERS = { "content-length": String(Number.MAX_SAFE_INTEGER) } as const;

/** A duplex byte stream between two processes, after the HTTP handshake. */
export class Connection {
  readonly #input: Readable;
  readonly #output: Writable;
  /** Resolves when either side has closed the connection. */
  readonly closed: Promise<void>;

  /** Aborting `signal` closes the connection. */
  constructor(input: Readable, output: Writable, signal: AbortSignal) {
    this.#input = input;
    this.#output = output;
    const close = () => this.close();
    input.on("error", close);
    signal.addEventListener("abort", close);
    this.closed = new Promise<void>(resolve => output.once("close", () => resolve())).then(() =>
      signal.removeEventListener("abort", close),
    );
  }

  /** Bytes that are buffered in this process because the peer is not reading them. */
  get bufferedBytes(): number {
    return this.#output.writableLength;
  }

  /** Starts reading. If `onData` throws, the connection closes: nothing after an invalid message can be trusted. */
  read(onData: (chunk: Uint8Array) => void): void {
    this.#input.on("data", (chunk: Uint8Array) => {
      try {
        onData(chunk);
      } catch {
        this.close();
      }
    });
  }

  /** Sends data to the peer. No-op once the connection is closed. */
  write(data: Uint8Array | string): void {
    if (!this.#output.destroyed) this.#output.write(data);
  }

  /** Lets the process exit while the connection is open. Only for one that `connect` has opened. */
  unref(): void {
    (this.#output as Socket).unref();
  }

  close(): void {
    this.#output.destroy();
  }
}

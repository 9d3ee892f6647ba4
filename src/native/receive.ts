import { ptr } from "../runtime/core/ffi.ts";
import { Received, Receive as ReceiveLayout, Span, setU64, u64 } from "./layout.ts";
import type { Segment } from "./segment.ts";

/** Result of `plasmid_receive_poll` while the transfer is running. */
const IN_PROGRESS = 1;

const utf8 = new TextEncoder();
const text = new TextDecoder();

/** A range of this process's memory that received bytes are written to. */
export interface Destination {
  address: number;
  bytes: number;
}

/** What to receive, and from where. The core's timeouts apply: 3 seconds to connect, and 5 without data. */
export interface Transfer {
  /** An IPv4 or IPv6 address, or a host name. */
  host: string;
  port: number;
  /** The HTTP/1.1 request line and headers, ending with a blank line. */
  request: string;
  /** Filled in order with the payload. */
  destinations: readonly Destination[];
  /** Payload offset at which the response starts; a multiple of `CHUNK_BYTES`. */
  offset?: number;
}

/** Encodes memory ranges as an array of `plasmid_span`. */
export function spansOf(destinations: readonly Destination[]): Uint32Array {
  const spans = new Uint32Array((Span.size / 4) * Math.max(1, destinations.length));
  for (const [i, { address, bytes }] of destinations.entries()) {
    setU64(spans, i * Span.size + Span.address, address);
    setU64(spans, i * Span.size + Span.bytes, bytes);
  }
  return spans;
}

/** Receives a payload from another node on a native thread, directly into a draft's memory. */
export class Receive {
  readonly #segment: Segment;
  readonly #state = new Uint32Array(Received.size / 4);
  #id = 0;

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  /** Bytes received and verified as of the last `poll`. A new transfer can resume at this offset. */
  get bytes(): number {
    return u64(this.#state, Received.bytes);
  }

  /** The HTTP status, or 0 before the response arrives. */
  get status(): number {
    return this.#state[Received.status / 4]!;
  }

  /** The first 512 bytes of an error response's body. */
  get error(): string {
    return text.decode(new Uint8Array(this.#state.buffer, Received.body, this.#state[Received.bodyBytes / 4]));
  }

  /**
   * Starts a transfer, cancelling any previous one. Returns false if the process has too many transfers; the core then
   * wakes the event loop when one finishes.
   *
   * @throws InvalidArgumentError, SystemError, OutOfMemoryError
   */
  begin(transfer: Transfer): boolean {
    this.end();
    const host = utf8.encode(`${transfer.host}\0`);
    const request = utf8.encode(transfer.request);
    const spans = spansOf(transfer.destinations);
    const args = new Uint32Array(ReceiveLayout.size / 4);
    setU64(args, ReceiveLayout.host, Number(ptr(host)));
    setU64(args, ReceiveLayout.request, Number(ptr(request)));
    setU64(args, ReceiveLayout.destinations, Number(ptr(spans)));
    setU64(args, ReceiveLayout.offset, transfer.offset ?? 0);
    args[ReceiveLayout.requestBytes / 4] = request.byteLength;
    args[ReceiveLayout.destinationCount / 4] = transfer.destinations.length;
    args[ReceiveLayout.port / 4] = transfer.port;
    this.#state.fill(0);
    this.#id = this.#segment.check(this.#segment.core.plasmid_receive_begin(this.#segment.at, args));
    return this.#id !== 0;
  }

  /** Returns 0 on success, an error code, or undefined while in progress. The core wakes the event loop when done. */
  poll(): number | undefined {
    const code = this.#segment.core.plasmid_receive_poll(this.#segment.at, this.#id, this.#state);
    return code === IN_PROGRESS ? undefined : code;
  }

  /** Cancels or releases the transfer. After this call, nothing writes to its destinations. */
  end(): void {
    if (this.#id !== 0) this.#segment.core.plasmid_receive_end(this.#segment.at, this.#id);
    this.#id = 0;
  }
}

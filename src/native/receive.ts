import { ptr } from "bun:ffi";
import { ReceiveFlag } from "./code.ts";
import { Receive as Order, Received, Span, setU64, u64 } from "./layout.ts";
import type { Segment } from "./segment.ts";

/** `plasmid_receive_poll`: the order has not ended. */
const UNDER_WAY = 1;

const utf8 = new TextEncoder();
const text = new TextDecoder();

/** Writable memory of this process. */
export interface Destination {
  address: number;
  bytes: number;
}

/** What to receive, and from where. */
export interface Transfer {
  /** An IPv4 or IPv6 address, or the name of a host. */
  host: string;
  port: number;
  /** The HTTP/1.1 request: its first line, its headers and a blank line. */
  request: string;
  /** The payload fills them one after another. */
  destinations: readonly Destination[];
  /** Where in the payload the response begins: a multiple of `CHUNK_BYTES`. */
  offset?: number;
  /** Greatest time for a connection, in milliseconds; 3,000 by default. */
  connectMs?: number;
  /** Greatest time without a byte, in milliseconds; 5,000 by default. */
  idleMs?: number;
  /** Wakes the store after each chunk, and not only at the end. */
  progress?: boolean;
}

/** Describes memory to the core. */
export function spansOf(destinations: readonly Destination[]): Uint32Array {
  const spans = new Uint32Array((Span.size / 4) * Math.max(1, destinations.length));
  for (const [i, { address, bytes }] of destinations.entries()) {
    setU64(spans, i * Span.size + Span.address, address);
    setU64(spans, i * Span.size + Span.bytes, bytes);
  }
  return spans;
}

/** One payload that a thread of the core receives from another node, straight into the memory of a draft. */
export class Receive {
  readonly #segment: Segment;
  readonly #state = new Uint32Array(Received.size / 4);
  #order = 0;

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  /** The payload is right up to here, as of the last `poll`. Another transfer can begin at this offset. */
  get bytes(): number {
    return u64(this.#state, Received.bytes);
  }

  /** Status of the HTTP response; 0: there was none yet. */
  get status(): number {
    return this.#state[Received.status / 4]!;
  }

  /** The first 512 bytes of a response with an error. */
  get error(): string {
    return text.decode(new Uint8Array(this.#state.buffer, Received.body, this.#state[Received.bodyBytes / 4]));
  }

  /**
   * Begins a transfer, and ends an earlier one. Returns false if the process has too many: the store is woken when one has ended.
   *
   * @throws InvalidArgumentError, SystemError, OutOfMemoryError
   */
  begin(transfer: Transfer): boolean {
    this.end();
    const host = utf8.encode(`${transfer.host}\0`);
    const request = utf8.encode(transfer.request);
    const spans = spansOf(transfer.destinations);
    const order = new Uint32Array(Order.size / 4);
    setU64(order, Order.host, Number(ptr(host)));
    setU64(order, Order.request, Number(ptr(request)));
    setU64(order, Order.destinations, Number(ptr(spans)));
    setU64(order, Order.offset, transfer.offset ?? 0);
    order[Order.requestBytes / 4] = request.byteLength;
    order[Order.destinationCount / 4] = transfer.destinations.length;
    order[Order.port / 4] = transfer.port;
    order[Order.connectMs / 4] = transfer.connectMs ?? 0;
    order[Order.idleMs / 4] = transfer.idleMs ?? 0;
    order[Order.flags / 4] = transfer.progress === true ? ReceiveFlag.PROGRESS : 0;
    this.#state.fill(0);
    this.#order = this.#segment.check(this.#segment.core.plasmid_receive_begin(this.#segment.at, order));
    return this.#order !== 0;
  }

  /** Undefined while the transfer is under way: the store is woken when that may have changed. Otherwise 0, or the code of the error. */
  poll(): number | undefined {
    const code = this.#segment.core.plasmid_receive_poll(this.#segment.at, this.#order, this.#state);
    return code === UNDER_WAY ? undefined : code;
  }

  /** Ends the transfer. From now on, nothing writes to its destinations. */
  end(): void {
    if (this.#order !== 0) this.#segment.core.plasmid_receive_end(this.#segment.at, this.#order);
    this.#order = 0;
  }
}

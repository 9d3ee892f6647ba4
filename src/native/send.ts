import { ptr } from "../runtime/core/ffi.ts";
import { Send as SendLayout, setU64, u64 } from "./layout.ts";
import { spansOf } from "./receive.ts";
import type { Segment } from "./segment.ts";

/** Result of `plasmid_send_poll` while the transfer is running. */
const IN_PROGRESS = 1;

const utf8 = new TextEncoder();

/** A payload, and the existing connection to send it on. */
export interface Upload {
  /** The peer's address. */
  host: string;
  /** The peer's port. */
  port: number;
  /** The local port. */
  ownPort: number;
  /** The payload. Its memory must stay valid until `end`. */
  parts: readonly Uint8Array[];
  /** One checksum per chunk. Entries that are 0 are computed during the send. */
  sums: BigUint64Array;
  /** Payload offset to start at; a multiple of `CHUNK_BYTES`. */
  offset: number;
  /** Timeout in milliseconds if the peer stops reading. Default: 10,000. */
  idleMs?: number;
}

/** Sends a payload to another node on a native thread. */
export class Send {
  readonly #segment: Segment;
  readonly #sent = new Uint32Array(2);
  #id = 0;
  /** Keeps the upload's memory from being garbage-collected while the native thread uses it. */
  upload: Upload | undefined;

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  /** Payload offset reached as of the last `poll`. */
  get bytes(): number {
    return u64(this.#sent, 0);
  }

  /**
   * Starts sending. Returns false if the process has too many transfers or the core cannot find the connection; the
   * caller must then send the payload itself.
   *
   * @throws InvalidArgumentError, SystemError, OutOfMemoryError
   */
  begin(upload: Upload): boolean {
    const host = utf8.encode(`${upload.host}\0`);
    const filled = upload.parts.filter(({ length }) => length > 0);
    const spans = spansOf(filled.map(buffer => ({ address: Number(ptr(buffer)), bytes: buffer.length })));
    const args = new Uint32Array(SendLayout.size / 4);
    setU64(args, SendLayout.host, Number(ptr(host)));
    setU64(args, SendLayout.parts, Number(ptr(spans)));
    setU64(args, SendLayout.sums, Number(ptr(upload.sums)));
    setU64(args, SendLayout.offset, upload.offset);
    args[SendLayout.partCount / 4] = filled.length;
    args[SendLayout.port / 4] = upload.port;
    args[SendLayout.ownPort / 4] = upload.ownPort;
    args[SendLayout.idleMs / 4] = upload.idleMs ?? 0;
    this.upload = upload;
    this.#id = this.#segment.check(this.#segment.core.plasmid_send_begin(this.#segment.at, args));
    return this.#id !== 0;
  }

  /** Returns 0 on success, an error code, or undefined while in progress. The core wakes the event loop when done. */
  poll(): number | undefined {
    const code = this.#segment.core.plasmid_send_poll(this.#segment.at, this.#id, this.#sent);
    return code === IN_PROGRESS ? undefined : code;
  }

  /** Cancels or releases the transfer. After this call, nothing reads the payload. */
  end(): void {
    if (this.#id !== 0) this.#segment.core.plasmid_send_end(this.#segment.at, this.#id);
    this.#id = 0;
    this.upload = undefined;
  }
}

import { startTimeout } from "../../../base/clock.ts";
import { CHUNK_BYTES } from "../../../native/layout.ts";
import type { Destination } from "../../../native/receive.ts";
import type { NodeAccess } from "../../../store/cluster-node/node-access.ts";
import { DOWNLOAD_STALL_TIMEOUT_MS } from "../../timeouts.ts";

/** What a node asks another to send. */
export interface PayloadRequest {
  /** The object's slot on the source node, or 0 if unknown. */
  readonly slot: number;
  /** The object id, as 32 hexadecimal digits. */
  readonly id: string;
  /** The message format. Copies of an object in different formats have different bytes. */
  readonly format: number;
  /** Offset to resume from, a multiple of CHUNK_BYTES. */
  readonly from: number;
}

/** Source and destination of a payload download. */
export interface Download extends PayloadRequest {
  readonly destinations: readonly Destination[];
  /** Bytes of the whole payload. */
  readonly bytes: number;
}

const SUM_BYTES = 8;

/** Writes sequentially across several destinations, starting at an offset. */
class Filler {
  readonly #views: Uint8Array[];
  #at = 0;

  constructor(access: NodeAccess, destinations: readonly Destination[], from: number) {
    this.#views = destinations.map(destination => access.memory(destination));
    this.#at = from;
  }

  write(bytes: Uint8Array): void {
    let start = 0;
    let written = 0;
    for (const view of this.#views) {
      const end = start + view.length;
      if (written < bytes.length && this.#at < end) {
        const part = bytes.subarray(written, written + end - this.#at);
        view.set(part, this.#at - start);
        this.#at += part.length;
        written += part.length;
      }
      start = end;
    }
  }
}

/**
 * Downloads a payload over TLS, which the core's threads don't support. `open` sends the request. Returns the number of
 * bytes received and verified.
 */
export async function streamedDownload(
  access: NodeAccess,
  open: (signal: AbortSignal) => Promise<Response>,
  { destinations, from, bytes }: Download,
  signal: AbortSignal,
): Promise<number> {
  const filler = new Filler(access, destinations, from);
  const silence = new AbortController();
  let timer = startTimeout(() => silence.abort(), DOWNLOAD_STALL_TIMEOUT_MS);
  let received = from;
  const chunk = new Uint8Array(CHUNK_BYTES + SUM_BYTES);
  let filled = 0;
  try {
    const response = await open(AbortSignal.any([signal, silence.signal]));
    if (!response.ok || response.body === null) return received;
    for await (const part of response.body as unknown as AsyncIterable<Uint8Array>) {
      timer.cancel();
      timer = startTimeout(() => silence.abort(), DOWNLOAD_STALL_TIMEOUT_MS);
      for (let at = 0; at < part.length; ) {
        const size = Math.min(CHUNK_BYTES, bytes - received) + SUM_BYTES;
        const piece = part.subarray(at, at + size - filled);
        chunk.set(piece, filled);
        at += piece.length;
        filled += piece.length;
        if (filled < size) continue;
        const payload = chunk.subarray(0, size - SUM_BYTES);
        if (Buffer.compare(access.checksum(payload), chunk.subarray(size - SUM_BYTES, size)) !== 0) return received;
        filler.write(payload);
        received += payload.length;
        filled = 0;
        if (received === bytes) return received;
      }
    }
  } catch {
    // Ignore the error: the caller sees a short byte count and resumes from another node.
  } finally {
    timer.cancel();
  }
  return received;
}

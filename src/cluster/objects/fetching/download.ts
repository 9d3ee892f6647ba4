import { NodeUnavailableError } from "../../../base/errors.ts";
import { cutPieces } from "../../../formats/pieces.ts";
import { CHUNK_BYTES } from "../../../native/layout.ts";
import type { Destination } from "../../../native/receive.ts";
import { startTimeout } from "../../../runtime/time/clock.ts";
import { type GatedStore, nodeAccessOf } from "../../../store/access.ts";
import { DOWNLOAD_STALL_TIMEOUT_MS } from "../../timeouts.ts";
import { type PayloadRequest, SUM_BYTES } from "../messages.ts";
import type { Peers } from "../peers/peers.ts";

interface Download extends PayloadRequest {
  readonly destinations: readonly Destination[];
  /** Bytes of the whole payload. */
  readonly bytes: number;
}

/** Downloads a payload. Returns the offset up to which it is verified, which is short of the end if `node` failed. */
export async function download(
  store: GatedStore,
  peers: Peers,
  node: string,
  wanted: Download,
  signal: AbortSignal,
): Promise<number> {
  const { id, format, slot, from, destinations } = wanted;
  const path = `/v1/cluster/objects/${id}/${format}?slot=${slot}&from=${from}`;
  try {
    const link = peers.linkTo(node);
    if (link.isEncrypted)
      return await streamedDownload(store, signal => link.open("GET", path, signal), wanted, signal);
    const { host, port, text } = await link.requestText("GET", path);
    return await nodeAccessOf(store).download({ host, port, request: text, destinations, offset: from }, signal);
  } catch (error) {
    if (error instanceof NodeUnavailableError) return from;
    throw error;
  }
}

/**
 * Downloads a payload over TLS, which the core's threads don't support. `open` sends the request. Returns the number of
 * bytes received and verified.
 */
async function streamedDownload(
  store: GatedStore,
  open: (signal: AbortSignal) => Promise<Response>,
  { destinations, from, bytes }: Download,
  signal: AbortSignal,
): Promise<number> {
  const access = nodeAccessOf(store);
  const views = destinations.map(destination => access.memory(destination));
  const silence = new AbortController();
  let timer = startTimeout(() => silence.abort(), DOWNLOAD_STALL_TIMEOUT_MS);
  let received = from;
  const chunk = new Uint8Array(CHUNK_BYTES + SUM_BYTES);
  let filled = 0;
  try {
    const response = await open(AbortSignal.any([signal, silence.signal]));
    if (!response.ok || response.body === null) return received;
    for await (const incoming of response.body as unknown as AsyncIterable<Uint8Array>) {
      timer.cancel();
      timer = startTimeout(() => silence.abort(), DOWNLOAD_STALL_TIMEOUT_MS);
      for (let at = 0; at < incoming.length;) {
        const size = Math.min(CHUNK_BYTES, bytes - received) + SUM_BYTES;
        const piece = incoming.subarray(at, at + size - filled);
        chunk.set(piece, filled);
        at += piece.length;
        filled += piece.length;
        if (filled < size) continue;
        const payload = chunk.subarray(0, size - SUM_BYTES);
        if (Buffer.compare(access.checksum(payload), chunk.subarray(size - SUM_BYTES, size)) !== 0) return received;
        const start = received;
        for (const view of cutPieces(views, start, start + payload.length)) {
          view.set(payload.subarray(received - start, received - start + view.length));
          received += view.length;
        }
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

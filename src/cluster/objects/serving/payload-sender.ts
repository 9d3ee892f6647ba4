import type { ServerResponse } from "node:http";
import { InvalidArgumentError } from "../../../base/errors.ts";
import { CHUNK_BYTES, LENT_BYTES } from "../../../native/layout.ts";
import { flushHeaders, plainEndpointsOf } from "../../../runtime/http/response-socket.ts";
import { nextTurn, startTimeout } from "../../../runtime/time/clock.ts";
import { type GatedStore, nodeAccessOf, refsOf } from "../../../store/access.ts";
import { UPLOAD_STALL_TIMEOUT_MS } from "../../timeouts.ts";
import { type PayloadRequest, SUM_BYTES } from "../messages.ts";
import type { Traffic } from "../peers/traffic.ts";
import { ChunkSums, chunksOf, type ObjectSums } from "./chunks.ts";
import type { ObjectReader, Payload } from "./object-reader.ts";

/** Payloads of at least this size are sent by a native thread instead of the event loop. */
const THREAD_BYTES = 2 * CHUNK_BYTES;

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** Sends payloads in chunks, each followed by its checksum. */
export class PayloadSender {
  readonly #store: GatedStore;
  readonly #reader: ObjectReader;
  readonly #traffic: Traffic;
  readonly #sums = new ChunkSums();

  constructor(store: GatedStore, reader: ObjectReader, traffic: Traffic) {
    this.#store = store;
    this.#reader = reader;
    this.#traffic = traffic;
  }

  /** Sends a payload. Resolves once the kernel no longer uses its memory. @throws FreedError, ObjectLostError */
  send(node: string, response: ServerResponse, { id, slot, from, format }: PayloadRequest): Promise<void> {
    const sendPayload = async (payload: Payload) => {
      const isInMemory = Array.isArray(payload);
      const lengths = isInMemory ? payload.map(({ length }) => length) : payload.lengths;
      const bytes = lengths.reduce((sum, length) => sum + length, -from);
      if (bytes < 0) throw new InvalidArgumentError("the object ends before the offset");
      const chunks = Math.ceil(bytes / CHUNK_BYTES);
      response.writeHead(from === 0 ? 200 : 206, {
        "content-type": "application/octet-stream",
        "content-length": bytes + chunks * SUM_BYTES,
      });
      const sums = this.#sums.of(`${id} ${format}`, from + bytes);
      if (!isInMemory) return await this.#write(node, response, payload.chunks(from), from, sums);
      const { socket } = response.req;
      const isSent = bytes >= THREAD_BYTES && (await this.#sendByThread(node, response, payload, from, sums));
      if (!isSent) await this.#write(node, response, chunksOf(payload, from), from, sums);
      // A zero-copy send leaves the socket using the object's pages. Hold the object until the socket closes.
      else if (bytes >= LENT_BYTES && !socket.destroyed) await new Promise(resolve => socket.once("close", resolve));
    };
    return this.#reader.read(refsOf(this.#store).parse(`plasmid:${id}@${slot}`), sendPayload, format);
  }

  // Sends the payload from a native thread. Returns false if that thread cannot use this socket.
  async #sendByThread(
    node: string,
    response: ServerResponse,
    parts: Uint8Array[],
    offset: number,
    { words: sums }: ObjectSums,
  ): Promise<boolean> {
    const endpoints = plainEndpointsOf(response);
    if (endpoints === undefined) return false;
    const closing = new AbortController();
    const closed = new Promise<void>(resolve => response.once("close", resolve));
    response.once("close", () => closing.abort());
    await flushHeaders(response);
    try {
      closing.signal.throwIfAborted();
      const transfer = { ...endpoints, parts, sums, offset, idleMs: UPLOAD_STALL_TIMEOUT_MS };
      const progress = (bytes: number) => this.#traffic.addSent(node, bytes);
      if (!(await nodeAccessOf(this.#store).upload(transfer, closing.signal, progress))) return false;
      response.end(new Uint8Array(sums.slice(-1).buffer));
    } catch {
      // The send failed. Close the connection, so that the peer resumes the download from another node.
      response.destroy();
    }
    await closed;
    return true;
  }

  // Writes the chunks and their checksums from this thread. Resolves when the response has closed.
  async #write(node: string, response: ServerResponse, chunks: Chunks, from: number, sums: ObjectSums): Promise<void> {
    let isClosed = response.destroyed;
    let isFull = false;
    let wake = () => {};
    const change = () => new Promise<void>(resolve => (wake = resolve));
    const startStallTimer = () => startTimeout(() => response.destroy(), UPLOAD_STALL_TIMEOUT_MS);
    let timer = startStallTimer();
    response.on("drain", () => {
      isFull = false;
      wake();
    });
    response.once("close", () => {
      isClosed = true;
      wake();
    });
    let number = from / CHUNK_BYTES;
    try {
      for await (const chunk of chunks) {
        // Yield explicitly: with a fast peer, nothing else in this loop returns to the event loop.
        if (number > from / CHUNK_BYTES) await nextTurn();
        // Read and checksum this chunk while the kernel is still sending the previous one.
        const sum = sums.get(number++, () => nodeAccessOf(this.#store).checksum(chunk));
        while (isFull && !isClosed) await change();
        if (isClosed) break;
        timer.cancel();
        timer = startStallTimer();
        this.#traffic.addSent(node, chunk.length);
        response.write(chunk);
        isFull = !response.write(sum);
      }
      response.end();
    } catch {
      // The send failed. Close the connection, so that the peer resumes the download from another node.
      response.destroy();
    }
    while (!isClosed) await change();
    timer.cancel();
  }
}

/** Input that arrives in chunks, and may be compressed. */

export type Chunks = AsyncIterable<Uint8Array>;

/** Small enough to be parsed within about a millisecond. */
export const CHUNK_BYTES = 65_536;

/** The number of leading bytes that identify a format. */
export const SNIFF_BYTES = 16_384;

export interface Input {
  /** The first bytes, from which the format can be told. */
  readonly head: Uint8Array;
  /** All of the bytes, including the head. */
  readonly chunks: Chunks;
  readonly isCompressed: boolean;
}

export class GzipError extends Error {}

export function isGzip(head: Uint8Array): boolean {
  return head[0] === 0x1f && head[1] === 0x8b;
}

/**
 * Reads the start of the input, and decompresses the input if it is gzip.
 *
 * @param onDecompress gets the size of each decompressed chunk
 * @throws GzipError, also from `chunks`
 */
export async function openInput(chunks: Chunks, onDecompress?: (bytes: number) => void): Promise<Input> {
  const input = await peek(chunks, false);
  return isGzip(input.head) ? await peek(gunzip(input.chunks, onDecompress), true) : input;
}

async function peek(chunks: Chunks, isCompressed: boolean): Promise<Input> {
  const iterator = chunks[Symbol.asyncIterator]();
  const first: Uint8Array[] = [];
  for (let length = 0; length < SNIFF_BYTES; length += first.at(-1)!.length) {
    const { done, value } = await iterator.next();
    if (done) break;
    first.push(value);
  }
  const head = Buffer.concat(first);
  async function* all(): Chunks {
    try {
      yield head;
      yield* { [Symbol.asyncIterator]: () => iterator };
    } finally {
      await iterator.return?.();
    }
  }
  return { head, chunks: all(), isCompressed };
}

/** Decompresses all members of a gzip file, no faster than the result is consumed. */
async function* gunzip(chunks: Chunks, onDecompress?: (bytes: number) => void): Chunks {
  const [{ createGunzip }, { pipeline }] = await Promise.all([import("node:zlib"), import("node:stream/promises")]);
  const stream = createGunzip({ chunkSize: CHUNK_BYTES });
  /** The offset after the last byte that is not zero. */
  let dataEnd = 0;
  async function* measured(): Chunks {
    let offset = 0;
    for await (const chunk of chunks) {
      const last = chunk.findLastIndex(byte => byte !== 0);
      if (last >= 0) dataEnd = offset + last + 1;
      offset += chunk.length;
      yield chunk;
    }
  }
  const source = measured()[Symbol.asyncIterator]();
  // Without `return`, the pipeline can't close the source. An error of the source is thrown from the stream.
  const written = pipeline({ [Symbol.asyncIterator]: () => ({ next: () => source.next() }) }, stream).catch(() => {});
  try {
    for await (const chunk of stream) {
      onDecompress?.(chunk.length);
      yield chunk;
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (!code?.startsWith("Z_")) throw error;
    throw new GzipError(code === "Z_BUF_ERROR" ? "it is cut off" : `it is damaged (${message})`);
  }
  await written;
  // zlib treats a zero byte after a gzip member as trailing padding, and would silently drop any later members.
  while (stream.bytesWritten >= dataEnd && !(await source.next()).done);
  if (stream.bytesWritten < dataEnd) throw new GzipError("it is damaged (data follows the padding at its end)");
}

export async function* chunksIn(bytes: Uint8Array): Chunks {
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) yield bytes.subarray(at, at + CHUNK_BYTES);
}

export async function readAll(chunks: Chunks): Promise<Uint8Array> {
  return Buffer.concat(await Array.fromAsync(chunks));
}

/** Passes the chunks on. @throws the result of `tooLarge` once they exceed `maxBytes` */
export async function* limited(chunks: Chunks, maxBytes: number, tooLarge: () => Error): Chunks {
  let length = 0;
  for await (const chunk of chunks) {
    length += chunk.length;
    if (length > maxBytes) throw tooLarge();
    yield chunk;
  }
}

import { read as readAt, write as writeAt } from "node:fs";
import { promisify } from "node:util";
import { sleep } from "../base/clock.ts";

const readSome = promisify(readAt);
const writeSome = promisify(writeAt);

/** Maximum bytes per system call, so that signal handlers and progress updates get to run. */
const MAX_IO_BYTES = 8 * 1024 * 1024;

/** Reads and writes below this size go through a buffer. */
const BUFFER_BYTES = 256 * 1024;

/** Reads an open file or pipe from its current position. */
export class ByteReader {
  readonly #fd: number;
  #buffered: Uint8Array = new Uint8Array(0);
  /** The bytes read so far. */
  position = 0;

  constructor(fd: number) {
    this.#fd = fd;
  }

  /** Fills `target`, stopping early only at end of file. Returns the number of bytes read. */
  async fill(target: Uint8Array): Promise<number> {
    let at = 0;
    while (at < target.length) {
      if (this.#buffered.length === 0 && target.length - at < BUFFER_BYTES) {
        const buffer = new Uint8Array(BUFFER_BYTES);
        this.#buffered = buffer.subarray(0, await this.#read(buffer));
      }
      const length = this.#buffered.length > 0 ? this.#takeBuffered(target, at) : await this.#read(target.subarray(at));
      if (length === 0) break;
      at += length;
    }
    this.position += at;
    return at;
  }

  /** Reads `bytes` bytes, or fewer at end of file. Allocates in steps, so a corrupt length can't exhaust memory. */
  async take(bytes: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    for (let left = bytes; left > 0; ) {
      const part = new Uint8Array(Math.min(MAX_IO_BYTES, left));
      const length = await this.fill(part);
      parts.push(part.subarray(0, length));
      if (length < part.length) break;
      left -= length;
    }
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  }

  #takeBuffered(target: Uint8Array, at: number): number {
    const length = Math.min(this.#buffered.length, target.length - at);
    target.set(this.#buffered.subarray(0, length), at);
    this.#buffered = this.#buffered.subarray(length);
    return length;
  }

  async #read(target: Uint8Array): Promise<number> {
    const length = Math.min(MAX_IO_BYTES, target.length);
    return (await retryOnEagain(() => readSome(this.#fd, target, 0, length, null))).bytesRead;
  }
}

/** Writes to an open file or pipe. Call `flush` at the end. */
export class ByteWriter {
  readonly #fd: number;
  readonly #buffer = new Uint8Array(BUFFER_BYTES);
  #used = 0;
  /** The bytes accepted so far, including those still buffered. */
  position = 0;

  constructor(fd: number) {
    this.#fd = fd;
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.#used + bytes.length > BUFFER_BYTES) await this.flush();
    if (bytes.length > BUFFER_BYTES) {
      await this.#write(bytes);
    } else {
      this.#buffer.set(bytes, this.#used);
      this.#used += bytes.length;
    }
    this.position += bytes.length;
  }

  async flush(): Promise<void> {
    await this.#write(this.#buffer.subarray(0, this.#used));
    this.#used = 0;
  }

  async #write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      const length = Math.min(MAX_IO_BYTES, bytes.length - at);
      at += (await retryOnEagain(() => writeSome(this.#fd, bytes, at, length, null))).bytesWritten;
    }
  }
}

/** Retries on EAGAIN, because another process may have made the pipe non-blocking. */
async function retryOnEagain<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
      await sleep(1);
    }
  }
}

import { read as readAt, write as writeAt } from "node:fs";
import { promisify } from "node:util";
import { sleep } from "../../runtime/time/clock.ts";

const readSome = promisify(readAt);
const writeSome = promisify(writeAt);

/** Maximum bytes per system call, so that signal handlers and progress updates get to run. */
const MAX_IO_BYTES = 8 * 1024 * 1024;

/** Reads and writes below this size go through a buffer. */
const BUFFER_BYTES = 256 * 1024;
/** A record that spans two such reads takes the slow path. */
const READ_AHEAD_BYTES = 1024 * 1024;

/** Reads an open file or pipe. */
export class ByteReader {
  readonly #fd: number;
  /** The last bytes that were read ahead, and how many of them have been taken. */
  buffered: Buffer = Buffer.alloc(0);
  taken = 0;
  /** The bytes read so far. */
  position = 0;
  /** Gets the number of bytes that each system call has read. */
  onRead: ((bytes: number) => void) | undefined;
  /** Where the next system call reads, or null for the descriptor's own position. */
  #offset: number | null;
  /** The bytes at `#offset`, which are read while the caller works. Undefined if that failed. */
  #ahead: Promise<Buffer | undefined> | undefined;

  /** With `offset`, reads a regular file from there, independently of other readers. */
  constructor(fd: number, offset: number | null = null) {
    this.#fd = fd;
    this.#offset = offset;
  }

  /** Needs a reader that was created with `offset` 0. */
  seek(position: number): void {
    this.taken = this.buffered.length;
    this.position = this.#offset = position;
    this.#ahead = undefined;
  }

  /** Returns the next `bytes` bytes if that needs no waiting. Later reads don't overwrite them. */
  tryTake(bytes: number): Uint8Array | undefined {
    return this.trySkip(bytes) ? this.buffered.subarray(this.taken - bytes, this.taken) : undefined;
  }

  trySkip(bytes: number): boolean {
    if (this.taken + bytes > this.buffered.length) return false;
    this.taken += bytes;
    this.position += bytes;
    return true;
  }

  /** Fills `target`, stopping early only at end of file. Returns the number of bytes read. */
  async fill(target: Uint8Array): Promise<number> {
    let at = 0;
    while (at < target.length) {
      const isSmall = target.length - at < BUFFER_BYTES;
      if (this.taken === this.buffered.length && (isSmall || this.#ahead !== undefined))
        await this.#refill(target.length < BUFFER_BYTES);
      const isBuffered = this.taken < this.buffered.length;
      const length = isBuffered ? this.#takeBuffered(target, at) : await this.#read(target.subarray(at));
      if (length === 0) break;
      at += length;
    }
    this.position += at;
    return at;
  }

  /** Reads `bytes` bytes, or fewer at end of file. Allocates in steps, so a corrupt length can't exhaust memory. */
  async take(bytes: number): Promise<Uint8Array> {
    const chunks: Uint8Array[] = [];
    for (let left = bytes; left > 0;) {
      const chunk = new Uint8Array(Math.min(MAX_IO_BYTES, left));
      const length = await this.fill(chunk);
      chunks.push(chunk.subarray(0, length));
      if (length < chunk.length) break;
      left -= length;
    }
    return chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
  }

  async #refill(readsAhead: boolean): Promise<void> {
    const ahead = await this.#ahead;
    this.#ahead = undefined;
    if (ahead === undefined) {
      const buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
      this.buffered = buffer.subarray(0, await this.#read(buffer));
    } else {
      this.buffered = ahead;
      this.#offset! += ahead.length;
      this.onRead?.(ahead.length);
    }
    this.taken = 0;
    if (!readsAhead || this.#offset === null || this.position === 0 || this.buffered.length < BUFFER_BYTES) return;
    const buffer = Buffer.allocUnsafeSlow(READ_AHEAD_BYTES);
    this.#ahead = readSome(this.#fd, buffer, 0, buffer.length, this.#offset).then(
      ({ bytesRead }) => buffer.subarray(0, bytesRead),
      // The file may be closed by now. If not, the next read reports the error.
      () => undefined,
    );
  }

  #takeBuffered(target: Uint8Array, at: number): number {
    const length = Math.min(this.buffered.length - this.taken, target.length - at);
    target.set(this.buffered.subarray(this.taken, this.taken + length), at);
    this.taken += length;
    return length;
  }

  async #read(target: Uint8Array): Promise<number> {
    const length = Math.min(MAX_IO_BYTES, target.length);
    const { bytesRead } = await retryOnEagain(() => readSome(this.#fd, target, 0, length, this.#offset));
    if (this.#offset !== null) this.#offset += bytesRead;
    this.onRead?.(bytesRead);
    return bytesRead;
  }
}

/** Writes to an open file or pipe. Call `flush` at the end. */
export class ByteWriter {
  readonly #fd: number;
  /** The first `used` bytes of `buffer` are yet to be written. A caller may add to them. */
  readonly buffer = Buffer.alloc(BUFFER_BYTES);
  used = 0;
  #written = 0;

  constructor(fd: number) {
    this.#fd = fd;
  }

  /** The bytes accepted so far, including those still buffered. */
  get position(): number {
    return this.#written + this.used;
  }

  /** Buffers the bytes, or returns false if the buffer has no room for them. */
  tryWrite(bytes: Uint8Array): boolean {
    if (this.used + bytes.length > BUFFER_BYTES) return false;
    this.buffer.set(bytes, this.used);
    this.used += bytes.length;
    return true;
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.tryWrite(bytes)) return;
    await this.flush();
    if (this.tryWrite(bytes)) return;
    await this.#write(bytes);
  }

  async flush(): Promise<void> {
    await this.#write(this.buffer.subarray(0, this.used));
    this.used = 0;
  }

  async #write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      const length = Math.min(MAX_IO_BYTES, bytes.length - at);
      at += (await retryOnEagain(() => writeSome(this.#fd, bytes, at, length, null))).bytesWritten;
    }
    this.#written += bytes.length;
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

/** Calls into the core, and buffers over its memory. */

import { dlopen, type FFIFunction, type Pointer, ptr, toArrayBuffer as toArrayBufferOf } from "bun:ffi";

export { type Pointer, ptr, read } from "bun:ffi";

/** Wraps `bytes` bytes at an address. `deallocator` is called with `context` once nothing uses them, on any thread. */
export type ToArrayBuffer = (
  at: Pointer,
  offset: number,
  bytes: number,
  context?: Pointer,
  deallocator?: Pointer,
  /** Whether the bytes should count towards the next garbage collection. Bun always counts them. */
  isCounted?: boolean,
) => ArrayBuffer;

// The cast adds the deallocator parameters, which bun-types omits.
export const toArrayBuffer = toArrayBufferOf as ToArrayBuffer;

/** Returns a buffer over a part of another, which keeps those bytes valid. Bun cannot create one. */
export function subBuffer(_buffer: ArrayBufferLike, _offset: number, _bytes: number): ArrayBuffer | undefined {
  return undefined;
}

const PLACEHOLDER = new Uint8Array(4096);

/** An address for the buffers of handles, which need one but are never read or written. */
export const PLACEHOLDER_AT: Pointer = ptr(PLACEHOLDER);

/** Returns a buffer with the given non-zero length that takes no memory. It must not be read or written. */
export function placeholderBuffer(bytes: number): ArrayBuffer {
  return toArrayBuffer(ptr(PLACEHOLDER), 0, bytes);
}

/** Loads the core. The `ptr` of a function is its address. `warn` reports a fallback that changes behaviour. */
export function openCore<Signatures extends Record<string, FFIFunction>>(
  path: string,
  signatures: Signatures,
  _warn: (message: string) => void,
) {
  return dlopen(path, signatures).symbols;
}

const MFD_CLOEXEC = 1;

/** Creates a memfd and returns its descriptor, or undefined if the system refuses. */
export function createMemoryFile(name: string): number | undefined {
  try {
    // The name "libc.so.6" also works on musl.
    const { symbols } = dlopen("libc.so.6", { memfd_create: { args: ["ptr", "u32"], returns: "i32" } });
    const file = symbols.memfd_create(Buffer.from(`${name}\0`), MFD_CLOEXEC);
    return file < 0 ? undefined : file;
  } catch {
    return undefined;
  }
}

/** Maps a whole file, shared with other processes, until the buffer is garbage-collected. */
export function mapFile(descriptor: number): ArrayBuffer {
  return Bun.mmap(`/proc/self/fd/${descriptor}`, { shared: true }).buffer as ArrayBuffer;
}

/**
 * Returns an array to keep over these bytes of a WebAssembly memory. A view on the memory itself would retain its
 * buffer after the memory grows, and Bun counts the full size of each such buffer.
 */
export const wasmBytes = (view: Uint8Array): Uint8Array => new Uint8Array(toArrayBuffer(ptr(view), 0, view.length));

/** Whether the runtime refuses to detach a buffer that its I/O uses. If not, only a collection proves it unused. */
export const GUARDS_IO: boolean = true;

import { fstatSync } from "node:fs";
import { isArrayBuffer } from "node:util/types";
import { addon, loadAddon } from "./addon.node.ts";
import type * as portable from "./ffi.ts";
import type { Pointer, ToArrayBuffer } from "./ffi.ts";

export const ptr = (view: ArrayBufferView | ArrayBufferLike): Pointer => addon.addressOf(view);

export const read = { u32: (at: Pointer, offset: number): number => addon.readU32(at, offset) };

export const toArrayBuffer: ToArrayBuffer = (at, offset, bytes, context, deallocator, isCounted) =>
  (addon.promptBuffer ?? addon.deferredBuffer)(at + offset, bytes, context ?? 0, deallocator ?? 0, isCounted ? 1 : 0);

export function subBuffer(buffer: ArrayBufferLike, offset: number, bytes: number): ArrayBuffer | undefined {
  if (!isArrayBuffer(buffer) || buffer.resizable || bytes === 0 || offset + bytes > buffer.byteLength) return undefined;
  return addon.subBuffer?.(buffer, offset, bytes);
}

/** The addon replaces this null pointer with the address of a zero-filled block. */
export const PLACEHOLDER_AT = 0 as Pointer;

/** `util.inspect` reads a buffer, so it needs real memory. Pages that are never touched cost nothing. */
export function placeholderBuffer(bytes: number): ArrayBuffer {
  return new ArrayBuffer(bytes);
}

const DEFERRED =
  "This Node.js lacks the V8 functions with which plasmid-store releases objects at once. They are now released when the event loop turns, so a long synchronous loop can fill a store. Update plasmid-store, or use Node.js 26.";

export const openCore = ((path, _signatures, warn) => {
  loadAddon(path);
  const { core, release, drop } = addon;
  // Don't warn on Deno, which runs finalizers promptly even without `promptBuffer`.
  if (addon.promptBuffer === undefined && process.versions.deno === undefined) warn(DEFERRED);
  Object.assign(core.plasmid_release as object, { ptr: release });
  Object.assign(core.plasmid_drop as object, { ptr: drop });
  return { ...core };
}) as typeof portable.openCore;

export function createMemoryFile(name: string): number | undefined {
  const create = addon.core?.plasmid_memory_file as ((name: Uint8Array) => number) | undefined;
  const file = create?.(Buffer.from(`${name}\0`)) ?? -1;
  return file < 0 ? undefined : file;
}

export function mapFile(descriptor: number): ArrayBuffer {
  const { size } = fstatSync(descriptor);
  const at = addon.mapFile(descriptor, size);
  if (at === null) throw new RangeError(`cannot map ${size} bytes of the descriptor ${descriptor}`);
  return toArrayBuffer(at, 0, size, size as Pointer, addon.unmap, true);
}

export const wasmBytes = (view: Uint8Array): Uint8Array => view;

/** Node.js keeps only an address and the buffer object while its I/O needs the bytes. */
export const GUARDS_IO: boolean = false;

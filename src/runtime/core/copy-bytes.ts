import { ptr } from "./ffi.ts";

const PAGE_BYTES = 4096;
/** The size range in which libc copies with `rep movsb`, which can be slow; see `copyBytes`. */
const SLOW_FROM_BYTES = 2048;
const SLOW_TO_BYTES = 1 << 23;
/** A copy is slow if the target is less than this many bytes after the source, modulo the page size. */
const SLOW_DISTANCE = 32;
const PIECE_BYTES = 1 << 14;

const bufferCopy = Buffer.prototype.copy as (
  this: Uint8Array,
  target: Uint8Array,
  targetStart: number,
  sourceStart: number,
  sourceEnd: number,
) => number;

/** Intermediate buffer, allocated on first use. */
let bounce: Uint8Array | null = null;

/**
 * Copies `source` to `target` at offset `at`.
 *
 * libc's `rep movsb` is 15 times slower if the target is just after the source, modulo the page size. That is common
 * here: large arrays and messages are page-aligned, and the header has 3 to 6 bytes. Such copies use a bounce buffer.
 */
export function copyBytes(source: Uint8Array, target: Uint8Array, at: number): void {
  const size = source.length;
  if (size < SLOW_FROM_BYTES || size >= SLOW_TO_BYTES) {
    target.set(source, at);
    return;
  }
  const from = ptr(source);
  const distance = (ptr(target) + at - from) & (PAGE_BYTES - 1);
  if (distance === 0 || distance >= SLOW_DISTANCE) target.set(source, at);
  else copyInTwoSteps(source, from, target, at);
}

function copyInTwoSteps(source: Uint8Array, from: number, target: Uint8Array, at: number): void {
  bounce ??= new Uint8Array(PAGE_BYTES + PIECE_BYTES);
  // Start half a page away from the source and target (modulo the page size), so that neither copy is slow.
  const start = (from + PAGE_BYTES / 2 - ptr(bounce)) & (PAGE_BYTES - 1);
  for (let i = 0; i < source.length; i += PIECE_BYTES) {
    const size = Math.min(PIECE_BYTES, source.length - i);
    bufferCopy.call(source, bounce, start, i, i + size);
    bufferCopy.call(bounce, target, at + i, start, start + size);
  }
}

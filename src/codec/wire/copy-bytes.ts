import { ptr } from "bun:ffi";

const PAGE_BYTES = 4096;
/** The copies that are slow have sizes in this range: shorter ones use other instructions, and so do longer ones than the processor's cache. */
const SLOW_FROM_BYTES = 2048;
const SLOW_TO_BYTES = 1 << 23;
/** A copy is slow if its target begins fewer bytes than these behind the source, counted within a page. */
const SLOW_DISTANCE = 32;
const PIECE_BYTES = 1 << 14;

const bufferCopy = Buffer.prototype.copy as (
  this: Uint8Array,
  target: Uint8Array,
  targetStart: number,
  sourceStart: number,
  sourceEnd: number,
) => number;

/** Made by the first copy that needs it. */
let between: Uint8Array | null = null;

/**
 * Copies bytes to `target` from `at` on.
 *
 * The C library copies with `rep movsb`, which takes 15 times as long if the target is just behind the source within a page. Large arrays begin
 * a page, and so does the message of a large array, where a header of 3 to 6 bytes precedes its bytes. Such a copy takes two steps.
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
  between ??= new Uint8Array(PAGE_BYTES + PIECE_BYTES);
  // Half a page behind the source, and so half a page before the target.
  const start = (from + PAGE_BYTES / 2 - ptr(between)) & (PAGE_BYTES - 1);
  for (let i = 0; i < source.length; i += PIECE_BYTES) {
    const size = Math.min(PIECE_BYTES, source.length - i);
    bufferCopy.call(source, between, start, i, i + size);
    bufferCopy.call(between, target, at + i, start, start + size);
  }
}

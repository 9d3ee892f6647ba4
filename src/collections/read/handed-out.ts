import { handOut, isLeased } from "../../native/views.ts";
import { GUARDS_IO } from "../../runtime/core/ffi.ts";

/** Bun cannot create a second buffer over ordinary memory, so it copies such a chunk, once for all reads. */
const copies = new WeakMap<Uint8Array, Uint8Array<ArrayBuffer>>();

/** Given a view into `chunks`, returns its bytes in a separate ArrayBuffer that the caller can safely transfer. */
export function handOutFrom(chunks: readonly Uint8Array[], view: Uint8Array): Uint8Array {
  if (!GUARDS_IO || isLeased(view.buffer) || view.length === 0) return handOut(view);
  const offsetIn = (chunk: Uint8Array) => view.byteOffset - chunk.byteOffset;
  const chunk = chunks.find(
    each => each.buffer === view.buffer && offsetIn(each) >= 0 && offsetIn(each) + view.length <= each.length,
  )!;
  let copy = copies.get(chunk);
  if (copy === undefined || copy.length === 0) {
    copy = handOut(chunk);
    copies.set(chunk, copy);
  }
  return copy.subarray(offsetIn(chunk), offsetIn(chunk) + view.length);
}

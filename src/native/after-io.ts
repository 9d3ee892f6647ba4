/**
 * Delays the detaching of buffers that I/O may be using. Node.js would detach them, and the I/O's next step would then
 * write nothing, or abort the process.
 */
import { coalesced } from "../base/clock.ts";
import { type Weak, weakRef } from "../runtime/collector.ts";
import { mayIoOutliveDetach } from "../runtime/ffi.ts";
import type { Segment } from "./segment.ts";

const POLL_MS = 20;
/** Bounds the list in a loop that never lets the timer fire. */
const PRUNED_EVERY = 4096;

let waiting: { readonly weak: Weak<ArrayBuffer>; readonly segment: Segment; readonly context?: number }[] = [];

/**
 * Detaches a buffer once no I/O is in flight, unless it is collected first.
 *
 * @param context as for `segment.detach`. Without it, the bytes are released too.
 */
export function detachAfterIo(segment: Segment, buffer: ArrayBuffer, context?: number): void {
  if (waiting.push({ weak: weakRef(buffer), segment, context }) % PRUNED_EVERY === 0) prune();
  schedulePoll();
}

function prune(): void {
  waiting = waiting.filter(({ weak }) => weak.deref() !== undefined);
}

const schedulePoll = coalesced(poll, POLL_MS);

function poll(): void {
  if (mayIoOutliveDetach()) {
    prune();
    if (waiting.length > 0) schedulePoll();
    return;
  }
  for (const { weak, segment, context } of waiting.splice(0)) {
    const buffer = weak.deref();
    if (buffer === undefined || buffer.detached) continue;
    if (context !== undefined) segment.detach(buffer, context);
    else if (segment.detachAndRelease(buffer)) segment.core.plasmid_finish_releases(segment.at);
  }
}

import { attempt } from "../../base/attempt.ts";
import { isInProcess } from "../../native/backend.ts";
import type { Segment } from "../../native/segment.ts";
import { coalesced } from "../../runtime/time/clock.ts";
import { DROPPED_STORE_POLL_MS } from "../timeouts.ts";
import { holderRows } from "./holders.ts";
import { namePagesOf } from "./object-names.ts";
import { statsOf } from "./stats.ts";

/** Maximum number of stores kept open after their Store was garbage collected, so that leaks can't exhaust memory. */
const MAX_KEPT = 8;

/**
 * Segments kept open after their Store was garbage collected. An application often puts objects for other processes and
 * never uses its Store again. Closing a "last-close" store then would delete it before those processes open it.
 */
const kept = new Set<Segment>();

const dropped = new FinalizationRegistry<Segment>(segment => {
  if (!isNeeded(segment)) return;
  if (kept.size >= MAX_KEPT) {
    const empty = hasContent(segment) ? [...kept].find(other => !hasContent(other)) : undefined;
    if (empty === undefined) return;
    kept.delete(empty);
  }
  kept.add(segment);
  schedulePoll();
});

/** Keeps a "last-close" store open after its Store is garbage collected, for as long as `isNeeded` returns true. */
export function keepIfDropped(store: object, segment: Segment): void {
  dropped.register(store, segment, segment);
}

/** Cancels `keepIfDropped` for a closed Store. */
export function forgetStore(segment: Segment): void {
  dropped.unregister(segment);
}

/** Whether to keep a store open: it has named or pinned objects, others have it open, or it was never written to. */
function isNeeded(segment: Segment): boolean {
  const others = isInProcess() ? -1 : segment.core.plasmid_others(segment.at);
  return hasContent(segment) || others > 0 || (others === 0 && statsOf(segment).sealedTotal === 0);
}

/** Whether the store has named or pinned objects, which another process could look up. */
function hasContent(segment: Segment): boolean {
  const scan = () => namePagesOf(segment).some(page => page.length > 0) || holderRows(segment)[0]!.leased.count > 0;
  // It throws if the store was destroyed.
  return attempt(scan) ?? false;
}

const schedulePoll = coalesced(() => {
  for (const segment of kept) if (!isNeeded(segment)) kept.delete(segment);
  if (kept.size > 0) schedulePoll();
}, DROPPED_STORE_POLL_MS);

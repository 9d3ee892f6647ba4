import { startTimeout } from "../../base/clock.ts";
import { isInProcess } from "../../native/backend.ts";
import type { Segment } from "../../native/segment.ts";
import { DROPPED_STORE_POLL_MS } from "../timeouts.ts";
import { holderRows } from "./holders.ts";
import { objectNamesOf } from "./object-info.ts";
import { statsOf } from "./stats.ts";

/** More are closed at once, so that a program that never closes its stores does not fill the memory. */
const MOST = 8;

/**
 * The segments of dropped Stores that stay open. A program often puts something for other processes, and then only waits for them. The engine
 * collects its Store, and a "last-close" store would end before the others open it.
 */
const kept = new Set<Segment>();
let isLooking = false;

const dropped = new FinalizationRegistry<Segment>(segment => {
  if (!isNeeded(segment)) return;
  if (kept.size >= MOST) {
    const empty = hasContent(segment) ? [...kept].find(other => !hasContent(other)) : undefined;
    if (empty === undefined) return;
    kept.delete(empty);
  }
  kept.add(segment);
  lookLater();
});

/** Leaves a "last-close" store open when its Store is dropped, as long as it is needed. If there are too many, those with names or pins come first. */
export function keepIfDropped(store: object, segment: Segment): void {
  dropped.register(store, segment, segment);
}

/** The Store was closed, so that nobody can drop it. */
export function forgetStore(segment: Segment): void {
  dropped.unregister(segment);
}

/** A program may also open a store only to keep it for other processes, which have it open or have yet to use it. */
function isNeeded(segment: Segment): boolean {
  const others = isInProcess() ? -1 : segment.core.plasmid_others(segment.at);
  return hasContent(segment) || others > 0 || (others === 0 && statsOf(segment).sealedTotal === 0);
}

/** Whether another process may look for an object of the store. */
function hasContent(segment: Segment): boolean {
  try {
    return !objectNamesOf(segment).next().done || holderRows(segment)[0]!.leased.count > 0;
  } catch {
    // Somebody destroyed the store.
    return false;
  }
}

function lookLater(): void {
  if (isLooking) return;
  isLooking = true;
  const look = () => {
    isLooking = false;
    for (const segment of kept) if (!isNeeded(segment)) kept.delete(segment);
    if (kept.size > 0) lookLater();
  };
  startTimeout(look, DROPPED_STORE_POLL_MS).unref();
}

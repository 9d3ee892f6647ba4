import { isThisProcess, processKey } from "../../base/system/process-id.ts";
import type { Segment } from "../../native/segment.ts";
import { forcedCollectionsOf } from "../admin/forced-collections.ts";
import { holderRows } from "../admin/holders.ts";

/** The number of full collections that each process has run, by `processKey`. */
export type CollectionCounts = ReadonlyMap<number, number>;

/** Finds out whether others may have dropped the refs that fill the object table. Only their collection shows that. */
export class RefHolders {
  readonly #segment: Segment;
  /** The counts of the holders that did not collect in time. They are not awaited again until they have. */
  #unresponsive: CollectionCounts = new Map();

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  counts(): CollectionCounts {
    return new Map(forcedCollectionsOf(this.#segment).map(row => [processKey(row), row.forcedCollections]));
  }

  /** Whether a holder of refs or views has not collected since `before`. `isLast` gives up on those. */
  expectsRelease(before: CollectionCounts, isLast: boolean): boolean {
    const [, ...rows] = holderRows(this.#segment);
    const hasOtherThreads = this.#segment.core.plasmid_others(this.#segment.at) >= rows.length;
    const holders = rows.filter(
      row => row.handled.count + row.leased.count > 0 && (hasOtherThreads || !isThisProcess(row)),
    );
    const counts = this.counts();
    const late = holders.map(processKey).filter(key => counts.has(key) && counts.get(key) === before.get(key));
    if (isLast) this.#unresponsive = new Map(late.map(key => [key, counts.get(key)!]));
    return late.some(key => counts.get(key) !== this.#unresponsive.get(key));
  }
}

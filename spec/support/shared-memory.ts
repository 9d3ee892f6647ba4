import { existsSync, statfsSync } from "node:fs";
import { totalmem } from "node:os";
import { testRoot } from "../../scripts/support/leftovers.ts";

const space = existsSync(testRoot()) ? statfsSync(testRoot()) : undefined;

/** Whether there is too little shared memory for a store of hundreds of megabytes, as in a container. */
export const isSharedMemorySmall = space !== undefined && space.blocks * space.bsize < 2 ** 30;

/** Whether the machine can run a file named huge.spec.ts. The runner starts only one of those at a time. */
export const hasMemoryForHuge =
  Math.min(totalmem(), process.constrainedMemory() || Infinity) > 20 * 2 ** 30 &&
  (space?.blocks ?? 0) * (space?.bsize ?? 0) > 8 * 2 ** 30;

/** A destroyed store occupies its memory until its last view is collected. */
export function releaseDestroyedStores(): void {
  if (isSharedMemorySmall) Bun.gc(true);
}

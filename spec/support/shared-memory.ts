import { existsSync, statfsSync } from "node:fs";
import { testRoot } from "../../scripts/support/leftovers.ts";

const space = existsSync(testRoot()) ? statfsSync(testRoot()) : undefined;

/** Whether there is too little shared memory for a store of hundreds of megabytes, as in a container. */
export const isSharedMemorySmall = space !== undefined && space.blocks * space.bsize < 2 ** 30;

/** A destroyed store occupies its memory until its last view is collected. */
export function releaseDestroyedStores(): void {
  if (isSharedMemorySmall) Bun.gc(true);
}

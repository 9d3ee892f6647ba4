import type { Store } from "../../src/index.ts";
import type { Result } from "../run/report.ts";
import { median } from "../stats/median.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const BYTES = 16 * 2 ** 20;
const CAPACITY = "24MiB";
/** How many writes are timed after the second one, to find the speed of writing to pages that are already mapped. */
const WARM = 5;

/** Throughput in GB/s of the second write to a new store's pages, and of later writes. */
export interface Writes {
  second: number;
  warm: number;
}

/**
 * Times repeated puts of an array into the same pages. The first put writes to the store's file with a system call, not
 * through the memory mapping, so the second put pays for the page faults.
 */
export function measureWrites(
  newStore: (options: { capacity: string }) => Store,
  destroyStore: (store: Store) => void,
): Writes {
  const value = new Uint8Array(BYTES).fill(7);
  const store = newStore({ capacity: CAPACITY });
  const put = () => {
    const start = performance.now();
    const ref = store.put(value);
    const ms = performance.now() - start;
    store.free(ref);
    return BYTES / ms / 1e6;
  };
  put();
  const second = put();
  const warm = median(Array.from({ length: WARM }, put));
  destroyStore(store);
  return { second, warm };
}

export function secondWriteRow(rounds: readonly Writes[]): Result {
  const second = rounds.map(writes => writes.second);
  const warm = rounds.map(writes => writes.warm);
  const ratio = sampleOf(quotients(second, warm));
  return {
    what: "second write into present pages",
    unit: "GB/s",
    measured: sampleOf(second),
    limit: { what: "warm pages", measured: sampleOf(warm) },
    ratio,
  };
}

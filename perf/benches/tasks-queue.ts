/** Memory use of 100,000 queued tasks while the submitting process (the driver) holds refs to their results. */
import { join } from "node:path";
import { ownBytes } from "../../scripts/support/own-bytes.ts";
import { directory } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { formatNumber } from "../stats/format.ts";
import { exactly } from "../stats/sample.ts";
import { nothing, waitFor } from "../tasks/defined.ts";
import { openPool } from "../tasks/pool.ts";

const TASKS = 100_000;
const DRIVER_BYTES = 500;
const ALL_BYTES = 1000;

await using pool = await openPool({ capacity: "256MiB", maxObjects: 4 * TASKS, queue: 2 * TASKS });
const { store } = pool;
const file = join(directory, "queue-ends");
// Warm up, so that imported modules and compiled code are not counted as the tasks' memory.
await store.get(Array.from({ length: TASKS / 10 }, () => nothing.submit()));
const held = [waitFor.submit(file), waitFor.submit(file)];
await Bun.sleep(100);
const before = await memoryUse();
const refs = Array.from({ length: TASKS }, () => nothing.submit());
const after = await memoryUse();
await Bun.write(file, "");
await store.get(held);
await store.get(refs);

const driver = (after.driver - before.driver) / TASKS;
const inStore = (after.store - before.store) / TASKS;
report({
  what: "memory per queued task, in the driver",
  unit: "bytes",
  measured: exactly(driver),
  tolerated: DRIVER_BYTES,
});
report({
  what: "memory per queued task, in total",
  unit: "bytes",
  measured: exactly(driver + inStore),
  tolerated: ALL_BYTES,
  note: `${formatNumber(inStore)} bytes in the store, for the arguments and the result`,
});

async function memoryUse(): Promise<{ driver: number; store: number }> {
  // The allocator returns pages to the OS some time after a collection, so take the minimum of several samples.
  let driver = Number.POSITIVE_INFINITY;
  for (let i = 0; i < 10; i++) {
    Bun.gc(true);
    await Bun.sleep(100);
    driver = Math.min(driver, ownBytes(process.pid));
  }
  const { used, metadata } = store.stats();
  return { driver, store: used + metadata };
}

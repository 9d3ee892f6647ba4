/**
 * Per-object memory overhead of a store with a million objects and 64 clients, compared with a single-process Map of
 * the same strings.
 */
import { statSync } from "node:fs";
import { join } from "node:path";
import { destroyStore, directory, newStore } from "../run/bench.ts";
import { report, withinBudget } from "../run/report.ts";
import { formatNumber } from "../stats/format.ts";
import { exactly } from "../stats/sample.ts";

/**
 * The number of objects, even in a quick run. The object table grows in large steps, which would distort the per-object
 * result for a smaller count.
 */
const COUNT = 1_000_000;
const BYTES = 100;
/** Two bytes shorter than `BYTES`, because encoding adds a two-byte header. */
const VALUE = "x".repeat(BYTES - 2);
const perString = bytesOfMap();
const store = newStore({ capacity: "256MiB", maxObjects: 1_048_576, maxClients: 64 });
const file = join(directory, `${store.name}.plasmid`);
const fileBytes = () => statSync(file).blocks * 512;

const before = { ...store.stats(), fileBytes: fileBytes() };
for (let i = 0; i < COUNT; i++) store.put(VALUE, { pin: false });
const after = { ...store.stats(), fileBytes: fileBytes() };
const evicted = after.evictedTotal;
const objects = after.objects - before.objects;
destroyStore(store);
if (evicted > 0 || objects !== COUNT) throw new Error(`${objects} of ${COUNT} objects exist, ${evicted} were evicted`);

const tables = (after.metadata - before.metadata) / COUNT;
const aligned = (after.used - before.used) / COUNT - BYTES;
const grown = (after.fileBytes - before.fileBytes) / COUNT;
const what = "store overhead per object, 64 clients";
report({ what, unit: "bytes", ...withinBudget(192, exactly(tables)) });
report({
  what,
  unit: "bytes",
  measured: exactly(tables),
  limit: { what: "Map overhead per string", measured: exactly(perString) },
  note:
    `${formatNumber(COUNT)} objects of ${BYTES} bytes; alignment adds ${formatNumber(aligned)}; ` +
    `the file grows by ${formatNumber(grown)} bytes per object`,
});

/** A Map's memory overhead per string, excluding the string's own bytes. */
function bytesOfMap(): number {
  const text = Buffer.from(VALUE);
  const resident = () => {
    Bun.gc(true);
    return process.memoryUsage.rss();
  };
  const empty = resident();
  const map = new Map<number, string>();
  for (let i = 0; i < COUNT; i++) map.set(i, text.toString("latin1"));
  return (resident() - empty) / map.size - VALUE.length;
}

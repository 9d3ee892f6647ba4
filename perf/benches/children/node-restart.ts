/** Runs on Bun and on Node.js, as a service that has just started: loads a cache's snapshot, and saves it again. */
import { strictEqual } from "node:assert";
import { Cache } from "../../../src/cache/index.ts";
import { load, save } from "../../../src/snapshot/index.ts";
import { directory } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";

const [file, entries] = process.argv.slice(2) as [string, string];

async function msOf(call: () => Promise<{ objects: number }>): Promise<number> {
  const start = performance.now();
  strictEqual((await call()).objects, Number(entries));
  return performance.now() - start;
}

using cache = Cache.open(`restart-${process.pid}`, { directory, capacity: "512MiB", lifetime: "last-close" });
respond({
  load: await msOf(() => load(cache, file, { once: true })),
  save: await msOf(() => save(cache, `${file}.${process.pid}`)),
});

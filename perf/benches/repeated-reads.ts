/** What it costs that each read of an object has addresses of its own, while earlier reads may still be in use. */
import { readFileSync } from "node:fs";
import { do_not_optimize } from "mitata";
import { Cache } from "../../src/cache/index.ts";
import { directory, times } from "../run/bench.ts";
import { against, report, withinBudget } from "../run/report.ts";
import { inRounds, perSecond } from "../run/rounds.ts";
import { sampleOf } from "../stats/sample.ts";
import { nothing, sampleOfThree, scan, scanKept } from "../tasks/defined.ts";
import { openPool } from "../tasks/pool.ts";

const MIB = 2 ** 20;
const WARM_UPS = 2;
const HELD_READS = 16;

await using pool = await openPool({ capacity: "512MiB", workers: 1 });
const ref = pool.store.put(new Float64Array((128 * MIB) / 8).fill(1));

/** Returns the microseconds per call of both kinds, measured in alternating rounds. */
async function compare(calls: number, ...kinds: (() => Promise<unknown>)[]): Promise<[number[], number[]]> {
  const results: [number[], number[]] = [[], []];
  for (let round = 0; round < WARM_UPS + times(10, 3); round++) {
    for (const [kind, call] of kinds.entries()) {
      const start = performance.now();
      for (let i = 0; i < calls; i++) await call();
      if (round >= WARM_UPS) results[kind]!.push(((performance.now() - start) * 1000) / calls);
    }
  }
  return results;
}

const sparse = await compare(
  200,
  () => pool.run(sampleOfThree, ref),
  () => pool.run(nothing),
);
report({ what: "task that reads 3 values of 128 MiB", ...against("an empty task", "µs", ...sparse) });
const scans = await compare(
  8,
  () => pool.run(scan, ref),
  () => pool.run(scanKept, [ref]),
);
report({ what: "task that scans 128 MiB", ...against("scanning a kept view", "µs", ...scans) });

const privateMiB = () => Number(readFileSync("/proc/self/status", "utf8").match(/RssAnon:\s+(\d+)/)![1]) / 1024;
const before = privateMiB();
const reads = Array.from({ length: HELD_READS }, () => pool.store.getSync(ref));
const growth = Math.max(1, privateMiB() - before);
do_not_optimize(reads);
report({
  what: `private memory of ${HELD_READS} reads of 128 MiB`,
  unit: "MiB",
  ...withinBudget(8, sampleOf([growth])),
});

const name = `repeated-reads-${process.pid}`;
const cache = Cache.open<Uint8Array>(name, { directory, capacity: "16MiB" });
cache.set("small", new Uint8Array(64));
for (const kiB of [64, 256, 1024]) {
  const bytes = new Uint8Array(kiB * 1024).fill(1);
  cache.set("large", bytes);
  const { hit, copy } = await inRounds({
    hit: count => {
      for (let i = 0; i < count; i++) do_not_optimize(cache.get("large"));
    },
    copy: count => {
      for (let i = 0; i < count; i++) do_not_optimize([cache.get("small"), bytes.slice()]);
    },
  });
  report({
    what: `cache hit of ${kiB} KiB`,
    ...against("a small hit and a copy", "/s", perSecond(hit), perSecond(copy)),
  });
}
cache.close();
Cache.destroy(name, { directory });

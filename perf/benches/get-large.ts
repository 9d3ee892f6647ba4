/**
 * Measures a get of an array (1 MiB to 4 GiB) that the process is not already using. The garbage collector counts the
 * bytes of every ArrayBuffer, even in shared memory, so larger arrays trigger more collections and leave colder caches.
 * The baseline wraps the same bytes in an ArrayBuffer through FFI, and so pays the same cost. The difference is the
 * store's overhead.
 */
import { join } from "node:path";
import { destroyStore, newStore, quick, times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { formatNumber } from "../stats/format.ts";
import { exactly, quantile, sampleOf } from "../stats/sample.ts";
import { FROM_HERE, TO_HERE } from "./children/marks.ts";

const MIB = 2 ** 20;
const SIZES: Record<string, number> = quick
  ? { "1 MiB": MIB, "1 GiB": 1024 * MIB }
  : { "1 MiB": MIB, "16 MiB": 16 * MIB, "256 MiB": 256 * MIB, "1 GiB": 1024 * MIB, "4 GiB": 4096 * MIB };
const store = newStore({ capacity: "5400MiB" });
for (const [name, bytes] of Object.entries(SIZES)) {
  const draft = store.allocateUnsafe(Uint8Array, bytes, { name, pin: true });
  draft.view[0] = 1;
  draft.seal();
}

interface Getter {
  ms: number;
  times: number[];
}

const getter = join(import.meta.dir, "children", "getter.ts");

async function get(mode: "get" | "bare", name: string, logGc: boolean): Promise<Getter & { log: string }> {
  const child = Bun.spawn([process.execPath, getter, mode, store.name, name, String(times(5_000))], {
    env: { ...process.env, ...(logGc && { BUN_JSC_logGC: "1" }) },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const [text, log] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  if ((await child.exited) !== 0) throw new Error(log);
  return { ...(JSON.parse(text) as Getter), log };
}

/** The fraction of the measured time spent in GC pauses. */
function gcFraction({ log, ms }: Getter & { log: string }): number {
  const measured = log.slice(log.indexOf(FROM_HERE), log.indexOf(TO_HERE));
  let stopped = 0;
  for (const [, pauses] of measured.matchAll(/p=([\d.]+)ms/g)) stopped += Number(pauses);
  return stopped / ms;
}

const medians: { get: number[]; bare: number[] } = { get: [], bare: [] };
// Each size is measured in fresh processes.
for (const name of Object.keys(SIZES)) {
  const { times: us, ms } = await get("get", name, false);
  const { times: bareUs, ms: bareMs } = await get("bare", name, false);
  const share = gcFraction(await get("get", name, true));
  const sorted = us.sort((a, b) => a - b);
  const measured = sampleOf(sorted);
  const bare = sampleOf(bareUs);
  medians.get.push(measured.median);
  medians.bare.push(bare.median);
  report({
    what: `get of an array not held, ${name}`,
    unit: "µs",
    measured,
    limit: { what: "an FFI ArrayBuffer over it", measured: bare },
    note: `p99 ${formatNumber(quantile(sorted, 0.99))} µs, worst ${formatNumber(sorted.at(-1)!)} µs; collector ${formatNumber(share * 100)} % of the time`,
  });
  report({
    what: `  ${name}, mean with the release and all collections`,
    unit: "µs",
    measured: exactly((ms * 1e3) / us.length),
    limit: { what: "an FFI ArrayBuffer over it", measured: exactly((bareMs * 1e3) / bareUs.length) },
  });
}
const bareSpread = Math.max(...medians.bare) / Math.min(...medians.bare);
report({
  what: "get of an array not held, the slowest size",
  unit: "µs",
  measured: exactly(Math.max(...medians.get)),
  limit: { what: "the fastest size", measured: exactly(Math.min(...medians.get)) },
  note: `FFI ArrayBuffers reach ${formatNumber(1 / bareSpread)}`,
});
destroyStore(store);

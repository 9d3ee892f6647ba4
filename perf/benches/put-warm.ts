/** A put of 800 MB into previously used pages. The baseline is the fastest copy into the same mapping. */
import { ptr } from "bun:ffi";
import { destroyStore, newStore, times } from "../run/bench.ts";
import { flightDoubles } from "../run/flights.ts";
import { copies, copy } from "../run/limits.ts";
import { report } from "../run/row.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const BYTES = 800_000_000;
const source = await flightDoubles(BYTES / 8);
// Only one object fits, so each put reuses the previous one's pages.
const store = newStore({ capacity: "1000MB" });

type Method = keyof typeof copies;
const methods = Object.keys(copies) as Method[];
const puts: number[] = [];
const limits: Record<Method, number[]> = { memcpy: [], "non-temporal stores": [], "two threads of those": [] };

function put(): number {
  const start = performance.now();
  const ref = store.put(source);
  const ms = performance.now() - start;
  store.free(ref);
  return ms;
}

// Copies into the writable mapping of a draft, as a put does.
function copyAll(): void {
  const draft = store.allocateUnsafe(Float64Array, source.length);
  const to = ptr(draft.view);
  const from = ptr(source);
  for (const method of methods) {
    const start = performance.now();
    copy(to, from, BYTES, method);
    limits[method].push(performance.now() - start);
  }
  draft.abort();
}

put();
copyAll();
for (const method of methods) limits[method].length = 0;
for (let i = 0; i < times(20); i++) {
  puts.push(put());
  copyAll();
}
destroyStore(store);

const speeds = (ms: readonly number[]) => sampleOf(ms.map(value => BYTES / value / 1e6));
const perThread = methods.filter(method => method !== "two threads of those");
const best = perThread.sort((a, b) => speeds(limits[b]).median - speeds(limits[a]).median)[0]!;
for (const method of [best, "two threads of those"] as const) {
  const ratio = sampleOf(quotients(limits[method], puts));
  const hasGoal = method === best;
  report({
    what: hasGoal ? "put of 800 MB, warm pages" : "  the same beside two threads that copy",
    unit: "GB/s",
    measured: speeds(puts),
    limit: { what: method, measured: speeds(limits[method]) },
    ratio,
    ...(hasGoal && { goal: "at least 0.95", reached: ratio.median >= 0.95 }),
  });
}

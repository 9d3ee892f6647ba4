/** Large puts into previously used pages, against `set` and a memcpy on all cores into the same store. */
import { ptr } from "bun:ffi";
import { destroyStore, newStore, quick, times } from "../run/bench.ts";
import { flightDoubles } from "../run/flights.ts";
import { copy } from "../run/limits.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const MIB = 2 ** 20;
const SIZES: Record<string, number> = quick
  ? { "4 MiB": 4 * MIB, "256 MiB": 256 * MIB }
  : { "1 MiB": MIB, "4 MiB": 4 * MIB, "16 MiB": 16 * MIB, "256 MiB": 256 * MIB, "800 MB": 800_000_000 };
/** Each sample copies at least this much, so that it runs with the state of the caches that its own method leaves. */
const SAMPLE_BYTES = 128 * MIB;
const MIN_PARALLEL_BYTES = 16 * MIB;
/** Rounds that fault the pages in, and in which the store times its methods of copying. */
const WARM_UPS = 3;

const doubles = await flightDoubles(Math.max(...Object.values(SIZES)) / 8);
const store = newStore({ capacity: "1700MB" });
// One draft serves all baselines. An ended draft holds its pages until it is collected, so puts would get fresh ones.
const draft = store.allocateUnsafe(Float64Array, doubles.length);

/** Returns the rate of `work` in GB/s. */
function rateOf(bytes: number, work: () => void): number {
  const count = Math.ceil(SAMPLE_BYTES / bytes);
  const start = performance.now();
  for (let i = 0; i < count; i++) work();
  return (count * bytes) / (performance.now() - start) / 1e6;
}

function measure(source: Float64Array): Record<"put" | "set" | "parallel", number> {
  const bytes = source.byteLength;
  const put = rateOf(bytes, () => store.free(store.put(source)));
  const set = rateOf(bytes, () => draft.view.set(source));
  const parallel = rateOf(bytes, () => copy(ptr(draft.view), ptr(source), bytes, "memcpy on all cores"));
  return { put, set, parallel };
}

for (const [size, bytes] of Object.entries(SIZES)) {
  const source = doubles.subarray(0, bytes / 8);
  const rounds = Array.from({ length: WARM_UPS + times(15) }, () => measure(source)).slice(WARM_UPS);
  const puts = rounds.map(({ put }) => put);
  const row = (what: string, limit: string, rates: number[], goal: number) => {
    const ratio = sampleOf(quotients(puts, rates));
    report({
      what,
      unit: "GB/s",
      measured: sampleOf(puts),
      limit: { what: limit, measured: sampleOf(rates) },
      ratio,
      goal,
    });
  };
  row(
    `put of ${size}, warm pages`,
    "TypedArray.set",
    rounds.map(({ set }) => set),
    0.9,
  );
  if (bytes >= MIN_PARALLEL_BYTES)
    row(
      `  ${size} against all cores`,
      "memcpy on all cores",
      rounds.map(({ parallel }) => parallel),
      0.95,
    );
}
draft.abort();
destroyStore(store);

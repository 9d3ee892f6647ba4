/**
 * Large puts into previously used pages, against `set` and a copy on all cores into the same store. That copy uses
 * memcpy or non-temporal stores, whichever is faster, so the ratio to it is about 1 on any processor.
 */
import { ptr } from "bun:ffi";
import { destroyStore, newStore, quick, times } from "../run/bench.ts";
import { flightDoubles } from "../run/flights.ts";
import { copy, PARALLEL_COPIES } from "../run/limits.ts";
import { against, report } from "../run/report.ts";
import { median } from "../stats/median.ts";

const MIB = 2 ** 20;
const SIZES: Record<string, number> = quick
  ? { "4 MiB": 4 * MIB, "256 MiB": 256 * MIB }
  : { "1 MiB": MIB, "4 MiB": 4 * MIB, "16 MiB": 16 * MIB, "256 MiB": 256 * MIB, "800 MB": 800_000_000 };
/** Each sample copies at least this much, so that it runs with the state of the caches that its own method leaves. */
const SAMPLE_BYTES = 128 * MIB;
/** Below this size, starting its threads takes too much of the copy on all cores for it to be a limit. */
const MIN_PARALLEL_BYTES = 16 * MIB;
/**
 * The store chooses its method of copying again after this many puts of a size (TRIAL_PERIOD in copy.c). Small copies
 * are timed so briefly that it sometimes chooses a slow one, so each sample of them has a choice of its own.
 */
const PUTS_PER_TRIAL = 512;
/** Rounds that fault the pages in, and in which the store times its methods of copying. */
const WARM_UPS = 3;

const doubles = await flightDoubles(Math.max(...Object.values(SIZES)) / 8);
const store = newStore({ capacity: "1700MB" });
// One draft serves all baselines. An ended draft holds its pages until it is collected, so puts would get fresh ones.
const draft = store.allocateUnsafe(Float64Array, doubles.length);

/** Returns the rate of `work` in GB/s. */
function rateOf(bytes: number, work: () => void, count = Math.ceil(SAMPLE_BYTES / bytes)): number {
  const start = performance.now();
  for (let i = 0; i < count; i++) work();
  return (count * bytes) / (performance.now() - start) / 1e6;
}

function measure(source: Float64Array): { put: number; set: number; parallel: number[] } {
  const bytes = source.byteLength;
  const isSmall = bytes < MIN_PARALLEL_BYTES;
  const put = rateOf(bytes, () => store.free(store.put(source)), isSmall ? PUTS_PER_TRIAL : undefined);
  const set = rateOf(bytes, () => draft.view.set(source));
  const parallel = PARALLEL_COPIES.map(method =>
    rateOf(bytes, () => copy(ptr(draft.view), ptr(source), bytes, method)),
  );
  return { put, set, parallel };
}

for (const [size, bytes] of Object.entries(SIZES)) {
  const source = doubles.subarray(0, bytes / 8);
  const rounds = Array.from({ length: WARM_UPS + times(15) }, () => measure(source)).slice(WARM_UPS);
  const puts = rounds.map(({ put }) => put);
  const sets = rounds.map(({ set }) => set);
  const [fastest] = PARALLEL_COPIES.map((method, i) => ({
    method,
    rates: rounds.map(({ parallel }) => parallel[i]!),
  })).sort((a, b) => median(b.rates) - median(a.rates));
  const allCores = median(fastest!.rates);
  report({ what: `put of ${size}, warm pages`, ...against("TypedArray.set", "GB/s", puts, sets), allCores });
  if (bytes < MIN_PARALLEL_BYTES) continue;
  report({ what: `  ${size} against all cores`, ...against(fastest!.method, "GB/s", puts, fastest!.rates) });
}
draft.abort();
destroyStore(store);

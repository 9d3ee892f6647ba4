/**
 * Allocates and seals an 800 MB object that is built in place. Writing 800 MB flushes the CPU caches, so cache misses
 * dominate the time. For a fair comparison, the two baselines also write 800 MB between their timed calls. One baseline
 * creates and detaches an ArrayBuffer over existing memory, which is Bun's part of the cost. The other seals an 8-byte
 * draft.
 */
import { type Pointer, ptr, toArrayBuffer } from "bun:ffi";
import type { Store } from "../../src/index.ts";
import { destroyStore, newStore, times } from "../run/bench.ts";
import { against, report } from "../run/report.ts";
import { median } from "../stats/median.ts";

const LENGTH = 100_000_000;
const ROUNDS = times(25);
const CALLS_PER_ROUND = 10;
const WARM_UP_CALLS = 20_000;

/** Times to allocate (`begin`) and to seal or detach (`end`), in µs. */
interface Timings {
  begin: number[];
  end: number[];
}

// A stale pointer on the stack can keep the previous draft alive, so two have to fit.
const store = newStore({ capacity: "1700MB" });
const small = newStore({ capacity: "16MB" });
const own = new Float64Array(LENGTH);
const ownAt = ptr(own) as Pointer;

/** Writes to every page of `view`: all of its bytes if `whole` is set, otherwise one number per page. */
function write(view: Float64Array, whole: boolean): void {
  if (whole) view.fill(Math.random());
  else for (let i = 0; i < view.length; i += 512) view[i] = i;
}

function timed<T>(us: number[], work: () => T): T {
  const start = performance.now();
  const result = work();
  us.push((performance.now() - start) * 1e3);
  return result;
}

function draft(of: Store, length: number, { begin, end }: Timings, whole: boolean): void {
  const created = timed(begin, () => of.allocateUnsafe(Float64Array, length));
  write(length === LENGTH ? created.view : own, whole);
  of.free(timed(end, () => created.seal()));
}

function bare({ begin, end }: Timings, whole: boolean): void {
  const view = timed(begin, () => new Float64Array(toArrayBuffer(ownAt, 0, own.byteLength)));
  write(view, whole);
  timed(end, () => view.buffer.transfer(0));
}

const variants = {
  large: (timings: Timings, whole: boolean) => draft(store, LENGTH, timings, whole),
  small: (timings: Timings, whole: boolean) => draft(small, 1, timings, whole),
  bare,
};
type Variant = keyof typeof variants;

for (let i = 0; i < times(WARM_UP_CALLS); i++) {
  for (const of of [store, small]) of.free(of.allocateUnsafe(Float64Array, 1).seal());
}
const medians: Record<Variant, Timings> = {
  large: { begin: [], end: [] },
  small: { begin: [], end: [] },
  bare: { begin: [], end: [] },
};
// Round 0 faults the pages in and is not recorded.
for (let round = 0; round <= ROUNDS; round++) {
  for (const [variant, work] of Object.entries(variants) as [Variant, (typeof variants)[Variant]][]) {
    const timings: Timings = { begin: [], end: [] };
    // Yield to the event loop so that the garbage collector can run, as it would in an application.
    await Bun.sleep(0);
    for (let i = 0; i < CALLS_PER_ROUND; i++) work(timings, i === 0);
    if (round === 0) continue;
    medians[variant].begin.push(median(timings.begin));
    medians[variant].end.push(median(timings.end));
  }
}
destroyStore(small);
destroyStore(store);

function reportStep(what: string, part: keyof Timings, limit: string): void {
  const us = medians.large[part];
  report({ what, ...against(limit, "µs", us, medians.bare[part]) });
  // Shows whether the cost grows with the size.
  report({ what, ...against("8 bytes, with equally cold caches", "µs", us, medians.small[part]) });
}
reportStep("allocateUnsafe of 800 MB, warm pages", "begin", "an ArrayBuffer of the same size");
reportStep("seal of 800 MB already written", "end", "detaching a buffer of that size");

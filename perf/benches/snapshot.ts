/**
 * Measures `save` and `load` of 2 million named objects: their speed, the longest pause of the event loop, and their
 * private memory, which must not grow with the number of objects.
 */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ownBytes } from "../../scripts/support/own-bytes.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { destroyStore, diskDirectory, newStore, quick } from "../run/bench.ts";
import { report, withinBudget } from "../run/report.ts";
import { formatNumber } from "../stats/format.ts";
import { exactly } from "../stats/sample.ts";

const OBJECTS = quick ? 200_000 : 2_000_000;
const MIB = 2 ** 20;
/** Allows for the garbage between two collections. 40 bytes per object would exceed it. */
const BUDGET_MIB = 64;

mkdirSync(diskDirectory, { recursive: true });
const file = join(diskDirectory, "snapshot.save");

async function measure(call: () => Promise<unknown>) {
  Bun.gc(true);
  const start = performance.now();
  const before = ownBytes(process.pid);
  let [peak, pauseMs, tick] = [before, 0, start];
  const timer = setInterval(() => {
    pauseMs = Math.max(pauseMs, performance.now() - tick);
    peak = Math.max(peak, ownBytes(process.pid));
    tick = performance.now();
  }, 1);
  await call();
  clearInterval(timer);
  return { seconds: (performance.now() - start) / 1000, mib: (peak - before) / MIB, pauseMs };
}

async function roundTrip(count: number) {
  const options = { capacity: count * 320 };
  const from = newStore(options);
  for (let i = 0; i < count; i++)
    from.put({ id: i, city: "Lisbon" }, { name: `places/${i}`, pin: "name" })[Symbol.dispose]();
  const saved = await measure(() => save(from, file));
  destroyStore(from);
  const to = newStore(options);
  const loaded = await measure(() => load(to, file, { once: true }));
  if (!to.contains(`places/${count - 1}`)) throw new Error("the load is incomplete");
  destroyStore(to);
  rmSync(file);
  return { save: saved, load: loaded };
}

const few = await roundTrip(OBJECTS / 10);
const many = await roundTrip(OBJECTS);
for (const call of ["save", "load"] as const) {
  const { seconds, mib, pauseMs } = many[call];
  const what = `${call} of ${formatNumber(OBJECTS)} objects`;
  report({
    what,
    unit: "/s",
    measured: exactly(OBJECTS / seconds),
    note: `${formatNumber(seconds)} s; the event loop paused for at most ${formatNumber(pauseMs)} ms`,
  });
  report({
    what: `${what}: growth of private memory`,
    unit: "MiB",
    ...withinBudget(BUDGET_MIB, exactly(Math.max(mib, 0.1))),
    note: `${formatNumber(few[call].mib)} MiB for a tenth as many`,
  });
}

/**
 * Compares the throughput of small gets and puts in two processes with that in one. A CPU-only loop shows the best
 * possible speed-up from a second core.
 */
import { destroyStore, newStore, times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nowNs } from "../run/limits.ts";
import { report } from "../run/report.ts";
import { quotients, type Sample, sampleOf } from "../stats/sample.ts";

type Operation = "get" | "put" | "compute";

const WINDOW_MS = 200;
/** If the CPU-only loop gains less than this, the machine has no second core to spare. */
const MIN_SPEED_UP = 1.5;
const store = newStore({ capacity: "64MiB" });
for (let i = 0; i < 1_000; i++) store.put({ id: i, b: "xyz" }, { name: `small/${i}`, pin: true });

/** Starts all children at the same moment, and returns their total operations per second. */
async function together(children: readonly Child[]): Promise<number> {
  const fromNs = nowNs() + 5e6;
  const counts = await Promise.all(children.map(child => child.request<number>({ fromNs, ms: WINDOW_MS })));
  return (counts.reduce((a, b) => a + b) * 1e3) / WINDOW_MS;
}

/** Alternates between each child running alone and both running together. */
async function measure(what: Operation): Promise<{ one: number[]; both: number[] }> {
  await using first = new Child("worker", [what, store.name]);
  await using second = new Child("worker", [what, store.name]);
  await Promise.all([first.receive(), second.receive()]);
  const one: number[] = [];
  const both: number[] = [];
  for (let i = 0; i < times(20); i++) {
    const alone = (await together([first])) + (await together([second]));
    one.push(alone / 2);
    both.push(await together([first, second]));
  }
  return { one, both };
}

const cores = await measure("compute");
const speedUp = sampleOf(quotients(cores.both, cores.one));
for (const what of ["get", "put"] as const) {
  const { one, both } = await measure(what);
  const times: Sample = sampleOf(quotients(both, one));
  const alone = sampleOf(one);
  report({
    what: `small ${what}s of two processes at once`,
    unit: "/s",
    measured: sampleOf(both),
    limit: { what: "one process", measured: alone },
    ratio: times,
    isInconclusive: speedUp.median < MIN_SPEED_UP,
  });
}
report({
  what: "  the same for a CPU-bound loop",
  unit: "/s",
  measured: sampleOf(cores.both),
  limit: { what: "one process", measured: sampleOf(cores.one) },
  ratio: speedUp,
});
destroyStore(store);

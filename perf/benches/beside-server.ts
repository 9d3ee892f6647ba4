/**
 * Measures calls on a local store, with and without a `plasmid serve` process attached to it. The server must not slow
 * down small calls. It should speed up puts into a nearly full store, because it moves objects to disk ahead of time.
 */
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Store } from "../../src/index.ts";
import { destroyStore, diskDirectory, newStore, times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { inRounds } from "../run/rounds.ts";
import { serveStore } from "../run/served.ts";
import { medianInterval } from "../stats/bootstrap.ts";
import { formatNumber } from "../stats/format.ts";
import { exactly, quantile, quotients, sampleOf } from "../stats/sample.ts";

const MIB = 2 ** 20;

await reportSmall();
await reportNearlyFull();

/**
 * Measures small calls on two stores, only one of which has a server. The server alternates between them, because even
 * identical stores differ in speed by more than the effect being measured.
 */
async function reportSmall(): Promise<void> {
  const stores = [newStore({ capacity: "64MiB" }), newStore({ capacity: "64MiB" })] as const;
  const batches = stores.map(store => {
    for (let i = 0; i < 1000; i++) store.put({ id: i }, { name: `small/${i}`, pin: true });
    return {
      put: (count: number) => {
        for (let i = 0; i < count; i++) store.put(i);
      },
      get: (count: number) => {
        for (let i = 0; i < count; i++) store.peek(`small/${i % 1000}`);
      },
    };
  });
  const half = async (served: number) => {
    const { server } = await serveStore(stores[served]!.name);
    const [beside, alone] = [batches[served]!, batches[1 - served]!];
    // Let the server's JIT compilation finish.
    await Bun.sleep(300);
    const [busyNs, startMs] = [cpuTimeNs(server.pid), performance.now()];
    const ns = await inRounds(
      { besidePut: beside.put, alonePut: alone.put, besideGet: beside.get, aloneGet: alone.get },
      80,
    );
    const share = (cpuTimeNs(server.pid) - busyNs) / 1e6 / (performance.now() - startMs);
    await server[Symbol.asyncDispose]();
    return { ...ns, share };
  };
  const pairs = [];
  for (let i = 0; i < times(12, 1); i++) pairs.push([await half(0), await half(1)]);
  const halves = pairs.flat();
  const share = sampleOf(halves.map(({ share }) => 100 * share)).median;
  for (const [what, beside, alone] of [
    ["put", "besidePut", "alonePut"],
    ["get", "besideGet", "aloneGet"],
  ] as const) {
    const ratios = pairs.map(pair => {
      const [first, second] = pair.map(ns => sampleOf(quotients(ns[alone], ns[beside])).median);
      return Math.sqrt(first! * second!);
    });
    const ratio = sampleOf(ratios);
    const { low, high } = medianInterval(ratios);
    report({
      what: `small ${what} with an idle server`,
      unit: "ns",
      measured: sampleOf(halves.flatMap(ns => ns[beside])),
      limit: { what: "without a server", measured: sampleOf(halves.flatMap(ns => ns[alone])) },
      ratio,
      note: `95% interval ${low.toFixed(3)} to ${high.toFixed(3)}; the server uses ${formatNumber(share)}% of a core`,
    });
  }
  for (const store of stores) destroyStore(store);
}

/** Total CPU time of a process's threads. */
function cpuTimeNs(pid: number): number {
  const tasks = `/proc/${pid}/task`;
  return readdirSync(tasks).reduce(
    (sum, id) => sum + Number.parseInt(readFileSync(`${tasks}/${id}/schedstat`, "latin1"), 10),
    0,
  );
}

async function reportNearlyFull(): Promise<void> {
  const CAPACITY = 256 * MIB;
  const value = new Uint8Array(MIB).fill(1);
  const filled = (name: string) => {
    const spill = join(diskDirectory, name);
    mkdirSync(spill, { recursive: true });
    const store = newStore({ capacity: CAPACITY, spill: [spill] });
    while (store.stats().used < 0.95 * CAPACITY) store.put(value, { pin: true });
    return store;
  };
  const alone = filled("alone");
  const beside = filled("beside");
  const { server } = await serveStore(beside.name);
  const put = (store: Store) => {
    const start = performance.now();
    store.put(value, { pin: true });
    return performance.now() - start;
  };
  const ms: { beside: number[]; alone: number[] } = { beside: [], alone: [] };
  for (let i = 0; i < times(400, 200); i++) {
    ms.beside.push(put(beside));
    ms.alone.push(put(alone));
    // Throttle to 50 MiB/s, which a disk can sustain.
    await Bun.sleep(20);
  }
  await server[Symbol.asyncDispose]();
  const p99 = (values: number[]) =>
    quantile(
      values.toSorted((a, b) => a - b),
      0.99,
    );
  report({
    what: "p99 of a put of 1 MiB into a store that is 95% full",
    unit: "ms",
    measured: exactly(p99(ms.beside)),
    limit: { what: "without a server", measured: exactly(p99(ms.alone)) },
    note: `median ${formatNumber(sampleOf(ms.beside).median)} ms, without a server ${formatNumber(sampleOf(ms.alone).median)} ms`,
  });
  for (const store of [alone, beside]) destroyStore(store);
}

/** Tasks with a 100 MB array as argument or result, compared with copying it to a Worker and back. */
import { ptr } from "bun:ffi";
import { times } from "../run/bench.ts";
import { copy } from "../run/limits.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";
import { lastOf, same } from "../tasks/defined.ts";
import { openPool } from "../tasks/pool.ts";

const LENGTH = 12_500_000;
const SMALL = 125;
const WARM_UPS = 3;
/** How often each round repeats a call that is too short to time individually. */
const CALLS = 50;

await using pool = await openPool({ capacity: "640MiB" });
const { store } = pool;
const values = new Float64Array(LENGTH).fill(0.5);
const target = new Float64Array(LENGTH).fill(1);
const large = store.put(values);
const small = store.put(values.slice(0, SMALL));
const worker = new Worker(new URL("../tasks/peer-worker.ts", import.meta.url));
const ms = {
  large: [] as number[],
  small: [] as number[],
  same: [] as number[],
  copy: [] as number[],
  worker: [] as number[],
};

for (let round = 0; round < WARM_UPS + times(30, 5); round++) {
  const found = {
    large: await msOf(() => readLast(large)),
    small: await msOf(() => readLast(small)),
    same: await msOf(returnSame),
    copy: await msOf(async () => copy(ptr(target), ptr(values), values.byteLength, "non-temporal stores")),
    worker: await msOf(postCopy),
  };
  if (round >= WARM_UPS) for (const name of Object.keys(ms) as (keyof typeof ms)[]) ms[name].push(found[name]);
}
worker.terminate();

const ratio = sampleOf(quotients(ms.small, ms.large));
const perCall = (all: readonly number[]) => sampleOf(all.map(one => (one / CALLS) * 1000));
report({
  what: "task with a 100 MB argument",
  unit: "µs",
  measured: perCall(ms.large),
  limit: { what: "with a 1 KB argument", measured: perCall(ms.small) },
  ratio,
});
const copies = sampleOf(quotients(ms.copy, ms.same));
const returned = { what: "task that returns its 100 MB argument", unit: "ms", measured: sampleOf(ms.same) };
report({
  ...returned,
  limit: { what: "a copy by non-temporal stores", measured: sampleOf(ms.copy) },
  ratio: copies,
});
report({
  ...returned,
  limit: { what: "postMessage to a Worker and back", measured: sampleOf(ms.worker) },
  ratio: sampleOf(quotients(ms.worker, ms.same)),
});

async function msOf(work: () => Promise<void>): Promise<number> {
  const start = performance.now();
  await work();
  return performance.now() - start;
}

async function readLast(ref: typeof large): Promise<void> {
  for (let i = 0; i < CALLS; i++)
    if ((await pool.get(lastOf.submit(ref))) !== 0.5) throw new Error("the task returned the wrong number");
}

async function returnSame(): Promise<void> {
  const ref = same.submit(large);
  const found = await pool.get(ref);
  if (found.length !== LENGTH || found[9] !== 0.5) throw new Error("received the wrong array");
  store.free(ref);
  // Detach the result to release its space in the store for the next round.
  (found.buffer as ArrayBuffer).transfer(0);
}

async function postCopy(): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<Float64Array>();
  worker.onmessage = ({ data }: MessageEvent<Float64Array>) => resolve(data);
  worker.postMessage(values);
  if ((await promise)[9] !== 0.5) throw new Error("received the wrong array");
}

/** Call rates of a no-op task and a no-op actor method, with results in the store, compared with other pools. */
import { rounds } from "../run/bench.ts";
import { against, report } from "../run/report.ts";
import { randomFrom, shuffle } from "../stats/random.ts";
import { exactly, sampleOf } from "../stats/sample.ts";
import { Nothing, nothing } from "../tasks/defined.ts";
import { type Caller, MessageWorkers, startPeers } from "../tasks/peers.ts";
import { openPool } from "../tasks/pool.ts";
import { RAY } from "../tasks/ray.ts";

const WARM_UPS = 5;
const MODES = { one: "one at a time", many: "many at once" } as const;
type Mode = keyof typeof MODES;

await using pool = await openPool({ capacity: "256MiB" });
await using actor = await Nothing.create();
const counts = { one: 500, many: 5000 };
const task: Caller = {
  name: "task",
  counts,
  call: () => pool.get(nothing.submit()),
  callMany: count => pool.store.get(Array.from({ length: count }, () => nothing.submit())),
  [Symbol.asyncDispose]: async () => undefined,
};
const runTask: Caller = {
  name: "pool.run",
  counts,
  call: () => pool.run(nothing),
  [Symbol.asyncDispose]: async () => undefined,
};
const method: Caller = {
  name: "actor",
  counts,
  call: () => actor.nothing(),
  callMany: count => pool.store.get(Array.from({ length: count }, () => actor.call.nothing())),
  [Symbol.asyncDispose]: async () => undefined,
};
const peers = await startPeers();
await using worker = new MessageWorkers("one Worker, postMessage", 1);
const callers = [task, runTask, method, worker, ...peers];
const rates = new Map(callers.map(caller => [caller, { one: [] as number[], many: [] as number[] }]));
const random = randomFrom(1);
for (const round of rounds(40, WARM_UPS)) {
  for (const caller of shuffle([...callers], random)) {
    for (const mode of ["one", "many"] as const) {
      const start = performance.now();
      await run(caller, mode);
      if (round >= 0) rates.get(caller)![mode].push((caller.counts[mode] / (performance.now() - start)) * 1000);
    }
  }
}
for (const peer of peers) await peer[Symbol.asyncDispose]();

reportAll("null task", task, RAY.task, peers, { piscina: { one: 0.18, many: 2 } });
reportAll("null task by pool.run", runTask, RAY.task, peers, { piscina: { one: 0.8, many: 2 } });
reportAll("actor call", method, RAY.actor, [worker], { [worker.name]: { one: 0.355, many: 0.22 } });

async function run(caller: Caller, mode: Mode): Promise<void> {
  const count = caller.counts[mode];
  if (mode === "one") for (let i = 0; i < count; i++) await caller.call();
  else if (caller.callMany !== undefined) await caller.callMany(count);
  else await Promise.all(Array.from({ length: count }, () => caller.call()));
}

function reportAll(
  what: string,
  caller: Caller,
  ray: Record<Mode, number>,
  baselines: readonly Caller[],
  goals: Record<string, Record<Mode, number>>,
): void {
  for (const mode of ["one", "many"] as const) {
    const found = rates.get(caller)![mode];
    const row = { what: `${what}, ${MODES[mode]}`, unit: "/s", measured: sampleOf(found) };
    report({ ...row, limit: { what: "Ray, as published", measured: exactly(ray[mode]) } });
    for (const peer of baselines)
      report({ ...row, ...against(peer.name, "/s", found, rates.get(peer)![mode]), goal: goals[peer.name]?.[mode] });
  }
}

/**
 * Call rates of a no-op task and a no-op actor method, with results in the store, compared with other pools. The CPU
 * time is that of this process and all its descendants, of which only the current contestant's are busy.
 */
import { root } from "../../scripts/paths.ts";
import { Pool } from "../../src/tasks/index.ts";
import { BenchNode } from "../cluster/nodes.ts";
import { rounds } from "../run/bench.ts";
import { latencyOf } from "../run/call-costs.ts";
import { Child } from "../run/child.ts";
import { cpuClock } from "../run/cpu-time.ts";
import { against, type Result, report } from "../run/report.ts";
import type { CallCosts } from "../run/row.ts";
import { median } from "../stats/median.ts";
import { randomFrom, shuffle } from "../stats/random.ts";
import { exactly, sampleOf } from "../stats/sample.ts";
import { Nothing, nothing } from "../tasks/defined.ts";
import { BATCH_SIZE, type Caller, MessageWorkers, startPeers } from "../tasks/peers.ts";
import { openPool } from "../tasks/pool.ts";
import { RAY } from "../tasks/ray.ts";
import { type Timing, timeBatch, timeSingleCalls, WARM_UP_MS } from "../tasks/timing.ts";
import type { CallWindow } from "./children/paced-caller.ts";

const ROUNDS = 12;
const WARM_UP_ROUNDS = 2;
/** The peers run much less JavaScript per call, so the JIT finishes sooner. */
const PEER_WARM_UP_MS = 400;
/** Untimed calls before each window, because polling stops while the other contestants run. */
const LEAD_IN_MS = 25;
const WINDOW_MS = 100;
const PACED_WINDOW_MS = 200;
const MODES = { one: "one at a time", many: "many at once" } as const;
type Mode = keyof typeof MODES;

const random = randomFrom(1);
const timings = new Map<Caller, Record<Mode, Timing[]>>();
await compareRates();
await comparePolling();

async function compareRates(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const node = stack.use(await BenchNode.start("tasks", "256MiB", undefined, ["--workers", "2", "--modules", root]));
  const connected = stack.use(await Pool.connect(node.store.name, { directory: node.directory }));
  const pool = stack.use(await openPool({ capacity: "256MiB" }));
  await using actor = await Nothing.create();
  const task = callerOf(
    "task",
    () => pool.get(nothing.submit()),
    count => pool.store.get(Array.from({ length: count }, () => nothing.submit())),
  );
  const runTask = callerOf("an embedded pool", () => pool.run(nothing));
  const served = callerOf("a server's pool", () => connected.run(nothing));
  const method = callerOf(
    "actor",
    () => actor.nothing(),
    count => pool.store.get(Array.from({ length: count }, () => actor.call.nothing())),
  );
  const peers = (await startPeers()).map(peer => stack.use(peer));
  const worker = stack.use(new MessageWorkers("one Worker, postMessage", 1));

  const own = [task, runTask, served, method];
  const callers = [...own, worker, ...peers];
  for (const caller of callers) {
    timings.set(caller, { one: [], many: [] });
    await timeSingleCalls(
      () => caller.call(),
      own.includes(caller) ? WARM_UP_MS : PEER_WARM_UP_MS,
      () => 0,
    );
  }
  const cpuNs = cpuClock();
  // The batches come last, because collecting their garbage would fall into the windows of single calls.
  await measure("one", callers, async caller => {
    await timeSingleCalls(() => caller.call(), LEAD_IN_MS, cpuNs);
    return await timeSingleCalls(() => caller.call(), WINDOW_MS, cpuNs);
  });
  // cluster-tasks measures batches in a server's pool.
  const batched = callers.filter(caller => caller !== served);
  await measure("many", batched, caller => timeBatch(caller, cpuNs));

  reportAll("null task", task, RAY.task, peers);
  reportAll("null task by pool.run", runTask, RAY.task, peers);
  reportAll("actor call", method, RAY.actor, [worker]);
  report({ what: `null task in a server's pool, ${MODES.one}`, ...ratesOf(served, runTask, "one") });
}

async function measure(
  mode: Mode,
  callers: readonly Caller[],
  time: (caller: Caller) => Promise<Timing>,
): Promise<void> {
  for (const round of rounds(ROUNDS, WARM_UP_ROUNDS)) {
    for (const caller of shuffle([...callers], random)) {
      const timing = await time(caller);
      if (round >= 0) timings.get(caller)![mode].push(timing);
    }
  }
}

/** Compares two pools that differ only in polling, so that the ratios show its effect on any processor. */
async function comparePolling(): Promise<void> {
  await using polling = new Child("paced-caller");
  await polling.receive();
  await using sleeping = new Child("paced-caller", [], { env: { PLASMID_POLLING: "0" } });
  await sleeping.receive();
  const compare = async (windows: readonly CallWindow[], metric: (timing: Timing) => number) => {
    const [own, others]: [Timing[], Timing[]] = [[], []];
    for (const round of rounds(ROUNDS, 1)) {
      for (const child of shuffle([polling, sleeping], random)) {
        let timing: Timing | undefined;
        for (const window of windows) timing = await child.request<Timing>(window);
        if (round >= 0) (child === polling ? own : others).push(timing!);
      }
    }
    return compared("polling: false", "µs", own, others, metric);
  };
  report({
    what: "median latency of pool.run",
    ...(await compare([{ ms: LEAD_IN_MS }, { ms: WINDOW_MS }], ({ latencies }) => median(latencies) / 1e3)),
  });
  // Polling must back off when calls are too far apart for it.
  report({
    what: "CPU per call of pool.run, 1 ms apart",
    ...(await compare([{ ms: PACED_WINDOW_MS, pauseMs: 1 }], ({ cpuNs }) => cpuNs / 1e3)),
  });
}

function callerOf(name: string, call: Caller["call"], callMany?: Caller["callMany"]): Caller {
  return { name, batchSize: BATCH_SIZE, call, ...(callMany && { callMany }), [Symbol.asyncDispose]: async () => {} };
}

function reportAll(name: string, caller: Caller, ray: Record<Mode, number>, baselines: readonly Caller[]): void {
  for (const mode of ["one", "many"] as const) {
    const what = `${name}, ${MODES[mode]}`;
    const measured = sampleOf(timings.get(caller)![mode].map(({ perSecond }) => perSecond));
    report({ what, unit: "/s", measured, limit: { what: "Ray, as published", measured: exactly(ray[mode]) } });
    for (const peer of baselines) report({ what, ...ratesOf(caller, peer, mode) });
  }
}

function ratesOf(caller: Caller, peer: Caller, mode: Mode): Omit<Result, "what"> {
  return compared(peer.name, "/s", timings.get(caller)![mode], timings.get(peer)![mode], ({ perSecond }) => perSecond);
}

function compared(
  peer: string,
  unit: string,
  own: readonly Timing[],
  others: readonly Timing[],
  metric: (timing: Timing) => number,
): Omit<Result, "what"> {
  return {
    ...against(peer, unit, own.map(metric), others.map(metric)),
    calls: { own: costsOf(own), peer: costsOf(others) },
  };
}

function costsOf(windows: readonly Timing[]): CallCosts {
  return {
    ...latencyOf(windows.flatMap(({ latencies }) => latencies)),
    cpuNs: median(windows.map(({ cpuNs }) => cpuNs)),
  };
}

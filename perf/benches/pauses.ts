/**
 * Measures what following live data costs a server: its longest turn beside a server without Plasmid, the versions that
 * stay in memory, and the CPU time of idle followers. The processes that are compared run at the same time and are mostly
 * idle, so they share the machine's noise. A round is long, because the pauses that matter are rare.
 */
import { readdirSync, readFileSync } from "node:fs";
import { SharedMap } from "../../src/collections/index.ts";
import type { Store } from "../../src/index.ts";
import { DATA_SETS, PRODUCTS, type Row, skuOf } from "../collections/data.ts";
import { destroyStore, newStore, quick } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { against, report, withinBudget } from "../run/report.ts";
import { randomFrom } from "../stats/random.ts";
import { exactly, sampleOf } from "../stats/sample.ts";
import type { ReaderName, Turns } from "./children/request-loop.ts";

const ROUNDS = quick ? 1 : 5;
const TURN_ROUND_MS = quick ? 3000 : 10_000;
const ROUND_MS = 2000;
const WARM_UP_MS = 2000;
/** A new process compiles code and sweeps the store during its first seconds. */
const SETTLE_MS = quick ? 1000 : 7000;
const CHANGES = 100;
const LARGE_BYTES = 25 << 20;
const [FEW, MANY] = [8, quick ? 32 : 128];

await longestTurns();
await retiredVersions();
await idleFollowers();

async function longestTurns(): Promise<void> {
  const [arrays, records] = [newStore({ capacity: "128MiB" }), newStore({ capacity: "1GiB" })];
  const rows = new Float64Array((100 << 10) / 8);
  const random = randomFrom(3);
  const update = (catalog?: SharedMap<string, Row>) => {
    const keys = Array.from({ length: CHANGES }, () => skuOf(Math.floor(random() * PRODUCTS)));
    return catalog!.with(keys.map(key => [key, { ...catalog!.get(key), price: random() * 1000 }]));
  };
  const step = (count: number) => {
    if (count % 10 === 0) publish(arrays, "array", rows.fill(count));
    records.update("records", update);
  };
  publish(records, "records", SharedMap.from(await DATA_SETS.products!.load()));
  // The first update copies the base. Collect now, or this process would take a core from the readers later.
  step(0);
  Bun.gc(true);

  const rounds: Turns[][] = [];
  {
    await using plain = await startReader(arrays, "plain");
    await using array = await startReader(arrays, "array");
    await using catalog = await startReader(records, "records");
    for (let round = -1; round < ROUNDS; round++) {
      await repeat(step, 100, round < 0 ? WARM_UP_MS : TURN_ROUND_MS);
      const turns = await Promise.all([plain, array, catalog].map(reader => reader.request<Turns>("report")));
      if (round >= 0) rounds.push(turns);
    }
  }
  for (const store of [arrays, records]) destroyStore(store);

  const longestOf = (reader: number) => rounds.map(turns => turns[reader]!.longestMs);
  const cases = ["100 KiB once a second", `${CHANGES} of 1,000,000 records ten times a second`];
  for (const [i, what] of cases.entries()) {
    report({
      what: `longest turn while following ${what}`,
      ...against("a reader without Plasmid", "ms", longestOf(i + 1), longestOf(0)),
    });
    reportForced(rounds.map(turns => turns[i + 1]!));
  }
}

async function retiredVersions(): Promise<void> {
  const what = 'versions in memory: 25 MiB six times a second, retireAfter "250ms"';
  const reusing = await followLarge("reusing");
  const peaks = sampleOf(reusing.map(({ peak }) => peak));
  report({ what: `${what}, unsafeReuse`, unit: "versions", better: "less", ...withinBudget(5, peaks) });
  reportForced(reusing);
  // These budgets are twice the usual results or more, because those depend on when the engine promotes a view.
  const rounds = await followLarge("retiring");
  const forced = rounds.reduce((sum, round) => sum + round.forced, 0);
  const maxForced = (ROUNDS * ROUND_MS) / 1000;
  report({
    what: "the same without unsafeReuse",
    unit: "versions",
    better: "less",
    ...withinBudget(12, sampleOf(rounds.map(({ peak }) => peak))),
  });
  report({
    what: "  its forced full collections",
    unit: "in all rounds",
    better: "less",
    ...withinBudget(maxForced, exactly(forced)),
    ratio: exactly(maxForced / Math.max(1, forced)),
  });
}

async function followLarge(name: ReaderName): Promise<(Turns & { peak: number })[]> {
  const store = newStore({ capacity: "1GiB" });
  const rows = new Float64Array(LARGE_BYTES / 8).fill(1);
  let peak = 0;
  const step = () => {
    publish(store, "large", rows);
    peak = Math.max(peak, Math.round(store.stats().used / LARGE_BYTES));
  };
  step();
  const rounds: (Turns & { peak: number })[] = [];
  {
    await using reader = await startReader(store, name);
    for (let round = -1; round < ROUNDS; round++) {
      peak = 0;
      await repeat(step, 1000 / 6, ROUND_MS);
      const turns = await reader.request<Turns>("report");
      if (round >= 0) rounds.push({ ...turns, peak });
    }
  }
  destroyStore(store);
  return rounds;
}

async function idleFollowers(): Promise<void> {
  const groups = [FEW, MANY].map(count => ({
    count,
    store: newStore({ capacity: "16MiB", maxClients: 256 }),
    pids: [] as number[],
    usPerSecond: [] as number[],
  }));
  {
    await using stack = new AsyncDisposableStack();
    // Both groups start together, because Bun's own idle work declines with the age of a process.
    const start = async ({ count, store, pids }: (typeof groups)[number]) => {
      publish(store, "settings", { vat: 0.19 });
      const followers = Array.from({ length: count }, () => stack.use(new Child("idle-follower", [store.name])));
      pids.push(...followers.map(({ pid }) => pid));
      await Promise.all(followers.map(follower => follower.receive()));
    };
    await Promise.all(groups.map(start));
    await Bun.sleep(SETTLE_MS);
    const measure = async ({ count, pids, usPerSecond }: (typeof groups)[number]) => {
      const [before, begin] = [cpuNsOf(pids), performance.now()];
      await Bun.sleep(ROUND_MS);
      const end = performance.now();
      const ns = cpuNsOf(pids)
        .entries()
        .reduce((sum, [thread, total]) => sum + total - (before.get(thread) ?? 0), 0);
      usPerSecond.push(ns / count / (end - begin));
    };
    for (let round = 0; round < ROUNDS; round++) await Promise.all(groups.map(measure));
  }
  for (const { store } of groups) destroyStore(store);
  report({
    what: `CPU per process of ${MANY} idle followers`,
    ...against(`${FEW} followers`, "µs per second", groups[1]!.usPerSecond, groups[0]!.usPerSecond),
  });
}

function publish(store: Store, name: string, value: unknown): void {
  store.put(value, { name, replace: true, pin: "name" })[Symbol.dispose]();
}

async function startReader(store: Store, name: ReaderName): Promise<Child> {
  const reader = new Child("request-loop", [store.name, name]);
  await reader.receive();
  return reader;
}

/** Calls `step` at a fixed rate. It does not catch up after a delay, which would be a burst. */
async function repeat(step: (count: number) => void, everyMs: number, forMs: number): Promise<void> {
  for (let count = 0; count < Math.round(forMs / everyMs); count++) {
    const pause = Bun.sleep(everyMs);
    step(count);
    await pause;
  }
}

/** Reports the total of all rounds, because a median would hide a rare collection. */
function reportForced(rounds: readonly Turns[]): void {
  const total = rounds.reduce((sum, { forced }) => sum + forced, 0);
  report({
    what: "  forced full collections",
    unit: "in all rounds",
    better: "less",
    ...withinBudget(0, exactly(total)),
    ratio: exactly(total === 0 ? 1 : 0),
  });
}

/** Reads the CPU time of each thread from the kernel, because asking a process would wake it. */
function cpuNsOf(pids: readonly number[]): Map<string, number> {
  const times = new Map<string, number>();
  for (const pid of pids) {
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      try {
        times.set(thread, Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "latin1"), 10));
      } catch (error) {
        // Idle helper threads exit.
        if (!["ENOENT", "ESRCH"].includes((error as NodeJS.ErrnoException).code!)) throw error;
      }
    }
  }
  return times;
}

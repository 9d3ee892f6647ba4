import { rmSync } from "node:fs";
import { Store } from "plasmid-store";
import { Pool } from "plasmid-store/tasks";
import { directoryProgram } from "../../scripts/tools/redis.ts";
import { isInProcess } from "../../src/native/backend.ts";
import { draw } from "./bootstrap.ts";
import { Child } from "./child.ts";
import { onExit } from "./cleanup.ts";
import { now } from "./clock.ts";
import { bytesOf, type Columns, type Flights, readFlights, storeName } from "./flights.ts";
import { freeBytesIn, memoryOf } from "./memory.ts";
import type { NodesReport } from "./nodes.ts";
import { LocalPartner, type Partner } from "./partner.ts";
import type { Progress } from "./progress.ts";
import { type Answers, questionNames, questions } from "./questions.ts";
import { ask, type Reader } from "./reader.ts";
import { compareMaps } from "./records.ts";
import type { Check, Member, Processes, Results } from "./results.ts";
import { fitInto, withinOneProcess } from "./size.ts";
import { compareTransports } from "./transfer.ts";
import { type DrawsReport, type FlightsReport, type OpenReport, type TicksReport, waitForAll } from "./waiter.ts";

const tickCount = 200;
const seed = 2001;
const maxNodeBytes = 2 ** 26;

/** Runs all steps of the demo in order. Returns their results and measurements. */
export async function runDemo(progress: Progress, memory: string): Promise<Results> {
  const { capacity, largeBytes, warning } = isInProcess() ? withinOneProcess : fitInto(memory);
  if (warning) progress.note(warning);
  const directory = `${memory}/plasmid-demo-${process.pid}`;
  onExit(() => {
    for (const name of Store.list({ directory })) Store.destroy(name, { directory });
    rmSync(directory, { recursive: true, force: true });
  });
  using store = Store.open(storeName, { directory, capacity });

  progress.step("starting a process that waits for the flights, and four workers");
  // One pool would give successive tasks to the same worker, but the demo needs a different process for each.
  await using closing = new AsyncDisposableStack();
  const pools = await Promise.all(
    questionNames.map(async () => closing.use(await Pool.open(storeName, { directory, workers: 1 }))),
  );
  const waiter = store.shared
    ? new Child("the waiting process", "waiter.ts", directory, `${tickCount}`)
    : new LocalPartner(port => waitForAll(directory, tickCount, port));
  const { openMs } = await waiter.next<OpenReport>();
  const published = await publishFlights(store, waiter, progress);
  progress.step("asking four workers");
  const readers = await askAll(pools);
  const answers = Object.fromEntries(readers.map(({ question, answer }) => [question, answer])) as unknown as Answers;
  progress.step("waking the waiting process repeatedly");
  const ticks = await measureWakeUps(store, waiter);

  const flights = await store.get<Flights>("flights");
  const { columns } = flights;
  const built = await buildLarge(store, columns, largeBytes, progress);
  progress.step("summing it in another process");
  const draws = await waiter.next<DrawsReport>();

  const { about, expected, woken } = published;
  const members = store.shared ? measureMemory(waiter, readers, bytesOf(columns), largeBytes, progress) : [];
  await Promise.all([waiter.release(), closing.disposeAsync()]);
  const processes = store.shared
    ? { members, ...(await runBaselines(store, flights, directory, progress)) }
    : undefined;
  return {
    about,
    answers,
    columnBytes: bytesOf(columns),
    largeBytes,
    interval: draws.interval,
    times: {
      read: published.readMs,
      put: published.putMs,
      wake: published.wakeMs,
      ticks,
      open: openMs,
      get: readers.map(({ getMs }) => getMs),
      getAgain: readers.flatMap(({ getAgainMs }) => getAgainMs),
      answers: readers.map(({ question, answerMs }) => [question, answerMs]),
      build: built.buildMs,
      seal: built.sealMs,
      largeWake: Math.max(0, draws.wokeAt - built.builtAt),
      largeRead: draws.readMs,
    },
    processes,
    checks: [
      ["the workers' answers match the producer's", Bun.deepEquals(answers, expected)],
      [
        "each reader counted all flights and minutes",
        questionNames.every(question => Bun.deepEquals(answers[question].totals, about.totals)),
      ],
      ["the waiting process read the same delays", woken.delayMinutes === about.totals.delayMinutes],
      ["the large object has the expected sum", draws.interval.sum === built.sum],
      ...(processes ? checksOf(processes, about.totals.delayMinutes) : []),
    ],
  };
}

/** Measures each process's memory while it holds the flights. */
function measureMemory(
  waiter: Partner,
  readers: readonly Reader[],
  columnBytes: number,
  largeBytes: number,
  progress: Progress,
): Member[] {
  progress.step("measuring memory usage");
  Bun.gc(true);
  return [
    memberOf("the producer", process.pid, columnBytes + largeBytes),
    memberOf("the waiting process", waiter.pid, columnBytes + largeBytes),
    ...readers.map(({ question, pid }) => memberOf(`worker: ${question}`, pid, columnBytes)),
  ];
}

/** Measures the transports, readers of records, and a transfer to another node. */
async function runBaselines(
  store: Store,
  flights: Flights,
  directory: string,
  progress: Progress,
): Promise<Omit<Processes, "members">> {
  progress.step("comparing with files and IPC");
  const transfers = await compareTransports(flights.columns, directory, progress);
  progress.step("sharing flights as records, in a Map and in a SharedMap");
  const maps = await compareMaps(store, flights, directory);
  const nodes = await fetchFromNode(directory, progress);
  return { transfers, maps, nodes };
}

function checksOf({ transfers, maps, nodes }: Processes, delayMinutes: number): Check[] {
  const all = transfers.flatMap(([, rounds]) => rounds);
  const areSame = all.every(each => each.delayMinutes === delayMinutes && each.pageSum === all[0]!.pageSum);
  const checks: Check[] = [
    ["all transports delivered the same columns", areSame],
    ["the Map and the SharedMap have the same records", new Set(maps.map(([, map]) => map.delayMinutes)).size === 1],
  ];
  return nodes ? [...checks, ["the second node received the same bytes", nodes.isSame]] : checks;
}

/**
 * Loads the flights and puts them into the store, which wakes the waiting process. Returns the timings and the expected
 * answers, but not the local arrays, so that those can be garbage collected.
 */
async function publishFlights(store: Store, waiter: Partner, progress: Progress) {
  progress.step("reading the flights");
  const readStarted = now();
  const flights = await readFlights(share => progress.update(share));
  const readMs = now() - readStarted;
  const expected = Object.fromEntries(questionNames.map(question => [question, questions[question](flights)]));

  progress.step("putting the flights into the store");
  const putStarted = now();
  store.put(flights, { name: "flights" });
  const putEnded = now();
  const woken = await waiter.next<FlightsReport>();
  return {
    about: flights.about,
    expected,
    readMs,
    putMs: putEnded - putStarted,
    // The waiter may wake before the put has returned here.
    wakeMs: Math.max(0, woken.wokeAt - putEnded),
    woken,
  };
}

/** Asks each pool one question. They run one at a time, so that they don't disturb each other's timings. */
async function askAll(pools: readonly Pool[]): Promise<Reader[]> {
  const readers: Reader[] = [];
  for (const [index, question] of questionNames.entries()) readers.push(await pools[index]!.run(ask, question));
  return readers;
}

/** Puts `tickCount` small objects that the waiter is waiting for, and returns each wake-up latency in ms. */
async function measureWakeUps(store: Store, waiter: Partner): Promise<number[]> {
  waiter.send("begin");
  for (let i = 0; i < tickCount; i++) {
    await Bun.sleep(2); // let the waiter block again
    store.put(now(), { name: `ticks/${i}` });
  }
  return (await waiter.next<TicksReport>()).wakeMs;
}

/** Builds a large array of randomly resampled delays directly in shared memory, and seals it. */
async function buildLarge(store: Store, { delay }: Columns, bytes: number, progress: Progress) {
  progress.step("building a large object in place");
  const started = now();
  using draft = store.allocateUnsafe(Int16Array, bytes / 2, { name: "draws" });
  const sum = await draw(draft.view, delay, seed, share => progress.update(share));
  const ended = now();
  draft.seal();
  return { sum, buildMs: ended - started, sealMs: now() - ended, builtAt: ended };
}

/** Moves an object between two nodes, each with its own store and server. */
async function fetchFromNode(directory: string, progress: Progress): Promise<NodesReport | undefined> {
  const program = directoryProgram();
  if (program === null) return undefined;
  progress.step("fetching an object from another node");
  // Each of the two nodes holds a copy, so a quarter of the free space per copy leaves half of it unused.
  const bytes = Math.min(maxNodeBytes, 2 ** Math.floor(Math.log2(freeBytesIn(directory) / 4)));
  const child = new Child("the two-node cluster", "nodes.ts", directory, program, String(bytes));
  const report = await child.next<NodesReport>();
  await child.release();
  return report;
}

function memberOf(name: string, pid: number, copyBytes: number): Member {
  return { name, pid, memory: memoryOf(pid), copyBytes };
}

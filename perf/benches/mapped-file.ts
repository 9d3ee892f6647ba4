/**
 * What a first program gets: a new store with default options, and a new process for each measurement, against files in
 * the same memory file system. The argument is `read`, `write` or `stream`. Node.js cannot map a file, so Bun maps it
 * for both runtimes. A quick run leaves out Node.js, and the stores without huge pages.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { release } from "node:os";
import { join } from "node:path";
import { formatBytes } from "../../src/base/units/size-text.ts";
import { directory, quick, times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report } from "../run/report.ts";
import { randomFrom, shuffle } from "../stats/random.ts";
import type { Job, Outcome } from "./children/node-first-use.ts";

const MAPPED = "a mapped file, Bun.mmap";
const ROUNDS = times(7);

type Runtime = "Bun" | "Node.js";
const RUNTIMES: readonly Runtime[] = quick ? ["Bun"] : ["Bun", "Node.js"];

interface Contestant {
  runtime: Runtime;
  medium: "store" | "file";
  /** Whether its processes have `PLASMID_HUGE_PAGES=0`. */
  hasSmallPages?: boolean;
}

/** A contestant in one round, with an empty directory. */
interface Turn extends Contestant {
  path: string;
}

/** The results of each round, for Plasmid on one runtime and for its baseline. */
interface Series<T> {
  runtime: Runtime;
  hasSmallPages: boolean;
  own: T[];
  other: T[];
}

const startNode = quick ? undefined : await nodeChildren();
const random = randomFrom(Date.now());

await { read, write, stream }[process.argv[2] as "read"]();

async function read(): Promise<void> {
  const work = async (turn: Turn) => ({
    putMs: await run("put", turn),
    sample: await run("sample", turn),
    sum: await run("sum", turn),
  });
  const all = await measure(ROUNDS, ["Bun"], work, quick ? [] : RUNTIMES);
  const series = all.filter(({ hasSmallPages }) => !hasSmallPages);
  const small = all.filter(({ hasSmallPages }) => hasSmallPages);
  const results = all.flatMap(({ own, other }) => [...own, ...other]);
  if (new Set(results.map(({ sample, sum }) => `${sample.total} ${sum.total}`)).size > 1)
    throw new Error("the readers' sums differ");
  const isInconclusive = !hasHugePages();
  rows("the first put of 256 MiB", "writing a file", series, ({ putMs }) => putMs);
  rows("get and 100,000 random reads", MAPPED, series, ({ sample }) => sample.firstMs, { isInconclusive });
  rows("without huge pages, get and 100,000 random reads", MAPPED, small, ({ sample }) => sample.firstMs);
  rows("5 million more random reads", MAPPED, series, ({ sample }) => sample.moreMs);
  rows("a reader's page tables", MAPPED, series, ({ sample }) => sample.tablesKiB, { unit: "KiB", isInconclusive });
  rows("get and sum 256 MiB", MAPPED, series, ({ sum }) => sum.ms);
}

async function write(): Promise<void> {
  rows("256 puts of 1 MiB", "writing files", await measure(ROUNDS, RUNTIMES, turn => run("puts", turn)), ms => ms);
  rows("allocate, fill and seal 256 MiB", MAPPED, await measure(ROUNDS, ["Bun"], turn => run("fill", turn)), ms => ms);
}

async function stream(): Promise<void> {
  const frameBytes = 2 ** 16;
  const series = await measure(times(5, 1), RUNTIMES, async turn => {
    if (turn.medium === "file") return await run("copy", turn, frameBytes);
    await using receiver = start("receive", turn, frameBytes);
    await receiver.receive();
    const sentAt = await run("send", turn, frameBytes);
    return (await receiver.receive<Outcome<"receive">>()) - sentAt;
  });
  rows(`2 GiB in frames of ${formatBytes(frameBytes, "short")}`, "TypedArray.set", series, ms => ms);
}

/** The order is shuffled, because the cost of a fresh page varies severalfold with what was freed just before. */
async function measure<T>(
  rounds: number,
  baselineRuntimes: readonly Runtime[],
  work: (turn: Turn) => Promise<T>,
  smallPageRuntimes: readonly Runtime[] = [],
): Promise<Series<T>[]> {
  const contestants = (runtimes: readonly Runtime[], medium: Contestant["medium"], hasSmallPages = false) =>
    runtimes.map(runtime => ({ runtime, medium, hasSmallPages, results: [] as T[] }));
  const stores = [...contestants(RUNTIMES, "store"), ...contestants(smallPageRuntimes, "store", true)];
  const files = contestants(baselineRuntimes, "file");
  for (let round = 0; round < rounds; round++) {
    for (const { results, ...contestant } of shuffle([...stores, ...files], random)) {
      const path = mkdtempSync(join(directory, "first-use-"));
      results.push(await work({ ...contestant, path }));
      rmSync(path, { recursive: true });
    }
  }
  return stores.map(({ runtime, hasSmallPages, results }, i) => ({
    runtime,
    hasSmallPages,
    own: results,
    other: (files[i] ?? files[0]!).results,
  }));
}

function start(job: Job, { runtime, medium, hasSmallPages, path }: Turn, frameBytes: number): Child {
  const args = [job, medium, path, String(frameBytes)];
  const options = hasSmallPages ? { env: { PLASMID_HUGE_PAGES: "0" } } : {};
  return runtime === "Bun" ? new Child("node-first-use", args, options) : startNode!("node-first-use", args, options);
}

async function run<Name extends Job>(job: Name, turn: Turn, frameBytes = 0): Promise<Outcome<Name>> {
  await using child = start(job, turn, frameBytes);
  return await child.receive<Outcome<Name>>();
}

function rows<T>(
  name: string,
  peer: string,
  series: readonly Series<T>[],
  select: (result: T) => number,
  { unit = "ms", isInconclusive = false } = {},
): void {
  for (const { runtime, own, other } of series) {
    const what = `${name}, ${runtime}`;
    report({ what, ...against(peer, unit, own.map(select), other.map(select)), isInconclusive });
  }
}

/** Whether the system offers huge pages. Without them, some rows measure something else. */
function hasHugePages(): boolean {
  const setting = "/sys/kernel/mm/transparent_hugepage/enabled";
  const canCollapse = release().localeCompare("6.1", "en", { numeric: true }) >= 0;
  return canCollapse && existsSync(setting) && !readFileSync(setting, "utf8").includes("[never]");
}

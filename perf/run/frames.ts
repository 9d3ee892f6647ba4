/** Runs streams of frames in new processes, for the benchmarks `hand-off` and `put-loop`, and reports their rows. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { formatNumber } from "../stats/format.ts";
import { randomFrom, shuffle } from "../stats/random.ts";
import { quantile, quotients, type Sample, sampleOf } from "../stats/sample.ts";
import { directory, quick, times } from "./bench.ts";
import { latencyOf } from "./call-costs.ts";
import { Child } from "./child.ts";
import { GC_LOG_ENV, type GcCounts, withoutGcLines } from "./gc-counts.ts";
import { nodeChildren } from "./node-child.ts";
import { against, report } from "./report.ts";

export type Way =
  | "ring"
  | "get"
  | "lease.use"
  | "channel"
  | "pool.run"
  | "using"
  | "free"
  | "ref to a task"
  | "get of a ref"
  | "dropped";
export type Runtime = "Bun" | "Node.js";

export interface Stream {
  frameBytes: number;
  /** The numbers of frames in the warm-up, and after it. */
  warmUps: number;
  frames: number;
  /** The number of live records in the heap of each process. */
  records: number;
}

export interface Job extends Stream {
  way: Way;
  /** Empty directories for the store or the ring, and for each process's stderr. */
  directory: string;
  logs: string;
}

/** A process's collections so far. `all` includes those that Plasmid has `forced`. */
export type Collections = Record<"all" | "forced", GcCounts>;
type Snapshot = { sender: Collections; reader: Collections | undefined };

export interface Outcome {
  /** The time of each frame in the warm-up, and after it. */
  warmUpMs: number[];
  ms: number[];
  /** The most memory that the store's files had, including the warm-up. */
  peakBytes: number;
  before: Snapshot;
  after: Snapshot;
}

/** A contestant, with one outcome per round. */
export interface Series {
  way: Way;
  runtime: Runtime;
  outcomes: Outcome[];
}

export const MIB = 2 ** 20;
export const RUNTIMES: readonly Runtime[] = quick ? ["Bun"] : ["Bun", "Node.js"];
const ROUNDS = times(5);
/** What a steady stream should touch of a default store. */
const STEADY_MIB = 200;

/** Runs each contestant once per round, in shuffled order. A stream has no breaks, in which a process could collect. */
export async function measure(stream: Stream, contestants: readonly Omit<Series, "outcomes">[]): Promise<Series[]> {
  const startNode = RUNTIMES.includes("Node.js") ? await nodeChildren() : undefined;
  const series = contestants.map((contestant): Series => ({ ...contestant, outcomes: [] }));
  const random = randomFrom(Date.now());
  for (let round = 0; round < ROUNDS; round++) {
    for (const { way, runtime, outcomes } of shuffle([...series], random)) {
      const path = mkdtempSync(join(directory, "frames-"));
      const job: Job = { ...stream, way, directory: join(path, "store"), logs: join(path, "logs") };
      for (const each of [job.directory, job.logs]) mkdirSync(each, { mode: 0o700 });
      const options = {
        env: { ...GC_LOG_ENV, PLASMID_PERF_JOB: JSON.stringify(job) },
        stderr: join(job.logs, "start"),
      };
      try {
        await using child =
          runtime === "Bun" ? new Child("node-frames", [], options) : startNode!("node-frames", [], options);
        outcomes.push(await child.receive<Outcome>());
      } catch (error) {
        for (const log of readdirSync(job.logs))
          process.stderr.write(withoutGcLines(readFileSync(join(job.logs, log), "utf8")));
        throw error;
      } finally {
        rmSync(path, { recursive: true });
      }
    }
  }
  return series;
}

/** Reports the mean rate, which unlike a median includes the pauses. */
export function reportRate(
  what: string,
  own: Series,
  peer: string,
  other: Series,
  select = ({ ms }: Outcome) => ms,
): void {
  const timesOf = ({ outcomes }: Series) => outcomes.map(select);
  const rates = (series: Series) => timesOf(series).map(ms => (1e3 * ms.length) / ms.reduce((a, b) => a + b));
  const latency = (series: Series) => latencyOf(timesOf(series).flatMap(ms => ms.map(each => each * 1e6)));
  report({
    what,
    ...against(peer, "/s", rates(own), rates(other)),
    calls: { own: latency(own), peer: latency(other) },
  });
}

export function reportTail(what: string, own: Series, peer: string, other: Series): void {
  const tails = ({ outcomes }: Series) => outcomes.map(({ ms }) => quantile(Float64Array.from(ms).sort(), 0.99));
  report({ what: `${what}: 99th percentile`, ...against(peer, "ms", tails(own), tails(other)) });
}

export function reportMemory(what: string, { outcomes }: Series): void {
  const mib = sampleOf(outcomes.map(({ peakBytes }) => peakBytes / MIB));
  report({ what: `${what}: memory touched`, unit: "MiB", measured: mib, tolerated: STEADY_MIB });
}

/** Reports the collections of all processes. The note has each one's share, and how many of those Plasmid forced. */
export function reportCollections(what: string, { outcomes }: Series, { frames, frameBytes }: Stream): void {
  const gib = outcomes.map(() => (frames * frameBytes) / 2 ** 30);
  const sides = (["sender", "reader"] as const).filter(side => outcomes[0]!.after[side] !== undefined);
  for (const generation of ["young", "full"] as const) {
    const perGib = (kind: keyof Collections, counted: typeof sides): Sample => {
      const total = (snapshot: Snapshot) => counted.reduce((sum, side) => sum + snapshot[side]![kind][generation], 0);
      const counts = outcomes.map(({ before, after }) => total(after) - total(before));
      return sampleOf(quotients(counts, gib));
    };
    const shares = sides.map(side => {
      const [all, forced] = (["all", "forced"] as const).map(kind => formatNumber(perGib(kind, [side]).median));
      return `${side} ${all} (${forced} forced)`;
    });
    report({
      what: `${what}: ${generation} collections`,
      unit: "per GiB",
      measured: perGib("all", sides),
      note: shares.join(", "),
    });
  }
}

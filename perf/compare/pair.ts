import { join } from "node:path";
import { Child } from "../run/child.ts";
import { logRatios, median } from "../stats/median.ts";
import { type Random, shuffle } from "../stats/random.ts";
import type { Pin } from "./pin.ts";

/** One side of a comparison: a checkout and the library that was built from it. */
export interface Side {
  tree: string;
  library: string;
  /** Environment variables for this side's processes. */
  env?: Record<string, string>;
}

/** Whether a slice (one timed batch of repetitions) only warms up the code, or counts as a measurement. */
export type Phase = "warm up" | "measure";

export interface Budget {
  /** Warm-up time per process. Each runs alone for a third of it, then takes turns with the other process. */
  warmUpMs: number;
  sliceMs: number;
  /** How many timed batches each of the two processes runs. */
  slices: number;
}

/** One measurement: the timings of two processes that took turns, one running the base checkout and one the other. */
export interface Pair {
  /** The median ns per repetition: `baseNs` for the base checkout, and `ns` for the other checkout. */
  baseNs: number;
  ns: number;
  /** The median of log(other time / base time) over back-to-back timed batches. Positive means slower than the base. */
  ratio: number;
}

const WORKER = join(import.meta.dir, "worker.ts");

/** The fraction of the warm-up that each process runs alone, before the two start taking turns. */
const SOLO_WARM_UP = 1 / 3;

/**
 * Makes the JIT compile on the main thread, to reduce noise. Both processes share one core, so a compiler thread would
 * steal time from either. It would also compile at random moments, with varying profile data. Peek times of identical
 * code differed by 7% between processes with a compiler thread, and by 3% without.
 */
const NO_CONCURRENT_JIT = { BUN_JSC_useConcurrentJIT: "0" };

/** One of the processes being compared, and its timings so far. */
interface Running {
  child: Child;
  ns: number[];
}

/** Measures a probe in two checkouts, of which the first is the base. */
export async function runPair(...args: Parameters<typeof runGroup>): Promise<Pair> {
  return (await runGroup(...args))[0]!;
}

/**
 * Measures a probe in fresh processes, one per checkout, which take turns on one core. Their order is random in
 * every round. They also take turns during the warm-up, because a process that has been idle is up to a third slower
 * for about 100 ms. They start in random order, so that any remaining bias favours no side. Returns each of the other
 * sides paired with the first.
 */
export async function runGroup(
  probe: string,
  sides: readonly Side[],
  pin: Pin,
  budget: Budget,
  directory: string,
  random: Random,
  signal?: AbortSignal,
): Promise<Pair[]> {
  const { warmUpMs, sliceMs, slices } = budget;
  await using processes = new AsyncDisposableStack();
  const start = async ({ tree, library, env }: Side): Promise<Running> => {
    const child = processes.use(
      new Child(WORKER, [tree, probe, String(warmUpMs * SOLO_WARM_UP), String(sliceMs)], {
        commandPrefix: pin.commandPrefix,
        env: { PLASMID_PERF_FOLDER: directory, PLASMID_LIBRARY: library, ...NO_CONCURRENT_JIT, ...env },
        timeoutMs: 60_000,
        signal,
      }),
    );
    await child.receive();
    return { child, ns: [] };
  };
  const group: Running[] = [];
  for (const i of shuffle([...sides.keys()], random)) group[i] = await start(sides[i]!);
  await alternate(group, "warm up", Math.ceil((warmUpMs * (1 - SOLO_WARM_UP)) / sliceMs), random);
  await alternate(group, "measure", slices, random);
  const [base, ...others] = group.map(({ ns }) => ns.slice(-slices)) as [number[], ...number[][]];
  return others.map(other => ({ baseNs: median(base), ns: median(other), ratio: median(logRatios(base, other)) }));
}

async function alternate(group: readonly Running[], phase: Phase, count: number, random: Random): Promise<void> {
  for (let i = 0; i < count; i++) {
    for (const { child, ns } of shuffle([...group], random)) ns.push(await child.request<number>(phase));
  }
}

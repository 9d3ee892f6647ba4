import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Side } from "../compare/pair.ts";
import { buildDirectory } from "../run/build-directory.ts";
import { BRIEF, BRIEF_BATCHES, COUNTED, CROWD_BATCHES, CROWD_TIMES } from "./counted.ts";
import { CROWD_CALLS } from "./crowd-calls.ts";
import { type Profile, parseProfile } from "./profile.ts";

/** Instructions executed per repetition of a probe: in the whole process, in the C core, and per C function. */
export interface Count {
  probe: string;
  total: number;
  core: number;
  functions: Record<string, number>;
}

/** Callgrind is missing, or a run under it failed. */
export class CountError extends Error {}

/** Disables concurrent GC, the GC timer and concurrent JIT, so that counts don't depend on thread timing. */
const REPEATABLE = {
  BUN_JSC_useConcurrentJIT: "0",
  BUN_JSC_useConcurrentGC: "0",
  BUN_JSC_numberOfGCMarkers: "1",
  BUN_GC_TIMER_DISABLE: "1",
};
/** See perf/native/no_core_threads.c. */
const WITHOUT_CORE_THREADS = { LD_PRELOAD: join(buildDirectory, "libperf_counting.so") };
const TIMEOUT_MS = 900_000;
const WORKER = join(import.meta.dir, "worker.ts");
const BRIEF_WORKER = join(import.meta.dir, "brief-worker.ts");
const CROWD_WORKER = join(import.meta.dir, "crowd-worker.ts");
const NOTHING: Profile = { total: 0, functions: new Map() };

/** Counts N and 2N repetitions of a probe in one process. The difference cancels the fixed costs. */
export async function count(probe: string, side: Side, directory: string, signal?: AbortSignal): Promise<Count> {
  const times = COUNTED[probe]!;
  const [once, twice] = await profiles(probe, times, side, directory, signal);
  return countOf(probe, times, once, twice);
}

/** Computes the instructions per repetition from profiles of `times` and `2 * times` repetitions. */
export function countOf(probe: string, times: number, once: Profile, twice: Profile): Count {
  const functions: Record<string, number> = {};
  for (const [name, instructions] of twice.functions) {
    const each = (instructions - (once.functions.get(name) ?? 0)) / times;
    if (each >= 0.5) functions[name] = each;
  }
  const core = Object.values(functions).reduce((sum, each) => sum + each, 0);
  return { probe, total: (twice.total - once.total) / times, core, functions };
}

/** Runs `times` and then `2 * times` repetitions of a probe under Callgrind. @throws CountError */
export async function profiles(
  probe: string,
  times: number,
  side: Side,
  directory: string,
  signal?: AbortSignal,
): Promise<[once: Profile, twice: Profile]> {
  const job = { what: probe, worker: [WORKER, side.tree, probe, String(times)], files: ["1", "2"] };
  return (await underCallgrind(job, side, directory, signal)) as [Profile, Profile];
}

/**
 * Counts several probes in one process, in seconds instead of minutes. The results repeat on a busy machine, because
 * they leave out the optimizing compilers, other threads, and unusual batches. @throws CountError
 */
export async function countBriefly(
  probes: readonly string[],
  side: Side,
  directory: string,
  signal?: AbortSignal,
): Promise<Count[]> {
  const job: Job = {
    what: side.tree,
    worker: [BRIEF_WORKER, side.tree, ...probes],
    files: Array.from({ length: probes.length * BRIEF_BATCHES }, (_, i) => `${i + 1}-01`),
    flags: ["--separate-threads=yes"],
    env: { BUN_JSC_useDFGJIT: "0", ...WITHOUT_CORE_THREADS },
  };
  const batches = await underCallgrind(job, side, directory, signal);
  return probes.map(probe =>
    typical(batches.splice(0, BRIEF_BATCHES).map(batch => countOf(probe, BRIEF[probe]!, NOTHING, batch))),
  );
}

/** Counts the local calls beside all countable crowds at once, each `divisor` times smaller than its counted size. */
export async function countCrowded(
  divisor: number,
  side: Side,
  directory: string,
  signal?: AbortSignal,
): Promise<Count[]> {
  const calls = Object.keys(CROWD_CALLS);
  const job: Job = {
    what: "the crowded store",
    worker: [CROWD_WORKER, String(divisor)],
    files: Array.from({ length: calls.length * CROWD_BATCHES }, (_, i) => `${i + 1}-01`),
    flags: ["--separate-threads=yes"],
    env: {
      BUN_JSC_useDFGJIT: "0",
      // A collection would discard compiled code by its age, and sweep a larger heap later.
      BUN_JSC_useGC: "0",
      ...WITHOUT_CORE_THREADS,
    },
  };
  const batches = await underCallgrind(job, side, directory, signal);
  // The cheapest batch has none of the steps that the clock triggers.
  return calls.map(call => {
    const counts = batches.splice(0, CROWD_BATCHES).map(batch => countOf(call, CROWD_TIMES, NOTHING, batch));
    return counts.sort((a, b) => a.total - b.total)[0]!;
  });
}

/** Takes the lowest total, which has no collection. The core's count can deviate either way, so it takes the median. */
function typical(counts: readonly Count[]): Count {
  return {
    ...counts.toSorted((a, b) => a.core - b.core)[(counts.length - 1) >> 1]!,
    total: Math.min(...counts.map(({ total }) => total)),
  };
}

interface Job {
  /** Its name in an error message. */
  what: string;
  /** The script and its arguments. */
  worker: readonly string[];
  /** The extensions of the profiles to read. */
  files: readonly string[];
  flags?: readonly string[];
  env?: Record<string, string>;
}

async function underCallgrind(
  { what, worker, files, flags = [], env }: Job,
  { library }: Side,
  directory: string,
  signal?: AbortSignal,
): Promise<Profile[]> {
  if (Bun.which("valgrind") === null) throw new CountError("valgrind is missing: apt-get install valgrind");
  const outputs = mkdtempSync(join(directory, "callgrind-"));
  using _ = { [Symbol.dispose]: () => rmSync(outputs, { recursive: true, force: true }) };
  const out = join(outputs, "profile");
  const tool = ["valgrind", "--tool=callgrind", "--instr-atstart=no", "--smc-check=all-non-file", ...flags];
  const child = Bun.spawn([...withoutAslr(), ...tool, `--callgrind-out-file=${out}`, process.execPath, ...worker], {
    // Use a minimal environment, because its size shifts the stack's address.
    env: { PATH: process.env.PATH!, ...REPEATABLE, ...env, PLASMID_PERF_FOLDER: directory, PLASMID_LIBRARY: library },
    stdio: ["ignore", "ignore", "pipe"],
    timeout: TIMEOUT_MS,
    killSignal: "SIGKILL",
    ...(signal && { signal }),
  });
  const stderr = await child.stderr.text();
  if ((await child.exited) !== 0) throw new CountError(`${what} failed under Callgrind:\n${stderr.slice(-2000)}`);
  return files.map(file => parseProfile(readFileSync(`${out}.${file}`, "utf8"), "libplasmid.so"));
}

/** The command prefix that disables ASLR, so that address-keyed hash tables are reproducible. Empty if unavailable. */
function withoutAslr(): readonly string[] {
  const command = ["setarch", "-R"];
  if (Bun.which("setarch") === null) return [];
  return Bun.spawnSync([...command, "true"]).exitCode === 0 ? command : [];
}

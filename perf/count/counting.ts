import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Side } from "../compare/pair.ts";
import { COUNTED } from "./counted.ts";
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
const TIMEOUT_MS = 300_000;
const WORKER = join(import.meta.dir, "worker.ts");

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
  { tree, library }: Side,
  directory: string,
  signal?: AbortSignal,
): Promise<[once: Profile, twice: Profile]> {
  if (Bun.which("valgrind") === null) throw new CountError("valgrind is missing: apt-get install valgrind");
  const out = join(directory, `callgrind.${crypto.randomUUID()}`);
  const tool = ["valgrind", "--tool=callgrind", "--instr-atstart=no", "--smc-check=all-non-file"];
  const worker = [process.execPath, WORKER, tree, probe, String(times)];
  const child = Bun.spawn([...withoutAslr(), ...tool, `--callgrind-out-file=${out}`, ...worker], {
    // Use a minimal environment, because its size shifts the stack's address.
    env: { PATH: process.env.PATH!, ...REPEATABLE, PLASMID_PERF_FOLDER: directory, PLASMID_LIBRARY: library },
    stdio: ["ignore", "ignore", "pipe"],
    timeout: TIMEOUT_MS,
    killSignal: "SIGKILL",
    ...(signal && { signal }),
  });
  const stderr = await child.stderr.text();
  if ((await child.exited) !== 0) throw new CountError(`${probe} failed under Callgrind:\n${stderr.slice(-2000)}`);
  const read = (part: number) => parseProfile(readFileSync(`${out}.${part}`, "utf8"), "libplasmid.so");
  const found: [Profile, Profile] = [read(1), read(2)];
  for (const file of [out, `${out}.1`, `${out}.2`]) rmSync(file, { force: true });
  return found;
}

/** The command prefix that disables ASLR, so that address-keyed hash tables are reproducible. Empty if unavailable. */
function withoutAslr(): readonly string[] {
  const command = ["setarch", "-R"];
  if (Bun.which("setarch") === null) return [];
  return Bun.spawnSync([...command, "true"]).exitCode === 0 ? command : [];
}

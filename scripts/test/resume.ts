/** Runs stages one after the other, and records those that have passed, so that a stopped run can continue. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { run } from "../command.ts";

export interface ResumableRun {
  stages: readonly string[];
  /** Where the results are recorded. */
  file: string;
  /** Whether to ignore the recorded results. */
  restart: boolean;
  /** Identifies what is tested. A result counts only for the version that it was obtained with. */
  version: () => Promise<string>;
  /** Runs a stage, and returns its exit code. */
  run: (stage: string) => Promise<number>;
}

type Passed = Record<string, { version: string; seconds: number } | undefined>;

/** Exit codes above this one mean that a signal has stopped the process. */
const SIGNAL_BASE = 128;

export async function runRemaining(options: ResumableRun): Promise<{ summary: string; hasPassed: boolean }> {
  const { stages, file } = options;
  const passed = options.restart ? {} : readPassed(file);
  writePassed(file, passed);
  const failed = new Set<string>();
  for (const stage of stages) {
    const version = await options.version();
    if (passed[stage]?.version === version) continue;
    const startMs = performance.now();
    const code = await options.run(stage);
    if (code > SIGNAL_BASE) break;
    if (code !== 0) failed.add(stage);
    else if (version === (await options.version()))
      passed[stage] = { version, seconds: (performance.now() - startMs) / 1000 };
    writePassed(file, passed);
  }

  const version = await options.version();
  const remaining = stages.filter(stage => passed[stage]?.version !== version);
  const stateOf = (stage: string): string => {
    if (!remaining.includes(stage)) return `passed in ${Math.round(passed[stage]!.seconds)} s`;
    return failed.has(stage) ? "FAILED" : "has not run with these files";
  };
  const verdict = remaining.length === 0 ? "All stages have passed." : "Run the command again to continue.";
  const lines = stages.map(stage => `${stage.padEnd(12)}${stateOf(stage)}`);
  return { summary: [...lines, "", verdict].join("\n"), hasPassed: remaining.length === 0 };
}

function readPassed(file: string): Passed {
  try {
    return { ...JSON.parse(readFileSync(file, "utf8")) };
  } catch {
    return {};
  }
}

function writePassed(file: string, passed: Passed): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(`${file}.new`, JSON.stringify(passed));
  renameSync(`${file}.new`, file);
}

/** Hashes the names and contents of the files that git does not ignore, whether they are committed or not. */
export async function hashOfCheckout(directory: string): Promise<string> {
  const command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  const { code, output } = await run(command, { cwd: directory });
  if (code !== 0) throw new Error(`git cannot list the files of ${directory}:\n${output}`);
  const hasher = new Bun.CryptoHasher("sha256");
  for (const path of output.split("\0").filter(Boolean).sort()) {
    const file = Bun.file(join(directory, path));
    if (await file.exists()) hasher.update(`${path}\0${file.size}\0`).update(await file.bytes());
  }
  return hasher.digest("hex");
}

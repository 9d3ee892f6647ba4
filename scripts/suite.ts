import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { basename, join } from "node:path";
import { run, tail } from "./command.ts";
import { builtLibrary, type Preset, root } from "./paths.ts";
import { type Outcome, tally } from "./report.ts";

type Environment = Record<string, string>;

/** Reduces the repetitions in tests. */
export const quick: Environment = { PLASMID_TEST_QUICK: "1" };

/** Uses the debug library. It checks the whole segment after every operation, so tests have to repeat less. */
export const checkedLibrary: Environment = { PLASMID_LIBRARY: builtLibrary("debug"), ...quick };

/** Runs the C tests of a preset, or only those of some files. */
export function runCoreTests(preset: Preset, files?: readonly string[], env: Environment = {}): Promise<Outcome> {
  return runCTest(["--preset", preset], files, env);
}

/** Runs the C tests of a build, or only those of some files. */
export function runCTest(build: readonly string[], files?: readonly string[], env: Environment = {}): Promise<Outcome> {
  const only = files === undefined ? [] : ["--tests-regex", `^(${files.map(file => basename(file, ".c")).join("|")})$`];
  return withReport(file => run(["ctest", ...build, "--output-junit", file, ...only], { env }));
}

/** The C tests: each C file of spec/csrc is one. */
export function coreTests(): string[] {
  return [...new Bun.Glob("spec/csrc/*.c").scanSync(root)].sort();
}

/** The C tests that start threads of their own, or the node of `node.h`. */
export function threadedCoreTests(): string[] {
  return coreTests().filter(file => /pthread_create|"node\.h"/.test(readFileSync(join(root, file), "utf8")));
}

/** The build target of a C test, which is also the name of its program. */
export function coreTestTarget(file: string): string {
  return `test_${basename(file, ".c")}`;
}

/** The spec files below a folder. */
export function specsBelow(folder: string): string[] {
  return [...new Bun.Glob(`${folder}/**/*.spec.ts`).scanSync(root)].sort();
}

/** Another Bun than this one. */
export interface OtherBun {
  /** Starts it. */
  command: readonly string[];
  /** How much slower it may be. */
  slowness: number;
  /** Returns a pattern for the tests of a file that run on it; undefined: all. */
  only(spec: string): string | undefined;
}

const THIS_BUN: OtherBun = { command: [process.execPath], slowness: 1, only: () => undefined };

/** The command that runs a spec file. */
export function specCommand(spec: string, bun = THIS_BUN): string[] {
  const pattern = bun.only(spec);
  const only = pattern === undefined ? [] : ["--test-name-pattern", pattern];
  return [...bun.command, "test", `./${spec}`, "--only-failures", `--timeout=${testTimeoutMs * bun.slowness}`, ...only];
}

/** A spec file that takes longer is assumed to hang. */
const specTimeoutMs = 300_000;
/** Generous, because hundreds of garbage collections take long on a busy machine. */
const testTimeoutMs = 60_000;

/** Most specs of the benchmarks measure time, so they run alone. */
const measures = (spec: string) => /^spec\/perf\/(?!cli|dashboard|history|stats)/.test(spec);

/** The specs of clusters mostly wait, for the ends of nodes and connections. So they run beside the others, one at a time. */
const waits = (spec: string) => spec.startsWith("spec/cluster/");

/** Runs spec files, as many at a time as there are cores. Each has its own process, so that a crash ends no other file. */
export async function runSpecs(
  specs: readonly string[],
  env: Environment = {},
  bun: OtherBun = THIS_BUN,
): Promise<Outcome> {
  const sum = { passed: 0, failed: 0, skipped: 0, output: "" };
  const runOne = async (spec: string) => {
    const start = performance.now();
    const outcome = await withReport(file =>
      run([...specCommand(spec, bun), "--reporter=junit", `--reporter-outfile=${file}`], {
        env,
        timeoutMs: specTimeoutMs * bun.slowness,
      }),
    );
    sum.passed += outcome.passed;
    sum.failed += outcome.failed;
    sum.skipped += outcome.skipped ?? 0;
    if (outcome.failed > 0) sum.output += `${outcome.output}\n`;
    const seconds = (performance.now() - start) / 1000;
    console.log(`  ${spec}: ${tally(outcome)}, ${seconds.toFixed(1)} s`);
  };
  const others = specs.filter(spec => !measures(spec) && !waits(spec));
  await Promise.all([inParallel(others, availableParallelism(), runOne), inParallel(specs.filter(waits), 1, runOne)]);
  await inParallel(specs.filter(measures), 1, runOne);
  if (sum.passed + sum.failed === 0) return { passed: 0, failed: 1, output: "there are no specs to run" };
  return sum;
}

async function inParallel<T>(items: readonly T[], workers: number, work: (item: T) => Promise<void>): Promise<void> {
  const rest = items.values();
  const worker = async () => {
    for (const item of rest) await work(item);
  };
  await Promise.all(Array.from({ length: workers }, worker));
}

/** Runs tests that write a JUnit report, and returns its totals. */
async function withReport(suite: (file: string) => ReturnType<typeof run>): Promise<Outcome> {
  const folder = mkdtempSync(join(tmpdir(), "plasmid-verify-"));
  try {
    const file = join(folder, "junit.xml");
    const { code, output } = await suite(file);
    const outcome = counted(file);
    // After a crash the report may lack the failure, or be missing.
    if (code !== 0 && outcome.failed === 0) outcome.failed = 1;
    return { ...outcome, output: tail(output, 80) };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function counted(file: string): Outcome {
  let xml: string;
  try {
    xml = readFileSync(file, "utf8");
  } catch {
    return { passed: 0, failed: 1 };
  }
  const count = (name: string) => Number(new RegExp(`\\b${name}="(\\d+)"`).exec(xml)?.[1] ?? 0);
  const failed = count("failures") + count("errors");
  const skipped = count("skipped");
  return { passed: count("tests") - failed - skipped, failed, skipped };
}

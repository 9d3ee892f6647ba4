/** Runs each spec file in its own process, so that a crash or leftover native state cannot affect other files. */
import { excerpt, run } from "../command.ts";
import { root } from "../paths.ts";
import { splitByTest, type TestResult } from "./bun-output.ts";
import { type Environment, seeded, shellLine } from "./environment.ts";
import { countOf, type JUnitResult, withJUnitReport } from "./junit.ts";
import { type Outcome, sumOf, tally } from "./report.ts";
import { machine } from "./slots.ts";
import { readTimes, type Time } from "./times.ts";

/** The spec files below a directory. */
export function specsBelow(directory: string): string[] {
  return [...new Bun.Glob(`${directory}/**/*.spec.ts`).scanSync(root)].sort();
}

export interface SpecOptions {
  env?: Environment;
  /** The command that starts Bun. Default: the running executable. */
  bun?: readonly string[];
  /** Multiplies the timeouts. */
  slowness?: number;
  /** Returns a name pattern that selects a file's tests, or undefined to run all of them. */
  only?: (spec: string) => string | undefined;
}

/** A spec file that takes longer is assumed to hang. */
const SPEC_TIMEOUT_MS = 300_000;
/** The timeout per test. It is long because some tests run hundreds of garbage collections, even on a busy machine. */
const TEST_TIMEOUT_MS = 60_000;

/** The command that runs a spec file. */
export function specCommand(
  spec: string,
  { bun = [process.execPath], slowness = 1, only }: SpecOptions = {},
): string[] {
  const pattern = only?.(spec);
  const filter = pattern === undefined ? [] : ["--test-name-pattern", pattern];
  return [...bun, "test", `./${spec}`, `--timeout=${TEST_TIMEOUT_MS * slowness}`, ...filter];
}

/** Runs spec files concurrently, longest first, so that the run does not end with one long file on one core. */
export async function runSpecs(specs: readonly string[], options: SpecOptions = {}): Promise<Outcome> {
  if (specs.length === 0) throw new Error("there are no specs to run");
  const times = readTimes();
  const wallS = (spec: string): number => times[spec]?.[0] ?? Number.MAX_VALUE;
  const runOne = async (spec: string): Promise<Outcome> => {
    const start = performance.now();
    const outcome = await runSpec(spec, options);
    console.log(`  ${spec}: ${tally(outcome)}, ${((performance.now() - start) / 1000).toFixed(1)} s`);
    // Print failures immediately too, because an interrupted run has no summary.
    for (const { name, output } of outcome.failures) console.log(`✗ ${name}\n${output}`);
    return outcome;
  };
  const ordered = specs.toSorted((a, b) => Number(runsAlone(a)) - Number(runsAlone(b)) || wallS(b) - wallS(a));
  return sumOf(await Promise.all(ordered.map(spec => machine.run(loadOf(spec, times[spec]), () => runOne(spec)))));
}

/** Most benchmark specs measure time, so they need an idle machine. */
const runsAlone = (spec: string): boolean => /^spec\/perf\/(?!cli|dashboard|history|stats)/.test(spec);

/** Every spec counts as using at least this many cores. With 1.5 slots per core, at most three specs share a core. */
const MIN_LOAD = 0.5;

function loadOf(spec: string, [wallS, cpuS]: Time = [1, 1]): number {
  return runsAlone(spec) ? Number.POSITIVE_INFINITY : Math.max(MIN_LOAD, cpuS / wallS);
}

/** Runs one spec file without waiting for a slot. Each failure includes its output and a command that reproduces it. */
export async function runSpec(spec: string, options: SpecOptions = {}): Promise<Outcome> {
  const env = { ...seeded, ...options.env };
  const { code, output, cases } = await bunTest(
    specCommand(spec, options),
    env,
    SPEC_TIMEOUT_MS * (options.slowness ?? 1),
  );
  const { results, otherOutput } = splitByTest(output);
  const failed = results.filter(({ status }) => status === "fail");
  // A missing report counts as a crash even with exit code 0, since a test may have called process.exit.
  const hasCrashed = cases === undefined;
  if (hasCrashed || (code !== 0 && failed.length === 0)) {
    const unfinished = hasCrashed ? await firstUnfinished(spec, options, results) : undefined;
    failed.push({ status: "fail", name: unfinished ?? "(outside of its tests)", output: otherOutput });
  }
  const rerun = shellLine(env, specCommand(spec, options));
  return {
    passed: results.filter(({ status }) => status === "pass").length,
    skipped: countOf(cases ?? [], "skipped"),
    failures: failed.map(({ name, output }) => ({ name: `${spec}: ${name}`, output: excerpt(output), rerun })),
  };
}

/**
 * Finds the test in which a spec crashed or hung. Bun prints a test's name only when it finishes, so this lists all
 * tests without running them and returns the first one that has no result.
 */
async function firstUnfinished(
  spec: string,
  options: SpecOptions,
  results: readonly TestResult[],
): Promise<string | undefined> {
  const command = specCommand(spec, { ...options, only: () => "^\\b$" });
  const { cases = [] } = await bunTest(command, options.env ?? {}, TEST_TIMEOUT_MS);
  const selected = new RegExp(options.only?.(spec) ?? "");
  const finished = new Set(results.map(({ name }) => name));
  return cases.find(({ name }) => !finished.has(name) && selected.test(name.replaceAll(" > ", " ")))?.name;
}

function bunTest(command: readonly string[], env: Environment, timeoutMs: number): Promise<JUnitResult> {
  // Merge stderr into stdout to keep each test's output next to its result. Turn off FORCE_COLOR and AGENT, which would
  // change the format of the result lines.
  const shell = ["sh", "-c", 'unset FORCE_COLOR; export AGENT=0; exec "$@" 2>&1', "sh"];
  return withJUnitReport(file =>
    run([...shell, ...command, "--reporter=junit", `--reporter-outfile=${file}`], { env, timeoutMs }),
  );
}

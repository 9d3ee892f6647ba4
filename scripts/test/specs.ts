/** Runs each spec file in its own process, so that a crash or leftover native state cannot affect other files. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { excerpt, run } from "../command.ts";
import { root } from "../paths.ts";
import { splitByTest, type TestResult } from "./bun-output.ts";
import { childCode } from "./child-code.ts";
import { delaysFor } from "./delays.ts";
import { delayed, type Environment, seeded, shellLine, TEST_TIMEOUT_MS } from "./environment.ts";
import { countOf, type JUnitResult, withJUnitReport } from "./junit.ts";
import { type Outcome, sumOf, tally } from "./report.ts";
import { machine, Slots, withSharedMemory } from "./slots.ts";
import { readTimes, recordTimes, type Time } from "./times.ts";

/** The spec files below a directory. */
export function specsBelow(directory: string): string[] {
  return [...new Bun.Glob(`${directory}/**/*.spec.ts`).scanSync(root)].sort();
}

/** Decides which specs of a run start, and in which order. */
export interface Schedule {
  /** Specs with a higher priority start first. */
  priorityOf(spec: string): number;
  /** Called when it is the spec's turn. Returns whether it runs. */
  admit(spec: string): Promise<boolean>;
  finish(spec: string, time: Time, hasPassed: boolean): void;
}

export interface SpecOptions {
  env?: Environment;
  /** The command that starts Bun. Default: the running executable. */
  bun?: readonly string[];
  /** The Bun that child processes run on, if `bun` starts another runtime. Servers always need one. */
  childBun?: string;
  /** Multiplies the timeouts. */
  slowness?: number;
  /** Whether child processes run the sources instead of a bundle, which takes seconds to build. Default: false. */
  isUnbundled?: boolean;
  /** Returns a name pattern that selects a file's tests, or undefined to run all of them. */
  only?: (spec: string) => string | undefined;
  /** Returns how much shared memory a file needs, in MiB. Default: files start regardless of the free space. */
  sharedMiBOf?: (spec: string) => number;
  /** Default: all specs run, longest first, so that the run does not end with one long file on one core. */
  schedule?: Schedule;
}

/** A spec file that takes longer is assumed to hang. */
const SPEC_TIMEOUT_MS = 300_000;
/** Bun kills a test's children when it times out, so the processes of a test that takes this long are listed earlier. */
const SLOW_TEST_MS = 15_000;

/** Each of these files needs up to 14 GiB of memory. */
const hugeSpecs = new Slots(1);

/** A name pattern that selects no test. */
const NO_TEST = "^\\b$";

/** The command that runs a spec file. */
export function specCommand(
  spec: string,
  { bun = [process.execPath], slowness = 1, only }: SpecOptions = {},
): string[] {
  const pattern = only?.(spec);
  const filter = pattern === undefined ? [] : ["--test-name-pattern", pattern];
  return [...bun, "test", `./${spec}`, `--timeout=${TEST_TIMEOUT_MS * slowness}`, ...filter];
}

/** Runs spec files concurrently. */
export async function runSpecs(specs: readonly string[], options: SpecOptions = {}): Promise<Outcome> {
  if (specs.length === 0) throw new Error("there are no specs to run");
  const recorded = readTimes();
  const { schedule, sharedMiBOf } = options;
  const priorityOf = (spec: string): number =>
    schedule?.priorityOf(spec) ?? (runsAlone(spec) ? Number.MAX_VALUE : (recorded[spec]?.[0] ?? guessWallS(spec)));
  const priorities = new Map(specs.map(spec => [spec, priorityOf(spec)]));
  const ordered = specs.toSorted((a, b) => priorities.get(b)! - priorities.get(a)!);
  let doneCount = 0;
  const runOne = async (spec: string): Promise<Outcome> => {
    if ((await schedule?.admit(spec)) === false) return sumOf([]);
    const outcome = await runSpec(spec, options);
    schedule?.finish(spec, outcome.time, outcome.failures.length === 0);
    const [wall, cpu] = outcome.time.map(seconds => seconds.toFixed(1));
    console.log(`  ${progress(++doneCount, specs.length)} ${spec}: ${tally(outcome)}, ${wall} s (CPU ${cpu} s)`);
    // Print failures immediately too, because an interrupted run has no summary.
    for (const { name, output } of outcome.failures) console.log(`✗ ${name}\n${output}`);
    // Other variants, such as long ones, would mislead `check`.
    if (outcome.failures.length === 0 && Object.keys({ ...delayed, ...options.env }).length === 0)
      recordTimes({ [spec]: outcome.time });
    return outcome;
  };
  const loadOf = (spec: string): number => (runsAlone(spec) ? Number.POSITIVE_INFINITY : 1);
  // A huge spec waits for the others in its slot. Otherwise it would queue again, and end the run on one core.
  const start = (spec: string): Promise<Outcome> =>
    spec.endsWith("/huge.spec.ts") ? hugeSpecs.run(1, () => runOne(spec)) : runOne(spec);
  const enqueue = (spec: string): Promise<Outcome> => machine.run(loadOf(spec), () => start(spec));
  const outcomes = ordered.map(spec =>
    sharedMiBOf ? withSharedMemory(sharedMiBOf(spec), () => enqueue(spec)) : enqueue(spec),
  );
  return sumOf(await Promise.all(outcomes));
}

/** For a file that has never run here. The slow ones start servers, workers or other programs. */
export function guessWallS(spec: string): number {
  const text = readFileSync(join(root, spec), "utf8");
  return text.length / 4000 + (/Cluster|Scene|Serve|Pool|Python|Bun\.spawn|run(Example|Program)/.test(text) ? 10 : 0);
}

/** Formats the number of finished files and the time since the command started, like `[ 12/340 1:05]`. */
export function progress(doneCount: number, total: number, seconds = process.uptime()): string {
  const clock = `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, "0")}`;
  return `[${String(doneCount).padStart(String(total).length)}/${total} ${clock}]`;
}

/** These benchmark specs measure time, so they need an idle machine. */
const runsAlone = (spec: string): boolean =>
  /^spec\/perf\/(compare\/pair|contention\/crowd|run\/(cpu-time|rounds))\.spec/.test(spec);

/** The children of these specs are the project's own tools, which import any part of the sources. */
const runsTools = (spec: string): boolean => /^spec\/(perf\/|scripts\/|prebuild\.)/.test(spec);

/** Runs one spec file without waiting for a slot. Each failure includes its output and a command that reproduces it. */
export async function runSpec(spec: string, options: SpecOptions = {}): Promise<Outcome & { time: Time }> {
  const env = { ...seeded, ...delayed, ...options.env };
  const delays = await delaysFor(spec, env);
  const bun = options.childBun ?? options.bun?.[0] ?? process.execPath;
  const isBundled = !options.isUnbundled && !runsTools(spec);
  const childEnv = { ...env, ...delays, ...(isBundled ? await childCode(bun) : { PLASMID_TEST_CODE: "" }) };
  const start = performance.now();
  const { code, output, cases, cpuS = 0 } = await bunTest(specCommand(spec, options), childEnv, options.slowness);
  const time: Time = [(performance.now() - start) / 1000, cpuS];
  const { results, otherOutput } = splitByTest(output);
  const failed = results.filter(({ status }) => status === "fail");
  // A missing report counts as a crash even with exit code 0, since a test may have called process.exit.
  const hasCrashed = cases === undefined;
  if (hasCrashed || (code !== 0 && failed.length === 0)) {
    const unfinished = hasCrashed ? await firstUnfinished(spec, options, results) : undefined;
    failed.push({ status: "fail", name: unfinished ?? "(outside of its tests)", output: otherOutput });
  }
  // Only the runner builds the bundle, but its command takes no name pattern and no other runtime.
  const needsRunner = isBundled && options.childBun === undefined && options.only?.(spec) === undefined;
  const rerun = needsRunner
    ? shellLine(env, [bun, "scripts/test/verify.ts", spec])
    : shellLine({ ...env, ...delays }, specCommand(spec, options));
  const notRun = results.filter(({ status }) => status === "skip");
  // Bun also lists the hooks of a skipped group.
  const skipped = notRun.filter(({ name }) => !name.endsWith("(unnamed)"));
  return {
    passed: results.filter(({ status }) => status === "pass").length,
    skipped: skipped.length,
    // Only the report lists the tests that a name pattern has filtered out.
    excluded: Math.max(0, countOf(cases ?? [], "skipped") - notRun.length),
    note: skipped.length === 0 ? "" : `${spec}: skipped ${skipped.length}, starting with "${skipped[0]!.name}"`,
    time,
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
  const command = specCommand(spec, { ...options, only: () => NO_TEST });
  const { cases = [] } = await bunTest(command, options.env ?? {}, TEST_TIMEOUT_MS / SPEC_TIMEOUT_MS);
  const selected = new RegExp(options.only?.(spec) ?? "");
  const finished = new Set(results.map(({ name }) => name));
  return cases.find(({ name }) => !finished.has(name) && selected.test(name.replaceAll(" > ", " ")))?.name;
}

function bunTest(command: readonly string[], env: Environment, slowness = 1): Promise<JUnitResult> {
  // Merge stderr into stdout to keep each test's output next to its result. Turn off FORCE_COLOR and AGENT, which would
  // change the format of the result lines.
  const shell = ["sh", "-c", 'unset FORCE_COLOR; export AGENT=0; exec "$@" 2>&1', "sh"];
  return withJUnitReport(file =>
    run([...shell, ...command, "--reporter=junit", `--reporter-outfile=${file}`], {
      env: {
        ...env,
        PLASMID_TEST_DELAY_COUNTER: join(dirname(file), "processes"),
        PLASMID_TEST_SLOWNESS: String(Math.max(slowness, 1)),
      },
      timeoutMs: SPEC_TIMEOUT_MS * slowness,
      silenceMs: SLOW_TEST_MS * Math.min(slowness, 1),
    }),
  );
}

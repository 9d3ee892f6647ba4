/** Builds and runs the C tests. */
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { buildCore } from "../build/setup.ts";
import { excerpt, run } from "../command.ts";
import { type Preset, root } from "../paths.ts";
import { threadDelaysFor } from "./delays.ts";
import { delayed, type Environment, quick, shellLine } from "./environment.ts";
import { countOf, withJUnitReport } from "./junit.ts";
import type { Failure, Outcome } from "./report.ts";
import { ALL_CORES, machine } from "./slots.ts";
import { recordTimes } from "./times.ts";

/** A group of C tests in CMakeLists.txt: a build target and a ctest label. */
export type Group = "main_tests" | "core_tests" | "stepper_tests" | "soak_tests";

/** A group's share of the cores. It has tests that run alone for minutes, which would leave a larger share idle. */
const GROUP_CORES = Math.ceil(ALL_CORES / 2);

/** Lists the C tests, one per C file in spec/csrc. */
export function coreTests(): string[] {
  return [...new Bun.Glob("spec/csrc/**/*.c").scanSync(root)].sort();
}

/** The C tests that start threads, or use the core's threads for I/O and transfers. */
export function threadedCoreTests(): string[] {
  const startsThreads = /pthread_create|io_thread|"node\.h"/;
  return coreTests().filter(file => startsThreads.test(readFileSync(join(root, file), "utf8")));
}

/** A C test's build target, which is also the name of its executable. */
export function coreTestTarget(file: string): string {
  return `test_${basename(file, ".c")}`;
}

/** Builds targets of a preset once enough CPU slots are free. */
export async function buildTargets(preset: Preset, targets: readonly string[]): Promise<void> {
  await machine.run(GROUP_CORES, () => buildCore(preset, targets));
}

/** Builds and runs groups of tests. */
export function runCoreGroups(preset: Preset, groups: readonly Group[], env: Environment = {}): Promise<Outcome> {
  return runCTest(() => buildCore(preset, groups), ["--preset", preset], ["--label-regex", groups.join("|")], env);
}

/** Builds and runs the tests of some files. */
export function runCoreFiles(preset: Preset, files: readonly string[], env: Environment = {}): Promise<Outcome> {
  return runCTest(() => buildCore(preset, files.map(coreTestTarget)), ["--preset", preset], selecting(files), env);
}

/** Returns the ctest arguments that select these files' tests. */
export function selecting(files: readonly string[]): string[] {
  return ["--tests-regex", `^(${files.map(file => basename(file, ".c")).join("|")})$`];
}

/**
 * Builds tests and runs them, as one job.
 *
 * @param tree ctest arguments that locate the build directory
 * @param selection the arguments that select tests
 */
export function runCTest(
  build: () => Promise<unknown>,
  tree: readonly string[],
  selection: readonly string[],
  env: Environment,
): Promise<Outcome> {
  return machine.run(GROUP_CORES, () => build().then(() => ctest(tree, selection, env)));
}

async function ctest(tree: readonly string[], selection: readonly string[], env: Environment): Promise<Outcome> {
  const command = ["ctest", ...tree, ...selection, "--no-tests=error", "-j", String(GROUP_CORES)];
  const variables = { ...env, ...(await threadDelaysFor(delayed)) };
  // Raise the output limit: ctest keeps only the start of a long output, but a failed check prints at the end.
  const {
    code,
    output,
    cases = [],
  } = await withJUnitReport(file =>
    run([...command, "--test-output-size-failed", "10000000", "--output-junit", file], { env: variables }),
  );
  // Record only the variant that `check` runs.
  if (env === quick) {
    const passed = cases.filter(({ status }) => status === "passed");
    const files = new Map(coreTests().map(file => [basename(file, ".c"), file]));
    recordTimes(Object.fromEntries(passed.map(({ name, seconds }) => [files.get(name) ?? name, [seconds, seconds]])));
  }
  const failures: Failure[] = cases
    .filter(test => test.status === "failed")
    .map(test => ({
      name: test.name,
      // Only ctest's status line shows the signal or timeout.
      output: `${new RegExp(`^.*Test +#\\d+: ${test.name} .*$`, "m").exec(output)?.[0] ?? ""}\n${excerpt(test.output)}`,
      rerun: shellLine(variables, ["ctest", ...tree, ...selecting([test.name])]),
    }));
  if (code !== 0 && failures.length === 0) failures.push({ name: "ctest", output: excerpt(output) });
  const notes = cases.flatMap(({ name, status, output }) => (status === "skipped" ? `${name}: ${output.trim()}` : []));
  return { passed: countOf(cases, "passed"), skipped: notes.length, failures, note: notes.join("\n") };
}

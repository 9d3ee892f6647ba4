/** The steps that the test commands share. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setUp } from "../build/setup.ts";
import { linters } from "../lint/main.ts";
import { exitWithoutSharedMemory, SharedDirectory } from "../support/leftovers.ts";
import { describeMissing, installPrograms, type Program } from "../tools/programs.ts";
import { isCI } from "./environment.ts";
import { done, failed, Report } from "./report.ts";
import { machine } from "./slots.ts";

/** Installs a command's optional programs. Without it, no command installs anything outside the checkout. */
const INSTALL = "--install";

/** The command's arguments, without the flag that `runCommand` handles. */
export function commandArguments(): string[] {
  return process.argv.slice(2).filter(word => word !== INSTALL);
}

/**
 * Sets up the checkout, runs a command's steps, prints the summary and exits. The steps get a private directory in shared
 * memory, and fail if they leave files in it.
 *
 * @param targets the CMake targets that the steps need besides the library
 */
export async function runCommand(
  command: string,
  programs: readonly Program[],
  steps: (report: Report) => Promise<unknown>,
  targets: readonly string[] = [],
): Promise<never> {
  exitWithoutSharedMemory();
  const report = new Report(isCI);
  await Promise.all([
    report.step("set-up", () => setUp(targets).then(() => done)),
    process.argv.includes(INSTALL) &&
      report.step("optional programs", () => installPrograms(programs).then(() => done)),
  ]);
  const missing = await describeMissing(programs);
  for (const line of missing) console.log(line);
  if (!report.hasFailed) {
    const shared = new SharedDirectory(`plasmid-${command}-${process.pid}`);
    // The packages that tests install must not push the user's own out of the cache.
    const codeCache = mkdtempSync(join(tmpdir(), "plasmid-code-"));
    // Clean up in an exit handler, so that it also happens after Ctrl-C.
    process.once("exit", () => {
      shared[Symbol.dispose]();
      rmSync(codeCache, { recursive: true, force: true });
    });
    // Lift the listener limit, because each running child process adds signal and exit listeners.
    process.setMaxListeners(0);
    Object.assign(process.env, shared.env, { PLASMID_TEST_ROOT: shared.path, PLASMID_CODE_CACHE: codeCache });
    await steps(report);
    await report.step("no file is left in shared memory", async () => {
      const left = await shared.left();
      return left.length === 0 ? done : failed(left.join("\n"));
    });
  }
  // Await the write: if stdout is a pipe, exiting early would truncate a long summary.
  await Bun.write(Bun.stdout, `\n${report.summary(missing)}\n`);
  process.exit(report.hasFailed ? 1 : 0);
}

/** Runs each linter as a step. With `changed`, runs only the linters that those files affect. */
export async function lintSteps(report: Report, changed?: readonly string[]): Promise<void> {
  const affected = linters.filter(({ inputs }) => changed?.some(path => inputs.test(path)) ?? true);
  await Promise.all(
    affected.map(({ name, lint }) =>
      report.step(`lint: ${name}`, async () => {
        const { code, output } = await machine.run(1, () => lint(false, changed));
        return code === 0 ? done : failed(output);
      }),
    ),
  );
}

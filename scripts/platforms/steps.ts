import type { TargetName } from "../release/prebuild.ts";
import { done, type Report } from "../test/report.ts";
import { ALL_CORES, machine } from "../test/slots.ts";
import { leftOut } from "./left-out.ts";
import { MissingError } from "./missing.ts";
import { type Platform, preparePlatform } from "./platform.ts";
import { runPlatformCoreTests, runPlatformSpecs } from "./suite.ts";

/** The test files for `platformSteps`. An omitted list means all tests. */
export interface PlatformTests {
  core?: readonly string[];
  specs?: readonly string[];
}

/** Runs tests on a platform. If its tools are missing, reports a single skipped step that names them. */
export async function platformSteps(report: Report, name: TargetName, tests: PlatformTests = {}): Promise<void> {
  let platform: Platform | undefined;
  await report.step(`${name}: core`, async () => {
    try {
      platform = await machine.run(ALL_CORES, () => preparePlatform(name));
      return done;
    } catch (error) {
      if (!(error instanceof MissingError)) throw error;
      return { passed: 0, failures: [], skipped: 1, note: `not run: ${error.message}` };
    }
  });
  if (platform === undefined) return;
  const ready = platform;
  const note = (kind: string) =>
    leftOut(name)
      .filter(({ test }) => test.endsWith(kind))
      .map(row => `not run: ${row.test}${row.name ? `, ${row.name}` : ""}: ${row.because}`)
      .join("\n");
  if (tests.core?.length !== 0)
    await report.step(`${name}: core tests`, async () => ({
      ...(await runPlatformCoreTests(ready, tests.core)),
      note: tests.core === undefined ? note(".c") : undefined,
    }));
  if (ready.bun !== undefined)
    await report.step(`${name}: specs`, async () => ({
      ...(await runPlatformSpecs(ready, tests.specs)),
      note: tests.specs === undefined ? note(".ts") : undefined,
    }));
}

import type { TargetName } from "../release/prebuild.ts";
import { done, type Outcome, type Report } from "../test/report.ts";
import { ALL_CORES, machine } from "../test/slots.ts";
import { leftOut } from "./left-out.ts";
import { MissingError } from "./missing.ts";
import { runNodeOnArm } from "./node.ts";
import { type Platform, preparePlatform } from "./platform.ts";
import { runPlatformCoreTests, runPlatformSpecs } from "./suite.ts";

function skipIfMissing(error: unknown): Outcome {
  if (!(error instanceof MissingError)) throw error;
  return { passed: 0, failures: [], skipped: 1, note: `not run: ${error.message}` };
}

/** Runs the C tests and the specs, by default all, on a platform. If its tools are missing, reports a single step that names them. */
export async function platformSteps(report: Report, name: TargetName, specs?: readonly string[]): Promise<void> {
  let platform: Platform | undefined;
  await report.step(`${name}: core`, async () => {
    try {
      platform = await machine.run(ALL_CORES, () => preparePlatform(name));
      return done;
    } catch (error) {
      return skipIfMissing(error);
    }
  });
  if (platform === undefined) return;
  const ready = platform;
  const note = (kind: string) =>
    leftOut(name)
      .filter(({ test }) => test.endsWith(kind))
      .map(row => `not run: ${row.test}${row.name ? `, ${row.name}` : ""}: ${row.because}`)
      .join("\n");
  await report.step(`${name}: core tests`, async () => ({
    ...(await runPlatformCoreTests(ready)),
    note: note(".c"),
  }));
  // Neither npm, Debian nor conda-forge has Node.js for musl.
  if (name === "linux-arm64-glibc")
    await report.step(`${name}: Node.js`, () => machine.run(1, () => runNodeOnArm(ready)).catch(skipIfMissing));
  if (ready.bun !== undefined)
    await report.step(`${name}: specs`, async () => ({
      ...(await runPlatformSpecs(ready, specs)),
      note: note(".ts"),
    }));
}

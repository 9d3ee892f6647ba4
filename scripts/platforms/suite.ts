import { join } from "node:path";
import { coreTests, coreTestTarget, runCTest, selecting } from "../test/core.ts";
import { quick } from "../test/environment.ts";
import type { Outcome } from "../test/report.ts";
import { runSpecs, specsBelow } from "../test/specs.ts";
import { leftOut } from "./left-out.ts";
import { buildCoreTests, type Platform } from "./platform.ts";

/** Slowdown factor under emulation, mostly caused by re-translating JIT-compiled code. */
const EMULATION_SLOWDOWN = 5;

/** The specs to run on other platforms. The rest test nothing that depends on the architecture or the C library. */
export const platformSpecs = () => ["spec/native", "spec/object", "spec/store"].flatMap(specsBelow);

/** Builds and runs the C tests on a platform, without those that cannot run there. */
export async function runPlatformCoreTests(platform: Platform): Promise<Outcome> {
  const files = coreTests();
  const chosen = files.filter(file => !leftOut(platform.name).some(({ test }) => test === file));
  const directory = join(platform.directory, "tests");
  const build = (): Promise<void> => buildCoreTests(platform, directory, ["plasmid", ...chosen.map(coreTestTarget)]);
  const outcome = await runCTest(build, ["--test-dir", directory], selecting(chosen), { ...platform.env, ...quick });
  return { ...outcome, excluded: files.length - chosen.length };
}

/** Runs specs on a platform, without the tests that cannot run there. */
export function runPlatformSpecs(platform: Platform, files: readonly string[] = platformSpecs()): Promise<Outcome> {
  if (platform.bun === undefined) throw new Error(`there is no Bun for ${platform.name}`);
  const rows = leftOut(platform.name);
  const isWhole = (file: string) => rows.some(row => row.test === file && row.name === undefined);
  return runSpecs(
    files.filter(file => !isWhole(file)),
    {
      env: { ...platform.env, ...platform.bunEnv, ...quick },
      bun: platform.bun,
      isUnbundled: true,
      slowness: platform.isEmulated ? EMULATION_SLOWDOWN : 1,
      only(spec) {
        const names = rows.flatMap(row =>
          row.test === spec && row.name !== undefined ? [RegExp.escape(row.name)] : [],
        );
        return names.length > 0 ? `^(?!.*(${names.join("|")}))` : undefined;
      },
    },
  );
}

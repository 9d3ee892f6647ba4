/** `bun run check`: runs the linters and the tests most related to the changed files, in about half a minute. */
import { MAIN_PROGRAMS } from "../tools/programs.ts";
import { changedFiles, nearestCoreTests, nearestSpecs } from "./changed.ts";
import { buildTargets, coreTests, runCoreFiles } from "./core.ts";
import { quick } from "./environment.ts";
import { runSpecs } from "./specs.ts";
import { lintSteps, runCommand } from "./steps.ts";
import { tierOf } from "./tiers.ts";
import { choose } from "./times.ts";

/** How many CPU seconds of C tests and of specs to select, based on the times of earlier runs. */
const CORE_LIMIT_S = 15;
const SPEC_LIMIT_S = 15;

const changed = await changedFiles();
const core = choose([coreTests().filter(path => changed.includes(path)), nearestCoreTests(changed)], CORE_LIMIT_S);
const specs = choose(nearestSpecs(changed), SPEC_LIMIT_S);

await runCommand("check", specs.chosen.length > 0 ? MAIN_PROGRAMS : [], async report => {
  await Promise.all([
    lintSteps(report, changed),
    core.chosen.length > 0 && report.step("C tests near the change", () => runCoreFiles("release", core.chosen, quick)),
    specs.chosen.length > 0 &&
      report.step("specs near the change", async () => {
        if (specs.chosen.some(spec => spec.startsWith("spec/perf/"))) await buildTargets("release", ["perf_tools"]);
        return runSpecs(specs.chosen, { isUnbundled: true });
      }),
  ]);
  const stages = new Set(specs.left.map(tierOf).filter(tier => tier !== "verify"));
  const full = [...(changed.some(path => path.startsWith("csrc/")) ? ["core", "stepper"] : []), ...stages];
  const left = core.left.length + specs.left.length;
  if (left > 0) console.log(`\n${left} more test files are near the change. Next, run: bun run verify`);
  if (full.length > 0) console.log(`The change also affects: bun run verify:full ${full.join(" ")}`);
});

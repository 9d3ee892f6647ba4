/**
 * `bun run verify`: lint, types, the C tests, and the specs of every feature. `verify:full` has all other tests.
 * `bun run verify FILTER…` runs only the specs whose paths contain a filter, from any stage.
 */
import { runCoreGroups } from "./core.ts";
import { quick } from "./environment.ts";
import { FEATURE_PROGRAMS } from "./programs.ts";
import { runSpecs, specsBelow } from "./specs.ts";
import { lintSteps, runCommand } from "./steps.ts";
import { specsOf } from "./tiers.ts";

const filters = process.argv.slice(2);

await runCommand("verify", FEATURE_PROGRAMS, report => {
  if (filters.length > 0) {
    const chosen = specsBelow("spec").filter(spec => filters.some(filter => spec.includes(filter)));
    return report.step("specs", () => runSpecs(chosen));
  }
  return Promise.all([
    lintSteps(report),
    report.step("C tests", () => runCoreGroups("release", ["core_tests"], quick)),
    report.step("specs", () => runSpecs(specsOf("verify"))),
  ]);
});

/** `bun run verify`: lint, types, the C tests, and the specs of every feature. `verify:full` has all other tests. */
import { runCoreGroups } from "./test/core.ts";
import { quick } from "./test/environment.ts";
import { FEATURE_PROGRAMS } from "./test/programs.ts";
import { runSpecs } from "./test/specs.ts";
import { lintSteps, runCommand } from "./test/steps.ts";
import { specsOf } from "./test/tiers.ts";

await runCommand("verify", FEATURE_PROGRAMS, report =>
  Promise.all([
    lintSteps(report),
    report.step("C tests", () => runCoreGroups("release", ["core_tests"], quick)),
    report.step("specs", () => runSpecs(specsOf("verify"))),
  ]),
);

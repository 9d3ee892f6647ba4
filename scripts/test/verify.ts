/** `bun run verify`: lint, types, the C tests, and the specs of every feature. `verify:full` has all other tests. */
import { runCoreGroups } from "./core.ts";
import { quick } from "./environment.ts";
import { FEATURE_PROGRAMS } from "./programs.ts";
import { runSpecs } from "./specs.ts";
import { lintSteps, runCommand } from "./steps.ts";
import { specsOf } from "./tiers.ts";

await runCommand("verify", FEATURE_PROGRAMS, report =>
  Promise.all([
    lintSteps(report),
    report.step("C tests", () => runCoreGroups("release", ["core_tests"], quick)),
    report.step("specs", () => runSpecs(specsOf("verify"))),
  ]),
);

/**
 * `bun run verify`: the main tests of every feature, in five minutes. `verify:full` has the linters and all other tests.
 * `bun run verify FILTER…` runs only the specs whose paths contain a filter, from any stage.
 */
import { NEWEST_NODE } from "../node/install.ts";
import { runSpecsOnNode } from "../node/specs.ts";
import { FEATURE_PROGRAMS, MAIN_PROGRAMS } from "../tools/programs.ts";
import { runCoreGroups } from "./core.ts";
import { quick } from "./environment.ts";
import { MAIN_NODE_SPECS, MAIN_SPECS, sharedMiBOf } from "./main-specs.ts";
import { withSharedMemory } from "./slots.ts";
import { runSpecs, specsBelow } from "./specs.ts";
import { commandArguments, runCommand } from "./steps.ts";

const USAGE = `bun run verify [--install] [FILTER…]

Runs the main tests of every feature, or all specs whose paths contain a filter.
With --install, missing programs are installed, which needs root and apt-get. Otherwise their tests are skipped.`;

/** The shared memory that the C tests need if all of them run at once. */
const CORE_TESTS_MIB = 24;

const filters = commandArguments();
const chosen = specsBelow("spec").filter(spec => filters.some(filter => spec.includes(filter)));
if (filters.includes("--help")) {
  console.log(USAGE);
  process.exit(0);
}
const unmatched = filters.filter(filter => !chosen.some(spec => spec.includes(filter)));
if (unmatched.length > 0) {
  console.error(`No spec's path contains ${unmatched.join(" or ")}.\n\n${USAGE}`);
  process.exit(2);
}

const programs = chosen.every(spec => MAIN_SPECS.includes(spec)) ? MAIN_PROGRAMS : FEATURE_PROGRAMS;

await runCommand("verify", programs, report => {
  if (filters.length > 0) return report.step("specs", () => runSpecs(chosen, { sharedMiBOf }));
  return Promise.all([
    report.step("C tests", () =>
      withSharedMemory(CORE_TESTS_MIB, () => runCoreGroups("release", ["main_tests"], quick)),
    ),
    report.step("specs", () => runSpecs(MAIN_SPECS, { sharedMiBOf })),
    report.step(`specs on Node.js ${NEWEST_NODE}`, () => runSpecsOnNode(NEWEST_NODE, MAIN_NODE_SPECS, { sharedMiBOf })),
  ]);
});

/**
 * `bun run verify:full [stage…]`: the linters and every test that `verify` leaves out. A stage of `verify:release` runs only
 * if it is named.
 */
import { RELEASE_STAGES } from "./release-stages.ts";
import { STAGES, type Stage } from "./stages.ts";
import { commandArguments, runCommand } from "./steps.ts";

const USAGE = `bun run verify:full [--install] [stage…]

With --install, missing programs are installed, which needs root and apt-get. Otherwise their tests are skipped.`;

const listOf = (stages: readonly Stage[]): string =>
  stages.map(({ name, about }) => `  ${name.padEnd(14)}${about}`).join("\n");
const LIST = `${listOf(STAGES)}\n\nThe stages of verify:release run only if they are named:\n${listOf(RELEASE_STAGES)}`;

const allStages = [...STAGES, ...RELEASE_STAGES];
const requested = commandArguments();
if (requested.includes("--help")) {
  console.log(`${USAGE}\n\n${LIST}`);
  process.exit(0);
}
const unknown = requested.filter(name => !allStages.some(stage => stage.name === name));
if (unknown.length > 0) {
  console.error(`There is no stage ${unknown.join(" or ")}. The stages are:\n${LIST}`);
  process.exit(2);
}

const stages = requested.length === 0 ? STAGES : allStages.filter(({ name }) => requested.includes(name));

await runCommand(
  "full",
  stages.flatMap(stage => stage.programs),
  report => Promise.all(stages.map(stage => stage.run(report))),
  [...new Set(stages.flatMap(stage => stage.targets ?? []))],
);

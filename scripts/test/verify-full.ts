/** `bun run verify:full [stage…]`: the tests that are too slow for `verify`. Without arguments, all stages run. */
import { STAGES } from "./stages.ts";
import { runCommand } from "./steps.ts";

const requested = process.argv.slice(2);
const unknown = requested.filter(name => !STAGES.some(stage => stage.name === name));
if (unknown.length > 0) {
  const isHelp = unknown.includes("--help");
  const list = STAGES.map(({ name, about }) => `  ${name.padEnd(11)}${about}`).join("\n");
  if (isHelp) console.log(`bun run verify:full [stage…]\n\n${list}`);
  else console.error(`There is no stage ${unknown.join(" or ")}. The stages are:\n${list}`);
  process.exit(isHelp ? 0 : 2);
}

const stages = STAGES.filter(({ name }) => requested.length === 0 || requested.includes(name));
await runCommand(
  "full",
  stages.flatMap(stage => stage.programs),
  report => Promise.all(stages.map(stage => stage.run(report))),
);

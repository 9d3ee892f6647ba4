/**
 * `bun run verify:full [--minutes=N] [stage…]`: the tests that are too slow for `verify`. Without a stage, all of them
 * run. With a time limit, the required steps run first and in full, then a random sample of the others.
 */
import { runStages, STAGES } from "./stages.ts";
import { commandArguments, runCommand } from "./steps.ts";

const USAGE = `bun run verify:full [--install] [--minutes=N] [stage…]

With --install, missing programs are installed, which needs root and apt-get. Otherwise their tests are skipped.
With --minutes, the required steps run in full. A random sample of the others runs until N minutes after the start.`;
const LIMIT = /^--minutes=(-?\d+)$/;

const words = commandArguments();
const minutes = words.flatMap(word => LIMIT.exec(word)?.[1] ?? []).at(-1);
const requested = words.filter(word => !LIMIT.test(word));
const unknown = requested.filter(name => !STAGES.some(stage => stage.name === name));
if (unknown.length > 0) {
  const isHelp = unknown.includes("--help");
  const list = STAGES.map(({ name, about }) => `  ${name.padEnd(11)}${about}`).join("\n");
  if (isHelp) console.log(`${USAGE}\n\n${list}`);
  else console.error(`There is no stage ${unknown.join(" or ")}. The stages are:\n${list}`);
  process.exit(isHelp ? 0 : 2);
}

const stages = STAGES.filter(({ name }) => requested.length === 0 || requested.includes(name));

await runCommand(
  "full",
  stages.flatMap(stage => stage.programs),
  report => runStages(report, stages, minutes === undefined ? undefined : 60 * Number(minutes)),
);

/** `bun run verify:release`: the repetitions that a release needs besides CI. It continues where it was stopped. */
import { join } from "node:path";
import { runInForeground } from "../command.ts";
import { root } from "../paths.ts";
import { RELEASE_STAGES } from "./release-stages.ts";
import { hashOfCheckout, runRemaining } from "./resume.ts";
import { commandArguments } from "./steps.ts";

const USAGE = `bun run verify:release [--install] [--restart]

Runs these stages one after the other. It leaves out those that have passed with the same files, unless --restart is given.
With --install, missing programs are installed, which needs root and apt-get. Otherwise their stages fail.

${RELEASE_STAGES.map(({ name, about }) => `  ${name.padEnd(12)}${about}`).join("\n")}`;

const [unknown] = commandArguments().filter(word => word !== "--restart");
if (unknown === "--help") {
  console.log(USAGE);
  process.exit(0);
}
if (unknown !== undefined) {
  console.error(`${unknown} is not an option. To run a single stage, use verify:full.\n\n${USAGE}`);
  process.exit(2);
}

// A step that runs no test then fails, so that a stage cannot pass for lack of a program.
process.env.CI = "true";
const flags = process.argv.filter(word => word === "--install");

const { summary, hasPassed } = await runRemaining({
  stages: RELEASE_STAGES.map(({ name }) => name),
  file: join(root, "build", "release-stages.json"),
  restart: process.argv.includes("--restart"),
  version: () => hashOfCheckout(root),
  run: stage => runInForeground(join(import.meta.dir, "verify-full.ts"), [...flags, stage]),
});
await Bun.write(Bun.stdout, `\n${summary}\n`);
process.exit(hasPassed ? 0 : 1);

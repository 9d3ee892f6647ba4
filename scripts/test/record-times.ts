/** `bun scripts/test/record-times.ts [path filter…]`: times each spec and C test alone, and writes spec/times.json. */
import { join } from "node:path";
import { buildCore } from "../build/setup.ts";
import { run } from "../command.ts";
import { root } from "../paths.ts";
import { coreTests, coreTestTarget } from "./core.ts";
import { quick } from "./environment.ts";
import { done, failed, type Outcome, sumOf } from "./report.ts";
import { specCommand, specsBelow } from "./specs.ts";
import { runCommand } from "./steps.ts";
import { readTimes, type Times, writeTimes } from "./times.ts";

/** A test that takes longer is stopped, and recorded with this time. */
const MAX_S = 120;

const rounded = (seconds: number): number => Math.max(0.1, Math.round(seconds * 10) / 10);

/** Records a test's duration. A failed test is not recorded, because it may have stopped early. */
async function measure(path: string, times: Times): Promise<Outcome> {
  const isC = path.endsWith(".c");
  const command = isC ? [join(root, "build", "release", "spec", coreTestTarget(path))] : specCommand(path);
  const start = performance.now();
  const { code, output, cpuS = 0 } = await run(command, { env: isC ? quick : {}, timeoutMs: MAX_S * 1000 });
  const wallS = (performance.now() - start) / 1000;
  if (code !== 0 && wallS < MAX_S) return failed(`${path}:\n${output}`);
  times[path] = wallS < MAX_S ? [rounded(wallS), rounded(cpuS)] : [MAX_S, MAX_S];
  console.log(`  ${path}: ${times[path].join(" s, CPU ")} s`);
  return done;
}

await runCommand("times", [], report =>
  report.step("times", async () => {
    await buildCore("release", ["core_tests", "stepper_tests", "perf_tools"]);
    const parts = process.argv.slice(2);
    const paths = [...specsBelow("spec"), ...coreTests()];
    const times = readTimes();
    const outcomes: Outcome[] = [];
    for (const path of paths) {
      if (parts.length === 0 || parts.some(part => path.includes(part))) outcomes.push(await measure(path, times));
    }
    writeTimes(Object.fromEntries(paths.flatMap(path => (times[path] ? [[path, times[path]]] : []))));
    return sumOf(outcomes);
  }),
);

/** `bun run check`: runs the tests closest to the changed files, and then the linters, in about half a minute. */
import { NEWEST_NODE } from "../node/install.ts";
import { nodeSpecs, runSpecsOnNode } from "../node/specs.ts";
import { MAIN_PROGRAMS } from "../tools/programs.ts";
import { Budget } from "./budget.ts";
import { changedFiles, nearestCoreTests } from "./changed.ts";
import { buildTargets, coreTests, runCoreFiles } from "./core.ts";
import { quick } from "./environment.ts";
import { relatedSpecs } from "./related-specs.ts";
import type { Report } from "./report.ts";
import { runSpecs } from "./specs.ts";
import { lintSteps, runCommand } from "./steps.ts";
import { choose } from "./times.ts";

/** How many CPU seconds the C tests and the specs may take. */
const CORE_LIMIT_S = 15;
const SPEC_LIMIT_S = 30;

/** How many of the tests that were left out are named. */
const MAX_LISTED = 12;

const changes = await changedFiles();
const changed = [...changes.keys()];
const core = choose([coreTests().filter(path => changed.includes(path)), nearestCoreTests(changed)], CORE_LIMIT_S);
const scores = await relatedSpecs(changes);

/** Bun never loads these files. */
const isForNode = (path: string): boolean => /^src\/.*\.node\.ts$/.test(path);
const onNode = new Set(changed.some(isForNode) ? nodeSpecs() : []);
const scoresOnNode = new Map(scores.entries().filter(([spec]) => onNode.has(spec)));
// The specs that don't run on Node.js may start it themselves.
const scoresOnBun = new Map(scores.entries().filter(([spec]) => !(onNode.has(spec) && changed.every(isForNode))));
const limitS = scoresOnNode.size > 0 ? SPEC_LIMIT_S / 2 : SPEC_LIMIT_S;
const [bun, node] = [new Budget(scoresOnBun, limitS), new Budget(scoresOnNode, limitS)];

function testSteps(report: Report): Promise<unknown> {
  return Promise.all([
    core.chosen.length > 0 && report.step("C tests near the change", () => runCoreFiles("release", core.chosen, quick)),
    scoresOnBun.size > 0 &&
      report.step("specs near the change", async () => {
        if (changed.some(path => /^(spec\/)?perf\//.test(path))) await buildTargets("release", ["perf_tools"]);
        return runSpecs(bun.left, { isUnbundled: true, schedule: bun });
      }),
    scoresOnNode.size > 0 &&
      report.step("specs on Node.js", () => runSpecsOnNode(NEWEST_NODE, node.left, { schedule: node })),
  ]);
}

function listLeft(what: string, left: readonly string[], command: string): void {
  if (left.length === 0) return;
  console.log(`\n${left.length} related ${what} were left out. ${command}`);
  for (const path of left.slice(0, MAX_LISTED)) console.log(`  ${path}`);
  if (left.length > MAX_LISTED) console.log(`  and ${left.length - MAX_LISTED} that are less close`);
}

await runCommand("check", scores.size > 0 ? MAIN_PROGRAMS : [], async report => {
  await testSteps(report);
  if (report.hasFailed) console.log("A test has failed, so the linters did not run.");
  else await lintSteps(report, changed);
  listLeft("C tests", core.left, "Run them with: bun run verify, and bun run verify:full core");
  listLeft("specs", bun.left, "Run them with: bun run verify SPEC…");
  listLeft("specs for Node.js", node.left, "Run them with: bun run verify:node SPEC…");
  if (changed.some(path => path.startsWith("csrc/")))
    console.log("\nThe change also affects: bun run verify:full core stepper");
});

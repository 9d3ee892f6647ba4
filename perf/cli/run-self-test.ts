import { DEFAULT_PAIRS } from "../compare/comparison.ts";
import { pairsToDetectOne } from "../compare/interim-analyses.ts";
import { machineName } from "../compare/machine.ts";
import { thisTree } from "../compare/revision.ts";
import {
  hasDefaultBudget,
  maxFalseAlarms,
  type SelfTestPart,
  type SelfTestResult,
  selfTest,
} from "../compare/self-test.ts";
import { artifactOf } from "../history/artifact.ts";
import { CHEAP, PROBES } from "../probes/list.ts";
import { RunDirectories } from "../run/run-directories.ts";
import { type Call, type Command, integerOption } from "./command.ts";
import { PAIR_HELP, PAIR_OPTIONS, pairOptions } from "./comparison-options.ts";
import { Interrupt } from "./interrupt.ts";
import { probesOf } from "./run-compare.ts";
import { verdictTable } from "./verdict-table.ts";

const HELP = `bun perf self-test [--runs N] [--take N] [--only PATTERN,...] [options]

Checks that comparisons are reliable on this machine. It compares this checkout with itself 20 times, using the cheap
probes (${CHEAP.join(", ")}) or those selected by --only. At most one run in twenty may report a change, at an
equivalence margin of 3%. Unless the runs are shorter than the default, the differences are saved as each probe's noise
(build/perf/noise.json), which \`bun perf compare\` uses. It then injects a 10% regression into peek, once in C and once
in TypeScript, and must detect both.

Each part takes about a minute and is saved. After Ctrl-C, the same command resumes as long as the code is unchanged.

  --runs N         number of self-comparisons (default 20)
  --take N         maximum number of parts to run now (default: all that remain)
  --only A,B       select the probes for the self-comparisons
  --all            use all probes
${PAIR_HELP}`;

export const selfTestCommand: Command = {
  about: "check that comparisons are reliable on this machine",
  help: HELP,
  names: { max: 0, hint: "use --runs N to set the number of runs" },
  options: {
    ...PAIR_OPTIONS,
    only: { type: "string" },
    all: { type: "boolean" },
    runs: { type: "string" },
    take: { type: "string" },
  },
  async run(call) {
    using directories = new RunDirectories();
    using interrupt = new Interrupt();
    interrupt.cleanUp(() => directories[Symbol.dispose]());
    const probes = probesFor(call);
    // Run enough pairs for a change to be statistically detectable. Otherwise the self-test would prove nothing.
    const defaultPairs = Math.max(DEFAULT_PAIRS, pairsToDetectOne(probes.length, 1));
    const { progress, ...options } = pairOptions(
      call,
      { pairs: defaultPairs, maxPairs: defaultPairs },
      directories,
      interrupt,
    );
    const { pairs, maxPairs, budget } = options;
    const runs = integerOption(call, "runs", 20, 0);
    const parts: SelfTestPart[] = [];
    const result = await selfTest({
      ...options,
      probes,
      runs,
      // The self-test checks the benchmark harness itself, so a change in perf/ must also invalidate saved progress.
      key: JSON.stringify([
        artifactOf(thisTree(), "{src,perf}/**/*.ts"),
        machineName(),
        probes,
        runs,
        pairs,
        maxPairs,
        budget,
      ]),
      take: integerOption(call, "take", runs + 2),
      onPart(pattern) {
        parts.push(pattern);
        progress.clear();
        if (!call.options.json) show(pattern);
      },
    });
    progress.clear();
    const good = isGood(result, runs);
    if (call.options.json) console.log(JSON.stringify({ ...result, good, parts }));
    else {
      printSummary(result);
      if (!hasDefaultBudget(options))
        console.log("not saved as noise: the pairs were fewer or shorter than the default");
    }
    return good || (result.left > 0 && isGoodSoFar(result, runs)) ? 0 : 1;
  },
};

function probesFor(call: Call): readonly string[] {
  if (call.options.all) return Object.keys(PROBES);
  return call.options.only === undefined ? CHEAP : probesOf(call);
}

/** Whether the self-test is passing so far. `runs` is the planned number of comparisons of the checkout with itself. */
function isGoodSoFar({ alarms, foundInC, foundInTypeScript }: SelfTestResult, runs: number): boolean {
  return alarms <= maxFalseAlarms(runs) && foundInC !== false && foundInTypeScript !== false;
}

function isGood(result: SelfTestResult, runs: number): boolean {
  return isGoodSoFar(result, runs) && result.foundInC === true && result.foundInTypeScript === true;
}

function printSummary({ runs, alarms, foundInC, foundInTypeScript, left }: SelfTestResult): void {
  const outcome = (found?: boolean) => (found === undefined ? "not tested yet" : found ? "found" : "NOT FOUND");
  console.log(`${alarms} of ${runs} self-comparisons raised a false alarm`);
  console.log(`injected 10% regression in C: ${outcome(foundInC)}; in TypeScript: ${outcome(foundInTypeScript)}`);
  if (left > 0) console.log(`${left} parts remain: run the same command to resume`);
}

function show({ what, good, judgements }: SelfTestPart): void {
  console.log(`${what}: ${good ? "passed" : "FAILED"}\n${verdictTable(judgements)}\n`);
}

import { DEFAULT_PAIRS } from "../compare/comparison.ts";
import { noiseOf, readNoise } from "../compare/noise.ts";
import { type Pair, runGroup } from "../compare/pair.ts";
import { checkOutAll, resolveRevision } from "../compare/revision.ts";
import { judge } from "../compare/verdict.ts";
import { artifactOf } from "../history/artifact.ts";
import { currentEnvironment } from "../history/environment.ts";
import type { HistoryLine } from "../history/line.ts";
import { linesOf } from "../history/record.ts";
import { randomFrom } from "../stats/random.ts";
import type { Call } from "./command.ts";
import { pairOptions } from "./comparison-options.ts";
import type { Session } from "./session.ts";

/**
 * Measures a probe in several revisions and the anchor, which all take turns, so that a drift in the machine's speed
 * cannot look like a change between revisions. Returns a line for each revision, dated now.
 * @throws if a revision cannot run the probe, or after an interruption
 */
export async function measureRevisions(
  { directories, interrupt, signal }: Session,
  anchor: string,
  names: readonly string[],
  probe: string,
  call: Call,
): Promise<HistoryLine[]> {
  const defaults = { pairs: DEFAULT_PAIRS, maxPairs: DEFAULT_PAIRS };
  const { pin, budget, pairs, directory, seed, progress } = pairOptions(call, defaults, directories, interrupt);
  const revisions = await Promise.all(names.map(resolveRevision));
  progress.show("building the revisions", 0, 1);
  const sides = await checkOutAll([anchor, ...revisions], signal);
  const environment = await currentEnvironment();
  const random = randomFrom(seed);
  const rounds: Pair[][] = [];
  while (rounds.length < pairs) {
    progress.show(probe, rounds.length, pairs);
    rounds.push(await runGroup(probe, sides, pin, budget, directory, random, signal));
  }
  progress.clear();
  const noise = (): number => noiseOf(readNoise(), probe);
  return revisions.flatMap((revision, i) => {
    const judgements = judge(new Map([[probe, rounds.map(round => round[i]!)]]), { alpha: 0.05, noiseOf: noise });
    return linesOf({ ...environment, revision, dirty: false }, anchor, artifactOf(sides[i + 1]!), judgements, noise);
  });
}

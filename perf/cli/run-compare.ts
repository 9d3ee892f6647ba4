import { compare, DEFAULT_PAIRS } from "../compare/comparison.ts";
import type { Side } from "../compare/pair.ts";
import { checkOut, defaultBase, resolveRevision, thisTree } from "../compare/revision.ts";
import { COMPARISON, type SavedComparison } from "../history/comparison-file.ts";
import { currentEnvironment } from "../history/environment.ts";
import { PROBES } from "../probes/list.ts";
import { save } from "../run/saved.ts";
import type { Call, Command } from "./command.ts";
import { PAIR_HELP, PAIR_OPTIONS, pairOptions } from "./comparison-options.ts";
import type { Progress } from "./progress.ts";
import { patternsOf, selectNames } from "./select.ts";
import { Session } from "./session.ts";
import { verdictTable } from "./verdict-table.ts";

const HELP = `bun perf compare [base] [--only PATTERN,...] [options]

Compares this checkout with a revision: by default HEAD, or HEAD~1 if there are no uncommitted changes. The revision is
built in its own worktree under build/perf/trees. Each probe runs in pairs of fresh processes on one core, which
alternate in slices of about 10 ms, in random order. Each pair counts as one measurement.

  regressed, improved   the change exceeds the equivalence margin (signed-rank test, adjusted for the number of probes)
                        and is confirmed by fresh pairs
  same                  the whole confidence interval lies within the margin
  unsure                neither, after all pairs

The margin is 3%, or the probe's noise if \`bun perf self-test\` has measured more.
The "detectable" column is the smallest change in one probe that these pairs would detect and confirm 80% of the time.

  --only A,B       select probes by exact name, or else by substring
  --list           list the probes
${PAIR_HELP}`;

export const compareCommand: Command = {
  about: "compare this checkout's speed with a revision",
  help: HELP,
  names: { max: 1, hint: "use --only A,B to select probes" },
  options: { ...PAIR_OPTIONS, only: { type: "string" }, list: { type: "boolean" } },
  async run(call) {
    const probes = probesOf(call);
    if (call.options.list) {
      console.log(call.options.json ? JSON.stringify(probes) : probes.join("\n"));
      return 0;
    }
    using session = new Session();
    const found = await compareIn(session, call.names[0] ?? (await defaultBase()), probes, call);
    // Don't overwrite the last comparison with an empty one.
    if (found.judgements.length > 0) save(COMPARISON, found);
    if (call.options.json) console.log(JSON.stringify(found));
    else show(found);
    return Object.keys(found.failed).length > 0 ? 1 : 0;
  },
};

/** Returns the names of the probes (micro-benchmarks) that match `--only`, or of all probes without that option. */
export function probesOf({ options }: Call): string[] {
  const noMatch = (pattern: string) => `unknown probe ${pattern}; see bun perf compare --list`;
  return selectNames(Object.keys(PROBES), patternsOf(options.only), noMatch);
}

/** Compares this checkout with a revision. */
export async function compareIn(
  { directories, interrupt }: Session,
  revision: string,
  probes: readonly string[],
  call: Call,
): Promise<SavedComparison> {
  const { signal } = interrupt;
  const base = await resolveRevision(revision);
  const { progress, ...options } = pairOptions(call, { pairs: DEFAULT_PAIRS, maxPairs: 30 }, directories, interrupt);
  const failed: Record<string, string> = {};
  const environment = await currentEnvironment();
  const side = await builtBase(base, progress, signal);
  const judgements =
    side === undefined
      ? []
      : await compare({
          ...options,
          probes,
          sides: [side, thisTree()],
          onFailure: (probe, error) => {
            failed[probe] = String((error as Error).message);
          },
        });
  progress.clear();
  const core = options.pin.core ?? null;
  return { ...environment, base, core, judgements, failed, ...(signal.aborted && { brokenOff: true }) };
}

/** Checks out and builds a revision, which is slow the first time. Returns undefined if aborted. */
export async function builtBase(revision: string, progress: Progress, signal: AbortSignal): Promise<Side | undefined> {
  progress.show(`building ${revision.slice(0, 10)}`, 0, 1);
  try {
    return await checkOut(await resolveRevision(revision), signal);
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  } finally {
    progress.clear();
  }
}

function show({ base, revision, dirty, machine, core, judgements, failed, brokenOff }: SavedComparison): void {
  console.log(`${revision.slice(0, 10)}${dirty ? " and changes" : ""} against ${base.slice(0, 10)}`);
  console.log(`${machine}, ${core === null ? "not pinned" : `core ${core}`}\n`);
  console.log(verdictTable(judgements));
  for (const [probe, why] of Object.entries(failed)) console.log(`${probe} did not run: ${why}`);
  if (brokenOff) console.log("interrupted");
}

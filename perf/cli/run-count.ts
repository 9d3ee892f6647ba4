import type { Side } from "../compare/pair.ts";
import { thisTree } from "../compare/revision.ts";
import { type CountChange, counting } from "../count/change.ts";
import { COUNTED } from "../count/counted.ts";
import { type Count, CountError, count } from "../count/counting.ts";
import { formatNumber } from "../stats/format.ts";
import { columns } from "./columns.ts";
import { type Call, type Command, UsageError } from "./command.ts";
import { Progress } from "./progress.ts";
import { builtBase } from "./run-compare.ts";
import { patternsOf, selectNames } from "./select.ts";
import { Session } from "./session.ts";

const HELP = `bun perf count [base] [--only PATTERN,...] [--functions] [--json]

Counts the instructions per repetition with Callgrind (Debian: apt-get install valgrind), for the whole process and for
the C core. Each probe is warmed up, then run N and 2N times; the difference cancels the fixed costs. With a base, it
reports changes above 1% in the process or 0.5% in the core, if two more counts of both sides confirm them. It takes
about 15 seconds per probe and side.

  --only A,B     select probes by exact name, or else by substring; ${Object.keys(COUNTED).slice(0, 5).join(", ")} and more
  --functions    break the core's count down by function
  --json         print the counts as JSON`;

export const countCommand: Command = {
  about: "count instructions with Callgrind, optionally against a revision",
  help: HELP,
  names: { max: 1, hint: "use --only A,B to select probes" },
  options: { json: { type: "boolean" }, only: { type: "string" }, functions: { type: "boolean" } },
  async run(call) {
    const probes = countableProbes(call);
    using session = new Session();
    const { counts, changes } = await countSides(session, call.names[0], probes);
    if (call.options.json) {
      console.log(JSON.stringify(changes ?? counts));
      return 0;
    }
    console.log(changes === undefined ? countTable(counts) : changeTable(changes));
    if (call.options.functions) console.log(`\n${functionTable(counts)}`);
    if (session.signal.aborted) console.log("interrupted");
    return 0;
  },
};

export interface Counted {
  counts: Count[];
  /** The changes relative to the base revision. Unset if no base revision was given. */
  changes?: CountChange[];
}

/** Returns the probes (micro-benchmarks) that match `--only`, among those whose instructions can be counted. */
function countableProbes({ options }: Call): string[] {
  const all = Object.keys(COUNTED);
  return selectNames(
    all,
    patternsOf(options.only),
    pattern => `unknown countable probe ${pattern}; choose from ${all.join(", ")}`,
  );
}

/** Counts each probe's instructions in this checkout, and in the `base` revision if one is given. */
export async function countSides(
  { directories, signal }: Session,
  base: string | undefined,
  probes: readonly string[],
): Promise<Counted> {
  const progress = new Progress();
  const other: Side | undefined = base === undefined ? undefined : await builtBase(base, progress, signal);
  const counts: Count[] = [];
  const changes: CountChange[] = [];
  for (const [i, probe] of probes.entries()) {
    if (signal.aborted) break;
    progress.show(probe, i, probes.length);
    try {
      const counted = (side: Side) => count(probe, side, directories.memory, signal);
      if (other === undefined) counts.push(await counted(thisTree()));
      else {
        const change = await counting(() => Promise.all([counted(other), counted(thisTree())]));
        counts.push(change.count);
        changes.push(change);
      }
    } catch (error) {
      if (signal.aborted) break;
      if (error instanceof CountError) throw new UsageError(error.message);
      throw error;
    }
  }
  progress.clear();
  return { counts, ...(base !== undefined && { changes }) };
}

function countTable(counts: readonly Count[]): string {
  const rows = counts.map(({ probe, total, core }) => [probe, formatNumber(total), formatNumber(core)]);
  return columns(["probe", "instructions per call", "in the core"], rows).join("\n");
}

export function changeTable(changes: readonly CountChange[]): string {
  const percent = (value: number) => `${value < 0 ? "-" : "+"}${Math.abs(value * 100).toFixed(2)}%`;
  const rows = changes.map(({ probe, base, count, total, core, verdict }) => [
    probe,
    formatNumber(base.total),
    formatNumber(count.total),
    percent(total),
    formatNumber(base.core),
    formatNumber(count.core),
    percent(core),
    verdict === "more" ? "MORE" : verdict,
  ]);
  return columns(["probe", "base", "this", "change", "core: base", "this", "change", "verdict"], rows).join("\n");
}

function functionTable(counts: readonly Count[]): string {
  const rows = counts.flatMap(({ probe, functions }) =>
    Object.entries(functions)
      .sort(([, a], [, b]) => b - a)
      .map(([name, each]) => [probe, name, formatNumber(each)]),
  );
  return columns(["probe", "function", "instructions per call"], rows).join("\n");
}

import { defaultBase } from "../compare/revision.ts";
import type { Judgement } from "../compare/verdict.ts";
import type { CountChange } from "../count/change.ts";
import { COUNTED } from "../count/counted.ts";
import { RELEASE_BOUNDS } from "../count/release-gate.ts";
import { COMPARISON } from "../history/comparison-file.ts";
import { save } from "../run/saved.ts";
import type { Command } from "./command.ts";
import { PAIR_HELP, PAIR_OPTIONS } from "./comparison-options.ts";
import { gateOnCrowds } from "./gate-crowds.ts";
import { gateOnRelease } from "./gate-release.ts";
import { compareIn, probesOf } from "./run-compare.ts";
import { changeTable, countSides } from "./run-count.ts";
import { Session } from "./session.ts";
import { verdictTable } from "./verdict-table.ts";

const HELP = `bun perf gate [base] [--only PATTERN,...] [options]

Compares instruction counts and then times with a revision, by default HEAD, or HEAD~1 if there are no
uncommitted changes. The exit code is 1 if a probe regressed, executes more instructions without being faster, or fails
to run; 130 after Ctrl-C, because the remaining probes may have regressed; and 0 otherwise.

  --only A,B       select probes by exact name, or else by substring
  --release        what CI runs: compare only brief instruction counts, with the last release. It fails above
                   +${RELEASE_BOUNDS.total}% in all or +${RELEASE_BOUNDS.core}% in the core, unless perf/accepted.json allows more
  --crowds         CI runs this too: count calls beside crowds of two sizes, and fail if one grows with them
  --no-count       compare only times, on a machine without valgrind
${PAIR_HELP}`;

export const gateCommand: Command = {
  about: "count and compare, with an exit code for CI",
  help: HELP,
  names: { max: 1, hint: "use --only A,B to select probes" },
  options: {
    ...PAIR_OPTIONS,
    only: { type: "string" },
    release: { type: "boolean" },
    crowds: { type: "boolean" },
    "no-count": { type: "boolean" },
  },
  async run(call) {
    if (call.options.crowds) return await gateOnCrowds(call);
    if (call.options.release) return await gateOnRelease(call);
    const base = call.names[0] ?? (await defaultBase());
    const probes = probesOf(call);
    const counted = call.options["no-count"] ? [] : probes.filter(probe => Object.hasOwn(COUNTED, probe));
    using session = new Session();
    const changes = counted.length === 0 ? [] : (await countSides(session, base, counted)).changes!;
    const found = session.signal.aborted ? undefined : await compareIn(session, base, probes, call);
    if (found !== undefined && found.judgements.length > 0) save(COMPARISON, found);
    const { judgements, failed } = found ?? { judgements: [], failed: {} };
    const brokenOff = session.signal.aborted;
    const stopped = gate(changes, judgements);
    const failures = [...stopped, ...Object.keys(failed).map(probe => `${probe} did not run`)];
    // An interrupted run can't pass: a probe that was skipped may have regressed.
    const open = !brokenOff && failures.length === 0 && judgements.length > 0;
    if (call.options.json)
      console.log(
        JSON.stringify({ base, changes, judgements, failed, stopped, open, ...(brokenOff && { brokenOff }) }),
      );
    else {
      if (changes.length > 0) console.log(`${changeTable(changes)}\n`);
      if (judgements.length > 0) console.log(`${verdictTable(judgements)}\n`);
      for (const [probe, why] of Object.entries(failed)) console.log(`${probe} did not run: ${why}`);
      if (brokenOff) console.log("interrupted");
      if (open || failures.length > 0) console.log(open ? "gate passed" : `gate failed: ${failures.join(", ")}`);
    }
    if (brokenOff) return 130;
    return open ? 0 : 1;
  },
};

/** The probes that fail the gate: they regressed, or execute more instructions without being faster. */
export function gate(changes: readonly CountChange[], judgements: readonly Judgement[]): string[] {
  const verdicts = new Map(judgements.map(({ probe, verdict }) => [probe, verdict]));
  const more = changes.filter(({ probe, verdict }) => verdict === "more" && verdicts.get(probe) !== "improved");
  const slower = judgements.filter(({ verdict }) => verdict === "regressed");
  return [...new Set([...more, ...slower].map(({ probe }) => probe))];
}

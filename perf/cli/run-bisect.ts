import { type Answer, bisect, classify } from "../compare/bisect.ts";
import { type ComparisonOptions, compare } from "../compare/comparison.ts";
import type { Side } from "../compare/pair.ts";
import { between, RevisionError, resolveRevision, subjectOf } from "../compare/revision.ts";
import type { Judgement } from "../compare/verdict.ts";
import { PROBES } from "../probes/list.ts";
import { type Call, type Command, UsageError } from "./command.ts";
import { PAIR_HELP, PAIR_OPTIONS, pairOptions } from "./comparison-options.ts";
import { builtBase } from "./run-compare.ts";
import { Session } from "./session.ts";

const HELP = `bun perf bisect PROBE --good REVISION [--bad REVISION] [options]

Finds the commit that made a probe slower, or faster. It first confirms that the bad revision (default HEAD) differs from
the good one, which is the older, then bisects the commits between them. A commit is bad if its time is closer to the bad
revision's. A commit that does not build or run is replaced by a neighbour. If several candidates remain, all are listed.
The exit code is 0 if a single commit is found, otherwise 1.

${PAIR_HELP}`;

export const bisectCommand: Command = {
  about: "find the commit that made a probe slower or faster",
  help: HELP,
  names: { max: 1, hint: "use --good and --bad to name revisions" },
  options: { ...PAIR_OPTIONS, good: { type: "string" }, bad: { type: "string" } },
  async run(call) {
    const [probe] = call.names;
    if (probe === undefined) throw new UsageError("bisect takes a probe; see bun perf compare --list");
    if (!Object.hasOwn(PROBES, probe)) throw new UsageError(`unknown probe ${probe}; see bun perf compare --list`);
    if (typeof call.options.good !== "string") throw new UsageError("bisect needs --good REVISION");
    const good = await resolveRevision(call.options.good);
    const bad = await resolveRevision((call.options.bad as string | undefined) ?? "HEAD");
    const revisions = [good, ...(await between(good, bad))];
    if (revisions.length < 2)
      throw new UsageError(`there is no commit between ${good.slice(0, 10)} and ${bad.slice(0, 10)}`);
    return await search(probe, revisions, call);
  },
};

/**
 * The result of comparing a revision with the known good one: `found` on success, `why` on failure, and neither after
 * an abort.
 */
interface Measured {
  found?: Judgement;
  why?: string;
}

async function search(probe: string, revisions: readonly string[], call: Call): Promise<number> {
  using session = new Session();
  const { signal } = session;
  const { progress, ...options } = pairOptions(
    call,
    { pairs: 10, maxPairs: 20 },
    session.directories,
    session.interrupt,
  );
  const log = (text: string) => {
    progress.clear();
    if (!call.options.json) console.log(text);
  };
  const printJson = (document: object) => {
    if (call.options.json) console.log(JSON.stringify({ probe, ...document }));
  };
  const good = await builtBase(revisions[0]!, progress, signal);
  const against = async (revision: string): Promise<Measured> => {
    if (good === undefined) return {};
    try {
      const side = await builtBase(revision, progress, signal);
      return side === undefined ? {} : await measure(probe, [good, side], options);
    } catch (error) {
      if (error instanceof RevisionError) return { why: error.message };
      throw error;
    }
  };
  const { found: whole, why } = await against(revisions.at(-1)!);
  if (signal.aborted) {
    log("interrupted");
    printJson({ steps: [], brokenOff: true });
    return 130;
  }
  if (whole === undefined) throw new UsageError(`cannot compare the bad revision with the good one: ${why}`);
  log(`${revisions.length - 1} commits; bad against good: ${formatChange(whole)}`);
  if (whole.verdict !== "regressed" && whole.verdict !== "improved") {
    log("no change found, so there is nothing to bisect");
    printJson({ whole });
    return 1;
  }
  const measured = new Map<string, Measured>();
  const { steps, ...result } = await bisect(
    revisions,
    async (revision): Promise<Answer> => {
      const here = await against(revision);
      if (signal.aborted) return "can't be measured";
      measured.set(revision, here);
      const summary = here.found === undefined ? `can't be measured: ${here.why}` : formatChange(here.found);
      log(`${revision.slice(0, 10)}  ${summary}  ${await subjectOf(revision)}`);
      if (here.found === undefined) return "can't be measured";
      return classify(here.found.change, whole.change);
    },
    signal,
  );
  printJson({ whole, ...result, steps: steps.map(step => ({ ...step, ...measured.get(step.revision) })) });
  if (result.brokenOff) log("interrupted");
  const first = `first ${whole.change > 0 ? "slow" : "fast"} commit`;
  log(result.among.length === 1 ? `${first}:` : `the ${first} is one of:`);
  for (const revision of result.among) log(`${revision.slice(0, 10)} ${await subjectOf(revision)}`);
  if (result.brokenOff) return 130;
  return result.among.length === 1 ? 0 : 1;
}

async function measure(
  probe: string,
  sides: readonly [good: Side, other: Side],
  options: Omit<ComparisonOptions, "probes" | "sides">,
): Promise<Measured> {
  let why = "not run";
  const onFailure = (_: string, error: unknown) => {
    why = String((error as Error).message);
  };
  const [found] = await compare({ ...options, probes: [probe], sides, onFailure });
  return found === undefined ? { why } : { found };
}

function formatChange(found: Judgement): string {
  return `${(found.change * 100).toFixed(1)}% (${(found.low * 100).toFixed(1)} .. ${(found.high * 100).toFixed(1)}), ${found.verdict}`;
}

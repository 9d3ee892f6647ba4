import { DEFAULT_PAIRS } from "../compare/comparison.ts";
import { noiseOf, readNoise } from "../compare/noise.ts";
import { RevisionError, resolveRevision, thisTree } from "../compare/revision.ts";
import { readAnchor } from "../history/anchor.ts";
import { artifactOf } from "../history/artifact.ts";
import { benchLines, UNANCHORED } from "../history/bench-lines.ts";
import { currentEnvironment } from "../history/environment.ts";
import { HISTORY, type HistoryLine } from "../history/line.ts";
import { append, linesOf } from "../history/record.ts";
import { anchorText } from "../history/trend.ts";
import { timeText } from "../stats/format.ts";
import { columns } from "./columns.ts";
import { type Call, type Command, integerOption, UsageError } from "./command.ts";
import { PAIR_HELP, PAIR_OPTIONS } from "./comparison-options.ts";
import { runBenches } from "./record-benches.ts";
import { measureRevisions } from "./record-revisions.ts";
import { compareIn, probesOf } from "./run-compare.ts";
import { patternsOf, selectNames } from "./select.ts";
import { Session } from "./session.ts";

const HELP = `bun perf record [--only PATTERN,... | --benches PATTERN,...] [options]

Compares this checkout with the anchor revision (perf/anchor.json) and appends one line per probe to perf/history.jsonl.
The ratio to the anchor is comparable across days, because background load affects both. \`bun perf trend\` reads it.

Some benchmarks cannot be probes (${UNANCHORED.join(", ")}). They run first, in quick mode, once
per pair. Their lines hold the ratio to the limit or peer of the same run, instead of to the anchor.

  --only A,B       record only the probes that match, and no benchmarks
  --benches A,B    record only the benchmarks that match, and no probes
  --revisions A,B  record the probes for these revisions, oldest first, instead of this checkout
  --anchor REV     anchor revision (default: from perf/anchor.json)
  --file PATH      history file (default perf/history.jsonl)
${PAIR_HELP}`;

export const recordCommand: Command = {
  about: "measure against the anchor and add to the history",
  help: HELP,
  names: { max: 0, hint: "use --only A,B to select probes" },
  options: {
    ...PAIR_OPTIONS,
    only: { type: "string" },
    benches: { type: "string" },
    revisions: { type: "string" },
    anchor: { type: "string" },
    file: { type: "string" },
  },
  async run(call) {
    if (call.options.revisions !== undefined) return await recordRevisions(call);
    const benches = benchesOf(call);
    const probes = call.options.benches === undefined ? probesOf(call) : [];
    using session = new Session();
    const benchesOk = benches.length === 0 || (await recordBenches(session, benches, call));
    const probesOk = probes.length === 0 || session.signal.aborted || (await recordProbes(session, probes, call));
    return benchesOk && probesOk ? 0 : 1;
  },
};

/** The benchmarks selected by `--benches`. The default is all of them, or none if `--only` is given. */
function benchesOf({ options: { benches, only } }: Call): readonly string[] {
  if (typeof benches !== "string") return only === undefined ? UNANCHORED : [];
  return selectNames(
    UNANCHORED,
    patternsOf(benches),
    pattern => `cannot record benchmark ${pattern}; choose from ${UNANCHORED.join(", ")}`,
  );
}

/** Runs benchmarks and appends their results to the history. Returns whether all of them succeeded. */
async function recordBenches(session: Session, benches: readonly string[], call: Call): Promise<boolean> {
  const environment = await currentEnvironment();
  const { runs, failed } = await runBenches(session, benches, integerOption(call, "pairs", DEFAULT_PAIRS));
  if (session.signal.aborted) {
    console.error("the benchmarks were interrupted: nothing was recorded");
    return false;
  }
  write(benchLines(environment, artifactOf(thisTree()), runs), call);
  for (const [bench, why] of failed) console.error(`${bench} is not recorded: ${why}`);
  return failed.size === 0;
}

/**
 * Compares probes with the anchor (a fixed reference revision) and appends the results to the history. Returns whether
 * all probes ran.
 */
async function recordProbes(session: Session, probes: readonly string[], call: Call): Promise<boolean> {
  const anchor = await anchorOf(call);
  const { judgements, failed, ...environment } = await compareIn(session, anchor, probes, call);
  const noise = readNoise();
  const requested = integerOption(call, "pairs", DEFAULT_PAIRS);
  const complete = judgements.filter(({ pairs }) => pairs >= requested);
  write(
    linesOf(environment, anchor, artifactOf(thisTree()), complete, probe => noiseOf(noise, probe)),
    call,
  );
  for (const { probe, pairs } of judgements.filter(({ pairs }) => pairs < requested))
    console.error(`${probe} was interrupted after ${pairs} of ${requested} pairs: not recorded`);
  for (const [probe, why] of Object.entries(failed)) console.error(`${probe} did not run: ${why}`);
  return Object.keys(failed).length === 0;
}

/** Appends the lines of each probe as soon as all revisions have run it. Returns the exit code. */
async function recordRevisions(call: Call): Promise<number> {
  if (call.options.benches !== undefined) throw new UsageError("--revisions records only probes: use --only A,B");
  const [anchor, probes] = [await anchorOf(call), probesOf(call)];
  using session = new Session();
  let code = 0;
  for (const probe of probes) {
    try {
      write(await measureRevisions(session, anchor, patternsOf(call.options.revisions), probe, call), call);
    } catch (error) {
      if (session.signal.aborted) return 130;
      if (error instanceof RevisionError || error instanceof UsageError) throw error;
      console.error(`${probe} did not run: ${(error as Error).message}`);
      code = 1;
    }
  }
  return code;
}

function anchorOf({ options }: Call): Promise<string> {
  return resolveRevision((options.anchor as string | undefined) ?? readAnchor().revision);
}

/** Appends lines to the history and prints them. */
function write(lines: readonly HistoryLine[], { options }: Call): void {
  append(lines, (options.file as string | undefined) ?? HISTORY);
  if (options.json) {
    for (const line of lines) console.log(JSON.stringify(line));
    return;
  }
  const cells = lines.map(({ probe, revision, ns, anchor, ratio, ratioLow, ratioHigh }) => [
    probe,
    revision.slice(0, 10),
    timeText(ns),
    anchorText(anchor),
    ratio.toFixed(3),
    `${ratioLow.toFixed(3)} .. ${ratioHigh.toFixed(3)}`,
  ]);
  console.log(columns(["probe", "revision", "time", "anchor", "time ratio", "95% interval"], cells).join("\n"));
}

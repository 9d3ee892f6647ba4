import { formatNumber, textOf } from "../stats/format.ts";
import type { RecordedRow, Recording } from "./recording.ts";

/** Markers around the generated results in a page. */
export const BEGIN = "<!-- figures: written by `bun perf --readme` -->";
export const END = "<!-- end of the figures -->";

/** The competing serializers shown in the codec's table. */
const CODEC_PEERS = ["msgpackr", "bun:jsc", "JSON"];

/** The competitors whose versions are listed with the results. */
const WITH_VERSION = ["msgpackr", "lmdb", "Redis"];

/** Benchmarks whose rows are shown even without a goal, because they compare Plasmid with alternatives. */
const SHOWN_FOR_PEERS = ["sizes", "names", "eviction", "peers", "tasks-calls"];

/** Formats the results for docs/performance.md: the environment, the benchmarks' table and the codec's table. */
export function figuresOf(recording: Recording): string {
  const { at, revision, dirty, machine, bun, compiler, rows, load, versions = {} } = recording;
  const others = WITH_VERSION.flatMap(name => (versions[name] === undefined ? [] : [`${name} ${versions[name]}`]));
  return [
    `${at.slice(0, 10)}, ${revision.slice(0, 10)}${dirty ? " and changes" : ""}: ${machine}; Bun ${bun}, ${compiler};`,
    `${others.length > 0 ? `${others.join(", ")}. ` : ""}Medians of one run, with their spread; the load was ${load[0]!.toFixed(1)} when it began.`,
    "",
    ...table(["bench", "what", "measured", "compared with", "goal", ""], rows.filter(isShown).map(cellsOf)),
    "",
    `The codec's speed as a multiple of ${CODEC_PEERS.join(" / ")} ("-": that peer fails, or returns a different value):`,
    "",
    ...table(["bench", "data", "encode", "decode"], codecRows(rows)),
  ].join("\n");
}

/** Replaces the generated results in a page. @throws if the markers are missing */
export function withFigures(page: string, figures: string): string {
  const [from, to] = [page.indexOf(BEGIN), page.indexOf(END)];
  if (from < 0 || to < from) throw new Error(`the page has no "${BEGIN}" followed by "${END}"`);
  return `${page.slice(0, from + BEGIN.length)}\n\n${figures}\n\n${page.slice(to)}`;
}

/** The benchmarks listed in a page's generated results. */
export function benchesNamed(readme: string): string[] {
  const part = readme.slice(readme.indexOf(BEGIN), readme.indexOf(END));
  return [...part.matchAll(/^\| `([^`]+)` \|/gm)].map(([, bench]) => bench!);
}

/** Whether a row appears in the published tables. */
export function isPublished(row: RecordedRow): boolean {
  return isShown(row) || (row.bench.startsWith("codec:") && CODEC_PEERS.includes(row.limit?.what ?? ""));
}

function isShown({ bench, goal, point, limit }: RecordedRow): boolean {
  if (bench.startsWith("codec:") || point !== undefined) return false;
  return goal !== undefined || (SHOWN_FOR_PEERS.includes(bench) && Number.isFinite(limit?.measured.median));
}

function cellsOf(row: RecordedRow): string[] {
  const { bench, what, measured, limit, unit, goal = "", reached } = row;
  const baseline = limit === undefined ? "" : `${limit.what}: ${textOf({ ...limit.measured, count: 1 }, unit)}`;
  const verdict = reached === undefined ? "" : reached ? "reached" : "not reached";
  return [`\`${bench}\``, what.trim(), textOf(measured, unit), baseline, goal, verdict];
}

function codecRows(rows: readonly RecordedRow[]): string[][] {
  const benches = [...new Set(rows.map(row => row.bench).filter(bench => bench.startsWith("codec:")))];
  return benches.map(bench => {
    const mine = rows.filter(row => row.bench === bench);
    const times = (direction: string) =>
      CODEC_PEERS.map(peer => {
        const row = mine.find(({ what, limit }) => limit?.what === peer && what.endsWith(`, ${direction}`));
        return row?.ratio === undefined ? "-" : formatNumber(row.ratio.median);
      }).join(" / ");
    const about = mine[0]!.what.replace(/^\w+: /, "").replace(/, (encode|decode|both ways).*$/, "");
    return [`\`${bench}\``, about, times("encode"), times("decode")];
  });
}

/** The lines of a Markdown table. */
export function table(heads: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const line = (cells: readonly string[]) => `| ${cells.map(cell => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return [line(heads), line(heads.map(() => "---")), ...rows.map(line)];
}

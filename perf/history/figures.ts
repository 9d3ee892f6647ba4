/** Formats a run as Markdown, for the README and the page of results. */
import { costsText } from "../run/call-costs.ts";
import { referenceKindOf } from "../run/reference-kind.ts";
import type { Row } from "../run/row.ts";
import { speedUp } from "../run/speed-up.ts";
import { formatNumber, textOf } from "../stats/format.ts";
import type { Sample } from "../stats/sample.ts";
import type { Environment, RecordedRow, Recording } from "./recording.ts";
import { CODEC_JSON, CODEC_SETS, findRow, type Result, readmeRows, SECTIONS, type Selection } from "./showcase.ts";

/** Markers around the generated results in a page. */
export const BEGIN = "<!-- figures: written by `bun perf --readme` -->";
export const END = "<!-- end of the figures -->";

/** The competing serializers shown in the codec's table. */
const CODEC_PEERS = ["msgpackr", "bun:jsc", "JSON"];
const DIRECTIONS = ["encode", "decode"];

/** Introduces the second table of a section. */
const LIMITS = "Against limits, which do less work:";

/** The competitors whose versions are listed with the results. */
const WITH_VERSION = ["Node.js", "Redis", "ioredis", "lmdb", "piscina", "bullmq", "msgpackr"];

/** Formats the README's table. */
export function headlinesOf(recording: Recording): string {
  const cells = readmeRows(recording.rows).map(([selection, row]) => [
    labelOf(selection),
    medianText(selection, row.measured, row.unit),
    baselineText(selection, row, medianText),
  ]);
  return `${table(["Operation", "Plasmid", "Compared with"], cells)}\n\n${captionOf(recording)}`;
}

/** Formats the tables of the page of results, and the environment. Results that the run lacks are left out. */
export function figuresOf(recording: Recording): string {
  const { rows } = recording;
  const sections = [
    ...Object.entries(SECTIONS).map(([heading, selections]) => [heading, sectionText(rows, selections)]),
    ["Serialization", [codecTable(rows), jsonTable(rows)].filter(Boolean).join("\n\n")],
    ["Hardware and versions", environmentText(recording)],
  ];
  return sections.flatMap(([heading, body]) => (body ? [`## ${heading}`, body] : [])).join("\n\n");
}

/** Replaces the generated results in a page. @throws if the markers are missing */
export function withFigures(page: string, figures: string): string {
  const [from, to] = [page.indexOf(BEGIN), page.indexOf(END)];
  if (from < 0 || to < from) throw new Error(`the page has no "${BEGIN}" followed by "${END}"`);
  return `${page.slice(0, from + BEGIN.length)}\n\n${figures}\n\n${page.slice(to)}`;
}

/** Names the machines of the results. */
function captionOf({ machine, bun, versions, settings = {} }: Recording): string {
  const machines = [machine, ...Object.values(settings).map(later => later.machine)].map(text => text.split(",")[0]);
  const node = `Node.js ${versions?.["Node.js"] ?? ""}`.trim();
  return `Medians on ${[...new Set(machines)].join(" or ")}, with Bun ${bun} or, where marked, ${node}.`;
}

/** Returns a suffix that says whether the pages were warm, if that matters for the row. */
function pagesText({ pages }: Selection): string {
  return pages === undefined ? "" : ` (${pages} pages)`;
}

function labelOf(selection: Selection): string {
  return selection.label + pagesText(selection);
}

/** Names the baseline of a selected row. */
export function peerName({ peerLabel }: Selection, { limit }: Row): string {
  return peerLabel ?? limit!.what;
}

/** Describes a speed-up, such as "2.5× faster". It has two significant digits, because runs differ in the third. */
export function factorText(times: number, [better, same, worse] = ["faster", "same speed", "slower"]): string {
  const factor = Number(Math.max(times, 1 / times).toPrecision(2));
  if (factor === 1) return same;
  return `${factor.toLocaleString("en", { minimumFractionDigits: factor < 10 ? 1 : 0 })}× ${times > 1 ? better : worse}`;
}

/**
 * Returns the ratio of the two medians, so that it agrees with the numbers beside it. Returns 1 if the difference may be
 * noise: one median is within the other's spread, or the ratios of the rounds point the other way.
 */
export function shownSpeedUp(row: Row): number {
  const [own, peer] = [row.measured, row.limit!.measured];
  const [ofRounds, ofMedians] = [speedUp(row)!, speedUp({ ...row, ratio: undefined })!];
  const isNoise = isWithin(own.median, peer) || isWithin(peer.median, own) || ofRounds > 1 !== ofMedians > 1;
  return isNoise ? 1 : ofMedians;
}

function isWithin(value: number, { low, high }: Sample): boolean {
  return value >= low && value <= high;
}

function verdictText(row: Row): string {
  const times = shownSpeedUp(row);
  return row.unit.endsWith("iB") ? factorText(times, ["smaller", "same size", "larger"]) : factorText(times);
}

/** Formats the comparisons with peers, and below them those with limits, where being behind is no loss. */
function sectionText(rows: readonly RecordedRow[], selections: readonly Selection[]): string {
  const results = selections.flatMap((selection): Result[] => {
    const row = findRow(rows, selection);
    return row === undefined ? [] : [[selection, row]];
  });
  const { peers = [], limits = [] } = Object.groupBy(results, ([{ peer }, row]) =>
    peer !== undefined && referenceKindOf(row) === "limit" ? "limits" : "peers",
  );
  return [resultTable("Peer", peers), limits.length > 0 && LIMITS, resultTable("Limit", limits)]
    .filter(Boolean)
    .join("\n\n");
}

function resultTable(baselineHead: string, results: readonly Result[]): string {
  const cells = results.map(([selection, row]) => {
    const comparison =
      selection.peer === undefined ? ["", ""] : [baselineText(selection, row, spreadText), verdictText(row)];
    const own = spreadText(selection, row.measured, row.unit);
    return [labelOf(selection), own, ...comparison, `\`${row.bench}\``, costsText(row.calls?.own)];
  });
  // A further baseline of the same result shows only its comparison.
  const isRepeat = (i: number) => cells[i - 1]?.[0] === cells[i]![0] && cells[i - 1]![1] === cells[i]![1];
  const lines = cells.map((line, i) => (isRepeat(i) ? ["", "", line[2]!, line[3]!, "", ""] : line));
  const heads = ["Operation", "Plasmid", baselineHead, "Plasmid is", "Benchmark", "Per call"];
  // Few benchmarks time single calls.
  const isShown = (_: string, i: number) => heads[i] !== "Per call" || cells.some(line => line[i] !== "");
  return table(
    heads.filter(isShown),
    lines.map(line => line.filter(isShown)),
  );
}

function codecTable(rows: readonly RecordedRow[]): string {
  const cells = Object.entries(CODEC_SETS).flatMap(([bench, label]) => {
    const own = rows.filter(row => row.bench === bench);
    if (own.length === 0) return [];
    return DIRECTIONS.map(direction => [
      `${label}, ${direction}`,
      ...CODEC_PEERS.map(peer => {
        const row = own.find(({ what, limit }) => limit?.what === peer && what.endsWith(`, ${direction}`));
        return row?.ratio === undefined ? "n/a" : factorText(shownSpeedUp(row));
      }),
      `\`${bench}\``,
    ]);
  });
  return table(["Data", ...CODEC_PEERS.map(peer => `vs. ${peer}`), "Benchmark"], cells);
}

function jsonTable(rows: readonly RecordedRow[]): string {
  const cells = rows
    .filter(({ bench }) => bench === CODEC_JSON)
    .map(({ bench, what, measured }) => [what, factorText(measured.median), `\`${bench}\``]);
  return table(["Real JSON documents", "vs. JSON", "Benchmark"], cells);
}

function environmentText(recording: Recording): string {
  const { machine, bun, compiler, load, versions = {}, settings = {} } = recording;
  const peers = WITH_VERSION.flatMap(name => (name in versions ? [`${name} ${versions[name]}`] : []));
  return [
    `- Machine: ${machine}. The load average was ${formatNumber(load[0]!)} at the start.`,
    `- Plasmid: ${revisionText(recording)}.`,
    ...Object.entries(settings).map(
      ([bench, own]) =>
        `- \`${bench}\` is from a later run${own.machine === machine ? "" : ` on ${own.machine}`}: ${revisionText(own)}.`,
    ),
    `- Software: ${[`Bun ${bun}`, compiler, ...peers].join(", ")}.`,
  ].join("\n");
}

function revisionText({ revision, dirty, at }: Environment): string {
  return `commit ${revision.slice(0, 10)}${dirty ? " with uncommitted changes" : ""}, measured on ${at.slice(0, 10)}`;
}

function baselineText(selection: Selection, row: Row, format: typeof medianText): string {
  return `${peerName(selection, row)}: ${format(selection, row.limit!.measured, row.unit)}`;
}

export function medianText(selection: Selection, sample: Sample, unit: string): string {
  return spreadText(selection, { ...sample, count: 1 }, unit);
}

function spreadText(selection: Selection, sample: Sample, unit: string): string {
  return textOf(...inShownUnit(selection, sample, unit));
}

/** Applies the selection's `inverse`. Times below a millisecond are shown in microseconds. */
function inShownUnit({ inverse }: Selection, sample: Sample, unit: string): [Sample, string] {
  const { median, low, high } = sample;
  if (inverse !== undefined) {
    const { product } = inverse;
    return [{ ...sample, median: product / median, low: product / high, high: product / low }, inverse.unit];
  }
  const inThousands = { ...sample, median: median / 1000, low: low / 1000, high: high / 1000 };
  if (unit === "ns") return [inThousands, "µs"];
  return unit === "µs" && median >= 1000 ? [inThousands, "ms"] : [sample, unit];
}

/** A Markdown table, or an empty string if it has no rows. */
function table(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  if (rows.length === 0) return "";
  const line = (cells: readonly string[]) => `| ${cells.map(cell => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return [heads, heads.map(() => "---"), ...rows].map(line).join("\n");
}

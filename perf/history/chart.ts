/** Draws the README's SVG bar charts. */
import { directionOf } from "../run/speed-up.ts";
import { factorText, medianText, peerName, shownSpeedUp } from "./figures.ts";
import type { Recording } from "./recording.ts";
import { headlineRows, memoryRows } from "./showcase.ts";

const WIDTH = 760;
const MARGIN = 20;
const HEADER_HEIGHT = 48;
const FOOTER_HEIGHT = 40;
const ROW_HEIGHT = 21;
/** A job has a heading and three bars. */
const JOB_HEIGHT = 4 * ROW_HEIGHT + 12;
/** The left edge of the bars, and the width of each job's longest. That leaves room for a value and a verdict. */
const BARS = { from: 216, width: 294 };
/** The memory chart shows what one reader needs, repeated for this many. */
const PROCESSES = 4;
const MEMORY_ROW_HEIGHT = 24;
/** The left edges of the memory chart's two halves, and the width of its longest bar. */
const MEMORY_BARS = { without: 100, with: 450, width: 240 };

// The chart has its own background, because the page's theme may differ from the scheme that an image sees.
const STYLE = `text { font: 14px system-ui, -apple-system, "Segoe UI", Helvetica, Arial, sans-serif; fill: #1f2328 }
.bold { font-weight: 600 } .note { font-size: 12px; fill: #59636e }
.card { fill: #ffffff; stroke: #d1d9e0 } .faster { fill: #0969da } .slower { fill: #bc4c00 } .other { fill: #818b98 }
@media (prefers-color-scheme: dark) {
  text { fill: #f0f6fc } .note { fill: #9198a1 }
  .card { fill: #0d1117; stroke: #3d444d } .faster { fill: #4493f8 } .slower { fill: #f0883e }
}`;

/** Returns a chart of the time that each job takes with Plasmid and with two peers. @throws if the run lacks a result */
export function speedChartOf({ rows, machine, bun }: Recording): string {
  const jobs = headlineRows(rows).map((results, job) => {
    const top = HEADER_HEIGHT + 12 + job * JOB_HEIGHT;
    const [selection, first] = results[0]!;
    const bars = [
      { kind: "faster", label: "Plasmid", sample: first.measured, verdict: "" },
      ...results.map(([selection, row], i) => ({
        kind: i === 0 ? "slower" : "other",
        label: peerName(selection, row),
        sample: row.limit!.measured,
        verdict: verdictOf(shownSpeedUp(row)),
      })),
    ];
    const times = bars.map(({ sample }) => (directionOf(first) === "more" ? 1 / sample.median : sample.median));
    const lines = bars.flatMap(({ kind, label, sample, verdict }, i) => {
      const y = top + (i + 1) * ROW_HEIGHT;
      const width = Math.max(2, Math.round((times[i]! / Math.max(...times)) * BARS.width));
      return [
        text(MARGIN + 12, y + 14, label),
        `<rect class="${kind}" x="${BARS.from}" y="${y + 2}" width="${width}" height="15"/>`,
        text(BARS.from + width + 8, y + 14, medianText(selection, sample, first.unit)),
        ...(verdict ? [text(WIDTH - MARGIN, y + 14, verdict, 'class="note" text-anchor="end"')] : []),
      ];
    });
    return [text(MARGIN, top + 14, selection.label, 'class="bold"'), ...lines];
  });
  const title = "Plasmid gains on large values and on reads, not on small messages or changes to a SharedMap";
  const legend = [
    ["faster", "Plasmid", MARGIN],
    ["slower", "What people use today", 110],
    ["other", "The best alternative", 290],
  ] as const;
  const note = `Median times; shorter is better, and each job has its own scale. Bun ${bun} on ${machine.split(",")[0]}.`;
  return card(title, HEADER_HEIGHT + jobs.length * JOB_HEIGHT, note, [
    text(MARGIN, 28, title, 'class="bold"'),
    ...legend.flatMap(([kind, label, x]) => [
      `<circle class="${kind}" cx="${x + 5}" cy="44" r="5"/>`,
      text(x + 15, 48, label, 'class="note"'),
    ]),
    ...jobs.flat(),
  ]);
}

function verdictOf(times: number): string {
  const verdict = factorText(times);
  return verdict === factorText(1) ? verdict : `Plasmid is ${verdict}`;
}

/** Returns a chart of each process's memory with a Map of its own, and with a SharedMap. @throws if the run lacks it */
export function memoryChartOf({ rows, bun }: Recording): string {
  const { reader, shared } = memoryRows(rows);
  const mapMiB = Math.round(reader.limit!.measured.median);
  const readerMiB = Math.round(reader.measured.median);
  const sharedMiB = Math.round((shared.measured.median * 1e6) / 2 ** 20);
  const topOf = (row: number) => HEADER_HEIGHT - 4 + row * MEMORY_ROW_HEIGHT;
  const bar = (kind: string, x: number, row: number, mib: number, suffix = "") => {
    const width = Math.max(1, Math.round((mib / Math.max(mapMiB, readerMiB, sharedMiB)) * MEMORY_BARS.width));
    return [
      `<rect class="${kind}" x="${x}" y="${topOf(row)}" width="${width}" height="18"/>`,
      text(x + width + 8, topOf(row) + 14, `${mib} MiB${suffix}`),
    ];
  };
  const heading = (x: number, label: string, mib: number) =>
    text(x, 30, `${label}: ${mib.toLocaleString("en")} MiB`, 'class="bold"');

  const processes = Array.from({ length: PROCESSES }, (_, row) => [
    text(MARGIN, topOf(row) + 14, `Process ${row + 1}`),
    ...bar("slower", MEMORY_BARS.without, row, mapMiB),
    ...bar("faster", MEMORY_BARS.with, row, readerMiB),
  ]);
  const note = `Memory added by reading 1,000,000 records. Measured for one process with Bun ${bun}, and multiplied by ${PROCESSES}.`;
  return card("Memory per process, without and with Plasmid", topOf(PROCESSES + 1) - 8, note, [
    heading(MEMORY_BARS.without, "Each with its own Map", PROCESSES * mapMiB),
    heading(MEMORY_BARS.with, "With Plasmid", PROCESSES * readerMiB + sharedMiB),
    ...processes.flat(),
    text(MARGIN, topOf(PROCESSES) + 14, "Shared"),
    ...bar("faster", MEMORY_BARS.with, PROCESSES, sharedMiB, ", one SharedMap for all"),
  ]);
}

/** Returns an image with `elements` on a background, and a note below `bottom`. */
function card(title: string, bottom: number, note: string, elements: readonly string[]): string {
  const height = bottom + FOOTER_HEIGHT;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img">`,
    `<title>${title}</title>`,
    `<style>\n${STYLE}\n</style>`,
    `<rect class="card" x="0.5" y="0.5" width="${WIDTH - 1}" height="${height - 1}" rx="6"/>`,
    ...elements,
    text(MARGIN, bottom + 24, note, 'class="note"'),
    "</svg>\n",
  ].join("\n");
}

function text(x: number, y: number, content: string, attributes?: string): string {
  return `<text x="${x}" y="${y}"${attributes === undefined ? "" : ` ${attributes}`}>${Bun.escapeHTML(content)}</text>`;
}

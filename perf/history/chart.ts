/** Draws the README's SVG bar charts. */
import { captionOf, factorText, pagesText, peerName, shownSpeedUp } from "./figures.ts";
import type { Recording } from "./recording.ts";
import { headlineRows, memoryRows } from "./showcase.ts";

const WIDTH = 760;
const MARGIN = 20;
const HEADER_HEIGHT = 48;
const FOOTER_HEIGHT = 40;
const ROW_HEIGHT = 44;
const BAR_HEIGHT = 20;
/** The horizontal range of the bars. It leaves room for a value on either side. */
const BARS = { from: 390, to: 640 };
/** The memory chart shows what one reader needs, repeated for this many. */
const PROCESSES = 4;
const MEMORY_ROW_HEIGHT = 24;
/** The left edges of the memory chart's two halves, and the width of its longest bar. */
const MEMORY_BARS = { without: 100, with: 450, width: 240 };

// The chart has its own background, because the page's theme may differ from the scheme that an image sees.
const STYLE = `text { font: 14px system-ui, -apple-system, "Segoe UI", Helvetica, Arial, sans-serif; fill: #1f2328 }
.bold { font-weight: 600 } .note { font-size: 12px; fill: #59636e } line { stroke: #818b98 }
.card { fill: #ffffff; stroke: #d1d9e0 } .faster { fill: #0969da } .slower { fill: #bc4c00 }
@media (prefers-color-scheme: dark) {
  text { fill: #f0f6fc } .note { fill: #9198a1 }
  .card { fill: #0d1117; stroke: #3d444d } .faster { fill: #4493f8 } .slower { fill: #f0883e }
}`;

/** Returns a chart with one bar per headline: its speed-up, on a logarithmic scale. @throws if the run lacks one */
export function speedChartOf(recording: Recording): string {
  const results = headlineRows(recording.rows).map(([selection, row]) => ({
    label: selection.label.replaceAll("`", ""),
    peer: peerName(selection, row) + pagesText(selection),
    times: shownSpeedUp(row),
  }));
  const logs = results.map(({ times }) => Math.log(times));
  const [min, max] = [Math.min(0, ...logs), Math.max(Math.LN2, ...logs)];
  const xOf = (times: number) =>
    Math.round(BARS.from + ((Math.log(times) - min) / (max - min)) * (BARS.to - BARS.from));
  const axis = xOf(1);
  const bottom = HEADER_HEIGHT + results.length * ROW_HEIGHT;

  const bars = results.flatMap(({ label, peer, times }, i) => {
    const middle = HEADER_HEIGHT + (i + 0.5) * ROW_HEIGHT;
    const end = xOf(times);
    const isFaster = times >= 1;
    return [
      text(MARGIN, middle - 3, label),
      text(MARGIN, middle + 13, `vs. ${peer}`, 'class="note"'),
      `<rect class="${isFaster ? "faster" : "slower"}" x="${Math.min(axis, end)}" y="${middle - BAR_HEIGHT / 2}" width="${Math.abs(end - axis)}" height="${BAR_HEIGHT}"/>`,
      text(end + (isFaster ? 8 : -8), middle + 5, factorText(times), `text-anchor="${isFaster ? "start" : "end"}"`),
    ];
  });
  const title = "Plasmid's speed relative to the alternatives";
  return card(title, bottom, `Logarithmic scale. ${captionOf(recording)}`, [
    text(MARGIN, 30, title, 'class="bold"'),
    ...bars,
    `<line x1="${axis}" y1="${HEADER_HEIGHT}" x2="${axis}" y2="${bottom}"/>`,
  ]);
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

/** Draws the headline results as an SVG bar chart. */
import { speedUp } from "../run/speed-up.ts";
import { captionOf, factorText, peerName } from "./figures.ts";
import type { Recording } from "./recording.ts";
import { headlineRows } from "./showcase.ts";

const WIDTH = 760;
const MARGIN = 20;
const HEADER_HEIGHT = 48;
const FOOTER_HEIGHT = 40;
const ROW_HEIGHT = 44;
const BAR_HEIGHT = 20;
/** The horizontal range of the bars. It leaves room for a value on either side. */
const BARS = { from: 390, to: 640 };

// The chart has its own background, because the page's theme may differ from the scheme that an image sees.
const STYLE = `text { font: 14px system-ui, -apple-system, "Segoe UI", Helvetica, Arial, sans-serif; fill: #1f2328 }
.bold { font-weight: 600 } .note { font-size: 12px; fill: #59636e } line { stroke: #818b98 }
.card { fill: #ffffff; stroke: #d1d9e0 } .faster { fill: #0969da } .slower { fill: #bc4c00 }
@media (prefers-color-scheme: dark) {
  text { fill: #f0f6fc } .note { fill: #9198a1 }
  .card { fill: #0d1117; stroke: #3d444d } .faster { fill: #4493f8 } .slower { fill: #f0883e }
}`;

/** Returns a chart with one bar per headline: its speed-up, on a logarithmic scale. @throws if the run lacks one */
export function chartOf(recording: Recording): string {
  const results = headlineRows(recording.rows).map(([selection, row]) => ({
    label: selection.label,
    peer: peerName(selection, row),
    times: speedUp(row)!,
  }));
  const logs = results.map(({ times }) => Math.log(times));
  const [min, max] = [Math.min(0, ...logs), Math.max(Math.LN2, ...logs)];
  const xOf = (times: number) =>
    Math.round(BARS.from + ((Math.log(times) - min) / (max - min)) * (BARS.to - BARS.from));
  const axis = xOf(1);
  const bottom = HEADER_HEIGHT + results.length * ROW_HEIGHT;
  const height = bottom + FOOTER_HEIGHT;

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
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img">`,
    `<title>${title}</title>`,
    `<style>\n${STYLE}\n</style>`,
    `<rect class="card" x="0.5" y="0.5" width="${WIDTH - 1}" height="${height - 1}" rx="6"/>`,
    text(MARGIN, 30, title, 'class="bold"'),
    ...bars,
    `<line x1="${axis}" y1="${HEADER_HEIGHT}" x2="${axis}" y2="${bottom}"/>`,
    text(MARGIN, bottom + 24, `Logarithmic scale. ${captionOf(recording)}`, 'class="note"'),
    "</svg>\n",
  ].join("\n");
}

function text(x: number, y: number, content: string, attributes?: string): string {
  return `<text x="${x}" y="${y}"${attributes === undefined ? "" : ` ${attributes}`}>${Bun.escapeHTML(content)}</text>`;
}

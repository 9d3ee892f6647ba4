import type { ChannelSummary, Histogram, Preview, PreviewNode } from "../../preview/types.ts";
import { caption, el, facts, table } from "./elements.ts";
import { bytesText, countText, plural, spanText } from "./units.ts";
import { addressOf } from "./view.ts";

/** Number of tree levels expanded initially. */
const OPEN_LEVELS = 2;
/** The children of a value that has more than this many start collapsed. */
const MAX_OPEN_SIBLINGS = 12;
export const MAX_SUMMARY_LENGTH = 100;

/** Renders a value preview. Its contents are only ever inserted as text. */
export function valueElements(store: string, value: Preview, openLevels = OPEN_LEVELS): HTMLElement[] {
  switch (value.kind) {
    case "tree":
      return [el("div", { class: "tree" }, nodeElement(store, value.root, openLevels))];
    case "table": {
      const { rows, width, columns, cells } = value;
      const about = `Table of ${countText(rows)} rows and ${countText(width)} columns; here are the first ${cells.length} rows`;
      return [
        caption(columns.length < width ? `${about} and ${columns.length} columns.` : `${about}.`),
        table("First rows", columns, cells),
      ];
    }
    case "array": {
      const { type, shape, first, histogram } = value;
      const count = shape.reduce((product, length) => product * length, 1);
      return [
        caption(`${type}, ${shape.join(" × ")}`),
        ...(histogram === undefined ? [] : [histogramElement(histogram)]),
        el("h3", {}, first.length < count ? `The first ${first.length} elements` : "Elements"),
        el("p", { class: "elements" }, first.join("  ")),
      ];
    }
    case "message":
      return [
        el("p", {}, `This value cannot be decoded here (${value.reason}). Its encoded structure:`),
        el("pre", { tabindex: "0" }, value.lines.join("\n")),
      ];
    case "too-large":
      return [
        ...(value.type === undefined ? [] : [caption(value.type)]),
        el(
          "p",
          {},
          `The value, of ${bytesText(value.bytes)}, is too large to show here. On the server's machine, this prints it:`,
        ),
        el("pre", { class: "output" }, value.command ?? ""),
        ...(value.text === undefined
          ? []
          : [el("h3", {}, "Its beginning"), el("p", { class: "elements" }, `${value.text}…`)]),
      ];
    case "on-disk":
      return [el("p", {}, "The value is on disk. Showing it loads it into memory.")];
    case "counter":
      return [el("p", { class: "elements" }, value.value)];
    case "channel":
      return [
        channelFacts(value),
        el("p", {}, el("a", { href: addressOf(store, "channel", { name: value.name }) }, "Show the messages")),
      ];
    case "structure":
      return [el("p", {}, "This is a shared structure that is modified in place, so it has no preview.")];
  }
}

export function channelFacts(channel: ChannelSummary): HTMLElement {
  const { ready, delayed, running, capacity, receivers, dropped, oldestMs, mode, overflow, ended } = channel;
  return facts({
    Messages: `${countText(ready)}\u00a0ready, ${countText(delayed)}\u00a0delayed, ${countText(running)}\u00a0running`,
    Oldest: oldestMs === undefined ? "–" : spanText(oldestMs),
    Receivers: countText(receivers),
    Dropped: plural(dropped, "message"),
    Settings: `${mode} of ${countText(capacity)}, overflow: ${overflow}${ended ? ", ended" : ""}`,
  });
}

/** Summarizes the children of a value on one line. */
function summaryOf({ parts = [], more = 0 }: PreviewNode): string {
  const texts = parts.map(({ key, text, type }) => `${key}: ${text ?? `(${type})`}`);
  const line = texts.join(", ").replace(/\s+/g, " ");
  return line.length > MAX_SUMMARY_LENGTH || more > 0 ? `${line.slice(0, MAX_SUMMARY_LENGTH)}…` : line;
}

function nodeElement(store: string, node: PreviewNode, openLevels: number): HTMLElement {
  const { key, type, text, ref, parts = [], more = 0 } = node;
  const label: (Node | string)[] = key === undefined ? [] : [el("b", {}, key), " "];
  if (ref !== undefined)
    label.push(el("a", { href: addressOf(store, "object", { name: ref }) }, `${ref.slice(0, 16)}…`), " ");
  if (text !== undefined) label.push(el("span", { class: "text" }, text), " ");
  label.push(el("small", {}, type));
  if (parts.length === 0 && more === 0) return el("div", { class: "leaf" }, ...label);
  const title = el("summary", {}, ...label);
  const inner = el("details", {}, title);
  const summary = el("span", { class: "summary" }, ` ${summaryOf(node)}`);
  const update = () => (inner.open ? summary.remove() : title.append(summary));
  inner.open = openLevels > 0;
  update();
  inner.addEventListener("toggle", update);
  const below = parts.length > MAX_OPEN_SIBLINGS ? 0 : openLevels - 1;
  inner.append(...parts.map(child => nodeElement(store, child, below)));
  if (more > 0) inner.append(el("div", { class: "leaf" }, el("small", {}, `${countText(more)} more`)));
  return inner;
}

function histogramElement({ low, high, counts, sample, isSample }: Histogram): HTMLElement {
  const max = Math.max(...counts);
  const bars = counts.map(count => {
    const bar = el("i");
    bar.style.height = `${(count / max) * 100}%`;
    return bar;
  });
  const at = counts.indexOf(max);
  const step = (high - low) / counts.length;
  const text = (value: number) => String(Number(value.toPrecision(4)));
  const name = `Histogram ${isSample ? "of a sample " : ""}from ${text(low)} to ${text(high)}; most values are from ${text(low + at * step)} to ${text(low + (at + 1) * step)}`;
  return el(
    "figure",
    {},
    el("div", { class: "histogram", role: "img", "aria-label": name }, ...bars),
    el(
      "figcaption",
      {},
      el("span", {}, text(low)),
      el("span", {}, `${isSample ? "a random sample of " : ""}${countText(sample)} elements`),
      el("span", {}, text(high)),
    ),
  );
}

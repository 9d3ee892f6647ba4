import { type InspectOptions, inspect } from "node:util";
import type { Entries } from "./read/entries.ts";

export const INSPECT: unique symbol = Symbol.for("nodejs.util.inspect.custom");

const MAX_SHOWN_ENTRIES = 20;

/** Formats a collection for `console.log`, decoding only the entries that it shows. */
export function inspectEntries(
  entries: Entries,
  partsAt: (position: number) => readonly unknown[],
  depth: number | null,
  options: InspectOptions,
): string {
  const { name, count } = entries;
  if (depth !== null && depth < 0) return `[${name}(${count})]`;
  if (count === 0) return `${name}(0) {}`;
  const show = (part: unknown) => inspect(part, { ...options, depth: depth === null ? null : depth - 1 });
  const shown = entries.each(partsAt, 0, Math.min(count, MAX_SHOWN_ENTRIES));
  const lines = shown.map(parts => parts.map(show).join(" => ")).toArray();
  if (count > lines.length) lines.push(`... ${count - lines.length} more`);
  return `${name}(${count}) {\n${lines.join(",\n").replace(/^/gm, "  ")}\n}`;
}

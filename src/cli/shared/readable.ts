import { type InspectOptions, inspect } from "node:util";
import { padCells } from "../../base/table.ts";
import { OpaqueValue } from "../../codec/index.ts";
import { isTable } from "../../forms/arrow.ts";
import { type Group, rowsOf } from "../../forms/cells.ts";
import { opaqueParts } from "../../forms/opaque-parts.ts";
import { cellText, elementAt, isTemporal, primitiveText } from "../../forms/value-text.ts";
import { Tensor } from "../../tensor/index.ts";
import { printable, printableLines } from "./output.ts";

const MAX_ROWS = 20;
const MAX_ELEMENTS = 1000;
const MAX_CELL_LENGTH = 1000;
const MAX_LINE_LENGTH = 200;

/** Formats a value as a tree or table, with terminal control characters escaped. */
export function readable(value: unknown, depth: number): string {
  return printableLines(textOf(value, depth)).trimEnd();
}

function textOf(value: unknown, depth: number): string {
  if (typeof value === "string") return value;
  return isRows(value) ? objectsText(value) : treeText(value, { depth });
}

/** Formats the beginning of a value on one line. Control characters are not escaped. */
export function readableLine(value: unknown): string {
  const text = treeText(value, { depth: 2, breakLength: Number.POSITIVE_INFINITY }).replace(/\n\s*/g, " ");
  return text.length > MAX_LINE_LENGTH ? `${text.slice(0, MAX_LINE_LENGTH)}…` : text;
}

function treeText(value: unknown, options: InspectOptions): string {
  // Install the `inspect` hook on all objects, because tables and tensors can be nested anywhere in the value.
  Object.defineProperty(Object.prototype, inspect.custom, { value: inspectPart, configurable: true });
  try {
    // Use Node's `inspect`: Bun.inspect omits properties named "constructor", and prints -0 in typed arrays as 0.
    return inspect(value, { ...options, stylize } as InspectOptions);
  } finally {
    Reflect.deleteProperty(Object.prototype, inspect.custom);
  }
}

/** Rewrites `\xNN` escapes in quoted strings to the `\uNNNN` form that `printable` uses. */
function stylize(text: string, style: string): string {
  if (style !== "string") return text;
  return text.replace(/\\(?:\\|x(\w\w))/g, (all, hex?: string) => (hex ? `\\u00${hex.toLowerCase()}` : all));
}

/** Custom `inspect` hook. Returning `this` selects the default format. */
function inspectPart(this: object, depth: number, options: InspectOptions): unknown {
  if (isTable(this)) {
    const rows = rowsOf(this);
    return drawTable(this.names.map(String), rows.length, row => {
      const { length, at } = rows.at(row) as Group;
      return Array.from({ length }, (_, column) => cellText(at(column), MAX_CELL_LENGTH));
    });
  }
  if (this instanceof Tensor) return tensorText(this);
  if (this instanceof OpaqueValue)
    return depth < 0
      ? `[${this.class.name}]`
      : `${this.class.name} ${inspect(opaqueParts(this), { ...options, depth })}`;
  // Node's `inspect` would show a Blob or Headers as empty.
  if (this instanceof Blob || this instanceof Headers) return Bun.inspect(this);
  return isTemporal(this) ? `${Reflect.get(this, Symbol.toStringTag)} ${this}` : this;
}

function tensorText(tensor: Tensor): string {
  const { dtype, shape, size } = tensor;
  const title = `${dtype} [${shape.join(", ")}]`;
  if (size === 0) return title;
  const options = { depth: null, maxArrayLength: null };
  if (size <= MAX_ELEMENTS) return `${title}\n${inspect(tensor.toArray(), options)}`;
  const first = Array.from({ length: MAX_ELEMENTS }, (_, i) => elementAt(tensor, i));
  return `${title}\n${inspect(first, options)}\n… and ${size - first.length} more elements`;
}

/** Whether the value is an array of flat plain objects, which can be shown as a table. */
function isRows(value: unknown): value is Record<string, unknown>[] {
  return (
    Array.isArray(value) &&
    value.length > 1 &&
    Array.from(value.slice(0, MAX_ROWS)).every(
      row =>
        typeof row === "object" &&
        row !== null &&
        Object.getPrototypeOf(row) === Object.prototype &&
        Object.values(row).every(cell => typeof cell !== "object" || cell === null),
    )
  );
}

function objectsText(rows: readonly Record<string, unknown>[]): string {
  const keys = [...new Set(rows.slice(0, MAX_ROWS).flatMap(Object.keys))];
  const text = (cell: unknown) => (typeof cell === "string" ? cellText(cell, MAX_CELL_LENGTH) : primitiveText(cell));
  return drawTable(keys, rows.length, i => keys.map(key => (Object.hasOwn(rows[i]!, key) ? text(rows[i]![key]) : "")));
}

/** Draws the first rows as a boxed table. Bun.inspect.table takes objects, so it would merge and reorder columns. */
function drawTable(names: readonly string[], count: number, cellsOf: (row: number) => string[]): string {
  const shown = Array.from({ length: Math.min(count, MAX_ROWS) }, (_, row) => [String(row), ...cellsOf(row)]);
  // Cells with line breaks or escapes would break the borders.
  const rows = padCells([["", ...names], ...shown].map(cells => cells.map(printable)));
  const [head, ...body] = rows.map(cells => `│ ${cells.join(" │ ")} │`);
  const rule = (joint: string) => rows[0]!.map(cell => "─".repeat(Bun.stringWidth(cell) + 2)).join(joint);
  const more = count > shown.length ? [`… and ${count - shown.length} more rows`] : [];
  return [`┌${rule("┬")}┐`, head, `├${rule("┼")}┤`, ...body, `└${rule("┴")}┘`, ...more].join("\n");
}

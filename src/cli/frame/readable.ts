import { type InspectOptions, inspect } from "node:util";
import { padCells } from "../../base/table.ts";
import { OpaqueValue } from "../../codec/index.ts";
import { isTable } from "../../forms/arrow.ts";
import { type Group, rowsOf } from "../../forms/cells.ts";
import { opaqueParts } from "../../forms/opaque-parts.ts";
import { cellText, elementAt, isTemporal, primitiveText } from "../../forms/value-text.ts";
import { Tensor } from "../../tensor/index.ts";
import { printable, printableLines } from "./printable.ts";

const MOST_ROWS = 20;
const MOST_ELEMENTS = 1000;
const MAX_CELL_LENGTH = 1000;

/** Shows a value to people, as a tree or a table. Nothing in it can control the terminal. */
export function readable(value: unknown, depth: number): string {
  return printableLines(textOf(value, depth)).trimEnd();
}

function textOf(value: unknown, depth: number): string {
  if (typeof value === "string") return value;
  if (isRows(value)) return objectsText(value);
  // Tables, tensors and so on can be anywhere in the value, and `inspect` only has a hook on the objects that it visits.
  Object.defineProperty(Object.prototype, inspect.custom, { value: inspectPart, configurable: true });
  try {
    // Bun.inspect would drop properties named "constructor", and the sign of -0 in typed arrays.
    return inspect(value, { depth, stylize } as InspectOptions);
  } finally {
    Reflect.deleteProperty(Object.prototype, inspect.custom);
  }
}

/** Spells the escapes in quoted strings as `printable` does. */
function stylize(text: string, style: string): string {
  if (style !== "string") return text;
  return text.replace(/\\(?:\\|x(\w\w))/g, (all, hex?: string) => (hex ? `\\u00${hex.toLowerCase()}` : all));
}

/** Returns the object itself to get the default format. */
function inspectPart(this: object, depth: number, options: InspectOptions): unknown {
  if (isTable(this)) {
    const rows = rowsOf(this);
    return frame(this.names.map(String), rows.length, row => {
      const { length, at } = rows.at(row) as Group;
      return Array.from({ length }, (_, column) => cellText(at(column), MAX_CELL_LENGTH));
    });
  }
  if (this instanceof Tensor) return tensorText(this);
  if (this instanceof OpaqueValue)
    return depth < 0
      ? `[${this.class.name}]`
      : `${this.class.name} ${inspect(opaqueParts(this), { ...options, depth })}`;
  // `inspect` shows these as empty.
  if (this instanceof Blob || this instanceof Headers) return Bun.inspect(this);
  return isTemporal(this) ? `${Reflect.get(this, Symbol.toStringTag)} ${this}` : this;
}

function tensorText(tensor: Tensor): string {
  const { dtype, shape, size } = tensor;
  const title = `${dtype} [${shape.join(", ")}]`;
  if (size === 0) return title;
  const options = { depth: null, maxArrayLength: null };
  if (size <= MOST_ELEMENTS) return `${title}\n${inspect(tensor.toArray(), options)}`;
  const first = Array.from({ length: MOST_ELEMENTS }, (_, i) => elementAt(tensor, i));
  return `${title}\n${inspect(first, options)}\n… and ${size - first.length} more elements`;
}

/** Whether it is a list of plain objects without further levels. */
function isRows(value: unknown): value is Record<string, unknown>[] {
  return (
    Array.isArray(value) &&
    value.length > 1 &&
    Array.from(value.slice(0, MOST_ROWS)).every(
      row =>
        typeof row === "object" &&
        row !== null &&
        Object.getPrototypeOf(row) === Object.prototype &&
        Object.values(row).every(cell => typeof cell !== "object" || cell === null),
    )
  );
}

function objectsText(rows: readonly Record<string, unknown>[]): string {
  const keys = [...new Set(rows.slice(0, MOST_ROWS).flatMap(Object.keys))];
  const text = (cell: unknown) => (typeof cell === "string" ? cellText(cell, MAX_CELL_LENGTH) : primitiveText(cell));
  return frame(keys, rows.length, i => keys.map(key => (Object.hasOwn(rows[i]!, key) ? text(rows[i]![key]) : "")));
}

/** Draws the first rows. Bun.inspect.table takes objects, so it would merge and reorder columns. */
function frame(names: readonly string[], count: number, cellsOf: (row: number) => string[]): string {
  const shown = Array.from({ length: Math.min(count, MOST_ROWS) }, (_, row) => [String(row), ...cellsOf(row)]);
  // Cells with line breaks or escapes would break the frame.
  const rows = padCells([["", ...names], ...shown].map(cells => cells.map(printable)));
  const [head, ...body] = rows.map(cells => `│ ${cells.join(" │ ")} │`);
  const rule = (joint: string) => rows[0]!.map(cell => "─".repeat(Bun.stringWidth(cell) + 2)).join(joint);
  const more = count > shown.length ? [`… and ${count - shown.length} more rows`] : [];
  return [`┌${rule("┬")}┐`, head, `├${rule("┼")}┤`, ...body, `└${rule("┴")}┘`, ...more].join("\n");
}

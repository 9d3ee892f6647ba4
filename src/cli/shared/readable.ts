import { type InspectOptions, inspect, types } from "node:util";
import { printable, printableLines } from "../../base/text/printable.ts";
import { padCells } from "../../base/text/table.ts";
import { shortName } from "../../codec/automatic/name.ts";
import { OpaqueName, OpaqueValue } from "../../codec/index.ts";
import { keptClassOf } from "../../codec/inspect/kept-names.ts";
import { textFormOf } from "../../codec/registry/by-prototype.ts";
import { isTable } from "../../formats/arrow.ts";
import { type NestedCell, rowsOf } from "../../formats/cells.ts";
import { cellText, elementAt, opaqueFields, primitiveText } from "../../formats/value-text.ts";
import { inspect as inspectNatively, stringWidth } from "../../runtime/values/values.ts";
import { Tensor } from "../../tensor/index.ts";

const MAX_ROWS = 20;
const MAX_ELEMENTS = 1000;
const MAX_CELL_LENGTH = 1000;
const MAX_LINE_LENGTH = 200;

/** Arrays of numbers are wrapped at this width. */
const WIDTH = 80;
/** The characters for the elements of an array of numbers: about ten lines if it is the value, and one if nested. */
const ARRAY_LENGTH = 10 * WIDTH;
const NESTED_ARRAY_LENGTH = 48;

/** Formats a value as a tree or table, with terminal control characters escaped. */
export function readable(value: unknown, depth: number): string {
  return printableLines(textOf(value, depth)).trimEnd();
}

function textOf(value: unknown, depth: number): string {
  if (typeof value === "string") return value;
  if (value instanceof Tensor) return tensorText(value);
  if (isNumbers(value)) return wrapped(numbersText(value, ARRAY_LENGTH));
  return isRows(value) ? objectsText(value) : treeText(value, { depth, maxArrayLength: MAX_ROWS });
}

/** Formats the beginning of a value on one line. Control characters are not escaped. */
export function readableLine(value: unknown): string {
  const text = treeText(value, { depth: 2, breakLength: Number.POSITIVE_INFINITY }).replace(/\n\s*/g, " ");
  return text.length > MAX_LINE_LENGTH ? `${text.slice(0, MAX_LINE_LENGTH)}…` : text;
}

function treeText(value: unknown, options: InspectOptions): string {
  // Install the `inspect` hook on all objects, because tables and tensors can be nested anywhere in the value.
  Object.defineProperty(Object.prototype, inspect.custom, { value: inspectHook, configurable: true });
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
function inspectHook(this: object, depth: number, options: InspectOptions): unknown {
  if (this instanceof OpaqueName) return `[Function: ${shortName(this)}]`;
  if (isTable(this)) {
    const rows = rowsOf(this);
    return drawTable(this.names.map(String), rows.length, row => {
      const { length, at } = rows.at(row) as NestedCell;
      return Array.from({ length }, (_, column) => cellText(at(column), MAX_CELL_LENGTH));
    });
  }
  if (this instanceof Tensor)
    return `${tensorTitle(this)} ${numbersText(firstElements(this), NESTED_ARRAY_LENGTH, this.size)}`;
  if (depth >= 0 && isNumbers(this)) return numbersText(this, NESTED_ARRAY_LENGTH);
  if (this instanceof OpaqueValue)
    return depth < 0
      ? `[${shortName(this.class)}]`
      : `${shortName(this.class)} ${inspect(opaqueFields(this), { ...options, depth })}`;
  showKeptClass(this);
  // On Bun, Node's `inspect` would show a Blob or Headers as empty.
  if (this instanceof Blob || this instanceof Headers) return inspectNatively(this);
  // The classes that have a tag, such as those of Temporal, would be shown as empty or as a list of their getters.
  const text = Symbol.toStringTag in this ? textFormOf(this) : undefined;
  return text === undefined ? this : `${Reflect.get(this, Symbol.toStringTag)} ${text}`;
}

/** Gives an error or other built-in object an empty subclass with the name of its writer's, for `inspect` to print. */
function showKeptClass(object: object): void {
  const name = keptClassOf(object);
  if (name === undefined) return;
  const { prototype } = Object.defineProperty(class {}, "name", { value: name });
  Reflect.setPrototypeOf(object, Object.setPrototypeOf(prototype, Object.getPrototypeOf(object)));
}

/** Whether the value is a typed array, or an array that begins with numbers. `inspect` spreads those over many lines. */
function isNumbers(value: unknown): value is ArrayLike<unknown> {
  if (!Array.isArray(value)) return types.isTypedArray(value);
  const isNumber = (element: unknown) => typeof element === "number" || typeof element === "bigint";
  return value.length > 0 && Array.from(value.slice(0, MAX_ELEMENTS)).every(isNumber);
}

/** Formats as many elements as fit into `room` characters, on one line. `count` includes any that `numbers` lacks. */
function numbersText(numbers: ArrayLike<unknown>, room: number, count = numbers.length): string {
  const shown: string[] = [];
  for (let used = 0; shown.length < numbers.length && used < room; used += shown.at(-1)!.length + 2)
    shown.push(inspect(numbers[shown.length]));
  if (shown.length < count) shown.push(`… ${count - shown.length} more`);
  const type = types.isTypedArray(numbers) ? `${numbers[Symbol.toStringTag]}(${count}) ` : "";
  return shown.length === 0 ? `${type}[]` : `${type}[ ${shown.join(", ")} ]`;
}

function wrapped(line: string): string {
  return line.replace(new RegExp(`(.{1,${WIDTH}}(?:,|$)) ?`, "g"), "$1\n  ").trimEnd();
}

function tensorTitle({ dtype, shape }: Tensor): string {
  return `${dtype} [${shape.join(", ")}]`;
}

function firstElements(tensor: Tensor): unknown[] {
  return Array.from({ length: Math.min(tensor.size, MAX_ELEMENTS) }, (_, i) => elementAt(tensor, i));
}

function tensorText(tensor: Tensor): string {
  const title = tensorTitle(tensor);
  const { size } = tensor;
  if (size === 0) return title;
  if (size <= MAX_ELEMENTS) return `${title}\n${inspect(tensor.toArray(), { depth: null, maxArrayLength: null })}`;
  const first = wrapped(numbersText(firstElements(tensor), Infinity));
  return `${title}\n${first}\n… and ${size - MAX_ELEMENTS} more elements`;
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
  const rule = (joint: string) => rows[0]!.map(cell => "─".repeat(stringWidth(cell) + 2)).join(joint);
  const more = count > shown.length ? [`… and ${count - shown.length} more rows`] : [];
  return [`┌${rule("┬")}┐`, head, `├${rule("┼")}┤`, ...body, `└${rule("┴")}┘`, ...more].join("\n");
}

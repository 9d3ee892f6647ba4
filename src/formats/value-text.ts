/** Lossless formatting of values for display, shared by the CLI and the web page. */

import type { OpaqueValue } from "../codec/index.ts";
import { EXT_INSTANCE } from "../codec/wire/constants.ts";
import type { Tensor } from "../tensor/index.ts";
import { type Cell, NestedCell } from "./cells.ts";
import { Scalar } from "./scalars.ts";

/** Formats a cell for display, truncated to `maxLength` characters plus an ellipsis. */
export function cellText(cell: Cell, maxLength: number): string {
  const text = typeof cell === "string" && isUnambiguous(cell) ? cell : quotedText(cell, maxLength);
  return text.length > maxLength ? `${text.slice(0, maxLength)}…` : text;
}

/** Whether a string can be shown without quotes. */
function isUnambiguous(text: string): boolean {
  return text !== "null" && text === text.trim() && !text.startsWith('"');
}

/** Formats a cell with strings quoted. Stops early once the result is longer than `room`. */
function quotedText(cell: Cell, room: number): string {
  if (typeof cell === "string") return JSON.stringify(cell.slice(0, Math.max(0, room)));
  if (cell instanceof Scalar) return cell.text;
  if (cell instanceof Uint8Array) return `0x${cell.subarray(0, Math.max(0, room)).toHex()}`;
  if (!(cell instanceof NestedCell)) return primitiveText(cell);
  const { length, names } = cell;
  let text = names === undefined ? "[" : "{";
  for (let i = 0; i < length && text.length <= room; i++) {
    if (i > 0) text += ", ";
    if (names !== undefined) text += `${names[i]}: `;
    text += quotedText(cell.at(i), room - text.length);
  }
  return `${text}${names === undefined ? "]" : "}"}`;
}

/** Like `String`, but keeps the sign of -0 and doesn't pad a large double with misleading zeros. */
export function primitiveText(value: unknown): string {
  if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER) return value.toExponential();
  return Object.is(value, -0) ? "-0" : String(value);
}

/** Returns the element at a row-major position, whatever the tensor's strides are. */
export function elementAt({ data, shape, strides }: Tensor, position: number): number | bigint {
  let offset = 0;
  for (let axis = shape.length - 1, rest = position; axis >= 0; axis--) {
    offset += (rest % shape[axis]!) * strides[axis]!;
    rest = Math.floor(rest / shape[axis]!);
  }
  return data[offset]!;
}

/** Returns the properties or collection entries of an object whose class is not registered in this process. */
export function opaqueFields({ type, class: name, parts }: OpaqueValue): unknown {
  if (type !== EXT_INSTANCE) {
    const rest = parts.filter(field => field !== name);
    return rest.length === 1 ? rest[0] : rest;
  }
  // An instance's `parts` are a nil, its class, and then alternating keys and values.
  const keys = parts.filter((_, i) => i >= 2 && i % 2 === 0);
  return Object.fromEntries(keys.map((key, i) => [key, parts[2 * i + 3]]));
}

import { types } from "node:util";
import { isNumeric } from "../../formats/data-formats.ts";
import { elementAt, isTemporal, primitiveText } from "../../formats/value-text.ts";
import { Tensor } from "../../tensor/index.ts";

export const MAX_TEXT_LENGTH = 200;

export function truncate(text: string, maxLength = MAX_TEXT_LENGTH): string {
  return text.length <= maxLength ? text : `${text.slice(0, maxLength)}…`;
}

/** Formats a value on one line, without invoking its getters. */
export function textOf(value: unknown): string {
  if (typeof value === "string") return truncate(value);
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? "invalid date" : value.toISOString();
  if (typeof value !== "object" || value === null || isTemporal(value) || types.isBoxedPrimitive(value))
    return truncate(primitiveText(value));
  if (value instanceof Tensor)
    return `${value.dtype} [${value.shape.join(", ")}]: ${firstElements(value.size, i => elementAt(value, i))}`;
  if (isNumeric(value)) return firstElements(value.length, i => value[i]);
  return truncate(Bun.inspect(value, { depth: 2 }).replace(/\s+/g, " "));
}

function firstElements(length: number, at: (index: number) => unknown): string {
  const first = Array.from({ length: Math.min(10, length) }, (_, i) => primitiveText(at(i)));
  return `${first.join(", ")}${length > first.length ? ", …" : ""}`;
}

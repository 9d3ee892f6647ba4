import { inspect as inspectInNode, isDeepStrictEqual } from "node:util";
import type * as portable from "./values.ts";

export function inspect(value: unknown, { depth = 8, compact = false } = {}): string {
  // Messages quote strings as in JSON.
  if (typeof value === "string") return JSON.stringify(value);
  return inspectInNode(value, { depth, ...(compact && { breakLength: Number.POSITIVE_INFINITY }) });
}

export function deepEquals(a: unknown, b: unknown): boolean {
  return isDeepStrictEqual(a, b);
}

export function isFulfilled(_promise: Promise<unknown>): boolean {
  return false;
}

export function peek<T>(value: T | PromiseLike<T>): T {
  return value as T;
}

const WIDE = /[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}\p{Emoji_Presentation}]/gu;

/** An estimate, which is too high for combining marks. */
export function stringWidth(text: string): number {
  return [...text].length + (text.match(WIDE)?.length ?? 0);
}

export function truncateToWidth(text: string, width: number): string {
  const characters = [...text];
  for (let excess = stringWidth(text) - width; excess > 0; ) excess -= stringWidth(characters.pop() ?? " ");
  return characters.join("");
}

export const RUNTIME_ERRORS: typeof portable.RUNTIME_ERRORS = {};

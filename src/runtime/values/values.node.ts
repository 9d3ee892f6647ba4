import { inspect as inspectInNode, isDeepStrictEqual } from "node:util";
import { privateQueue } from "../collector/microtasks.node.ts";
import { addon } from "../core/addon.node.ts";
import type * as portable from "./values.ts";

export function inspect(value: unknown, { depth = 8, compact = false } = {}): string {
  if (typeof value === "string") return JSON.stringify(value);
  const options = { depth, stylize: requote, ...(compact && { breakLength: Number.POSITIVE_INFINITY }) };
  return inspectInNode(value, options);
}

/** Changes the single quotes of `util.inspect` to Bun's double quotes, so error messages match on both runtimes. */
function requote(text: string, style: string): string {
  return style === "string" ? text.replace(/^'([^"]*)'$/, '"$1"') : text;
}

export function deepEquals(a: unknown, b: unknown): boolean {
  return isDeepStrictEqual(a, b);
}

export function isFulfilled(promise: Promise<unknown>): boolean {
  return peek(promise) !== promise;
}

export function peek<T>(value: T | PromiseLike<T>): T {
  if (addon.core !== undefined || !(value instanceof Promise)) return (addon.peek ? addon.peek(value) : value) as T;
  const { handler, run } = privateQueue();
  let result: unknown = value;
  value.then(
    handler(fulfilled => (result = fulfilled)),
    handler(() => {}),
  );
  run();
  return result as T;
}

const WIDE = /[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}\p{Emoji_Presentation}]/gu;

/** An estimate, which is too high for combining marks. */
export function stringWidth(text: string): number {
  return [...text].length + (text.match(WIDE)?.length ?? 0);
}

export function truncateToWidth(text: string, width: number): string {
  const characters = [...text];
  for (let excess = stringWidth(text) - width; excess > 0;) excess -= stringWidth(characters.pop() ?? " ");
  return characters.join("");
}

export const RUNTIME_ERRORS: typeof portable.RUNTIME_ERRORS = {};

export const MAX_UTF8_RATIO: typeof portable.MAX_UTF8_RATIO = 1;

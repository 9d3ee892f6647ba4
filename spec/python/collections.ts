import { REDUCE } from "../../src/codec/classes/serializers.ts";
import type { Layout } from "../../src/collections/format.ts";
import { type Key, SharedSet } from "../../src/collections/index.ts";

export function range<T>(length: number, value: (i: number) => T): T[] {
  return Array.from({ length }, (_, i) => value(i));
}

export function layoutOf(collection: unknown): Layout {
  return (collection as { [REDUCE](): [unknown, [Layout]] })[REDUCE]()[1][0];
}

function wide(first: number): object {
  return Object.fromEntries(range(35, i => [`field ${i}`, first + i]));
}

const twice = { a: 1 };

/** Entries whose values use every tag, and every table of a collection but `refs`. */
export const EVERY_FORM: readonly (readonly [Key, unknown])[] = [
  ...range(40, i => [i * 1000, { id: i, color: ["red", "grün"][i % 2], size: "medium", at: new Date(i) }] as const),
  [0.5, [null, undefined, true, false, -0, 2 ** 40, 1e300, Number.NaN, 5n, -(2n ** 70n)]],
  [-1n, ["", "x".repeat(64), "é😀", "a\ud800", new Date(-8.64e15)]],
  [2n ** 80n, range(50, i => (i % 3 === 0 ? `text ${i}` : i))],
  ["é", [wide(0), wide(100), wide(200), { medium: 1, once: {} }]],
  ["\ud800", range(70, i => i).reduce<unknown>(inner => [inner], "deep")],
  ["messages", [new Map([[1, "one"]]), Int16Array.of(-1), SharedSet.from(["nested"])]],
  [["DE", 1.5, 2n], "an array as key"],
  ["graph", [twice, twice]],
  ["array", new Float64Array(4096).fill(0.5)],
  ["buffer", new Uint8Array(32_768).fill(7).buffer],
];

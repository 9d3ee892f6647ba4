import type { ObjectRef } from "../../src/object/ref.ts";
import { Pool, task } from "./package.ts";

export const LEAF_BYTES = 256 * 1024;

export const number = task(import.meta, "number", (value: number) => value);

export const leaf = task(import.meta, "leaf", (value: number, bytes: number) =>
  new Float64Array(bytes / 8).fill(value),
);

export const merge = task(import.meta, "merge", sumOf);

export const mergeList = task(import.meta, "mergeList", async (refs: ObjectRef<Float64Array>[]) =>
  sumOf(...(await Pool.current.store.get(refs))),
);

export const lastOf = task(import.meta, "lastOf", (values: Float64Array) => values.at(-1)!);

let startCount = 0;

/** Returns an array of the number of earlier calls in this process. */
export const counted = task(import.meta, "counted", () => new Float64Array(LEAF_BYTES / 8).fill(startCount++));

/** Like `leaf`, but the first one returns only after the last one has started. */
export const meeting = task(import.meta, "meeting", async (value: number, count: number) => {
  const { store } = Pool.current;
  if (value === count - 1) store.put(true, { name: "met", pin: true });
  if (value === 0) await store.get("met");
  return new Float64Array(LEAF_BYTES / 8).fill(value);
});

/** Like `leaf`, but first waits for a name. */
export const afterName = task(import.meta, "afterName", async (name: string, value: number) => {
  await Pool.current.store.get(name);
  return new Float64Array(LEAF_BYTES / 8).fill(value);
});

/** Submits a reduction level by level from within a task. */
export const reduceInside = task(import.meta, "reduceInside", (count: number) => {
  let level = Array.from({ length: count }, (_, i) => leaf.submit(i, LEAF_BYTES));
  while (level.length > 1) level = level.splice(level.length / 2).map((ref, i) => merge.submit(level[i]!, ref));
  return Pool.current.get(lastOf.submit(level[0]!));
});

function sumOf(...parts: Float64Array[]): Float64Array<ArrayBuffer> {
  return new Float64Array(parts[0]!.length).fill(parts.reduce((sum, part) => sum + part.at(-1)!, 0));
}

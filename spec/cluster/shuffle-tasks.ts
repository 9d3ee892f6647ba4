import type { ObjectRef } from "../../src/index.ts";
import { Pool, task } from "../tasks/package.ts";

const firstBytes = (parts: Uint8Array[]) => parts.reduce((sum, part) => sum + part[0]!, 0);

export const block = task(import.meta, "block", (bytes: number, value: number) => new Uint8Array(bytes).fill(value));

/** Adds the first bytes of its arguments. */
export const addBlocks = task(import.meta, "addBlocks", (...parts: Uint8Array[]) => firstBytes(parts));

/** Like `addBlocks`, but the scheduler cannot see which objects it reads. */
export const addNested = task(import.meta, "addNested", async (refs: ObjectRef<Uint8Array>[]) =>
  firstBytes(await Pool.current.store.get(refs)),
);

/** Like `addBlocks`, with a result as large as all arguments together. */
export const joinBlocks = task(import.meta, "joinBlocks", (...parts: Uint8Array[]) => {
  const bytes = parts.reduce((sum, { length }) => sum + length, 0);
  return new Uint8Array(bytes).fill(firstBytes(parts));
});

/** Keeps its argument in use for `ms`. */
export const holdBlock = task(import.meta, "holdBlock", (part: Uint8Array, ms: number) => {
  Bun.sleepSync(ms);
  return part[0]!;
});

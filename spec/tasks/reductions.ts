/** Graphs whose results take several times a store of 16 MiB, submitted in the order that needs the most space. */

import type { ObjectRef } from "../../src/object/ref.ts";
import type { PoolClient } from "../../src/tasks/client/client.ts";
import { LEAF_BYTES, lastOf, leaf, merge, mergeList, number, reduceInside } from "./reduction-tasks.ts";

type Part = ObjectRef<Float64Array>;

/** The sum of the numbers below `count`. */
export const sumBelow = (count: number): number => (count * (count - 1)) / 2;

export function leaves(count: number, bytes = LEAF_BYTES): Part[] {
  return Array.from({ length: count }, (_, i) => leaf.submit(i, bytes));
}

/** Empties `level`, so that the caller's stack retains no ref. Each group takes its members from all over the level. */
function groupsOf(level: Part[], fanIn: number, isSpread: boolean): Part[][] {
  const count = Math.ceil(level.length / fanIn);
  return [...Map.groupBy(level.splice(0), (_, i) => (isSpread ? i % count : Math.floor(i / fanIn))).values()];
}

export function reduce(level: Part[], fanIn: number, isSpread: boolean, combine = combineParts): ObjectRef<number> {
  while (level.length > 1) for (const group of groupsOf(level, fanIn, isSpread)) level.push(combine(group.splice(0)));
  return lastOf.submit(level.pop()!);
}

function combineParts(parts: Part[]): Part {
  return merge.submit(...parts);
}

/** Like `reduce` for pairs that are far apart, but waits for room in the queue. */
export async function reduceWaiting(count: number): Promise<ObjectRef<number>> {
  const level: Part[] = [];
  for (let i = 0; i < count; i++) level.push(await leaf.submitAsync(i, LEAF_BYTES));
  while (level.length > 1)
    for (const group of groupsOf(level, 2, true)) level.push(await merge.submitAsync(...group.splice(0)));
  return await lastOf.submitAsync(level.pop()!);
}

function chains(count: number): ObjectRef<number>[] {
  const stage = leaves(count);
  for (let depth = 0; depth < 2; depth++) stage.push(...stage.splice(0).map(part => merge.submit(part)));
  return stage.splice(0).map(part => lastOf.submit(part));
}

export function fold(level: Part[]): ObjectRef<number> {
  while (level.length > 1) level.push(merge.submit(level.pop()!, level.pop()!));
  return lastOf.submit(level.pop()!);
}

function withInputs(count: number): Part[] {
  const bytes = number.submit(LEAF_BYTES);
  return Array.from({ length: count }, (_, i) => number.submit(i)).map(value => leaf.submit(value, bytes));
}

function shuffled(level: Part[]): Part[] {
  return level.splice(0).map((_, i, all) => all[(i * 77) % all.length]!);
}

/** Each returns `sumBelow(count)`, for a power of two. */
const REDUCTIONS: Readonly<Record<string, (pool: PoolClient, count: number) => Promise<number>>> = {
  "a tree of neighbours": (pool, count) => pool.get(reduce(leaves(count), 2, false)),
  "a tree of distant pairs": (pool, count) => pool.get(reduce(leaves(count), 2, true)),
  "a tree of shuffled leaves with a fan-in of 8": (pool, count) => pool.get(reduce(shuffled(leaves(count)), 8, false)),
  "a tree whose leaves have inputs": (pool, count) => pool.get(reduce(withInputs(count), 4, true)),
  "a tree whose refs are in arrays": (pool, count) =>
    pool.get(reduce(leaves(count), 4, true, parts => mergeList.submit(parts))),
  "a tree of subtasks": (pool, count) => pool.run(reduceInside, count),
  "a tree that is submitted asynchronously": async (pool, count) => pool.get(await reduceWaiting(count)),
  "a tree of thousands of leaves": async (pool, count) => {
    const sum = await pool.get(reduce(leaves(8 * count, LEAF_BYTES / 8), 2, true));
    return sum - sumBelow(8 * count) + sumBelow(count);
  },
  "a fold from the last leaf to the first": (pool, count) => pool.get(fold(leaves(count))),
  "a set of chains, stage by stage,": async (pool, count) =>
    (await pool.store.get(chains(count))).reduce((sum, value) => sum + value),
};

/** All reductions, or with `isSample` those that the order of submission hurts most. */
export function reductions(isSample: boolean): [string, (typeof REDUCTIONS)[string]][] {
  return Object.entries(REDUCTIONS).filter(([name]) => !isSample || /distant|asynchronously/.test(name));
}

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Glob } from "bun";
import { root } from "../../scripts/paths.ts";
import { type Cause, decide, type Generation, type Situation } from "../../src/gc/policy.ts";

const MIB = 2 ** 20;
const NOW = 1_000_000;
const LONG_AGO = { endedAt: 0, costMs: 100 };
const JUST_NOW = { endedAt: NOW, costMs: 100 };
const PRESSURE: Cause[] = ["shortage", "last-resort", "waiter", "request"];
const OTHERS: Cause[] = ["hint", "dropped", "collectable", "write", "views", "idle", "records", "proxies"];

/** Returns the delay of a collection in a process with a large heap. */
function delay(generation: Generation, cause: Cause, facts: Partial<Situation> = {}): number {
  const last = { young: LONG_AGO, full: LONG_AGO };
  return Math.max(0, decide(generation, { mode: "auto", cause, now: NOW, since: 0, last, ...facts }) - NOW);
}

/** Old versions that a young collection has not released. */
function promoted(mib: number, capacityMib: number, keptMib = 0) {
  return { bytes: mib * MIB, young: mib * MIB, full: keptMib * MIB, capacity: capacityMib * MIB, budget: 16 * MIB };
}

const justCollected = { last: { young: JUST_NOW, full: JUST_NOW } };

test.each([
  ["auto", [...PRESSURE, ...OTHERS]],
  ["on-pressure", PRESSURE],
  ["never", []],
] as const)("the mode %s collects only for the causes that it allows", (mode, allowed) => {
  const facts = { mode, held: promoted(500, 1024) };
  const isAllowed = (cause: Cause) => Math.min(delay("young", cause, facts), delay("full", cause, facts)) < Infinity;
  expect([...PRESSURE, ...OTHERS].filter(isAllowed)).toEqual([...allowed]);
});

test.each([
  [0.1, 1024, false, false],
  [7, 8, false, false],
  [25, 94, false, true],
  [50, 94, true, true],
  [20, 38, true, true],
  [63, 1024, false, true],
  [64, 1024, true, true],
  [100, 65_536, false, false],
])(
  "holding %d of %d MiB justifies a full collection (large heap: %p, small heap: %p)",
  (mib, capacity, ifLarge, ifSmall) => {
    const held = promoted(mib, capacity);
    for (const cause of ["collectable", "write"] as const)
      expect([false, true].map(isHeapSmall => delay("full", cause, { held, isHeapSmall }) < Infinity)).toEqual([
        ifLarge,
        ifSmall,
      ]);
  },
);

test("a shortage skips the young collection only after two in a row have failed, and only in a small heap", () => {
  const isTried = (futile: number, isHeapSmall: boolean) => delay("young", "shortage", { futile, isHeapSmall }) === 0;
  expect([0, 1, 2].map(futile => isTried(futile, true))).toEqual([true, true, false]);
  expect(isTried(2, false)).toBe(true);
});

test("hints, views and decoded records never cause a full collection", () => {
  for (const cause of ["hint", "views", "records"] as const)
    expect(delay("full", cause, { held: promoted(900, 1024) })).toBe(Infinity);
});

test("old versions get a young collection first, and small ones only once the updates pause", () => {
  const fresh = (mib: number) => ({ since: NOW, held: { ...promoted(mib, 1024), young: 0 } });
  expect([delay("young", "collectable", fresh(200)), delay("full", "collectable", fresh(200))]).toEqual([0, Infinity]);
  expect(delay("young", "collectable", fresh(0.1))).toBe(2000);
  expect(delay("young", "collectable", { held: promoted(1, 1024) })).toBe(Infinity);
});

test("retries for versions that the application keeps back off, and new ones are collected soon", () => {
  const retry = (futile: number) =>
    delay("full", "collectable", { ...justCollected, futile, held: promoted(200, 1024, 200) });
  expect([0, 1, 2, 2000].map(retry)).toEqual([5000, 10_000, 20_000, 100_000]);
  expect(delay("full", "collectable", { ...justCollected, futile: 9, held: promoted(300, 1024, 200) })).toBe(200);
});

test("old versions that take half of the store get the shortest pause", () => {
  expect(
    [1024, 94].map(capacity => delay("full", "collectable", { ...justCollected, held: promoted(70, capacity) })),
  ).toEqual([200, 100]);
});

test("a request waits out the pause after a collection, unless more versions have been replaced since", () => {
  expect(delay("full", "request", { ...justCollected, held: promoted(25, 94, 25) })).toBe(1000);
  expect(delay("full", "request", { ...justCollected, held: promoted(0.1, 94) })).toBe(1000);
  expect(delay("full", "request", { ...justCollected, held: promoted(25, 94), hasYoungHelped: true })).toBe(0);
  expect(delay("full", "request", { held: promoted(0, 94), hasYoungHelped: true })).toBe(Infinity);
});

test("an asynchronous put delays a slow collection, and collections for proxies back off", () => {
  expect([false, true].map(isHeapSmall => delay("full", "waiter", { since: NOW, isHeapSmall }))).toEqual([100, 0]);
  expect([0, 1, 20].map(futile => delay("full", "proxies", { since: NOW, futile }))).toEqual([1000, 2000, 60_000]);
});

test("new views cause a collection if they are garbage, or if the engine ignores a batch of them", () => {
  const views = (newMib: number, hiddenMib: number) =>
    delay("young", "views", { held: { ...promoted(newMib, 1024), young: 0 }, hiddenBytes: hiddenMib * MIB });
  expect([views(7, 127), views(8, 0), views(0, 128)]).toEqual([Infinity, 0, 0]);
});

test("only the governor forces collections", () => {
  const sources = [...new Glob("src/**/*.{ts,js}").scanSync(root)].sort();
  const filesWith = (pattern: RegExp) => sources.filter(file => pattern.test(readFileSync(`${root}/${file}`, "utf8")));
  const collectors = ["src/runtime/collector/collector.node.ts", "src/runtime/collector/collector.ts"];
  expect(filesWith(/Bun\.(gc|shrink)\b|edenGC|fullGC|gcAndSweep|globalThis\.gc\b|"--expose-gc"/)).toEqual(collectors);
  expect(filesWith(/\bcollect(All|Young)\b[^;]*\/collector\.ts"/)).toEqual(["src/gc/thread.ts"]);
});

// Entries are copied between collections without their classes.
import { describe, expect, test } from "bun:test";
import { register, unregister } from "../../src/codec/index.ts";
import { REFERENCE_MARK } from "../../src/codec/wire/constants.ts";
import { DELETED, type Layout } from "../../src/collections/format.ts";
import { SharedMap, SharedSet } from "../../src/collections/index.ts";
import { byteLengthOf } from "../../src/collections/read/layout.ts";
import { graph } from "../codec/arbitraries.ts";
import { expectSame } from "../codec/same.ts";
import { anything } from "../codec/values.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { key, layoutOf, merge, product, products, ROWS, row } from "./support.ts";

const runs = { numRuns: scaled(60, 1000) };
const value = fc.oneof(
  anything,
  row.map(create => create()),
  graph.map(recipe => recipe.build()),
);

function open(layout: Layout): SharedMap {
  return Reflect.construct(SharedMap, [layout]);
}

function layoutFrom(entries: Iterable<readonly [string | number, unknown]>): Layout {
  return layoutOf(SharedMap.from(entries));
}

function numbered(length: number, create: (i: number) => unknown): [number, unknown][] {
  return Array.from({ length }, (_, i) => [i, create(i)]);
}

/** Runs `work` while the class of `entries` is not registered. */
function expectNoClassNeeded(work: (layout: Layout) => Layout): void {
  class Private {
    constructor(readonly part: unknown) {}
  }
  const ref = { [REFERENCE_MARK]: true };
  const entries = numbered(3, i => new Private(new Map([[new Private(i), ref]])));
  register("spec.Private", Private);
  const layout = layoutFrom(entries);
  unregister("spec.Private");
  const result = work(layout);
  register("spec.Private", Private);
  expect([...open(result)]).toEqual(entries);
  unregister("spec.Private");
}

describe("copying", () => {
  test("preserves arbitrary entries from several collections", async () => {
    await fc.assert(
      fc.property(fc.array(fc.array(fc.tuple(key, value), { maxLength: 3 }), { maxLength: 3 }), lists => {
        const maps = [...lists, ...lists].map(entries => SharedMap.from(entries));
        const merged = open(merge(maps.map(layoutOf)));
        const expected = new Map(maps.flatMap(map => [...map]));
        expect([...merged.keys()]).toEqual([...expected.keys()]);
        for (const [one, part] of expected) expectSame(merged.get(one), part);
      }),
      runs,
    );
  });

  test("needs no classes", () => expectNoClassNeeded(layout => merge([layout])));

  test("keeps long containers readable by position", () => {
    const wide = (i: number) =>
      Object.fromEntries(numbered(40, n => [`text ${n % 7}`, i]).map(([n, v]) => [`n${n}`, v]));
    const merged = open(
      merge([layoutFrom([["one", wide(0)]]), layoutFrom(numbered(3, i => numbered(40, () => wide(i))))]),
    );
    expect([merged.getIn(2, 35, 1, "n33"), merged.getIn("one", "n39", 0)]).toEqual([["text 5", 2], "text 4"]);
  });

  test.each(Object.entries({ plain: product, ...ROWS }))("%s: is as compact as a new build", (_, create) => {
    const entries = numbered(300, create);
    let merged = layoutFrom([]);
    for (let i = 0; i < 300; i += 10)
      merged = merge([merged, ...entries.slice(i, i + 10).map(one => layoutFrom([one]))]);
    expectSame([...open(merged)], [...open(layoutFrom(entries))]);
    expect(byteLengthOf(merged)).toBeLessThan(byteLengthOf(layoutFrom(entries)) * 1.01);
    expect(merged.version).toBe(layoutFrom(entries).version);
  });

  test("omits the strings, shapes, buffers, refs and format version that the copied entries don't need", () => {
    const refs = numbered(300, id => ({ [REFERENCE_MARK]: true, id })).map(([, ref]) => ref);
    const rows = (i: number) => new Float64Array(5000).fill(i);
    const kept = { rows: rows(2), whole: rows(3).buffer, refs: new Set([refs[299], rows(4)]), ref: refs[7] };
    const source = layoutFrom([
      ...products(100),
      ["dropped", { __proto__: null, refs, rows: rows(1) }],
      ["kept", kept],
    ]);
    const copy = merge([source], item => item === 101);
    expect(open(copy).get("kept")).toEqual(kept);
    expect(copy).toMatchObject({ version: 1, refs: [refs[299], refs[7]] });
    expect([copy.strings, copy.shapes, copy.buffers![0].length]).toEqual([undefined, undefined, 3]);
    // Here, the numbers of the refs need more bytes than in their source.
    expect(open(merge([layoutFrom([["all", refs.map(ref => ({ ...(ref as object) }))]]), copy])).get("kept")).toEqual(
      kept,
    );
  });

  test("keeps members of sets, tombstones, and the version of array keys and nested collections", () => {
    const set = merge([layoutOf(SharedSet.from([1, "a"])), layoutOf(SharedSet.from([["b", 2]]))]);
    expect([set.version, ...Reflect.construct(SharedSet, [set])]).toEqual([2, 1, "a", ["b", 2]]);
    expect(merge([layoutFrom([[1, SharedSet.from([[1]])]])]).version).toBe(2);
    const deleted = layoutFrom([[1, null]]);
    deleted.entries[2][0]![2] = DELETED;
    expect(merge([deleted])).toMatchObject({ version: 2, entries: deleted.entries });
  });
});

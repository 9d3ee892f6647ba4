// Array keys, and the options and counts of ordered queries. The model is an array of keys that is searched linearly.
import { describe, expect, spyOn, test } from "bun:test";
import { type Key, type RangeOptions, type ScalarKey, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { identityOf } from "../../src/collections/keys.ts";
import { Cursor } from "../../src/collections/read/cursor.ts";
import { InvalidArgumentError } from "../../src/index.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { copyOf, layoutOf, key as scalarKey } from "./support.ts";

const runs = { numRuns: scaled(200, 5000) };
const common = fc.constantFrom<ScalarKey>("a", "ab", "", "1", "\0[", "\0[1", "a,b", 1, 1n, 0, -0, Number.NaN);
const element = fc.oneof({ arbitrary: common, weight: 4 }, scalarKey as fc.Arbitrary<ScalarKey>);
const array = fc.array(element, { maxLength: 3 });
const key: fc.Arbitrary<Key> = fc.oneof({ arbitrary: array, weight: 3 }, element);
const keys = fc.array(key, { maxLength: 30, size: "max" });
const options: fc.Arbitrary<RangeOptions> = fc.record(
  { reverse: fc.boolean(), offset: fc.nat(6), limit: fc.oneof(fc.nat(6), fc.constant(Infinity)) },
  { requiredKeys: [] },
);

/** The key as a collection returns it. */
function stored(key: Key): Key {
  return typeof key === "object" ? key.map(one => stored(one) as ScalarKey) : key === 0 ? 0 : key;
}

function isSame(a: Key, b: Key): boolean {
  return Bun.deepEquals(stored(a), stored(b), true);
}

function distinct(all: Key[]): Key[] {
  return all.filter((one, i) => all.findIndex(other => isSame(one, other)) === i).map(stored);
}

function kindOf(key: Key): number {
  return [Number.isNaN(key), typeof key === "string", Array.isArray(key)].indexOf(true);
}

/** The documented order, written independently of the implementation. */
function order(a: Key, b: Key): number {
  if (kindOf(a) !== kindOf(b)) return kindOf(a) - kindOf(b);
  if (typeof a !== "object" || typeof b !== "object") return +(a > b) - +(a < b);
  if (a.length === 0 || b.length === 0) return a.length - b.length;
  return order(a[0]!, b[0]!) || order(a.slice(1), b.slice(1));
}

function page<T>(all: T[], { reverse = false, offset = 0, limit = Infinity }: RangeOptions): T[] {
  return (reverse ? all.toReversed() : all).slice(offset, offset + limit);
}

describe("array keys", () => {
  test("are equal if their elements are", async () => {
    await fc.assert(
      fc.property(keys, keys, fc.boolean(), (all, others, sorted) => {
        const entries = all.map((one, i) => [one, { i }] as const);
        const map = copyOf(SharedMap.from(entries, { sorted }));
        const set = copyOf(SharedSet.from(all, { sorted }));
        const expected = sorted ? distinct(all).sort(order) : distinct(all);
        expect([[...map.keys()], [...set]]).toEqual([expected, expected]);
        for (const one of copyOf([...all, ...others])) {
          const value = entries.findLast(([other]) => isSame(one, other))?.[1];
          expect([map.get(one), map.getIn(one, "i"), map.has(one), set.has(one)]).toEqual([
            value,
            value?.i,
            !!value,
            !!value,
          ]);
        }
        expect(new Set(all.map(identityOf)).size).toBe(expected.length);
        expect(Bun.deepEquals(set, SharedSet.from(all.toReversed(), { sorted }))).toBe(true);
      }),
      runs,
    );
  });

  test("are compared by their elements in set operations, also with those of a Set", async () => {
    const few = fc.array(fc.oneof(common, fc.array(fc.constantFrom("a", 1, 1n), { maxLength: 2 })), { maxLength: 8 });
    await fc.assert(
      fc.property(few, few, (left, right) => {
        const set = SharedSet.from<Key>(left);
        const [a, b] = [new Set(left.map(identityOf)), new Set(right.map(identityOf))];
        const repeated = new Set([...right, ...copyOf(right.filter(one => set.has(one)))]);
        for (const other of [SharedSet.from(right), new Set(distinct(right)), repeated] as ReadonlySet<Key>[]) {
          for (const name of ["union", "intersection", "difference", "symmetricDifference"] as const) {
            const result = [...set[name](other)].map(identityOf);
            expect(new Set(result)).toEqual(a[name](b));
            if (other !== repeated) expect(result).toEqual([...a[name](b)]);
          }
          for (const name of ["isSubsetOf", "isSupersetOf", "isDisjointFrom"] as const)
            expect(set[name](other)).toBe(a[name](b));
        }
      }),
      runs,
    );
  });

  test("are copied in and out, and may be long", () => {
    const long = Array.from({ length: 5000 }, (_, i) => (i % 2 === 0 ? i : `é${i}`));
    const given = [...long];
    const map = SharedMap.from([[given, 1]]);
    given.pop();
    map.keys().next().value!.pop();
    expect([[...map], map.get(long), map.has(given)]).toEqual([[[long, 1]], 1, false]);
  });

  test("can be used as steps of a getIn path into a nested map", () => {
    const sales = SharedMap.from([[["DE", 2024], { total: 7 }]]);
    const outer = copyOf(SharedMap.from({ shop: { sales } }));
    expect([2024, 2025].map(year => outer.getIn("shop", "sales", ["DE", year], "total"))).toEqual([7, undefined]);
  });

  test("hold nothing but strings, numbers and BigInts", () => {
    const set = SharedSet.from<Key>([["a"]], { sorted: true });
    for (const invalid of [[["a"]], ["a", null], [true], new Array(1), Uint8Array.of(1)] as never[]) {
      expect(set.has(invalid)).toBe(false);
      expect(() => SharedSet.from(["a", invalid])).toThrow(/key of entry 1 is .*or an array of those/);
      for (const method of ["range", "count", "withPrefix", "countWithPrefix", "floor", "ceiling"] as const)
        expect(() => set[method](invalid)).toThrow(InvalidArgumentError);
    }
  });

  test("appear in JSON, in console.log and in the paths of errors, and count in deep comparisons", () => {
    const map = SharedMap.from([[["DE", 1n], 7]]);
    expect([JSON.stringify(map), JSON.stringify(SharedSet.from(map.keys()))]).toEqual(['[[["DE",1],7]]', '[["DE",1]]']);
    expect(Bun.inspect(map)).toBe("SharedMap(1) {\n  [ 'DE', 1n ] => 7\n}");
    expect(map).not.toEqual(SharedMap.from([[["DE", 1], 7]]) as never);
    expect(() => SharedMap.from([[["DE", 1], { a: new WeakMap() }]])).toThrow('$.get(["DE", 1]).a');
  });

  test("are the only keys that need format version 2", () => {
    const collections = [SharedMap.from([["a", ["b"]]]), SharedSet.from(["a"]), SharedSet.from(["a", []])];
    expect(collections.map(one => layoutOf(one).version)).toEqual([1, 1, 2]);
  });
});

describe("ordered queries", () => {
  test("select, count and page as a sorted array does", async () => {
    const bound = fc.option(key, { nil: undefined });
    const prefix: fc.Arbitrary<string | readonly ScalarKey[]> = fc.oneof(array, fc.constantFrom("", "a"));
    await fc.assert(
      fc.property(keys, bound, bound, prefix, options, (all, from, to, prefix, options) => {
        const model = distinct(all).sort(order);
        const set = copyOf(SharedSet.from(all, { sorted: true }));
        const map = copyOf(
          SharedMap.from(
            model.map(one => [one, [one]]),
            { sorted: true },
          ),
        );
        const entriesOf = (found: Key[]) => found.map((one): [Key, Key[]] => [one, [one]]);
        const alike = (bound: Key) => model.filter(one => kindOf(one) === kindOf(bound));
        const between = model
          .filter(one => from === undefined || from === -Infinity || (alike(from).length > 0 && order(one, from) >= 0))
          .filter(one => to === undefined || (alike(to).length > 0 && order(one, to) < 0));
        const prefixed = alike(prefix).filter(one => order((one as string).slice(0, prefix.length), prefix) === 0);
        expect([...set.range(from, to, options)]).toEqual(page(between, options));
        expect([...map.range(from, to, options)]).toEqual(entriesOf(page(between, options)));
        expect([...set.withPrefix(prefix, options)]).toEqual(page(prefixed, options));
        expect([...map.withPrefix(prefix, options)]).toEqual(entriesOf(page(prefixed, options)));
        for (const one of [set, map])
          expect([one.count(from, to), one.countWithPrefix(prefix)]).toEqual([between.length, prefixed.length]);
        expect(set.floor(prefix)).toEqual(alike(prefix).findLast(one => order(one, prefix) <= 0));
        expect(map.ceiling(prefix)?.[0]).toEqual(alike(prefix).find(one => order(one, prefix) >= 0));
      }),
      runs,
    );
  });

  test("don't visit the entries that they skip or count", () => {
    const entries = Array.from({ length: 10_000 }, (_, i) => [[i % 2, i], i] as const);
    const map = SharedMap.from(entries, { sorted: true });
    using opened = spyOn(Cursor.prototype, "openAt");
    expect([map.count([0, 100], [1]), map.countWithPrefix([1])]).toEqual([4950, 5000]);
    expect([...map.withPrefix([1], { reverse: true, offset: 4000, limit: 1 })]).toEqual([[[1, 1999], 1999]]);
    expect(opened.mock.calls.length).toBeWithin(1, 100);
  });

  test("refuse invalid options and unsorted collections", () => {
    const set = SharedSet.from([1, 2], { sorted: true });
    for (const invalid of [{ limit: -1 }, { limit: "1" }, { offset: 0.5 }, { offset: Number.NaN }, { reverse: "no" }])
      expect(() => set.range(1, 2, invalid as never)).toThrow(`${Object.keys(invalid)} is`);
    expect(() => SharedSet.from([1]).count()).toThrow("count() needs a sorted SharedSet");
    expect(() => SharedMap.from({}).countWithPrefix("")).toThrow("countWithPrefix() needs a sorted SharedMap");
  });

  test("ignore the index and array arguments that array methods pass to a callback", () => {
    const set = SharedSet.from(["a", "b"], { sorted: true });
    expect(["a", "b"].map(set.withPrefix as never, set).flatMap(found => [...(found as string[])])).toEqual(["a", "b"]);
    expect(() => set.withPrefix("a", 10 as never)).toThrow("The options are 10.");
  });
});

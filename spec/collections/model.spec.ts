// Each collection is compared with the built-in class that it stands in for.
import { describe, expect, test } from "bun:test";
import { type Key, SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { randomFrom } from "../support/random.ts";
import { copyOf, key, products } from "./support.ts";

const runs = { numRuns: scaled(200, 5000) };
const keys = fc.array(key, { maxLength: 40 });

/** The documented order, written independently of the implementation. */
function isBefore(a: Key, b: Key): boolean {
  if (typeof a === "string" || typeof b === "string") return typeof b === "string" && (typeof a !== "string" || a < b);
  return Number.isNaN(b) ? !Number.isNaN(a) : a < b;
}

function kindOf(key: Key): string {
  return typeof key === "string" ? "string" : Number.isNaN(key) ? "NaN" : "number";
}

function hasKind(all: Key[], bound: Key): boolean {
  return all.map(kindOf).includes(kindOf(bound));
}

function inOrder(all: Iterable<Key>): Key[] {
  return [...all].sort((a, b) => +isBefore(b, a) - +isBefore(a, b));
}

describe("SharedMap", () => {
  test("has the entries, order and lookups of a Map", async () => {
    await fc.assert(
      fc.property(fc.array(fc.tuple(key, fc.jsonValue()), { maxLength: 40 }), keys, (entries, others) => {
        const model = new Map(copyOf(entries));
        const map = copyOf(SharedMap.from(entries));
        expect(map.size).toBe(model.size);
        expect([[...map], [...map.keys()], [...map.values()]]).toEqual([
          [...model],
          [...model.keys()],
          [...model.values()],
        ]);
        for (const one of [...model.keys(), ...others, -0]) {
          expect([map.has(one), map.get(one)]).toEqual([model.has(one), model.get(one)]);
        }
      }),
      runs,
    );
  });

  test("answers range queries as a sorted array does", async () => {
    await fc.assert(
      fc.property(keys, key, key, (all, from, to) => {
        const model = new Map(all.map((one, i) => [one, i]));
        const entries = inOrder(model.keys()).map((one): [Key, number] => [one, model.get(one)!]);
        const map = copyOf(
          SharedMap.from(
            all.map((one, i) => [one, i] as const),
            { sorted: true },
          ),
        );
        const atLeast = entries.filter(([one]) => !isBefore(one, from));
        expect([...map]).toEqual(entries);
        const [hasFrom, hasTo] = [from === -Infinity || hasKind(all, from), hasKind(all, to)];
        expect([...map.range(from, to)]).toEqual(atLeast.filter(([one]) => hasFrom && hasTo && isBefore(one, to)));
        expect([...map.range(from)]).toEqual(hasFrom ? atLeast : []);
        expect([...map.range(undefined, to)]).toEqual(entries.filter(([one]) => hasTo && isBefore(one, to)));
        const alike = entries.filter(([one]) => kindOf(one) === kindOf(from));
        expect(map.ceiling(from)).toEqual(alike.find(([one]) => !isBefore(one, from)));
        expect(map.floor(from)).toEqual(alike.findLast(([one]) => !isBefore(from, one)));
        const prefix = String(from).slice(0, 2);
        expect([...map.withPrefix(prefix)]).toEqual(
          entries.filter(([one]) => typeof one === "string" && one.startsWith(prefix)),
        );
        for (const [one, value] of entries) expect(map.get(one)).toBe(value);
      }),
      runs,
    );
  });

  test("sorts and deduplicates more keys than fit into one run or chunk", () => {
    const random = randomFrom(1);
    const entries = Array.from({ length: 150_000 }, (_, i) => [`key-${random(200_000)}`, i] as const);
    const model = new Map(entries);
    expect(Bun.deepEquals([...SharedMap.from(entries)], [...model])).toBe(true);
    const sorted = SharedMap.from(entries, { sorted: true });
    expect(Bun.deepEquals([...sorted.keys()], [...model.keys()].sort())).toBe(true);
    expect(model.entries().every(([one, value]) => sorted.get(one) === value)).toBe(true);
  });

  test("is built from a plain object, with any property names", () => {
    const object = JSON.parse('{ "b": 1, "__proto__": 2, "7": 3 }');
    expect([...SharedMap.from(object)]).toEqual(Object.entries(object));
    expect([...SharedMap.from(Object.assign(Object.create(null), { a: 1 }))]).toEqual([["a", 1]]);
  });

  test("has no entry for other kinds of key", () => {
    const map = SharedMap.from({ undefined: 1, null: 2, true: 3 }) as ReadonlyMap<unknown, number>;
    for (const other of [undefined, null, true, {}, Symbol()])
      expect([map.has(other), map.get(other)]).toEqual([false, undefined]);
  });

  test("can be read while it is being iterated", () => {
    const map = SharedMap.from(products(100));
    const seen: unknown[] = [];
    map.forEach(function (this: unknown, value, sku, self) {
      expect([this, self.get("sku-3")?.sku]).toEqual(["that", "sku-3"]);
      seen.push([sku, value]);
    }, "that");
    expect(seen).toEqual([...products(100)]);
  });
});

describe("SharedSet", () => {
  test("has the members, order and operations of a Set", async () => {
    const operations = ["union", "intersection", "difference", "symmetricDifference"] as const;
    const predicates = ["isSubsetOf", "isSupersetOf", "isDisjointFrom"] as const;
    await fc.assert(
      fc.property(keys, keys, fc.nat(5), (members, others, shared) => {
        const model = new Set(members);
        const set = copyOf(SharedSet.from(members));
        expect([set.size, [...set], [...set.keys()], [...set.entries()]]).toEqual([
          model.size,
          [...model],
          [...model],
          [...model.entries()],
        ]);
        for (const one of [...members, ...others]) expect(set.has(one)).toBe(model.has(one));
        for (const list of [others, members.slice(0, shared), [...others, ...members]]) {
          const other = new Set(list);
          for (const name of operations) expect([...set[name](other)]).toEqual([...model[name](other)]);
          for (const name of predicates) {
            expect(set[name](SharedSet.from(list))).toBe(model[name](other));
            expect(other[name](set)).toBe(other[name](model));
          }
        }
      }),
      runs,
    );
    for (const name of [...operations, ...predicates])
      expect(() => SharedSet.from([1])[name]([1] as never)).toThrow(TypeError);
  });

  test("answers range queries as a sorted array does", async () => {
    await fc.assert(
      fc.property(keys, key, key, (members, from, to) => {
        const model = inOrder(new Set(members));
        const set = copyOf(SharedSet.from(members, { sorted: true }));
        expect([set.sorted, [...set]]).toEqual([true, model]);
        const hasKinds = (from === -Infinity || hasKind(members, from)) && hasKind(members, to);
        const between = model.filter(one => !isBefore(one, from) && isBefore(one, to));
        expect([...set.range(from, to)]).toEqual(hasKinds ? between : []);
        const alike = model.filter(one => kindOf(one) === kindOf(from));
        expect(set.ceiling(from)).toBe(alike.find(one => !isBefore(one, from)));
        expect(set.floor(from)).toBe(alike.findLast(one => !isBefore(from, one)));
        expect([...set.withPrefix("a")]).toEqual(model.filter(one => typeof one === "string" && one.startsWith("a")));
      }),
      runs,
    );
  });
});

test("a range bound of a different type than the keys matches nothing", () => {
  const numbers = SharedSet.from<Key>([10, 20], { sorted: true });
  for (const bound of ["15", Number.NaN]) {
    expect([numbers.floor(bound), ...numbers.range(0, bound)]).toEqual([undefined]);
  }
  const strings = SharedSet.from<Key>(["10", "20"], { sorted: true });
  expect([strings.ceiling(15), ...strings.range(15)]).toEqual([undefined]);
  expect([...strings.range(-Infinity, "2")]).toEqual(["10"]);
  expect([numbers.floor(15n), numbers.ceiling(15n), ...numbers.range(15n)]).toEqual([10, 20, 20]);
});

describe("SharedList", () => {
  test("converts elements as Array.from and Array.fromAsync do", async () => {
    function label(this: string, element: number, index: number) {
      return `${this}${element}${index}`;
    }
    expect(SharedList.from([5, 6], label, "x").slice()).toEqual(["x50", "x61"]);
    const streamed = await SharedList.fromAsync([Promise.resolve(5), 6], async (element, index) => element + index);
    expect(streamed.slice()).toEqual([5, 7]);
    expect([[1], [2]].map(SharedList.from).map(list => list.at(0))).toEqual([1, 2]);
  });

  test("has the elements, indexes and slices of an array", async () => {
    const index = fc.oneof(fc.integer({ min: -25, max: 25 }), fc.double(), fc.constant(undefined));
    await fc.assert(
      fc.property(fc.array(fc.jsonValue(), { maxLength: 20 }), index, index, (elements, a, b) => {
        const model = copyOf(elements);
        const list = copyOf(SharedList.from(elements));
        expect([list.length, [...list]]).toEqual([model.length, model]);
        expect(JSON.stringify(list)).toBe(JSON.stringify(model));
        expect(list.at(a!)).toEqual(model.at(a!));
        expect(list.slice(a, b)).toEqual(model.slice(a, b));
      }),
      runs,
    );
  });

  test("iterates over a column, with undefined where the field is missing", () => {
    const list = SharedList.from([{ price: { net: 1 } }, {}, null, { price: { net: 2 } }]);
    expect([...list.column("price", "net")]).toEqual([1, undefined, undefined, 2]);
    expect([list.getIn(-1, "price", "net"), list.getIn(4, "price")]).toEqual([2, undefined]);
  });
});

test("fromAsync builds the same collections from streams", async () => {
  async function* stream<T>(values: Iterable<T>) {
    yield* values;
  }
  expect([...(await SharedMap.fromAsync(stream(products(200))))]).toEqual([...products(200)]);
  expect([...(await SharedSet.fromAsync(stream([3, 1, 3]), { sorted: true }))]).toEqual([1, 3]);
  expect([...(await SharedList.fromAsync(new Response("a").body!))]).toEqual([Uint8Array.of(97)]);
});

test("console.log shows the size and the first entries", () => {
  expect(Bun.inspect(SharedMap.from({ a: { b: 1 } }))).toBe("SharedMap(1) {\n  'a' => { b: 1 }\n}");
  expect(Bun.inspect(SharedSet.from([]))).toBe("SharedSet(0) {}");
  expect(Bun.inspect(SharedList.from(Array(1000).keys()))).toEndWith("  19,\n  ... 980 more\n}");
});

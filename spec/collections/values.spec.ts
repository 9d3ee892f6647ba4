// A value comes back from a collection as it does from the codec, whole or along a path.
import { ptr } from "bun:ffi";
import { describe, expect, spyOn, test } from "bun:test";
import {
  Decoder,
  decode,
  deregisterSerializer,
  encode,
  OpaqueValue,
  register,
  registerSerializer,
  unregister,
} from "../../src/codec/index.ts";
import { SharedList, SharedMap, SharedSet, type Step } from "../../src/collections/index.ts";
import { NestedCache } from "../../src/collections/read/nested-cache.ts";
import { DecodeError, EncodeError, InvalidArgumentError } from "../../src/index.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { graph } from "../codec/arbitraries.ts";
import { expectSame } from "../codec/same.ts";
import { Money, Point } from "../codec/sample-classes.ts";
import { samples } from "../codec/samples.ts";
import { anything, plain } from "../codec/values.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { runText, well } from "../support/program.ts";
import { copyOf, inlineShapesOf, layoutOf, product, products } from "./support.ts";

cleanUpAfterEach();

const runs = { numRuns: scaled(100, 5000) };

/** Stores a value several times, because shapes and frequent strings are only used for repeats. */
function expectRoundTrip(value: unknown, copies = 3): void {
  const expected = copyOf(value);
  for (const read of copyOf(SharedList.from(Array(copies).fill(value)))) expectSame(read, expected);
}

function* partsOf(value: unknown, path: Step[] = []): Generator<[Step[], unknown]> {
  yield [path, value];
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return;
  for (const [name, part] of Object.entries(value))
    yield* partsOf(part, [...path, Array.isArray(value) ? +name : name]);
}

describe("whole values", () => {
  test("every sample of the codec survives, alone and as a field", () => {
    for (const { make } of samples) {
      expectRoundTrip(make());
      expectRoundTrip({ before: 1, field: make(), after: [make()] });
    }
  });

  test("any value survives, also when it is read by generated code", async () => {
    await fc.assert(
      fc.property(anything, value => expectRoundTrip(value)),
      runs,
    );
    await fc.assert(
      fc.property(plain, value => expectRoundTrip(value, 70)),
      { numRuns: scaled(40, 1000) },
    );
  });

  test("arbitrary field values round-trip through inlined code", async () => {
    inlineShapesOf({ first: 0, second: 0, third: 0 });
    const field = fc.oneof(
      plain,
      fc.string({ maxLength: 200, size: "max" }),
      fc.integer({ min: -40_000, max: 40_000 }),
    );
    await fc.assert(
      fc.property(field, field, field, (first, second, third) => expectRoundTrip({ first, second, third }, 55)),
      { numRuns: scaled(30, 1000) },
    );
  });

  test("any graph survives", async () => {
    await fc.assert(
      fc.property(graph, recipe => expectRoundTrip(recipe.build(), 2)),
      runs,
    );
  });

  test("objects that fields share stay shared", () => {
    const shared = { n: 1 };
    const { buffer } = new Uint8Array(64);
    const url = new URL("https://example.com/?a=1");
    expectRoundTrip({ a: shared, b: new Map([[1, shared]]) });
    expectRoundTrip({ a: new Set([shared]), b: new Point(shared, 1) });
    expectRoundTrip({ a: new Uint8Array(buffer), b: new Uint8Array(buffer) });
    expectRoundTrip({
      a: new Set(Array.from({ length: 100 }, (_, n) => ({ n, m: n })).concat(shared as never)),
      b: shared,
    });
    const linked = SharedList.from([{ url, query: url.searchParams }]).at(0)!;
    expect(linked.query).toBe(linked.url.searchParams);
  });

  test("entries share nothing, and every read returns a new value", () => {
    const shared = { n: 1 };
    const list = SharedList.from([shared, shared]);
    shared.n = 2;
    list.at(0)!.n = 3;
    expect([...list]).toEqual([{ n: 1 }, { n: 1 }]);
  });

  test("sizes at the limits of each form survive", () => {
    for (const length of [0, 1, 12, 13, 15, 16, 17, 32, 33, 63, 64, 127, 128, 255, 256, 1025, 16_384, 70_000]) {
      for (const unit of ["a", "é", "😀", "\ud800"]) expectRoundTrip(unit.repeat(length), length > 256 ? 1 : 70);
      const array = Array.from({ length }, (_, i) => i * 3);
      const object = Object.fromEntries(array.slice(0, 2000).map(n => [`name ${n}`, n]));
      const list = SharedList.from([array, object, object]);
      expect(Bun.deepEquals([...list], [array, object, object], true)).toBe(true);
      expect(array.every((n, i) => list.getIn(0, i) === n)).toBe(true);
      expect(Object.entries(object).every(([name, n]) => list.getIn(2, name) === n)).toBe(true);
    }
  });

  test("nesting is unlimited", () => {
    let value: unknown = "core";
    for (let i = 0; i < 20_000; i++) value = i % 2 ? [value] : { value };
    expectRoundTrip(value, 1);
  });

  test("more shapes and frequent strings than the tables hold survive", () => {
    const values = Array.from({ length: 80_000 }, (_, i) => ({ [`name ${i >> 4}`]: `text ${i >> 2}` }));
    const list = SharedList.from(values);
    expect(layoutOf(list).shapes![0].length).toBe(4096);
    expect(Bun.deepEquals([...list], values)).toBe(true);
  });

  test("a serializer for Date applies", () => {
    registerSerializer(Date, { name: "spec.Day", serialize: () => 0, deserialize: () => new Date(7) });
    try {
      expect(SharedList.from([{ at: new Date(1) }]).getIn(0, "at")).toEqual(new Date(7));
    } finally {
      deregisterSerializer(Date);
    }
  });

  test("strings stay intact when a deserializer reads from another chunk", () => {
    class Peek {}
    const deserialize = () => [list.at(0), list.at(3), list.getIn(2, 2)];
    registerSerializer(Peek, { name: "spec.Peek", serialize: () => 0, deserialize });
    const texts = (name: string) => [1, 2, 3, 4].map(n => `${name} ${n}`);
    const list = SharedList.from<unknown>([
      texts("a"),
      "x".repeat(2 ** 20),
      ["b 1", new Peek(), "b 2", "b 3"],
      texts("c"),
    ]);
    for (const _ of [1, 2]) expect(list.at(2)).toEqual(["b 1", [texts("a"), texts("c"), "b 2"], "b 2", "b 3"]);
    deregisterSerializer(Peek);
  });

  test("a deserializer may read the collection that it is part of", () => {
    class Link {
      sku = "sku-2";
    }
    registerSerializer(Link, {
      name: "spec.Link",
      serialize: link => link.sku,
      deserialize: sku => map.get(sku) as Link,
    });
    const map: SharedMap = SharedMap.from<string, unknown>([...products(3), ["link", [new Link(), "after"]]]);
    expect(map.get("link")).toEqual([product(2), "after"]);
    deregisterSerializer(Link);
  });
});

describe("paths", () => {
  test("getIn reaches every part", async () => {
    await fc.assert(
      fc.property(anything, value => {
        const list = SharedList.from<unknown>([value, value]);
        for (const [path, part] of partsOf(copyOf(value))) {
          for (const index of [0, 1]) expectSame(list.getIn(index, ...path), part);
          expect(list.getIn(1, ...path, "no such name")).toBeUndefined();
        }
      }),
      runs,
    );
  });

  test("steps mean the same in every stored form", () => {
    const value = () => ({
      list: [7],
      3: "three",
      text: "abc",
      map: new Map([[1n, { a: 1 }]]),
      url: new URL("a://host"),
    });
    const list = SharedList.from<unknown>([value(), value(), Object.freeze(value())]);
    const column = (...path: Step[]) => new Set(list.column(...path));
    expect([
      column("list", "0"),
      column("list", "length"),
      column(3),
      column("map", 1n, "a"),
      column("url", "host"),
    ]).toEqual([7, 1, "three", 1, "host"].map(part => new Set([part])));
    const missing = [
      ["constructor"],
      ["__proto__"],
      ["list", "map"],
      ["list", -1],
      ["list", ""],
      ["list", 0.5],
      ["list", null as never],
      ["text", 0],
    ];
    for (const path of missing) expect(column(...path)).toEqual(new Set([undefined]));
  });

  test("getIn and column decode no other field", () => {
    class Secret {}
    register("spec.Secret", Secret);
    const list = SharedList.from([{ secret: new Secret(), again: new Secret(), money: new Money(5), id: 1 }]);
    unregister("spec.Secret");
    expect([[...list.column("id")], list.getIn(0, "money", "value")]).toEqual([[1], 5]);
    expect(() => list.at(0)).toThrow(DecodeError);
    expect(() => SharedMap.from({ list }).getIn("list", 0)).toThrow(/"spec.Secret".* at \$\.get\("list"\)\[0\]/);
    expect((decode(encode(list), { unknown: "keep" }) as typeof list).getIn(0, "secret")).toBeInstanceOf(OpaqueValue);
    expect((decode(encode(list), { resolve: () => Secret }) as typeof list).getIn(0, "secret")).toBeInstanceOf(Secret);
  });

  test("paths continue into nested collections", () => {
    const inner = { map: SharedMap.from(products(2000)), list: SharedList.from([[1, 2]]), set: SharedSet.from([4]) };
    const map = copyOf(SharedMap.from({ inner }));
    expect(map.getIn("inner", "map", "sku-8", "price", "net")).toBe(2);
    expect([map.getIn("inner", "list", 0, 1), map.getIn("inner", "list", "length")]).toEqual([2, 1]);
    expect([map.getIn("inner", "list", 1), map.getIn("inner", "map", "none")]).toEqual([undefined, undefined]);
    expect(map.get("inner")!.set.has(4)).toBe(true);
  });

  test("a nested collection is opened once for all paths through it, and never handed out twice", () => {
    const opened = spyOn(Decoder.prototype, "decode");
    const inner = (i: number) => SharedMap.from({ list: SharedList.from([{ id: i }]) });
    const outer = SharedList.from(Array.from({ length: 100 }, (_, i) => ({ inner: inner(i) })));
    for (const _ of [1, 2, 3]) expect([...outer.column("inner", "list", 0, "id")]).toEqual([...Array(100).keys()]);
    const { length } = opened.mock.calls;
    opened.mockRestore();
    expect(length).toBe(200);
    expect(outer.getIn(0, "inner", "list")).not.toBe(outer.getIn(0, "inner", "list"));
  });

  test("the cache of nested collections is bounded, and still admits new ones", () => {
    const cache = new NestedCache();
    const chunk = new Uint8Array(1);
    const positions = [...Array(1000).keys()];
    for (const position of positions) cache.add(chunk, position, 2 ** 20, { position });
    const cached = positions.filter(position => cache.get(chunk, position) !== undefined);
    expect([cached.length, cached.at(-1)! > 980]).toEqual([31, true]);
    expect(cache.get(new Uint8Array(1), cached[0]!)).toBeUndefined();
  });

  test("paths are typed", () => {
    const map = SharedMap.from(products(2));
    const net: number | undefined = map.getIn("sku-1", "price", "net");
    const nets: number[] = [...SharedList.from(map.values()).column("price", "net")];
    // @ts-expect-error: the key may be missing
    const certain: number = map.getIn("sku-1", "price", "net");
    // @ts-expect-error: there is no such field
    const gross = map.getIn("sku-1", "price", "gross");
    expect([net, nets, certain, gross]).toEqual([0.25, [0, 0.25], 0.25, undefined]);
  });

  test("the types of paths follow tuples and index signatures, and leave out methods", () => {
    const list = SharedList.from<{ pair: [number, string]; byId: Record<string, number>; at: Date }>([
      { pair: [1, "a"], byId: { 7: 8 }, at: new Date(0) },
    ]);
    const certain: number[] = [...list.column("pair", 0), ...list.column("pair", "length")];
    const indexed: number | undefined = list.getIn(0, "byId", 7);
    // @ts-expect-error: the property may be missing
    const missing: number[] = [...list.column("byId", "9")];
    // @ts-expect-error: a method is not data
    const method = list.getIn(0, "at", "getTime");
    expect<unknown>([certain, indexed, missing, method]).toEqual([[1, 2], 8, [undefined], undefined]);
  });
});

test("key types are inferred as for a Map or Set", async () => {
  interface Prices {
    apple: number;
  }
  const prices: Prices = { apple: 3 };
  const price: number | undefined = SharedMap.from(prices).get("pear");
  const floor: [bigint, string] | undefined = SharedMap.from([[1n, "a"]], { sorted: true }).floor(5n);
  const streamed = await SharedSet.fromAsync([Promise.resolve("a"), "b"]);
  const declared: SharedSet<"a" | "b"> = SharedSet.from(["a"]);
  expect([price, floor, SharedSet.from([2, 3]).has(4), streamed.has("c")]).toEqual([
    undefined,
    [1n, "a"],
    false,
    false,
  ]);
  // @ts-expect-error: a declared union stays narrow
  expect(SharedSet.from(declared).has("c")).toBe(false);
  // @ts-expect-error: an object is not a key
  expect(() => SharedSet.from([{}])).toThrow(InvalidArgumentError);
  // @ts-expect-error: these are not pairs
  expect(() => SharedMap.from([prices])).toThrow(InvalidArgumentError);
});

test("an iterator continues after a loop has left it, as that of a Map does", () => {
  const [map, set, list] = [SharedMap.from({ a: 1, b: 2 }), SharedSet.from([1, 2]), SharedList.from([1, 2])];
  for (const iterator of [map.entries(), map.keys(), map.values(), set.entries(), set.values(), list.values()]) {
    for (const _ of iterator) break;
    expect([...iterator]).toHaveLength(1);
  }
});

describe("large buffers", () => {
  const large = (fill: number) => new Float64Array(5000).fill(fill);

  test("each read of an entry has its own typed arrays, Tensors and ArrayBuffers", () => {
    const store = freshStore();
    const view = large(3);
    const list = store.getSync(
      store.put(SharedList.from([{ a: large(1), b: new Tensor(large(2), [50, 100]), view, whole: large(4).buffer }])),
    );
    const [first, second] = [list.at(0)!, list.at(0)!];
    expect([first.a, first.b.get(1, 1), first.whole]).toEqual([large(1), 2, large(4).buffer]);
    expect([ptr(first.a) === ptr(second.a), first.a.buffer === second.b.data.buffer]).toEqual([false, false]);
    expect(first.whole).not.toBe(second.whole);
    expectRoundTrip({ view, buffer: view.buffer });
  });

  test("a replaced entry leaves no bytes behind", () => {
    const map = SharedMap.from(
      Array.from({ length: 500 }, (_, i) => [i % 2, { text: `entry ${i}`, rows: large(i) }] as const),
    );
    expect([...map.values()]).toEqual([498, 499].map(i => ({ text: `entry ${i}`, rows: large(i) })));
    expect(map.byteLength).toBeLessThan(3 * large(0).byteLength);
    expect(Buffer.from(encode(map)).includes("entry 497")).toBe(false);
  });
});

describe("bad input", () => {
  test("an unsupported value is reported with its key and path", () => {
    expect(() => SharedMap.from({ a: { b: [new Map([["c", () => 1]])] } })).toThrow(
      /^\$\.get\("a"\)\.b\[0\]\.get\("c"\): /,
    );
    expect(() => SharedList.from([1, { later: Promise.resolve() }])).toThrow(/^\$\[1\]\.later: /);
    expect(() => SharedList.from([Symbol()])).toThrow(EncodeError);
  });

  test("a wrong source, key, option or call says what to do", () => {
    const cases: [() => unknown, RegExp][] = [
      [() => SharedMap.from(5 as never), /from 5.*iterable/],
      [() => SharedMap.from(Promise.resolve([]) as never), /Promise.*iterable/],
      [() => SharedList.from((async function* () {})() as never), /fromAsync/],
      [() => SharedMap.from([["a", 1], "b"] as never), /Entry 1 is "b".*pairs/],
      [() => SharedMap.from([{ sku: "a" }] as never), /key of entry 0 is undefined/],
      [() => SharedSet.from([1, {}] as never), /key of entry 1.*string, number or BigInt/],
      [() => SharedSet.from([], { sorted: "yes" as never }), /sorted is "yes"/],
      [() => SharedSet.from([1], String as never), /not a function.*\.map\(convert\)/],
      [() => SharedMap.from({ a: 1 }).range(), /range\(\) needs a sorted SharedMap.*sorted: true/],
      [() => SharedSet.from([1], { sorted: true }).floor(null as never), /floor\(\) was given null/],
      [() => Reflect.construct(SharedMap, [[["a", 1]]]), /SharedMap\.from/],
    ];
    for (const [call, message] of cases) {
      expect(call).toThrow(InvalidArgumentError);
      expect(call).toThrow(message);
    }
  });

  test("a failing build closes its stream, and a failing stream fails the build", async () => {
    let isClosed = false;
    async function* stream(last: () => unknown) {
      try {
        yield last();
      } finally {
        isClosed = true;
      }
    }
    await expect(SharedList.fromAsync(stream(() => new WeakMap()))).rejects.toThrow(EncodeError);
    expect(isClosed).toBe(true);
    await expect(SharedList.fromAsync(stream(() => JSON.parse("{")))).rejects.toThrow(SyntaxError);
  });
});

test("collections work without code generation, and with a frozen Object.prototype", async () => {
  const ended = await runText(`
    import { SharedList } from "plasmid-store/collections";
    globalThis.Function = new Proxy(Function, { construct() { throw new EvalError("disabled"); } });
    const records = Array.from({ length: 200 }, (_, i) => ({ toString: i, nested: { a: [i] } }));
    const list = SharedList.from(records);
    Object.freeze(Object.prototype);
    console.log(JSON.stringify([...list]) === JSON.stringify(records), list.getIn(199, "nested", "a", 0));`);
  expect(ended).toEqual({ ...well, stdout: "true 199\n" });
});

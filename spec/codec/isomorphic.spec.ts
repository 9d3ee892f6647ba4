import { describe, expect, test } from "bun:test";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { graph } from "./arbitraries.ts";
import { difference } from "./isomorphic.ts";
import { holed } from "./values.ts";

const shared = { x: 1 };
const ring = (length: number) => {
  const first: { next?: object } = {};
  let at = first;
  for (let i = 1; i < length; i++) at = at.next = {};
  at.next = first;
  return first;
};
const flagged = (flags: PropertyDescriptor) => Object.defineProperty({}, "k", { value: 1, ...flags });
const all = { enumerable: true, configurable: true, writable: true };
const pair = (from: number, to: number) => {
  const buffer = new ArrayBuffer(64);
  return [new Uint8Array(buffer, from, 4), new Uint8Array(buffer, to, 4)];
};
const resizable = (max: number) => new ArrayBuffer(8, { maxByteLength: max });
const tagged = (lastIndex: number) => Object.assign(/a/g, { lastIndex });
class One {
  x = 1;
}
const Other = { One: class One extends Object {} }.One;

/** Pairs with one difference each, which deep equality often misses, and a part of the expected report. */
const planted: readonly (readonly [name: string, left: unknown, right: unknown, said: string])[] = [
  ["0 from -0", [0], [-0], "$.0: -0, not 0"],
  ["a number from its string", { a: 1 }, { a: "1" }, '$.a: "1", not 1'],
  ["a number from a BigInt", 1, 1n, "$: 1n, not 1"],
  ["an undefined property from a missing one", { a: undefined }, {}, 'property 0 is missing, not "a"'],
  ["undefined from a hole", [undefined], holed(1, {}), "property 0"],
  ["null from undefined", [null], [undefined], "$.0: undefined, not null"],
  ["objects with different orders of properties", { a: 1, b: 2 }, { b: 2, a: 1 }, 'property 0 is "b", not "a"'],
  ["one shared object from two equal ones", [shared, shared], [{ x: 1 }, { x: 1 }], "$.1: is two objects, not one"],
  ["two equal objects from one shared one", [{ x: 1 }, { x: 1 }], [shared, shared], "$.1: is one object, not two"],
  ["cycles of different lengths", ring(2), ring(3), "is two objects, not one"],
  ["a cycle from its unrolled form", ring(1), { next: ring(1) }, "$.next: is two objects, not one"],
  ["a repeated object from a new one", [shared, {}, shared], [shared, {}, {}], "$.2: "],
  ["arrays of different lengths", [1], [1, 2], 'property 1 is "1", not "length"'],
  ["arrays with different numbers of holes", new Array(2), new Array(3), "$.length: 3, not 2"],
  ["objects with different prototypes", {}, Object.create(null), "another prototype"],
  ["objects of two classes with one name", new One(), Object.assign(new Other(), { x: 1 }), "another prototype"],
  ["an array from an object with its prototype", [], Object.create(Array.prototype), "array"],
  ["enumerable from hidden properties", flagged(all), flagged({ ...all, enumerable: false }), "being enumerable"],
  ["an accessor from a value", { get a() { return 1; } }, { a: 1 }, "$.a: 1, not undefined"], // biome-ignore format: a pair is a line
  ["different symbol keys", { [Symbol.for("a")]: 1 }, { [Symbol.for("b")]: 1 }, "Symbol(b), not Symbol(a)"],
  ["different values under a symbol key", { [Symbol.for("a")]: 1 }, { [Symbol.for("a")]: 2 }, "$[Symbol(a)]: 2, not 1"],
  ["arrays with different properties", Object.assign([1], { a: 1 }), [1], '"a"'],
  ["Maps with different properties", Object.assign(new Map(), { a: 1 }), new Map(), '"a"'],
  ["views with different properties", Object.assign(new Uint8Array(2), { a: 1 }), new Uint8Array(2), '"a"'],
  ["Maps with different values", new Map([[1, 2]]), new Map([[1, 3]]), "$.values()[0]: 3, not 2"],
  ["Maps with different keys", new Map([[{ a: 1 }, 2]]), new Map([[{ a: 2 }, 2]]), "$.keys()[0].a: 2, not 1"],
  ["Maps with different orders of entries", new Map([[1, 0], [2, 0]]), new Map([[2, 0], [1, 0]]), "$.keys()[0]"], // biome-ignore format: a pair is a line
  ["Sets with different orders of members", new Set([1, 2]), new Set([2, 1]), "$.values()[0]: 2, not 1"],
  ["Sets of different sizes", new Set([1]), new Set([1, 2]), "2 members, not 1"],
  ["a Map from an object with its prototype", new Map(), Object.create(Map.prototype), "but is none"],
  ["different Dates", new Date(1), new Date(2), "its time is 2, not 1"],
  ["a valid Date from an invalid one", new Date(1), new Date(Number.NaN), "its time is NaN"],
  ["RegExps with different flags", /a/g, /a/i, "its pattern"],
  ["RegExps with different values of lastIndex", tagged(0), tagged(1), "$.lastIndex: 1, not 0"],
  ["different boxed numbers", Object(1), Object(2), "its value is 2, not 1"],
  ["a boxed 0 from a boxed -0", Object(0), Object(-0), "its value"],
  ["different URLs", new URL("a:b"), new URL("a:c"), "its address"],
  ["different URLSearchParams", new URLSearchParams("a=1"), new URLSearchParams("a=2"), "its parameters"],
  ["different Headers", new Headers({ a: "1" }), new Headers({ a: "2" }), "its headers"],
  [
    "names of DOMExceptions",
    new DOMException("a", "AbortError"),
    new DOMException("a", "DataError"),
    "it is DataError",
  ],
  ["errors with different messages", new Error("a"), new Error("b"), '$.message: "b", not "a"'],
  ["errors of different classes", new TypeError("a"), new RangeError("a"), "another prototype"],
  ["an error with a cause from one without", new Error("a", { cause: 1 }), new Error("a"), '"cause"'],
  ["different AggregateErrors", new AggregateError([1], "a"), new AggregateError([2], "a"), "$.errors.0: 2, not 1"],
  ["error properties", Object.assign(new Error("a"), { code: 1 }), Object.assign(new Error("a"), { code: 2 }), "code"],
  ["different functions", () => 1, () => 2, "another function"],
  ["views with different bytes", new Uint8Array([1]), new Uint8Array([2]), "its bytes differ"],
  ["views of different types", new Uint8Array(1), new Int8Array(1), "another prototype"],
  ["0 from -0 in a Float64Array", new Float64Array([0]), new Float64Array([-0]), "its bytes differ"],
  ["a Buffer from a Uint8Array", Buffer.from([1]), new Uint8Array([1]), "another prototype"],
  ["one buffer from two", pair(0, 8), [new Uint8Array(4), new Uint8Array(4)], "its buffer is two objects, not one"],
  ["two buffers from one", [new Uint8Array(4), new Uint8Array(4)], pair(0, 8), "its buffer is one object, not two"],
  ["overlapping views from adjacent ones", pair(0, 2), pair(0, 4), "its distance from $.0"],
  ["a view from a number", [pair(8, 0)[0], 1].map((v, i) => (i ? pair(8, 0)[0]!.buffer : v)), [1, 2], "$.0"],
  ["a resizable buffer from one of fixed length", resizable(16), new ArrayBuffer(8), "can be resized"],
  ["resizable buffers with different maximum lengths", resizable(16), resizable(24), "another maximum"],
  [
    "a view that tracks its buffer's length from one of fixed length",
    new Uint8Array(resizable(16)),
    new Uint8Array(resizable(16), 0, 8),
    "tracks the length",
  ],
  [
    "shared from ordinary memory",
    new Uint8Array(new SharedArrayBuffer(2)),
    new Uint8Array(2),
    "another kind of buffer",
  ],
];

describe("the comparison of graphs", () => {
  for (const [name, left, right, said] of planted) {
    test(`distinguishes ${name}`, () => {
      expect(difference(left, right)).toContain(said);
      expect(difference(right, left)).not.toBeNull();
      expect(difference({ deep: [new Map([[0, left]])] }, { deep: [new Map([[0, right]])] })).not.toBeNull();
    });
  }

  test("reports a view at another offset in a buffer that the value contains", () => {
    const held = (at: number) => {
      const buffer = new ArrayBuffer(64);
      return [buffer, new Uint8Array(buffer, at, 4)];
    };
    expect(difference(held(0), held(0))).toBeNull();
    expect(difference(held(0), held(8))).toContain("its distance from $.0");
    expect(difference(held(0).reverse(), held(8).reverse())).toContain("its distance from $.0");
  });

  test("accepts views that moved together, because bytes outside of all views may be missing", () => {
    expect(difference(pair(8, 16), pair(16, 24))).toBeNull();
    expect(difference(new Uint8Array(new ArrayBuffer(9), 1), new Uint8Array(8))).toBeNull();
  });

  test("reports no difference between a value and itself, or between equal graphs", () => {
    for (const [, left, right] of planted) {
      expect(difference(left, left)).toBeNull();
      expect(difference(right, right)).toBeNull();
    }
    expect(difference(ring(5), ring(5))).toBeNull();
    expect(difference([shared, [shared]], structuredClone([shared, [shared]]))).toBeNull();
  });

  test("compares values that are 100,000 levels deep", () => {
    const deep = (end: unknown) => {
      let value = end;
      for (let i = 0; i < 100_000; i++) value = [value];
      return value;
    };
    expect(difference(deep(1), deep(1))).toBeNull();
    expect(difference(deep(1), deep(2))).toEndWith("2, not 1");
  });

  test("reports any single edge of a graph that leads to another node", async () => {
    await fc.assert(
      fc.property(graph, fc.nat(), fc.nat(), ({ build, edges, nodes, keeps }, which, to) => {
        expect(difference(build(), build())).toBeNull();
        const at = which % Math.max(edges.length, 1);
        const edge = edges[at];
        if (edge === undefined || !keeps(edge) || !isObject(build()[to % nodes])) return;
        const moved = build(edges.with(at, { from: edge.from, to }));
        expect(difference(build(), moved) === null).toBe(to % nodes === edge.to % nodes);
      }),
      { numRuns: scaled(100, 1000) },
    );
  });
});

const isObject = (value: unknown) => typeof value === "object" && value !== null;

// Rows that are not plain data share shapes, and read as they do from a message.
import { describe, expect, test } from "bun:test";
import { decode, encode, OpaqueValue, register, unregister } from "../../src/codec/index.ts";
import { SharedList, SharedMap, type Step } from "../../src/collections/index.ts";
import { follow } from "../../src/collections/path.ts";
import { DecodeError, EncodeError } from "../../src/index.ts";
import { expectSame } from "../codec/same.ts";
import { Point } from "../codec/sample-classes.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { copyOf, layoutOf, type Order, order, ROWS, row } from "./support.ts";

function* pathsOf(value: unknown, path: Step[] = []): Generator<Step[]> {
  yield path;
  if (typeof value !== "object" || value === null) return;
  for (const name of ["missing", "length", "constructor", "toString", "total"]) yield [...path, name];
  if (path.length < 4) for (const [name, part] of Object.entries(value)) yield* pathsOf(part, [...path, name]);
}

describe("compact rows", () => {
  const sizeOf = (create: (i: number) => unknown) =>
    SharedList.from({ [Symbol.iterator]: () => Array(1000).keys() }, create).byteLength / 1000;

  test.each(Object.entries(ROWS))("%s: take about as much space as plain ones", (_, create) => {
    expect(sizeOf(create)).toBeLessThan(sizeOf(order) + 5);
  });

  test.each(Object.entries(ROWS))("%s: decode as in a message, including in generated code", (_, create) => {
    const list = copyOf(SharedList.from(Array.from({ length: 70 }, (_, i) => create(i))));
    expect(layoutOf(list).version).toBe(2);
    for (const [i, read] of list.values().toArray().entries()) expectSame(read, copyOf(create(i)));
  });

  test("any row and each of its properties read the same as from a message", async () => {
    await fc.assert(
      fc.property(row, create => {
        const list = SharedList.from<unknown>([create(), create()]);
        const expected = copyOf(create());
        for (const path of pathsOf(expected)) {
          for (const read of list.column(...path)) expectSame(read, follow(expected, path, 0));
        }
      }),
      { numRuns: scaled(150, 3000) },
    );
  });

  test("a collection stays at format version 1 unless it or a nested one needs a version 2 encoding", () => {
    const cyclic = Object.freeze({ all: [] as unknown[] });
    cyclic.all.push(cyclic);
    const versionOf = (value: unknown) => layoutOf(SharedList.from([value, value])).version;
    expect([order(1), new Map(), Object.freeze({ a: 1 }), cyclic, SharedList.from([1])].map(versionOf)).toEqual([
      1, 1, 1, 1, 1,
    ]);
    expect(versionOf(new Map([[1, SharedList.from([Object.create(null)])]]))).toBe(2);
  });

  test("objects with the same names keep their own kinds", () => {
    const kinds = [{ x: 1, y: 2 }, new Point(1, 2), { __proto__: null, x: 1, y: 2 }];
    const values = [...kinds, ...kinds.map(kind => Object.freeze(copyOf(kind)))];
    for (const read of SharedList.from([values, values, values])) expectSame(read, values);
  });
});

describe("repeated objects", () => {
  test("are one object within a read, and new in each read", () => {
    const none: number[] = [];
    const list = SharedList.from([{ a: none, inner: { b: none, c: none } }]);
    const [whole, inner] = [list.at(0)!, list.getIn(0, "inner")!];
    expect([whole.a === whole.inner.c, inner.b === inner.c, whole.a === inner.b]).toEqual([true, true, false]);
  });

  test("round-trip with 255, 256 or 257 of them in one row", () => {
    for (const length of [255, 256, 257]) {
      const dates = Array.from({ length }, (_, i) => new Date(i));
      const value = [dates, dates.toReversed()];
      expectSame(SharedList.from([value]).at(0), value);
    }
  });

  test("don't make a row's other strings and names look frequent", () => {
    const at = new Date(0);
    const rows = Array.from({ length: 300 }, (_, i) => ({ [`n${i}`]: [`s${i}`, `s${i}`], at: [at, at] }));
    const { shapes, strings } = layoutOf(SharedList.from(rows));
    expect([shapes, strings![0].length]).toEqual([undefined, 1]);
  });
});

describe("class instances", () => {
  class Gone {
    id = 1;
  }
  function unregistered(): SharedList<unknown> {
    register("spec.Gone", Gone);
    const list = SharedList.from<unknown>([new Gone(), new Gone(), Object.freeze(new Gone())]);
    list.getIn(1, "id");
    unregister("spec.Gone");
    return list;
  }

  test("a path reads the getters of the class, and no setter or constructor runs", () => {
    const rows = [1, 2].map(i => ROWS["class instances"](i) as Order);
    expect([...SharedList.from(rows).column("total")]).toEqual(rows.map(one => one.total));
    class Guarded {
      set id(_: number) {
        throw new Error("the setter ran");
      }
    }
    const list = decode(encode(unregistered()), { resolve: () => Guarded }) as SharedList;
    expect(list.slice().map(one => [one instanceof Guarded, { ...(one as object) }])).toEqual(
      Array(3).fill([true, { id: 1 }]),
    );
  });

  test("an unknown class is an error, also for a path", () => {
    const list = unregistered();
    for (const read of [() => list.at(0), () => list.at(1), () => list.getIn(1, "id")]) {
      expect(read).toThrow(DecodeError);
      expect(read).toThrow(/"spec.Gone" is not registered.* at \$\[\d\]/);
    }
    expect(() => SharedMap.from({ a: Object.freeze({ b: new Gone() }) })).toThrow(EncodeError);
  });

  test("a native class can't replace the original class", () => {
    const list = decode(encode(unregistered()), { resolve: () => Map }) as SharedList;
    expect(() => list.at(1)).toThrow(DecodeError);
  });

  test("instances of an unknown class can be kept as OpaqueValues and encoded again", () => {
    const kept = (decode(encode(unregistered()), { unknown: "keep" }) as SharedList).slice();
    expect(kept.map(one => one instanceof OpaqueValue)).toEqual([true, true, true]);
    expectSame(decode(encode(kept), { resolve: () => Gone }), [new Gone(), new Gone(), Object.freeze(new Gone())]);
  });
});

import { describe, expect, test } from "bun:test";
import { decode, encode } from "../../../src/codec/index.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { graph } from "../arbitraries.ts";
import { expectSame } from "../same.ts";
import { holed } from "../values.ts";

const ROUND = <T>(value: T): T => decode(encode(value)) as T;

const WRAPS: Record<string, (inner: unknown) => unknown> = {
  arrays: inner => [inner],
  objects: inner => ({ a: 1, inner, z: [] }),
  maps: inner => new Map([["k", inner]]),
  "maps as keys of maps": inner => new Map([[inner, 1]]),
  sets: inner => new Set([inner]),
  "null-prototype objects": inner => Object.assign(Object.create(null), { inner }),
  "arrays with holes": inner => holed(4, { 1: inner, 2: undefined }),
};

describe("object identity", () => {
  test("a shared object stays shared, and equal objects stay separate", () => {
    const one = { a: 1 };
    const twins = [{ a: 1 }, { a: 1 }];
    const back = ROUND([one, one, ...twins]);
    expect(back[0]).toBe(back[1]!);
    expect(back[2]).not.toBe(back[3]!);
  });

  test("an object of any type that occurs twice decodes to one object", () => {
    const buffer = new ArrayBuffer(4);
    for (const value of [
      [],
      {},
      new Map(),
      new Set(),
      Object.create(null),
      new Date(1),
      new Date(Number.NaN),
      buffer,
    ]) {
      const back = ROUND([value, 1, value]);
      expect(back[0]).toBe(back[2]!);
      expectSame(back, [value, 1, value]);
    }
    for (const value of [new Uint8Array(3), new Float64Array(2), new DataView(buffer), Buffer.from("x")]) {
      expectSame(ROUND([value, value]), [value, value]);
    }
  });

  test("cycles through arrays, objects, Maps, Sets and null-prototype objects survive a round trip", () => {
    const array: unknown[] = [];
    array.push(array);
    const object: Record<string, unknown> = {};
    object.self = object;
    const map = new Map<unknown, unknown>();
    map.set(map, map);
    const set = new Set<unknown>();
    set.add(set);
    const bare = Object.create(null);
    bare.self = bare;
    for (const value of [array, object, map, set, bare]) expectSame(ROUND(value), value);
    const all: unknown[] = [array, object, map, set, bare];
    all.push(new Map<unknown, unknown>([[all, all]]));
    expectSame(ROUND(all), all);
  });

  test("a sparse array that contains itself survives a round trip", () => {
    const sparse: unknown[] = [];
    sparse.length = 1_000_000;
    sparse[500_000] = sparse;
    expectSame(ROUND(sparse), sparse);
  });

  test("any generated graph survives a round trip, and encoding does not change it", async () => {
    await fc.assert(
      fc.property(graph, ({ build }) => {
        const value = build();
        expectSame(ROUND(value), value);
        expectSame(value, build());
      }),
      { numRuns: scaled(200, 3000) },
    );
  }, 120_000);

  test("any generated graph survives when it is deeply nested, out of band, or inside of records", async () => {
    const wraps = Object.values(WRAPS);
    await fc.assert(
      fc.property(graph, ({ build }) => {
        const value = build();
        let deep: unknown = value;
        for (let i = 0; i < 131; i++) deep = wraps[i % wraps.length]!(deep);
        expectSame(ROUND(deep), deep);

        const buffers: Uint8Array[] = [];
        const bytes = encode(value, { buffers, bufferThreshold: 1 });
        expectSame(decode(bytes, { buffers: buffers.map(one => one.slice()) }), value);

        const records = Array.from({ length: 70 }, (_, id) => ({ id, part: value[id % value.length], value }));
        expectSame(ROUND(records), records);
      }),
      { numRuns: scaled(20, 300) },
    );
  }, 120_000);

  test("back references reach the right objects in a list of 1 to 70,000 objects", () => {
    for (const count of [1, 7, 8, 9, 10, 255, 256, 257, 65_536, 70_000]) {
      const objects: object[] = Array.from({ length: count }, (_, i) => ({ i }));
      const value = [...objects, objects[0], objects[count - 1], objects[count >> 1], {}, objects[0]];
      const back = ROUND(value);
      expect(back[count]).toBe(back[0]);
      expect(back[count + 1]).toBe(back[count - 1]);
      expect(back[count + 2]).toBe(back[count >> 1]);
      expect(back[count + 3]).toEqual({});
      expect(back[count + 4]).toBe(back[0]);
    }
  });

  test("equal but separate objects are encoded as plain MessagePack", () => {
    expect(encode([{ a: 1 }, { a: 1 }]).toHex()).toBe("9281a1610181a16101");
  });

  test("an encoding does not refer to the objects of earlier encodings", () => {
    const value = Array.from({ length: 20 }, () => ({}));
    const first = encode(value);
    expect(encode(value)).toEqual(first);
    expect(encode([value[0], value[19]])).toEqual(new Uint8Array([0x92, 0x80, 0x80]));
  });
});

describe("nesting depth", () => {
  // Recursion with even the smallest frames overflows the stack at about 27,000 levels.
  const LEVELS = scaled(40_000, 100_000);

  function nest(wrap: (inner: unknown) => unknown, levels = LEVELS): unknown {
    let value: unknown = "core";
    for (let i = 0; i < levels; i++) value = wrap(value);
    return value;
  }

  for (const [name, wrap] of Object.entries(WRAPS)) {
    test(`${LEVELS} nested ${name} survive a round trip`, () => {
      const value = nest(wrap);
      expectSame(ROUND(value), value);
    });
  }

  test("deeply nested arrays are encoded as plain MessagePack", () => {
    const bytes = encode(nest(inner => [inner]));
    expect(bytes.length).toBe(LEVELS + 5);
    expect(bytes.subarray(0, LEVELS).every(byte => byte === 0x91)).toBe(true);
  });

  test("values survive at the depths around the switch from recursion to an explicit stack", () => {
    for (let levels = 120; levels < 136; levels++) {
      for (const wrap of Object.values(WRAPS)) {
        const value = [nest(wrap, levels), nest(wrap, 3)];
        expectSame(ROUND(value), value);
      }
    }
  });

  test("deeply nested shared objects and views keep their identity", () => {
    const shared = { buffer: new Float64Array(3), date: new Date(0) };
    const value = nest(inner => [inner, shared, new Map([[shared, shared.buffer]])], 1000);
    expectSame(ROUND(value), value);
  });

  test("a cycle through 1,000 levels survives a round trip", () => {
    const root: unknown[] = [];
    root.push(nest(inner => [inner, root], 1000));
    expectSame(ROUND(root), root);
  });

  test("a deeply nested map with keys other than strings decodes to a Map", () => {
    // {"a": 1, 2: [3], [4]: 5}: a string key comes first, then a number and an array.
    const message = new Uint8Array([...new Uint8Array(1000).fill(0x91), 0x83, 0xa1, 0x61, 1, 2, 0x91, 3, 0x91, 4, 5]);
    let inner = decode(message) as unknown;
    while (Array.isArray(inner)) inner = inner[0];
    expect([...(inner as Map<unknown, unknown>)]).toEqual([
      ["a", 1],
      [2, [3]],
      [[4], 5],
    ]);
  });
});

test("sharing survives in graphs of hundreds of similar objects, with few or many repeats", async () => {
  const node = fc.record({ kind: fc.nat(3), parent: fc.nat(), size: fc.constantFrom(0, 0, 0, 0, 0, 0, 0, 0, 2, 70) });
  const links = fc.array(fc.tuple(fc.nat(), fc.nat()), { maxLength: 120, size: "max" });
  await fc.assert(
    fc.property(fc.array(node, { minLength: 1, maxLength: 100, size: "max" }), links, (nodes, links) => {
      const holders: unknown[][] = [[]];
      const all: object[] = [];
      for (const { kind, parent, size } of nodes) {
        const make = () => [{ a: 1, b: 2 }, [1, 2], new Date(0), {}][kind]!;
        const [children, members] = [[], Array.from({ length: size }, make)];
        holders[parent % holders.length]!.push({ children, members });
        holders.push(children);
        all.push(children, members, ...members);
      }
      for (const [from, to] of links) holders[from % holders.length]!.push(all[to % all.length]);
      expectSame(ROUND(holders[0]), holders[0]);
    }),
    { numRuns: scaled(40, 1000) },
  );
}, 120_000);

import { describe, expect, test } from "bun:test";
import { capture, decode, EncodeError, Encoder, encode } from "../../../src/codec/index.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { graph } from "../arbitraries.ts";
import { encodeIn } from "../in-format.ts";
import { encodeError } from "../refused.ts";
import { expectSame } from "../same.ts";
import { Point, Ring } from "../sample-classes.ts";
import { containers, samples } from "../samples.ts";

const TREE = { identity: false } as const;
const list = <T>(count: number, make: (i: number) => T) => Array.from({ length: count }, (_, i) => make(i));
const copy = <T>(value: T, options = {}) => decode(encode(value, { ...TREE, ...options }), options) as T;

function nest(value: unknown, levels: number): unknown {
  for (let i = 0; i < levels; i++) value = [value];
  return value;
}

describe("identity: false", () => {
  test("a shared object is written at each occurrence, at any depth and in long lists", () => {
    const makers = [
      () => ({ a: 1, b: [2] }),
      () => [1, 2],
      () => new Map([[1, {}]]),
      () => new Date(5),
      () => new Point(1, 2),
      () => new Ring(1),
      () => Object.freeze({ a: 1 }),
    ];
    for (const make of makers) {
      const shared = make();
      const build = (next: () => unknown) => [next(), next(), list(100, next), list(100, i => ({ i, one: next() }))];
      for (const levels of [0, 1, 3, 7, 127, 200]) {
        const value = nest(
          build(() => shared),
          levels,
        );
        for (const format of [1, 2] as const)
          expectSame(decode(encodeIn(format, value, TREE)), nest(build(make), levels));
      }
    }
  });

  test("every sample survives with equal contents, unless it has a cycle", () => {
    for (const { name, make } of samples) {
      if (/^filled|cycl|^packed (records|arrays)$/.test(name)) continue;
      expectSame(copy(make()), make());
    }
  });

  test("views still share their buffer", () => {
    const bytes = new Uint8Array(16);
    const [first, second, half, buffer] = copy([bytes, bytes, bytes.subarray(8), bytes.buffer] as const);
    expect(first).not.toBe(second);
    for (const view of [first, second, half]) expect(view.buffer).toBe(buffer);
    const views = list(100, i => Uint8Array.of(i));
    const [once, again] = copy([views, views]);
    expect(again).toEqual(views);
    expect(again![7]).not.toBe(once![7]!);
  });

  test("functions keep their identity and their shared variables", () => {
    const state = { count: 0, next: () => 0 };
    state.next = capture(
      () => ++state.count,
      () => ({ state }),
    );
    for (const levels of [0, 200]) {
      let back: unknown = copy(nest({ state, again: state.next }, levels), { code: true });
      while (Array.isArray(back)) back = back[0];
      const { state: copied, again } = back as { state: typeof state; again: () => number };
      expect([copied.next(), again(), copied.next === again]).toEqual([1, 2, true]);
    }
  });

  test("a cycle through any container is refused, with its path", () => {
    for (const { make, attach } of containers) {
      const object = make();
      attach(object, [object], 0);
      for (const levels of [0, 200])
        expect(encodeError(nest(object, levels), TREE).message).toContain("contains itself");
    }
    const root = { items: [{ parent: null as unknown }] };
    root.items[0]!.parent = root;
    expect(encodeError(root, TREE).path).toBe("$.items[0].parent");
  });

  test("a long cycle is refused", () => {
    const last: unknown[] = [];
    last.push(nest(last, 5000));
    expect(encodeError(last, TREE).message).toContain("contains itself");
  });

  test("a cycle is refused before the data beside it is written many times", () => {
    let reads = 0;
    const root = {
      get data() {
        return ++reads;
      },
      self: null as unknown,
    };
    root.self = { root };
    encodeError({ a: { b: { root } } }, TREE);
    expect(reads).toBeLessThan(10);
  });

  test("cycles through long lists are refused before their columns multiply", () => {
    for (const size of [60, 100, 3000]) {
      const families = list(100, id => ({ id, children: [] as object[] }));
      for (const parent of families) parent.children = list(size, id => ({ id, parent }));
      expect(encodeError(families, TREE).message).toContain("contains itself");
    }
    const rows = list(100, () => [] as unknown[]);
    for (const row of rows) row.push(...rows.slice(0, 60));
    expect(encodeError(rows, TREE).message).toContain("contains itself");
  });

  test("a parent's data is not written once for each child that refers to it", () => {
    for (const format of [1, 2] as const) {
      let reads = 0;
      const data = {
        get value() {
          return ++reads;
        },
      };
      const parent = { data, children: [] as object[] };
      parent.children = list(1000, id => ({ id, parent: id === 0 ? { data: null, children: [] } : parent }));
      expect(() => encodeIn(format, parent, TREE)).toThrow("contains itself");
      expect(reads).toBeLessThan(20);
    }
  });

  test("a generated graph is either refused for a cycle, or unfolds to a value that encodes to the same bytes", async () => {
    const sparse = graph.map(({ build, edges }) => build(edges.slice(0, 12)));
    await fc.assert(
      fc.property(sparse, value => {
        let bytes: Uint8Array;
        try {
          bytes = encode(value, TREE);
        } catch (error) {
          expect(error).toBeInstanceOf(EncodeError);
          expect(String(error)).toContain("contains itself");
          return;
        }
        expect(encode(decode(bytes), TREE).toHex()).toBe(bytes.toHex());
      }),
      { numRuns: scaled(100, 2000) },
    );
  }, 120_000);

  test("an encoder keeps working after a cycle, and the option does not affect later calls", () => {
    const cycle: unknown[] = [];
    cycle.push(cycle);
    const encoder = new Encoder(TREE);
    expect(() => encoder.encode(cycle)).toThrow(EncodeError);
    cycle.pop();
    expect(decode(encoder.encode([cycle, cycle]))).toEqual([[], []]);
    encode(cycle, TREE);
    expectSame(decode(encode([cycle, cycle], {})), [cycle, cycle]);
  });
});

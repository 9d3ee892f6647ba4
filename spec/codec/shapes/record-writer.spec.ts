import "../../support/code-budget.ts";
import { beforeEach, describe, expect, test } from "bun:test";
import { decode, Encoder, type EncoderOptions, encode } from "../../../src/codec/index.ts";
import { MAX_KEYS } from "../../../src/codec/jit/code.ts";
import {
  borrowShapeCache,
  COMPILED_USES,
  MAX_COMPILED_KEYS,
  returnShapeCache,
  ShapeCache,
} from "../../../src/codec/shapes/shape-cache.ts";
import { PLAIN } from "../../../src/codec/shapes/written-shapes.ts";
import { MAX_RECURSION, REFERENCE_MARK } from "../../../src/codec/wire/constants.ts";
import { cleanUpAfterEach, freshStore } from "../../store/fresh.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { graph } from "../arbitraries.ts";
import { expectSame } from "../same.ts";
import { Point } from "../sample-classes.ts";
import { anything, number, text } from "../values.ts";

cleanUpAfterEach();

type Row = Record<string, unknown>;

const list = <T>(count: number, make: (i: number) => T) => Array.from({ length: count }, (_, i) => make(i));

/** Calls `run` while encoders use this cache of shapes. */
function withCache<T>(cache: ShapeCache, run: () => T): T {
  const usual = borrowShapeCache();
  returnShapeCache(cache);
  try {
    return run();
  } finally {
    borrowShapeCache();
    returnShapeCache(usual);
  }
}

const hasCode = (cache: ShapeCache, keys: string[]) => cache.find(keys, PLAIN)?.writer != null;

/** Builds a value. Its getters append to `reads`. */
type Build = (reads: string[]) => unknown;

/** Returns the bytes or the error, and the getters that ran. */
function outcomeOf(encoder: Encoder, build: Build): [string, string[]] {
  const reads: string[] = [];
  try {
    return [Buffer.from(encoder.encode(build(reads))).toString("hex"), reads];
  } catch (error) {
    return [String(error), reads];
  }
}

/** Compares the general writer with the generated one, whose sites have first learned the shapes of `training`. */
function expectSameOutcome(build: Build, training: Build = build, options?: EncoderOptions, format: 1 | 2 = 2) {
  const encoder = Object.assign(new Encoder(options), { format });
  const expected = withCache(new ShapeCache(Number.POSITIVE_INFINITY), () => outcomeOf(encoder, build));
  const cache = new ShapeCache(1);
  withCache(cache, () => {
    for (let i = 0; i < 2; i++) {
      // After the long string, every shape is recorded.
      for (let k = 0; k < 20; k++) outcomeOf(encoder, reads => (k < 2 ? [PADDING, training(reads)] : training(reads)));
      expect(outcomeOf(encoder, build)).toEqual(expected);
    }
  });
  return cache;
}

const PADDING = "p".repeat(1100);
const hide = (object: object, key: PropertyKey) => Object.defineProperty(object, key, { value: 1, writable: true });
const disguise = (builtin: object, object: object) =>
  Object.assign(Object.setPrototypeOf(builtin, Object.prototype), object);

/** Changes to an object or array that its keys don't show. */
const LOSSLESS: Record<string, (object: object) => object> = {
  frozen: Object.freeze,
  sealed: Object.seal,
  "not extensible": Object.preventExtensions,
  "a hidden name": object => hide(object, "hidden"),
  "a hidden symbol": object => hide(object, Symbol.for("hidden")),
  "a symbol": object => Object.assign(object, { [Symbol.for("shown")]: 1 }),
  "another name": object => Object.assign(object, { other: 1 }),
  "another index": object => Object.assign(object, { 5: 1 }),
  "a deleted key": object => (Reflect.deleteProperty(object, Object.keys(object)[0] ?? "") ? object : {}),
};

const CHANGES: Record<string, (object: object, reads: string[]) => object> = {
  ...LOSSLESS,
  "a hidden index": object => hide(object, 7),
  "no prototype": object => Object.setPrototypeOf(object, null),
  "a class": object => Object.setPrototypeOf(object, Point.prototype),
  "the mark of a ref": object => Object.assign(object, { [REFERENCE_MARK]: true }),
  "a Proxy": object => new Proxy(object, {}),
  "a disguised Map": object => disguise(new Map([[1, 2]]), object),
  "a disguised Date": object => disguise(new Date(1), object),
  getters(object, reads) {
    for (const [key, value] of Object.entries(object))
      Object.defineProperty(object, key, { get: () => (reads.push(key) > 0 ? value : null) });
    return object;
  },
  "a getter that changes its object"(object, reads) {
    const keys = Object.keys(object);
    const get = () => reads.push([Reflect.deleteProperty(object, keys.at(-1)!), Reflect.set(object, "new", 1)].join());
    return keys.length < 2 ? object : Object.defineProperty(object, keys[0]!, { get });
  },
};

/** Builds a part of a value. `earlier` has the objects so far, including its ancestors. */
type Part = (earlier: object[], reads: string[], isChanged: boolean) => unknown;

const KEYS = [["id", "name", "inner"], ["id", "name"], ["name", "id"], ["id"], ["é", '"\n`', "k".repeat(40)], []];

/** Wide shapes get different code. */
const WIDE = list(16, k => `wide ${k}`);

const change = fc.option(fc.constantFrom(...Object.values(CHANGES)), { freq: 2, nil: undefined });
const rarely = fc.tuple(change, fc.nat(3)).map(([change, n]) => (n === 0 ? change : undefined));

const { part } = fc.letrec<{ part: Part; container: Part }>(tie => ({
  part: fc.oneof(
    { maxDepth: 4, depthSize: "medium" },
    fc
      .oneof(text, number, fc.constantFrom(null, undefined, true, false, 1n, "a label", "another label"))
      .map(value => () => value),
    fc.nat().map(n => (earlier: object[], _: unknown, isChanged: boolean) => isChanged && earlier[n % earlier.length]),
    { weight: 5, arbitrary: tie("container") },
  ),
  container: fc
    .tuple(
      fc.option(fc.constantFrom(...KEYS, [...KEYS[0]!, ...WIDE]), { freq: 3 }),
      fc.array(tie("part"), { minLength: 3, maxLength: 3 }),
    )
    .chain(([keys, parts]) => fc.tuple(fc.constant(keys), fc.constant(parts), fc.nat(3), rarely))
    .map(
      ([keys, parts, length, change]): Part =>
        (earlier, reads, isChanged) => {
          const object = (keys === null ? [] : {}) as Row;
          earlier.push(object);
          for (const [k, key] of (keys ?? list(length, String)).entries())
            object[key] = parts[k]?.(earlier, reads, isChanged);
          return isChanged && change !== undefined ? change(object, reads) : object;
        },
    ),
}));

const order = (i: number): Row => ({
  id: i,
  status: ["open", "paid", "sent"][i % 3],
  customer: { name: `Zoë ${i}` },
  lines: list(i % 3, k => ({ sku: `S${i}-${k}`, price: k / 4 })),
});

// On Node.js, the checks of objects and the search for repeats use the addon once it is loaded.
describe.each(["without", "with"])("the generated writer, %s a store", core => {
  beforeEach(() => void (core === "with" && freshStore()));

  test("is used for frequent shapes", () => {
    const cache = new ShapeCache();
    withCache(cache, () => list(COMPILED_USES * 2, i => encode(order(i + 1))));
    for (const shape of [order(0), { name: "" }, { sku: "", price: 0 }])
      expect(hasCode(cache, Object.keys(shape))).toBe(true);
    expect(cache.rootSite.write).not.toBeNull();
  });

  test("writes the bytes, throws the errors and runs the getters of the general writer", async () => {
    const page = fc.array(fc.tuple(part, fc.integer({ min: 1, max: 12 })), { minLength: 1, maxLength: 4 });
    const options = fc.record({ identity: fc.boolean(), acceptReferences: fc.boolean(), code: fc.nat(7).map(n => !n) });
    await fc.assert(
      fc.property(page, options, fc.constantFrom(2, 2, 1), fc.boolean(), (parts, options, format, isLong) => {
        const build = (isChanged: boolean) => (reads: string[]) => {
          const root: Row = { padding: isLong ? PADDING : "" };
          const earlier = [root];
          // Without identity, items that refer to each other would multiply.
          const known = () => (options.identity ? earlier : []);
          root.items = parts.flatMap(([part, count]) => list(count, () => part(known(), reads, isChanged)));
          return root;
        };
        expectSameOutcome(build(true), build(false), options, format);
      }),
      { numRuns: scaled(60, 2000) },
    );
  }, 300_000);

  test("agrees with the general writer on any value or graph inside records", async () => {
    await fc.assert(
      fc.property(anything, graph, fc.boolean(), (value, { build }, identity) => {
        const records = list(3, id => ({ id, value, graph: identity ? build() : null }));
        expectSameOutcome(() => records, undefined, { identity });
      }),
      { numRuns: scaled(20, 500) },
    );
  }, 300_000);

  test.each(Object.keys(CHANGES))("notices %s at every place of a record", name => {
    const pageOf =
      (change: (items: Row[], reads: string[]) => void): Build =>
      reads => {
        const items = list(20, order);
        change(items, reads);
        return { items };
      };
    const changed = CHANGES[name]!;
    for (const build of [
      pageOf((items, reads) => items.splice(17, 1, changed(items[17]!, reads) as Row)),
      pageOf((items, reads) => Object.assign(items[17]!, { customer: changed(items[17]!.customer as Row, reads) })),
      pageOf((items, reads) => Object.assign(items[17]!, { lines: changed(items[17]!.lines as Row[], reads) })),
      (reads: string[]) => changed({ items: list(20, order) }, reads),
    ]) {
      const cache = expectSameOutcome(build, pageOf(Boolean));
      expect(hasCode(cache, Object.keys(order(0)))).toBe(true);
      if (name in LOSSLESS) expectSame(decode(withCache(cache, () => encode(build([])))), build([]));
    }
  });

  test("runs each getter once, also those of a shared object", () => {
    const build: Build = reads => {
      const shared = CHANGES.getters!({ name: "shared" }, reads);
      return list(20, i => ({ ...order(i), customer: shared }));
    };
    const cache = expectSameOutcome(build, () => list(20, order));
    expect(withCache(cache, () => outcomeOf(new Encoder(), build))[1]).toEqual(["name"]);
  });

  test("keeps the identity of objects in messages of any size, whatever came before", async () => {
    const sizes = fc.array(fc.constantFrom(2, 17, 33, 127, 130, 700, 1540, 3000), { minLength: 2, maxLength: 4 });
    const encoder = new Encoder();
    await fc.assert(
      fc.property(sizes, fc.array(fc.nat(), { maxLength: 50 }), fc.boolean(), (sizes, picks, hasColumns) => {
        for (const size of sizes) {
          const objects = list(size, id => (id % 5 === 0 ? [id] : { id }));
          const pages = list(Math.ceil(size / 60), i => objects.slice(i * 60, i * 60 + 60));
          const columns = hasColumns ? list(70, id => ({ id, first: objects[id % size] })) : [];
          const copy = decode(encoder.encode({ pages, columns, again: picks.map(n => objects[n % size]) })) as {
            pages: object[][];
            again: object[];
          };
          const copies = copy.pages.flat();
          expect(new Set(copies).size).toBe(size);
          expect(copy.again.map(object => copies.indexOf(object))).toEqual(picks.map(n => n % size));
        }
      }),
      { numRuns: scaled(20, 300) },
    );
  }, 300_000);

  test("handles chains deeper than the recursion limit, and refuses a cycle without identity", () => {
    const chain = (length: number, last: unknown = null) => list(length, String).reduce(next => ({ next }), last);
    for (const identity of [true, false]) {
      expectSameOutcome(
        () => chain(MAX_RECURSION * 2),
        () => chain(20),
        { identity },
      );
      const cycle = () => {
        const last: Row = { next: null };
        last.next = chain(5, last);
        return last;
      };
      expectSameOutcome(cycle, () => chain(20), { identity });
    }
  });
});

describe("generated code", () => {
  test("treats keys as data", () => {
    const code = ['"]; throw 1; //', "`", "\\", "*/", "\u2028", "\ud800", "", "constructor", "site0", "0", "é"];
    const build = () => list(20, i => Object.fromEntries(code.map(key => [key, `${key} ${i % 2}`])));
    const cache = expectSameOutcome(build);
    expect(hasCode(cache, Object.keys(build()[0]!))).toBe(true);
    expectSame(decode(withCache(cache, () => encode(build()))), build());
  });

  test("writes the same bytes into a target that is too small at first", () => {
    const page = list(30, order);
    const expected = encode(page);
    const encoder = new Encoder();
    withCache(
      expectSameOutcome(() => page),
      () => {
        for (let size = 0; size < expected.length; size += 3) {
          expect(encoder.encodeInto(page, new Uint8Array(size))).toBe(-1);
          expect(encoder.encodeIntoOwn(page, new Uint8Array(size))).toEqual(expected);
        }
      },
    );
  });

  test("is not made for a shape that is one of hundreds", () => {
    const cache = new ShapeCache(8);
    const pages = list(300, s => [PADDING, { [`key ${s}`]: 1 }]);
    withCache(cache, () => list(30, () => pages.map(page => encode(page))));
    expect(pages.filter(([, object]) => hasCode(cache, Object.keys(object!)))).toEqual([]);
  });

  test("is limited in total, and dropped when it reaches the limit", () => {
    const cache = new ShapeCache(2);
    const count = MAX_COMPILED_KEYS / MAX_KEYS;
    const keysOf = (s: number) => list(MAX_KEYS, k => `${s} ${k}`);
    const use = (s: number, uses: number) => {
      encode([PADDING, list(uses + 1, () => Object.fromEntries(keysOf(s).map(key => [key, 0])))]);
      return hasCode(cache, keysOf(s));
    };
    withCache(cache, () => {
      expect(list(count, s => use(s, 2))).toEqual(list(count, s => s < count - 1));
      expect([hasCode(cache, keysOf(0)), use(0, 2)]).toEqual([false, true]);
    });
  });

  test("outlasts any number of shapes that occur once", () => {
    const cache = expectSameOutcome(() => list(20, order));
    withCache(cache, () => list(300, i => encode([PADDING, list(60, k => ({ [`${i} ${k}`.padEnd(99, ".")]: 1 }))])));
    expect(hasCode(cache, Object.keys(order(0)))).toBe(true);
  });
});

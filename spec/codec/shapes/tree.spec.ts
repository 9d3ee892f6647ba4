import "../../support/code-budget.ts";
import { describe, expect, test } from "bun:test";
import { DecodeError, Decoder, decode, encode, register, registerSerializer } from "../../../src/codec/index.ts";
import { MAX_READER_SHAPES, USES_BEFORE_READER } from "../../../src/codec/jit/readers.ts";
import { MAX_KNOWN_KEYS } from "../../../src/codec/jit/shape-code.ts";
import {
  addShape,
  MAX_WEIGHT,
  MIN_READER_SHARE,
  SIGHTINGS,
  SIGHTINGS_PER_PERIOD,
} from "../../../src/codec/shapes/shape-tree.ts";
import { EXT8 } from "../../../src/codec/wire/constants.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { fixedSeed } from "../../support/random.ts";
import { generator, INTERESTING } from "../corpus.ts";
import { encodeIn } from "../in-format.ts";
import { expectSame } from "../same.ts";
import { findShape } from "./find-shape.ts";

/** Reads everything with the explicit stack, which uses neither the tree nor generated code. */
const plain: Decoder = Object.assign(new Decoder(), { recursion: 0 });

class Row {
  set guarded(_: unknown) {
    throw new Error("the setter ran");
  }
}
register("tree.Row", Row);

/** Enough reads for each kind of code. */
const HOT = USES_BEFORE_READER + 100;

function warm(bytes: Uint8Array, times = HOT): void {
  for (let i = 0; i < times; i++) decode(bytes);
}

function objectOf(prototype: object | null, entries: readonly (readonly [string, unknown])[]): object {
  const object = Object.create(prototype);
  for (const [key, value] of entries)
    Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
  return object;
}

/** Keys of each size that is compared in its own way, and pairs that differ in one byte. */
const KEYS = [
  ...["", "a", "b", "ab", "ac", "abc", "abd", "abcd", "abcdefg", "abcXefg", "abcdefgh", "abcdefghijklmnop"],
  ...["abcdefgXijklmnop", "k".repeat(31), "k".repeat(32), "k".repeat(255), "k".repeat(256), "é", "名前", "\ud800"],
  ...["\0".repeat(15), `${"\0".repeat(14)}\x01`, "__proto__", "constructor", "guarded", "0", "7", "404", '"\\\n'],
];
const PROTOTYPES = [Object.prototype, Object.prototype, Object.prototype, null, Row.prototype];

const scalar = fc.oneof(fc.integer({ min: -40, max: 300 }), fc.double(), fc.constantFrom(null, true, ...KEYS));
const { record } = fc.letrec<{ record: object }>(tie => ({
  record: fc
    .tuple(
      fc.constantFrom(...PROTOTYPES),
      fc.array(fc.tuple(fc.constantFrom(...KEYS), fc.oneof({ maxDepth: 2 }, scalar, scalar, tie("record"))), {
        maxLength: 5,
      }),
    )
    .map(([prototype, entries]) => objectOf(prototype, entries)),
}));

/** Returns a copy in which one key has changed, so that its shape forks from the original's. */
function variant(original: object, index: number, key: string): object {
  const entries = Object.entries(original);
  if (entries.length > 0) entries[index % entries.length]![0] = key;
  return objectOf(Object.getPrototypeOf(original), entries);
}

const family = fc
  .tuple(record, fc.array(fc.tuple(fc.nat(4), fc.constantFrom(...KEYS)), { maxLength: 4 }))
  .map(([first, changes]) => [first, ...changes.map(([index, key]) => variant(first, index, key))]);

/** The value alone, in a graph, and often enough for references to its shape. */
function settingsOf(value: object): unknown[] {
  const cycle: Record<string, unknown> = { value, again: value };
  cycle.cycle = cycle;
  const page = () => Array.from({ length: 20 }, () => plain.decode(encode(value)));
  return [value, cycle, page(), [cycle, page()]];
}

describe("the tree of shapes decodes like a plain decoder", () => {
  test("while similar shapes become frequent in turn", async () => {
    await fc.assert(
      fc.property(family, fc.array(fc.constantFrom(1, SIGHTINGS, 40, 300, HOT), { maxLength: 4 }), (values, spells) => {
        const cases = values
          .flatMap(settingsOf)
          .flatMap(value => [1, 2].map(n => [value, encodeIn(n as 1 | 2, value)]));
        for (const [turn, times] of [0, ...spells].entries()) {
          warm(encode(values[turn % values.length]), times);
          for (const [value, bytes] of cases as [unknown, Uint8Array][]) {
            expectSame(decode(bytes), value);
            expectSame(plain.decode(bytes), value);
          }
        }
      }),
      { numRuns: scaled(25, 400) },
    );
  }, 120_000);

  test("for a frequent shape with each key, and then each other key in its place", () => {
    for (const [i, usual] of KEYS.entries()) {
      const withKey = (key: string) =>
        objectOf(Object.prototype, [
          [`first ${i}`, 1],
          [key, "x"],
          ["last", 2],
        ]);
      warm(encode(withKey(usual)));
      for (const key of KEYS) expectSame(decode(encode(withKey(key))), withKey(key));
    }
  });

  test("for shapes that share a reader, with any kind of value, and cut off anywhere", () => {
    const kinds = [5, 300, "text", null, { x: 1 }, { y: 1 }, {}, [1]];
    const lists = Array.from({ length: MAX_READER_SHAPES + 2 }, (_, i) => ["shared", `b${i >> 1}`, `c${i & 1}`]);
    const withKinds = (keys: string[], from: number) =>
      Object.fromEntries(keys.map((key, k) => [key, kinds[(from + k) % kinds.length]]));
    for (const [i, hot] of lists.entries()) {
      for (let round = 0; round < 20 && !findShape(hot)?.keyReader; round++) warm(encode(withKinds(hot, i)));
      for (const keys of lists)
        for (const from of kinds.keys()) {
          const bytes = encodeIn(1, withKinds(keys, from));
          expectSame(decode(bytes), withKinds(keys, from));
          if (from !== i % kinds.length) continue;
          for (let end = 0; end < bytes.length; end++)
            expect(() => new Decoder().decodeFrom(bytes, 0, end, null, null)).toThrow(DecodeError);
        }
    }
    const readers = lists.map(keys => findShape(keys)!.keyReader);
    expect(readers).not.toContain(null);
    expect(new Set(readers).size).toBeLessThan(lists.length / 2);
  });

  test("for each shortcut of a reader, with each other value in its place, and cut off anywhere", () => {
    const texts = [
      "",
      "a",
      "é",
      "abc",
      "x".repeat(31),
      "é".repeat(16),
      "x".repeat(32),
      "x".repeat(129),
      "x".repeat(256),
    ];
    const values = [null, false, true, 0, 127, 128, 300, 70_000, 2 ** 32 - 1, 2 ** 40, -1, 0.1, Number.NaN, ...texts];
    for (const [i, usual] of values.entries()) {
      const keys = [`${String.fromCharCode(65 + i)} shortcut`, "again"];
      const withValue = (value: unknown) => Object.fromEntries(keys.map(key => [key, value]));
      for (let round = 0; round < 20 && !findShape(keys)?.keyReader; round++) warm(encode(withValue(usual)));
      expect(findShape(keys)!.keyReader).not.toBeNull();
      for (const value of values) {
        // In format 2, the last element refers to a string by its number.
        const list = [withValue(value), "a string that repeats", "a string that repeats"];
        for (const format of [1, 2] as const) expectSame(decode(encodeIn(format, list)), list);
      }
      const bytes = encodeIn(1, withValue(usual));
      for (let end = 0; end < bytes.length; end++) {
        expect(() => decode(bytes.subarray(0, end))).toThrow(DecodeError);
        expect(() => new Decoder().decodeFrom(bytes, 0, end, null, null)).toThrow(/cut off|exceed the message/);
      }
    }
  });

  test("for each shortcut of a reader of references, with each other value in its place, and cut off anywhere", () => {
    const values = [null, true, 5, 300, 70_000, -1, 0.1, "", "é", "a string that repeats", "x".repeat(40), [{}]];
    for (const [i, usual] of values.entries()) {
      const keys = [`referred to ${i}`, "and again"];
      const pageOf = (value: unknown) => Array.from({ length: 40 }, () => ({ [keys[0]!]: value, [keys[1]!]: value }));
      const copied = (value: unknown) => encodeIn(2, JSON.parse(JSON.stringify(pageOf(value))));
      const bytes = copied(usual);
      for (let round = 0; round < 20 && !findShape(keys)?.reader; round++) warm(bytes, HOT / 8);
      expect(findShape(keys)!.reader).not.toBeNull();
      for (const value of values) expect(decode(copied(value))).toEqual(pageOf(value));
      // Shorten the size in the header too, which is checked first.
      for (let cut = 1; cut < 40; cut++) {
        const short = Buffer.from(bytes.subarray(0, -cut));
        const width = 1 << (bytes[0]! - EXT8);
        short.writeUIntBE(short.readUIntBE(1, width) - cut, 1, width);
        // The second time, the decoder reads the array in place, and nothing follows its end.
        const decoder = new Decoder();
        for (let time = 0; time < 2; time++)
          expect(() => decoder.decodeFrom(short, 0, short.length, null, null)).toThrow(/cut off|exceed the message/);
      }
    }
  });

  const seed = fixedSeed(0x7ee);
  test(`for mutants of frequent messages, with seed ${seed}`, () => {
    const inner = { id: 7, "a longer key": "some text", "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0": 1, é: [1.5, "ab"] };
    const values = PROTOTYPES.slice(2).map(prototype => objectOf(prototype, Object.entries({ a: 1, inner, zz: 300 })));
    const messages = values.flatMap(settingsOf).map(value => encode(value));
    for (const bytes of messages) warm(bytes, bytes.length < 100 ? HOT : HOT / 4);
    const outcome = (run: () => unknown) => {
      try {
        return { value: run() };
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
        // The two readers report a wrong size at the start of the header and of the payload.
        return error.message.includes("declared size") ? { message: "size" } : { message: error.message };
      }
    };
    const random = generator(seed);
    const memory = new Uint8Array(8192);
    const reusing = new Decoder();
    const rounds = scaled(6000, 300_000);
    let decoded = 0;
    for (let round = 0; round < rounds; round++) {
      const whole = messages[random() % messages.length]!.slice();
      const at = random() % whole.length;
      const change = random() % 4;
      if (change === 0) whole[at] = INTERESTING[random() % INTERESTING.length]!;
      else if (change < 3) whole[at]! ^= 1 << (random() % 8);
      const bytes = change === 3 ? whole.subarray(0, at) : whole;
      const expected = outcome(() => plain.decode(bytes));
      // Only the recursive reader supports packed lists, whose header a mutation may create.
      if (expected.message?.includes("packed container is nested")) continue;
      if ("value" in expected) decoded++;
      // The rest of a truncated message follows its end.
      memory.set(whole, 3);
      for (const read of [() => decode(bytes), () => reusing.decodeFrom(memory, 3, 3 + bytes.length, null, null)]) {
        expectSame(outcome(read), expected);
      }
    }
    expect(decoded).toBeGreaterThan(rounds / 10);
  }, 120_000);
});

describe("a frequent shape", () => {
  test("keeps the limits of depth and elements", () => {
    const bytes = encode({ outer: { inner: { x: 1, y: 2 } } });
    warm(bytes);
    expect(() => decode(bytes, { maxDepth: 2 })).toThrow("nested deeper");
    expect(() => decode(bytes, { maxElements: 7 })).toThrow("maxElements");
    expect(decode(bytes, { maxDepth: 3, maxElements: 8 })).toEqual({ outer: { inner: { x: 1, y: 2 } } });
  });

  test("gets no reader soon if it is one of very many", () => {
    const all = Array.from({ length: 2 / MIN_READER_SHARE }, (_, i) => [`one of many ${i}`]);
    const messages = all.map(([key]) => encode({ [key!]: 1 }));
    for (let round = 0; round < 2 * HOT; round++) for (const bytes of messages) decode(bytes);
    expect(all.map(keys => findShape(keys)!.keyReader)).toEqual(all.map(() => null));
    warm(messages[0]!, 2 * HOT);
    expect(findShape(all[0]!)!.keyReader).not.toBeNull();
  });

  test.each([2, 100])("with %d keys leaves none of its values in the decoder, also after an error", count => {
    const bytes = encodeIn(1, Object.fromEntries(Array.from({ length: count }, (_, k) => [`kept ${k}`, [k]])));
    warm(bytes, 50);
    const decoder = new Decoder();
    const held = () => (decoder as unknown as { stack: unknown[] }).stack.filter(value => value !== null);
    decoder.decode(bytes);
    expect(held()).toEqual([]);
    expect(() => decoder.decode(bytes.subarray(0, -1))).toThrow(DecodeError);
    expect(held()).toEqual([]);
  });

  test("is also found for instances, objects without a prototype, and graphs", () => {
    const shared = {};
    for (const value of [
      Object.assign(new Row(), { ofInstance: 1 }),
      Object.assign(Object.create(null), { ofBare: 1 }),
      { ofGraph: shared, again: shared },
    ]) {
      warm(encode(value), 50);
      expect(findShape(Object.keys(value))).not.toBeNull();
    }
  });

  test("does not set the prototype through a key with a longer header than it needs", () => {
    const bytes = Uint8Array.of(0x81, 0xd9, 9, ...Buffer.from("__proto__"), 0x81, 0xa1, 0x61, 1);
    for (const times of [0, HOT]) {
      warm(bytes, times);
      expectSame(decode(bytes), objectOf(Object.prototype, [["__proto__", { a: 1 }]]));
    }
  });

  test("has at most the maximum number of keys", () => {
    for (const count of [MAX_KNOWN_KEYS, MAX_KNOWN_KEYS + 1]) {
      const value = Object.fromEntries(Array.from({ length: count }, (_, k) => [`of ${count}: ${k}`, k]));
      warm(encode(value), 200);
      expectSame(decode(encode(value)), value);
      expect(findShape(Object.keys(value)) !== null).toBe(count === MAX_KNOWN_KEYS);
    }
  });

  test("survives a deserializer that decodes another message, and shows it the earlier properties of a cycle", () => {
    class Child {
      seen: unknown;
      constructor(readonly parent: Record<string, unknown>) {}
    }
    const other = encode({ another: "message", with: "other keys", number: 2.5 });
    registerSerializer(Child, {
      name: "tree.Child",
      serialize: child => [child.parent],
      deserialize: ([parent]) => Object.assign(new Child(parent!), { seen: [parent!.before, decode(other)] }),
    });
    const parent: Record<string, unknown> = { before: "early", child: null, after: 1.1 };
    parent.child = new Child(parent);
    const tree = encode({ before: "early", child: new Child({}), after: 1.1 });
    for (const [bytes, before] of [
      [encode(parent), "early"],
      [tree, undefined],
    ] as const) {
      warm(bytes);
      expect(decode(bytes)).toMatchObject({ child: { seen: [before, decode(other)] }, after: 1.1 });
    }
  });
});

describe("the tree's memory", () => {
  let next = 0;
  const newKeys = (count: number) => Array.from({ length: count }, () => `id ${next++}`);
  const messageOf = (keys: string[]) => encode(Object.fromEntries(keys.map(key => [key, 1])));

  test("does not grow for dictionaries with ever new keys", () => {
    const all = Array.from({ length: 20_000 }, (_, i) => newKeys(1 + (i % 3)));
    for (const keys of all) decode(messageOf(keys));
    expect(all.filter(keys => findShape(keys) !== null)).toEqual([]);
  });

  test("does not grow for shapes that recur only after many others", () => {
    const all = Array.from({ length: SIGHTINGS_PER_PERIOD / 2 }, () => newKeys(1));
    const messages = all.map(messageOf);
    for (let round = 0; round < SIGHTINGS * 2; round++) for (const bytes of messages) decode(bytes);
    expect(all.filter(keys => findShape(keys) !== null)).toEqual([]);
  });

  test("does not grow for rare combinations of optional keys", () => {
    const [optional, random] = [newKeys(30), generator(5)];
    const all = Array.from({ length: SIGHTINGS_PER_PERIOD / SIGHTINGS }, () => optional.filter(() => random() & 256));
    const messages = all.map(messageOf);
    for (let round = 0; round < 30; round++) for (const bytes of messages) decode(bytes);
    expect(all.filter(keys => findShape(keys) !== null).length).toBeLessThan(all.length / 3);
  });

  test("is not rearranged while a message is being read", () => {
    class Flood {}
    let floods = false;
    const flood = () => {
      for (let i = 0; i < MAX_WEIGHT / 100; i++) addShape(newKeys(100));
      for (let i = 0; i < 3 * SIGHTINGS_PER_PERIOD; i++) decode(messageOf(newKeys(1)));
    };
    registerSerializer(Flood, {
      name: "tree.Flood",
      serialize: () => 0,
      deserialize: () => {
        if (floods) flood();
        return new Flood();
      },
    });
    const unused = newKeys(50);
    addShape(unused);
    const value = { "before the flood": 1, flood: new Flood(), "after the flood": 2 };
    const bytes = encode(value);
    warm(bytes, 50);
    const { path } = findShape(Object.keys(value))!;
    floods = true;
    expectSame(decode(bytes), value);
    floods = false;
    expect(findShape(Object.keys(value))!.path).not.toEqual(path);
    expect(findShape(unused)).toBeNull();
    expectSame(decode(bytes), value);
  });

  test("is bounded, keeps the shapes in use, and makes room for new ones", () => {
    const [parent, used] = [
      ["in", "use", "not"],
      ["in", "use", "now"],
    ] as [string[], string[]];
    for (const keys of [parent, used]) warm(messageOf(keys), 50);
    const shape = findShape(used);
    expect(shape).not.toBeNull();
    const size = 100;
    const all = Array.from({ length: (6 * MAX_WEIGHT) / size }, () => newKeys(size));
    // A period ends each time that about as many shapes have been offered as the tree holds.
    const unknownPerShape = (SIGHTINGS_PER_PERIOD * size) / MAX_WEIGHT;
    for (const keys of all) {
      for (let i = 0; i < unknownPerShape; i++) decode(messageOf(newKeys(1)));
      addShape(keys);
      decode(messageOf(used));
    }
    expect(findShape(used)).toBe(shape);
    const kept = all.filter(keys => findShape(keys) !== null);
    expect(kept.length * size).toBeLessThan(MAX_WEIGHT + size);
    expect(all.indexOf(kept[0]!)).toBeGreaterThan(all.length / 2);
    for (const keys of [parent, all[0]!, kept[0]!])
      expect(Object.keys(decode(messageOf(keys)) as object)).toEqual(keys);
  });
});

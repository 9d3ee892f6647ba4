import "../../support/code-budget.ts";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import {
  DecodeError,
  Decoder,
  decode,
  Encoder,
  encode,
  explain,
  register,
  unregister,
} from "../../../src/codec/index.ts";
import { formatOf } from "../../../src/codec/wire/header.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { encodeIn } from "../in-format.ts";
import { longLists } from "../list-arbitraries.ts";
import { expectSame } from "../same.ts";
import { holed } from "../values.ts";

// The lists of format 2. packed.spec.ts has those that both formats share.

const COUNT = 2000;

function list<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

/** Checks a round trip, and returns the size of the message. */
function sizeOf(value: unknown): number {
  const bytes = encode(value);
  expectSame(decode(bytes), value);
  return bytes.length;
}

const scattered = (i: number) => (i * 7919) % 30_011;
const record = (i: number) => ({ id: scattered(i), name: `name ${i}`, at: { x: i / 3, y: scattered(i + 1) } });

describe("one odd element does not change the form of the others", () => {
  const lists: Record<string, (i: number) => unknown> = {
    bytes: i => i % 256,
    "16-bit integers": scattered,
    "negative integers": i => -scattered(i),
    doubles: i => i + 0.5,
    strings: i => `a name of more than 31 characters, ${i}`,
    "repeated strings": i => `a repeated name, ${i % 7}`,
    Dates: i => new Date(1.7e12 + i * 1000),
    pairs: i => [scattered(i), i + 0.5],
    arrays: i => list(i % 4, k => scattered(i + k)),
    records: record,
  };
  const odd = [
    1e9,
    -0,
    0.5,
    null,
    undefined,
    "\ud800",
    "x".repeat(300),
    "x".repeat(70_000),
    5n,
    {},
    { other: 1, id: 2 },
  ];
  const oddArrays = [holed(2, { 1: 5 }), Object.freeze([1, 2]), list(70_000, () => true)];

  for (const [name, make] of Object.entries(lists)) {
    test(`among ${name}`, () => {
      const values = list(COUNT, make);
      const uniform = sizeOf(values);
      for (const [n, one] of [...odd, ...oddArrays, values[5]].entries()) {
        const alone = encode(one).length;
        const at = [0, 777, COUNT - 1][n % 3]!;
        // Each of the splits that it causes takes a bit per element.
        expect(sizeOf(values.with(at, one)) - alone, `${n} at ${at}`).toBeLessThan(uniform + COUNT * 0.55);
      }
    });
  }

  test("if it was written before", () => {
    const records = list(COUNT, record);
    for (const at of [0, COUNT - 1]) expect(sizeOf([records[at], records])).toBeLessThan(sizeOf(records) + COUNT / 4);
  });

  test("after any number of nulls", () => {
    const values = list(COUNT, i => `a repeated name, ${i % 7}`);
    expect(sizeOf([...list(5000, () => null), ...values])).toBeLessThan(7200);
  });

  test("among the keys of a Map and the members of a Set", () => {
    const records = list(COUNT, record);
    const uniform = sizeOf(records);
    expect(sizeOf(new Set(records))).toBeLessThan(uniform + 10);
    expect(sizeOf(new Map(records.map(one => [one, true])))).toBeLessThan(uniform + COUNT + 20);
    expect(sizeOf(new Map(records.map((one, i) => [BigInt(i), one])))).toBeLessThan(uniform + COUNT * 10 + 20);
  });
});

describe("sizes", () => {
  test("records of a few shapes take as much as a list for each shape, and a bit per record and shape", () => {
    const shapes = [record, (i: number) => ({ ...record(i), note: i }), (i: number) => ({ kind: i, size: i / 7 })];
    const mixed = list(COUNT * 3, i => shapes[scattered(i) % 3]!(i));
    const apart = Object.values(Object.groupBy(mixed, one => Object.keys(one).length));
    expect(sizeOf(mixed)).toBeLessThan(sizeOf(apart) + mixed.length / 4);
  });

  test("coordinates take only their numbers, in one list or in many short ones", () => {
    expect(sizeOf(list(COUNT, i => [scattered(i), scattered(i + 1)]))).toBeLessThan(COUNT * 4 + 50);
    expect(sizeOf(list(COUNT, i => [i / 3, i / 7, i + 0.5]))).toBeLessThan(COUNT * 24 + 50);
    const rings = list(100, n => ({ id: n, rings: [list(20, i => [n + i / 7 + 0.1, i + 0.5])] }));
    expect(sizeOf(rings)).toBeLessThan(COUNT * 16 + 400);
    expect(sizeOf(list(40, i => [i + 0.5, i + 0.25]))).toBeLessThan(40 * 16 + 40);
  });

  test("repeated strings take an index each, also if they are sorted or many", () => {
    expect(sizeOf(list(COUNT, i => `a repeated name, ${i % 100}`))).toBeLessThan(COUNT + 2200);
    expect(sizeOf(list(COUNT, i => `a repeated name, ${Math.floor(i / 10)}`))).toBeLessThan(COUNT + 4400);
    expect(sizeOf(list(COUNT * 10, i => `a repeated name, ${scattered(i) % 1000}`))).toBeLessThan(COUNT * 20 + 22_000);
  });

  test("objects that repeat take a number each", () => {
    const few = list(50, record);
    expect(sizeOf(list(COUNT, i => few[i % 50]))).toBeLessThan(sizeOf(few) + COUNT * 1.2);
  });

  test("strings of more than 2^24 characters in all stay packed, in an array and as the keys of a Map", () => {
    const strings = list(70_000, i => `é${i}`.padEnd(250, "."));
    const packed = 70_000 * 252 + 50;
    const bytes = encode(strings);
    expect(bytes.length).toBeLessThan(packed);
    expect(decode(bytes)).toEqual(strings);
    expect(encode(strings.with(50_000, "\ud800")).length).toBeLessThan(packed + 70_000 / 8);
    expect(encode(new Map(strings.map(key => [key, { first: 1, second: 2 }]))).length).toBeLessThan(packed + 140_100);
  });
});

describe("any long list survives a round trip", () => {
  test("with its shared objects and cycles, in an array, a Set and a Map, and in format 1", async () => {
    await fc.assert(
      fc.property(longLists, build => {
        const value = build(true);
        for (const one of [value, new Set(value), new Map(value.map((key, i) => [key, value.at(-i)]))]) {
          expectSame(decode(encode(one)), one);
        }
        const old = encodeIn(1, value);
        expect(formatOf(old)).toBe(1);
        expectSame(decode(old), value);
      }),
      { numRuns: scaled(50, 3000) },
    );
  }, 120_000);

  test("in several lists that overlap in at most a few elements", async () => {
    const cuts = fc.array(fc.tuple(fc.integer({ min: 1, max: 150 }), fc.nat(2)), { minLength: 2, maxLength: 8 });
    await fc.assert(
      fc.property(longLists, cuts, (build, cuts) => {
        const values = list(3, () => build(false)).flat();
        let end = 0;
        const parts = cuts.map(([length, overlap]) => {
          const start = end;
          end += length;
          return [...values.slice(start, end), ...list(overlap, k => values[scattered(start + k) % values.length])];
        });
        expectSame(decode(encode({ ...parts })), { ...parts });
      }),
      { numRuns: scaled(50, 2000) },
    );
  }, 120_000);

  test("without identity", async () => {
    await fc.assert(
      fc.property(longLists, build => expectSame(decode(encode(build(false), { identity: false })), build(false))),
      { numRuns: scaled(50, 1000) },
    );
  }, 120_000);

  test("with holes", () => {
    for (const make of [scattered, record, String]) {
      const values: unknown[] = list<unknown>(200, make);
      delete values[150];
      sizeOf(values);
    }
  });

  test("that contains only itself", () => {
    const values: unknown[] = list(100, () => null);
    values.fill(values);
    for (const format of [1, 2] as const) expectSame(decode(encodeIn(format, values)), values);
  });

  test("of more kinds than can be split off", () => {
    // Each shape has a third of the records that are left.
    const shapeOf = (i: number) => Math.floor(Math.log((scattered(i) + 1) / 30_012) / Math.log(2 / 3));
    const values: unknown[] = list(10_000, i => ({ id: i, [`key${shapeOf(i)}`]: i }));
    sizeOf([...values, ...values.slice(0, 300)]);
  });

  test("at the depths where packing ends", () => {
    for (let depth = 122; depth < 130; depth++) {
      let value: unknown = list(100, i => (i % 3 === 0 ? [i, [i, `${i % 2}`]] : record(i)));
      for (let i = 0; i < depth; i++) value = [value];
      sizeOf(value);
    }
  });
});

describe("an object of a long list stays one object wherever else it occurs", () => {
  const kinds: Record<string, (i: number) => object> = {
    "varied pairs": i => [i, scattered(i)],
    "similar pairs": i => [i % 7, i % 11],
    "equal pairs": () => [0, 0],
    "similar records": i => ({ a: i % 7, b: `${i % 11}` }),
    arrays: i => list(i % 4, k => k),
  };

  for (const [name, make] of Object.entries(kinds)) {
    test(name, () => {
      const values = list(600, make);
      const one = values[401]!;
      const others = (count: number) => list(count, make);
      const places = [[one], [...others(40), one], list(300, i => new Set([i === 299 ? one : make(i)]))];
      for (const place of [
        ...places,
        [...others(3000), one],
        list(100, i => (i === 50 ? one : list(i % 5, () => 0))),
      ]) {
        sizeOf([values, place]);
        sizeOf([place, values]);
      }
      for (const at of [0, 400, 599]) sizeOf(values.with(at, one));
    });
  }

  test("also if a getter adds a property to it or to another", () => {
    const lazy = (id: number, adds: boolean) => ({
      id,
      get lazy() {
        return adds ? Object.assign(this, { cached: id }).cached : id;
      },
    });
    for (const adding of [0, 50]) {
      const values = list(100, id => lazy(id, id === adding));
      const [back, one] = decode(encode([values, values[50]])) as [object[], object];
      expect(one).toBe(back[50]!);
    }
    const values = list(100, id => lazy(id, true));
    const others = list<object>(100, id => (id === 41 ? values[50]! : Object.assign(lazy(id, false), { cached: id })));
    const [first, second] = decode(encode([values, others])) as object[][];
    expect(second![41]).toBe(first![50]!);
  });
});

test("a column of integers has the bytes of plain MessagePack, also after shapes have taken negative integers", () => {
  const edges = [0, 3, 5, 7, 8, 15, 16, 31].flatMap(bits => [2 ** bits - 1, 2 ** bits, -(2 ** bits), -(2 ** bits) - 1]);
  for (const last of [1, 2 ** 31]) {
    const column = [...list(400, i => (i % 33) - 32), ...edges.filter(edge => edge === (edge | 0)), last];
    const records = column.map(a => ({ a, b: true }));
    expect(encode(records).toHex()).toContain(encode(column).toHex());
    const shaped = list(30, i => list(3, () => ({ [`a key of shape ${i}`]: i })));
    for (const count of [3, 30]) sizeOf([shaped.slice(0, count), records]);
  }
});

test("a row stays shared if its getter replaces itself, which reorders its keys", () => {
  const makeRow = (id: number) => ({
    get total(): number {
      Reflect.deleteProperty(this, "total");
      Object.assign(this, { total: id * 2 });
      return id * 2;
    },
    id,
  });
  for (const format of [1, 2] as const) {
    for (const length of [1, 100]) {
      const rows = list(100, makeRow);
      const others = list(length, id => ({ id, total: 0 })).with(length >> 1, rows[5]!);
      const [first, second] = decode(encodeIn(format, [rows, others])) as object[][];
      expect(second![length >> 1]).toBe(first![5]!);
    }
  }
});

describe("a reducer's arguments are complete", () => {
  class Total {
    readonly sum: number;
    constructor(readonly row: object) {
      this.sum = Object.values(row)[0];
    }
    [Symbol.for("plasmid.reduce")]() {
      return [Total, [this.row]];
    }
  }
  beforeAll(() => void register("lists.Total", Total));
  afterAll(() => unregister("lists.Total"));

  const rows: Record<string, (i: number, total: unknown) => object> = {
    records: (id, total) => (id === 70 ? { id } : { id, total }),
    tuples: (id, total) => [id, total],
    arrays: (id, total) => [id, total, ...list(id % 3, String)],
  };
  for (const [name, make] of Object.entries(rows)) {
    test(`if they are other ${name} of its list`, () => {
      const values = list(100, id => make(id, null));
      values[60] = make(60, new Total(values[9]!));
      const back = decode(encode(values)) as object[];
      expect(Object.values(back[60]!)[1].sum).toBe(9);
      expectSame(back, values);
    });
  }

  class Snapshot {
    declare id: number;
    constructor(readonly source?: object) {}
    [Symbol.for("plasmid.reduce")]() {
      return [Snapshot, [], this.source];
    }
  }
  class Link {
    readonly id: number;
    constructor(readonly link: { row: { id: number } }) {
      this.id = link.row.id;
    }
    [Symbol.for("plasmid.reduce")]() {
      return [Link, [this.link]];
    }
  }
  beforeAll(() => void [register("lists.Snapshot", Snapshot), register("lists.Link", Link)]);
  afterAll(() => void [unregister("lists.Snapshot"), unregister("lists.Link")]);

  for (const levels of [0, 200]) {
    const nest = (value: unknown) => list(levels, String).reduce(inner => [inner], value);
    const idIn = (values: { item: unknown }[]) => {
      let { item } = (decode(encode(values)) as typeof values)[60]!;
      while (Array.isArray(item)) item = item[0];
      return (item as { id: number }).id;
    };
    const makeRows = () => list(600, id => ({ id, item: null as unknown }));

    test(`and so is its state, ${levels} levels deep`, () => {
      const values = makeRows();
      values[60]!.item = nest(new Snapshot(values[9]));
      expect(idIn(values)).toBe(9);
    });

    test(`if they lead to another row through a shared object, ${levels} levels deep`, () => {
      const values = makeRows();
      const link = { row: values[9]! };
      values[50]!.item = link;
      values[60]!.item = nest(new Link(link));
      expect(idIn(values)).toBe(9);
    });
  }

  test("and rows that refer to each other stay packed inside its arguments, or beside it", () => {
    const values = list(100, id => ({ id, previous: null as unknown, total: new Total({ id }) }));
    for (let i = 1; i < values.length; i++) values[i]!.previous = values[i - 1];
    expect(String(explain(values))).toContain("by column");
    expect(String(explain(new Total(values), { depth: 10 }))).toContain("by column");
  });

  test("a cycle through them is accepted if the argument comes first in the list", () => {
    const owner = { amount: 5, total: null as unknown };
    owner.total = new Total(owner);
    for (const value of [
      [owner, ...list(600, id => ({ id, total: owner.total }))],
      list(100, id => (id === 0 ? [id, owner] : [owner.total, id])),
      new Map<unknown, unknown>([[{}, owner], [owner.total, 1], ...list(100, id => [{}, id] as const)]),
    ]) {
      const encoder = new Encoder();
      expectSame(decode(encoder.encode(value)), value);
      expect(encoder.format).toBe(2);
    }
  });

  test("also in format 1", () => {
    const values = list(100, id => ({ id, total: null as Total | null }));
    values[60]!.total = new Total(values[9]!);
    expect((decode(encodeIn(1, values)) as typeof values)[60]!.total!.sum).toBe(9);
  });

  test("and the list stays packed if they are shared with anything else", () => {
    const shared = { amount: 5 };
    expect(String(explain(list(100, id => ({ id, total: new Total(shared) }))))).toContain("by column");
  });
});

test("getters run once, wherever a list has an odd record", () => {
  for (const at of [0, 1, 50, 99]) {
    let reads = 0;
    const values: unknown[] = list(100, i => ({
      id: i,
      get count() {
        return ++reads;
      },
    }));
    encode(values.with(at, { other: 1 }));
    expect(reads).toBe(99);
  }
});

test("the getter of an object that fills a list runs once", () => {
  let reads = 0;
  const shared = Object.defineProperty({ id: 1 }, "count", {
    enumerable: true,
    configurable: true,
    get: () => ++reads,
  });
  const back = decode(encode(list(100, () => shared))) as object[];
  expect([reads, new Set(back).size]).toEqual([1, 1]);
});

test("keys and members of a long Map or Set may decode to one object", () => {
  const refs = list(2, () => ({ [Symbol.for("plasmid.ref")]: true }));
  const keys = [...list(100, i => `key ${i}`), ...refs];
  for (const value of [new Set(keys), new Map(keys.map(key => [key, 1]))]) {
    const back = decode(encode(value, { references: { index: () => 0 } }), { references: [{}] }) as Set<unknown>;
    expect(back.size).toBe(101);
  }
});

test("splits and dictionaries count neither towards maxDepth nor twice towards maxElements", () => {
  const values = list(1000, i => (i % 2 === 0 ? scattered(i) : `name ${i}`));
  expect(decode(encode(values), { maxDepth: 1, maxElements: 1000 })).toEqual(values);
  expect(() => decode(encode(values), { maxElements: 999 })).toThrow("maxElements");
  const pairs = encode(list(1000, i => [i, `${i % 3}`]));
  expect(decode(pairs, { maxDepth: 2 })).toHaveLength(1000);
  expect(() => decode(pairs, { maxDepth: 1 })).toThrow("nested deeper");
});

describe("the decoder", () => {
  const ext = (code: string, payload: string) => {
    const size = payload.replaceAll(" ", "").length / 2;
    return `c7 ${size.toString(16).padStart(2, "0")} ${code} ${payload}`;
  };
  const array = (code: string, payload: string, flags = "00") =>
    ext("7f", `02 ${flags} ${ext("19", ext(code, payload))}`);
  const splits = (count: number): string => `01 01 90 ${count === 1 ? "91 07" : ext("7d", splits(count - 1))}`;
  const bytesOf = (hex: string) => Uint8Array.fromHex(hex.replaceAll(" ", ""));
  const refused: [string, string, RegExp][] = [
    ["a dictionary in format 1", ext("19", ext("7b", "90 90")), /in a message of format 1/],
    ["tuples in format 1", ext("19", ext("7c", "02 00 90 90")), /in a message of format 1/],
    ["a split list in format 1", ext("19", ext("7d", "00 90 90")), /in a message of format 1/],
    ["a split list outside of a container", ext("7f", `02 00 ${ext("7d", "00 90 90")}`), /outside of a packed/],
    ["a dictionary of objects", array("7b", "91 80 92 00 00"), /not a string or null/],
    ["a long entry", `c8 010e 7f 02 00 c8 0108 19 c8 0104 7b 91 d9 ff ${"61".repeat(255)} 91 00`, /255 or more/],
    ["an index beyond the dictionary", array("7b", "91 a0 91 01"), /not among the 1 entries/],
    ["an index that is a string", array("7b", "91 a0 91 a1 30"), /not among the 1 entries/],
    ["a dictionary that ends early", array("7b", "90 90 00"), /match the declared size/],
    ["tuples of one element", array("7c", "01 01 91 01"), /the minimum is 2/],
    ["more tuples than bytes", array("7c", "02 ce ff ff ff ff", "01"), /elements exceed/],
    ["more columns than bytes", array("7c", "ce ff ff ff ff 00 90"), /cut off/],
    ["tuples with columns of different lengths", array("7c", "02 01 91 01 90"), /0 values for 1/],
    ["tuples that end early", array("7c", "02 00 90 90 00"), /match the declared size/],
    ["more split elements than bits", array("7d", "ce ff ff ff ff 00 90 90"), /too short/],
    ["split lists with too few elements", array("7d", "02 01 90 91 01"), /don't match its 0 and 1/],
    ["split lists with the wrong bits", array("7d", "02 03 91 01 91 01"), /don't match its 1 and 1/],
    ["a split list that ends early", array("7d", "00 90 90 00"), /match the declared size/],
    ["nine split lists in each other", array("7d", splits(9)), /more than 8/],
  ];

  for (const [about, hex, message] of refused) {
    test(`refuses ${about}`, () => {
      expect(() => decode(bytesOf(hex))).toThrow(DecodeError);
      expect(() => decode(bytesOf(hex))).toThrow(message);
    });
  }

  test("accepts eight split lists in each other", () => expect(decode(bytesOf(array("7d", splits(8))))).toEqual([7]));

  test("throws only DecodeErrors for a message that is truncated or changed at any byte", () => {
    const values: unknown[] = list(70, i =>
      i % 2 === 0 ? [i * 3, `n${i % 3}`] : { id: i, wide: i === 9 ? 1e9 : i * 99 },
    );
    const decoder = new Decoder();
    const attempt = (message: Uint8Array) => {
      try {
        decoder.decode(message);
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
      }
    };
    for (const value of [values, [...values, values[2]]]) {
      const bytes = encode(value);
      for (let at = 0; at < bytes.length; at++) {
        attempt(bytes.slice(0, at));
        for (const byte of [0, 1, 0x7b, 0x7d, 0x80, 0xff, bytes[at]! ^ 1]) attempt(bytes.with(at, byte));
      }
      expectSame(decoder.decode(bytes), value);
    }
  });
});

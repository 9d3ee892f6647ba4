import "../../support/code-budget.ts";
import { describe, expect, test } from "bun:test";
import { DecodeError, Decoder, decode, encode } from "../../../src/codec/index.ts";
import { codePoint } from "../../support/code-point.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { encodeIn } from "../in-format.ts";
import { expectSame } from "../same.ts";

const MIN = 64;
const EXT_GRAPH = 0x7f;
const PACKED = [0x19, 0x1a, 0x1b];

/** Returns the extension type that a message starts with; for a graph, that of its content. */
function codeOf(bytes: Uint8Array): number {
  const inner = bytes[0] === 0xc7 ? 2 : 5;
  return bytes[inner] === EXT_GRAPH ? codeOf(bytes.subarray(inner + 2)) : bytes[inner]!;
}

function list<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

/** Checks a round trip in both formats, and whether format 1 packs the value. */
function roundTrip(value: unknown, packed = true): void {
  const bytes = encodeIn(1, value);
  expect(PACKED.includes(codeOf(bytes))).toBe(packed);
  expectSame(decode(bytes), value);
  expectSame(decode(encode(value)), value);
}

const number = fc.oneof(fc.double(), fc.integer(), fc.constantFrom(-0, Number.NaN, 2 ** 53, -(2 ** 31), 2 ** 31));
const text = fc.oneof(fc.string({ maxLength: 8 }), fc.string({ unit: codePoint, maxLength: 5 }));
const scalar = fc.oneof(number, text, fc.boolean(), fc.constant(null), fc.constant(undefined), fc.bigInt());
/** Arrays of one type of value, which can be packed, and sometimes with a value of another type. */
const column = fc.oneof(
  ...(
    [
      number,
      text,
      fc.integer({ min: -200, max: 300 }),
      fc.date({ noInvalidDate: false }),
      fc.boolean(),
    ] as fc.Arbitrary<unknown>[]
  ).map(of =>
    fc.oneof(
      fc.array(of, { minLength: MIN, maxLength: 90 }),
      fc.array(fc.oneof({ weight: 50, arbitrary: of }, scalar), {
        minLength: MIN,
        maxLength: 90,
      }),
    ),
  ),
);

describe("arrays of at least 64 elements can be packed, and survive a round trip", () => {
  test("any values survive in an array, a Set and a Map", async () => {
    await fc.assert(
      fc.property(column, values => {
        expectSame(decode(encode(values)), values);
        expectSame(decode(encode(new Set(values))), new Set(values));
        expectSame(
          decode(encode(new Map(values.map((value, i) => [value, i])))),
          new Map(values.map((v, i) => [v, i])),
        );
      }),
    );
  });

  test("records with any keys and values survive", async () => {
    const key = fc.oneof(
      fc.string({ maxLength: 6 }),
      fc.constantFrom("__proto__", "toString", "1", "\ud800", 'a"\\\n'),
    );
    await fc.assert(
      fc.property(
        fc.uniqueArray(key, { maxLength: 5 }),
        fc.array(column, { minLength: 5, maxLength: 5 }),
        (keys, columns) => {
          const records = list(MIN, i => Object.fromEntries(keys.map((name, k) => [name, columns[k]![i]])));
          const large = list(9, () => structuredClone(records)).flat();
          for (const value of [records, large, [records, records]]) expectSame(decode(encode(value)), value);
        },
      ),
      { numRuns: scaled(10, 50) },
    );
  });

  test("arrays of arrays and nulls survive, whether they are packed or not", async () => {
    const row = fc.option(
      fc.array(fc.oneof(fc.integer(), fc.string(), fc.constant(undefined), fc.double()), { maxLength: 5 }),
    );
    await fc.assert(
      fc.property(fc.array(row, { minLength: MIN, maxLength: 90 }), fc.nat({ max: 300 }), (rows, length) => {
        const long = [...rows, list(length, i => i)];
        for (const value of [rows, long, list(MIN, i => ({ id: i, row: long[i] })), [long, long, { rows }]]) {
          expectSame(decode(encode(value)), value);
        }
      }),
      { numRuns: scaled(10, 50) },
    );
    roundTrip(list(MIN, i => (i === 0 ? [] : [[i], [[i, "a"]]])));
    roundTrip(
      list(MIN, () => list(MIN + 1, i => i * 1000)),
      false,
    );
    for (const odd of [new Array(2), Object.assign([1], { named: 1 }), 5, { length: 1 }]) {
      roundTrip(
        list(MIN, i => (i === 9 ? odd : [i])),
        false,
      );
    }
  });

  test("a getter inside of an array may change the adjacent arrays", () => {
    const rows: unknown[][] = list(MIN, i => [i, i]);
    Object.defineProperty(rows[10]!, 0, {
      enumerable: true,
      configurable: true,
      get: () => {
        rows[5]!.length = 0;
        rows[11]!.push(1, 2, 3);
        return "got";
      },
    });
    const back = decode(encode(rows)) as unknown[][];
    expect(back).toHaveLength(MIN);
    expect(back[10]).toEqual(["got", 10]);
    expect(back[63]).toEqual([63, 63]);
  });

  test("wide integers and doubles are packed, but small integers are not, even with one double", () => {
    for (const far of [-0x21, -0x80, 0xff, -0x8000, 0xffff, -(2 ** 31), 2 ** 31 - 1]) {
      roundTrip(list(MIN, i => (i === 9 ? far : i)));
    }
    roundTrip(list(MIN, i => i + 0.5));
    roundTrip(list(MIN, i => (i % 2 === 0 ? 2 ** 40 : -0)));
    roundTrip(
      list(MIN, i => i),
      false,
    );
    roundTrip(
      list(MIN, i => (i === 9 ? 0.5 : i)),
      false,
    );
  });

  test("strings and nulls are packed, unless one string is much longer than the others", () => {
    for (const length of [0, 1, 254, 255, 256]) roundTrip(list(100, i => (i === 7 ? "x".repeat(length) : `né${i}`)));
    roundTrip(list(100, i => (i % 3 === 0 ? null : `n${i}`)));
    roundTrip(
      list(100, i => (i === 7 ? "x".repeat(70_000) : "n")),
      false,
    );
  });

  test("adjacent strings with halves of a surrogate pair are not joined", () => {
    roundTrip(list(200, i => (i % 2 === 0 ? "a\ud83d" : "\ude00b")));
    roundTrip(
      list(200, i => (i % 2 === 0 ? "\ude00b" : "a\ud83d.")),
      false,
    );
  });

  test("strings with non-ASCII characters survive across several decoding windows", async () => {
    for (const text of ["é", "☃", "😀", "a😀", "né☃😀"]) {
      for (let shift = 0; shift < 4; shift++) roundTrip(["x".repeat(shift), ...list(3000, i => text.repeat(i % 4))]);
    }
    roundTrip(list(100, i => "☃".repeat(i % 50 === 7 ? 9000 : i % 5)));
    roundTrip(list(3000, i => (i % 7 === 0 ? null : i % 3 === 0 ? "" : `né${i}`)));
    const long = fc.array(fc.string({ unit: "grapheme", maxLength: 40 }), { minLength: 500, maxLength: 700 });
    await fc.assert(
      fc.property(long, texts => expectSame(decode(encode(texts)), texts)),
      { numRuns: scaled(3, 20) },
    );
  });

  test("halves of a surrogate pair stay separate across several decoding windows", () => {
    roundTrip(list(6000, i => (i % 2 === 0 ? "a\ud83d" : "\ude00b")));
    roundTrip(
      list(6000, i => (i % 2 === 0 ? "\ud83d" : i % 99 === 0 ? null : "\ude00")),
      false,
    );
    roundTrip(list(6000, i => (i % 2 === 0 ? "é\ud83d" : i % 5 === 0 ? "\ude00b" : "\ude00")));
  });

  test("valid and invalid Dates are packed, but a repeated Date is not", () => {
    roundTrip(list(MIN, i => new Date(i * 1000)));
    roundTrip(list(MIN, i => new Date(i === 3 ? Number.NaN : -i)));
    const same = new Date(5);
    roundTrip(
      list(MIN, () => same),
      false,
    );
  });

  test("arrays below 64 elements, and records with one key or different key orders, are not packed", () => {
    expect(encode(list(MIN - 1, i => i + 0.5))[0]).toBe(0xdc);
    expect(
      encodeIn(
        1,
        list(MIN, i => (i === 60 ? { b: 1, a: 1 } : { a: 1, b: 1 })),
      )[0],
    ).toBe(0xdc);
    expect(
      encodeIn(
        1,
        list(MIN, () => ({ a: 1 })),
      )[0],
    ).toBe(0xdc);
  });
});

describe("identity in packed arrays", () => {
  test("arrays may contain each other, themselves and the packed array, and be referred to later", () => {
    const rows: unknown[][] = list(100, i => [i]);
    for (const [i, row] of rows.entries()) row.push(rows[(i * 7) % 100], rows, row);
    roundTrip(rows);
    const { first } = decode(encode({ rows, first: rows[5] })) as { first: unknown[] };
    expect(first[0]).toBe(5);
    const one = [1];
    roundTrip(
      list(100, i => (i === 3 || i === 80 ? one : [i])),
      false,
    );
    roundTrip([one, list(100, i => (i === 3 ? one : [i]))], false);
  });

  test("records may refer to each other and to the packed array, and be referred to later", () => {
    const nodes = list(300, i => ({ id: i, next: null as unknown, list: null as unknown, made: new Date(i) }));
    nodes.forEach((node, i) => {
      node.next = nodes[(i + 1) % 300];
      node.list = nodes;
    });
    roundTrip(nodes);
    const { first, made } = decode(encode({ nodes, first: nodes[5], made: nodes[6]!.made })) as Record<string, unknown>;
    expect((first as { id: number }).id).toBe(5);
    expect(made).toEqual(new Date(6));
  });

  test("records with back references of each width, or with null, survive", () => {
    for (const count of [100, 300, 70_000]) {
      const nodes = list(count, i => ({ id: i, next: null as unknown }));
      nodes.forEach((node, i) => {
        node.next = i % 3 === 1 ? null : nodes[(i * 7) % count];
      });
      roundTrip(nodes);
    }
  });

  test("an object that occurs twice in an array, or also before it, stays one object", () => {
    const one = { a: 1, b: 2 };
    const records = list(100, i => (i === 50 || i === 70 ? one : { a: i, b: i }));
    expectSame(decode(encode(records)), records);
    const once = records.slice(0, 69);
    const values = [list(20, i => ({ i })), [one, once], once, { records }];
    expectSame(decode(encode(values)), values);
  });

  test("views in records still share one buffer", () => {
    const { buffer } = new Uint8Array(800);
    const records = list(100, i => ({ id: i, view: new Float64Array(buffer, i * 8, 1), buffer }));
    const back = decode(encode(records)) as typeof records;
    expectSame(back, records);
    expect(back.every(one => one.view.buffer === back[0]!.buffer)).toBe(true);
  });

  test("a Map that contains itself survives", () => {
    const map = new Map<unknown, unknown>(list(100, i => [`k${i}`, i === 50 ? null : i]));
    map.set("k50", map);
    expectSame(decode(encode(map)), map);
  });

  test("a Set that contains itself survives", () => {
    const set = new Set<unknown>(list(100, i => `k${i}`));
    set.add(set);
    expectSame(decode(encode(set)), set);
  });
});

describe("each value is read only once", () => {
  test("a getter in a record may change the next record", () => {
    const records: Record<string, unknown>[] = list(100, i => ({ a: i, b: i }));
    const next = records[11]!;
    Object.defineProperty(records[10]!, "a", {
      enumerable: true,
      get() {
        delete next.b;
        return "got";
      },
    });
    const back = decode(encode(records)) as typeof records;
    expect(back[10]).toEqual({ a: "got", b: 10 });
    expect(Object.keys(back[11]!)).toEqual(["a"]);
  });

  test("an accessor whose value changes is encoded with its first value", () => {
    const array: unknown[] = list(100, i => i * 1000);
    let turn = 0;
    Object.defineProperty(array, 5, { enumerable: true, get: () => (turn++ === 0 ? 7 : { valueOf: () => 9 }) });
    expect((decode(encode(array)) as unknown[])[5]).toBe(7);
  });

  test("a Proxy decodes to a plain object with the same properties", () => {
    const records = list(100, i => new Proxy({ a: i, b: i }, {}));
    expect(decode(encode(records))).toEqual(list(100, i => ({ a: i, b: i })));
  });
});

describe("nesting", () => {
  test("records inside of records survive in a packed array", () => {
    roundTrip(list(600, i => ({ id: i, at: { x: i / 7, y: -i, in: { deep: `${i}`, i } } })));
  });

  test("packed arrays survive when they are nested deeper than the recursion limit", () => {
    let value: unknown = list(100, i => ({ a: i, b: `${i}` }));
    for (let i = 0; i < 1000; i++) value = i % 2 === 0 ? [value] : { value };
    expectSame(decode(encode(value)), value);
    for (let depth = 120; depth < 136; depth++) {
      let inner: unknown = list(100, i => ({ a: i, b: { c: i, d: `${i}` } }));
      for (let i = 0; i < depth; i++) inner = [inner];
      expectSame(decode(encode(inner)), inner);
    }
  });
});

describe("the decoder of packed data", () => {
  const keys = "92 a161 a162";
  const ext = (code: string, payload: string) => {
    const size = payload.replaceAll(" ", "").length / 2;
    return `c7 ${size.toString(16).padStart(2, "0")} ${code} ${payload}`;
  };
  const graph = (value: string) => ext("7f", `01 ${value}`);
  const array = (code: string, payload: string) => ext("19", ext(code, payload));
  const refused: [string, string, RegExp][] = [
    ["a packed list outside of a container", "c7 02 05 01 01", /outside of a packed container/],
    ["a packed array with a plain array inside", ext("19", "91 01"), /expected a packed list/],
    ["a packed array with another extension inside", array("00", "00 00"), /extension type 0 where a packed list/],
    ["numbers without a kind", array("05", ""), /without a payload/],
    ["numbers of an unknown kind", array("05", "07 01 01"), /of kind 7/],
    ["an incomplete number", array("05", "09 01"), /not a whole number/],
    ["more strings than bytes", array("06", "01 ce ff ff ff ff a0"), /elements exceed the message size/],
    ["strings with wrong lengths", array("06", "01 02 01 05 a2 61 62"), /their declared lengths/],
    ["strings that are not UTF-8", array("06", "01 02 01 01 a2 61 80"), /their declared lengths/],
    ["strings of an unknown kind", array("06", "09 02 01 01 a2 61 62"), /kind 9 in a packed list/],
    ["strings that end before the payload does", array("06", "01 02 01 01 a1 61 62"), /don't match the declared size/],
    ["a date beyond the range of Date", array("07", "09 00 00 00 00 00 00 f0 7f"), /outside the range of Date/],
    ["dates of an unknown kind", array("07", "05 00 00 00 00"), /of kind 5/],
    ["records with only one key", array("08", "91 a1 61 01 91 01"), /keys; the minimum is 2/],
    ["records with a repeated key", array("08", "92 a161 a161 01 91 01 91 01"), /repeated key/],
    ["records with columns of different lengths", array("08", `${keys} 01 91 01 92 01 01`), /2 values for 1 records/],
    ["more records than bytes", array("08", `${keys} ce ff ff ff ff 91 01`), /elements exceed the message size/],
    ["arrays of an unknown kind", array("0c", "02 01 00 90"), /kind 2 in a packed list/],
    ["more arrays than bytes", array("0c", "01 ce ff ff ff ff 90"), /elements exceed the message size/],
    ["arrays that are truncated within their lengths", array("0c", "04 05 00 00 90"), /cut off/],
    [
      "arrays with fewer elements than declared",
      array("0c", "01 02 01 02 92 01 02"),
      /declare 3 elements, but contain 2/,
    ],
    ["arrays that end before the payload does", array("0c", "01 01 01 91 01 01"), /don't match the declared size/],
    ["packed arrays outside of a container", "c7 04 0c 01 01 00 90", /outside of a packed container/],
    ["back references without a graph", array("09", "01 00"), /without a graph header/],
    ["a Map with fewer values than keys", ext("1a", "92 01 02 91 01"), /2 keys and 1 values/],
    ["a Map with a repeated key", ext("1a", "92 01 01 92 01 02"), /repeated key/],
    ["a Set with a repeated member", ext("1b", "92 01 01"), /repeated member/],
    ["back references without a payload", graph(array("09", "")), /without a payload/],
    ["a back reference to a missing object", graph(array("09", "01 05")), /only 1 came before/],
    ["a back reference to an incomplete list", graph(array("09", "01 00")), /not complete/],
    ["more records than bytes in a graph", graph(array("08", `${keys} ce 00 ff ff ff`)), /elements exceed/],
  ];

  for (const [about, hex, message] of refused) {
    test(`refuses ${about}`, () => {
      const bytes = Uint8Array.fromHex(hex.replaceAll(" ", ""));
      expect(() => decode(bytes)).toThrow(DecodeError);
      expect(() => decode(bytes)).toThrow(message);
    });
  }

  test("refuses non-ASCII strings if the sum of their lengths is wrong, or their bytes are not UTF-8", () => {
    const bytes = encodeIn(
      1,
      list(3000, i => `né😀${i % 10}`),
    );
    const lengths = bytes.indexOf(5, 20);
    expect(() => decode(bytes.with(lengths + 2000, 4))).toThrow(/their declared lengths/);
    expect(() => decode(bytes.with(lengths + 2000, 6))).toThrow(/their declared lengths/);
    // The sum of the lengths is right, but one string starts in the middle of a character.
    expect(decode(bytes.with(lengths + 2000, 4).with(lengths + 2001, 6))).toHaveLength(3000);
    expect(() => decode(bytes.with(bytes.length - 20_000, 0x80))).toThrow(/invalid UTF-8/);
  });

  test("throws only DecodeErrors for a message that is truncated or changed at any byte", () => {
    const nodes = list(70, i => ({ id: i * 999, name: `né${i}`, made: new Date(i), next: null as unknown }));
    for (const node of nodes) node.next = nodes[(node.id + 5) % 70];
    const value = { nodes, map: new Map(list(64, i => [`k${i}`, i / 3])), set: new Set(list(64, i => `s${i}`)) };
    const decoder = new Decoder();
    const bytes = encode(value);
    const attempt = (message: Uint8Array) => {
      try {
        decoder.decode(message);
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
      }
    };
    for (let end = 0; end < bytes.length; end++) attempt(bytes.slice(0, end));
    for (let at = 0; at < bytes.length; at++) {
      for (const byte of [0, 1, 0x7f, 0x80, 0xff, bytes[at]! ^ 1]) {
        const changed = bytes.slice();
        changed[at] = byte;
        attempt(changed);
      }
    }
    expectSame(decoder.decode(bytes), value);
  });
});

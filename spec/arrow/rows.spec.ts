import { beforeAll, describe, expect, test } from "bun:test";
import { buildFlatBuffer } from "../../src/arrow/ipc/flatbuffers.ts";
import { CONTINUATION, Kind, Version } from "../../src/arrow/ipc/messages.ts";
import { IpcReader } from "../../src/arrow/ipc/read.ts";
import { writeSchema } from "../../src/arrow/ipc/schema.ts";
import { writeIpc } from "../../src/arrow/ipc/write.ts";
import type { Elements, StoredArray, StoredField } from "../../src/arrow/stored.ts";
import { fromArrow, loadArrow, toArrow } from "../../src/formats/arrow.ts";
import { toJson } from "../../src/formats/to-json.ts";
import { scaled } from "../support/long.ts";
import { fileOf } from "./support.ts";

beforeAll(loadArrow);

type Column = readonly [field: StoredField, array: StoredArray];

/** A column whose buffers are exactly those given. */
function column(format: string, length: number, buffers: (Elements | null)[], ...children: Column[]): Column {
  return [
    { name: "x", format, nullable: true, children: children.map(([field]) => field) },
    { length, nullCount: 0, buffers, children: children.map(([, array]) => array) },
  ];
}

const withNulls = ([field, array]: Column, nullCount: number): Column => [field, { ...array, nullCount }];
const encoded = ([field, array]: Column, [values, part]: Column): Column => [
  { ...field, dictionary: values },
  { ...array, dictionary: [part] },
];

const streamOf = ([field, array]: Column) =>
  Buffer.concat(writeIpc({ fields: [field] }, [{ length: array.length, columns: [array] }], "stream"));
const jsonOf = (stream: Uint8Array) => toJson(fromArrow(stream)).replace(/\{"x":(.*?)\}(?=,\{"x"|\]$)/g, "$1");

const hex = (digits: string) => Uint8Array.fromHex(digits.replaceAll(" ", ""));
const ints = (...values: number[]) => Int32Array.from(values);
const longs = (...values: number[]) => BigInt64Array.from(values, BigInt);
const text = Buffer.from("abcdefghijklmnop");
const three = column("c", 3, [null, Int8Array.of(7, 8, 9)]);

describe("a file is refused for", () => {
  const ABCD = 0x64636261;
  const view = (...words: number[]) => column("vu", 1, [null, ints(...words), text]);
  const runs = (length: number, ...ends: number[]) =>
    column("+r", length, [], column("i", ends.length, [null, ints(...ends)]), three);
  const dense = (ids: string, offsets: Int32Array) => column("+ud:5", 2, [hex(ids), offsets], three);
  const nullKey = withNulls(column("c", 3, [hex("06"), hex("010203")]), 1);

  test.each<[string, Column, string]>([
    ["decreasing offsets", column("u", 2, [null, ints(0, 5, 3), text]), "offset 2 is 3"],
    ["a negative offset", column("z", 2, [null, ints(-1, 1, 3), text]), "offset 0 is -1"],
    ["a large offset", column("U", 2, [null, longs(0, 2 ** 32 + 1, 3), text]), "offset 1 is 4294967297"],
    ["a list beyond its values", column("+l", 2, [null, ints(0, 4, 3)], three), "offset 1 is 4"],
    ["a list view beyond its values", column("+vl", 1, [null, ints(2), ints(2)], three), "list 0 lies outside"],
    ["a negative size", column("+vL", 1, [null, longs(2), longs(-1)], three), "list 0 lies outside"],
    ["an index beyond its dictionary", encoded(column("C", 1, [null, hex("83")]), three), "index 131"],
    ["a negative index", encoded(column("l", 1, [null, longs(-1)]), three), "index -1"],
    ["a damaged dictionary", encoded(column("i", 1, [null, ints(0)]), view(-1, 0, 0, 0)), "negative length"],
    ["a view beyond its buffer", view(13, ABCD, 0, 4), "outside of its buffer"],
    ["a view without a buffer", view(13, ABCD, 1, 0), "outside of its buffer"],
    ["a view that has moved", view(13, ABCD, 0, 1), "does not match"],
    ["a view that has shrunk", view(3, ABCD, 0, 0), "more bytes than its length"],
    ["an unknown type id", dense("0506", ints(0, 1)), "unknown type id 6"],
    ["a union beyond its values", dense("0505", ints(0, 3)), "offset 3"],
    ["a union out of order", dense("0505", ints(1, 0)), "offset 0"],
    ["a repeated type id", column("+us:1,1", 1, [hex("01")], three, three), "distinct"],
    ["decreasing run ends", runs(4, 3, 2, 4), "run 1 ends at 2"],
    ["runs that end early", runs(4, 1, 3), "cover 3 of 4"],
    ["runs without values", runs(4, 1, 2, 3, 4), "lacks its end or its value"],
    ["nulls beside those of its runs", withNulls(runs(4, 4), 1), "cut off"],
    ["a wrong null count", withNulls(nullKey, 2), "declares 2 nulls, but has 1"],
    ["too many nulls in a fixed-size list", column("+w:3", 1, [null], withNulls(nullKey, 9)), "declares 9 nulls"],
    ["a null key", column("+m", 1, [null, ints(0, 3)], column("+s", 3, [null], nullKey, three)), "null key"],
    ["an impossible precision", column("d:10,0,32", 1, [null, ints(1)]), "cannot have 10 digits"],
    ["an invalid nested column", column("+s", 2, [null], column("u", 2, [null, ints(0, 5, 3), text])), "offset 2 is 3"],
  ])("%s", (_, damaged, message) => {
    expect(() => fromArrow(streamOf(damaged))).toThrow(message);
  });

  test("an index into dictionary values that only arrive in a later delta", () => {
    const stream = fileOf("pyarrow-deltas.arrows");
    const marker = Buffer.from(ints(CONTINUATION).buffer);
    const batch = stream.lastIndexOf(marker, -9);
    const delta = stream.lastIndexOf(marker, batch - 1);
    const late = Buffer.concat([stream.subarray(0, delta), stream.subarray(batch, -8), stream.subarray(delta, batch)]);
    expect(jsonOf(stream)).toBe("[[2,3],[1],[4],null,[2,3]]");
    expect(() => fromArrow(late)).toThrow("index 3, but its dictionary has 2 values");
  });
});

describe("merging dictionaries", () => {
  /** Writes one batch for each dictionary, whose only row has this index. */
  function write(dictionaries: Column[], index: Column = column("i", 1, [null, ints(0)])): Buffer {
    const columns = dictionaries.map(values => encoded(index, values));
    const batches = columns.map(([, array]) => ({ length: 1, columns: [array] }));
    return Buffer.concat(writeIpc({ fields: [columns[0]![0]] }, batches, "file"));
  }
  const twice = (values: Column) => write([values, values]);
  const nulls = (length: number) => withNulls(column("n", length, []), length);
  const runs = (length: number, values: Column) =>
    column("+r", length, [], column("s", 1, [null, Int16Array.of(length)]), values);
  const listOf = (items: Column) => column("+l", 1, [null, ints(0, items[1].length)], items);

  test.each<[string, Column, string]>([
    ["offsets", column("u", 2, [null, ints(0, 99, 3), text]), "offset 1 is 99"],
    ["a view", column("vu", 1, [null, ints(13, 0, 1, 0), text]), "view 0 lies outside"],
    ["a child", column("+s", 4, [null], three), "3 elements of 4"],
    ["a type id", column("+us:5", 1, [hex("06")], three), "unknown type id 6"],
    ["no values", column("c", 0, [null, hex("")]), "index 0, but its dictionary has 0 values"],
  ])("refuses damage from a store: %s", (_, values, message) => {
    expect(() => twice(values)).toThrow(message);
  });

  test("refuses values that would take far more memory than their input", () => {
    const views = Int32Array.from({ length: 4 * 4096 }, (_, i) => (i % 4 === 0 ? 2 ** 16 : 0));
    const overlapping = column("vz", 4096, [null, views, new Uint8Array(2 ** 16)]);
    for (const values of [listOf(overlapping), listOf(nulls(2 ** 30))])
      expect(() => twice(values)).toThrow("expand to more than 32 times their size");
  });

  test("refuses run ends that overflow", () => {
    const lists = [1, 2].map(value => listOf(runs(20_000, column("c", 1, [null, Int8Array.of(value)]))));
    expect(() => write(lists)).toThrow("40000 values are too many for 16-bit run ends");
  });

  test("uses the whole range of an unsigned index", () => {
    const from = (first: number) => column("i", 200, [null, Int32Array.from({ length: 200 }, (_, i) => first + i)]);
    const last = column("C", 1, [null, Uint8Array.of(199)]);
    expect(jsonOf(write([from(0), from(56)], last))).toBe("[199,255]");
    expect(() => write([from(0), from(57)], last)).toThrow("too many values for its index type, which allows 256");
  });

  test("does not merge values that differ only in their boundaries or nulls", () => {
    const pair = (split: number) => listOf(column("u", 2, [null, ints(0, split, 3), text]));
    const withNull = listOf(withNulls(column("u", 2, [hex("02"), ints(0, 0, 3), text]), 1));
    expect(jsonOf(write([pair(0), pair(1), withNull, pair(1)]))).toBe(
      '[["","abc"],["a","bc"],[null,"abc"],["a","bc"]]',
    );
  });

  test("merges the deltas of a nested dictionary, even if the outer one has none", () => {
    const [field, array] = encoded(column("i", 1, [null, ints(4)]), three);
    const file = write([column("+s", 1, [null], [field, { ...array, dictionary: [three[1], three[1]] }])]);
    expect(jsonOf(file)).toBe('[{"x":8}]');
    const [outer] = new IpcReader(file).read()[0]!.columns[0]!.dictionary!;
    expect(outer!.children![0]!.dictionary!.map(({ length }) => length)).toEqual([3]);
  });

  test("leaves deltas in a stream only if they cannot be joined", () => {
    const partsOf = (values: Column) => {
      const [field, array] = encoded(column("i", 1, [null, ints(0)]), values);
      const stream = streamOf([field, { ...array, dictionary: [values[1], values[1]] }]);
      return new IpcReader(stream).read()[0]!.columns[0]!.dictionary!.map(({ length }) => length);
    };
    expect([partsOf(three), partsOf(nulls(2 ** 29))]).toEqual([[6], [2 ** 29, 2 ** 29]]);
  });
});

test("a null may have any index or view, and the null count may be unknown", () => {
  const indexes = encoded(column("i", 2, [hex("02"), ints(99, 1)]), three);
  expect(jsonOf(streamOf(withNulls(indexes, -1)))).toBe("[null,8]");
  expect(jsonOf(streamOf(withNulls(column("vu", 1, [hex("00"), ints(99, 1, 2, 3)]), 1)))).toBe("[null]");
});

test("the entries of a map are written as not nullable, which pyarrow requires", () => {
  const map = column("+m", 1, [null, ints(0, 3)], column("+s", 3, [null], three, three));
  expect(fromArrow(streamOf(map)).schema.fields[0]!.type).toMatchObject({ children: [{ nullable: false }] });
});

test.each(["types.arrows", "deltas.arrows", "types-lz4.arrow"])(
  "pyarrow-%s with a changed byte is refused or round-trips",
  name => {
    const bytes = fileOf(`pyarrow-${name}`);
    let accepted = 0;
    for (let at = 0; at < bytes.length; at += scaled(19, 1)) {
      const damaged = Buffer.from(bytes);
      damaged[at]! += 1 + (at % 7);
      let table: ReturnType<typeof fromArrow>;
      try {
        table = fromArrow(damaged);
      } catch {
        continue;
      }
      expect(toJson(fromArrow(toArrow(table)))).toBe(toJson(table));
      accepted++;
    }
    expect(accepted).toBeGreaterThan(0);
  },
);

describe("big-endian", () => {
  function bigEndian(data: Column): Buffer {
    const stream = streamOf(data);
    const [, ...rest] = writeSchema({ fields: [data[0]] }, new Map());
    const schema = buildFlatBuffer([Version.V5, Kind.SCHEMA, { table: [1, ...rest] }, 0]);
    const prefix = Buffer.from(ints(CONTINUATION, schema.length).buffer);
    return Buffer.concat([prefix, schema, stream.subarray(8 + stream.readInt32LE(4))]);
  }
  const one = (format: string, digits: string) => column(format, 1, [null, hex(digits)]);
  const views = hex("00000002 61620000 00000000 00000000 0000000d 62636465 00000001 00000001");

  test.each<[string, Column, string]>([
    ["integers", withNulls(column("s", 3, [hex("05"), hex("0001 0000 fffe")]), 1), "[1,null,-2]"],
    ["floats", one("g", "3ff8000000000000"), "[1.5]"],
    ["booleans", column("b", 2, [null, hex("0100")]), "[true,false]"],
    ["fixed-size binaries", one("w:2", "0102"), "[[1,2]]"],
    ["decimals", one("d:30,2", "0000000000000001 0000000000000002"), "[184467440737095516.18]"],
    ["timestamps", one("tss:", "0000000000000001"), '["1970-01-01T00:00:01.000"]'],
    ["day-time intervals", one("tiD", "00000001 00000002"), "[[1,2]]"],
    ["month-day-nano intervals", one("tin", "00000001 00000002 0000000000000003"), "[[1,2,3]]"],
    ["strings", column("u", 1, [null, hex("00000001 00000003"), text]), '["bc"]'],
    ["views", column("vu", 2, [null, views, hex(""), text]), '["ab","bcdefghijklmn"]'],
    ["large lists", column("+L", 1, [null, hex("0000000000000001 0000000000000003")], three), "[[8,9]]"],
    ["list views", column("+vl", 1, [null, hex("00000001"), hex("00000002")], three), "[[8,9]]"],
    ["unions", column("+ud:4,5", 2, [hex("0405"), hex("00000001 00000002")], three, three), "[8,9]"],
    ["runs", column("+r", 2, [], one("i", "00000002"), three), "[7,7]"],
    ["dictionaries", encoded(one("s", "0001"), column("i", 2, [null, hex("00000005 00000006")])), "[6]"],
  ])("%s are converted", (_, data, json) => {
    expect(jsonOf(bigEndian(data))).toBe(json);
  });
});

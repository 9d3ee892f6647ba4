import { afterAll, beforeEach, describe, expect, test } from "bun:test";
import * as flechette from "@uwdata/flechette";
import * as arrow from "apache-arrow";
import { useArrow } from "../../src/arrow/index.ts";
import { encode } from "../../src/codec/index.ts";
import { StoredStream } from "../../src/formats/arrow.ts";
import { plain, through } from "./support.ts";

const columnOf = (table: unknown) => plain((table as flechette.Table).getChildAt(0));

const toApache = (table: flechette.Table) => arrow.tableFromIPC(flechette.tableToIPC(table, { format: "stream" })!);
const toFlechette = (table: arrow.Table) => flechette.tableFromIPC(arrow.tableToIPC(table));

beforeEach(() => {
  useArrow(flechette);
  useArrow(arrow);
});

const ROWS = 40;
/** Returns a column of values in which some are null. */
const withNulls = (make: (i: number) => unknown) =>
  Array.from({ length: ROWS }, (_, i) => (i % 5 === 3 || i > 36 ? null : make(i)));

const f = flechette;
const pair = { a: f.int32(), b: f.utf8() };
const columns: Record<string, [type: unknown, make: (i: number) => unknown]> = {
  null: [f.nullType(), () => null],
  bool: [f.bool(), i => i % 3 === 0],
  int8: [f.int8(), i => i - 9],
  uint16: [f.uint16(), i => i * 999],
  int32: [f.int32(), i => -i * 99_999],
  int64: [f.int64(), i => BigInt(i) * 99_999n],
  uint64: [f.uint64(), i => BigInt(i)],
  float16: [f.float16(), i => i / 2],
  float32: [f.float32(), i => i / 4],
  float64: [f.float64(), i => i / 3],
  utf8: [f.utf8(), i => "é".repeat(i % 7)],
  "large utf8": [f.largeUtf8(), i => `text ${i}`],
  binary: [f.binary(), i => new Uint8Array(i % 4).fill(i)],
  "large binary": [f.largeBinary(), i => new Uint8Array(i % 4).fill(i)],
  "fixed binary": [f.fixedSizeBinary(3), i => Uint8Array.of(i, 1, 2)],
  "decimal 128": [f.decimal(20, 3), i => i + 0.125],
  "decimal 256": [f.decimal(50, 3, 256), i => i + 0.125],
  "date in days": [f.dateDay(), i => new Date(i * 86_400_000)],
  "date in milliseconds": [f.dateMillisecond(), i => new Date(i * 86_400_000)],
  "time in seconds": [f.timeSecond(), i => i],
  "time in nanoseconds": [f.timeNanosecond(), i => BigInt(i)],
  "timestamp in seconds": [f.timestamp(f.TimeUnit.SECOND), i => new Date(i * 1000)],
  "timestamp with a time zone": [f.timestamp(f.TimeUnit.MICROSECOND, "Europe/Berlin"), i => new Date(i * 1000)],
  duration: [f.duration(f.TimeUnit.MICROSECOND), i => BigInt(i)],
  "interval of months": [f.interval(f.IntervalUnit.YEAR_MONTH), i => i],
  "interval of days": [f.interval(f.IntervalUnit.DAY_TIME), i => [i, 5]],
  "interval of all units": [f.interval(f.IntervalUnit.MONTH_DAY_NANO), i => [i, 5, 7]],
  dictionary: [f.dictionary(f.utf8(), f.int16(), true), i => `key ${i % 4}`],
  list: [f.list(f.int16()), i => Array.from({ length: i % 4 }, (_, j) => i + j)],
  "list of lists of text": [f.list(f.list(f.utf8())), i => [[`${i}`, null], [], ["x"]].slice(i % 3)],
  "large list": [f.largeList(f.float64()), i => [i, i / 2].slice(i % 3)],
  "fixed list": [f.fixedSizeList(f.int8(), 2), i => [i, -i]],
  "fixed list of bool": [f.fixedSizeList(f.bool(), 3), i => [i % 2 === 0, true, null]],
  struct: [f.struct(pair), i => ({ a: i, b: i % 4 === 0 ? null : `${i}` })],
  "list of structs": [f.list(f.struct(pair)), i => Array.from({ length: i % 3 }, () => ({ a: i, b: "b" }))],
  map: [f.map(f.utf8(), f.int32()), i => [[`${i}`, i] as const, ["x", 1] as const].slice(i % 2)],
};

/** Types that apache-arrow does not support. */
const flechetteOnly: typeof columns = {
  "run ends": [f.runEndEncoded(f.int32(), f.utf8()), i => `run ${i >> 2}`],
  "list of run ends": [f.list(f.runEndEncoded(f.int32(), f.int8())), i => [i, i, 7]],
};

function made(type: unknown, make: (i: number) => unknown): flechette.Table {
  const column = f.columnFromArray(withNulls(make), type as never, { maxBatchRows: 16 });
  return f.tableFromColumns({ x: column as never });
}

describe("a column of type", () => {
  for (const [name, [type, make]] of Object.entries(columns)) {
    test(`${name} has the same values in both libraries`, () => {
      const table = made(type, make);
      const apache = toApache(table);
      expect(apache.batches.length).toBe(3);
      // Each library reads the other's file with its own reader, which gives the expected values.
      const [inFlechette, inApache] = [columnOf(toFlechette(apache)), columnOf(apache)];
      for (const one of [table, apache]) {
        const read = through(one, flechette);
        expect(columnOf(read)).toEqual(inFlechette);
        expect(columnOf(through(read, arrow))).toEqual(inApache);
        const again = through<arrow.Table>(one, arrow);
        expect(columnOf(again)).toEqual(inApache);
        expect(String(again.schema)).toBe(String(apache.schema));
        expect(columnOf(toFlechette(again))).toEqual(inFlechette);
      }
      for (const [start, end] of [
        [3, 14],
        [5, 37],
        [16, 32],
        [38, 40],
        [7, 7],
      ] as const) {
        const slice = apache.slice(start, end);
        expect(columnOf(through(slice, arrow))).toEqual((inApache as unknown[]).slice(start, end));
        expect(columnOf(through(slice, flechette))).toEqual((inFlechette as unknown[]).slice(start, end));
      }
    });
  }

  for (const [name, [type, make]] of Object.entries(flechetteOnly)) {
    test(`${name} is decoded by flechette and refused by apache-arrow`, () => {
      const table = made(type, make);
      expect(columnOf(through(table, flechette))).toEqual(columnOf(table));
      expect(() => through(table, arrow)).toThrow("apache-arrow has no type RunEndEncoded");
      const stream = new StoredStream(f.tableToIPC(table, { format: "stream" })!);
      expect(() => through(stream, arrow)).toThrow("apache-arrow has no type RunEndEncoded");
    });
  }

  for (const [name, type] of [
    ["text", new arrow.Utf8View()],
    ["binary", new arrow.BinaryView()],
  ] as const) {
    test(`${name} view is encoded with only the bytes of its own rows`, () => {
      const texts = withNulls(i => `${"a long text ".repeat(100)}${i}`.slice(i % 2 === 0 ? 0 : -5));
      const values = name === "text" ? texts : texts.map(text => text && new TextEncoder().encode(text as string));
      const table = new arrow.Table({ x: arrow.vectorFromArray(values, type) });
      const slice = table.slice(10, 20);
      const expected = plain(values.slice(10, 20));
      expect(columnOf(through(slice, arrow))).toEqual(expected);
      expect(columnOf(through(slice, flechette))).toEqual(expected);
      expect(encode(slice).length).toBeLessThan(encode(table).length / 2);
    });
  }

  for (const mode of [f.UnionMode.Sparse, f.UnionMode.Dense]) {
    test(`${mode === 1 ? "dense" : "sparse"} union has the same values in both libraries`, () => {
      const type = f.union(mode, [f.int32(), f.utf8()], [3, 7], value => (typeof value === "string" ? 7 : 3));
      const column = f.columnFromArray(
        Array.from({ length: ROWS }, (_, i) => (i % 3 === 0 ? `text ${i}` : i)),
        type as never,
      );
      const table = f.tableFromColumns({ x: column as never });
      const apache = toApache(table);
      const values = columnOf(table) as unknown[];
      expect(columnOf(through(table, arrow))).toEqual(values);
      expect(columnOf(through(apache, flechette))).toEqual(values);
      const slice = apache.slice(10, 25);
      expect(columnOf(through(slice, arrow))).toEqual(values.slice(10, 25));
      expect(columnOf(through(slice, flechette))).toEqual(values.slice(10, 25));
    });
  }
});

afterAll(() => useArrow(arrow));

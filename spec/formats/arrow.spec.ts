import { afterAll, beforeAll, expect, test } from "bun:test";
import * as flechette from "@uwdata/flechette";
import * as arrow from "apache-arrow";
import { useArrow } from "../../src/arrow/index.ts";
import { decode, encode } from "../../src/codec/index.ts";
import { fromArrow, loadArrow, toArrow } from "../../src/formats/arrow.ts";
import { compressed, int64Bytes } from "../arrow/support.ts";
import { scaled } from "../support/long.ts";

beforeAll(async () => {
  useArrow(arrow);
  await loadArrow();
  // Another spec may have chosen the other library since the first load.
  useArrow(flechette);
});
afterAll(() => useArrow(arrow));

const TEXTS = new arrow.Dictionary(new arrow.Utf8(), new arrow.Int8());
const column = (...texts: (string | null)[]) => arrow.vectorFromArray(texts, TEXTS);

/** Returns a table whose record batches have their own dictionaries, which some columns share. */
function tableOf(...parts: Record<string, arrow.Vector>[]): arrow.Table {
  const tables = parts.map(part => new arrow.Table(part));
  const { schema } = tables[0]!;
  return new arrow.Table(
    schema,
    tables.flatMap(({ batches }) => batches.map(({ data }) => new arrow.RecordBatch(schema, data as never))),
  );
}

const rowsOf = (table: arrow.Table | flechette.Table) => JSON.parse(JSON.stringify(table.toArray()));

const [a, b] = [column("a", "b", null), column("x", "y", "z")];
const tables = {
  "a dictionary in each part": tableOf({ k: a }, { k: b }, { k: a }),
  "the same dictionary in all parts": tableOf({ k: a, l: b }, { k: a, l: b }),
  "a dictionary that columns share": tableOf({ k: a, l: b, m: b }),
  "a dictionary that columns share in some parts": tableOf(
    { k: a, l: b, m: b },
    { k: b, l: a, m: b },
    { k: a, l: a, m: a },
  ),
  "a dictionary without rows": new arrow.Table(new arrow.Schema([new arrow.Field("k", TEXTS, true)])),
};

for (const [name, table] of Object.entries(tables)) {
  test(`a stream with ${name} keeps its values`, () => {
    const expected = rowsOf(table);
    const stored = decode(encode(table)) as flechette.Table;
    expect(rowsOf(stored)).toEqual(expected);
    const stream = toArrow(stored);
    expect(rowsOf(arrow.tableFromIPC(stream))).toEqual(expected);
    const read = fromArrow(stream);
    expect(rowsOf(read)).toEqual(expected);
    expect(rowsOf(arrow.tableFromIPC(toArrow(read)))).toEqual(expected);
    expect(rowsOf(decode(encode(read)) as flechette.Table)).toEqual(expected);
  });
}

test("an empty stream and a truncated file are refused", () => {
  const file = flechette.tableToIPC(flechette.tableFromArrays({ x: new Int32Array(1000) }), { format: "file" })!;
  expect(() => fromArrow(file.subarray(0, 1000))).toThrow("it is damaged or cut off");
  for (const length of [0, 8]) expect(() => fromArrow(new Uint8Array(length))).toThrow("it is empty");
});

test("a compressed stream is read, with the buffers that its writer left uncompressed", () => {
  const columns = { x: new Int32Array(1000).fill(7), some: Array.from({ length: 1000 }, (_, i) => (i ? "a" : "b")) };
  const table = flechette.tableFromArrays(columns);
  const bytes = compressed(table);
  expect(bytes.includes(int64Bytes(-1))).toBe(true);
  expect(rowsOf(fromArrow(bytes))).toEqual(rowsOf(table));
});

const BITS = [1, 64, 128];

test.each(["stream", "file"] as const)("a %s with a flipped bit is read or refused without a hang", format => {
  const columns = { id: [1, 2, 3], name: ["a", "b", "a"], list: [[1], [2, 3], []], price: [1.5, 2.5, 3] };
  const types = { name: flechette.dictionary(flechette.utf8()), price: flechette.decimal(10, 2) };
  const bytes = flechette.tableToIPC(flechette.tableFromArrays(columns, { types }), { format })!;
  expect(fromArrow(bytes).numRows).toBe(3);
  let refused = 0;
  for (let at = 0; at < bytes.length; at++) {
    for (const bit of scaled([BITS[at % BITS.length]!], BITS)) {
      const damaged = bytes.slice();
      damaged[at]! ^= bit;
      try {
        encode(fromArrow(damaged));
      } catch {
        refused++;
      }
    }
  }
  expect(refused).toBeGreaterThan(bytes.length / scaled(12, 4));
});

test("a batch whose declared row count differs from its columns is refused", () => {
  const bytes = Buffer.from(flechette.tableToIPC(flechette.tableFromArrays({ x: new Int8Array(77) }), {})!);
  const rows = Buffer.from(BigInt64Array.of(77n).buffer);
  bytes[bytes.indexOf(rows)] = 78;
  expect(arrow.tableFromIPC(bytes).numRows).toBe(78);
  expect(() => fromArrow(bytes)).toThrow("it is damaged or cut off");
});

test("a stream with rows but no columns is read", () => {
  const bytes = arrow.tableToIPC(arrow.tableFromArrays({ x: new Int8Array(5) }).select([]));
  expect(arrow.tableFromIPC(bytes).numRows).toBe(5);
  expect(fromArrow(bytes).numCols).toBe(0);
});

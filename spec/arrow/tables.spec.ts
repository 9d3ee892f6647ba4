import { afterAll, beforeEach, describe, expect, test } from "bun:test";
import * as flechette from "@uwdata/flechette";
import * as arrow from "apache-arrow";
import { tableOf, useArrow } from "../../src/arrow/index.ts";
import { DecodeError, decode, Encoder, encode } from "../../src/codec/index.ts";
import { InvalidArgumentError } from "../../src/index.ts";
import { isLeased } from "../../src/native/views.ts";
import { cleanUpAfterEach, collected, freshStore } from "../store/fresh.ts";
import { runText, well } from "../support/program.ts";

cleanUpAfterEach();
beforeEach(() => {
  useArrow(flechette);
  useArrow(arrow);
});
afterAll(() => useArrow(arrow));

const file = await Bun.file(new URL("../data/flights-200k.arrow", import.meta.resolve("vega-datasets"))).bytes();
const MIB = 2 ** 20;

describe("a table of 200,000 flights", () => {
  test("is read by both libraries in place", async () => {
    const store = freshStore();
    const flights = arrow.tableFromIPC(file);
    const ref = store.put({ flights, year: 2001 });
    const { flights: back, year } = store.peek(ref)!;
    expect([back instanceof arrow.Table, back.numRows, year]).toEqual([true, 200_000, 2001]);
    expect(back.getChild("delay")!.toArray()).toEqual(flights.getChild("delay")!.toArray());
    expect(back.get(199_999)!.toJSON()).toEqual(flights.get(199_999)!.toJSON());
    const shared = (table: arrow.Table) => table.batches[0]!.data.children.map(({ values }) => values.buffer);
    for (const table of [back, store.peek(ref)!.flights])
      expect(shared(table).map(isLeased)).toEqual([true, true, true]);
    expect(store.stats().leases).toBe(1);

    useArrow(flechette);
    const other = store.peek(ref)!.flights as unknown as flechette.Table;
    expect(other).toBeInstanceOf(flechette.Table);
    expect(other.getChild("time").toArray()).toEqual(flights.getChild("time")!.toArray());
    expect(isLeased((other.getChild("time").toArray() as Float32Array).buffer)).toBe(true);
    const again = store.peek(store.put(other)) as flechette.Table;
    expect(again.at(7)).toEqual(other.at(7));
  });

  test("is encoded without a copy of its buffers", () => {
    const encoder = new Encoder();
    encoder.encode(arrow.tableFromIPC(file));
    expect(encoder.buffers.map(({ buffer }) => buffer)).toEqual([file.buffer]);
    encoder.encode(arrow.tableFromIPC(file).slice(1000, 150_000));
    expect(new Set(encoder.buffers.map(({ buffer }) => buffer))).toEqual(new Set([file.buffer]));
  });

  test("takes space only for the rows of a slice that is put", async () => {
    const store = freshStore();
    const flights = arrow.tableFromIPC(file);
    const used = () => store.stats().used;
    const before = used();
    let bytes = before;
    const refs = [
      [0, 1000],
      [50_001, 150_001],
      [10, 199_990],
    ].map(([start, end]) => {
      const ref = store.put(flights.slice(start, end));
      const more = used() - bytes;
      bytes += more;
      // 8 bytes for each row, and at most a page for each column and the message.
      expect(more).toBeLessThan((end! - start!) * 8 + 5 * 4096);
      const back = store.peek(ref)!;
      expect(back.get(0)!.toJSON()).toEqual(flights.get(start!)!.toJSON());
      expect(back.getChild("time")!.toArray()).toEqual(flights.getChild("time")!.toArray().slice(start, end));
      return ref;
    });
    for (const ref of refs) store.free(ref);
    expect(await collected(() => used() === before)).toBe(true);
  });
});

test("a table of several record batches keeps the batches, their metadata and one dictionary", () => {
  const name = arrow.vectorFromArray(["a", "b", "a"], new arrow.Dictionary(new arrow.Utf8(), new arrow.Int8()));
  const one = new arrow.Table({ name, id: arrow.vectorFromArray([1, 2, 3], new arrow.Int32()) });
  const schema = new arrow.Schema(one.schema.fields, new Map([["source", "test"]]));
  const table = new arrow.Table(schema, one.concat(one).concat(one.slice(1)).batches);
  const back = decode(encode(table)) as arrow.Table;
  expect(back.batches.map(batch => batch.numRows)).toEqual([3, 3, 2]);
  expect(back.schema.metadata).toEqual(schema.metadata);
  expect(String(back)).toBe(String(table));
  const dictionaries = back.batches.map(({ data }) => data.children[0]!.dictionary);
  expect(new Set(dictionaries).size).toBe(1);
  useArrow(flechette);
  const other = decode(encode(table)) as flechette.Table;
  expect(other.getChild("name").toArray()).toEqual(["a", "b", "a", "a", "b", "a", "b", "a"]);
  expect(other.schema.metadata).toEqual(schema.metadata);
});

test("columns with the same name keep their own types", () => {
  const { columnFromArray, float64, int32, tableFromColumns, tableToIPC } = flechette;
  const columns = [columnFromArray([1, 2], int32()), columnFromArray([1.5, 2.5], float64())];
  const table = tableFromColumns(columns.map(column => ["same", column]));
  const bytes = [table, arrow.tableFromIPC(tableToIPC(table, { format: "stream" })!)].map(value => encode(value));
  for (const library of [arrow, flechette]) {
    useArrow(library);
    for (const each of bytes) {
      const back = decode(each) as arrow.Table;
      expect([0, 1].map(i => [...back.getChildAt(i)!])).toEqual([
        [1, 2],
        [1.5, 2.5],
      ]);
    }
  }
});

test("tables without rows, record batches or columns survive a round trip", () => {
  const schema = new arrow.Schema([new arrow.Field("x", new arrow.Utf8(), true)]);
  const tables = [new arrow.Table(), new arrow.Table(schema), arrow.tableFromArrays({ x: new Float32Array(0) })];
  for (const table of tables) {
    const bytes = encode(table);
    const back = decode(bytes) as arrow.Table;
    expect([back.numRows, back.numCols, String(back.schema)]).toEqual([0, table.numCols, String(table.schema)]);
    useArrow(flechette);
    const other = decode(bytes) as flechette.Table;
    expect([other.numRows, other.numCols]).toEqual([0, table.numCols]);
    useArrow(arrow);
  }
});

test("elements in a SharedArrayBuffer or a resizable buffer are copied", () => {
  for (const buffer of [new SharedArrayBuffer(8), new ArrayBuffer(8, { maxByteLength: 16 })]) {
    const x = new Int32Array(buffer as ArrayBuffer).fill(7);
    const back = decode(encode(arrow.tableFromArrays({ x }))) as arrow.Table;
    expect([...back.getChild("x")!]).toEqual([7, 7]);
  }
});

test("a decoded table follows the flechette options that useArrow() received", () => {
  const table = flechette.tableFromArrays({ n: [1n, 2n] }, { types: { n: flechette.int64() } });
  const bytes = encode(table);
  useArrow(flechette, { useBigInt: true });
  expect((decode(bytes) as flechette.Table).getChild("n").at(1)).toBe(2n);
  useArrow(flechette);
  expect((decode(bytes) as flechette.Table).getChild("n").at(1)).toBe(2);
});

describe("invalid Arrow input", () => {
  test("useArrow() refuses a value that is not a supported library", () => {
    for (const wrong of [undefined, {}, { Table: class {} }, arrow.Table]) {
      expect(() => useArrow(wrong as never)).toThrow(InvalidArgumentError);
    }
  });

  test("a program that has chosen no library gets an error that explains how to choose one", async () => {
    const hex = encode(arrow.tableFromArrays({ x: Int32Array.of(1, 2) })).toHex();
    const { stdout, ...ended } = await runText(`
      import { decode, encode } from "plasmid-store/codec";
      const bytes = Uint8Array.fromHex("${hex}");
      try { decode(bytes); } catch (error) { console.log(error.code, error.message); }
      const arrow = await import("apache-arrow");
      try { encode(arrow.tableFromArrays({})); } catch (error) { console.log(error.code, error.message); }
      const { useArrow } = await import("plasmid-store/arrow");
      useArrow(arrow);
      console.log(decode(bytes).numRows);`);
    expect(ended).toEqual(well);
    const [read, put, rows] = stdout.split("\n");
    expect(read).toMatch(/^ERR_PLASMID_DECODE .*useArrow\(await import\("apache-arrow"\)\)/);
    expect(put).toMatch(/^ERR_PLASMID_ENCODE .*Arrow table.* useArrow\(\) of "plasmid-store\/arrow"/);
    expect(rows).toBe("2");
  });

  test("a message with an unknown column format is refused", () => {
    const hex = encode(arrow.tableFromArrays({ x: Int32Array.of(1, 2) })).toHex();
    const format = (text: string) => `a${text.length}${Buffer.from(text).toString("hex")}`;
    for (const wrong of ["?", "5"]) {
      const bytes = Uint8Array.fromHex(hex.replace(format("i"), format(wrong)));
      expect(() => decode(bytes)).toThrow(DecodeError);
    }
  });

  test("a table whose columns have too few elements is refused", () => {
    const fields = [{ name: "x", format: "i", nullable: true }];
    const column = (length: number, ...buffers: (Int32Array | null)[]) => ({ length, nullCount: 0, buffers });
    const two = Int32Array.of(1, 2);
    const rows = (...columns: unknown[]) => [{ length: 2, columns }] as never;
    expect((tableOf({ fields }, rows(column(2, null, two))) as arrow.Table).numRows).toBe(2);
    const wrong = [
      rows(),
      rows(column(1, null, two)),
      rows(column(2, null, two.subarray(1))),
      rows(column(2, null)),
      rows(column(2, new Int32Array(0), two)),
      [{ length: 2 ** 40, columns: [column(2 ** 40, null, two)] }],
    ];
    for (const batches of wrong) expect(() => tableOf({ fields }, batches)).toThrow(InvalidArgumentError);
    const nested = [{ name: "s", format: "+s", nullable: true, children: fields }];
    const struct = (child: unknown) => rows({ ...column(2, null), children: [child] });
    expect((tableOf({ fields: nested }, struct(column(2, null, two))) as arrow.Table).numRows).toBe(2);
    expect(() => tableOf({ fields: nested }, struct(column(1, null, two)))).toThrow("has only 1 elements of 2");
  });

  test("a flechette table whose columns are split at different rows is refused", () => {
    const column = (maxBatchRows: number) =>
      flechette.columnFromArray([1, 2, 3, 4], flechette.int32(), { maxBatchRows }) as never;
    expect(() => encode(flechette.tableFromColumns({ x: column(2), y: column(3) }))).toThrow(
      "batches of different lengths",
    );
  });
});

test("a store of 4 MiB accepts and returns a table of 200,000 rows ten times in a row", () => {
  const store = freshStore({ capacity: 4 * MIB });
  for (let i = 0; i < 10; i++) expect(store.peek(store.put(arrow.tableFromIPC(file)))!.numRows).toBe(200_000);
});

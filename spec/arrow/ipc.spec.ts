import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import * as flechette from "@uwdata/flechette";
import * as arrow from "apache-arrow";
import { useArrow } from "../../src/arrow/index.ts";
import { decompressLz4 } from "../../src/arrow/ipc/lz4.ts";
import { writeIpc } from "../../src/arrow/ipc/write.ts";
import { messageFor } from "../../src/base/advice.ts";
import { fromArrow, loadArrow, StoredStream, toArrow } from "../../src/formats/arrow.ts";
import { scaled } from "../support/long.ts";
import { columnsOf, compressed, fileOf, int64Bytes, plain, through } from "./support.ts";

beforeAll(async () => {
  await loadArrow();
  useArrow(flechette);
  useArrow(arrow);
});
afterAll(() => useArrow(arrow));

const FORMATS = ["stream", "file"] as const;
const DAMAGED = "it is damaged or cut off";

/** What `put --arrow` and `get --arrow` do to a file. */
const roundTrip = (bytes: Uint8Array, format?: "stream" | "file") =>
  toArrow(through(fromArrow(bytes), flechette), format);

describe("files from other Arrow implementations", () => {
  const long = "a string that does not fit into a view";
  const TYPES = [
    [null, null, null],
    [long, null, "short"],
    [[1, 2], null, []],
    [["a"], null, []],
    ["a", "a", "b"],
    [1.5, "x", null],
    [[["k", 1]], null, []],
    [2.5, null, -1],
    [1200, null, -300],
    [[], null, []],
    [{}, null, {}],
    ["b", null, "a"],
    [{ d: ["1n"] }, { d: ["2n", "3n"] }, null],
  ];

  test.each(["types.arrows", "types-lz4.arrow", "types-zstd.arrows", "types-v4.arrows"])(
    "%s keeps every type",
    name => {
      const bytes = fileOf(`pyarrow-${name}`);
      const { schema } = fromArrow(fileOf("pyarrow-types.arrows"));
      for (const table of [bytes, ...FORMATS.map(format => roundTrip(bytes, format))].map(fromArrow)) {
        expect(columnsOf(table)).toEqual(TYPES);
        expect(table.schema).toEqual(schema);
      }
    },
  );

  const lists = [["2n", "3n"], ["1n"], ["4n"], null, ["2n", "3n"]];
  test.each([
    ["default.feather", ["1n", "2n", "3n"]],
    ["30-batches.arrows", plain(arrow.tableFromIPC(fileOf("30-batches.arrows")).getChildAt(0))],
    ["dictionary-of-lists.arrows", plain(arrow.tableFromIPC(fileOf("dictionary-of-lists.arrows")).getChildAt(0))],
    ["pyarrow-deltas.arrows", lists],
    ["pyarrow-replaced.arrows", lists],
    ["pyarrow-blocks-lz4.arrows", Array.from({ length: 60_000 }, (_, i) => i % 100)],
    ["polars-lz4.arrow", [long.repeat(9), null, "b"]],
  ])("%s round-trips and is readable by apache-arrow", (name, values) => {
    for (const format of FORMATS)
      expect(columnsOf(arrow.tableFromIPC(roundTrip(fileOf(name), format)))).toEqual([values]);
  });

  test("names, nullability and metadata are kept, even bytes that are not UTF-8", () => {
    const bytes = fileOf("pyarrow-names.arrows");
    const schemaOf = (ipc: Uint8Array) => flechette.tableFromIPC(ipc, { useBigInt: true }).schema;
    for (const stored of [fromArrow(bytes), new StoredStream(bytes)]) {
      const written = toArrow(through(stored, flechette));
      expect(schemaOf(written)).toEqual(schemaOf(bytes));
      expect(Buffer.from(written).includes(Buffer.of(3, 0, 0, 0, 0x80, 4, 0xff))).toBe(true);
    }
  });

  test("apache-arrow can slice and store columns with one name and different types", () => {
    const table = through<arrow.Table>(new StoredStream(fileOf("pyarrow-names.arrows")), arrow);
    const again = fromArrow(toArrow(through(table.concat(table).slice(1), flechette)));
    expect(columnsOf(again)).toEqual([[1], ["a"], [true], [`${2n ** 62n}n`]]);
  });

  test("big-endian data is converted, even if it was stored unconverted", () => {
    const bytes = fileOf("big-endian.arrows");
    expect(columnsOf(fromArrow(bytes))).toEqual([[1, 2, 3]]);
    for (const library of [flechette, arrow])
      expect(columnsOf(through(new StoredStream(bytes), library))).toEqual([[1, 2, 3]]);
    expect(bytes).toEqual(fileOf("big-endian.arrows"));
  });
});

describe("a stream", () => {
  const bytes = fileOf("30-batches.arrows");
  const withoutEnd = bytes.subarray(0, -8);

  test("is read at any alignment, and without its end marker", () => {
    const shifted = Buffer.concat([Buffer.of(0), fileOf("pyarrow-types.arrows")]).subarray(1);
    expect(columnsOf(fromArrow(shifted))).toEqual(columnsOf(fromArrow(fileOf("pyarrow-types.arrows"))));
    expect(fromArrow(withoutEnd).numRows).toBe(30);
  });

  test("is refused if rows would be lost or misread", () => {
    expect(() => fromArrow(Buffer.concat([bytes, bytes]))).toThrow("second Arrow stream");
    expect(() => fromArrow(bytes.subarray(0, -6))).toThrow(DAMAGED);
    const other = flechette.tableToIPC(flechette.tableFromArrays({ x: Float64Array.of(1) }), {})!;
    expect(() => fromArrow(Buffer.concat([withoutEnd, other]))).toThrow(DAMAGED);
  });

  test("is refused if its strings extend past their buffer", () => {
    const table = flechette.tableFromArrays({ s: ["abc"] }, { types: { s: flechette.utf8() } });
    const stream = Buffer.from(flechette.tableToIPC(table, {})!);
    stream[stream.indexOf("abc") - 4] = 99;
    expect(() => fromArrow(stream)).toThrow("bytes of 99 in buffer 2");
  });

  test("is refused if its buffers overlap, which would multiply the work of reading it", () => {
    const stream = Buffer.from(toArrow(flechette.tableFromArrays({ x: new Int8Array(80), y: new Int8Array(80) })));
    const lastRegion = stream.lastIndexOf(Buffer.concat([80, 80].map(int64Bytes)));
    stream.set(Buffer.concat([0, 160].map(int64Bytes)), lastRegion);
    expect(columnsOf(arrow.tableFromIPC(stream))).toHaveLength(2);
    expect(() => fromArrow(stream)).toThrow(DAMAGED);
  });

  test("may lack the dictionary of a column only if all its rows are null", () => {
    const withoutDictionary = (values: (string | null)[]) => {
      const table = flechette.tableFromArrays({ s: values }, { types: { s: flechette.dictionary(flechette.utf8()) } });
      const stream = Buffer.from(toArrow(table));
      const schemaEnd = 8 + stream.readInt32LE(4);
      const batchStart = stream.lastIndexOf(Buffer.of(255, 255, 255, 255), -9);
      return Buffer.concat([stream.subarray(0, schemaEnd), stream.subarray(batchStart)]);
    };
    expect(columnsOf(arrow.tableFromIPC(roundTrip(withoutDictionary([null, null]))))).toEqual([[null, null]]);
    expect(() => fromArrow(withoutDictionary([null, "a"]))).toThrow(DAMAGED);
  });
});

describe("data that is not supported is not called damaged", () => {
  /** Returns the errors for a stream in which one byte of the value `from` is `to`, for each such byte. */
  const errorsWith = (stream: Buffer, from: number, to: number) =>
    [...stream.keys()]
      .filter(at => stream[at] === from)
      .map(at => {
        try {
          return void fromArrow(stream.with(at, to));
        } catch (error) {
          return (error as Error).message;
        }
      });
  const table = flechette.tableFromArrays({ x: new Float64Array(500) });

  test("a tensor", () => {
    expect(() => fromArrow(fileOf("pyarrow-tensor.bin"))).toThrow(/tensor is not supported.*\.npy/);
  });

  test("a later type", () => {
    expect(errorsWith(Buffer.from(toArrow(table)), flechette.Type.Float, 99)).toContainEqual(
      expect.stringMatching(/type with the id 99 of column "x" is not supported. Cast it/),
    );
  });

  test("a later compression", () => {
    expect(errorsWith(compressed(table), flechette.CompressionType.ZSTD, 2)).toContainEqual(
      expect.stringMatching(/compression of the Arrow data is not supported. Write it with LZ4/),
    );
  });
});

describe("compressed data", () => {
  const zeros = flechette.tableFromArrays({ x: new Int32Array(77_777) });

  test("must have the length that it declares", () => {
    for (const [bytes, length] of [
      [compressed(zeros), 4 * 77_777],
      [fileOf("pyarrow-blocks-lz4.arrows"), 240_000],
    ] as const) {
      const at = bytes.indexOf(int64Bytes(length));
      for (const wrong of [length - 4, length + 4, -2]) {
        int64Bytes(wrong).copy(bytes, at);
        expect(() => fromArrow(bytes)).toThrow(DAMAGED);
      }
      int64Bytes(2 ** 40).copy(bytes, at);
      expect(() => fromArrow(bytes)).toThrow("expands to 1.0 TiB, and the limit is 4.0 GiB");
    }
  });

  test("with a wrong checksum is refused", () => {
    const bytes = fileOf("polars-lz4.arrow");
    bytes[bytes.indexOf("does not fit")]! ^= 1;
    expect(() => fromArrow(bytes)).toThrow(DAMAGED);
  });

  test.each(["pyarrow-types-lz4.arrow", "pyarrow-types-zstd.arrows"])(
    "%s with a flipped bit is written back or refused",
    name => {
      const bytes = fileOf(name);
      const outcomes = new Set<string>();
      for (let at = 0; at < bytes.length; at += scaled(29, 1)) {
        const damaged = Buffer.from(bytes);
        damaged[at]! ^= 1 << (at % 8);
        let table: flechette.Table;
        try {
          table = fromArrow(damaged);
        } catch {
          outcomes.add("refused");
          continue;
        }
        expect(fromArrow(toArrow(table)).numRows).toBe(table.numRows);
        outcomes.add("read");
      }
      expect(outcomes).toEqual(new Set(["read", "refused"]));
    },
  );

  const word = (value: number) => [...new Uint8Array(Uint32Array.of(value).buffer)];
  const frame = (...blocks: number[][]) => [...word(0x184d2204), 0x40, 0x40, 0, ...blocks.flat(), ...word(0)];
  const block = (...bytes: number[]) => [...word(bytes.length), ...bytes];
  const raw = (...bytes: number[]) => [...word(2 ** 31 + bytes.length), ...bytes];
  const lz4 = (bytes: number[], length: number) => [...decompressLz4(Uint8Array.from(bytes), length)];

  test("in LZ4 may have raw blocks, overlapping matches, several frames and skippable ones", () => {
    // 4 + 15 + 255 + 1 bytes from a distance of 3, and then one literal.
    const first = frame(raw(1, 2, 3), block(0x0f, 3, 0, 255, 1, 0x10, 9));
    const skippable = [...word(0x184d2a53), ...block(7, 7)];
    const repeated = Array.from({ length: 278 }, (_, i) => 1 + (i % 3));
    expect(lz4([...first, ...skippable, ...frame(raw(8))], 280)).toEqual([...repeated, 9, 8]);
  });

  test("in LZ4 may not match outside of its frame, or end early", () => {
    for (const bytes of [
      frame(block(0x10, 1, 2, 0)),
      frame(block(0x10, 1, 0, 0)),
      frame(block(0x50, 1, 2)),
      [...frame(raw(1)), ...frame(block(0x00, 1, 0))],
      frame(raw(1, 2, 3, 4, 5)).slice(0, -4),
    ])
      expect(() => lz4(bytes, 5)).toThrow(RangeError);
  });
});

describe("a file of batches with different dictionaries", () => {
  function tableOf(type: flechette.DataType, ...parts: unknown[][]): flechette.Table {
    const data = parts.flatMap(part => flechette.columnFromArray(part, { ...type } as never).data);
    return flechette.tableFromColumns({ x: new flechette.Column(data) as never });
  }
  const strings = (ordered = false) => flechette.dictionary(flechette.utf8(), flechette.int8(), ordered);

  test.each([
    ["strings", strings(), ["a", "b", null], ["c", "a"]],
    ["large strings", flechette.dictionary(flechette.largeUtf8(), flechette.uint32()), ["é", "b", null], ["", "é"]],
    ["numbers", flechette.dictionary(flechette.float64(), flechette.int16()), [1.5, 2, null], [3, 1.5]],
  ])("of %s has one dictionary without duplicates", (_, type, first, second) => {
    const read = arrow.tableFromIPC(toArrow(tableOf(type, first, second), "file"));
    expect(columnsOf(read)).toEqual([[...first, ...second]]);
    const { dictionary } = read.getChildAt(0)!.data[1]!;
    expect([dictionary!.data.length, plain(dictionary)]).toEqual([1, [first[0], first[1], second[0]]]);
  });

  test("is refused if they have too many values to merge", () => {
    const fields = [{ name: "x", format: "i", nullable: true, dictionary: { name: "", format: "n", nullable: true } }];
    const batches = [2 ** 30, 1].map(length => {
      const dictionary = [{ length, nullCount: length, buffers: [] }];
      return { length: 1, columns: [{ length: 1, nullCount: 0, buffers: [null, Int32Array.of(0)], dictionary }] };
    });
    expect(() => writeIpc({ fields }, batches, "file")).toThrow("more than 16777216 values");
  });

  test("is refused if the indexes would overflow, or the order would change", () => {
    const hundred = (prefix: string) => Array.from({ length: 100 }, (_, i) => prefix + i);
    expect(() => toArrow(tableOf(strings(), hundred("a"), hundred("b")), "file")).toThrow("too many values");
    expect(() => toArrow(tableOf(strings(true), ["a", "b"], ["b", "a"]), "file")).toThrow("their orders differ");
  });
});

test("a table without columns keeps its rows", () => {
  const bytes = arrow.tableToIPC(arrow.tableFromArrays({ x: new Int8Array(5) }).select([]));
  for (const format of FORMATS) expect(arrow.tableFromIPC(roundTrip(bytes, format)).numRows).toBe(5);
});

test("a dictionary with a value that flechette cannot decode is stored and written", () => {
  const table = through(new StoredStream(fileOf("pyarrow-names.arrows")), flechette);
  expect(() => table.getChildAt(3).at(0)).toThrow("BigInt");
  expect(fromArrow(toArrow(table)).getChildAt(3).at(0)).toBe(2n ** 62n);
});

test("storing views over a Buffer does not change it", () => {
  const texts = ["the first long string", "the second long string"];
  const stream = arrow.tableToIPC(new arrow.Table({ x: arrow.vectorFromArray(texts, new arrow.Utf8View()) }));
  const bytes = Buffer.from(stream);
  // Without the first row, the offset of the second one moves.
  bytes.writeInt32LE(0, bytes.indexOf(Buffer.from("\x15\0\0\0the ")));
  const before = Buffer.from(bytes);
  expect(columnsOf(through(flechette.tableFromIPC(bytes), flechette))).toEqual([["", texts[1]]]);
  expect(bytes).toEqual(before);
});

test("a stored stream whose view names a missing buffer is refused on writing", () => {
  const table = new arrow.Table({ x: arrow.vectorFromArray(["the first long string"], new arrow.Utf8View()) });
  const bytes = Buffer.from(arrow.tableToIPC(table));
  bytes.writeInt32LE(9, bytes.indexOf(Buffer.from("\x15\0\0\0the ")) + 8);
  expect(() => toArrow(through(new StoredStream(bytes), flechette), "file")).toThrow(
    "view 0 lies outside of its buffer",
  );
});

test("the error names a type that an older flechette does not support", () => {
  const older = { ...flechette, utf8View: undefined };
  expect(() => through(new StoredStream(fileOf("pyarrow-types.arrows")), older as never)).toThrow(
    "version of @uwdata/flechette has no type utf8View",
  );
});

test("an older flechette, which assumes times of 32 bits, reads nanoseconds", () => {
  const time = (unit: number, bitWidth = 32) =>
    bitWidth === 64 ? flechette.timeNanosecond() : { ...flechette.timeSecond(), unit };
  const table = flechette.tableFromArrays({ x: [1n, 2n] }, { types: { x: flechette.timeNanosecond() } });
  expect(columnsOf(through(table, { ...flechette, time } as never))).toEqual([[1, 2]]);
});

test("the command line and the server advise installing flechette, not calling useArrow", () => {
  const source = `import { tableOf } from ${JSON.stringify(join(import.meta.dir, "../../src/arrow/index.ts"))};
    try { tableOf({ fields: [] }, []); } catch (error) { console.log(JSON.stringify([error.code, error.message])); }`;
  const [code, message] = JSON.parse(Bun.spawnSync([process.execPath, "-e", source]).stdout.toString());
  for (const audience of ["cli", "http"] as const)
    expect(messageFor(Object.assign(new Error(message), { code }), audience)).toContain(
      "Install the package @uwdata/flechette",
    );
});

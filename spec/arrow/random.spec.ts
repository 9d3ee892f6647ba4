import { afterAll, expect, test } from "bun:test";
import * as f from "@uwdata/flechette";
import * as arrow from "apache-arrow";
import { useArrow } from "../../src/arrow/index.ts";
import { fromArrow, loadArrow, StoredStream, toArrow } from "../../src/formats/arrow.ts";
import { Store } from "../../src/index.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { columnsOf, compressed } from "./support.ts";

afterAll(() => useArrow(arrow));

/** A type, and a value of it for each number. A dictionary type cannot be used twice, so `type` creates it. */
interface Kind {
  readonly name: string;
  type(): f.DataType;
  value(n: number): unknown;
}

const kind = (name: string, type: Kind["type"], value: Kind["value"]): Kind => ({ name, type, value });
const orNull = ({ value }: Kind, n: number) => (n % 7 === 3 ? null : value(n));
const several = (inner: Kind, n: number, length: number) => Array.from({ length }, (_, i) => orNull(inner, n + i));

const flat = fc.constantFrom(
  kind("bool", f.bool, n => n % 3 === 0),
  kind("int8", f.int8, n => (n % 256) - 128),
  kind("uint32", f.uint32, n => n * 999),
  kind("int64", f.int64, n => 2n ** 62n + BigInt(n)),
  kind("float16", f.float16, n => (n % 99) / 2),
  kind(
    "pair",
    () => f.fixedSizeList(f.int16(), 2),
    n => [n % 99, null],
  ),
  kind("float64", f.float64, n => n / 3),
  kind("utf8", f.utf8, n => "é".repeat(n % 9)),
  kind("large binary", f.largeBinary, n => new Uint8Array(n % 4).fill(n)),
  kind(
    "fixed binary",
    () => f.fixedSizeBinary(3),
    n => Uint8Array.of(n, 1, 2),
  ),
  kind(
    "decimal",
    () => f.decimal(50, 3, 256),
    n => n + 0.125,
  ),
  kind(
    "timestamp",
    () => f.timestamp(f.TimeUnit.MICROSECOND, "UTC"),
    n => new Date(n * 1000),
  ),
  kind(
    "dictionary",
    () => f.dictionary(f.utf8(), f.int16()),
    n => `key ${n % 5}`,
  ),
);

const { any } = fc.letrec<{ any: Kind }>(tie => ({
  any: fc.oneof(
    { maxDepth: 2 },
    flat,
    tie("any").map(a =>
      kind(
        `list<${a.name}>`,
        () => f.list(a.type()),
        n => several(a, n, n % 4),
      ),
    ),
    tie("any").map(a =>
      kind(
        `map<${a.name}>`,
        () => f.map(f.utf8(), a.type()),
        n => several(a, n, n % 3).map((value, i) => [`${i}`, value]),
      ),
    ),
    fc.tuple(tie("any"), tie("any")).map(([a, b]) =>
      kind(
        `struct<${a.name}, ${b.name}>`,
        () => f.struct({ a: a.type(), b: b.type() }),
        n => ({ a: orNull(a, n), b: orNull(b, n + 1) }),
      ),
    ),
  ),
}));

/** flechette builds a null type only at the top level. */
const column = fc.oneof({ arbitrary: any, weight: 9 }, fc.constant(kind("null", f.nullType, () => null)));

const cases = fc.record({
  kinds: fc.oneof(fc.array(column, { minLength: 1, maxLength: 4 }), fc.array(flat, { minLength: 30, maxLength: 80 })),
  batchRows: fc.oneof(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 1, max: 300 })),
  batches: fc.integer({ min: 1, max: 60 }),
  first: fc.nat(1000),
  input: fc.constantFrom("stream" as const, "file" as const),
  output: fc.constantFrom("stream" as const, "file" as const),
  isCompressed: fc.boolean(),
});

/** Keeps a case short: wide tables and long batches get fewer batches. */
const MAX_CELLS = scaled(1000, 3000);

test("a table of any schema and batch size keeps its values from a file through a store to a file", async () => {
  await loadArrow();
  using store = Store.open(`arrow-random-${process.pid}`, { capacity: "64MiB", lifetime: "last-close" });
  const property = fc.property(cases, ({ kinds, batchRows, batches, first, input, output, isCompressed }) => {
    const length = Math.min(batchRows * batches, Math.ceil(MAX_CELLS / kinds.length));
    const columns = kinds.map((kind, i) => {
      const column = f.columnFromArray(several(kind, first + i, length), kind.type() as never, {
        maxBatchRows: batchRows,
      });
      return [`c${i}`, column] as const;
    });
    const table = f.tableFromColumns(columns as never);
    const uncompressed = f.tableToIPC(table, { format: input })!;
    const expected = arrow.tableFromIPC(uncompressed);
    const values = columnsOf(expected);
    const expectSame = (read: arrow.Table) => {
      expect(columnsOf(read)).toEqual(values);
      expect(String(read.schema)).toBe(String(expected.schema));
      expect(read.batches.map(({ numRows }) => numRows)).toEqual(expected.batches.map(({ numRows }) => numRows));
    };

    useArrow(f);
    const ref = store.put(fromArrow(isCompressed ? compressed(table, input) : uncompressed));
    const written = toArrow(store.peek(ref)!, output);
    expectSame(arrow.tableFromIPC(written));
    const again = [fromArrow(written), new StoredStream(written)].map(value => store.put<unknown>(value));
    useArrow(arrow);
    for (const each of again) expectSame(store.peek(each) as arrow.Table);
    for (const each of [ref, ...again]) store.free(each);
  });
  await fc.assert(property, { numRuns: scaled(25, 300) });
});

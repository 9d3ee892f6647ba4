import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { tableFromIPC } from "@uwdata/flechette";
import { bytesOf, type Columns, makeColumns, readFlights } from "../../examples/demo/flights.ts";
import { savedPath } from "./saved.ts";

const ROWS = 3_000_000;
/** The name of the file that caches the decoded columns. It saves 5 seconds of parquet decoding per load. */
const UNPACKED = "flights-3m.columns";

/** Reads the columns of flights-3m.parquet. `origin` and `destination` are airport indexes. */
export async function flightColumns(): Promise<Columns> {
  const file = savedPath(UNPACKED);
  const columns = makeColumns(ROWS);
  if (!existsSync(file)) await unpack(file);
  const bytes = readFileSync(file);
  if (bytes.length !== bytesOf(columns)) throw new Error(`${file} is incomplete: remove it`);
  let at = 0;
  for (const column of Object.values(columns)) {
    new Uint8Array(column.buffer).set(bytes.subarray(at, at + column.byteLength));
    at += column.byteLength;
  }
  return columns;
}

/** Writes the cache. Safe to run concurrently, because each process renames a complete file into place. */
async function unpack(file: string): Promise<void> {
  const { columns } = await readFlights(() => {});
  mkdirSync(dirname(file), { recursive: true });
  const draft = `${file}.${process.pid}`;
  writeFileSync(draft, Buffer.concat(Object.values(columns).map(column => new Uint8Array(column.buffer))));
  renameSync(draft, file);
}

/**
 * Returns `count` doubles of real-world data: the dates, delays and distances of 3,000,000 flights, repeated as often
 * as needed.
 */
export async function flightDoubles(count: number): Promise<Float64Array<ArrayBuffer>> {
  const columns = await flightColumns();
  const values = new Float64Array(count);
  const sources = [columns.date, columns.delay, columns.distance];
  for (let at = 0, i = 0; at < count; i++) {
    const source = sources[i % sources.length]!;
    const part = source.subarray(0, Math.min(source.length, count - at));
    values.set(part, at);
    at += part.length;
  }
  return values;
}

/** Reads the three columns of flights-200k.arrow: delay in minutes, distance in miles, and hour of the day. */
export async function arrowColumns(): Promise<Record<string, unknown>> {
  const file = new URL("../data/flights-200k.arrow", import.meta.resolve("vega-datasets"));
  const table = tableFromIPC(await Bun.file(file).bytes());
  return Object.fromEntries(table.names.map(name => [name, table.getChild(name).toArray()]));
}

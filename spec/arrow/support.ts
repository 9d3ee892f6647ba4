import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as flechette from "@uwdata/flechette";
import type * as arrow from "apache-arrow";
import { useArrow } from "../../src/arrow/index.ts";
import { decode, encode } from "../../src/codec/index.ts";

export const fileOf = (name: string): Buffer => readFileSync(join(import.meta.dir, "files", name));

/** Converts a value of either library to plain data, so that values of different classes can be equal. */
export function plain(value: unknown): unknown {
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value !== "object" || value === null || value instanceof Date) return value;
  if (Symbol.iterator in value) return Array.from(value as Iterable<unknown>, plain);
  const data = "toJSON" in value ? (value as { toJSON(): object }).toJSON() : value;
  return Object.fromEntries(Object.entries(data).map(([key, part]) => [key, plain(part)]));
}

export function columnsOf(table: arrow.Table | flechette.Table): unknown[] {
  return Array.from({ length: table.numCols }, (_, i) => plain(table.getChildAt(i)));
}

/** Encodes a table, and decodes it with a library. */
export function through<T = flechette.Table>(table: unknown, library: typeof arrow | typeof flechette): T {
  const bytes = encode(table);
  useArrow(library);
  return decode(bytes) as T;
}

/** A stream or file of flechette's own writer, compressed with ZSTD. It leaves a buffer uncompressed if that is shorter. */
export function compressed(table: flechette.Table, format: "stream" | "file" = "stream"): Buffer {
  const { ZSTD } = flechette.CompressionType;
  flechette.setCompressionCodec(ZSTD, { encode: Bun.zstdCompressSync, decode: bytes => Bun.zstdDecompressSync(bytes) });
  try {
    return Buffer.from(flechette.tableToIPC(table, { codec: ZSTD, format })!);
  } finally {
    flechette.setCompressionCodec(ZSTD, undefined as never);
  }
}

export const int64Bytes = (value: number): Buffer => Buffer.from(BigInt64Array.of(BigInt(value)).buffer);

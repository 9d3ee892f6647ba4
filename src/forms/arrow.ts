import type * as flechette from "@uwdata/flechette";
import { checkBatches } from "../arrow/check.ts";
import { FlechetteLibrary } from "../arrow/flechette.ts";
import { tableOfStream, useArrow } from "../arrow/index.ts";
import { checkArrow } from "../arrow/ipc/check.ts";
import { InvalidArgumentError } from "../errors.ts";
import { joinStreams, partsOfTable } from "./arrow-parts.ts";
import type { Pieces } from "./pieces.ts";

const OPTIONS = { useBigInt: true, useDate: true };

/** flechette pads a buffer with 32-bit arithmetic, so it gives a longer one a negative length. */
const MOST_BUFFER = 2 ** 31 - 8;

let library: typeof flechette | undefined;

/** Loads the library for Arrow's tables, which is an optional dependency. Without it, tables have no form, and cannot be read. */
export async function loadArrow(): Promise<void> {
  if (library !== undefined) return;
  try {
    library = await import("@uwdata/flechette");
  } catch {
    return;
  }
  useArrow(library, OPTIONS);
}

export function isTable(value: unknown): value is flechette.Table {
  return library !== undefined && value instanceof library.Table;
}

/** The rows of a table from one part to another. */
function slice({ schema, children }: flechette.Table, from: number, to: number | undefined): flechette.Table {
  const columns = children.map(({ data, type }) => new library!.Column(data.slice(from, to), type));
  return new library!.Table(schema, columns);
}

export function toArrow(table: flechette.Table, format: "stream" | "file" = "stream"): Uint8Array {
  return Buffer.concat(toArrowPieces(table, format));
}

/** The stream of a table. The buffers of its columns are not copied. @throws InvalidArgumentError if one is too long */
export function toArrowPieces(given: flechette.Table, format: "stream" | "file" = "stream"): Pieces {
  // In a table of `parse`, columns can share a dictionary, and parts have types of their own. flechette cannot write that.
  const adapter = new FlechetteLibrary(library!, OPTIONS);
  const table = adapter.load(...adapter.store(given)) as flechette.Table;
  const starts = partsOfTable(table);
  if (starts.length < 2) return streamOf(table, format);
  if (format === "file")
    throw new InvalidArgumentError("an Arrow file cannot replace a dictionary", {}, "Get the table as a stream.");
  return joinStreams(starts.map((from, i) => streamOf(slice(table, from, starts[i + 1]), format)));
}

function streamOf(table: flechette.Table, format: "stream" | "file"): Pieces {
  const pieces: Uint8Array[] = [];
  const write = (bytes: Uint8Array) => void pieces.push(bytes);
  const sink = { write, pad: (bytes: number) => write(new Uint8Array(bytes)), finish: () => null };
  library!.tableToIPC(table, { format, sink });
  if (pieces.every(({ length }) => length <= MOST_BUFFER)) return pieces;
  throw new InvalidArgumentError(
    "a column has 2 GiB or more in one batch, which cannot be written as an Arrow stream",
    {},
    "Put the table in smaller batches, or read it in a program.",
  );
}

export function fromArrow(bytes: Uint8Array): flechette.Table {
  if (library === undefined) throw new Error("Arrow's tables need the package @uwdata/flechette: install it");
  const adapter = new FlechetteLibrary(library, OPTIONS);
  try {
    checkArrow(bytes);
    const table = adapter.parse(bytes) as flechette.Table;
    // A stream that ends before it begins would be a table without columns.
    if (table.schema.version === undefined) throw new Error("it is empty");
    checkBatches(...adapter.store(table));
    return table;
  } catch (error) {
    if (/compression codec/.test((error as Error).message))
      throw new Error("it is compressed: save it without compression");
    throw error instanceof TypeError || error instanceof RangeError ? new Error("it is damaged or cut off") : error;
  }
}

/** A value that is stored as the bytes of a stream or file, and read as their table. */
export class StoredStream {
  constructor(readonly bytes: Uint8Array) {}

  [Symbol.for("plasmid.reduce")]() {
    return [tableOfStream, [this.bytes]];
  }
}

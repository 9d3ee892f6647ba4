import type * as flechette from "@uwdata/flechette";
import { checkBatches } from "../arrow/check.ts";
import { FlechetteLibrary } from "../arrow/flechette.ts";
import { tableOfStream, useArrow } from "../arrow/index.ts";
import { checkRest } from "../arrow/ipc/messages.ts";
import { IpcReader } from "../arrow/ipc/read.ts";
import { validateRows } from "../arrow/ipc/validate.ts";
import { type IpcFormat, writeIpc } from "../arrow/ipc/write.ts";
import type { Pieces } from "./pieces.ts";

const OPTIONS = { useBigInt: true, useDate: true };

let library: typeof flechette | undefined;

/** Loads flechette, an optional dependency. Without it, Arrow tables can be neither read nor written. */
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

export function toArrow(table: flechette.Table, format: IpcFormat = "stream"): Uint8Array {
  return Buffer.concat(toArrowPieces(table, format));
}

/** Serializes a table without copying its column buffers. @throws InvalidArgumentError if IPC cannot represent it */
export function toArrowPieces(table: flechette.Table, format: IpcFormat = "stream"): Pieces {
  return writeIpc(...adapter().store(table), format);
}

/** Returns the table of a stream or file. @throws if the bytes are damaged or not supported */
export function fromArrow(bytes: Uint8Array): flechette.Table {
  return openArrow(bytes).read();
}

/** A stream or file of which only the metadata has been read. */
export interface ArrowInput {
  /** The bytes that `read` will allocate; undefined if the columns can be used in place. */
  readonly convertedBytes: number | undefined;
  read(): flechette.Table;
}

/** Like `fromArrow`, but reads only the metadata, so that the caller can check the decompressed size first. */
export function openArrow(bytes: Uint8Array): ArrowInput {
  const tables = adapter();
  const ipc = reportingDamage(() => new IpcReader(bytes));
  const read = () => {
    checkRest(ipc.rest);
    const batches = ipc.read();
    checkBatches(ipc.schema, batches);
    validateRows(ipc.schema, batches);
    return tables.load(ipc.schema, batches) as flechette.Table;
  };
  return { convertedBytes: ipc.convertedBytes, read: () => reportingDamage(read) };
}

function adapter(): FlechetteLibrary {
  if (library === undefined) throw new Error("Arrow tables need the package @uwdata/flechette: install it");
  return new FlechetteLibrary(library, OPTIONS);
}

function reportingDamage<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof TypeError || error instanceof RangeError ? new Error("it is damaged or cut off") : error;
  }
}

/** Wraps Arrow IPC bytes, so that they are stored as they are but decode as a table. */
export class StoredStream {
  constructor(readonly bytes: Uint8Array) {}

  [Symbol.for("plasmid.reduce")]() {
    return [tableOfStream, [this.bytes]];
  }
}

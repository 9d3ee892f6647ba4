/** Arrow tables that are read from a store without copying. */

import { ADVICE } from "../base/advice.ts";
import { checkOptions } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { VIEW_FIELDS } from "../codec/classes/serializers.ts";
import { registerModule } from "../codec/index.ts";
import { Apache, type ApacheArrow } from "./apache.ts";
import { checkBatches } from "./check.ts";
import { type Flechette, FlechetteLibrary, type FlechetteOptions } from "./flechette.ts";
import { IpcReader } from "./ipc/read.ts";
import { type Library, viewFieldsOf } from "./library.ts";
import { standInFor } from "./stand-in.ts";
import type { StoredBatch, StoredSchema } from "./stored.ts";
import { trimBuffers } from "./trim-buffers.ts";

export type { ApacheArrow } from "./apache.ts";
export type { Flechette, FlechetteOptions } from "./flechette.ts";

let reader: Library | undefined;

const OPTION_NAMES = new OptionNames<FlechetteOptions>("useArrow", {
  useDate: "boolean",
  useDecimalInt: "boolean",
  useBigInt: "boolean",
  useBigIntTimestamp: "boolean",
  useMap: "boolean",
  useProxy: "boolean",
});

/**
 * Enables stores and the codec to encode and decode the tables of apache-arrow or flechette. If called for both
 * libraries, tables of either are accepted, and reads return tables of the one registered last.
 *
 * @param options how flechette converts values to JavaScript
 * @throws InvalidArgumentError if `library` is neither of the two.
 * @example
 * ```ts
 * import * as arrow from "apache-arrow";
 * useArrow(arrow);
 * const ref = store.put(arrow.tableFromArrays({ id: Int32Array.of(1, 2) }));
 * console.log(store.peek(ref)!.numRows); // 2
 * ```
 */
export function useArrow(library: ApacheArrow | Flechette, options: FlechetteOptions = {}): void {
  checkOptions(options, "{ useDate: true }", OPTION_NAMES);
  const used = adapt(library, options);
  reader = used;
  Object.defineProperty(used.prototype, Symbol.for("plasmid.reduce"), {
    value(this: object) {
      const [schema, batches] = used.store(this);
      trimBuffers(batches);
      return [tableOf, [schema, batches]];
    },
    configurable: true,
    writable: true,
  });
  Object.defineProperty(used.prototype, VIEW_FIELDS, {
    value(this: object) {
      return viewFieldsOf(this);
    },
    configurable: true,
  });
}

function adapt(library: ApacheArrow | Flechette, options: FlechetteOptions): Library {
  const has = (...names: string[]) => names.every(name => typeof (library as never)?.[name] === "function");
  if (has("Table", "Column", "batchType")) return new FlechetteLibrary(library as Flechette, options);
  if (has("Table", "RecordBatch", "Schema", "Vector", "Data")) return new Apache(library as ApacheArrow);
  throw new InvalidArgumentError(
    "useArrow() needs the exports of a library",
    {},
    'Pass all exports of apache-arrow or @uwdata/flechette: useArrow(await import("apache-arrow")).',
  );
}

/**
 * @internal Rebuilds an encoded table (see docs/internals/format.md).
 *
 * @throws InvalidArgumentError if `useArrow` was not called, or the batches are invalid.
 */
export function tableOf(schema: StoredSchema, batches: readonly StoredBatch[]): object {
  const library = registeredLibrary();
  checkBatches(schema, batches);
  return library.load(schema, batches);
}

/**
 * @internal Rebuilds a table that was encoded as an IPC stream or file (see docs/internals/format.md).
 *
 * @throws InvalidArgumentError if `useArrow` was not called, or the data is unsupported; RangeError if it is corrupt.
 */
export function tableOfStream(bytes: Uint8Array): object {
  const standIn = standInFor(bytes);
  if (standIn !== undefined) return standIn;
  const ipc = new IpcReader(bytes);
  return tableOf(ipc.schema, ipc.read());
}

function registeredLibrary(): Library {
  if (reader !== undefined) return reader;
  throw new InvalidArgumentError(
    "the value contains an Arrow table, but no Arrow library is registered",
    {},
    ADVICE.ERR_PLASMID_INVALID.api,
  );
}

registerModule("plasmid-store/arrow", { tableOf, tableOfStream });

// The public API of plasmid-store/arrow, written by `bun run types`.

/** The exports of apache-arrow that are used here. */
export interface ApacheArrow {
  readonly Table: Constructor;
  readonly RecordBatch: Constructor;
  readonly Schema: Constructor;
  readonly Vector: Constructor;
  readonly Data: Constructor;
  tableFromIPC(bytes: Uint8Array): object;
}

/** The exports of flechette that are used here. */
export interface Flechette {
  readonly Table: Constructor;
  readonly Column: Constructor;
  readonly batchType: AnyFunction;
  readonly dictionary: AnyFunction;
  readonly tableFromIPC: AnyFunction;
}

/**
 * How flechette converts values to JavaScript. These are the options of its `tableFromIPC`.
 *
 * @example
 * ```ts
 * import * as flechette from "@uwdata/flechette";
 * useArrow(flechette, { useDate: true, useBigInt: true });
 * ```
 */
export interface FlechetteOptions {
  /** Dates and timestamps are Dates, not numbers. Default: false. */
  readonly useDate?: boolean;
  /** Decimals are scaled integers, not fractions. Default: false. */
  readonly useDecimalInt?: boolean;
  /** 64-bit integers are BigInts, not numbers. Default: false. */
  readonly useBigInt?: boolean;
  /** Timestamps are BigInts in their own unit, without rounding. Older versions of flechette ignore it. Default: false. */
  readonly useBigIntTimestamp?: boolean;
  /** Arrow's maps are Maps, not arrays of pairs. Default: false. */
  readonly useMap?: boolean;
  /** Rows and structs are proxies that read columns lazily. Default: false. */
  readonly useProxy?: boolean;
}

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
export declare function useArrow(library: ApacheArrow | Flechette, options?: FlechetteOptions): void;

type AnyFunction = (...args: any[]) => any;

type Constructor = new (...args: any[]) => any;

export {};

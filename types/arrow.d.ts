// The public API of plasmid-store/arrow, written by `bun run types`.

/**
 * The exports of apache-arrow that are used here.
 *
 * @example `const arrow: ApacheArrow = await import("apache-arrow");`
 */
export interface ApacheArrow {
  readonly Table: Constructor;
  readonly RecordBatch: Constructor;
  readonly Schema: Constructor;
  readonly Vector: Constructor;
  readonly Data: Constructor;
  tableFromIPC(bytes: Uint8Array): object;
}

/**
 * The exports of flechette that are used here.
 *
 * @example `const flechette: Flechette = await import("@uwdata/flechette");`
 */
export interface Flechette {
  readonly Table: Constructor;
  readonly Column: Constructor;
  readonly batchType: AnyFunction;
  readonly dictionary: AnyFunction;
  readonly tableFromIPC: AnyFunction;
}

/**
 * How flechette shows values; they are the options of its `tableFromIPC`.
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
  /** Rows and structs are proxies, which read a column only when it is asked for. Default: false. */
  readonly useProxy?: boolean;
}

/**
 * Lets stores and the codec take the tables of a library, apache-arrow or flechette, and return tables of this library. After calls with both,
 * they take the tables of both, and return those of the last one.
 *
 * @param options how flechette shows values
 * @throws InvalidArgumentError if it is another library.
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

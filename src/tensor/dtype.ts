import { InvalidArgumentError } from "../base/errors.ts";

/**
 * The typed arrays that hold the elements of a Tensor.
 *
 * @example `const data: TensorData = new Float32Array(6);`
 */
export type TensorData =
  | Int8Array
  | Uint8Array
  | Uint8ClampedArray
  | Int16Array
  | Uint16Array
  | Int32Array
  | Uint32Array
  | BigInt64Array
  | BigUint64Array
  | Float16Array
  | Float32Array
  | Float64Array;

/**
 * An element of such an array.
 *
 * @example `const element: ElementOf<BigInt64Array> = 1n;`
 */
export type ElementOf<A extends TensorData> = A[number];

/**
 * The type of a Tensor's elements, by its name in numpy.
 *
 * @example `const truths = new Tensor(Uint8Array.of(1, 0), [2], undefined, "bool");`
 */
export type DType =
  | "bool"
  | "int8"
  | "uint8"
  | "int16"
  | "uint16"
  | "int32"
  | "uint32"
  | "int64"
  | "uint64"
  | "float16"
  | "float32"
  | "float64";

/** The constructor of an array of elements. */
export interface TensorDataConstructor {
  readonly BYTES_PER_ELEMENT: number;
  new (length: number): TensorData;
  new (buffer: ArrayBufferLike, byteOffset?: number, length?: number): TensorData;
}

/** The arrays by the type of their elements. An engine may have no Float16Array. */
const arrays: ReadonlyMap<DType, TensorDataConstructor | undefined> = new Map<DType, TensorDataConstructor | undefined>(
  [
    ["int8", Int8Array],
    ["uint8", Uint8Array],
    ["bool", Uint8Array],
    ["int16", Int16Array],
    ["uint16", Uint16Array],
    ["int32", Int32Array],
    ["uint32", Uint32Array],
    ["int64", BigInt64Array],
    ["uint64", BigUint64Array],
    ["float16", globalThis.Float16Array],
    ["float32", Float32Array],
    ["float64", Float64Array],
  ],
);

const names = new Map([...arrays].filter(([dtype]) => dtype !== "bool").map(([dtype, type]) => [type?.name, dtype]));
names.set("Uint8ClampedArray", "uint8");

/** Returns the array for elements of a type. */
export function arrayOf(dtype: DType): TensorDataConstructor {
  const type = arrays.get(dtype);
  if (type !== undefined) return type;
  throw new InvalidArgumentError(
    `there is no array for elements of type ${String(dtype)}`,
    {},
    `Use one of ${[...arrays.keys()].join(", ")}.`,
  );
}

/** Checks the elements of a Tensor, and returns their type. `dtype` is the one that the caller gave, if any. */
export function dtypeOf(data: TensorData, dtype: DType | undefined): DType {
  const own = ArrayBuffer.isView(data) ? names.get((data as TensorData)[Symbol.toStringTag]) : undefined;
  if (own === undefined) {
    throw new InvalidArgumentError(
      "the data of a Tensor must be a typed array",
      {},
      "Use Float64Array.from(values), or another typed array.",
    );
  }
  if (dtype === undefined || dtype === own || (dtype === "bool" && own === "uint8")) return dtype ?? own;
  throw new InvalidArgumentError(
    `dtype is ${String(dtype)}, but the data is of type ${own}`,
    {},
    'Leave the dtype out, or use "bool" with a Uint8Array.',
  );
}

import { InvalidArgumentError } from "../base/errors.ts";

/** The typed arrays that hold the elements of a Tensor. */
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

/** The element type of a Tensor's typed array. */
export type ElementOf<A extends TensorData> = A[number];

/** The type of a Tensor's elements, named as in numpy. */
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

export interface TensorDataConstructor {
  readonly name: string;
  readonly BYTES_PER_ELEMENT: number;
  new (length: number): TensorData;
  new (buffer: ArrayBufferLike, byteOffset?: number, length?: number): TensorData;
}

const arrays = new Map<DType, TensorDataConstructor>([
  ["int8", Int8Array],
  ["uint8", Uint8Array],
  ["bool", Uint8Array],
  ["int16", Int16Array],
  ["uint16", Uint16Array],
  ["int32", Int32Array],
  ["uint32", Uint32Array],
  ["int64", BigInt64Array],
  ["uint64", BigUint64Array],
  ["float16", Float16Array],
  ["float32", Float32Array],
  ["float64", Float64Array],
]);

export const DTYPES: readonly DType[] = [...arrays.keys()];

const names = new Map([...arrays].filter(([dtype]) => dtype !== "bool").map(([dtype, type]) => [type.name, dtype]));
names.set("Uint8ClampedArray", "uint8");

/** Returns the typed array constructor for a dtype. */
export function arrayOf(dtype: DType): TensorDataConstructor {
  const type = arrays.get(dtype);
  if (type !== undefined) return type;
  throw new InvalidArgumentError(`unsupported dtype ${String(dtype)}`, {}, `Use one of ${DTYPES.join(", ")}.`);
}

/** Validates a Tensor's data against the caller's `dtype`, if any, and returns the resulting dtype. */
export function dtypeOf(data: TensorData, dtype: DType | undefined): DType {
  const inferred = ArrayBuffer.isView(data) ? names.get((data as TensorData)[Symbol.toStringTag]) : undefined;
  if (inferred === undefined) {
    throw new InvalidArgumentError(
      "the data of a Tensor must be a typed array",
      {},
      "Use Float64Array.from(values), or another typed array.",
    );
  }
  if (dtype === undefined || dtype === inferred || (dtype === "bool" && inferred === "uint8")) return dtype ?? inferred;
  throw new InvalidArgumentError(
    `dtype is ${String(dtype)}, but the data is of type ${inferred}`,
    {},
    'Omit the dtype, or use "bool" with a Uint8Array.',
  );
}

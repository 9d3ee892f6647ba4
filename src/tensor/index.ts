/** Multidimensional arrays that are read from a store without copying. */
import { registerModule } from "../codec/index.ts";
import { Tensor } from "./tensor.ts";

export type { DType, ElementOf, TensorData } from "./dtype.ts";
export { fromNpy, toNpy } from "./npy.ts";
export { type Nested, type Range, Tensor } from "./tensor.ts";

registerModule("plasmid-store/tensor", { Tensor });

import { expect, test } from "bun:test";
import { DATA_FORMATS } from "../../src/formats/data-formats.ts";
import type { Pieces } from "../../src/formats/pieces.ts";
import { Tensor } from "../../src/tensor/index.ts";

const data = Float64Array.from({ length: 10_000 }, (_, i) => i);
const twice = { data };

test.each([
  ["npy", "a Tensor", new Tensor(data, [100, 100])],
  ["npy", "a typed array", data],
  ["encoded", "an object", { before: 1, data, bytes: new Uint8Array(20_000).fill(3), after: "z" }],
  ["encoded", "a graph", [twice, twice, new Map([[1, twice]])]],
])("the %s format of %s references its array without copying", (name, _, value) => {
  const format = DATA_FORMATS.find(format => format.name === name)!;
  const pieces = format.pieces!(value) as Pieces;
  // The pieces must outlast the next call.
  format.pieces!(new Float64Array(5000));
  expect(pieces.some(({ buffer }) => buffer === data.buffer)).toBe(true);
  expect(Buffer.concat(pieces).equals(format.write(value))).toBe(true);
});

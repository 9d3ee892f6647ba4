import { expect, test } from "bun:test";
import { FORMS } from "../../src/forms/forms.ts";
import type { Pieces } from "../../src/forms/pieces.ts";
import { Tensor } from "../../src/tensor/index.ts";

const data = Float64Array.from({ length: 10_000 }, (_, i) => i);
const twice = { data };

test.each([
  ["npy", "a Tensor", new Tensor(data, [100, 100])],
  ["npy", "a typed array", data],
  ["encoded", "an object", { before: 1, data, bytes: new Uint8Array(20_000).fill(3), after: "z" }],
  ["encoded", "a graph", [twice, twice, new Map([[1, twice]])]],
])("the %s form of %s references its array without copying", (name, _, value) => {
  const form = FORMS.find(form => form.name === name)!;
  const pieces = form.pieces!(value) as Pieces;
  // The pieces must outlast the next call.
  form.pieces!(new Float64Array(5000));
  expect(pieces.some(({ buffer }) => buffer === data.buffer)).toBe(true);
  expect(Buffer.concat(pieces).equals(form.write(value))).toBe(true);
});

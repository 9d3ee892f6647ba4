import { describe, expect, test } from "bun:test";
import { decode, encode } from "../../src/codec/index.ts";
import { InvalidArgumentError, type ObjectRef } from "../../src/index.ts";
import { isLeased } from "../../src/native/views.ts";
import { arrayOf, DTYPES } from "../../src/tensor/dtype.ts";
import { type Nested, type Range, Tensor } from "../../src/tensor/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import fc from "../support/fast-check.ts";
import { runText, well } from "../support/program.ts";

cleanUpAfterEach();

/** Returns a Tensor of 0, 1, 2, … */
const counted = (...shape: number[]) =>
  new Tensor(
    Int32Array.from({ length: shape.reduce((a, b) => a * b, 1) }, (_, i) => i),
    shape,
  );

test("elements can be read by index and as nested arrays", () => {
  const tensor = counted(2, 3);
  expect([tensor.size, tensor.dtype, tensor.strides]).toEqual([6, "int32", [3, 1]]);
  expect([tensor.get(1, 2), tensor.get(-1, -3)]).toEqual([5, 3]);
  expect(tensor.toArray()).toEqual([
    [0, 1, 2],
    [3, 4, 5],
  ]);
  expect(new Tensor(Float64Array.of(7), []).toArray()).toBe(7);
  expect(new Tensor(new BigInt64Array([5n]), [1]).get(0)).toBe(5n);
  expect(new Tensor(new Int8Array(0), [2, 0, 3]).toArray()).toEqual([[], []]);
});

test("every typed array has a dtype", () => {
  const arrays = [Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array];
  const more = [BigInt64Array, BigUint64Array, Float16Array, Float32Array, Float64Array];
  const dtypes = [...arrays, ...more].map(type => new Tensor(new type(1), [1]).dtype);
  expect(dtypes).toEqual([
    ...(["int8", "uint8", "uint8", "int16", "uint16", "int32", "uint32"] as const),
    ...(["int64", "uint64", "float16", "float32", "float64"] as const),
  ]);
  expect(new Tensor(new Uint8Array(1), [1], undefined, "bool").dtype).toBe("bool");
});

test("views share the elements of their Tensor, and a copy does not", () => {
  const tensor = counted(4, 6);
  const views = [tensor.slice(1), tensor.slice(null, [0, 6, 2]), tensor.transpose(), tensor.reshape(2, -1)];
  for (const view of views) expect(view.data.buffer).toBe(tensor.data.buffer);
  expect(views.map(view => view.shape)).toEqual([[6], [4, 3], [6, 4], [2, 12]]);
  const copy = tensor.copy();
  copy.data.fill(0);
  expect(tensor.get(0, 1)).toBe(1);
});

/** Returns the expected elements of a view, from nested arrays. */
function sliced(value: Nested<number>, ranges: readonly Range[]): Nested<number> {
  const [range = null, ...rest] = ranges;
  if (!Array.isArray(value)) return value;
  if (typeof range === "number") return sliced(value.at(range)!, rest);
  const [start = 0, end = value.length, step = 1] = range ?? [];
  return value
    .slice(start, end)
    .filter((_, i) => i % step === 0)
    .map(row => sliced(row, rest));
}

test("sliced and transposed views agree with nested arrays", async () => {
  const range = fc.oneof(
    fc.constant(null),
    fc.integer({ min: -1, max: 0 }),
    fc.tuple(fc.integer({ min: -5, max: 5 }), fc.integer({ min: -5, max: 5 }), fc.integer({ min: 1, max: 3 })),
  );
  const shape = fc.array(fc.integer({ min: 1, max: 5 }), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(shape, fc.array(range, { maxLength: 4 }), fc.boolean(), (shape, ranges, turned) => {
      const whole = turned ? counted(...shape).transpose() : counted(...shape);
      const some = ranges.slice(0, shape.length);
      const view = whole.slice(...some);
      const values = sliced(whole.toArray(), some);
      expect(view.toArray()).toEqual(values);
      expect(view.copy().toArray()).toEqual(values);
      const back = decode(encode(view)) as Tensor;
      expect([back.toArray(), back.shape]).toEqual([values, view.shape]);
      expect(back.data.length).toBeLessThanOrEqual(2 * view.size);
      const flat = [values].flat(9);
      expect(view.copy().reshape(flat.length).toArray()).toEqual(flat);
    }),
  );
});

test("a copy keeps the class of its bytes, whatever the layout", () => {
  for (const data of [Buffer.alloc(6), new Uint8Array(6), new Uint8ClampedArray(6)]) {
    const tensor = new Tensor(data, [2, 3]);
    for (const view of [tensor, tensor.transpose(), tensor.slice(null, 1)])
      expect(view.copy().data.constructor).toBe(data.constructor);
  }
});

test("a copy has the bytes of a view's elements, for each element type and layout", async () => {
  const type = fc.constantFrom(...DTYPES.map(arrayOf), Uint8ClampedArray);
  // Lengths on both sides of those at which the method of copying changes.
  const axis = fc.record({ length: fc.constantFrom(1, 2, 3, 7, 8, 16, 33), gap: fc.nat(2), step: fc.nat(2) });
  await fc.assert(
    fc.property(type, fc.array(axis, { minLength: 1, maxLength: 3 }), fc.boolean(), (type, axes, turned) => {
      const [shape, strides] = [axes.map(({ length }) => length), [] as number[]];
      let span = 1;
      for (const { length, gap, step } of axes) {
        strides.push(span * step);
        span = span * Math.max(1, length * step) + gap;
      }
      const size = type.BYTES_PER_ELEMENT;
      const bytes = new Uint8Array((span + 1) * size).map((_, i) => i % 251);
      const whole = new Tensor(new type(bytes.buffer, size), shape, strides);
      const view = turned ? whole.transpose() : whole;
      const offsets = view.shape.reduce(
        (outer, length, i) => outer.flatMap(at => Array.from({ length }, (_, n) => at + n * view.strides[i]!)),
        [1],
      );
      const { data } = view.copy();
      expect(data).toBeInstanceOf(type);
      const expected = Buffer.concat(offsets.map(at => bytes.subarray(at * size, (at + 1) * size)));
      expect(expected.equals(new Uint8Array(data.buffer))).toBe(true);
    }),
  );
});

test("a sparse view of shared memory is shared or refused, like its Tensor", () => {
  const tensor = new Tensor(new Float64Array(new SharedArrayBuffer(128)), [4, 4]);
  const column = tensor.slice(null, 0);
  expect(() => encode(column)).toThrow("it is shared memory");
  const shared: SharedArrayBuffer[] = [];
  const copy = decode(encode(column, { shared }), { shared }) as typeof column;
  tensor.data[4] = 7;
  expect(copy.toArray()).toEqual([0, 7, 0, 0]);
});

test("the copy of a Tensor over a Buffer has its own elements", () => {
  const pixels = Buffer.from([1, 2, 3, 4]);
  const copy = new Tensor(pixels, [2, 2]).copy();
  pixels.fill(0);
  expect([...copy.data]).toEqual([1, 2, 3, 4]);
});

test("a reshaped view has the same elements in order, or is refused", async () => {
  const lengths = fc.array(fc.constantFrom(1, 2, 3, 4, 6), { minLength: 1, maxLength: 4 });
  let [views, refused] = [0, 0];
  await fc.assert(
    fc.property(lengths, lengths, fc.boolean(), (from, to, turned) => {
      const size = (shape: number[]) => shape.reduce((a, b) => a * b, 1);
      // Both shapes consist of the lengths in `from` and `to`.
      const shape = [...from, ...to];
      const tensor = turned ? counted(size(to), ...from).transpose() : counted(...shape);
      const other = [...to, ...from];
      try {
        const view = tensor.reshape(...other);
        expect([view.toArray()].flat(9)).toEqual([tensor.toArray()].flat(9));
        views++;
      } catch (error) {
        if (!(error instanceof InvalidArgumentError)) throw error;
        expect(turned).toBe(true);
        expect(tensor.copy().reshape(...other).shape).toEqual(other);
        refused++;
      }
    }),
  );
  expect(Math.min(views, refused)).toBeGreaterThan(10);
});

describe("invalid arguments", () => {
  const tensor = counted(2, 3);
  const data = new Int8Array(6);
  const calls: Record<string, () => unknown> = {
    "not a typed array": () => new Tensor([1, 2] as never, [2]),
    "a DataView": () => new Tensor(new DataView(new ArrayBuffer(2)) as never, [2]),
    "too few elements": () => new Tensor(data, [2, 4]),
    "too many elements": () => new Tensor(data, [2, 2]),
    "a negative length": () => new Tensor(data, [-2, -3]),
    "no shape": () => new Tensor(data, undefined as never),
    "too many dimensions": () => new Tensor(data, [6, ...new Array<number>(64).fill(1)]),
    "a size that overflows": () => new Tensor(data, [2 ** 40, 2 ** 40], [0, 0]),
    "strides beyond the data": () => new Tensor(data, [2, 3], [4, 1]),
    "negative strides": () => new Tensor(data, [6], [-1]),
    "strides for another shape": () => new Tensor(data, [6], [1, 1]),
    "another dtype": () => new Tensor(data, [6], undefined, "float32"),
    "the dtype bool for another array": () => new Tensor(data, [6], undefined, "bool"),
    "an unknown dtype": () => new Tensor(data, [6], undefined, "complex64" as never),
    "an index out of range": () => tensor.get(2, 0),
    "an index that is missing": () => tensor.get(1),
    "a fraction": () => tensor.get(0.5, 0),
    "a slice out of range": () => tensor.slice(2),
    "too many ranges": () => tensor.slice(0, 0, 0),
    "a step of 0": () => tensor.slice([0, 2, 0]),
    "a repeated axis": () => tensor.transpose(0, 0),
    "an axis that is missing": () => tensor.transpose(0),
    "another size": () => tensor.reshape(4),
    "two unknown lengths": () => tensor.reshape(-1, -1),
    "an unknown length beside 0": () => tensor.reshape(-1, 0),
    "a negative shape": () => tensor.reshape(-2, -3),
  };
  for (const [name, call] of Object.entries(calls)) {
    test(`refused: ${name}`, () => expect(call).toThrow(InvalidArgumentError));
  }
});

describe("in a store", () => {
  test("a Tensor keeps its layout and is read in place from shared memory", async () => {
    const store = freshStore();
    const tensor = new Tensor(
      Float32Array.from({ length: 60_000 }, (_, i) => i),
      [200, 300],
    ).transpose();
    const ref = store.put({ weights: tensor });
    const [{ weights }, again] = [store.peek(ref)!, store.peek(ref)!];
    expect(weights).toBeInstanceOf(Tensor);
    expect([weights.shape, weights.strides, weights.get(299, 199)]).toEqual([[300, 200], [1, 300], 59_999]);
    expect([isLeased(weights.data.buffer), weights.data.buffer === again.weights.data.buffer]).toEqual([true, false]);
    expect(store.stats().leases).toBe(1);
  });

  test("a view takes only the space of its elements", () => {
    const store = freshStore();
    const tensor = new Tensor(new Float64Array(1_000_000), [1000, 1000]);
    const before = store.stats().used;
    const refs = [tensor.slice([10, 20]), tensor.slice(null, 5), tensor.slice(0, [0, 500])].map(view =>
      store.put(view),
    );
    expect(store.stats().used - before).toBeLessThan(10_000 * 8 + 20_000);
    expect(refs.map(ref => (store.peek(ref as ObjectRef<Tensor>) as Tensor).shape)).toEqual([
      [10, 1000],
      [1000],
      [500],
    ]);
  });

  test("a program that has not imported the class also gets a Tensor", async () => {
    const hex = encode([counted(2, 2)]).toHex();
    const { stdout, ...ended } = await runText(`
      import { decode, encode } from "plasmid-store/codec";
      const [tensor] = decode(Uint8Array.fromHex("${hex}")) as any;
      const { Tensor } = await import("plasmid-store/tensor");
      console.log(tensor.get(1, 1), tensor instanceof Tensor, encode([tensor]).toHex() === "${hex}");`);
    expect(ended).toEqual(well);
    expect(stdout).toBe("3 true true\n");
  });

  test("a message that names another export of the module or has invalid fields is refused", () => {
    const message = encode(counted(2, 2)).toHex();
    const name = (text: string) => Buffer.from(text).toString("hex");
    const other = message.replace(`a6${name("Tensor")}`, `a6${name("toNpy ")}`);
    expect(() => decode(Uint8Array.fromHex(other))).toThrow("is not registered");
    const large = message.replace("920202", "920203");
    expect(large).not.toBe(message);
    expect(() => decode(Uint8Array.fromHex(large))).toThrow("needs 5 elements, but the data has 4");
  });
});

test("an index, range or length of another type causes an error that shows it", () => {
  const tensor = new Tensor(new Float32Array(6), [2, 3]);
  for (const wrong of [10n, Symbol("s"), {}, true, "1", () => 1] as never[]) {
    expect(() => tensor.get(0, wrong)).toThrow(InvalidArgumentError);
    expect(() => tensor.slice(wrong)).toThrow(InvalidArgumentError);
    expect(() => tensor.reshape(6, wrong)).toThrow(InvalidArgumentError);
  }
  expect(() => tensor.get(0, 10n as never)).toThrow("The index [0, 10n] is outside");
});

import { describe, expect, test } from "bun:test";
import { findPython } from "../../scripts/tools/python.ts";
import { InvalidArgumentError } from "../../src/index.ts";
import { fromNpy, Tensor, type TensorData, toNpy } from "../../src/tensor/index.ts";

const python = findPython("numpy");

/** Runs a program with numpy. The program gets JSON as `given`, and prints JSON. */
function ask<T>(program: string, given: unknown = null): T {
  const code = `import base64, io, json, sys\nimport numpy as np\ngiven = json.load(sys.stdin)\n${program}`;
  const { stdout, stderr } = Bun.spawnSync([python!, "-c", code], { stdin: Buffer.from(JSON.stringify(given)) });
  expect(stderr.toString()).toBe("");
  return JSON.parse(stdout.toString()) as T;
}

const bytes = (text: string) => new Uint8Array(Buffer.from(text, "base64"));
/** Converts elements to JSON, with numbers in place of BigInts. */
const plain = (value: unknown) => JSON.parse(JSON.stringify(value, (_, v) => (typeof v === "bigint" ? Number(v) : v)));

/** Returns a .npy file with a header of this text. */
function file(header: string, elements = new Uint8Array(8), version = 1): Uint8Array {
  const length = Buffer.alloc(version === 1 ? 2 : 4);
  length.writeUIntLE(header.length, 0, length.length);
  return Buffer.concat([
    Buffer.from("\x93NUMPY", "latin1"),
    Uint8Array.of(version, 0, ...length),
    Buffer.from(header),
    elements,
  ]);
}

const dtypes = "bool int8 uint8 int16 uint16 int32 uint32 int64 uint64 float16 float32 float64".split(" ");

describe.skipIf(python === undefined)("numpy", () => {
  test("files of every dtype are read in place, in both orders", () => {
    const files = ask<{ dtype: string; order: string; npy: string; values: unknown }[]>(
      `
out = []
for dtype in given:
    for order in "CF":
        for shape in [(), (3,), (2, 3), (2, 3, 4), (0, 2)]:
            array = np.asarray((np.arange(np.prod(shape)) % 100).reshape(shape), dtype=dtype, order=order)
            buffer = io.BytesIO()
            np.save(buffer, array)
            values = array.astype(np.uint8).tolist() if dtype == "bool" else array.tolist()
            out.append(dict(dtype=dtype, order=order, npy=base64.b64encode(buffer.getvalue()).decode(), values=values))
print(json.dumps(out))`,
      dtypes,
    );
    expect(files.length).toBe(dtypes.length * 10);
    for (const { dtype, npy, values } of files) {
      const read = bytes(npy);
      const tensor = fromNpy(read);
      expect([tensor.dtype, plain(tensor.toArray())]).toEqual([dtype as never, values]);
      expect(tensor.data.buffer).toBe(read.buffer);
    }
  });

  test("numpy loads the output of toNpy() in the order of the Tensor", () => {
    const square = new Tensor(Float32Array.of(1, 2, 3, 4, 5, 6), [2, 3]);
    const tensors: Tensor<TensorData>[] = [
      square,
      square.transpose(),
      square.slice(null, [0, 3, 2]),
      new Tensor(new BigUint64Array([2n ** 53n, 1n]), [2]),
      new Tensor(Uint8Array.of(1, 0), [2], undefined, "bool"),
      new Tensor(Float16Array.of(1.5), []),
      new Tensor(new Int16Array(0), [0, 3]),
    ];
    const files = tensors.map(tensor => Buffer.from(toNpy(tensor)).toString("base64"));
    const seen = ask<unknown[][]>(
      `
arrays = [np.load(io.BytesIO(base64.b64decode(text))) for text in given]
print(json.dumps([[a.dtype.name, a.shape, a.flags.c_contiguous, a.astype(float).tolist()] for a in arrays]))`,
      files,
    );
    expect(seen).toEqual([
      [
        "float32",
        [2, 3],
        true,
        [
          [1, 2, 3],
          [4, 5, 6],
        ],
      ],
      [
        "float32",
        [3, 2],
        false,
        [
          [1, 4],
          [2, 5],
          [3, 6],
        ],
      ],
      [
        "float32",
        [2, 2],
        true,
        [
          [1, 3],
          [4, 6],
        ],
      ],
      ["uint64", [2], true, [2 ** 53, 1]],
      ["bool", [2], true, [1, 0]],
      ["float16", [], true, 1.5],
      ["int16", [0, 3], true, []],
    ]);
  });

  test("files with unsupported elements are refused with the reason", () => {
    const files = ask<string[]>(`
out = []
for array in [np.arange(3, dtype=">f4"), np.array([{}], dtype=object), np.zeros(2, dtype=[("a", "i4"), ("b", "f8")]),
              np.array(["text"]), np.zeros(2, dtype=complex), np.zeros(2, dtype="M8[ns]")]:
    buffer = io.BytesIO()
    np.save(buffer, array, allow_pickle=True)
    out.append(base64.b64encode(buffer.getvalue()).decode())
print(json.dumps(out))`);
    const reasons = ["big-endian elements (>f4)", "Python objects", "records", "type <U4", "type <c16", "type <M8[ns]"];
    for (const [i, reason] of reasons.entries()) expect(() => fromNpy(bytes(files[i]!))).toThrow(reason);
  });
});

test("a file in Fortran order becomes a view with strides, and is written in the same order", () => {
  const bytes = file(
    "{'descr': '|u1', 'fortran_order': True, 'shape': (2, 4), }",
    Uint8Array.of(1, 5, 2, 6, 3, 7, 4, 8),
  );
  const tensor = fromNpy(bytes);
  expect([tensor.strides, tensor.toArray()]).toEqual([
    [1, 2],
    [
      [1, 2, 3, 4],
      [5, 6, 7, 8],
    ],
  ]);
  expect(tensor.data.buffer).toBe(bytes.buffer);
  expect(fromNpy(toNpy(tensor))).toEqual(tensor);
});

test("unaligned elements are copied", () => {
  const whole = toNpy(new Tensor(Float64Array.of(1, 2), [2]));
  const moved = new Uint8Array(whole.length + 1);
  moved.set(whole, 1);
  const tensor = fromNpy(moved.subarray(1));
  expect(tensor.toArray()).toEqual([1, 2]);
  expect(tensor.data.buffer).not.toBe(moved.buffer);
  expect(fromNpy(whole.buffer).data.buffer).toBe(whole.buffer);
});

describe("invalid files", () => {
  const header = "{'descr': '<f8', 'fortran_order': False, 'shape': (1,), }";
  const files: Record<string, unknown> = {
    "no bytes": "weights.npy",
    "an empty file": new Uint8Array(0),
    "another file": new Uint8Array(100),
    "an unknown version": file(header, undefined, 4),
    "a truncated header": file(header).subarray(0, 30),
    "a truncated array": file(header).subarray(0, -1),
    "trailing bytes after the array": file(header, new Uint8Array(9)),
    "no dtype": file(header.replace("descr", "type")),
    "no order": file(header.replace("False", "None")),
    "no shape": file(header.replace("(1,)", "1")),
    "a negative shape": file(header.replace("1", "-1")),
    "a huge shape": file(header.replace("1,", "9007199254740991, 9007199254740991")),
  };
  test("a later version is unsupported, not damaged", () => {
    expect(() => fromNpy(file(header, undefined, 4))).toThrow(/format version 4.*Save it with version 1, 2 or 3/);
  });
  test("a valid header of each version is accepted", () => {
    for (const version of [1, 2, 3]) expect(fromNpy(file(header, undefined, version)).toArray()).toEqual([0]);
  });
  for (const [name, bytes] of Object.entries(files)) {
    test(`refused: ${name}`, () => expect(() => fromNpy(bytes as Uint8Array)).toThrow(InvalidArgumentError));
  }
  test.each([
    ["digits before a letter", `(${"1".repeat(28)}x)`],
    ["a million digits before a letter", `(${"1".repeat(1_000_000)}x)`],
    ["a million spaces before a letter", `(1${" ".repeat(1_000_000)}x)`],
    ["lengths without a comma", "(1 1)"],
    ["a missing length", "(1,,)"],
  ])("a shape with %s is refused with a short message", (_, shape) => {
    const bytes = file(header.replace("(1,)", shape), undefined, 2);
    expect(() => fromNpy(bytes)).toThrow(/its header is .{50,220}$/);
  });
  test("a shape may have 64 dimensions, and the long integers of Python 2", () => {
    const shapeOf = (items: string) => fromNpy(file(header.replace("1,", items), undefined, 2)).shape;
    expect(shapeOf("1L, 1L")).toEqual([1, 1]);
    expect(shapeOf("1, ".repeat(64))).toHaveLength(64);
    for (const count of [65, 1_000_000]) expect(() => shapeOf("1, ".repeat(count))).toThrow("at most 64");
  });
  test("toNpy() accepts only a Tensor", () => expect(() => toNpy([1] as never)).toThrow(InvalidArgumentError));
});

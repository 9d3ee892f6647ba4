/** Copies of Tensor views, as `put` and `toNpy` also make them, compared with NumPy's copies of the same views. */
import { join } from "node:path";
import { do_not_optimize } from "mitata";
import { findPython } from "../../scripts/tools/python.ts";
import { arrayOf, type DType } from "../../src/tensor/dtype.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const COPIES_PER_ROUND = 4;
const WARM_UP_ROUNDS = 3;

function ones(dtype: DType, ...shape: number[]): Tensor {
  const data = new (arrayOf(dtype))(shape.reduce((a, b) => a * b));
  new Uint8Array(data.buffer).fill(1);
  return new Tensor(data, shape);
}

const VIEWS: Record<string, Tensor> = {
  "a crop of an image": ones("uint8", 1080, 1920, 3).slice([100, 900], [100, 1700]),
  "an RGBA image without its alpha": ones("uint8", 720, 1280, 4).slice(null, null, [0, 3]),
  "half of each row of int64": ones("int64", 4000, 256).slice(null, [0, 128]),
  "a transposed matrix of float32": ones("float32", 1000, 1000).transpose(),
};

function timeCopies(view: Tensor): number {
  const start = performance.now();
  for (let i = 0; i < COPIES_PER_ROUND; i++) do_not_optimize(view.copy());
  return ((performance.now() - start) * 1000) / COPIES_PER_ROUND;
}

const python = findPython("numpy");
if (python === undefined) {
  console.error("tensor: not measured, because no python3 with numpy is installed");
} else {
  await using child = Bun.spawn([python, join(import.meta.dir, "children", "numpy_copies.py")], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const answers = child.stdout[Symbol.asyncIterator]();
  for (const [what, view] of Object.entries(VIEWS)) {
    const own: number[] = [];
    const theirs: number[] = [];
    for (let round = 0; round < WARM_UP_ROUNDS + times(30); round++) {
      own.push(timeCopies(view));
      child.stdin.write(
        `${JSON.stringify([view.dtype, view.data.length, view.shape, view.strides, COPIES_PER_ROUND])}\n`,
      );
      await child.stdin.flush();
      const { value } = await answers.next();
      if (value === undefined) throw new Error("the Python program failed");
      theirs.push(Number(Buffer.from(value).toString()));
    }
    for (const rounds of [own, theirs]) rounds.splice(0, WARM_UP_ROUNDS);
    report({
      what: `copy of ${what}`,
      unit: "µs",
      measured: sampleOf(own),
      limit: { what: "NumPy", measured: sampleOf(theirs) },
      ratio: sampleOf(quotients(theirs, own)),
    });
  }
}

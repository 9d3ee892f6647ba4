// Several tasks train one model concurrently. An actor holds the model's parameters.
// Run: node examples/parameter-server.ts
// Output:
//   4 tasks fitted the line y = 3.00 x + 1.00
import { type ActorProxy, actor, isWorker, Pool, task } from "plasmid-store/tasks";

/** The line y = slope * x + offset. */
type Line = readonly [slope: number, offset: number];

// An actor is an object in its own process. Its calls run one at a time, so no update is lost.
const Parameters = actor(
  import.meta,
  "Parameters",
  class {
    #line: Line = [0, 0];
    get(): Line {
      return this.#line;
    }
    move([slope, offset]: Line): void {
      this.#line = [this.#line[0] + slope, this.#line[1] + offset];
    }
  },
);
type ParametersProxy = ActorProxy<InstanceType<typeof Parameters.type>>;

// Each task reads its points directly from shared memory, and moves the line towards them by gradient descent.
const train = task(
  import.meta,
  "train",
  async (parameters: ParametersProxy, xs: Float64Array, ys: Float64Array, steps: number) => {
    for (let step = 0; step < steps; step++) {
      const [slope, offset] = await parameters.get();
      let [slopeGradient, offsetGradient] = [0, 0];
      for (let i = 0; i < xs.length; i++) {
        const error = ys[i]! - (slope * xs[i]! + offset);
        slopeGradient += error * xs[i]!;
        offsetGradient += error;
      }
      await parameters.move([(0.2 * slopeGradient) / xs.length, (0.2 * offsetGradient) / xs.length]);
    }
  },
);

if (!isWorker) {
  await using pool = await Pool.open("training", { workers: 2, capacity: "64MiB", lifetime: "last-close" });
  await using parameters = await Parameters.create();
  const runs = Array.from({ length: 4 }, (_, part) => {
    const xs = Float64Array.from({ length: 10_000 }, (_, i) => ((i * 4 + part) % 1000) / 500 - 1);
    const ys = xs.map(x => 3 * x + 1);
    return train.submit(parameters, xs, ys, 200); // An actor's proxy can be passed as an argument.
  });
  await pool.store.get(runs);
  const [slope, offset] = await parameters.get();
  console.log(`${runs.length} tasks fitted the line y = ${slope.toFixed(2)} x + ${offset.toFixed(2)}`);
}

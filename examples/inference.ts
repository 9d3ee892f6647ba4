// A pool of actors serves a model, with one GPU each. A call is repeated if its actor has died.
// With Pool.connect in a cluster, the same actors run on the nodes that have GPUs, and move if one is lost.
// Run: node examples/inference.ts
// Output:
//   100 of 100 predictions are right, from GPUs 0 and 1
import { ActorDiedError, actor, isWorker, Pool, taskContext } from "plasmid-store/tasks";

const Model = actor(
  import.meta,
  "Model",
  class {
    readonly #weights: Float32Array;
    // Pass this index to the library that uses the device.
    readonly #gpu = taskContext()!.resources.gpu![0]!;
    constructor(weights: Float32Array) {
      this.#weights = weights;
    }
    predict(input: number): { value: number; gpu: number } {
      return { value: input * this.#weights[0]!, gpu: this.#gpu };
    }
    crash(): void {
      if (isWorker) process.exit(1);
    }
  },
);

if (!isWorker) {
  const settings = { workers: 1, resources: { gpu: 2 }, capacity: "64MiB", lifetime: "last-close" } as const;
  await using pool = await Pool.open("inference", settings);
  // All actors on a machine read one copy of the weights.
  const weights = pool.store.put(new Float32Array(1_000_000).fill(2));
  const create = () => Model.create({ args: [weights], resources: { gpu: 1 }, restarts: Infinity });
  const models = await Promise.all([create(), create()]);

  // Each actor takes the next input when it is free, so a slow or restarting one holds up nothing else.
  const inputs = Array.from({ length: 100 }, (_, i) => i);
  const results = new Map<number, { value: number; gpu: number }>();
  const serve = async (model: (typeof models)[number]) => {
    for (let input = inputs.pop(); input !== undefined; input = inputs.pop()) {
      try {
        results.set(input, await model.predict(input));
        if (input === 50) await model.crash();
      } catch (error) {
        if (!(error instanceof ActorDiedError)) throw error;
        // The call may have run, so repeat only what is safe to repeat.
        if (!results.has(input)) inputs.push(input);
      }
    }
  };
  await Promise.all(models.map(serve));

  const right = [...results].filter(([input, { value }]) => value === 2 * input);
  const gpus = [...new Set(results.values().map(({ gpu }) => gpu))].sort();
  console.log(`${right.length} of 100 predictions are right, from GPUs ${gpus.join(" and ")}`);
}

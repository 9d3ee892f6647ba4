/** The stages of the batch jobs that `tasks-batches` measures. */
import { actor, task } from "../../src/tasks/index.ts";

const cell = new Int32Array(new SharedArrayBuffer(4));

export const prepare = task(import.meta, "prepare", (value: number, length: number) =>
  new Float32Array(length).fill(value),
);

export const Model = actor(
  import.meta,
  "Model",
  class {
    predict(batch: Float32Array): Float32Array {
      const scores = new Float32Array(batch.length >> 4);
      for (let i = 0; i < scores.length; i++) scores[i] = 2 * batch[i << 4]!;
      return scores;
    }

    block(ms: number): void {
      Atomics.wait(cell, 0, 0, ms);
    }
  },
);

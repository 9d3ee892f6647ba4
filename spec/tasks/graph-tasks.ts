/** The tasks of random graphs: see `graph.ts`. Each one notes its runs in a file, by the number of its step. */
import { appendFileSync, readFileSync } from "node:fs";
import type { ObjectRef } from "../../src/index.ts";
import type { RefStream } from "../../src/tasks/index.ts";
import { mix } from "./graph.ts";
import { Pool, task } from "./package.ts";

/** The file of runs, and the number of the step. Each task gets them. */
export interface Place {
  readonly file: string;
  readonly step: number;
}

/** Numbers, and refs to numbers that stay refs. */
export type Inputs = readonly (number | { readonly inside: readonly ObjectRef<number>[] })[];

/** Returns how often this step has run before. */
function begin({ file, step }: Place): number {
  const before = readFileSync(file, "utf8").split("\n");
  appendFileSync(file, `${step}\n`);
  return before.filter(line => line === String(step)).length;
}

async function numbersOf(inputs: Inputs): Promise<number[]> {
  const numbers: number[] = [];
  for (const input of inputs)
    if (typeof input === "number") numbers.push(input);
    else for (const ref of input.inside) numbers.push(await Pool.current.get(ref));
  return numbers;
}

export const value = task(import.meta, "value", async (place: Place, ...inputs: Inputs) => {
  begin(place);
  return mix(place.step, await numbersOf(inputs));
});
export const pair = task(
  import.meta,
  "pair",
  async (place: Place, ...inputs: Inputs) => {
    begin(place);
    const result = mix(place.step, await numbersOf(inputs));
    return [result, result + 1];
  },
  { returns: 2 },
);
export const failure = task(import.meta, "failure", async (place: Place, ...inputs: Inputs): Promise<number> => {
  begin(place);
  await numbersOf(inputs);
  throw new Error(`step ${place.step}`);
});
/** Fails `times` times. */
export const flaky = task(
  import.meta,
  "flaky",
  async (place: Place, times: number, ...inputs: Inputs) => {
    if (begin(place) < times) throw new RangeError(`step ${place.step}`);
    return mix(place.step, await numbersOf(inputs));
  },
  { retries: 2, retryOn: error => error instanceof RangeError },
);
/** Kills its worker `times` times, but not while another function is about to return. */
export const deadly = task(
  import.meta,
  "deadly",
  async (place: Place, times: number, ...inputs: Inputs) => {
    if (begin(place) < times) {
      await Bun.sleep(1);
      process.kill(process.pid, "SIGKILL");
    }
    return mix(place.step, await numbersOf(inputs));
  },
  { retries: 2, idempotent: true },
);
export const stream = task(import.meta, "stream", async function* (place: Place, count: number, ...inputs: Inputs) {
  begin(place);
  const result = mix(place.step, await numbersOf(inputs));
  for (let i = 0; i < count; i++) yield result + i;
});
export const total = task(import.meta, "total", async (place: Place, numbers: RefStream<number>) => {
  const seen: number[] = [];
  for await (const ref of numbers) seen.push(await Pool.current.get(ref));
  return mix(place.step, seen);
});
/** Leaves its work to other tasks, at least one. */
export const parent = task(import.meta, "parent", async (place: Place, count: number, ...inputs: Inputs) => {
  begin(place);
  const refs = Array.from({ length: count + 1 }, (_, i) => child.submit(i, ...inputs));
  return mix(place.step, await Pool.current.store.get(refs));
});
export const child = task(import.meta, "child", async (number: number, ...inputs: Inputs) => {
  return mix(number, await numbersOf(inputs));
});

export const simple = { value, failure };
/** These get the step's `times`. */
export const counting = { flaky, deadly, parent };

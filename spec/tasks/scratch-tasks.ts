/** Tasks that reuse their memory for each result, as code around WebAssembly does. */
import { actor, task } from "./package.ts";

const scratch = new Uint8Array(3_000_000);
const state = { id: 0, seen: [] as number[] };

/** The distinct bytes of an array. One value means that it is whole. */
export const bytesIn = (bytes: Uint8Array) => (Buffer.alloc(bytes.length, bytes[0]).equals(bytes) ? bytes[0] : "mixed");

const fillState = (id: number) => Object.assign(state, { id, seen: Object.assign(state.seen, [id]) });

export const render = task(import.meta, "render", (id: number) => scratch.fill(id));
export const renderBuffer = task(import.meta, "renderBuffer", (id: number) => Buffer.from(scratch.buffer).fill(id));
export const renderSmall = task(import.meta, "renderSmall", (id: number) => scratch.subarray(0, 10).fill(id));
export const describe = task(import.meta, "describe", fillState);
export const describeAsync = task(import.meta, "describeAsync", async (id: number) => fillState(id));
export const describeSoon = task(import.meta, "describeSoon", async (id: number) => {
  await Promise.resolve();
  return fillState(id);
});
export const describeLater = task(import.meta, "describeLater", async (id: number) => {
  await Bun.sleep(1);
  return fillState(id);
});
export const renderTwo = task(import.meta, "renderTwo", (id: number) => [fillState(id), scratch.fill(id)], {
  returns: 2,
});
export const frames = task(import.meta, "frames", function* (first: number, count: number) {
  for (let id = first; id < first + count; id++) yield scratch.fill(id);
});
export const states = task(import.meta, "states", function* (first: number, count: number) {
  for (let id = first; id < first + count; id++) yield fillState(id);
});
export const asyncStates = task(import.meta, "asyncStates", async function* (first: number, count: number) {
  yield* states.run(first, count);
});
export const fail = task(import.meta, "fail", (id: number) => {
  throw Object.assign(new Error("failed"), { state: fillState(id) });
});
export const echo = task(import.meta, "echo", (value: unknown) => value);
export const firstByte = task(import.meta, "firstByte", bytesIn);

/** Fails twice for each item, after it has changed that. */
const attempts = new Map<number, number>();
export const consume = task(
  import.meta,
  "consume",
  ({ id, lines }: { id: number; lines: string[] }) => {
    const taken = lines.splice(0);
    attempts.set(id, (attempts.get(id) ?? 0) + 1);
    if (attempts.get(id)! % 3 !== 0) throw new Error("try again");
    return taken;
  },
  { retryOn: () => true },
);

export const Renderer = actor(
  import.meta,
  "Renderer",
  class {
    render = (id: number) => scratch.fill(id);
    describe = fillState;
    fail = fail.run;
  },
);

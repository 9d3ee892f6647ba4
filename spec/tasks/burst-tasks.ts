/** Tasks with large arguments and results, and the ways to call them. */
import { actor, Pool, task, taskContext } from "./package.ts";

function resized(frame: Uint8Array, bytes: number): Uint8Array {
  return new Uint8Array(bytes).fill(frame.at(-1)!);
}

/** Returns once all `count` calls have started. */
async function meeting(frame: Uint8Array, count: number): Promise<number> {
  const { store } = Pool.current;
  if (frame[0] === count - 1) store.put(true, { name: "last", pin: true });
  await store.wait(["last"]);
  return frame[0]!;
}

export const resize = task(import.meta, "resize", resized);
export const meet = task(import.meta, "meet", meeting, { cpus: 0 });
export const meetAfter = task(
  import.meta,
  "meetAfter",
  (frame: Uint8Array, count: number, _input: unknown) => meeting(frame, count),
  { cpus: 0 },
);

/** Like a call that waits for a lock, it looks as if it might be waiting for later calls. */
async function doubledAtGate(frame: Uint8Array): Promise<Uint8Array> {
  const { store } = Pool.current;
  store.put(true, { name: `started/${frame[0]}`, pin: true });
  await store.wait(["gate"]);
  return resized(frame, 2 * frame.length);
}

export const gated = task(import.meta, "gated", doubledAtGate, { cpus: 0 });
export const gatedIdempotent = task(import.meta, "gatedIdempotent", doubledAtGate, { cpus: 0, idempotent: true });
export const meetAndRetry = task(
  import.meta,
  "meetAndRetry",
  async (frame: Uint8Array, count: number) => {
    if (taskContext()!.attempt === 1) throw new Error(`again: ${await meeting(frame, count)}`);
    return frame[0]!;
  },
  { cpus: 0, retries: 1, retryDelay: 1, retryOn: () => true },
);
export const forward = task(import.meta, "forward", (frame: Uint8Array, bytes: number) =>
  Pool.current.run(resize, frame, bytes),
);
export const meetAll = task(import.meta, "meetAll", (count: number, bytes: number) =>
  Promise.all(eachFrame(count, bytes, frame => Pool.current.run(meet, frame, count))),
);
export const submitAll = task(import.meta, "submitAll", (count: number, bytes: number) =>
  eachFrame(count, bytes, frame => resize.submit(frame, 1)),
);

export const Resizer = actor(
  import.meta,
  "Resizer",
  class {
    readonly #seen: number[] = [];
    resize(frame: Uint8Array, bytes: number): Uint8Array {
      this.#seen.push(frame[0]!);
      return resized(frame, bytes);
    }
    async awaitGate(_frame?: Uint8Array): Promise<void> {
      await Pool.current.store.wait(["gate"]);
    }
    meet(frame: Uint8Array, count: number): Promise<number> {
      if (frame[0] === 0) Pool.current.store.free("last");
      return meeting(frame, count);
    }
    gated = doubledAtGate;
    seen(): number[] {
      return this.#seen;
    }
  },
);

export const viaActor = task(
  import.meta,
  "viaActor",
  (resizer: { resize(frame: Uint8Array, bytes: number): Promise<Uint8Array> }, frame: Uint8Array) =>
    resizer.resize(frame, 2 * frame.length),
  { cpus: 0 },
);

/** Reuses one buffer, so a call that does not capture its argument gets the wrong bytes. */
export function eachFrame<T>(count: number, bytes: number, call: (frame: Uint8Array, index: number) => T): T[] {
  const frame = new Uint8Array(bytes);
  return Array.from({ length: count }, (_, i) => call(frame.fill(i), i));
}

export const WAYS = ["run", "submit", "submitAsync", "map", "actor", "forward"] as const;

export interface Burst {
  readonly way: (typeof WAYS)[number];
  readonly count: number;
  readonly argumentBytes: number;
  readonly resultBytes: number;
}

const resizePair = task(import.meta, "resizePair", ([frame, bytes]: [Uint8Array, number]) => resized(frame, bytes));

/** Starts all calls at once. Returns the last byte of each result. */
export async function burst({ way, count, argumentBytes, resultBytes }: Burst, pool = Pool.current): Promise<number[]> {
  await using resizer = way === "actor" ? await Resizer.create() : undefined;
  const call: (frame: Uint8Array) => Promise<Uint8Array> = frame => {
    if (way === "submit") return pool.get(resize.with({ pool }).submit(frame, resultBytes));
    if (way === "submitAsync")
      return resize
        .with({ pool })
        .submitAsync(frame, resultBytes)
        .then(ref => pool.get(ref));
    if (way === "map") return pool.map(resizePair, [[frame, resultBytes]]).then(([result]) => result!);
    return resizer?.resize(frame, resultBytes) ?? pool.run(way === "run" ? resize : forward, frame, resultBytes);
  };
  return await Promise.all(eachFrame(count, argumentBytes, async frame => (await call(frame))[resultBytes - 1]!));
}

export const nestedBurst = task(import.meta, "nestedBurst", (shape: Burst) => burst(shape));

/** Fills a frame with a number that depends on both ends of every input. */
function mixed(seed: number, bytes: number, ...inputs: Uint8Array[]): Uint8Array {
  return new Uint8Array(bytes).fill(inputs.reduce((sum, input) => sum + input[0]! + 2 * input.at(-1)!, seed));
}

const mix = task(import.meta, "mix", mixed);

const Mixer = actor(
  import.meta,
  "Mixer",
  class {
    mix = mixed;
  },
);

export interface Node {
  readonly runsOn: "task" | "actor";
  /** Whether the caller passes on the result's ref, or reads the value and passes that. */
  readonly isRef: boolean;
  /** Whether the caller keeps the result until all calls have finished. */
  readonly isKept: boolean;
  readonly bytes: number;
  /** Each selects one of the earlier nodes. */
  readonly inputs: readonly number[];
}

function inputsOf<T>({ inputs }: Node, earlier: readonly T[]): T[] {
  return earlier.length === 0 ? [] : inputs.map(input => earlier[input % earlier.length]!);
}

/** The last byte of each node's result, for one item. */
export function expectedOf(nodes: readonly Node[], item: number): number[] {
  const values: Uint8Array[] = [];
  for (const node of nodes) values.push(mixed(item, 1, ...inputsOf(node, values)));
  return values.map(([byte]) => byte!);
}

type Place = { readonly cpus?: number; readonly resources?: Record<string, number> };

/** Runs a graph for all items at once. */
export async function runGraph(
  nodes: readonly Node[],
  count: number,
  pool = Pool.current,
  places: { task?: Place; actor?: Place } = {},
): Promise<number[][]> {
  await using mixer = await Mixer.create({ pool, ...places.actor });
  const placed = mix.with({ pool, ...places.task });
  const kept: unknown[] = [];
  const runItem = async (item: number) => {
    const results: Uint8Array[] = [];
    for (const node of nodes) {
      const args = [item, node.bytes, ...inputsOf(node, results)] as const;
      const onTask = () => (node.isRef ? placed.submit(...args) : pool.run(placed, ...args));
      const onActor = () => (node.isRef ? mixer.call.mix(...args) : mixer.mix(...args));
      results.push((await (node.runsOn === "task" ? onTask() : onActor())) as Uint8Array);
    }
    const bytes: number[] = [];
    for (const { isRef, isKept } of nodes) {
      const result = results.shift()!;
      const value = isRef ? await pool.get<Uint8Array>(result as never) : result;
      bytes.push(value.at(-1)!);
      if (isKept) kept.push(result, value);
    }
    return bytes;
  };
  return await Promise.all(Array.from({ length: count }, (_, item) => runItem(item)));
}

export const slowResize = task(import.meta, "slowResize", async (frame: Uint8Array, ms: number) => {
  await new Promise(resolve => setTimeout(resolve, ms));
  return frame[0]!;
});

export const echo = task(import.meta, "echo", (value: unknown) => value);

export const frames = task(import.meta, "frames", function* (count: number, bytes: number) {
  for (let i = 0; i < count; i++) yield new Uint8Array(bytes).fill(i);
});

export const throwLarge = task(import.meta, "throwLarge", (bytes: number): never => {
  throw Object.assign(new Error("large"), { data: new Uint8Array(bytes) });
});

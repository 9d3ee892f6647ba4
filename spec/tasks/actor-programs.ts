/** A parameter server and a model for inference, which record in files what they have done. */
import { appendFileSync, existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { actor, Pool, task, taskContext } from "./package.ts";

const note = (file: string, line: string) => appendFileSync(file, `${line}\n`);

async function untilExists(gate: string): Promise<void> {
  while (!existsSync(gate)) await sleep(2);
}

export const Params = actor(
  import.meta,
  "Params",
  class {
    readonly #applied: unknown[] = [];
    #barrier = Promise.withResolvers<void>();
    get(): unknown[] {
      return this.#applied;
    }
    apply(value: unknown): number {
      return this.#applied.push(value);
    }
    wait(gate: string): Promise<void> {
      return untilExists(gate);
    }
    /** Returns once `count` calls are here. */
    async meet(count: number): Promise<void> {
      if (this.#applied.push(0) === count) this.#barrier.resolve();
      await this.#barrier.promise;
    }
    crash(): never {
      return process.exit(1);
    }
  },
);

export interface ParamsProxy {
  get(): Promise<unknown[]>;
  apply(value: unknown): Promise<number>;
  readonly call: { apply(value: unknown): unknown };
}

export const gradient = task(import.meta, "gradient", async (params: ParamsProxy) => {
  return `after ${(await params.get()).length}`;
});

export const step = task(import.meta, "step", (params: ParamsProxy): Promise<number> => {
  return params.apply(gradient.submit(params));
});

/** Makes calls, and returns without waiting for them. */
export const flood = task(import.meta, "flood", (params: ParamsProxy, count: number, withRefs: boolean = true) => {
  for (let i = 0; i < count; i++) void (withRefs ? params.call : params).apply(i);
  return { count };
});

/** The calls of `floodAndRecord`, for a pool without workers. */
export const recorded: Promise<number>[] = [];

export const floodAndRecord = task(import.meta, "floodAndRecord", (params: ParamsProxy, count: number) => {
  for (let i = 0; i < count; i++) recorded.push(params.apply(i));
  void Promise.allSettled(recorded);
});

export const gated = task(import.meta, "gated", async (gate: string, value: unknown) => {
  await untilExists(gate);
  return value;
});

export const units = task(import.meta, "units", () => taskContext()!.resources);

const listen = task(import.meta, "listen", async (file: string, gate: string) => {
  const { signal } = taskContext()!;
  note(file, "started");
  while (!existsSync(gate) && !signal.aborted) await sleep(2);
  note(file, signal.aborted ? "aborted" : "finished");
  signal.throwIfAborted();
  return "finished";
});

export const Delegator = actor(
  import.meta,
  "Delegator",
  class {
    run(file: string, gate: string): Promise<string> {
      return Pool.current.run(listen, file, gate);
    }
    /** The subtask outlives the call. */
    start(file: string, gate: string) {
      return { ref: listen.submit(file, gate) };
    }
    pid(): number {
      return process.pid;
    }
  },
);

/** Its constructor throws while the file `down` exists. */
export const Database = actor(
  import.meta,
  "Database",
  class {
    readonly #attempt = taskContext()!.attempt;
    constructor(log: string, down: string) {
      note(log, String(Date.now()));
      if (existsSync(down)) throw Object.assign(new RangeError("the database is down"), { code: "ECONNREFUSED" });
    }
    attempt(): number {
      return this.#attempt;
    }
    crash(): never {
      return process.exit(1);
    }
  },
);

export const Model = actor(
  import.meta,
  "Model",
  class {
    readonly #context = taskContext()!;
    readonly #log: string;
    readonly #weights: Float64Array;
    readonly #seen: unknown[] = [];
    #isRestart = false;
    constructor(log: string, weights: Float64Array = new Float64Array([2])) {
      if (weights.length === 0) throw new RangeError("no weights");
      this.#log = log;
      this.#weights = weights;
    }
    onRestart(): void {
      this.#isRestart = true;
    }
    place() {
      const { node, attempt, resources } = this.#context;
      return { node, attempt, resources, isRestart: this.#isRestart, pid: process.pid };
    }
    /** Records each call that starts. */
    async infer(id: string, x: number, gate?: string): Promise<number> {
      note(this.#log, `${id} ${this.#context.node}`);
      await (gate === undefined ? sleep(2) : untilExists(gate));
      return x * this.#weights[0]!;
    }
    scale(values: Float64Array): Float64Array {
      return values.map(value => value * this.#weights[0]!);
    }
    get(): unknown[] {
      return this.#seen;
    }
    apply(value: unknown): number {
      return this.#seen.push(value);
    }
    run(file: string, gate: string): Promise<string> {
      return Pool.current.run(listen, file, gate);
    }
    crash(): never {
      return process.exit(1);
    }
    [Symbol.dispose](): void {
      note(this.#log, `disposed ${this.#context.node}`);
    }
  },
);

/** Trains a model of its own until `gate` exists. `how` says what becomes of the call. */
async function trainOwn(log: string, gate: string, how: "await" | "race" | "crash" | "share" | "leave"): Promise<void> {
  const { signal } = taskContext()!;
  const aborted = new Promise((_, reject) => signal.addEventListener("abort", reject));
  aborted.catch(() => undefined);
  const model = await Model.create({ args: [log], resources: { gpu: 1 } });
  if (how === "await") await model.infer("train", 1, gate);
  else if (how === "race") await Promise.race([model.infer("train", 1, gate), aborted]);
  else {
    const ref = model.call.infer("train", 1, gate);
    if (how === "leave") return;
    if (how === "share") Pool.current.store.put({ ref }, { name: "training", pin: "name" });
    await untilExists(log);
    process.exit(1);
  }
}

export const train = task(import.meta, "train", trainOwn);

/** Trains a model that the caller has created. */
export const trainGiven = task(
  import.meta,
  "trainGiven",
  async (model: Awaited<ReturnType<typeof Model.create>>, log: string, gate: string, shares: boolean) => {
    const ref = model.call.infer("train", 1, gate);
    if (shares) Pool.current.store.put({ ref }, { name: "training", pin: "name" });
    await untilExists(log);
    process.exit(1);
  },
);

export const Trainer = actor(
  import.meta,
  "Trainer",
  class {
    train = trainOwn;
  },
);

/** Fails in its first attempt, and then returns its node. */
export const flaky = task(
  import.meta,
  "flaky",
  () => {
    const { attempt, node } = taskContext()!;
    if (attempt === 1) throw new Error("try again");
    return node;
  },
  { retries: 1, retryDelay: 1, retryOn: () => true },
);

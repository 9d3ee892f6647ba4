/** Tasks and actors that pass refs on. */
import { appendFileSync } from "node:fs";
import type { ObjectRef } from "../../src/index.ts";
import type { Actor, ActorProxy, Task } from "../../src/tasks/index.ts";
import { actor, Pool, task } from "./package.ts";

export const isRef = task(import.meta, "isRef", (list: unknown[]) => list.map(one => typeof one === "object"));
export const readAll = task(import.meta, "readAll", (refs: { deep: ObjectRef<number>[] }) =>
  Pool.current.store.get(refs.deep),
);
/** Returns a ref to an object that only this worker has. */
export const putHere = task(import.meta, "putHere", (value: string) => [Pool.current.store.put(value)]);
export const later = task(import.meta, "later", async (ms: number, value: number) => {
  await Bun.sleep(ms);
  return value;
});
/** Returns the ref of a task that is not done yet. */
export const submitLater = task(import.meta, "submitLater", (value: number) => ({ result: later.submit(100, value) }));
/** Waits for its parameter inside of the function. */
export const readInside = task(import.meta, "readInside", async ([ref]: [ObjectRef<number>]) => {
  return (await Pool.current.get(ref)) + 1;
});

export class OwnError extends Error {
  override readonly name = "OwnError";
  readonly place = { row: 3 };
}
export const throwOwn = task(import.meta, "throwOwn", (): number => {
  throw new OwnError("row 3", { cause: new RangeError("too far") });
});
export const throwText = task(import.meta, "throwText", (): number => {
  throw "only a text";
});
/** Throws an error that cannot be stored. */
export const throwSocket = task(import.meta, "throwSocket", (): number => {
  throw Object.assign(new Error("no answer"), { socket: new WeakMap() });
});
export const increment = task(import.meta, "increment", (by: number) => by + 1);
/** Uses tasks and an actor of a module that this one does not import. */
export const useSent = task(
  import.meta,
  "useSent",
  async (
    add: Task<[number, number], number>,
    numbers: Task<[number], AsyncGenerator<number>>,
    Counter: Actor<new () => { add(by: number): number }>,
  ) => {
    const found = [await Pool.current.get(add.submit(1, 2))];
    for await (const ref of numbers.submit(2)) found.push(await Pool.current.get(ref));
    await using counter = await Counter.create();
    return [...found, await counter.add(5)];
  },
);

/** Notes the calls in their order, in memory and in a file. */
export const Log = actor(
  import.meta,
  "Log",
  class {
    readonly #lines: string[] = [];
    readonly #file: string | undefined;
    readonly #met = Promise.withResolvers<void>();
    #running = 0;
    constructor(file?: string) {
      this.#file = file;
    }
    add(line: string): number {
      if (this.#file !== undefined) appendFileSync(this.#file, `${line}\n`);
      return this.#lines.push(line);
    }
    /** Waits until `count` calls have run at once. Returns how many were running when it started. */
    async meet(count: number): Promise<number> {
      const running = ++this.#running;
      if (running === count) this.#met.resolve();
      await this.#met.promise;
      await Bun.sleep(1);
      this.#running--;
      return running;
    }
    lines(): string[] {
      return this.#lines;
    }
    die(): void {
      process.kill(process.pid, "SIGKILL");
    }
    throwOwn(): void {
      throw new OwnError("in an actor");
    }
  },
);
type LogProxy = ActorProxy<InstanceType<typeof Log.type>>;

/** Calls an actor many times, without waiting for each call. */
export const callMany = task(import.meta, "callMany", async (log: LogProxy, name: string, count: number) => {
  const refs = Array.from({ length: count }, (_, i) => log.call.add(`${name} ${i}`));
  await Pool.current.store.get(refs);
});

/** Has another actor, which it gets as a parameter or makes itself. */
export const Owner = actor(
  import.meta,
  "Owner",
  class {
    #log: LogProxy | undefined;
    constructor(log?: LogProxy) {
      this.#log = log;
    }
    async log(): Promise<LogProxy> {
      this.#log ??= await Log.create();
      return this.#log;
    }
    async add(line: string): Promise<number> {
      return await (await this.log()).add(line);
    }
    async addAndIncrement(by: number): Promise<number> {
      return await Pool.current.get(increment.submit(by));
    }
  },
);

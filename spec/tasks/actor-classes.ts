/** Actors that record what happens to them in a file. */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { actor, Pool, task, taskContext } from "./package.ts";

export const linesOf = (file: string) => (existsSync(file) ? readFileSync(file, "utf8").trim().split("\n") : []);

const note = (file: string, line: string) => appendFileSync(file, `${line}\n`);

export type Behavior = "throws" | "hangs" | "exits" | "fails once" | "submits";

const echo = task(import.meta, "echo", (value: number) => value);
export const neverEnds = task(import.meta, "neverEnds", () => new Promise(() => undefined));

export const Journal = actor(
  import.meta,
  "Journal",
  class {
    readonly #file: string;
    readonly #behavior: Behavior | undefined;
    readonly #id = crypto.randomUUID();
    #count = 0;
    #inner: AsyncDisposable | undefined;
    constructor(file: string, behavior?: Behavior) {
      this.#file = file;
      this.#behavior = behavior;
      const isFirst = !existsSync(file);
      note(file, "constructed");
      if (behavior === "fails once" && isFirst) throw new RangeError("no start");
    }
    id(): string {
      return this.#id;
    }
    add(by: number, _payload?: Uint8Array): number {
      this.#count += by;
      return this.#count;
    }
    /** Runs until its signal is aborted. */
    async listen(): Promise<void> {
      const { signal } = taskContext()!;
      note(this.#file, "listening");
      await new Promise(resolve => signal.addEventListener("abort", resolve));
      note(this.#file, "aborted");
      signal.throwIfAborted();
    }
    /** Blocks its thread until the gate exists, and then counts. */
    block(gate: string): number {
      note(this.#file, "blocking");
      while (!existsSync(gate)) Bun.sleepSync(2);
      return ++this.#count;
    }
    async own(file: string, name?: string): Promise<void> {
      this.#inner = await Plain.create({ args: [file], name });
    }
    async [Symbol.asyncDispose](): Promise<void> {
      if (this.#behavior === "throws") throw new RangeError("cannot flush");
      if (this.#behavior === "hangs") await new Promise(() => undefined);
      if (this.#behavior === "exits") process.exit(3);
      if (this.#behavior === "submits") this.#count = await Pool.current.run(echo, 7);
      await this.#inner?.[Symbol.asyncDispose]();
      await Bun.sleep(20);
      note(this.#file, `disposed at ${this.#count}`);
    }
  },
);

/** Has a synchronous dispose method, and a `with` that is not on its prototype. */
export const Plain = actor(
  import.meta,
  "Plain",
  class {
    readonly #file: string;
    with = (given: object) => given;
    constructor(file: string) {
      this.#file = file;
    }
    [Symbol.dispose](): void {
      note(this.#file, "disposed");
    }
  },
);

export const idOf = task(import.meta, "idOf", async (name: string, file: string) =>
  (await Journal.getOrCreate({ name, args: [file] })).id(),
);

/** Returns the classes of the errors for a missing and for a taken name. */
export const nameErrors = task(import.meta, "nameErrors", async (taken: string) => {
  const errors = [Journal.lookup("missing"), Journal.create({ name: taken, args: [""] })];
  return await Promise.all(errors.map(work => work.then(String, error => error.constructor.name)));
});

export const listenBriefly = task(import.meta, "listenBriefly", async (name: string) =>
  (await Journal.lookup(name)).with({ timeout: 20 }).listen(),
);

export const callWith = task(import.meta, "callWith", (plain: { with(given: object): unknown }) =>
  plain.with({ timeout: 1 }),
);

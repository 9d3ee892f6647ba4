/** Generators and their readers, which misbehave before or after the first value. */
import { once } from "node:events";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import type { RefStream } from "../../src/tasks/index.ts";
import { actor, Pool, task, taskContext } from "./package.ts";

/** `hang` keeps the attempt running until something else kills it. */
export type Mishap = "throw" | "refuse" | "crash" | "hang";

async function suffer(mishap: Mishap): Promise<void> {
  if (mishap === "throw" || mishap === "refuse") throw new Error(mishap);
  if (mishap === "crash") process.kill(process.pid, "SIGKILL");
  await Bun.sleep(600_000);
}

/** Notes each attempt in `log`. The first `count` attempts yield `values` numbers, and then suffer the mishap. */
export const unlucky = task(
  import.meta,
  "unlucky",
  async function* (log: string, mishap: Mishap, values: number, count: number) {
    appendFileSync(log, "x");
    const isUnlucky = readFileSync(log).length <= count;
    for (let i = 0; i < 3; i++) {
      if (isUnlucky && i === values) await suffer(mishap);
      yield i;
    }
  },
  { idempotent: true, retries: 2, retryDelay: 1, retryOn: error => (error as Error).message === "throw" },
);

/** Yields numbers forever, or only `count` and then waits for its signal. Its log says when it starts and stops. */
export const source = task(import.meta, "source", async function* (log: string, count: number) {
  const { signal } = taskContext()!;
  try {
    appendFileSync(log, "started ");
    for (let i = 0; i < count; i++) yield i;
    if (!signal.aborted) await once(signal, "abort");
  } finally {
    appendFileSync(log, "stopped");
  }
});

export const slowNumbers = task(import.meta, "slowNumbers", async function* (count: number, ms: number) {
  for (let i = 0; i < count; i++) yield await Bun.sleep(ms).then(() => i);
});

export const countOnceOpen = task(
  import.meta,
  "countOnceOpen",
  async (gate: string, count: number) => {
    while (!existsSync(gate)) await Bun.sleep(20);
    return count;
  },
  { cpus: 0 },
);

export type Ending = "return" | "throw" | "crash" | "hang";

/** Reads `count` values without leaving its loop, and then ends. To hang, it writes to `log` first. */
async function readSome(stream: RefStream<number>, count: number, ending: Ending, log = ""): Promise<number[]> {
  const values: number[] = [];
  const end = async () => {
    if (ending === "hang") appendFileSync(log, "hanging");
    if (ending !== "return") await suffer(ending);
    return values;
  };
  if (count === 0) return await end();
  for await (const ref of stream) if (values.push(await Pool.current.get(ref)) === count) return await end();
  return values;
}

export const sink = task(import.meta, "sink", readSome);

/** Takes one value from an iterator that it never closes. */
export const peeker = task(import.meta, "peeker", async (stream: RefStream<number>) => {
  await stream[Symbol.asyncIterator]().next();
});

/** Submits a source, and ends once that has started. */
export const submitter = task(import.meta, "submitter", async (log: string, ending: "return" | "crash") => {
  const stream = source.submit(log, Infinity);
  while (!existsSync(log)) await Pool.current.store.wait([stream.done], { timeout: 10 });
  // Once it is passed on, only the store knows whether the stream has a holder.
  Pool.current.store.put([stream])[Symbol.dispose]();
  await readSome(stream, 0, ending);
});

export const opener = task(import.meta, "opener", (log: string) => ({ stream: source.submit(log, Infinity) }));

class StreamKeeper {
  #stream: RefStream<number> | undefined;
  keep(stream?: RefStream<number>): void {
    this.#stream = stream;
  }
  read(count: number): Promise<number[]> {
    return readSome(this.#stream!, count, "return");
  }
}

export const Keeper = actor(import.meta, "Keeper", StreamKeeper);

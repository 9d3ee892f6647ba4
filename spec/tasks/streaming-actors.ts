/** An actor with generator methods. */
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { RefStream } from "../../src/tasks/index.ts";
import { actor, Pool, task, taskContext } from "./package.ts";

class Base {
  *inherited(): Generator<string> {
    yield "base";
  }
}

export class Tokenizer extends Base {
  #produced = 0;
  #closed = 0;
  async *tokens(count: number, bytes = 0): AsyncGenerator<number | Uint8Array> {
    try {
      for (let i = 0; i < count; i++) {
        this.#produced++;
        yield bytes === 0 ? i : new Uint8Array(bytes).fill(i);
      }
    } finally {
      this.#closed++;
    }
  }
  *fails(count: number): Generator<number> {
    for (let i = 0; i < count; i++) yield i;
    throw new RangeError("out of tokens");
  }
  /** Yields once, and then waits until the call is cancelled, or forever. */
  async *stalls(ignoresSignal = false): AsyncGenerator<number> {
    yield 0;
    await sleep(2 ** 30, undefined, ignoresSignal ? {} : { signal: taskContext()!.signal });
  }
  /** Yields `count` values, and then waits until the call is cancelled. */
  async *stallsAfter(count: number, log: string): AsyncGenerator<number> {
    appendFileSync(log, "started\n");
    for (let i = 0; i < count; i++) yield i;
    try {
      appendFileSync(log, "waits\n");
      await sleep(2 ** 30, undefined, { signal: taskContext()!.signal });
    } finally {
      appendFileSync(log, "closed\n");
    }
  }
  disguised(): Iterable<number> {
    return [1].values();
  }
  state(): { produced: number; closed: number; pid: number } {
    return { produced: this.#produced, closed: this.#closed, pid: process.pid };
  }
}

export const Tokens = actor(import.meta, "Tokens", Tokenizer);

export async function valuesOf<T>(stream: RefStream<T>, into: T[] = [], pool = Pool.current): Promise<T[]> {
  for await (const ref of stream) into.push(await pool.get(ref));
  return into;
}

export const stallsAfter = task(import.meta, "stallsAfter", Tokenizer.prototype.stallsAfter);
export const drain = task(import.meta, "drain", (stream: RefStream<unknown>) => valuesOf(stream));
export const callTokens = task(import.meta, "callTokens", (model: { tokens(count: number): RefStream<unknown> }) =>
  valuesOf(model.tokens(3)),
);

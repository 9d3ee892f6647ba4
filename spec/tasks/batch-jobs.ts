/** The tasks and actors of the specs for `mapIterable` and groups. */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { ActorGroup } from "../../src/tasks/index.ts";
import { actor, Pool, task, taskContext } from "./package.ts";

/** What a call does before it returns `value`. */
export interface Step {
  readonly value: number;
  /** Appends the pid to this file. */
  readonly log?: string;
  /** Waits for this file. If the call is cancelled first, appends "cancelled" to the log. */
  readonly gate?: string;
  /** Blocks the thread meanwhile, and so ignores a cancellation. */
  readonly blocks?: boolean;
  /** Waits for the gate without blocking, and ignores a cancellation. */
  readonly isDeaf?: boolean;
  /** Then sleeps for this long. */
  readonly ms?: number;
  readonly fails?: boolean;
  /** Kills the process, unless the log has more lines than this. */
  readonly deaths?: number;
}

export const linesIn = (file: string): string[] =>
  existsSync(file) ? readFileSync(file, "utf8").split("\n").filter(Boolean) : [];

async function perform({ value, log, gate, blocks, isDeaf, ms, fails, deaths = 0 }: Step): Promise<number> {
  const { signal } = taskContext()!;
  if (log !== undefined) appendFileSync(log, `${process.pid}\n`);
  while (gate !== undefined && !existsSync(gate)) {
    if (signal.aborted && !isDeaf) appendFileSync(log!, "cancelled\n");
    if (!isDeaf) signal.throwIfAborted();
    if (blocks) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    else await sleep(5);
  }
  if (ms !== undefined) await sleep(ms);
  if (deaths > 0 && linesIn(log!).length <= deaths) process.kill(process.pid, "SIGKILL");
  // Some errors are too large to travel like a small result.
  if (fails) throw new RangeError(`no ${value}${"!".repeat(value % 5 === 4 ? 3000 : 0)}`);
  return value;
}

function tally(item: number, seen: number[]): number {
  return seen.push(item);
}

/** An item of the model test. Its result has `padding` bytes, or with -1 cannot be encoded. A generator yields it `count` times. */
export interface Piece extends Step {
  readonly padding?: number;
  readonly count?: number;
}

export interface Worked {
  readonly values: number[];
  readonly padding: unknown;
}

async function workOn(given: Piece | Piece[]): Promise<Worked> {
  const pieces = [given].flat();
  const values: number[] = [];
  for (const piece of pieces) values.push(await perform(piece));
  const { padding = 0 } = pieces[0]!;
  return { values, padding: padding < 0 ? new WeakMap() : new Uint8Array(padding) };
}

/** Fails only after its values. */
async function* spreadOut(given: Piece | Piece[]): AsyncGenerator<Worked> {
  const [{ value, padding, count = 1 }] = [given].flat() as [Piece];
  for (let i = 0; i < count; i++) yield await workOn({ value: 1000 * value + i, padding });
  for (const piece of [given].flat()) await perform(piece);
}

export const work = task(import.meta, "work", workOn);
export const spread = task(import.meta, "spread", spreadOut);
export const sureStep = task(import.meta, "sureStep", perform, { idempotent: true, retries: 1, retryDelay: 0 });
export const same = task(import.meta, "same", (value: unknown) => value);
export const step = task(import.meta, "step", perform);
export const count = task(import.meta, "count", tally);
export const batch = task(import.meta, "batch", (i: number, bytes: number) => new Uint8Array(bytes).fill(i));
export const batches = task(import.meta, "batches", function* (length: number, bytes: number) {
  for (let i = 0; i < length; i++) yield batch.run(i, bytes);
});
export const upTo = task(import.meta, "upTo", function* (count: number) {
  for (let i = 0; i < count; i++) yield i;
});
export const paced = task(import.meta, "paced", async function* (count: number) {
  for (let i = 0; i < count; i++) yield await sleep(3, i);
});
export const lastByte = task(import.meta, "lastByte", (bytes: Uint8Array) => bytes.at(-1)!);
export const unencodable = task(import.meta, "unencodable", (is: boolean): unknown => (is ? new WeakMap() : 0));

export class Scorer {
  /** Logs each start, and waits for as long as `log.hold` exists. With `failsOnce`, the first start throws. */
  static async load(log?: string, failsOnce?: boolean): Promise<Scorer> {
    if (log === undefined) return new Scorer();
    appendFileSync(log, `${process.pid}\n`);
    if (failsOnce && linesIn(log)[0] === String(process.pid)) throw new RangeError("no weights");
    while (existsSync(`${log}.hold`)) await sleep(5);
    return new Scorer();
  }

  step = perform;
  run = perform;
  work = workOn;
  #total = 0;
  count = tally;
  lastByte = lastByte.run;
  batch = batch.run;

  async filled(step: Step, bytes: number): Promise<Uint8Array> {
    return new Uint8Array(bytes).fill(await perform(step));
  }

  place(): { pid: number; node: string | undefined; gpus: readonly number[] | undefined } {
    const { node, resources } = taskContext()!;
    return { pid: process.pid, node, gpus: resources.gpu };
  }

  async *spread(given: Piece | Piece[]): AsyncGenerator<Worked> {
    yield* spreadOut(given);
  }

  /** Returns the sum of the values so far. */
  async accumulate(piece: Piece): Promise<Worked> {
    const worked = await workOn(piece);
    this.#total += piece.value;
    return { ...worked, values: [this.#total] };
  }

  lastBytes(arrays: Uint8Array[]): number[] {
    return arrays.map(lastByte.run);
  }

  /** Performs a step again and again. */
  async *counted(step: Step): AsyncGenerator<number> {
    for (;;) yield await perform(step);
  }

  /** Yields `count` times, and then performs the step. */
  async *repeat({ count, ...step }: Step & { count: number }): AsyncGenerator<number> {
    for (let i = 0; i < count; i++) yield step.value;
    await perform(step);
  }

  *upTo(count: number): Generator<number> {
    for (let i = 0; i < count; i++) yield i;
  }
}

export const useGroup = task(import.meta, "useGroup", (group: ActorGroup<Scorer>) =>
  Promise.all([group, ...group].map((one, value) => one.step({ value }))),
);

export const mapGroup = task(import.meta, "mapGroup", (group: ActorGroup<Scorer>, items: Step[]) =>
  Pool.current.map(group.call.step, items),
);

export const Model = actor(import.meta, "Model", Scorer, { create: Scorer.load });

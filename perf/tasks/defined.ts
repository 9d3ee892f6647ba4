/** The tasks and the actor of the benchmarks. Workers import this module. */

import { appendFileSync, readFileSync } from "node:fs";
import type { ObjectRef } from "../../src/index.ts";
import { actor, Pool, task } from "../../src/tasks/index.ts";
import { nowNs } from "../run/limits.ts";
import { type Flights, lateAirports } from "./late-airports.ts";

const POLL_MS = 1;

/** A no-op, to measure call overhead. */
export const nothing = task(import.meta, "nothing", () => 0);

export const Nothing = actor(
  import.meta,
  "Nothing",
  class {
    nothing(): number {
      return 0;
    }
  },
);

/** Identifies the node that runs it. */
export const serverPid = task(import.meta, "serverPid", () => process.ppid);

export const add = task(import.meta, "add", (a: number, b: number) => a + b);

const cell = new Int32Array(new SharedArrayBuffer(4));

/** Blocks its worker for `ms` without using a processor, and returns the worker's process ID. */
export const block = task(import.meta, "block", (ms: number, ..._inputs: number[]) => {
  if (ms > 0) Atomics.wait(cell, 0, 0, ms);
  return process.pid;
});

/** Reads one number of an array. */
export const lastOf = task(import.meta, "lastOf", (values: Float64Array) => values.at(-1));

/** Reads three numbers of an array. */
export const sampleOfThree = task(
  import.meta,
  "sampleOfThree",
  (values: Float64Array) => values[0]! + values[values.length >> 1]! + values.at(-1)!,
);

/** Reads every cache line of an array. */
export const scan = task(import.meta, "scan", (values: Float64Array) => sumOfLines(values));

let kept: Float64Array | undefined;

/** Like `scan`, but each worker reads the object only once, and keeps its view. */
export const scanKept = task(import.meta, "scanKept", async ([ref]: [ObjectRef<Float64Array>]) => {
  kept ??= await Pool.current.get(ref);
  return sumOfLines(kept);
});

function sumOfLines(values: Float64Array): number {
  let sum = 0;
  for (let i = 0; i < values.length; i += 8) sum += values[i]!;
  return sum;
}

/** Returns its argument unchanged. Storing the result copies the array once. */
export const same = task(import.meta, "same", (values: Float64Array) => values);

export const findLateAirports = task(import.meta, "findLateAirports", (flights: Flights) => lateAirports(flights));

/**
 * A task for measuring recovery from a worker's death. Each attempt appends its pid to a file. The first attempt then
 * hangs until it is killed; the retry returns its start time (`nowNs`).
 */
export const surviveDeath = task(
  import.meta,
  "surviveDeath",
  async (file: string) => {
    const start = nowNs();
    appendFileSync(file, `${process.pid}\n`);
    while (readFileSync(file, "utf8").split("\n").length < 3) await Bun.sleep(POLL_MS);
    return start;
  },
  { idempotent: true },
);

/** Occupies its worker until the file exists. */
export const waitFor = task(import.meta, "waitFor", async (file: string) => {
  while (!(await Bun.file(file).exists())) await Bun.sleep(POLL_MS);
});

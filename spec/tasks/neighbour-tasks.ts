/** Tasks that share a worker with others, or try to. */
import { appendFileSync, existsSync } from "node:fs";
import type { ObjectRef } from "../../src/index.ts";
import { add, spin, stubborn } from "./defined.ts";
import { Pool, task } from "./package.ts";

async function untilExists(file: string): Promise<void> {
  while (!existsSync(file)) await Bun.sleep(5);
}

export const parent = task(import.meta, "parent", (n: number) => Pool.current.get(add.submit(n, 1)));
export const catchTimeout = task(import.meta, "catchTimeout", (spins: boolean) =>
  Pool.current.get((spins ? spin : stubborn).with({ timeout: 20 }).submit()).catch(error => (error as Error).name),
);
export const spinInChild = task(import.meta, "spinInChild", () => Pool.current.run(spin));
/** Notes each start in a file, and returns its process once `gate` exists. It ignores its signal. */
export const noted = task(
  import.meta,
  "noted",
  async (file: string, gate: string) => {
    appendFileSync(file, "x");
    await untilExists(gate);
    return process.pid;
  },
  { idempotent: true },
);
/** Leaves an error behind that occurs once `trigger` exists, and then creates `after`. */
export const leaveError = task(import.meta, "leaveError", (isRejection: boolean, trigger: string, after: string) => {
  const timer = setInterval(() => {
    if (!existsSync(trigger)) return;
    clearInterval(timer);
    setTimeout(() => appendFileSync(after, ""), 20);
    if (!isRejection) throw new Error("left behind");
    void Promise.reject(new Error("left behind"));
  }, 1);
  return process.pid;
});
export const throwInTimer = task(
  import.meta,
  "throwInTimer",
  () =>
    new Promise(() =>
      setTimeout(() => {
        throw new Error("in a timer");
      }),
    ),
);
export const notedOrThrowing = task(import.meta, "notedOrThrowing", (file?: string, gate?: string) =>
  file === undefined ? throwInTimer.run() : noted.run(file, gate!),
);
/** Notes the time of each attempt in a file, and always fails. */
export const failing = task(
  import.meta,
  "failing",
  (file: string) => {
    appendFileSync(file, `${performance.timeOrigin + performance.now()}\n`);
    throw new Error("again");
  },
  { retryOn: () => true, retryDelay: 30 },
);
export const failingSlowly = task(import.meta, "failingSlowly", (file: string) => failing.run(file), {
  retryOn: () => true,
  retryDelay: 600_000,
});
export const blockOnLight = task(import.meta, "blockOnLight", () =>
  Pool.current.store.getSync(add.with({ cpus: 0 }).submit(1, 2), { timeout: 30_000 }),
);
export const gpuParent = task(
  import.meta,
  "gpuParent",
  () => Pool.current.get(add.with({ resources: { gpu: 1 } }).submit(1, 2)),
  {
    resources: { gpu: 1 },
  },
);
/** Returns when it began and ended, and the sum of the first bytes of its arguments. */
async function readDuring(pause: () => unknown, parts: Uint8Array[]) {
  const from = performance.timeOrigin + performance.now();
  await pause();
  return { from, to: performance.timeOrigin + performance.now(), sum: parts.reduce((sum, part) => sum + part[0]!, 0) };
}
export const readAll = task(import.meta, "readAll", (...parts: Uint8Array[]) => readDuring(() => Bun.sleep(10), parts));
/** Blocks its worker's timers for longer than the host takes to check on it. */
export const readAllSync = task(import.meta, "readAllSync", (...parts: Uint8Array[]) =>
  readDuring(() => Bun.sleepSync(150), parts),
);
export const scatter = task(
  import.meta,
  "scatter",
  (value: number) => Array.from({ length: 12 }, () => new Uint8Array(500_000).fill(value)),
  { returns: 12 },
);
/** Waits for a subtask by polling, which the pool cannot tell from work. */
export const pollChild = task(import.meta, "pollChild", async () => {
  const child: ObjectRef = add.submit(1, 2);
  while (!Pool.current.store.contains(child)) await Bun.sleep(5);
});

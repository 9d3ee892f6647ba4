/** Tasks that note in a file when they compute. They block their threads meanwhile, without using a processor. */
import { appendFileSync, readFileSync } from "node:fs";
import { Pool, task } from "./package.ts";

const pause = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

/** Notes "+name", computes for `ms` or until the file has the line `until`, and notes "-name". */
function compute(file: string, name: string, until: string | number): string {
  appendFileSync(file, `+${name}\n`);
  // After a shorter task, a worker would be sent several at once, and they could start out of order.
  pause(typeof until === "number" ? until : 15);
  if (typeof until === "string") while (!readFileSync(file, "utf8").split("\n").includes(until)) pause(2);
  appendFileSync(file, `-${name}\n`);
  return name;
}

export const step = task(import.meta, "step", (file: string, name: string, until: string | number, ..._: unknown[]) =>
  compute(file, name, until),
);

/** Each inner task has two waits at once. */
export const tree = task(import.meta, "tree", async (file: string, depth: number): Promise<void> => {
  if (depth === 0) compute(file, "leaf", 10);
  else await Promise.all([0, 1].map(() => Pool.current.run(tree, file, depth - 1)));
});

/** Computes after a subtask until the file has "go". With `keepsWaiting`, another of its waits is still pending. */
export const resume = task(import.meta, "resume", async (file: string, keepsWaiting: boolean) => {
  const child = Pool.current.run(step, file, "child", 10);
  await (keepsWaiting ? Promise.race([child, Pool.current.store.get("never")]) : child);
  compute(file, "parent", "go");
});

export const leaveWait = task(import.meta, "leaveWait", () => void Pool.current.store.get("never").catch(() => {}));

let hasPolled = false;

/** Is busy with something that the pool cannot see until the file has "go". */
export const poll = task(import.meta, "poll", async (file: string) => {
  hasPolled = true;
  appendFileSync(file, "+poll\n");
  while (!readFileSync(file, "utf8").includes("go")) await new Promise(resolve => setTimeout(resolve, 2));
  appendFileSync(file, "-poll\n");
});

async function slowDownMicrotasks(): Promise<void> {
  for (let i = 0; i < 20; i++) await pause(10);
}

/** Notes its pid, and waits for the object "gate". Beside `poll`, it ends so slowly that the host acts on each message. */
export const waitForGate = task(import.meta, "waitForGate", async (file: string) => {
  appendFileSync(file, `${process.pid}\n`);
  await Pool.current.store.get("gate");
  if (!hasPolled) return;
  pause(40);
  void slowDownMicrotasks();
});

import { existsSync } from "node:fs";
import { gated, mark } from "../tasks/defined.ts";
import { task } from "../tasks/package.ts";

/** Appends to `log`, and returns `gate` once that file exists. */
function run(log: string, gate: string) {
  mark.run(log);
  return gated.run(gate, gate);
}

export const markThenWait = task(import.meta, "markThenWait", run);
export const markThenWaitAgain = task(import.meta, "markThenWaitAgain", run, { idempotent: true });
export const markThenWaitUnretried = task(import.meta, "markThenWaitUnretried", run, { idempotent: true, retries: 0 });

/** Appends to `log`, and blocks its worker's thread until the file `gate` exists. */
export const markThenBlock = task(import.meta, "markThenBlock", (log: string, gate: string) => {
  mark.run(log);
  while (!existsSync(gate)) Bun.sleepSync(10);
});

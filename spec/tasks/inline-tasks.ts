/** Tasks and actors for the tests of values that travel in messages. */
import { existsSync, writeFileSync } from "node:fs";
import { actor, task } from "./package.ts";

export interface Order {
  readonly payload?: unknown;
  /** Adds this many bytes to the result. */
  readonly padding?: number;
  readonly throws?: boolean;
  readonly isAsync?: boolean;
  /** Creates this file, and blocks the thread until it is gone. */
  readonly blocksOn?: string;
  readonly dies?: boolean;
}

export function perform({ payload, padding = 0, throws, isAsync, blocksOn, dies }: Order): unknown {
  if (dies) process.kill(process.pid, "SIGKILL");
  if (blocksOn !== undefined) for (writeFileSync(blocksOn, ""); existsSync(blocksOn);) Bun.sleepSync(1);
  const finish = () => {
    if (throws) throw new RangeError(`refused ${padding}`);
    return [payload, "é".repeat(padding / 2)];
  };
  return isAsync ? new Promise(resolve => setImmediate(resolve)).then(finish) : finish();
}

export const performer = task(import.meta, "performer", perform);

export const Performer = actor(
  import.meta,
  "Performer",
  class {
    perform(order: Order): unknown {
      return perform(order);
    }
  },
);

let ticks: number | undefined;

/** Counts the ticks of a timer that the first call has left running. */
export const tickCount = task(import.meta, "tickCount", () => {
  if (ticks === undefined) setInterval(() => ticks!++, 1);
  ticks ??= 0;
  return ticks;
});

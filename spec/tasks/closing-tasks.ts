import { appendFileSync, existsSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { actor, onWorkerStop, task, taskContext } from "./package.ts";

/** Returns "whole" if it has run before. Otherwise waits for its signal, and then cleans up over several turns. */
async function work(log: string, hasHook = false): Promise<string> {
  if (existsSync(log)) return "whole";
  const { signal } = taskContext()!;
  if (hasHook) {
    const hook = onWorkerStop(() => {
      hook[Symbol.dispose]();
      appendFileSync(log, "hook\n");
    });
  }
  appendFileSync(log, "started\n");
  await new Promise(resolve => signal.addEventListener("abort", resolve));
  await setTimeout(5);
  appendFileSync(log, "cleaned\n");
  return "partial";
}

export const cleans = task(import.meta, "cleans", work, { idempotent: true });

export const cleansStream = task(
  import.meta,
  "cleansStream",
  async function* (log: string) {
    if ((await work(log)) === "whole") yield "whole";
  },
  { idempotent: true },
);

export const Cleaner = actor(
  import.meta,
  "Cleaner",
  class {
    work(log: string, hasHook: boolean) {
      return work(log, hasHook);
    }
  },
);

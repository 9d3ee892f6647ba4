/** A generator that misbehaves before or after its first value. */
import { appendFileSync, readFileSync } from "node:fs";
import { task } from "./package.ts";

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

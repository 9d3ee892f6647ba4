import { appendFileSync, existsSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import type { ActorProxy } from "../../src/tasks/index.ts";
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

/** Appends a character to a file after a while. */
export const noteLater = task(import.meta, "noteLater", async (file: string, ms: number = 20, _input?: unknown) => {
  await Bun.sleep(ms);
  appendFileSync(file, "x");
});

/** Returns before the work that it has started. */
export const delegate = task(import.meta, "delegate", (file: string, clerk: ActorProxy<Clerk>, ms: number = 20) => {
  noteLater.submit(file, ms);
  clerk.call.note(file, 100);
});

/** Holds its worker without ever yielding. */
export const silent = task(import.meta, "silent", async function* () {
  await new Promise(() => undefined);
});

function fail(..._inputs: unknown[]): never {
  throw new Error("broken");
}

function untilAborted(): Promise<void> {
  const { signal } = taskContext()!;
  return new Promise(resolve => (signal.aborted ? resolve() : signal.addEventListener("abort", () => resolve())));
}

export const failing = task(import.meta, "failing", fail);

export const failingStream = task(import.meta, "failingStream", function* () {
  yield 1;
  fail();
});

/** Fails for 3, and for larger numbers runs until it is cancelled. */
export const failsOrHangs = task(import.meta, "failsOrHangs", async (i: number, _input?: unknown) => {
  if (i === 3) fail();
  if (i > 3) await untilAborted();
});

export const abortable = task(import.meta, "abortable", async (_input?: unknown) => {
  await untilAborted();
  taskContext()!.signal.throwIfAborted();
});

class Clerk {
  fail(): void {
    fail();
  }
  waitForAbort(): Promise<void> {
    return untilAborted();
  }
  note(file: string, ms = 20, _input?: unknown): Promise<void> {
    return noteLater.run(file, ms);
  }
  delegate(file: string): void {
    noteLater.submit(file, 100);
  }
  hang(): Promise<void> {
    return new Promise(() => undefined);
  }
  die(): void {
    process.kill(process.pid, "SIGKILL");
  }
  async resign(self: AsyncDisposable): Promise<void> {
    await self[Symbol.asyncDispose]();
  }
}

export const Clerks = actor(import.meta, "Clerks", Clerk);

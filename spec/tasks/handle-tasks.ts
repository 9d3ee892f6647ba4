/** Tasks that get handles of shared structures. They import only their types. */
import type { Cache } from "../../src/cache/index.ts";
import type { Channel } from "../../src/channel/index.ts";
import type { Counter, RateLimiter, Semaphore } from "../../src/sync/index.ts";
import { actor, task } from "./package.ts";

export const report = task(import.meta, "report", async (step: number, progress: Channel<number>) => {
  await progress.send(step);
  return { before: "a".repeat(100), progress, after: "z".repeat(100) };
});

export const count = task(import.meta, "count", (counter: Counter) => void counter.add());

export const useLimits = task(import.meta, "useLimits", (given: { slots: Semaphore; limiter: RateLimiter }) => {
  using permit = given.slots.tryAcquire();
  return [given.slots.permits, permit !== undefined, given.limiter.take("key").remaining];
});

export const useCache = task(import.meta, "useCache", (given: Cache<string>) => {
  using cache = given;
  cache.set("answer", `${cache.get("question")}!`);
  return cache;
});

export const Reporter = actor(
  import.meta,
  "Reporter",
  class {
    constructor(readonly progress: Channel<number>) {}
    report(step: number): Promise<void> {
      return this.progress.send(step);
    }
  },
);

import { expect, test } from "bun:test";
import { WeightedSemaphore } from "../../src/base/async/weighted-semaphore.ts";

/** Starts a transfer that ends when the test calls `end`. */
function transfer(semaphore: WeightedSemaphore, log: string[], name: string, bytes: number, priority = 2) {
  const { promise, resolve } = Promise.withResolvers<void>();
  const done = semaphore.run(bytes, priority, async () => {
    log.push(name);
    await promise;
  });
  return { end: resolve, done };
}

test("transfers run concurrently while their sizes fit the limit", async () => {
  const semaphore = new WeightedSemaphore(100);
  const log: string[] = [];
  const first = transfer(semaphore, log, "first", 60);
  const second = transfer(semaphore, log, "second", 60);
  const third = transfer(semaphore, log, "third", 10);
  await Bun.sleep(0);
  expect(log).toEqual(["first"]);
  expect(semaphore.used).toBe(60);
  first.end();
  await first.done;
  await Bun.sleep(0);
  expect(log).toEqual(["first", "second", "third"]);
  second.end();
  third.end();
  await Promise.all([second.done, third.done]);
  expect(semaphore.used).toBe(0);
});

test("a transfer larger than the limit runs alone", async () => {
  const semaphore = new WeightedSemaphore(100);
  const log: string[] = [];
  const small = transfer(semaphore, log, "small", 1);
  const large = transfer(semaphore, log, "large", 1000);
  small.end();
  await small.done;
  await Bun.sleep(0);
  expect(log).toEqual(["small", "large"]);
  large.end();
  await large.done;
});

test("transfers that a get waits for start before prefetches", async () => {
  const semaphore = new WeightedSemaphore(10);
  const log: string[] = [];
  const running = transfer(semaphore, log, "running", 10);
  const later = transfer(semaphore, log, "prefetch", 10, 1);
  const sooner = transfer(semaphore, log, "get", 10, 2);
  running.end();
  await running.done;
  sooner.end();
  await sooner.done;
  later.end();
  await later.done;
  expect(log).toEqual(["running", "get", "prefetch"]);
});

test("a failed transfer releases its share of the limit", async () => {
  const semaphore = new WeightedSemaphore(10);
  const failing = semaphore.run(10, 2, () => Promise.reject(new Error("no")));
  await expect(failing).rejects.toThrow("no");
  await failing.catch(() => undefined);
  expect(semaphore.used).toBe(0);
});

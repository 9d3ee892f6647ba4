import { expect, test } from "bun:test";
import { Budget } from "../../src/base/async/budget.ts";

/** Starts a transfer that ends when the test calls `end`. */
function transfer(budget: Budget, log: string[], name: string, bytes: number, priority = 2) {
  const { promise, resolve } = Promise.withResolvers<void>();
  const done = budget.run(bytes, priority, async () => {
    log.push(name);
    await promise;
  });
  return { end: resolve, done };
}

test("transfers run concurrently while their sizes fit the limit", async () => {
  const budget = new Budget(100);
  const log: string[] = [];
  const first = transfer(budget, log, "first", 60);
  const second = transfer(budget, log, "second", 60);
  const third = transfer(budget, log, "third", 10);
  await Bun.sleep(0);
  expect(log).toEqual(["first"]);
  expect(budget.used).toBe(60);
  first.end();
  await first.done;
  await Bun.sleep(0);
  expect(log).toEqual(["first", "second", "third"]);
  second.end();
  third.end();
  await Promise.all([second.done, third.done]);
  expect(budget.used).toBe(0);
});

test("a transfer larger than the limit runs alone", async () => {
  const budget = new Budget(100);
  const log: string[] = [];
  const small = transfer(budget, log, "small", 1);
  const large = transfer(budget, log, "large", 1000);
  small.end();
  await small.done;
  await Bun.sleep(0);
  expect(log).toEqual(["small", "large"]);
  large.end();
  await large.done;
});

test("transfers that a get waits for start before prefetches", async () => {
  const budget = new Budget(10);
  const log: string[] = [];
  const running = transfer(budget, log, "running", 10);
  const later = transfer(budget, log, "prefetch", 10, 1);
  const sooner = transfer(budget, log, "get", 10, 2);
  running.end();
  await running.done;
  sooner.end();
  await sooner.done;
  later.end();
  await later.done;
  expect(log).toEqual(["running", "get", "prefetch"]);
});

test("a failed transfer releases its share of the limit", async () => {
  const budget = new Budget(10);
  const failing = budget.run(10, 2, () => Promise.reject(new Error("no")));
  await expect(failing).rejects.toThrow("no");
  await failing.catch(() => undefined);
  expect(budget.used).toBe(0);
});

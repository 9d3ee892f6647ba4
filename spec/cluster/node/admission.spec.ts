import { expect, test } from "bun:test";
import { Admission } from "../../../src/cluster/objects/admission.ts";

/** Starts a transfer that ends when the test calls `end`. */
function transfer(admission: Admission, log: string[], name: string, bytes: number, priority = 2) {
  const { promise, resolve } = Promise.withResolvers<void>();
  const done = admission.run(bytes, priority, async () => {
    log.push(name);
    await promise;
  });
  return { end: resolve, done };
}

test("transfers run concurrently while their sizes fit the limit", async () => {
  const admission = new Admission(100);
  const log: string[] = [];
  const first = transfer(admission, log, "first", 60);
  const second = transfer(admission, log, "second", 60);
  const third = transfer(admission, log, "third", 10);
  await Bun.sleep(0);
  expect(log).toEqual(["first"]);
  expect(admission.used).toBe(60);
  first.end();
  await first.done;
  await Bun.sleep(0);
  expect(log).toEqual(["first", "second", "third"]);
  second.end();
  third.end();
  await Promise.all([second.done, third.done]);
  expect(admission.used).toBe(0);
});

test("a transfer larger than the limit runs alone", async () => {
  const admission = new Admission(100);
  const log: string[] = [];
  const small = transfer(admission, log, "small", 1);
  const large = transfer(admission, log, "large", 1000);
  small.end();
  await small.done;
  await Bun.sleep(0);
  expect(log).toEqual(["small", "large"]);
  large.end();
  await large.done;
});

test("transfers that a get waits for start before prefetches", async () => {
  const admission = new Admission(10);
  const log: string[] = [];
  const running = transfer(admission, log, "running", 10);
  const later = transfer(admission, log, "prefetch", 10, 1);
  const sooner = transfer(admission, log, "get", 10, 2);
  running.end();
  await running.done;
  sooner.end();
  await sooner.done;
  later.end();
  await later.done;
  expect(log).toEqual(["running", "get", "prefetch"]);
});

test("a failed transfer releases its share of the limit", async () => {
  const admission = new Admission(10);
  const failing = admission.run(10, 2, () => Promise.reject(new Error("no")));
  await expect(failing).rejects.toThrow("no");
  await failing.catch(() => undefined);
  expect(admission.used).toBe(0);
});

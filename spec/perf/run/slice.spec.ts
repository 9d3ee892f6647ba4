import { expect, test } from "bun:test";
import { slice } from "../../../perf/run/slice.ts";

test("slices run in the requested order, and each one passes its count to the function", async () => {
  const done: string[] = [];
  const noting = (name: string) => (count: number) => {
    done.push(`${name} ${count}`);
  };
  for (let i = 0; i < 20; i++) {
    expect(await slice(noting("short"), 10)).toBeGreaterThan(0);
    await slice(async count => void (await noting("async")(count)), 3);
  }
  expect(done).toEqual(Array.from({ length: 20 }, () => ["short 10", "async 3"]).flat());
});

test("the time of a slice includes synchronous and asynchronous work", async () => {
  const spin = (ms: number) => {
    for (const until = performance.now() + ms; performance.now() < until;);
  };
  expect(await slice(spin, 10)).toBeGreaterThan(0.99e6);
  expect(await slice(async count => void (await Bun.sleep(count)), 20)).toBeGreaterThan(0.9e6);
});

test("an error in a slice rejects its promise, and the next slice still runs", async () => {
  const fail = () => {
    throw new Error("it broke");
  };
  await expect(slice(fail, 1)).rejects.toThrow("it broke");
  expect(await slice(() => {}, 1)).toBeGreaterThan(0);
});

import { expect, test } from "bun:test";
import { Permit, Semaphore } from "../../src/sync/index.ts";
import { cleanUpAfterEach, freshStore, sameStore } from "../store/fresh.ts";

cleanUpAfterEach();

const codeOf = (error: { code: string }) => error.code;

test("a semaphore grants no more permits than it has", async () => {
  const store = freshStore();
  const gpu = new Semaphore(store, "gpu", { permits: 2 });
  const other = new Semaphore(sameStore(store), "gpu", { permits: 2 });
  expect([gpu.name, gpu.permits]).toEqual(["gpu", 2]);
  const first = gpu.tryAcquire()!;
  const second = other.tryAcquire()!;
  expect(first).toBeInstanceOf(Permit);
  expect(second.token).toBeGreaterThan(first.token);
  expect([gpu.tryAcquire(), other.tryAcquire()]).toEqual([undefined, undefined]);
  expect(await gpu.acquire({ timeout: 5 }).catch(codeOf)).toBe("ERR_PLASMID_TIMED_OUT");
  first.release();
  expect(gpu.tryAcquire({ permits: 2 })).toBeUndefined();
  second.release();
  using both = gpu.tryAcquire({ permits: 2 });
  expect(both?.held).toBe(true);
  expect(other.tryAcquire()).toBeUndefined();
});

test("one process can have many permits and return them in any order", () => {
  const store = freshStore();
  const permits = 500;
  const requests = new Semaphore(store, "requests", { permits });
  const all = Array.from({ length: permits }, () => requests.tryAcquire()!);
  expect(requests.tryAcquire()).toBeUndefined();
  for (const [i, permit] of all.entries()) if (i % 2 === 0) permit.release();
  expect(all.filter(permit => permit.held)).toHaveLength(permits / 2);
  const other = new Semaphore(sameStore(store), "requests", { permits });
  expect(other.tryAcquire({ permits: permits / 2 + 1 })).toBeUndefined();
  expect(other.tryAcquire({ permits: permits / 2 })?.held).toBe(true);
});

test("callers get their permits in order, even if they need several", async () => {
  const store = freshStore();
  const gpu = new Semaphore(store, "gpu", { permits: 3 });
  const order: string[] = [];
  const work = async (name: string, permits: number) => {
    using _ = await gpu.acquire({ permits });
    order.push(name);
    await Bun.sleep(2);
  };
  await Promise.all([work("a", 2), work("b", 3), work("c", 1), work("d", 2)]);
  expect(order).toEqual(["a", "b", "c", "d"]);
});

test("code that would wait for its own permits gets an error", async () => {
  const gpu = new Semaphore(freshStore(), "gpu", { permits: 3 });
  using _ = await gpu.acquire({ permits: 2 });
  using third = await gpu.acquire();
  expect(third.held).toBe(true);
  const error = await gpu.acquire({ timeout: 30_000 }).catch(error => error);
  expect(error.code).toBe("ERR_PLASMID_DEADLOCK");
  expect(error.message).toContain("holds 3 of the 3 permits");
});

test("invalid arguments cause errors that name them", async () => {
  const store = freshStore();
  for (const permits of [0, -1, 1.5, Number.NaN, 2 ** 40, "2", undefined])
    expect(() => new Semaphore(store, "x", { permits: permits as never })).toThrow("permits is");
  expect(() => new Semaphore(store, "x", undefined as never)).toThrow("permits is");
  expect(() => new Semaphore(store, "", { permits: 1 })).toThrow("name");
  const one = new Semaphore(store, "x", { permits: 1 });
  expect(() => one.tryAcquire({ permits: 2 })).toThrow("has 1");
  expect(await one.acquire({ permits: 0 }).catch(codeOf)).toBe("ERR_PLASMID_INVALID");
  expect(one.tryAcquire()?.held).toBe(true);
});

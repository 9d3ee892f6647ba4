import { expect, test } from "bun:test";
import { open } from "node:fs/promises";
import { promisify } from "node:util";
import { deflate } from "node:zlib";
import { InvalidArgumentError, NotSealedError } from "../../../src/index.ts";
import { Tensor } from "../../../src/tensor/index.ts";
import { scaled } from "../../support/long.ts";
import { cleanUpAfterEach, collected, collectOnNode, freshStore, leasedCount, ON_BUN, repetitions } from "../fresh.ts";

cleanUpAfterEach();

class Report {
  readonly contents: unknown;
  constructor(contents: unknown) {
    this.contents = contents;
  }
}

test("the end of a `using` block leaves the views of a lease valid, and it is released once they are collected", async () => {
  const store = freshStore();
  using ref = store.put({ rows: new Float64Array(100_000).fill(2), tag: "t" });
  let rows: Float64Array;
  {
    using lease = store.lease(ref);
    rows = lease.value.rows;
    expect(rows[5]).toBe(2);
    expect(store.stats().leases).toBe(1);
  }
  expect([rows.length, rows[5]]).toEqual([100_000, 2]);
  // Native code may still read them: see native-readers.spec.ts.
  expect([store.stats().leases, leasedCount(store)]).toEqual([0, 1]);
  rows = new Float64Array(0);
  expect(await collected(() => leasedCount(store) === 0)).toBe(true);
  expect(store.stats().tokens).toBe(1);
  store.check();
});

test.if(ON_BUN)("use refuses to return a view that it detaches, and still releases the memory", async () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(100_000).fill(7));
  for (const work of [(file: Uint8Array) => file.subarray(0, 4), (file: Uint8Array) => file.buffer]) {
    expect(() => store.lease(ref).use<unknown>(work)).toThrow("returned a view of the leased memory");
    await expect(store.lease(ref).use(async file => work(file))).rejects.toBeInstanceOf(InvalidArgumentError);
  }
  expect(leasedCount(store)).toBe(0);
});

test("use returns copies, small arrays, and views inside its result intact", async () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(100_000).fill(7));
  const head = Uint8Array.of(7, 7);
  expect(store.lease(ref).use(file => file.slice(0, 2))).toEqual(head);
  expect(store.lease(store.put(head)).use(file => file.subarray(0, 2))).toEqual(head);
  const wrappers: ((view: Uint8Array) => unknown)[] = [
    view => ({ head: view }),
    view => [[{ parts: [view] }]],
    view => new Map([["head", new Set([view])]]),
    view => ({ tensor: new Tensor(view, [2]) }),
    view => new Report({ parts: [view] }),
    view => new Report([...Array.from({ length: 2000 }, () => ({})), { last: [view] }]),
    view => ({ bytesWritten: 2, head: view }),
  ];
  const results = wrappers.map(wrap => store.lease(ref).use(file => wrap(file.subarray(0, 2))));
  store.free(ref);
  store.put(new Uint8Array(100_000).fill(9));
  expect(results).toEqual(wrappers.map(wrap => wrap(head)));
  results.length = 0;
  expect(await collected(() => leasedCount(store) === 0)).toBe(true);
});

test.if(ON_BUN)("use releases the memory although FileHandle.write returns its buffer", async () => {
  const store = freshStore();
  await using file = await open("/dev/null", "w");
  const { bytesWritten } = await store.lease(store.put(new Uint8Array(100_000))).use(bytes => file.write(bytes));
  expect([bytesWritten, leasedCount(store)]).toEqual([100_000, 0]);
});

test("a lease can be released twice, and its value cannot be read afterwards", () => {
  const store = freshStore();
  const lease = store.lease(store.put(new Uint8Array(50_000)));
  expect(lease.released).toBe(false);
  lease.release();
  lease.release();
  expect(lease.released).toBe(true);
  expect(() => lease.value).toThrow(InvalidArgumentError);
});

test("releasing a lease does not affect other views of the object", () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(100_000).fill(8));
  const got = store.peek(ref)!;
  const one = store.lease(ref);
  const two = store.lease(ref);
  const view = two.value;
  expect(one.value.buffer === got.buffer).toBe(false);
  one.release();
  expect(view[99_999]).toBe(8);
  expect(got[99_999]).toBe(8);
  two.release();
  expect(got[99_999]).toBe(8);
  expect(store.stats().leases).toBe(1);
  expect(store.peek(ref)!.buffer === got.buffer).toBe(false);
});

test("a view that zlib reads stays valid and leased after its block has ended", async () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(2_000_000).fill(8));
  let compressed: Promise<Buffer>;
  {
    using lease = store.lease(ref);
    compressed = promisify(deflate)(lease.value);
  }
  expect([store.stats().leases, leasedCount(store)]).toEqual([0, 1]);
  expect(Bun.inflateSync((await compressed).subarray(2, -4) as Uint8Array<ArrayBuffer>)[1_999_999]).toBe(8);
  expect(await collected(() => leasedCount(store) === 0)).toBe(true);
  store.check();
});

test("small objects and objects with refs can be leased, and drafts cannot", () => {
  const store = freshStore();
  const small = store.put("small");
  {
    using lease = store.lease(small);
    expect(lease.value).toBe("small");
  }
  {
    using lease = store.lease(store.put([small, new Uint8Array(64_000)]));
    expect(store.peek(lease.value[0] as typeof small)).toBe("small");
  }
  const draft = store.allocate(Uint8Array, 10);
  expect(() => store.lease(draft.ref)).toThrow(NotSealedError);
});

test("the space of a freed object is released when its last lease ends", () => {
  const store = freshStore();
  const before = store.stats().used;
  const ref = store.put(new Uint8Array(1_000_000).fill(1));
  const lease = store.lease(ref);
  store.free(ref);
  expect(store.stats().used).toBeGreaterThan(before + 999_999);
  expect(lease.use(view => view[999_999])).toBe(1);
  collectOnNode();
  expect(store.stats().used).toBeLessThan(before + 999_999);
  store.check();
});

test(`${scaled("50,000", "10^6")} leases that are taken and released leak no memory`, async () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(40_000).fill(1));
  const cycles = repetitions(scaled(50_000, 1_000_000));
  const cycle = (times: number) => {
    for (let i = 0; i < times; i++) {
      if (store.lease(ref).use(view => view[17]) !== 1) throw new Error("wrong bytes");
    }
  };
  const { tokens } = store.stats();
  // A call processes a limited number of the views that a collection has released.
  const settle = () => (ON_BUN ? Bun.gc(true) : collected(() => store.stats().tokens === tokens));
  // The first long burst raises the allocator's peak by up to 110 MiB on Node.js, which later ones reuse.
  cycle(Math.min(cycles, 100_000));
  await settle();
  const before = { ...store.stats(), rss: process.memoryUsage.rss() };
  cycle(cycles);
  await settle();
  const after = { ...store.stats(), rss: process.memoryUsage.rss() };
  expect(after.tokens).toBe(before.tokens);
  expect(after.used).toBe(before.used);
  expect(after.rss - before.rss).toBeLessThan(100 * 2 ** 20);

  // Leases whose views may still be in use end when the collector runs.
  for (let i = 0; i < cycles / 10; i++) {
    using lease = store.lease(ref);
    if (lease.value[17] !== 1) throw new Error("wrong bytes");
  }
  expect(await collected(() => store.stats().tokens <= before.tokens + 2)).toBe(true);
  store.check();
}, 120_000);

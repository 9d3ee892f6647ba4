import { expect, test } from "bun:test";
import { Store } from "../../src/index.ts";
import { Counter } from "../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore, repetitions, sameStore } from "../store/fresh.ts";
import { startWorker } from "../store/process.ts";
import fc from "../support/fast-check.ts";
import { putFiller } from "../support/filler.ts";
import { scaled } from "../support/long.ts";

cleanUpAfterEach();

const number64 = fc.oneof(
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  fc.constantFrom(0n, 1n, -1n, 2n ** 63n - 1n, -(2n ** 63n)),
);

test("a counter behaves like a signed 64-bit integer", async () => {
  const store = freshStore();
  let made = 0;
  const step = fc.oneof(
    fc.record({ add: number64 }),
    fc.record({ expected: fc.option(number64, { nil: undefined }), set: number64 }),
    fc.constant({ open: true }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), steps => {
      const name = `n${made++}`;
      let counter = new Counter(store, name);
      let truth = 0n;
      for (const each of steps) {
        if ("add" in each) {
          truth = BigInt.asIntN(64, truth + each.add);
          expect(counter.add(each.add)).toBe(truth);
        } else if ("set" in each) {
          const expected = each.expected ?? truth;
          expect(counter.compareAndSet(expected, each.set)).toBe(expected === truth);
          if (expected === truth) truth = each.set;
        } else {
          counter = new Counter(sameStore(store), name);
        }
        expect(counter.value).toBe(truth);
      }
    }),
    { numRuns: repetitions(100) },
  );
});

test("no increment is lost when several threads use one counter", async () => {
  const store = freshStore();
  const count = repetitions(scaled(30_000, 100_000));
  const path = `${import.meta.dir}/../../src/sync/index.ts`;
  const workers = Array.from({ length: 3 }, () =>
    startWorker(
      async ({ plasmid, say }, name, directory, path, count) => {
        const { Counter } = (await import(path)) as typeof import("../../src/sync/index.ts");
        const hits = new Counter(plasmid.Store.open(name, { directory }), "hits");
        for (let i = 0; i < count; i++) {
          hits.add();
          for (let old = hits.value; !hits.compareAndSet(old, old + 1n);) old = hits.value;
        }
        say("done");
      },
      store.name,
      directory,
      path,
      count,
    ),
  );
  for (const worker of workers) expect(await worker.next<string>()).toBe("done");
  expect(new Counter(store, "hits").value).toBe(BigInt(6 * count));
  for (const worker of workers) await worker.end();
});

test("a counter survives in a full store that no process has open, and restarts at 0 after free()", () => {
  const { name } = freshStore({ capacity: "1MiB" });
  {
    using store = Store.open(name, { directory });
    new Counter(store, "hits").add(5);
  }
  const store = Store.open(name, { directory });
  for (let i = 0; i < 100; i++) putFiller(store, new Uint8Array(50_000));
  const hits = new Counter(store, "hits");
  expect(hits.value).toBe(5n);
  const { ref } = [...store.objects()].find(({ pinned }) => pinned.byName)!;
  store.free(store.parse(ref));
  expect(hits.add(2n)).toBe(2n);
  expect(new Counter(store, "hits").value).toBe(2n);
  store.close();
  expect(() => hits.add(1n)).toThrow("closed");
  expect(() => hits.value).toThrow("closed");
});

test("invalid numbers are refused and change nothing", () => {
  const hits = new Counter(freshStore(), "hits");
  for (const wrong of [2n ** 63n, -(2n ** 63n) - 1n, 1.5, Number.NaN, 2 ** 60, "1", null]) {
    expect(() => hits.add(wrong as never)).toThrow("64-bit integer");
    expect(() => hits.compareAndSet(0n, wrong as never)).toThrow("64-bit integer");
    expect(() => hits.compareAndSet(wrong as never, 1n)).toThrow("64-bit integer");
  }
  expect(hits.value).toBe(0n);
});

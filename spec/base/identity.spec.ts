// Refs, handles and tensors, as deep comparisons, JSON and structured clone see them.
import { expect, test } from "bun:test";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { inspectSerializability } from "../../src/codec/index.ts";
import { ObjectRef, Store } from "../../src/index.ts";
import { Counter, Lock, RateLimiter, Semaphore } from "../../src/sync/index.ts";
import { RefStream } from "../../src/tasks/index.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { ALWAYS, comparisons, lodash, NEVER } from "../support/comparisons.ts";

cleanUpAfterEach();

test("refs to the same object are equal, whether or not they hold it or have read it", () => {
  const store = freshStore();
  const [ref, other] = [store.put(new Float64Array(10_000)), store.put(1)];
  const same = [store.peek(store.put([ref, other]))![0], store.parse(String(ref)), ObjectRef.parse(String(ref))];
  store.peek(ref);
  // lodash neither compares nor copies an object with a `Symbol.toStringTag`.
  for (const twin of same) expect(comparisons(ref, twin)).toEqual({ ...ALWAYS, lodash: false });
  expect(lodash.cloneDeep({ ref }).ref).toBe(ref);
  expect(comparisons(ref, other)).toEqual(NEVER);
});

test("a handle without a name equals only itself, and can't be cloned", async () => {
  const store = freshStore();
  const handlesOf = async (store: Store, value: number) => {
    const ref = store.put(value, { name: "n" });
    const channel = Channel.open(store, "jobs");
    await channel.send(value);
    const { value: job } = await channel.leased()[Symbol.asyncIterator]().next();
    const stream = new RefStream(ref, ref as never);
    return [
      store.lease(ref),
      store.allocate(Uint8Array, value),
      store.current("n"),
      store.follow("n"),
      store.subscribe(),
      job,
      stream,
    ];
  };
  const others = await handlesOf(freshStore(), 2);
  for (const [i, handle] of (await handlesOf(store, 1)).entries()) {
    expect({ handle, ...comparisons(handle, others[i]) }).toMatchObject(NEVER);
    expect(() => structuredClone(handle)).toThrow(expect.objectContaining({ name: "DataCloneError" }));
    expect(JSON.stringify(handle)).not.toContain("identity");
  }
  const { failures } = inspectSerializability(others[0], { code: false, stream: null });
  expect(failures.map(failure => failure.path)).toEqual(["$"]);
});

test("handles with the same name are equal only within one store, and their clones keep the name", () => {
  const [store, other] = [freshStore(), freshStore()];
  const opens: ((store: Store) => { name: string })[] = [
    store => Channel.open(store, "a"),
    store => new Counter(store, "a"),
    store => new Semaphore(store, "a", { permits: 1 }),
    store => new RateLimiter(store, "a", { limit: 1, window: "1s" }),
  ];
  for (const open of opens) {
    expect([comparisons(open(store), open(store)), comparisons(open(store), open(other))]).toEqual([ALWAYS, NEVER]);
    expect(structuredClone(open(store)).name).toBe("a");
  }
  using lock = Lock.tryAcquire(store, "a");
  using otherLock = Lock.tryAcquire(other, "a");
  expect(comparisons(lock, otherLock)).toEqual(NEVER);

  const options = { capacity: "4MiB", lifetime: "last-close", directory } as const;
  using cache = Cache.open(freshName(), options);
  expect(comparisons(cache.namespace("a"), cache.namespace("b"))).toEqual(NEVER);
  using elsewhere = Store.open(store.name, { ...options, directory: mkdtempSync(join(directory, "other-")) });
  expect(comparisons(store, elsewhere)).toEqual(NEVER);
  expect(JSON.stringify(store)).toBe(JSON.stringify({ name: store.name }));
});

test("a tensor is compared and cloned by its properties", () => {
  const tensor = new Tensor(Int8Array.of(1, 2, 3, 4), [2, 2]);
  expect([comparisons(tensor, tensor.copy()), comparisons(tensor, tensor.transpose())]).toEqual([ALWAYS, NEVER]);
  const { data, shape, strides } = structuredClone(tensor.transpose());
  expect(new Tensor(data, shape, strides).get(0, 1)).toBe(3);
});

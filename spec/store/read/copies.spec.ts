/** A write to an array that was read never changes the object. In-process stores have no page faults, so they copy. */
import { expect, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { SharedList, SharedMap } from "../../../src/collections/index.ts";
import type { Store } from "../../../src/index.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { Tensor } from "../../../src/tensor/index.ts";
import { warnings } from "../../snapshot/support.ts";
import { scribble, zeros } from "../../tasks/defined.ts";
import { cleanUpAfterEach, directory, freshStore } from "../fresh.ts";

cleanUpAfterEach();

const ones = () => new Uint8Array(100_000).fill(1);

type Read = () => Uint8Array | Promise<Uint8Array>;

/** Each stores `ones()`, and returns a function that reads it. */
const READERS: Record<string, (store: Store, stack: AsyncDisposableStack) => Read | Promise<Read>> = {
  get(store) {
    const ref = store.put(ones());
    return () => store.get(ref);
  },
  getSync(store) {
    const ref = store.put({ rows: ones() });
    return () => store.getSync(ref).rows;
  },
  "peek by name"(store) {
    store.put(ones(), { name: "a" });
    return () => store.peek<Uint8Array>("a")!;
  },
  lease(store, stack) {
    const ref = store.put(ones());
    return () => stack.use(store.lease(ref)).value;
  },
  "a sealed draft"(store) {
    const draft = store.allocate(Uint8Array, 100_000);
    draft.view.fill(1);
    const ref = draft.seal();
    return () => store.getSync(ref);
  },
  current(store) {
    const ref = store.put(ones(), { name: "a" });
    // All callers of `current` share one value, so only the first read uses it.
    const first = [store.current<Uint8Array>("a")];
    return () => first.pop()?.value ?? store.getSync(ref);
  },
  follow(store, stack) {
    store.put(ones(), { name: "a" });
    return async () => (await stack.use(store.follow<Uint8Array>("a")).next()).value!;
  },
  "a map"(store) {
    const map = store.getSync(store.put(SharedMap.from([["a", ones()]])));
    return () => map.get("a")!;
  },
  "a list"(store) {
    const list = store.getSync(store.put(SharedList.from([{ rows: ones() }])));
    return () => list.at(0)!.rows;
  },
  "a tensor"(store) {
    const ref = store.put(new Tensor(ones(), [100, 1000]));
    return () => store.getSync(ref).data;
  },
  "a cache"(_, stack) {
    const cache = stack.use(Cache.open<Uint8Array>("copies", { directory, capacity: "8MiB", lifetime: "last-close" }));
    cache.set("a", ones());
    return () => cache.get("a")!;
  },
  async "a channel"(store, stack) {
    const channel = Channel.open<Uint8Array>(store, "jobs");
    await channel.send(ones());
    const jobs = channel.leased()[Symbol.asyncIterator]();
    stack.defer(async () => void (await jobs.return!()));
    return async () => {
      const job = (await jobs.next()).value!;
      const { value } = job;
      job.retry({ delay: 0 });
      return value;
    };
  },
};

test.each(Object.keys(READERS))("a write to an array from %s does not reach the next read", async way => {
  using _ = warnings();
  await using stack = new AsyncDisposableStack();
  const read = await READERS[way]!(freshStore(), stack);
  const arrays: Uint8Array[] = [];
  for (let i = 0; i < 3; i++) {
    arrays.push(await read());
    expect(arrays[i]![5]).toBe(1);
    arrays[i]![5] = 2;
  }
});

test("a write to an argument or a result of a task does not reach the next read", async () => {
  using _ = warnings();
  await using pool = await Pool.open("copies", { workers: 0, capacity: "8MiB", lifetime: "last-close", directory });
  const result = zeros.submit(100_000);
  const read = await pool.get(result);
  read[0] = 7;
  expect([await pool.run(scribble, result), await pool.run(scribble, result)]).toEqual([0, 0]);
  expect([(await pool.get(result))[0], read[0]]).toEqual([0, 7]);
});

test("a write to the view of a sealed draft does not reach the object", () => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, 100_000);
  const view = draft.view.fill(1);
  const ref = draft.seal();
  view[5] = 2;
  expect(store.getSync(ref)[5]).toBe(1);
});

// A change polls only the waits that it concerns, and none of them is missed among thousands of others.
import { expect, spyOn, test } from "bun:test";
import { Channel } from "../../../src/channel/index.ts";
import type { Store } from "../../../src/index.ts";
import { Watchers } from "../../../src/store/wait/watchers.ts";
import { Lock } from "../../../src/sync/index.ts";
import { cleanUpAfterEach, freshStore, sameStore } from "../fresh.ts";

cleanUpAfterEach();

const COUNT = 600;

/** Starts wait number `i`, and returns it with the change that ends it. */
type Kind = (store: Store, other: Store, i: number) => [wait: Promise<unknown>, end: () => unknown];

const small = (store: Store, i: number) => Channel.open<number>(store, `channel ${i}`, { capacity: 1 });

const KINDS: Record<string, Kind> = {
  "gets of names": (store, other, i) => [store.get(`name ${i}`), () => other.put(i, { name: `name ${i}` })],
  "gets of drafts"(store, other) {
    const draft = other.allocate(Uint8Array, 8);
    return [store.get(draft.ref), () => draft.seal()];
  },
  "waits for lists": (store, other, i) => [
    store.wait([`a ${i}`, `b ${i}`], { count: 1 }),
    () => other.put(i, { name: `b ${i}` }),
  ],
  followers: (store, other, i) => [store.follow(`name ${i}`).next(), () => other.put(i, { name: `name ${i}` })],
  "current values": (store, other, i) => [
    store.current(`name ${i}`).ready,
    () => other.put(i, { name: `name ${i}`, pin: "name" }),
  ],
  readers: (store, other, i) => [small(store, i)[Symbol.asyncIterator]().next(), () => small(other, i).send(i)],
  senders: (store, other, i) => [
    small(store, i).sendMany([1, 2]),
    () => small(other, i)[Symbol.asyncIterator]().next(),
  ],
  locks(store, other, i) {
    const lock = Lock.tryAcquire(other, `lock ${i}`)!;
    return [Lock.acquire(store, `lock ${i}`), () => lock.release()];
  },
};

function openPair(): [Store, Store] {
  const store = freshStore({ capacity: "64MiB" });
  return [store, sameStore(store)];
}

/** Counts the polls during `work`, except those of the periodic checks. */
async function pollsOf(work: () => Promise<unknown>): Promise<number> {
  const { check } = Watchers.prototype;
  using _ = spyOn(Watchers.prototype, "check").mockImplementation(function (this: Watchers) {
    check.call(this, false);
  });
  using polls = spyOn(Watchers.prototype, "poll");
  await work();
  return polls.mock.calls.length;
}

test.each(Object.keys(KINDS))("ending many %s one by one polls each a few times", async kind => {
  const [store, other] = openPair();
  const waits = Array.from({ length: COUNT }, (_, i) => KINDS[kind]!(store, other, i));
  await Bun.sleep(0);
  const polls = await pollsOf(async () => {
    for (let i = 0; i < COUNT; i++) {
      const [wait, end] = waits[(i * 7919) % COUNT]!;
      await Promise.all([wait, end()]);
    }
  });
  expect(polls).toBeLessThan(10 * COUNT);
});

test("waits of all kinds that end together are all woken, without a periodic check", async () => {
  const [store, other] = openPair();
  const kinds = Object.values(KINDS);
  const waits = Array.from({ length: 2 * COUNT }, (_, i) => kinds[i % kinds.length]!(store, other, i));
  await Bun.sleep(0);
  const polls = await pollsOf(() => Promise.all(waits.flatMap(([wait, end]) => [wait, end()])));
  expect(polls).toBeLessThan(10 * waits.length);
});

test("the hand-over of a lock does not poll idle subscriptions, which still get the next event", async () => {
  const [store, other] = openPair();
  const handOver = () => {
    const [wait, end] = KINDS.locks!(store, other, 0);
    end();
    return (wait as Promise<Lock>).then(lock => lock.release());
  };
  await handOver();
  const events = Array.from({ length: 200 }, () => store.subscribe({ kinds: ["seal"] }).next());
  const polls = await pollsOf(async () => {
    for (let i = 0; i < 100; i++) await handOver();
  });
  expect(polls).toBeLessThan(2000);
  other.put(1, { name: "last" });
  for (const { value } of await Promise.all(events)) expect(value).toMatchObject({ kind: "seal", name: "last" });
});

test("ready waits for the next value if the name is read and unbound again before the next poll", async () => {
  const store = freshStore();
  const current = store.current("name");
  const { ready } = current;
  const ref = store.put(1, { name: "name" });
  expect(current.value).toBe(1);
  store.free(ref);
  await Bun.sleep(10);
  expect(current.value).toBeUndefined();
  store.put(2, { name: "name" });
  expect((await ready).value).toBe(2);
});

test("stats counts the handles of all Stores of a process, also after one of them is closed", () => {
  const [store, other] = openPair();
  const [refs, others] = [store, other].map(one => Array.from({ length: 1000 }, (_, i) => one.put(i)));
  expect([store.stats().handles, others!.length]).toEqual([2000, 1000]);
  other.close();
  expect(store.stats().handles).toBe(1000);
  for (const ref of refs!) ref[Symbol.dispose]();
  expect(store.stats().handles).toBe(0);
});

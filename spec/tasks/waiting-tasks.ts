/** Tasks that wait for something other than an object of their pool's store. */
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { Store } from "../../src/index.ts";
import { Lock, Semaphore } from "../../src/sync/index.ts";
import { add, span } from "./defined.ts";
import { Pool, task } from "./package.ts";

/** The name and directory of a store. */
export type Place = readonly [name: string, directory: string];

const stores = new Map<string, Store>();
const storeAt = ([name, directory]: Place) =>
  stores.getOrInsertComputed(name, () => Store.open(name, { directory, mustExist: true }));

const caches = new Map<string, Cache>();
const cacheAt = ([name, directory]: Place) => caches.getOrInsertComputed(name, () => Cache.open(name, { directory }));

async function twoSubtasks(): Promise<number> {
  const three = await Pool.current.get(add.submit(1, 2));
  return await Pool.current.get(add.submit(three, 4));
}

export const cached = task(import.meta, "cached", (place: Place) => cacheAt(place).getOrSet("k", twoSubtasks));

/** Computes its value without waiting for anything that another task could provide. */
export const cachedSpan = task(
  import.meta,
  "cachedSpan",
  (place: Place, key: string) => cacheAt(place).getOrSet(key, () => span.run(20)) as Promise<readonly [number, number]>,
);

export const spanOfSubtasks = task(import.meta, "spanOfSubtasks", async () => {
  const [from] = await Pool.current.run(span, 3);
  const [, to] = await Pool.current.run(span, 3);
  return [from, to] as const;
});

export const locked = task(import.meta, "locked", async (place: Place) => {
  using _lock = await Lock.acquire(storeAt(place), "lock");
  return await twoSubtasks();
});

export const permitted = task(import.meta, "permitted", async (place: Place) => {
  using _permit = await new Semaphore(storeAt(place), "permits", { permits: 2 }).acquire();
  return await twoSubtasks();
});

let inbox: AsyncIterator<number> | undefined;
let versions: AsyncIterator<unknown> | undefined;

/** All calls in a worker share one receiver. */
export const receive = task(import.meta, "receive", async (place: Place) => {
  inbox ??= Channel.open<number>(storeAt(place), "numbers", { capacity: 1 })[Symbol.asyncIterator]();
  return (await inbox.next()).value as number;
});

export const send = task(import.meta, "send", (place: Place, value: number) =>
  Channel.open<number>(storeAt(place), "numbers", { capacity: 1 }).send(value),
);

/** All calls in a worker share one follower. Each but the last causes the next version. */
export const follow = task(import.meta, "follow", async (place: Place) => {
  versions ??= storeAt(place).follow("value");
  const { value } = await versions.next();
  put.run(place, value + 1);
  return value as number;
});

export const get = task(import.meta, "get", (place: Place) => storeAt(place).get("value"));
export const getSync = task(import.meta, "getSync", (place: Place) => storeAt(place).getSync("value"));
export const put = task(import.meta, "put", (place: Place, value: number) => {
  storeAt(place).put(value, { name: "value", replace: true, pin: true });
});

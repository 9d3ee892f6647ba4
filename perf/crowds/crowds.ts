import { Channel } from "../../src/channel/index.ts";
import { type ObjectRef, Store } from "../../src/index.ts";
import { Counter, Lock, RateLimiter } from "../../src/sync/index.ts";
import { Echo, identity, type Scene, unending } from "./scene.ts";

/** Many idle things of one kind, which the measured calls do not touch. */
export interface Crowd {
  /** Its size in a benchmark. */
  readonly size: number;
  /** Its larger size under Callgrind, or undefined if it is not counted. */
  readonly counted?: number;
  /** Adds `count` members, and returns what must stay reachable. */
  add(scene: Scene, count: number): unknown;
}

const ignore = (): void => {};
const never = (): Promise<never> => new Promise(ignore);
const each = <T>(count: number, add: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => add(i));
const small = (store: Store, name: string): Channel<number> => Channel.open(store, name, { capacity: 16 });
const draftOf = (store: Store) => store.allocateUnsafe(Uint8Array, 8);

function repeat(count: number, add: (i: number) => ObjectRef): void {
  for (let i = 0; i < count; i++) add(i)[Symbol.dispose]();
}

export const CROWDS = {
  objects: {
    size: 1_000_000,
    counted: 50_000,
    add: ({ other }, count) => repeat(count, i => other.put(i, { name: `object ${i}`, pin: false })),
  },
  refs: { size: 200_000, counted: 10_000, add: ({ store }, count) => each(count, i => store.put(i)) },
  pins: {
    size: 200_000,
    counted: 10_000,
    add: ({ other }, count) => repeat(count, i => other.put(i, { name: `pin ${i}`, pin: "name" })),
  },
  exports: {
    size: 50_000,
    counted: 2000,
    add: ({ other }, count) => each(count, i => other.put(i).export({ ttl: "1h" })),
  },
  // These two are not counted, because the search for garbage visits each large object that the process holds.
  "refs of large objects": {
    size: 50_000,
    add: ({ store }, count) => each(count, () => store.put(new Uint8Array(4096))),
  },
  views: {
    size: 5000,
    add: ({ store }, count) => each(count, i => store.peek(store.put(new Uint8Array(32_768), { name: `view ${i}` }))),
  },
  drafts: { size: 20_000, counted: 1000, add: ({ other }, count) => each(count, () => draftOf(other)) },
  "pending gets": {
    size: 20_000,
    counted: 1000,
    add: ({ store }, count) => each(count, i => store.get(`never ${i}`).catch(ignore)),
  },
  "pending gets of refs": {
    size: 20_000,
    counted: 1000,
    add: ({ store }, count) => each(count, () => draftOf(store)).map(one => [one, store.get(one.ref).catch(ignore)]),
  },
  "names in one wait": {
    size: 20_000,
    counted: 1000,
    add: ({ store }, count) => store.wait(each(count, i => `listed ${i}`)).catch(ignore),
  },
  followers: {
    size: 10_000,
    counted: 500,
    add: ({ store }, count) => each(count, i => store.follow(`followed ${i}`).next().catch(ignore)),
  },
  "current values": {
    size: 10_000,
    counted: 500,
    add: ({ store }, count) =>
      each(count, i => [store.put(i, { name: `current ${i}` }), store.current(`current ${i}`)]),
  },
  subscriptions: {
    size: 1000,
    add: ({ store }, count) =>
      each(count, () =>
        store
          .subscribe({ kinds: ["evict"] })
          .next()
          .catch(ignore),
      ),
  },
  "channel readers": {
    size: 10_000,
    counted: 1000,
    add: ({ store }, count) => each(count, i => small(store, `read ${i}`)[Symbol.asyncIterator]().next().catch(ignore)),
  },
  consumers: {
    size: 5000,
    counted: 200,
    add: ({ store }, count) => each(count, i => small(store, `consumed ${i}`).each(ignore)),
  },
  "blocked senders": {
    size: 5000,
    counted: 200,
    add: ({ store }, count) => each(count, i => small(store, `full ${i}`).sendMany(each(17, Number)).catch(ignore)),
  },
  "delayed messages": {
    size: 50_000,
    counted: 2000,
    add({ store }, count) {
      const channel = Channel.open<number>(store, "delayed", { capacity: 65_536 });
      return [channel.each(ignore), channel.sendMany(each(count, Number), { delay: "1h" })];
    },
  },
  "held locks": {
    size: 10_000,
    counted: 500,
    add: ({ store }, count) => each(count, i => Lock.tryAcquire(store, `held ${i}`)),
  },
  "lock waiters": {
    size: 5000,
    counted: 200,
    add: ({ store, other }, count) =>
      each(count, i => [Lock.tryAcquire(other, `awaited ${i}`), Lock.acquire(store, `awaited ${i}`).catch(ignore)]),
  },
  "waiters for one lock": {
    size: 10_000,
    counted: 500,
    add: ({ store }, count) => each(count, () => Lock.acquire(store, "popular").catch(ignore)),
  },
  counters: { size: 20_000, counted: 500, add: ({ store }, count) => each(count, i => new Counter(store, `${i}`)) },
  "limiter keys": {
    size: 50_000,
    counted: 2000,
    add({ store }, count) {
      const limiter = openLimiter(store);
      return each(count, i => limiter.take(`key ${i}`));
    },
  },
  "tagged cache entries": {
    size: 200_000,
    counted: 5000,
    add: ({ cache }, count) => each(count, i => cache.set(`entry ${i}`, i, { tags: [`tag ${i}`], ttl: "1h" })),
  },
  "cache loads": {
    size: 1000,
    counted: 100,
    add: ({ cache }, count) => each(count, i => cache.getOrSet(`loading ${i}`, never).catch(ignore)),
  },
  stores: {
    size: 200,
    counted: 20,
    add: ({ directory, store: { name } }, count) =>
      each(count, i => {
        const store = Store.open(`${name}-${i}`, { directory, capacity: "1MiB", lifetime: "last-close" });
        return store.get("never").catch(ignore);
      }),
  },
  "queued tasks": {
    size: 20_000,
    add(_, count) {
      const first = unending.submit();
      return each(count, () => identity.submit(first));
    },
  },
  actors: { size: 20, add: (_, count) => Promise.all(each(count, () => Echo.create())).then(use) },
} satisfies Record<string, Crowd>;

export type CrowdName = keyof typeof CROWDS;

export function openLimiter(store: Store): RateLimiter {
  return new RateLimiter(store, "limiter", { limit: 1e9, window: "1h" });
}

async function use(actors: readonly { echo(value: number): Promise<number> }[]): Promise<unknown> {
  await Promise.all(actors.map(({ echo }) => echo(0)));
  return actors;
}

/** Adds a crowd, and returns what must stay reachable. It does not await the crowd's own waits, which never end. */
export async function addCrowd(scene: Scene, name: CrowdName, count: number): Promise<unknown> {
  const members = [CROWDS[name].add(scene, count)];
  if (name === "actors") await members[0];
  return members;
}

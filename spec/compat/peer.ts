// One side of a shared store. As a program for Bun or Node.js, `peer.ts PACKAGE` runs the calls on its standard input with
// the code of that package.
import { writeSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { SharedMap } from "../../src/collections/index.ts";
import type { ObjectRef } from "../../src/index.ts";
import type { Permit } from "../../src/sync/index.ts";

type Lifetime = "explicit" | "last-close";
type Stock = SharedMap<[string, number], number>;

function entryOf(subpath: string): string {
  if (process.versions.bun !== undefined) return join("src", subpath, "index.ts");
  return join("types", "node", `${subpath === "." ? "index" : subpath}.js`);
}

/** Opens the store and cache `name` with the code of a package. Arguments and results are JSON. */
export async function openPeer(checkout: string, directory: string, name: string, lifetime: Lifetime = "last-close") {
  const load = (subpath: string): Promise<unknown> => import(join(checkout, entryOf(subpath)));
  const { Store } = (await load(".")) as typeof import("../../src/index.ts");
  const { Cache } = (await load("cache")) as typeof import("../../src/cache/index.ts");
  const { Channel } = (await load("channel")) as typeof import("../../src/channel/index.ts");
  const { Counter, Lock, RateLimiter } = (await load("sync")) as typeof import("../../src/sync/index.ts");
  const options = { directory, capacity: "4MiB", lifetime } as const;
  const store = Store.open(name, options);
  const cache = Cache.open<string>(name, options);
  const channel = Channel.open<number>(store, "jobs", { capacity: 4 });
  const counter = new Counter(store, "hits");
  const limiter = new RateLimiter(store, "api", { limit: 3, window: "1h", keys: 16 });
  let lock: Permit | undefined;
  return {
    put: async (key: string, fill: number) => store.put(new Float64Array(10_000).fill(fill), { name: key }).export(),
    log: async (count: number) =>
      Array.from({ length: count }, () => store.put(new Float64Array(12_000).fill(1)).toJSON()),
    fill: async (bytes: number) => store.peek(store.put(new Uint8Array(bytes)))!.length,
    sum: async (target: string) => (await store.get<Float64Array>(target)).reduce((a, b) => a + b),
    set: async (key: string, value: string, tags: string[]) => cache.set(key, value, { ttl: "1h", tags }),
    getOrSet: (key: string, value: string) => cache.getOrSet(key, () => value),
    deleteByTag: async (tag: string) => cache.deleteByTag(tag),
    sendAll: (values: number[]) => channel.sendMany(values).then(() => channel.end()),
    receiveAll: () => Array.fromAsync(channel),
    /** Sends a value, and fails it until it is a dead letter. */
    async fail(value: number) {
      await channel.send(value);
      for await (const job of channel.leased({ maxAttempts: 1, deadLetter: "failed" })) return job.retry();
    },
    async receiveDeadLetter() {
      using failed = Channel.open(store, "failed");
      for await (const value of failed) return value;
    },
    deadLetters: async () =>
      (await Channel.open(store, "failed").peek()).map(({ value, failure }) => [value, failure?.source]),
    add: async (delta: number) => Number(counter.add(delta)),
    take: async (uses: number) => limiter.take("key", uses).ok,
    /** Takes one of two uses for each of these users, with the default `keys`. Returns how many were admitted. */
    async admit(from: number, to: number) {
      const users = new RateLimiter(store, "users", { limit: 2, window: "1h" });
      return Array.from({ length: to - from }, (_, i) => users.take(`user ${from + i}`)).filter(({ ok }) => ok).length;
    },
    limiterStats: async () => {
      // Only the fields that every release has.
      const { bytes, crowded } = new RateLimiter(store, "users", { limit: 2, window: "1h" }).stats();
      return { bytes, crowded };
    },
    /** Creates a map that is large enough for its versions to share parts. */
    async createStock(length: number) {
      const { SharedMap } = (await load("collections")) as typeof import("../../src/collections/index.ts");
      const entries = Array.from({ length }, (_, i): [[string, number], number] => [["initial", i], i]);
      store.put(SharedMap.from(entries, { sorted: true }), { name: "stock", pin: "name" });
    },
    /** Moves initial entries to `owner`, each in an update of its own. */
    async moveStock(owner: string, from: number, to: number) {
      for (let i = from; i < to; i++)
        await store.updateAsync<Stock>("stock", old => old!.with([[[owner, i], i]]).without([["initial", i]]));
    },
    /** Marks pages of 6 KB in one update each, and returns all marks. Releases differ in how many fit into a tail. */
    async markPages(from: number, to: number) {
      const { SharedMap } = (await load("collections")) as typeof import("../../src/collections/index.ts");
      const blank = SharedMap.from(Array.from({ length: 100 }, (_, i) => [i, " ".repeat(6000)] as const));
      for (let i = from; i < to; i++)
        store.update<typeof blank>("pages", (old = blank) => old.with([[i, "x".padEnd(6000)]]), { pin: "name" });
      return Array.from(store.peek<typeof blank>("pages")!.values(), page => page.trim()).join("");
    },
    stockOf: async (owner: string) => Array.from(store.peek<Stock>("stock")!.withPrefix([owner]), ([, value]) => value),
    requeue: () => Channel.open(store, "failed").requeue(),
    async putDeadRef() {
      const ref = store.put("freed");
      store.put({ ref }, { name: "dead", pin: "name" });
      store.free(ref);
    },
    readDeadRef: () => store.get(store.getSync<{ ref: ObjectRef }>("dead").ref).catch(error => error.code),
    async save(file: string) {
      const { save } = (await load("snapshot")) as typeof import("../../src/snapshot/index.ts");
      await save(store, file);
    },
    async loadOnce(file: string) {
      const snapshot = (await load("snapshot")) as typeof import("../../src/snapshot/index.ts");
      return (await snapshot.load(store, file, { once: true })).loaded;
    },
    /** Sends to each channel `user N` and puts each name `reply N`, in turn with the other side's answers. */
    async serveUsers(count: number) {
      for (let i = 0; i < count; i++) {
        using user = Channel.open<number>(store, `user ${i}`, { capacity: 1 });
        await user.send(i);
        store.put(await store.get(`request ${i}`), { name: `reply ${i}`, pin: "name" });
      }
    },
    /** The other side of `serveUsers`. It waits for everything at once, and returns the replies. */
    beUsers(count: number) {
      const be = async (_: unknown, i: number) => {
        const reply = store.get<number>(`reply ${i}`);
        using user = Channel.open<number>(store, `user ${i}`, { capacity: 1 });
        for await (const value of user) {
          store.put(value, { name: `request ${i}`, pin: "name" });
          break;
        }
        return await reply;
      };
      return Promise.all(Array.from({ length: count }, be));
    },
    async tryLock() {
      lock = Lock.tryAcquire(store, "lock");
      return lock !== undefined;
    },
    unlock: async () => lock?.release(),
    async close() {
      store.check();
      cache.close();
      store.close();
    },
  };
}

export type Peer = Awaited<ReturnType<typeof openPeer>>;

if (import.meta.main) {
  let peer: Peer | undefined;
  for await (const line of createInterface({ input: process.stdin })) {
    const [method, ...args] = JSON.parse(line) as [keyof Peer | "open", string, string, Lifetime];
    if (method === "open") peer = await openPeer(process.argv[2]!, ...args);
    const result = method === "open" ? undefined : await (peer![method] as (...args: unknown[]) => unknown)(...args);
    writeSync(1, `${JSON.stringify({ result })}\n`);
  }
}

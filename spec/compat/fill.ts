// Run by make.ts: `bun fill.ts COMMIT CHECKOUT DIRECTORY NAME`. Fills one of the recorded stores with the code of a release, and prints the
// facts that the specs need.
import { join } from "node:path";
import { CACHE, contents, LONG_KEY, queuedMessages } from "./contents.ts";
import { type Facts, releaseOf } from "./releases.ts";

const [commit, checkout, directory, name] = process.argv.slice(2) as [string, string, string, string];
const load = (subpath: string): Promise<unknown> => import(join(checkout, "src", subpath, "index.ts"));
const { Store } = (await load(".")) as typeof import("../../src/index.ts");
type Store = ReturnType<typeof Store.open>;

const small = { capacity: "1MiB", maxObjects: 64, directory } as const;
const fillers: Record<string, () => void | Promise<void>> = {
  closed: fillClosed,
  killed: fillKilled,
  structures: fillStructures,
  "cache/pages": fillCache,
};
await fillers[name]!();

function fillClosed(): void {
  using store = Store.open(name, { ...small, spill: { folders: releaseOf(commit).spill, fileBytes: "1MiB" } });
  const refs: Record<string, string> = {};
  for (const [key, value] of Object.entries(contents())) refs[key] = store.put(value, { name: key }).export();
  printFacts(store, refs);
}

async function fillKilled(): Promise<void> {
  // The first release ignores the option, and always has this policy.
  const store = Store.open(name, { ...small, eviction: "lru" });
  printFacts(store, putKilledObjects(store));
  // Refs are dropped first, because the order of use counts only for objects that nobody refers to.
  for (let i = 0; i < 10 && store.stats().evictable < CACHE.length; i++) {
    Bun.gc(true);
    await Bun.sleep(10);
    store.put(i);
  }
  for (const key of CACHE) store.refresh(key);
  store.put("held by the dead");
  store.allocate(Uint8Array, 50_000, { name: "unfinished" });
  process.kill(process.pid, "SIGKILL");
}

function putKilledObjects(store: Store): Record<string, string> {
  for (let i = 0; i < CACHE.length; i++) store.put(new Uint8Array(20_000).fill(i), { name: `cache/${i}` });
  const inner = store.put("inner");
  return {
    outer: store.put({ inner, again: [inner] }, { name: "outer" }).export(),
    inner: String(inner),
    twice: store.put("twice", { name: "twice", pin: true }).export(),
  };
}

/** Its process is killed while it holds a lock, a permit and a leased message. */
async function fillStructures(): Promise<void> {
  const { Channel } = (await load("channel")) as typeof import("../../src/channel/index.ts");
  const { Counter, Lock, Semaphore } = (await load("sync")) as typeof import("../../src/sync/index.ts");
  const { Tensor } = (await load("tensor")) as typeof import("../../src/tensor/index.ts");
  const { useArrow } = (await load("arrow")) as typeof import("../../src/arrow/index.ts");
  const arrow = (await import(Bun.resolveSync("@uwdata/flechette", checkout))) as typeof import("@uwdata/flechette");
  useArrow(arrow);
  const store = Store.open(name, { ...small, checksum: true });

  const tensor = store.put(new Tensor(Int16Array.of(1, 2, 3, 4, 5, 6), [2, 3]).transpose(), {
    name: "tensor",
    pin: true,
  });
  store.pin(tensor);
  store.put(arrow.tableFromArrays({ id: [1, 2], city: ["Oslo", null] }), { name: "table", pin: "name" });
  store.put({ tensor, large: store.put(new Uint8Array(40_000).fill(7)) }, { name: "outer", pin: true });

  new Counter(store, "hits").add(2n ** 40n + 1n);
  new Counter(store, "debt").add(-5);

  const jobs = Channel.open(store, "jobs", { capacity: 8, overflow: "error" });
  await jobs.sendMany(queuedMessages());
  await jobs.send(store.put("kept by its message"));
  const recent = Channel.open(store, "recent", { capacity: 2, overflow: "drop-oldest" });
  for (const message of [1, 2, 3]) await recent.send(message);
  await recent.end();
  Channel.open(store, "frames", { capacity: 4, mode: "fanout" });

  const held = [
    await jobs.leased().next(),
    Lock.tryAcquire(store, "migrate"),
    new Semaphore(store, "pool", { permits: 1 }).tryAcquire(),
  ];
  if (held.every(Boolean)) process.kill(process.pid, "SIGKILL");
}

async function fillCache(): Promise<void> {
  const { Cache } = (await load("cache")) as typeof import("../../src/cache/index.ts");
  using store = Store.open(name, small);
  // Entries record the time since boot, and those from the future are discarded. With times near 0 they are valid on every machine.
  Object.getPrototypeOf(store.internals.cachedObjects()).clock = () => performance.now();
  using cache = Cache.open("pages", { directory });
  cache.set("forever", { html: "<p>" });
  cache.set("fresh", "fresh", { ttl: "3650d", tags: ["a", "b"] });
  cache.set("other tag", "other tag", { tags: ["c"] });
  cache.set("stale", "stale", { ttl: 1, grace: "3650d" });
  cache.set("expired", "expired", { ttl: 1 });
  cache.set("untagged", "untagged", { tags: ["deleted"] });
  cache.deleteByTag("deleted");
  cache.set(LONG_KEY, "long");
  cache.namespace("users").set("1", "Ada", { tags: ["a"] });
  cache.namespace("cleared").set("1", "cleared");
  cache.namespace("cleared").clear();
  await cache.getOrSet("computed", () => new Float64Array(5000).fill(1));
  // The stack would record the paths of this machine.
  const error = Object.assign(new RangeError("recorded"), { stack: "" });
  await cache.getOrSet("failed", () => Promise.reject(error), { errorTtl: "3650d" }).catch(() => {});
  cache.get("forever");
}

function printFacts(store: Store, refs: Record<string, string>): void {
  const freed = store.put("freed");
  process.stdout.write(JSON.stringify({ refs, freed: String(freed) } satisfies Facts));
  store.free(freed);
}

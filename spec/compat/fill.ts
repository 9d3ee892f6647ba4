// Run by make.ts: `bun fill.ts CHECKOUT DIRECTORY NAME`. Fills one of the recorded stores with the code of the last release, and prints the
// facts that the specs need.
import { uptime } from "node:os";
import { join } from "node:path";
import { BigNumber } from "bignumber.js";
import { formatOf } from "../../src/codec/wire/header.ts";
import {
  APP_LIMITER,
  articleEdits,
  articles,
  CACHE,
  collectionEntries,
  contents,
  LIMITER,
  LONG_KEY,
  queuedMessages,
  repetitiveValues,
  type SalesKey,
  STACK,
  salesChanges,
} from "./contents.ts";
import { type AppFacts, type Facts, LAST_RELEASE as release } from "./releases.ts";
import { Currency, format, Money, PaymentError } from "./shop/src/money.ts";

const [checkout, directory, name] = process.argv.slice(2) as [string, string, string];
const load = (subpath: string): Promise<unknown> => import(join(checkout, "src", subpath, "index.ts"));
const { Store } = (await load(".")) as typeof import("../../src/index.ts");
type Store = ReturnType<typeof Store.open>;

const small = { capacity: "1MiB", maxObjects: 64, directory } as const;
const fillers: Record<string, () => void | Promise<void>> = {
  closed: fillClosed,
  killed: fillKilled,
  structures: fillStructures,
  "cache/pages": fillCache,
  collections: fillCollections,
  deliveries: fillDeliveries,
  main: fillNode,
  layers: fillLayers,
  queues: fillQueues,
  limits: fillLimits,
  tail: fillTail,
  values: fillValues,
  classes: fillClasses,
  overflow: fillOverflow,
  overflowing: fillOverflowing,
  app: fillApp,
  loaded: fillLoaded,
};
await fillers[name]!();

function fillClosed(): void {
  using store = Store.open(name, { ...small, spill: { directories: release.spill, fileBytes: "1MiB" } });
  const refs: Record<string, string> = {};
  for (const [key, value] of Object.entries(contents()))
    refs[key] = store.put(value, { name: key, pin: false }).export();
  printFacts(store, refs);
}

async function fillKilled(): Promise<void> {
  const store = Store.open(name, { ...small, eviction: "lru" });
  printFacts(store, putKilledObjects(store));
  // Refs are dropped first, because the order of use counts only for objects that nobody refers to.
  for (let i = 0; i < 10 && store.stats().evictable < CACHE.length; i++) {
    Bun.gc(true);
    await Bun.sleep(10);
    store.put(i);
  }
  for (const key of CACHE) store.touch(key);
  store.put("held by the dead");
  store.allocate(Uint8Array, 50_000, { name: "unfinished" });
  process.kill(process.pid, "SIGKILL");
}

function putKilledObjects(store: Store): Record<string, string> {
  for (let i = 0; i < CACHE.length; i++) store.put(new Uint8Array(20_000).fill(i), { name: `cache/${i}`, pin: false });
  const inner = store.put("inner");
  return {
    outer: store.put({ inner, again: [inner] }, { name: "outer", pin: false }).export(),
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
  cache.set("expired by tag", "expired by tag", { grace: "3650d", tags: ["expired"] });
  cache.expireByTag("expired");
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

/** Its process is killed while it reads a collection. */
async function fillCollections(): Promise<void> {
  const { SharedList, SharedMap, SharedSet } = (await load(
    "collections",
  )) as typeof import("../../src/collections/index.ts");
  const store = Store.open(name, { ...small, checksum: true });
  const entries = collectionEntries();
  const keys = entries.map(([key]) => key);
  const values = {
    ...repetitiveValues(),
    map: SharedMap.from(entries),
    "sorted map": SharedMap.from(entries, { sorted: true }),
    set: SharedSet.from(keys),
    "sorted set": SharedSet.from(keys, { sorted: true }),
    list: SharedList.from(entries.map(([, value]) => value)),
    nested: SharedMap.from({ inner: SharedMap.from({ list: SharedList.from([store.put("kept by a list")]) }) }),
    empty: [SharedMap.from([]), SharedSet.from([]), SharedList.from([])],
  };
  const { encode } = (await load("codec")) as typeof import("../../src/codec/index.ts");
  for (const [key, value] of Object.entries(repetitiveValues())) {
    if (formatOf(encode(value)) !== 2) throw new Error(`${key} does not have format 2`);
  }
  for (const [key, value] of Object.entries(values)) store.put(value, { name: key, pin: "name" });
  if (store.lease("map").value) process.kill(process.pid, "SIGKILL");
}

/** Its process is killed during the last attempt at a message. */
async function fillDeliveries(): Promise<void> {
  const { Channel } = (await load("channel")) as typeof import("../../src/channel/index.ts");
  const store = Store.open(name, small);
  const open = (channel: string) => Channel.open<unknown>(store, channel, { capacity: 8 });
  const [failing, failed, delayed] = [open("failing"), open("failed"), open("delayed")];

  await failing.sendMany([{ to: "nobody" }, repetitiveValues().shapes, "fatal"]);
  const attempts = failing.leased({ maxAttempts: 1, deadLetter: "failed", leaseTimeout: "1h" });
  for (let i = 0; i < 2; i++) (await attempts.next()).value!.retry();
  const held = await attempts.next();

  // A channel's clock counts from boot. Delays of years are still pending on every machine.
  await delayed.send("retried");
  const retries = delayed.leased();
  (await retries.next()).value!.retry({ delay: "7300d" });
  await retries.return!();
  await delayed.send("late", { delay: "3650d" });
  await delayed.send("ready");
  await delayed.send("due", { delay: 200 });
  if (held.value?.value !== "fatal" || failed.length !== 2 || delayed.delayed !== 3)
    throw new Error("the channels are not as planned");
  process.kill(process.pid, "SIGKILL");
}

/** Submits tasks to the node that make.ts has started. They are sent as code, so that no file is needed to repeat them. */
async function fillNode(): Promise<void> {
  const { Pool, task } = (await load("tasks")) as typeof import("../../src/tasks/index.ts");
  // The real path would record a directory of this machine.
  const meta = { ...import.meta, path: "/app/tasks.ts" };
  const options = { code: true, idempotent: true, resources: { far: 1 } };
  // Results of this size stay on the node that computes them.
  const add = task(meta, "add", (bytes: Uint8Array, n: number) => new Uint8Array(100_000).fill(bytes[0]! + n), options);
  await using pool = await Pool.connect(name, { directory, code: true });
  const input = pool.store.put(Uint8Array.of(1));
  const first = add.submit(input, 10);
  pool.store.put([add.submit(first, 100)], { name: "results", pin: true });
  add.submit(input, 0);
  while (pool.progress().done < 3) await Bun.sleep(10);
}

/** Three versions of three collections. Its process is killed while it reads the last one. */
async function fillLayers(): Promise<void> {
  const { SharedMap, SharedSet } = (await load("collections")) as typeof import("../../src/collections/index.ts");
  const store = Store.open(name, { ...small, capacity: "2MiB", checksum: true });
  const [first, ...changes] = salesChanges();
  const keysOf = (entries: [SalesKey, unknown][]) => entries.map(([key]) => key);
  const initial = {
    map: SharedMap.from(first!.set),
    sorted: SharedMap.from(first!.set, { sorted: true }),
    set: SharedSet.from(keysOf(first!.set), { sorted: true }),
  };
  let ref = store.put(initial, { name: "sales/0", pin: "name" });
  for (const [i, { set, remove }] of changes.entries()) {
    const old = store.peek(ref)!;
    const next = {
      map: old.map.with(set).without(remove),
      sorted: old.sorted.with(set).without(remove),
      set: old.set.with(keysOf(set)).without(remove),
    };
    ref = store.put(next, { name: `sales/${i + 1}`, pin: "name" });
  }
  const notes = store.peek(ref)!.map.with([[["note", 1], store.put("kept by a layer")]]);
  store.put(notes, { name: "notes", pin: "name" });
  if (store.lease(ref).value) process.kill(process.pid, "SIGKILL");
}

/** Saves a snapshot beside the store while a job runs, and is then killed. */
async function fillQueues(): Promise<void> {
  const { Channel } = (await load("channel")) as typeof import("../../src/channel/index.ts");
  const { save } = (await load("snapshot")) as typeof import("../../src/snapshot/index.ts");
  const { Counter } = (await load("sync")) as typeof import("../../src/sync/index.ts");
  const store = Store.open(name, small);
  store.put({ vat: 0.19 }, { name: "settings", pin: "name" });
  new Counter(store, "hits").add(2n ** 60n + 1n);
  new Counter(store, "debt").add(-5);

  const jobs = Channel.open<unknown>(store, "jobs", { capacity: 16, overflow: "error" });
  const failed = Channel.open<unknown>(store, "failed", { capacity: 4 });
  const error = Object.assign(new TypeError("no address"), { stack: STACK });
  for (const [value, maxAttempts, options] of [
    [{ to: "nobody" }, 2, { error }],
    ["without an error", 1, {}],
  ] as const) {
    await jobs.send(value);
    const attempts = jobs.leased({ maxAttempts, deadLetter: "failed" });
    for (let i = 0; i < maxAttempts; i++) (await attempts.next()).value!.retry(options);
    await attempts.return!();
  }
  await jobs.sendMany([...queuedMessages(), store.put("kept by its message")]);
  // The time between a save and a load counts towards a delay.
  await jobs.send("late", { delay: "36500d" });
  const running = await jobs.leased().next();

  const recent = Channel.open(store, "recent", { capacity: 2, overflow: "drop-oldest" });
  for (const message of [1, 2, 3]) await recent.send(message);
  await recent.end();
  Channel.open(store, "frames", { capacity: 4, mode: "fanout" });

  await save(store, join(directory, "queues.save"));
  const failedAt = (await failed.peek()).map(({ failure }) => failure!.at!.getTime());
  await Bun.write(Bun.stdout, JSON.stringify({ failedAt }));
  if (running.value) process.kill(process.pid, "SIGKILL");
}

async function fillLimits(): Promise<void> {
  const { RateLimiter } = (await load("sync")) as typeof import("../../src/sync/index.ts");
  const { SharedClock } = (await import(
    join(checkout, "src/runtime/time/fake-time.ts")
  )) as typeof import("../../src/runtime/time/fake-time.ts");
  // Uses record the time since boot. The spec sets the same clock.
  SharedClock.prototype.fakeTime = () => LIMITER.time;
  using store = Store.open(name, { capacity: "8MiB", maxObjects: 1024, directory });
  const limiter = new RateLimiter(store, "users", LIMITER.options);
  const initial = limiter.stats().bytes;
  for (let i = 0; i < LIMITER.users; i++) limiter.take(`user ${i}`, LIMITER.usesOf(i));
  const { bytes, overflows } = limiter.stats();
  if (bytes === initial || overflows > 0) throw new Error("the limiter has not grown as planned");
  process.stdout.write(JSON.stringify({ initial, bytes }));
}

/** A map with slices, a layer, a tail and a dead ref. Saves a snapshot beside the store, and is then killed. */
async function fillTail(): Promise<void> {
  const { SharedMap } = (await load("collections")) as typeof import("../../src/collections/index.ts");
  const { save } = (await load("snapshot")) as typeof import("../../src/snapshot/index.ts");
  const internal = (await import(
    join(checkout, "src/collections/read/entries.ts")
  )) as typeof import("../../src/collections/read/entries.ts");
  const { byteLength } = SharedMap.from(articles());
  // The map lies in the middle of the store, so that no free range fits a copy of it, and the first update slices it.
  const store = Store.open(name, { ...small, capacity: Math.ceil(2.9 * byteLength), maxObjects: 256, checksum: true });
  const [gap, photo] = [store.put(new Uint8Array(Math.ceil(0.95 * byteLength))), store.put("photo")];
  const map = SharedMap.from<string, unknown>([["photo", photo], ...articles()]);
  store.put(map, { name: "articles", pin: "name" })[Symbol.dispose]();
  for (const ref of [gap, photo]) store.free(ref);
  for (const [key, text] of articleEdits())
    store.update<typeof map>("articles", old => (text === undefined ? old!.without([key]) : old!.with([[key, text]])));
  const note = store.put("kept by the tail");
  store.update<typeof map>("articles", old => old!.with([["note", note]]));
  await save(store, join(directory, "tail.save"));

  const { tables } = store.peek<typeof map>("articles")![internal.ENTRIES].stack;
  if (!tables[1]!.layout.slice || !tables.at(-2)!.isLayer || !tables.at(-1)!.isSmallLayer)
    throw new Error("the map lacks slices, a layer or a tail");
  process.kill(process.pid, "SIGKILL");
}

/** The kinds of value that 0.6 added to the format. Saves a snapshot beside the store, and is then killed. */
async function fillValues(): Promise<void> {
  const { save } = (await load("snapshot")) as typeof import("../../src/snapshot/index.ts");
  const [store, withCode] = [Store.open(name, small), Store.open(name, { ...small, code: true })];
  const form = new FormData();
  for (const tag of ["a", "b"]) form.append("tag", tag);
  const url = new URL("https://example.com/?page=1");
  const cart = {
    net: 10,
    get gross() {
      return 2 * this.net;
    },
  };
  class Price {
    static rate = 3;
    net = 5;
    gross(): number {
      return Price.rate * this.net;
    }
  }
  store.put({ form, url, query: url.searchParams }, { name: "data", pin: "name" });
  withCode.put(cart, { name: "cart", pin: "name" });
  withCode.put({ price: new Price(), isArray: Array.isArray }, { name: "code", pin: "name" });
  await save(store, join(directory, "values.save"));
  process.kill(process.pid, "SIGKILL");
}

/** Values with automatic names. Saves a snapshot beside the store, and is then killed. */
async function fillClasses(): Promise<void> {
  const { Channel } = (await load("channel")) as typeof import("../../src/channel/index.ts");
  const { SharedMap } = (await load("collections")) as typeof import("../../src/collections/index.ts");
  const { save } = (await load("snapshot")) as typeof import("../../src/snapshot/index.ts");
  const store = Store.open(name, small);
  const values = {
    instances: [new Money(7, new Currency("NOK")), new BigNumber("0.1")],
    constants: [Money.ZERO, Currency.USD],
    functions: [Money, Money.parse, format, Float32Array],
    error: Object.assign(new PaymentError(new Money(250)), { stack: STACK }),
    prices: SharedMap.from(Array.from({ length: 100 }, (_, i) => [i, new Money(i)] as const)),
  };
  for (const [key, value] of Object.entries(values)) store.put(value, { name: key, pin: "name" });
  await Channel.open(store, "payments", { capacity: 4 }).send(new Money(5, Currency.USD));
  await save(store, join(directory, "classes.save"));
  process.kill(process.pid, "SIGKILL");
}

/** Two of its three pinned results are larger than the store. Saves a snapshot beside the store. */
async function fillOverflow(): Promise<void> {
  process.env.TMPDIR = release.spill;
  const { save } = (await load("snapshot")) as typeof import("../../src/snapshot/index.ts");
  const { Pool, task } = (await load("tasks")) as typeof import("../../src/tasks/index.ts");
  const meta = { ...import.meta, path: "/app/tasks.ts" };
  const filled = task(meta, "filled", (mib: number) => new Uint8Array(mib * 2 ** 20 + 1).fill(mib), { code: true });
  await using pool = await Pool.open(name, { ...small, maxObjects: 2048, workers: 1, code: true });
  const results = [0, 1, 2].map(mib => filled.submit(mib));
  await pool.store.wait(results);
  pool.store.put(results, { name: "results", pin: "name" });
  if (pool.store.stats().spilled !== 2) throw new Error("the results have not overflowed");
  await save(pool.store, join(directory, "overflow.save"));
}

/** Saves a snapshot beside the store while an unpinned result is in an overflow file. */
async function fillOverflowing(): Promise<void> {
  process.env.TMPDIR = release.spill;
  const { save } = (await load("snapshot")) as typeof import("../../src/snapshot/index.ts");
  const { Pool, task } = (await load("tasks")) as typeof import("../../src/tasks/index.ts");
  const meta = { ...import.meta, path: "/app/tasks.ts" };
  const filled = task(meta, "filled", () => new Uint8Array(9 * 2 ** 20).fill(7), { code: true });
  await using pool = await Pool.open(name, { capacity: "8MiB", directory, workers: 1, code: true });
  const { store } = pool;
  store.put("value", { name: "kept", pin: "name" });
  using result = filled.submit();
  await store.wait([result]);
  // 0.7 copied whatever was in this memory into the header.
  store.free(store.put(new Uint8Array(30_000).fill(255)));
  await save(store, join(directory, "overflowing.save"));
}

/** An application that is killed while it has a store, a cache, a channel, a limiter and a lock in use. */
async function fillApp(): Promise<void> {
  const { Cache } = (await load("cache")) as typeof import("../../src/cache/index.ts");
  const { Channel } = (await load("channel")) as typeof import("../../src/channel/index.ts");
  const { Counter, Lock, RateLimiter } = (await load("sync")) as typeof import("../../src/sync/index.ts");
  const store = Store.open(name, { capacity: "4MiB", maxObjects: 512, directory });
  const ref = store.put(new Float64Array(10_000).fill(2), { name: "a", pin: false }).export();
  // Its own pin, the default of a name, must outlast the upgrade.
  store.put("kept by its name", { name: "named" });

  // See fillCache.
  Object.getPrototypeOf(store.internals.cachedObjects()).clock = () => performance.now();
  Cache.open(name, { capacity: "1MiB", directory }).set("a", "written", { ttl: "3650d", tags: ["a"] });
  const jobs = Channel.open(store, "jobs", { capacity: 4 });
  await jobs.sendMany([1, 2, 3]);
  await jobs.end();
  new Counter(store, "hits").add(2);
  const { ok } = new RateLimiter(store, "api", APP_LIMITER).take("key", 2);
  await Bun.write(Bun.stdout, JSON.stringify({ ref, uptimeMs: Math.ceil(1000 * uptime()) } satisfies AppFacts));
  if (ok && Lock.tryAcquire(store, "lock")) process.kill(process.pid, "SIGKILL");
}

/** Is killed after it has loaded its snapshot, as after a reboot. A store remembers the file by its absolute path. */
async function fillLoaded(): Promise<void> {
  const snapshot = (await load("snapshot")) as typeof import("../../src/snapshot/index.ts");
  const { Counter } = (await load("sync")) as typeof import("../../src/sync/index.ts");
  const file = release.loadedFile;
  const before = Store.open(name, small);
  before.put("saved", { name: "settings", pin: "name" });
  new Counter(before, "hits").add(5);
  await snapshot.save(before, file);
  before.close();
  Store.destroy(name, { directory });

  const store = Store.open(name, small);
  const { loaded } = await snapshot.load(store, file, { once: true });
  store.put("changed", { name: "settings", pin: "name", replace: true });
  if (loaded) process.kill(process.pid, "SIGKILL");
}

function printFacts(store: Store, refs: Record<string, string>): void {
  const freed = store.put("freed");
  process.stdout.write(JSON.stringify({ refs, freed: String(freed) } satisfies Facts));
  store.free(freed);
}

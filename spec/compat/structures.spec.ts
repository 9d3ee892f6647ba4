import { describe, expect, spyOn, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import * as flechette from "@uwdata/flechette";
import { BigNumber } from "bignumber.js";
import { root } from "../../scripts/paths.ts";
import { useArrow } from "../../src/arrow/index.ts";
import { Cache } from "../../src/cache/index.ts";
import { Channel, ChannelEndedError, listChannels } from "../../src/channel/index.ts";
import { connect } from "../../src/cluster/index.ts";
import { lineageFileOf } from "../../src/cluster/lineage/file.ts";
import { type Key, SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { FreedError, ObjectRef, type Store } from "../../src/index.ts";
import { SharedClock } from "../../src/runtime/time/fake-time.ts";
import { load as loadSnapshot } from "../../src/snapshot/index.ts";
import { Counter, Lock, RateLimiter, Semaphore } from "../../src/sync/index.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { FAST_DEATH } from "../cluster/cluster.ts";
import { TestFolder } from "../server/serve.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../store/fresh.ts";
import { startDirectory, withoutDirectory } from "../support/directory.ts";
import { temporaryFolder } from "../support/program.ts";
import { timeoutsEnv } from "../support/timeouts.ts";
import {
  articleEdits,
  articles,
  collectionEntries,
  LIMITER,
  LONG_KEY,
  queuedMessages,
  repetitiveValues,
  type SalesChange,
  type SalesKey,
  STACK,
  salesChanges,
} from "./contents.ts";
import { clusterFlags, serve } from "./live.ts";
import { fixtureOf, LATER_RELEASES } from "./releases.ts";
import { Currency, format, Money, PaymentError } from "./shop/src/money.ts";

// The caches, channels, counters, limiters, tensors, tables, collections, saved stores and lineage that fill.ts and make.ts recorded.

cleanUpAfterEach();
useArrow(flechette);

type Product = { price: { net: number } };

function expectValues(store: Store): void {
  const tensor = store.peek<Tensor>("tensor")!;
  expect(tensor).toBeInstanceOf(Tensor);
  expect([tensor.dtype, tensor.shape, [...tensor.copy().data]]).toEqual(["int16", [3, 2], [1, 4, 2, 5, 3, 6]]);
  expect(store.peek<flechette.Table>("table")!.toArray()).toEqual([
    { id: 1, city: "Oslo" },
    { id: 2, city: null },
  ]);
  const outer = store.peek<{ tensor: ObjectRef; large: ObjectRef }>("outer")!;
  expect(outer.tensor.equals(store.find("tensor")!)).toBe(true);
  expect(store.peek(outer.large)).toEqual(new Uint8Array(40_000).fill(7));
  const pins = [...store.objects()].flatMap(({ name, pins, pinned }) => (name ? [[name, pinned.byName || pins]] : []));
  expect(Object.fromEntries(pins)).toEqual({ tensor: 2, table: true, outer: 1 });
}

function expectRepetitiveValues(store: Store): void {
  for (const [name, value] of Object.entries(repetitiveValues())) expect(store.peek(name)).toEqual(value);
  const shapes = store.peek<Record<string, { shared: object }>>("shapes")!;
  expect(shapes["key 0"]!.shared).toBe(shapes["key 299"]!.shared);
}

function expectCollections(store: Store): void {
  const entries = collectionEntries();
  const keys = entries.map(([key]) => key);
  const sortedKeys = [-3, 1.5, 2n ** 70n, ...keys.filter(key => typeof key === "string").sort()];
  for (const [prefix, order] of [
    ["", keys],
    ["sorted ", sortedKeys],
  ] as const) {
    const [map, set] = [
      store.peek<SharedMap<Key, unknown>>(`${prefix}map`)!,
      store.peek<SharedSet<Key>>(`${prefix}set`)!,
    ];
    expect([map instanceof SharedMap, set instanceof SharedSet]).toEqual([true, true]);
    expect([[...map.keys()], [...set]]).toEqual([order, order]);
    // Lookups use the stored index, so they fail if the hash function changes.
    expect(keys.map(key => [key, map.get(key)])).toEqual(entries);
    expect(keys.filter(key => !map.has(key) || !set.has(key))).toEqual([]);
    expect([map.has("sku-200"), set.has(2)]).toEqual([false, false]);
  }
  const sorted = store.peek<SharedMap<Key, Product>>("sorted map")!;
  expect([sorted.getIn("sku-17", "price", "net"), sorted.floor(1)?.[0]]).toEqual([17, -3]);
  expect([...store.peek<SharedSet<Key>>("sorted set")!.withPrefix("sku-99")]).toEqual(["sku-99"]);

  const list = store.peek<SharedList<Product>>("list")!;
  expect(list).toBeInstanceOf(SharedList);
  expect<unknown>([...list]).toEqual(entries.map(([, value]) => value));
  expect([...list.column("price", "net").take(3)]).toEqual([0, 7, 14]);
  const nested = store.peek<SharedMap<string, SharedMap<string, SharedList<ObjectRef>>>>("nested")!;
  expect(store.peek(nested.get("inner")!.get("list")!.at(0)!)).toBe("kept by a list");
  expect(store.peek<Iterable<unknown>[]>("empty")!.map(collection => [...collection])).toEqual([[], [], []]);
}

interface Sales {
  readonly map: SharedMap<SalesKey, unknown>;
  readonly sorted: SharedMap<SalesKey, unknown>;
  readonly set: SharedSet<SalesKey>;
}

function compareSalesKeys(a: SalesKey, b: SalesKey): number {
  if (typeof a === "string" || typeof b === "string") return typeof a === "string" ? -1 : 1;
  const at = a.findIndex((element, i) => i < b.length && element !== b[i]);
  return at < 0 ? a.length - b.length : a[at]! < b[at]! ? -1 : 1;
}

/** Compares the collections with an ordinary Map that has had the same changes. */
function expectSales({ map, sorted, set }: Sales, changes: SalesChange[]): void {
  const model = new Map<string, [SalesKey, unknown]>();
  const textOf = (key: SalesKey) => `${typeof key} ${key}`;
  for (const change of changes) {
    for (const entry of change.set) model.set(textOf(entry[0]), entry);
    for (const key of change.remove) model.delete(textOf(key));
  }
  const entries = [...model.values()];
  const inOrder = entries.toSorted(([a], [b]) => compareSalesKeys(a, b));
  expect([[...map], [...sorted], [...set]]).toEqual([entries, inOrder, inOrder.map(([key]) => key)]);
  // Lookups use the stored index, so they fail if the hash of array keys changes.
  for (const each of [map, sorted]) expect(entries.map(([key]) => [key, each.get(key)])).toEqual(entries);
  const removed = changes.flatMap(({ remove }) => remove).filter(key => !model.has(textOf(key)));
  expect(removed.filter(key => map.has(key) || sorted.has(key) || set.has(key))).toEqual([]);
  const german = inOrder.filter(([key]) => typeof key !== "string" && key[0] === "DE");
  expect([[...sorted.withPrefix(["DE"])], set.countWithPrefix(["DE"])]).toEqual([german, german.length]);
  expect([Object.isFrozen(map.get(["FR", 7])), map.getIn(["FR", 7], "price", "net")]).toEqual([false, 1]);
}

describe.each(LATER_RELEASES.map(release => [release.name, release] as const))("data of %s", (_, release) => {
  const restore = (name: string) => {
    release.restoreStore(directory, name);
    return freshStore({ capacity: undefined }, name);
  };

  test("tensors, tables and their checksums are intact", () => {
    const store = restore("structures");
    expectValues(store);
    store.check({ payloads: true });
    expect(store.internals.maintenance.checkPayloads(false).verified).toBeGreaterThanOrEqual(4);
  });

  test("a channel delivers its queued messages in order, starting with the one that the dead process had leased", async () => {
    const store = restore("structures");
    using jobs = Channel.open(store, "jobs");
    expect(jobs.options).toEqual({ capacity: 8, mode: "queue", overflow: "error" });
    await jobs.send("new");
    await jobs.end();
    const [values, attempts]: [unknown[], number[]] = [[], []];
    for await (const job of jobs.leased()) {
      values.push(values.length === queuedMessages().length ? store.peek(job.value as ObjectRef) : job.value);
      attempts.push(job.attempts);
      job.done();
    }
    expect(values).toEqual([...queuedMessages(), "kept by its message", "new"]);
    expect(attempts).toEqual([2, 1, 1, 1, 1, 1, 1]);
    store.check();
  });

  test("channels keep their modes, counts and ended state", async () => {
    const store = restore("structures");
    using recent = Channel.open(store, "recent");
    using frames = Channel.open(store, "frames");
    expect([recent.options.overflow, recent.dropped, frames.options.mode]).toEqual(["drop-oldest", 1, "fanout"]);
    expect(() => recent.trySend(4)).toThrow(ChannelEndedError);
    expect(await Array.fromAsync(recent)).toEqual([2, 3]);
  });

  test("counters keep their values, and the locks of the dead process are free", () => {
    const store = restore("structures");
    expect([new Counter(store, "hits").add(), new Counter(store, "debt").value]).toEqual([2n ** 40n + 2n, -5n]);
    const kinds = [...store.objects()].map(({ structure }) => structure?.kind);
    expect(kinds).toEqual(expect.arrayContaining(["lock", "semaphore"]));
    using lock = Lock.tryAcquire(store, "migrate");
    using permit = new Semaphore(store, "pool", { permits: 1 }).tryAcquire();
    expect([lock?.held, permit?.held]).toEqual([true, true]);
  });

  test("a cache keeps its entries, lifetimes, deletions, errors and statistics", async () => {
    const store = restore("cache/pages");
    using cache = Cache.open("pages", { directory });
    expect(cache.stats().total).toMatchObject({ hits: 1, misses: 2, runs: 2 });
    expect([...cache.keys()].sort()).toEqual(["computed", "forever", "fresh", LONG_KEY, "other tag"]);
    expect(cache.entry("forever")).toEqual({ value: { html: "<p>" }, isStale: false, remainingTtl: Infinity });
    // The entries were written at the start of the clock, which counts from boot.
    const days = (cache.remainingTtl("fresh")! + store.internals.cachedObjects().clock()) / 86_400_000;
    expect(Math.round(days)).toBe(3650);
    expect(cache.entry("stale")).toMatchObject({ value: "stale", isStale: true });
    expect([cache.entry("expired"), cache.entry("untagged")]).toEqual([undefined, undefined]);
    expect([cache.get(LONG_KEY), cache.get("computed")]).toEqual(["long", new Float64Array(5000).fill(1)]);
    expect([cache.namespace("users").get("1"), cache.namespace("cleared").get("1")]).toEqual(["Ada", undefined]);
    await expect(cache.getOrSet("failed", () => "computed again")).rejects.toThrow("recorded");
    store.check();
  });

  test("the tags and namespaces of cache entries still delete them", () => {
    restore("cache/pages");
    using cache = Cache.open("pages", { directory });
    const users = cache.namespace("users");
    const present = () => [cache.has("fresh"), users.has("1"), cache.has("other tag"), cache.has("forever")];
    cache.deleteByTag("b");
    expect(present()).toEqual([false, true, true, true]);
    users.deleteByTag("a");
    expect(present()).toEqual([false, false, true, true]);
    cache.clear();
    expect(present()).toEqual([false, false, false, false]);
  });

  const load = (name: string) => {
    const command = [process.execPath, join(root, "src", "cli", "main.ts"), "load", "-", "--directory", directory];
    const { exitCode, stderr } = Bun.spawnSync(command, { stdin: release.read(`${fixtureOf(name)}.save`) });
    expect([exitCode, stderr.toString()]).toEqual([0, ""]);
    return freshStore({ capacity: undefined, mustExist: true }, name);
  };

  test("plasmid load reads a saved store", () => {
    const store = load("structures");
    expect(store.stats().capacity).toBe(1 << 20);
    expectValues(store);
  });

  test("a saved store has all its objects, with their pins, and an unnamed one goes with its container", () => {
    const store = load("structures");
    const rowOf = (wanted: string) => store.objects().find(({ name }) => name === wanted)!;
    const pins = ["tensor", "table", "outer"].map(rowOf).map(({ pins, pinned }) => [pins, pinned.byName]);
    expect(pins).toEqual([
      [2, false],
      [1, true],
      [1, false],
    ]);
    const large = () => [...store.objects()].filter(({ name, bytes }) => !name && bytes >= 40_000 && bytes < 41_000);
    expect(large()).toMatchObject([{ pins: 0, contained: 1 }]);
    store.free("outer");
    expect(large()).toEqual([]);
  });

  if (!release.isAtLeast("0.3")) return;

  test("a cache keeps its expired tags", () => {
    restore("cache/pages");
    using cache = Cache.open("pages", { directory });
    expect(cache.entry("expired by tag")).toMatchObject({ value: "expired by tag", isStale: true });
  });

  test("a saved cache keeps its entries, deletions and tags", () => {
    load("cache/pages");
    using cache = Cache.open("pages", { directory });
    expect(["forever", "other tag", "untagged", "expired by tag"].map(key => cache.has(key))).toEqual([
      true,
      true,
      false,
      false,
    ]);
    cache.deleteByTag("c");
    expect([cache.get("forever"), cache.get("other tag")]).toEqual([{ html: "<p>" }, undefined]);
  });

  test.each([
    ["a store whose process was killed", restore],
    ["a saved store", load],
  ])("messages of format 2 and collections are intact in %s", (_, open) => {
    const store = open("collections");
    expectRepetitiveValues(store);
    expectCollections(store);
    // A saved file has its own checksums, and does not record the option.
    store.check({ payloads: open === restore });
    expect(store.stats()).toMatchObject({ clients: 1, quarantinedTotal: 0 });
  });

  test("delayed messages stay hidden until they are due", async () => {
    const store = restore("deliveries");
    using delayed = Channel.open(store, "delayed");
    const messages = delayed.leased();
    for (const expected of ["ready", "due"]) {
      const job = (await messages.next()).value!;
      expect([job.value, job.attempts, job.done()]).toEqual([expected, 1, true]);
    }
    await delayed.send("new", { delay: 1 });
    const job = (await messages.next()).value!;
    expect([job.value, job.done()]).toEqual(["new", true]);
    await messages.return!();
    expect([delayed.length, delayed.delayed]).toEqual([2, 2]);
    store.check();
  });

  test("dead letters are kept, and a message whose last attempt was running in the dead process becomes one too", async () => {
    const store = restore("deliveries");
    using failing = Channel.open(store, "failing");
    using failed = Channel.open(store, "failed");
    expect(failed.length).toBe(2);
    await failing.end();
    const delivered: unknown[] = [];
    await failing.each(value => void delivered.push(value), { maxAttempts: 1, deadLetter: "failed" });
    await failed.end();
    expect(delivered).toEqual([]);
    expect(await Array.fromAsync(failed)).toEqual([{ to: "nobody" }, repetitiveValues().shapes, "fatal"]);
    store.check();
  });

  const withDirectory = test.skipIf(withoutDirectory);
  withDirectory(
    "a node recomputes lost results from the lineage file of its killed server",
    async () => {
      await using redis = await startDirectory();
      using stores = new TestFolder();
      release.restoreStore(stores.path, "main");
      writeFileSync(lineageFileOf("main", stores.path), release.read("main.lineage"), { mode: 0o600 });
      const flags = [...clusterFlags(redis, stores.path), "--workers", "1", "--allow-code", "--resources", "far=1"];
      await using server = await serve(root, stores.path, flags, timeoutsEnv(FAST_DEATH));
      const metric = async (name: string) =>
        new RegExp(`^plasmid_cluster_${name} (.*)$`, "m").exec(await (await server.fetch("/metrics")).text())?.[1];
      expect(await metric("lineage_tasks")).toBe("2");
      using node = await connect("main", { directory: stores.path });
      const [result] = node.store.peek<ObjectRef[]>("results")!;
      expect(await node.get(result!)).toEqual(new Uint8Array(100_000).fill(111));
      expect(await metric("recomputed_tasks_total")).toBe("2");
    },
    60_000,
  );

  if (!release.isAtLeast("0.4")) return;

  const loadWithLibrary = async (name: string) => {
    using folder = temporaryFolder("snapshot");
    const file = join(folder.path, `${name}.save`);
    writeFileSync(file, release.read(`${name}.save`));
    const store = freshStore({ capacity: "8MiB" });
    await loadSnapshot(store, file, { once: true });
    // Nothing is counted or queued twice.
    await loadSnapshot(store, file);
    return store;
  };
  const sources = [
    ["a store whose process was killed", async (name: string) => restore(name)],
    ["a snapshot", loadWithLibrary],
  ] as const;

  test.each(sources)(
    "layered collections with array keys share their parts, and can be changed, in %s",
    async (_, open) => {
      const store = await open("layers");
      const changes = salesChanges();
      for (const i of changes.keys()) expectSales(store.peek<Sales>(`sales/${i}`)!, changes.slice(0, i + 1));
      expect(store.peek(store.peek<SharedMap<SalesKey, ObjectRef>>("notes")!.get(["note", 1])!)).toBe(
        "kept by a layer",
      );
      // The plain collections of the first version, and one base of each collection for all the others.
      const countLarge = () => [...store.objects()].filter(({ bytes }) => bytes > 16_384).length;
      expect(countLarge()).toBe(4);

      const change: SalesChange = {
        set: [[["DE", 6], "again"]],
        remove: [
          ["DEU", 5],
          ["FR", 1999],
        ],
      };
      const changed = store.update<Sales>("sales/2", old => ({
        map: old!.map.with(change.set).without(change.remove),
        sorted: old!.sorted.with(change.set).without(change.remove),
        set: old!.set.with([["DE", 6]]).without(change.remove),
      }));
      expectSales(changed, [...changes, change]);
      expect(countLarge()).toBe(4);
      store.check();
    },
  );

  test.each(sources)("channels, dead letters and counters are intact in %s", async (_, open) => {
    const store = await open("queues");
    expect(store.peek("settings")).toEqual({ vat: 0.19 });
    expect([new Counter(store, "hits").value, new Counter(store, "debt").value]).toEqual([2n ** 60n + 1n, -5n]);
    expect(Object.fromEntries(listChannels(store).map(info => [info.name, info]))).toMatchObject({
      jobs: { capacity: 16, mode: "queue", overflow: "error", ended: false, delayed: 1 },
      failed: { capacity: 4, ready: 2 },
      recent: { capacity: 2, overflow: "drop-oldest", ended: true, ready: 2, dropped: 1 },
      frames: { capacity: 4, mode: "fanout" },
    });
    using recent = Channel.open(store, "recent");
    expect(await Array.fromAsync(recent)).toEqual([2, 3]);

    using failed = Channel.open(store, "failed");
    const [first, second] = release.readJson<{ failedAt: number[] }>("queues").failedAt.map(ms => new Date(ms));
    expect((await failed.peek()).map(({ value, failure }) => [value, failure])).toMatchObject([
      [{ to: "nobody" }, { source: "jobs", attempts: 2, error: "TypeError: no address", stack: STACK, at: first }],
      ["without an error", { source: "jobs", attempts: 1, error: undefined, stack: undefined, at: second }],
    ]);

    using jobs = Channel.open(store, "jobs");
    const messages = jobs.leased();
    const receive = async (count: number) => {
      const received: [unknown, number][] = [];
      while (received.length < count) {
        const job = (await messages.next()).value!;
        received.push([job.value instanceof ObjectRef ? store.peek(job.value) : job.value, job.attempts]);
        job.done();
      }
      return received;
    };
    // The first was running.
    const queued = [...queuedMessages(), "kept by its message"];
    expect(await receive(queued.length)).toEqual(queued.map((value, i) => [value, i === 0 ? 2 : 1]));
    expect(await failed.requeue()).toMatchObject({ requeued: 2, left: 0 });
    expect(await receive(2)).toEqual([
      [{ to: "nobody" }, 1],
      ["without an error", 1],
    ]);
    await messages.return!();
    const [late, ...others] = await jobs.peek();
    expect([late!.value, late!.state, others]).toEqual(["late", "delayed", []]);
    expect(late!.delayMs! / 86_400_000).toBeWithin(18_000, 36_501);
    store.check();
  });

  test("a grown limiter keeps the count of each key, grows further, and shrinks when they expire", () => {
    const { options, time, users, usesOf } = LIMITER;
    // The real clock counts from boot.
    using clock = spyOn(SharedClock.prototype, "fakeTime").mockReturnValue(time + 60_000);
    const store = restore("limits");
    const limiter = new RateLimiter(store, "users", options);
    const { initial, bytes } = release.readJson<{ initial: number; bytes: number }>("limits");
    expect(bytes).toBeGreaterThan(initial);
    expect(limiter.stats()).toMatchObject({ bytes, overflows: 0 });
    const recorded = Array.from({ length: users }, (_, i) => i);
    const miscounted = () => recorded.filter(i => limiter.peek(`user ${i}`).remaining !== options.limit - usesOf(i));
    expect(miscounted()).toEqual([]);
    expect(limiter.take("user 2")).toMatchObject({ ok: false, retryAfterMs: options.window - 60_000 });

    expect(recorded.filter(i => !limiter.take(`new user ${i}`, options.limit).ok)).toEqual([]);
    expect(miscounted()).toEqual([]);
    expect(limiter.stats().bytes).toBeGreaterThan(bytes);

    clock.mockReturnValue(time + 60_000 + options.window);
    expect(limiter.peek("user 2").remaining).toBe(options.limit);
    expect(limiter.stats().bytes).toBeLessThan(bytes);
    store.check();
  });

  if (!release.isAtLeast("0.5")) return;

  test.each(sources)("a map with slices, a tail and a dead ref can be read and changed in %s", async (_, open) => {
    const store = await open("tail");
    const model = new Map<string, unknown>(articles());
    for (const [key, text] of articleEdits()) text === undefined ? model.delete(key) : model.set(key, text);
    const expectModel = () => {
      const map = store.peek<SharedMap<string, unknown>>("articles")!;
      expect([...map].filter(([, value]) => !(value instanceof ObjectRef))).toEqual([...model]);
      const keys = [...articles(), ...articleEdits()].map(([key]) => key);
      expect(keys.filter(key => map.get(key) !== model.get(key))).toEqual([]);
      expect(store.peek(map.get("note") as ObjectRef)).toBe("kept by the tail");
      expect(() => store.getSync(map.get("photo") as ObjectRef)).toThrow(FreedError);
    };
    expectModel();

    // These updates continue the recorded tail until it becomes a layer.
    for (const [key] of articleEdits().reverse()) {
      store.update<SharedMap<string, unknown>>("articles", old => old!.with([[key, "again"]]));
      model.set(key, "again");
    }
    expectModel();
    store.check();
  });

  if (!release.isAtLeast("0.6")) return;

  test.each(sources)("FormData, search parameters, getters and a class with data are read from %s", async (_, open) => {
    type Cart = { net: number; gross: number };
    const store = await open("values");
    const { form, url, query } = store.peek<{ form: FormData; url: URL; query: URLSearchParams }>("data")!;
    query.set("page", "2");
    expect([form.getAll("tag"), url.search]).toEqual([["a", "b"], "?page=2"]);
    expect(store.peek<Cart>("cart")).toEqual({ net: 10, gross: 20 });

    const withCode = sameStore(store, { code: true });
    expect(Object.assign(withCode.peek<Cart>("cart")!, { net: 20 }).gross).toBe(40);
    const { price, isArray } = withCode.peek<{ price: { gross(): number }; isArray: unknown }>("code")!;
    expect([price.gross(), isArray]).toEqual([15, Array.isArray]);
  });

  if (!release.isAtLeast("0.7")) return;

  test.each(sources)("values with automatic names get the reader's classes from %s", async (_, open) => {
    const store = await open("classes");
    expect(store.peek("instances")).toStrictEqual([new Money(7, new Currency("NOK")), new BigNumber("0.1")]);
    const [zero, usd] = store.peek<unknown[]>("constants")!;
    expect([zero === Money.ZERO, usd === Currency.USD]).toEqual([true, true]);
    expect(store.peek("functions")).toEqual([Money, Money.parse, format, Float32Array]);
    const error = store.peek<PaymentError>("error")!;
    expect(error).toBeInstanceOf(PaymentError);
    expect([error.message, error.stack, error.missing]).toStrictEqual(["declined", STACK, new Money(250)]);
    expect(store.peek<SharedMap<number, Money>>("prices")!.get(42)).toStrictEqual(new Money(42));
    using payments = Channel.open(store, "payments");
    await payments.end();
    expect(await Array.fromAsync(payments)).toStrictEqual([new Money(5, Currency.USD)]);
  });

  function expectOverflowedResults(store: Store): void {
    const results = store.peek<ObjectRef<Uint8Array>[]>("results")!.map(ref => store.getSync(ref));
    expect(results).toEqual([0, 1, 2].map(mib => new Uint8Array(mib * 2 ** 20 + 1).fill(mib)));
    store.check();
  }

  test("results that overflowed are read from their files", () => {
    expectOverflowedResults(freshStore({ capacity: undefined }, release.restoreWithSpill(directory, "overflow")));
  }, 60_000);

  test("results that overflowed are loaded from a snapshot", async () => {
    expectOverflowedResults(await loadWithLibrary("overflow"));
  });
});

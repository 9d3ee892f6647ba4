import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import * as flechette from "@uwdata/flechette";
import { root } from "../../scripts/paths.ts";
import { useArrow } from "../../src/arrow/index.ts";
import { Cache } from "../../src/cache/index.ts";
import { Channel, ChannelEndedError } from "../../src/channel/index.ts";
import type { ObjectRef, Store } from "../../src/index.ts";
import { Counter, Lock, Semaphore } from "../../src/sync/index.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { LONG_KEY, queuedMessages } from "./contents.ts";
import { LATER_RELEASES } from "./releases.ts";

// The caches, channels, counters, tensors, tables and saved stores that fill.ts and make.ts recorded.

cleanUpAfterEach();
useArrow(flechette);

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

describe.each(LATER_RELEASES.map(release => [release.commit, release] as const))("data of %s", (_, release) => {
  const restore = (name: string) => {
    release.restoreStore(directory, name);
    return freshStore({ capacity: undefined }, name);
  };

  test("tensors, tables and their checksums are intact", () => {
    const store = restore("structures");
    expectValues(store);
    store.check({ payloads: true });
    expect(store.internals.checkPayloads(false).verified).toBeGreaterThanOrEqual(4);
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

  test("plasmid load reads a saved store", () => {
    const command = [process.execPath, join(root, "src", "cli", "main.ts"), "load", "-", "--directory", directory];
    const { exitCode, stderr } = Bun.spawnSync(command, { stdin: release.read("structures.save") });
    expect([exitCode, stderr.toString()]).toEqual([0, ""]);
    const store = freshStore({ capacity: undefined, mustExist: true }, "structures");
    expect(store.stats().capacity).toBe(1 << 20);
    expectValues(store);
  });
});

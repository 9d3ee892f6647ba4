import { expect, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { encode } from "../../../src/codec/index.ts";
import { Store } from "../../../src/index.ts";
import { Counter, Lock, RateLimiter, Semaphore } from "../../../src/sync/index.ts";
import { TestFolder } from "../../server/serve.ts";
import { count, Reporter, report, useCache, useLimits } from "../handle-tasks.ts";
import { errorOf, onEachPool } from "../pool-kinds.ts";

onEachPool((pool, kind) => {
  test("a channel is an argument or part of a result, and stays the same channel", async () => {
    using progress = Channel.open<number>(pool().store, "progress", { capacity: 8 });
    const { before, progress: returned, after } = await pool().run(report, 1, progress);
    expect([before, after]).toEqual(["a".repeat(100), "z".repeat(100)]);
    expect([returned instanceof Channel, returned.options.capacity]).toEqual([true, 8]);
    await returned.send(2);
    returned.close();
    await pool().map(report, [3, 4], { args: [progress], chunk: 2 });
    await using reporters = await Reporter.createGroup({ size: 1, args: [progress] });
    await reporters.report(5);
    await progress.end();
    expect(await Array.fromAsync(progress)).toEqual([1, 2, 3, 4, 5]);
  }, 60_000);

  test("counters, semaphores, rate limiters and caches travel too, also those of other stores", async () => {
    using folder = new TestFolder();
    using store = Store.open("other", { directory: folder.path, capacity: "4MiB" });
    const counter = new Counter(store, "calls");
    await Promise.all([1, 2, 3].map(() => pool().run(count, counter)));
    expect(counter.value).toBe(3n);

    const slots = new Semaphore(pool().store, "slots", { permits: 1 });
    const limiter = new RateLimiter(store, "api", { limit: 5, window: "1h", keys: 10 });
    using _ = await slots.acquire();
    limiter.take("key");
    expect(await pool().run(useLimits, { slots, limiter })).toEqual([1, false, 3]);

    using cache = Cache.open<string>("answers", { directory: folder.path, capacity: "4MiB", ttl: "1h" });
    for (const part of [cache, cache.namespace("a").namespace("b"), cache]) {
      part.set("question", part === cache ? "root" : "nested");
      const returned = await pool().run(useCache, part);
      expect([part.get("answer"), returned.get("answer")]).toEqual(Array(2).fill(`${part.get("question")}!`));
      expect(part.remainingTtl("answer")).toBeLessThanOrEqual(3_600_000);
    }
  }, 60_000);

  if (kind !== "a pool") return;

  test("handles that nobody closes don't pile up", () => {
    using progress = Channel.open<number>(pool().store, "many", { overflow: "drop-oldest" });
    const ref = pool().store.put(progress);
    for (let i = 0; i < 10_000; i++) pool().store.getSync(ref).trySend(i);
    expect(progress.length + progress.dropped).toBe(10_000);
  }, 60_000);

  test("a handle that cannot work fails with the reason", async () => {
    using folder = new TestFolder();
    using store = Store.open("other", { directory: folder.path, capacity: "4MiB" });
    using channel = Channel.open<number>(pool().store, "gone");
    const counter = new Counter(store, "calls");
    for (const write of [() => encode(channel), () => store.put({ counter })])
      expect(write).toThrow("can only travel through a pool's store");
    using lock = await Lock.acquire(store, "lock");
    expect(() => pool().store.put(lock)).toThrow("belongs to the process that acquired it");

    const [ofChannel, ofCounter] = [pool().store.put(channel), pool().store.put(counter)];
    Channel.destroy(pool().store, "gone");
    expect((await errorOf(pool().run(report, 1, ofChannel))).message).toContain('"gone" was destroyed');
    Store.destroy("other", { directory: folder.path });
    using _ = Store.open("other", { directory: folder.path, capacity: "4MiB" });
    expect((await errorOf(pool().run(count, ofCounter))).message).toContain("its store no longer exists");
    channel.close();
    expect(() => pool().store.put(channel)).toThrow("was closed");
  });
});

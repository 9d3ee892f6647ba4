import { describe, expect, spyOn, test } from "bun:test";
import { statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { ObjectRef, Store } from "../../src/index.ts";
import { SharedClock } from "../../src/runtime/time/fake-time.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { Counter, Lock, RateLimiter } from "../../src/sync/index.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { keptIn, snapshotPath } from "../snapshot/support.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { putFiller } from "../support/filler.ts";
import { APP_LIMITER } from "./contents.ts";
import { type AppFacts, LATER_RELEASES } from "./releases.ts";

// An application of each release is killed, and this version continues its work.

cleanUpAfterEach();

const sum = (values: Float64Array) => values.reduce((a, b) => a + b);

describe.each(LATER_RELEASES.map(release => [release.name, release] as const))("after %s", (_, release) => {
  const { ref, logged = [], uptimeMs } = release.readJson<AppFacts>("app");
  const restore = (name: string) => {
    release.restoreStore(directory, name);
    return freshStore({ capacity: undefined }, name);
  };

  test("the objects, cache, channel, counter and lock of a killed process are usable", async () => {
    const store = restore("app");
    expect([sum(await store.get("a")), sum(await store.get(store.parse(ref)))]).toEqual([20_000, 20_000]);
    restore("cache/app");
    using cache = Cache.open("app", { directory });
    expect(await cache.getOrSet("a", () => "computed")).toBe("written");
    using jobs = Channel.open(store, "jobs");
    expect(await Array.fromAsync(jobs)).toEqual([1, 2, 3]);
    using lock = Lock.tryAcquire(store, "lock");
    expect([new Counter(store, "hits").add(3), lock?.held]).toEqual([5n, true]);
    store.check();
  });

  test("its limiter still counts its uses", () => {
    using _clock = spyOn(SharedClock.prototype, "fakeTime").mockReturnValue(uptimeMs + 60_000);
    const limiter = new RateLimiter(restore("app"), "api", APP_LIMITER);
    expect([limiter.take("key", 2).ok, limiter.take("key", 1).ok]).toEqual([false, true]);
  });

  if (release.isAtLeast("0.9")) {
    test("what it named stays in a full store", () => {
      const store = restore("app");
      for (let i = 0; i < 20; i++) putFiller(store, new Uint8Array(500_000));
      expect([store.peek("named"), sum(store.peek("a")!)]).toEqual(["kept by its name", 20_000]);
      store.check();
    });
  } else {
    test("the refs that it wrote as JSON are readable, and don't fill the store", async () => {
      const store = restore("app");
      expect(sum(await store.get(store.parse(logged[0]!)))).toBe(12_000);
      expect(store.peek(store.put(new Uint8Array(2_000_000)))!.length).toBe(2_000_000);
      store.check();
    });

    test("its objects keep their pins, and the unnamed ones leave the names intact when they go", () => {
      const store = restore("app");
      const pins = new Map([...store.objects()].map(({ ref, pins }) => [ref, pins]));
      expect([ref, ...logged].map(text => pins.get(String(ObjectRef.parse(text))))).toEqual(Array(31).fill(1));
      for (const [i, text] of logged.entries()) {
        expect(store.free(text)).toBe(true);
        store.put(i, { name: `new/${i}` })[Symbol.dispose]();
      }
      for (let i = 0; i < 20; i++) putFiller(store, new Uint8Array(500_000));
      expect(logged.map((_, i) => store.peek(`new/${i}`))).toEqual([...logged.keys()]);
      expect(sum(store.peek("a")!)).toBe(20_000);
      store.check();
    });
  }

  if (!release.isAtLeast("0.4")) return;

  test("the snapshot that it loaded is not loaded again, and is replaced if its marks prove that the load was complete", async () => {
    await using _file = await release.reserveLoadedFile();
    const file = release.loadedFile;
    writeFileSync(file, release.read("loaded.save"));
    const store = restore("loaded");
    expect((await load(store, file, { once: true })).loaded).toBe(false);
    expect([store.peek("settings"), new Counter(store, "hits").value]).toEqual(["changed", 5n]);
    await save(store, file);
    expect(keptIn(dirname(file))).toEqual(release.isAtLeast("0.6") ? [] : [Buffer.from(release.read("loaded.save"))]);
  }, 60_000);

  if (!release.isAtLeast("0.7")) return;

  test("a snapshot that it saved during an overflow loads, and is replaced without a copy", async () => {
    const saved = release.read("overflowing.save");
    // The header of 0.7 has unrelated memory in place of spill directories.
    expect(saved.length > 2 ** 16).toBe(release.name === "0.7");
    using path = snapshotPath();
    writeFileSync(path.file, saved);
    const store = freshStore({ capacity: "8MiB" }, "overflowing");
    await load(store, path.file, { once: true });
    for (let i = 0; i < 2; i++) await save(store, path.file);
    expect([store.getSync("kept"), store.stats().spillDirectories, keptIn(path.folder)]).toEqual(["value", 0, []]);
    expect(statSync(path.file).size).toBeLessThan(400);

    using boot = new TestFolder();
    writeFileSync(join(path.folder, "main.save"), saved);
    await using server = await ServeProcess.start(boot.path, ["--snapshot", path.folder]);
    await server.logged("snapshot loaded");
    using served = Store.open("main", { directory: boot.path, mustExist: true });
    server.child.kill("SIGTERM");
    expect([await server.child.exited, served.getSync("kept"), keptIn(path.folder)]).toEqual([0, "value", []]);
  }, 60_000);
});

import { describe, expect, jest, setSystemTime, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { KeyvPlasmid } from "../../../src/keyv/index.ts";
import { inNextTurn, startTimeout } from "../../../src/runtime/time/clock.ts";
import { Lock, RateLimiter, Semaphore } from "../../../src/sync/index.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { plasmidDriver } from "../../../src/unstorage/index.ts";
import { FAKE_TIMERS } from "../../support/fake-timers.ts";
import { runText } from "../../support/program.ts";
import * as tasks from "../../tasks/defined.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../fresh.ts";

cleanUpAfterEach();

const HOUR = 3_600_000;
const LATE = "ERR_PLASMID_TIMED_OUT";
const FULL = "ERR_PLASMID_STORE_FULL";
const BUSY = "ERR_PLASMID_CHANNEL_FULL";
const CANCELLED = "ERR_PLASMID_TASK_CANCELLED";
const SMALL = { capacity: "4MiB", lifetime: "last-close", directory } as const;

const turn = () => new Promise<void>(inNextTurn);
const pause = () => new Promise<void>(resolve => startTimeout(resolve, 10));
const never = () => new Promise<never>(() => {});
const codeOf = (error: { code: string }) => error.code;

for (const [kind, install] of Object.entries(FAKE_TIMERS)) {
  describe(`with ${kind}`, () => {
    test("each wait times out when the test has advanced the clock by its timeout", async () => {
      const store = freshStore({ capacity: "4MiB" });
      using cache = Cache.open(freshName(), SMALL);
      const channel = Channel.open<number>(store, "jobs", { capacity: 1 });
      await channel.send(1);
      const semaphore = new Semaphore(store, "gpu", { permits: 1 });
      using _lock = Lock.tryAcquire(store, "lock")!;
      using _permit = semaphore.tryAcquire()!;
      store.put(new Uint8Array(3 << 20), { pin: true });
      using timers = install();
      const options = { timeout: HOUR };
      const waits = [
        store.get("never", options),
        store.get(["never", "nor this"], options),
        store.wait(["never"], options).then(({ pending }) => pending),
        store.putAsync(new Uint8Array(3 << 20), options),
        store.allocateAsync(Uint8Array, 3 << 20, options),
        Lock.acquire(store, "lock", { timeout: HOUR / 2 }),
        Lock.acquire(store, "lock", options),
        semaphore.acquire(options),
        channel.send(2, options),
        cache.getOrSet("key", never, { hardTimeout: HOUR }),
      ].map(wait => wait.catch(codeOf));
      timers.advance(HOUR - 60_000);
      await turn();
      expect(waits.flatMap((wait, i) => (Bun.peek.status(wait) === "pending" ? [] : [i]))).toEqual([5]);
      timers.advance(60_000);
      expect(await Promise.all(waits)).toEqual([LATE, LATE, ["never"], FULL, FULL, LATE, LATE, LATE, BUSY, LATE]);
    });

    test("a caller gets the stale value after its timeout", async () => {
      using cache = Cache.open(freshName(), { ...SMALL, ttl: 1000, grace: Infinity });
      using timers = install();
      cache.set("key", "old");
      timers.advance(1000);
      const value = cache.getOrSet("key", never, { timeout: HOUR });
      timers.advance(HOUR);
      expect(await value).toBe("old");
    });

    test("internal timers do not fire when the test advances the clock", () => {
      using timers = install();
      const work = jest.fn();
      const timer = startTimeout(work, 60_000);
      timers.advance(HOUR);
      timer.cancel();
      expect(work).not.toHaveBeenCalled();
    });

    test("values, grace periods and errors expire exactly on time, each time timers are faked", async () => {
      using earlier = Cache.open(freshName(), SMALL);
      for (let i = 0; i < 3; i++) {
        using timers = install();
        timers.advance(i * HOUR);
        using later = Cache.open(freshName(), SMALL);
        for (const cache of [earlier, later]) {
          const fail = (message: string) =>
            cache.getOrSet("error", () => Promise.reject(message), { errorTtl: 1000 }).catch(error => error);
          cache.set("key", i, { ttl: 1000, grace: 500 });
          expect(await fail("first")).toBe("first");
          timers.advance(999);
          expect([cache.get("key"), cache.remainingTtl("key"), await fail("second")]).toEqual([i, 1, "first"]);
          timers.advance(1);
          expect([cache.get("key"), await fail("third")]).toEqual([undefined, "third"]);
          timers.advance(499);
          expect(cache.entry("key")?.isStale).toBe(true);
          timers.advance(1);
          expect(cache.entry("key")).toBeUndefined();
          timers.advance(500);
        }
      }
    });

    test("without errorTtl, a call at the same instant computes again", async () => {
      using cache = Cache.open(freshName(), SMALL);
      using _timers = install();
      await cache.getOrSet("key", () => Promise.reject(new Error("once"))).catch(codeOf);
      expect(await cache.getOrSet("key", () => 1)).toBe(1);
    });

    test("the clock of a cache never goes back, and other users of the cache share it", () => {
      using cache = Cache.open(freshName(), SMALL);
      cache.set("long", 1, { ttl: 10 * HOUR });
      const left = [cache.remainingTtl("long")!];
      for (let i = 0; i < 3; i++) {
        {
          using timers = install();
          left.push(cache.remainingTtl("long")!);
          timers.advance(HOUR);
          cache.set("short", i, { ttl: 60_000 });
          left.push(cache.remainingTtl("long")!);
        }
        using other = Cache.open(cache.name, SMALL);
        expect([cache.get("short"), other.get("short")]).toEqual([i, i]);
        left.push(cache.remainingTtl("long")!);
      }
      expect(left).toEqual(left.toSorted((a, b) => b - a));
      expect(Math.round(left.at(-1)! / HOUR)).toBe(7);
    });

    test("the windows of a rate limiter end exactly on time, and its counts outlast the fake timers", () => {
      const store = freshStore();
      const options = { limit: 2, window: HOUR };
      const limiter = new RateLimiter(store, "api", options);
      expect(limiter.take("key", 2).ok).toBe(true);
      for (let i = 0; i < 3; i++) {
        {
          using timers = install();
          expect(limiter.take("key").ok).toBe(false);
          timers.advance(HOUR);
          expect(limiter.take("key", 2).ok).toBe(true);
          timers.advance(HOUR - 1);
          expect(limiter.take("key")).toEqual({ ok: false, remaining: 0, retryAfterMs: 1 });
          timers.advance(1);
          expect(limiter.take("key", 2).ok).toBe(true);
        }
        expect(new RateLimiter(store, "api", options).take("key").ok).toBe(false);
      }
    });

    test("values of Keyv and unstorage expire on time", async () => {
      const keyv = new KeyvPlasmid({ name: freshName(), ...SMALL });
      const driver = plasmidDriver({ name: freshName(), ...SMALL });
      await keyv.set("key", "value", 60_000);
      driver.setItem("key", "value", { ttl: 60 });
      using timers = install();
      expect([await keyv.get("key"), driver.getItem("key")]).toEqual(["value", "value"]);
      timers.advance(60_000);
      expect([await keyv.get("key"), driver.getItem("key")]).toEqual([undefined, null]);
      await keyv.disconnect();
      driver.dispose();
    });
  });
}

test("setSystemTime does not move the clock of a cache, and installing fake timers again does not hide an advance", () => {
  using cache = Cache.open(freshName(), SMALL);
  using timers = FAKE_TIMERS["bun:test"]!();
  timers.advance(HOUR);
  cache.set("key", 1, { ttl: 2 * HOUR });
  for (const time of [0, Date.now() + 100 * HOUR]) {
    setSystemTime(time);
    expect(cache.remainingTtl("key")).toBe(2 * HOUR);
  }
  jest.useFakeTimers();
  timers.advance(2 * HOUR);
  expect(cache.get("key")).toBeUndefined();
});

test("a rate limiter under fake timers counts the later uses of other processes", async () => {
  const store = freshStore();
  using _timers = FAKE_TIMERS["bun:test"]!();
  const limiter = new RateLimiter(store, "api", { limit: 2, window: HOUR });
  const { stdout } =
    await runText(`import { Store } from "plasmid-store"; import { RateLimiter } from "plasmid-store/sync";
    using store = Store.open("${store.name}", { directory: "${directory}" });
    console.log(new RateLimiter(store, "api", { limit: 2, window: ${HOUR} }).take("key", 2).ok);`);
  expect([stdout, limiter.take("key").ok]).toEqual(["true\n", false]);
}, 30_000);

test("a pool works under fake timers, and a task times out on either clock", async () => {
  using timers = FAKE_TIMERS["bun:test"]!();
  await using pool = await Pool.open("fake-timers", { workers: 1, ...SMALL });
  expect(await pool.get(tasks.stubborn.with({ timeout: 20 }).submit()).catch(codeOf)).toBe(CANCELLED);
  const late = pool.get(tasks.stubborn.with({ timeout: HOUR }).submit()).catch(codeOf);
  for (; Bun.peek.status(late) === "pending"; await pause()) timers.advance(HOUR);
  expect(await late).toBe(CANCELLED);
}, 30_000);

test("fake timers may be installed before the import", async () => {
  const { stderr } = await runText(`import { expect, jest, test } from "bun:test";
    test("import", async () => {
      jest.useFakeTimers();
      const { Store } = await import("plasmid-store");
      const { Cache } = await import("plasmid-store/cache");
      using store = Store.open(\`fake-\${process.pid}\`, ${JSON.stringify(SMALL)});
      using cache = Cache.open(store.name, ${JSON.stringify(SMALL)});
      const wait = timeoutMs => store.get("never", { timeout: timeoutMs }).catch(error => error.code);
      for (let i = 0; i < 2; i++) {
        jest.useFakeTimers();
        cache.set("key", 1, { ttl: ${HOUR} });
        const late = wait(${HOUR});
        jest.advanceTimersByTime(${HOUR});
        expect([await late, await wait(5), cache.get("key")]).toEqual(["${LATE}", "${LATE}", undefined]);
        jest.useRealTimers();
        cache.set("key", 1, { ttl: 1 });
        expect([await wait(10), cache.get("key")]).toEqual(["${LATE}", undefined]);
      }
    });`);
  expect(stderr).toContain("1 pass");
}, 30_000);

/** The store's lock gets stuck at each call into the core in turn. Nothing may stay held, and nothing may be lost. */
import { describe, expect, test } from "bun:test";
import { Cache } from "../../src/cache/index.ts";
import { Channel, type Job } from "../../src/channel/index.ts";
import {
  LockTimeoutError,
  type ObjectRef,
  type OpenOptions,
  type Store,
  StoreFullError,
  TimedOutError,
} from "../../src/index.ts";
import { Lock, Semaphore } from "../../src/sync/index.ts";
import { Pool } from "../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore, sameStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import * as tasks from "../tasks/defined.ts";
import { lockTimeoutMs, patiently, pauseAtEachCall } from "./injector.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;
/** Only a hang takes this long. */
const timeoutMs = 20_000;

function open(options?: OpenOptions, name?: string): Store {
  return freshStore({ lockTimeout: lockTimeoutMs, ...options }, name);
}

function expectNothingHeld(store: Store): void {
  const held = [...store.objects()].filter(({ state, leases, handles }) => state === "created" || leases + handles > 0);
  expect(held).toEqual([]);
}

function disposeAll(refs: readonly ObjectRef[]): void {
  for (const ref of refs) ref[Symbol.dispose]();
}

describe("objects", () => {
  test("a batch leaves all of its names or none", async () => {
    const store = open({ capacity: "32MiB" });
    const names = Array.from({ length: 10 }, (_, i) => `n${i}`);
    const values = names.map(() => new Uint8Array(MIB));
    let isPut = false;
    await pauseAtEachCall(store, {
      prepare() {
        for (const name of names) store.free(name);
        isPut = false;
      },
      async run(call) {
        const refs = await call(() => store.putMany(values, { names }));
        isPut = true;
        await call(() => disposeAll(refs));
      },
      check() {
        expect(names.filter(name => store.contains(name))).toEqual(isPut ? names : []);
        expectNothingHeld(store);
      },
    });
  });

  test.each([10, 100_000])("an update of %d bytes takes effect if and only if it returns", async bytes => {
    const store = open();
    const change = (old?: { count: number }) => ({ count: (old?.count ?? 0) + 1, padding: new Uint8Array(bytes) });
    let count = 0;
    await pauseAtEachCall(store, {
      async run(call) {
        count = (await call(() => store.update("n", change, { pin: true }))).count;
        count = (await call(() => store.updateAsync("n", change))).count;
      },
      check() {
        expect(store.peek<{ count: number }>("n")?.count ?? 0).toBe(count);
        expect([...store.objects()].filter(({ name, pins, handles }) => handles > 0 || (pins > 0 && !name))).toEqual(
          [],
        );
      },
    });
  });

  test("drafts, leases and subscriptions are released", async () => {
    const store = open();
    await pauseAtEachCall(store, {
      prepare: () => store.free("sealed"),
      async run(call) {
        await using _events = await call(() => store.subscribe());
        using _aborted = await call(() => store.allocate(Uint8Array, MIB, { name: "aborted" }));
        using draft = await call(() => store.allocate(Uint8Array, MIB, { name: "sealed" }));
        using ref = await call(() => draft.seal());
        using _other = await call(() => store.putAsync(new Uint8Array(MIB)));
        await call(() => store.wait([ref]));
      },
      check() {
        expect(store.stats().subscribers).toBe(0);
        expect([...store.objects()].filter(({ state, handles }) => state === "created" || handles > 0)).toEqual([]);
      },
    });
  });

  test("a put into a full store leaves the queue for space", async () => {
    const store = open({ capacity: "2MiB", fullTimeout: 0 });
    const other = sameStore(store);
    other.put(new Uint8Array(1.2 * MIB), { pin: true });
    const value = new Uint8Array(MIB);
    const isFull = (error: unknown) => {
      if (!(error instanceof StoreFullError)) throw error;
    };
    await pauseAtEachCall(store, {
      run: call => call(() => store.putAsync(value, { timeout: 0 })).catch(isFull),
      // A waiter would have this space reserved.
      check: () => store.put(new Uint8Array(0.7 * MIB))[Symbol.dispose](),
    });
  });

  test("spilled objects stay readable", async () => {
    using folder = temporaryFolder("paused");
    const store = open({ capacity: "2MiB", spill: folder.path });
    const put = (name: string) => store.put(new Uint8Array(1.2 * MIB).fill(7), { name, pin: "name", replace: true });
    const read = (name: string) => store.lease<Uint8Array>(name).use(bytes => bytes[MIB]);
    await patiently(() => put("a")[Symbol.dispose]());
    await pauseAtEachCall(store, {
      async run(call) {
        using _ref = await call(() => put("b"));
        expect(await call(() => read("a"))).toBe(7);
      },
      check: () => expect(read("a")).toBe(7),
    });
    store.close();
  });
});

describe("locks", () => {
  test("a lock is free after its release, also if someone gave up waiting for it", async () => {
    const store = open();
    const other = sameStore(store);
    await pauseAtEachCall(store, {
      async run(call) {
        using lock = await call(() => Lock.acquire(store, "L"));
        expect(await call(() => lock.held)).toBe(true);
        await call(() => Lock.acquire(other, "L", { timeout: 0 })).catch(error => {
          if (!(error instanceof TimedOutError)) throw error;
        });
      },
      check: () => Lock.tryAcquire(store, "L")!.release(),
    });
  });

  test("a semaphore gets all of its permits back, and its waiter gets one", async () => {
    const store = open();
    const semaphore = await patiently(() => new Semaphore(store, "S", { permits: 3 }));
    await pauseAtEachCall(store, {
      async run(call) {
        using first = await call(() => semaphore.acquire({ permits: 2 }));
        using _second = await call(() => semaphore.acquire());
        using _third = await call(() => {
          const waiting = semaphore.acquire({ timeout: timeoutMs });
          first.release();
          return waiting;
        });
      },
      check: () => semaphore.tryAcquire({ permits: 3 })!.release(),
    });
  });
});

describe("caches", () => {
  async function openCache() {
    const name = freshName();
    const store = open({}, `cache/${name}`);
    const [cache, other] = await patiently(() => [0, 1].map(() => Cache.open<string>(name, { directory, ttl: "1h" })));
    return { store, cache: cache!, other: other! };
  }

  test("a computation that ends during the pause lets others compute", async () => {
    const { store, cache, other } = await openCache();
    using _ = cache;
    using __ = other;
    let key = 0;
    await pauseAtEachCall(store, {
      prepare: () => key++,
      async run(call) {
        expect(await call(() => cache.getOrSet(`k${key}`, async () => "value"))).toBe("value");
        await call(() => cache.delete(`k${key}`));
      },
      check: async () =>
        expect(await other.getOrSet(`k${key}`, () => "value", { hardTimeout: timeoutMs })).toBe("value"),
    });
  });

  test("a computation that fails during the pause lets others compute", async () => {
    const { store, cache, other } = await openCache();
    using _ = cache;
    using __ = other;
    const failure = new Error("no");
    let key = 0;
    await pauseAtEachCall(store, {
      prepare: () => key++,
      run: call =>
        call(() => cache.getOrSet(`k${key}`, () => Promise.reject(failure))).catch(error => {
          if (error !== failure) throw error;
        }),
      async check() {
        cache.delete(`k${key}`);
        expect(await other.getOrSet(`k${key}`, () => "value", { hardTimeout: timeoutMs })).toBe("value");
      },
    });
  });
});

describe("channels", () => {
  type Message = { id: number; padding: Uint8Array };

  /** Takes all messages that are left. */
  async function drain(channel: Channel<Message>, ids: number[]): Promise<void> {
    await using jobs = channel.leased();
    while (channel.length > 0) {
      const job = (await jobs.next()).value as Job<Message>;
      ids.push(job.value.id);
      job.done();
    }
  }

  test.each([0, 100_000])("each job of %d bytes is done, redelivered or dead, exactly once", async bytes => {
    const store = open();
    const [channel, dead] = await patiently(() => ["jobs", "dead"].map(name => Channel.open<Message>(store, name)));
    let ids: number[] = [];
    await pauseAtEachCall(store, {
      prepare() {
        ids = [];
        for (let id = channel!.length; id < 3; id++) channel!.trySend({ id, padding: new Uint8Array(bytes) });
      },
      async run(call) {
        await using jobs = await call(() =>
          channel!.leased({ maxAttempts: 1, deadLetter: "dead", leaseTimeout: "1h" }),
        );
        const next = async () => (await call(() => jobs.next())).value as Job<Message>;
        const first = await next();
        expect(await call(() => first.extend())).toBe(true);
        expect(await call(() => first.done())).toBe(true);
        ids.push(first.value.id);
        const second = await next();
        expect(await call(() => second.retry())).toBe(true);
        await next();
      },
      async check() {
        await drain(channel!, ids);
        await drain(dead!, ids);
        expect([ids.toSorted(), channel!.receivers]).toEqual([[0, 1, 2], 0]);
      },
    });
  });

  test("`each` continues after the pause, and so does a waiting sender", async () => {
    const store = open();
    let channel: Channel<Message>;
    let ids: number[] = [];
    let round = 0;
    const messages = [0, 1, 2].map(id => ({ id, padding: new Uint8Array(id === 2 ? 100_000 : 0) }));
    await pauseAtEachCall(store, {
      prepare() {
        ids = [];
        channel = Channel.open<Message>(store, `jobs${round++}`, { capacity: 1 });
      },
      async run() {
        const working = channel.each(({ id }) => ids.push(id));
        // Only the start of either may fail.
        const sending = Promise.try(() => channel.sendMany(messages, { timeout: timeoutMs }));
        working.catch(() => channel.close());
        const [sent] = await Promise.allSettled([sending]);
        if (!channel.closed) await channel.end();
        await working;
        if (sent.status === "rejected") throw sent.reason;
        expect(ids).toEqual([0, 1, 2]);
      },
      check: () => channel.close(),
    });
  });

  test("a fanout channel's large messages are freed", async () => {
    const store = open();
    const channel = await patiently(() => Channel.open<Uint8Array>(store, "news", { mode: "fanout" }));
    await pauseAtEachCall(store, {
      async run(call) {
        await using jobs = await call(() => channel.leased());
        await call(() => channel.send(new Uint8Array(100_000)));
        const first = (await call(() => jobs.next())).value!;
        expect(await call(() => first.retry())).toBe(true);
        const second = (await call(() => jobs.next())).value!;
        expect(() => second.value).not.toThrow();
        expect(await call(() => second.done())).toBe(true);
      },
      check() {
        expect([channel.receivers, channel.length]).toEqual([0, 0]);
        expect([...store.objects()].filter(({ bytes, pins }) => bytes >= 100_000 && pins > 0)).toEqual([]);
      },
    });
  });
});

test.each([1, 0])("every task of a pool with %d workers ends", async workers => {
  await using pool = await Pool.open(freshName(), {
    workers,
    directory,
    lifetime: "last-close",
    lockTimeout: lockTimeoutMs,
  });
  // Only a task that runs in this thread can fail for the lock.
  const settle = <T>(result: Promise<T>) =>
    result.catch(error => {
      throw workers === 0 && error.message.includes("LockTimeoutError") ? new LockTimeoutError(error.message) : error;
    });
  expect(await patiently(() => settle(pool.run(tasks.add, 1, 2)))).toBe(3);
  await pauseAtEachCall(pool.store, {
    async run() {
      expect(await settle(pool.run(tasks.add, 1, 2))).toBe(3);
      await settle(pool.run(tasks.fail, "no")).catch(error => {
        if (!error.message.endsWith("RangeError: no")) throw error;
      });
    },
    check: async () => expect(await settle(pool.run(tasks.add, 2, 3))).toBe(5),
  });
});

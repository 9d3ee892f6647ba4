import { expect, test } from "bun:test";
import { AsyncLocalStorage } from "node:async_hooks";
import { type Store, Store as Stores } from "../../src/index.ts";
import { Lock } from "../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../store/fresh.ts";
import { startWorker } from "../store/process.ts";
import { pauseOutsideLock } from "../support/pause.ts";
import { startActor } from "./actor.ts";

cleanUpAfterEach();

/** Longer than a test may take, so that a call that should end earlier cannot pass by waiting. */
const LONG_MS = 30_000;

/** Runs code that is independent of its caller. */
const outside = AsyncLocalStorage.snapshot();

const codeOf = (error: { code: string }) => error.code;

test("a lock has one owner and is released at the end of its block", async () => {
  const store = freshStore();
  const other = sameStore(store);
  let token: number;
  {
    using lock = await Lock.acquire(store, "migrate");
    expect(lock).toBeInstanceOf(Lock);
    expect({ name: lock.name, held: lock.held }).toEqual({ name: "migrate", held: true });
    expect(Lock.tryAcquire(other, "migrate")).toBeUndefined();
    expect(Lock.tryAcquire(store, "migrate")).toBeUndefined();
    expect(Lock.tryAcquire(other, "another")?.held).toBe(true);
    token = lock.token;
  }
  const next = Lock.tryAcquire(other, "migrate")!;
  expect(next.token).toBeGreaterThan(token);
  next.release();
  expect(next.held).toBe(false);
  const last = Lock.tryAcquire(store, "migrate")!;
  next.release();
  expect(last.held).toBe(true);
});

test("callers of one thread get a lock in the order of their calls", async () => {
  const store = freshStore();
  const order: number[] = [];
  let inside = 0;
  const work = async (i: number) => {
    using _ = await Lock.acquire(store, "queue");
    expect(++inside).toBe(1);
    order.push(i);
    await Bun.sleep(0);
    inside--;
  };
  await Promise.all(Array.from({ length: 50 }, (_, i) => work(i)));
  expect(order).toEqual(Array.from({ length: 50 }, (_, i) => i));
});

test("ten thousand callers of one thread get a lock one after the other", async () => {
  const store = freshStore();
  let uses = 0;
  const work = async (i: number) => {
    using _ = await Lock.acquire(store, "crowd");
    expect(uses++).toBe(i);
  };
  // When every caller checked the lock at each release, this took minutes.
  await Promise.all(Array.from({ length: 10_000 }, (_, i) => work(i)));
}, 60_000);

test("queued callers also stop waiting on timeout, on abort, or when the store closes", async () => {
  const store = freshStore();
  using lock = Lock.tryAcquire(store, "busy")!;
  const first = Lock.acquire(store, "busy");
  const late = Lock.acquire(store, "busy", { timeout: 10 });
  const aborted = Lock.acquire(store, "busy", { signal: AbortSignal.timeout(10) });
  const last = Lock.acquire(store, "busy");
  expect(await Promise.all([late, aborted].map(each => each.catch(codeOf)))).toEqual([
    "ERR_PLASMID_TIMED_OUT",
    "ERR_PLASMID_ABORTED",
  ]);
  lock.release();
  (await first).release();
  const next = await last;
  expect(next.held).toBe(true);
  const closed = [1, 2, 3].map(() => outside(() => Lock.acquire(store, "busy")).catch(codeOf));
  store.close();
  expect(await Promise.all(closed)).toEqual(Array(3).fill("ERR_PLASMID_CLOSED"));
});

test("code that waits for its own lock gets an error, while independent code can wait", async () => {
  const store = freshStore();
  const again = () => Lock.acquire(store, "once", { timeout: LONG_MS });
  const user = new AsyncLocalStorage<string>();
  const work = async () => {
    using lock = await Lock.acquire(store, "once");
    await Bun.sleep(1);
    // This also holds in called functions, through another Store and after other locks.
    (await Lock.acquire(store, "inner")).release();
    const calls = [again, () => Bun.sleep(1).then(again), () => Lock.acquire(sameStore(store), "once")];
    const errors = await Promise.all(calls.map(call => call().catch(error => error)));
    expect(errors.map(codeOf)).toEqual(new Array(3).fill("ERR_PLASMID_DEADLOCK"));
    expect(errors[0].message).toContain('already holds the lock "once"');
    lock.release();
    using later = await again();
    expect(later.held).toBe(true);
    return user.getStore();
  };
  // The second call begins while the first has the lock, and this function continues between them.
  const running: Promise<string | undefined>[] = [];
  for (const name of ["a", "b"]) {
    running.push(user.run(name, work));
    await Bun.sleep(3);
  }
  expect(await Promise.all(running)).toEqual(["a", "b"]);
});

test("an owner may request its lock again, and gets it after the release", async () => {
  const store = freshStore();
  const lock = await Lock.acquire(store, "once");
  const order: string[] = [];
  const next = Lock.acquire(store, "once");
  const work = (async () => {
    using _ = await Lock.acquire(store, "once");
    order.push("work");
  })();
  const late = await Lock.acquire(store, "once", { timeout: 10 }).catch(error => error);
  expect([codeOf(late), String(late)]).toEqual([
    "ERR_PLASMID_TIMED_OUT",
    expect.stringContaining('already holds the lock "once"'),
  ]);
  const signal = AbortSignal.timeout(10);
  expect(await Lock.acquire(store, "once", { signal }).catch(codeOf)).toBe("ERR_PLASMID_ABORTED");
  order.push("release");
  lock.release();
  const second = await next;
  order.push("next");
  second.release();
  await work;
  expect(order).toEqual(["release", "next", "work"]);
});

test("locks that are requested concurrently cause no false deadlock error", async () => {
  const store = freshStore();
  const acquire = (name: string) => Lock.acquire(store, name, { timeout: LONG_MS });
  const acquireAsync = async (name: string) => acquire(name);
  const releaseLater = async (locks: readonly Lock[]) => {
    // An owner that waits for itself gets its error after a second.
    await Bun.sleep(1100);
    for (const lock of locks) lock.release();
  };
  const ways: ((a: string, b: string) => Promise<void>)[] = [
    async (a, b) => releaseLater(await Promise.all([acquire(a), acquire(b)])),
    async (a, b) => {
      const locks = [acquire(a), acquire(b)] as const;
      await releaseLater([await locks[0], await locks[1]]);
    },
    (a, b) => Promise.all([acquireAsync(a), acquireAsync(b)]).then(releaseLater),
    (a, b) => {
      const locks = [acquire(a), acquire(b)];
      return Bun.sleep(1).then(async () => releaseLater(await Promise.all(locks)));
    },
  ];
  const uses = ways.map(async (way, i) => {
    const running = way(`a${i}`, `b${i}`);
    for (const name of ["a", "b"]) (await acquire(`${name}${i}`)).release();
    await running;
  });
  await Promise.all(uses);
});

test("a wait for a lock stops on timeout, on abort, or when its store closes", async () => {
  const store = freshStore();
  const owner = sameStore(store);
  using lock = Lock.tryAcquire(owner, "busy")!;
  const late = await Lock.acquire(store, "busy", { timeout: 10 }).catch(error => error);
  expect(late.code).toBe("ERR_PLASMID_TIMED_OUT");
  expect(late.message).toContain(`process ${process.pid}`);
  expect(await Lock.acquire(store, "busy", { timeout: 0 }).catch(codeOf)).toBe("ERR_PLASMID_TIMED_OUT");
  const signal = AbortSignal.timeout(10);
  expect(await Lock.acquire(store, "busy", { signal }).catch(codeOf)).toBe("ERR_PLASMID_ABORTED");
  expect(await Lock.acquire(store, "busy", { signal }).catch(codeOf)).toBe("ERR_PLASMID_ABORTED");
  // The next caller takes the place of the caller that gave up.
  const first = Lock.acquire(store, "busy", { timeout: 20 });
  const second = Lock.acquire(store, "busy");
  expect(await first.catch(codeOf)).toBe("ERR_PLASMID_TIMED_OUT");
  lock.release();
  (await second).release();

  const last = Lock.tryAcquire(store, "busy")!;
  const closed = Lock.acquire(owner, "busy");
  owner.close();
  expect(await closed.catch(codeOf)).toBe("ERR_PLASMID_CLOSED");
  expect(await Lock.acquire(owner, "busy").catch(codeOf)).toBe("ERR_PLASMID_CLOSED");
  const third = Lock.acquire(sameStore(store), "busy");
  Stores.destroy(store.name, { directory });
  expect(await third.catch(codeOf)).toBe("ERR_PLASMID_DESTROYED");
  expect(last.held).toBe(false);
  last.release();
});

test("a lock is released when its store is closed, but not when its store is garbage-collected", async () => {
  const store = freshStore();
  const owner = sameStore(store);
  const lock = await Lock.acquire(owner, "leader");
  owner.close();
  expect(lock.held).toBe(false);
  expect(Lock.tryAcquire(store, "leader")?.held).toBe(true);
  lock.release();
  expect(Lock.tryAcquire(store, "leader")).toBeUndefined();

  const drop = () => {
    const dropped = Stores.open(store.name, { directory });
    expect(Lock.tryAcquire(dropped, "for good")!.held).toBe(true);
  };
  drop();
  for (let i = 0; i < 5; i++) {
    Bun.gc(true);
    await Bun.sleep(1);
  }
  expect(Lock.tryAcquire(store, "for good")).toBeUndefined();
});

test("fencing tokens follow the Unix time, and not the uptime, so that they keep rising after a reboot", () => {
  const msOf = (token: number) => Date.UTC(2025, 0) + (token * 256) / 1e6;
  const before = Date.now();
  using lock = Lock.tryAcquire(freshStore(), "migrate")!;
  expect(msOf(lock.token)).toBeWithin(before - 1000, Date.now() + 1000);
  expect(Number.isSafeInteger(lock.token)).toBe(true);
});

test("a freed lock is lost, and the next call creates another", async () => {
  const store = freshStore();
  const lock = await Lock.acquire(store, "old");
  for (const { ref, state } of store.objects()) if (state === "sealed") store.free(store.parse(ref));
  expect(lock.held).toBe(false);
  const next = Lock.tryAcquire(sameStore(store), "old")!;
  expect(next.token).toBeGreaterThan(lock.token);
  expect(Lock.tryAcquire(store, "old")).toBeUndefined();
  lock.release();
  expect(next.held).toBe(true);
});

test("a killed owner's lock passes to the next process, and a stopped owner keeps it", async () => {
  const store = freshStore();
  await using owner = await startActor(store);
  await using waiter = await startActor(store);
  const { token } = await owner.ask("acquire", "job");
  const error = await Lock.acquire(store, "job", { timeout: 10 }).catch(error => error);
  expect(error.message).toContain(`process ${owner.pid} holds it`);
  pauseOutsideLock(owner.pid, store);
  expect(await Lock.acquire(store, "job", { timeout: 250 }).catch(codeOf)).toBe("ERR_PLASMID_TIMED_OUT");
  const next = waiter.ask("acquire", "job");
  await owner.kill();
  expect((await next).token).toBeGreaterThan(token!);
  await waiter.ask("release", "job");
  expect((await Lock.acquire(store, "job")).held).toBe(true);
});

test("Workers acquire a lock one at a time", async () => {
  const store = freshStore();
  const path = `${import.meta.dir}/../../src/sync/index.ts`;
  const workers = Array.from({ length: 3 }, () =>
    startWorker(
      async ({ plasmid, say }, name, directory, path) => {
        const { Lock, Counter } = (await import(path)) as typeof import("../../src/sync/index.ts");
        const store = plasmid.Store.open(name, { directory, mustExist: true });
        const counter = new Counter(store, "inside");
        let alone = true;
        for (let i = 0; i < 50; i++) {
          using _ = await Lock.acquire(store, "job");
          alone &&= counter.add(1n) === 1n;
          if (i % 10 === 0) await Bun.sleep(1);
          counter.add(-1n);
        }
        say(alone);
      },
      store.name,
      directory,
      path,
    ),
  );
  for (const worker of workers) expect(await worker.next<boolean>()).toBe(true);
  for (const worker of workers) await worker.end();
});

test("a lock can have more waiting threads than its table has rows", async () => {
  const store = freshStore();
  const lock = Lock.tryAcquire(store, "crowd")!;
  // Each Store counts as a thread.
  const stores: Store[] = Array.from({ length: 70 }, () => sameStore(store));
  let served = 0;
  const all = stores.map(async each => {
    using _ = await Lock.acquire(each, "crowd");
    served++;
  });
  await Bun.sleep(5);
  expect(served).toBe(0);
  lock.release();
  await Promise.all(all);
  expect(served).toBe(70);
});

test("locks with many names leave no open structures behind", () => {
  const store = freshStore({ capacity: "4MiB" });
  // Together, these locks would take 6 MB.
  for (let i = 0; i < 2000; i++) Lock.tryAcquire(store, `user/${i}`)!.release();
  expect(Lock.tryAcquire(store, "user/0")!.held).toBe(true);
});

test("a getter that takes a lock does not disturb the encoding around it", async () => {
  const store = freshStore();
  const value = {
    before: "x".repeat(100),
    get within() {
      using lock = Lock.tryAcquire(store, "codec")!;
      return lock.held;
    },
    after: [1, 2, 3],
  };
  expect(await store.get(store.put(value))).toEqual({ before: "x".repeat(100), within: true, after: [1, 2, 3] });
});

test("invalid arguments are refused with specific error codes", async () => {
  const store = freshStore();
  const refused = [
    [() => Lock.acquire(store, ""), "ERR_PLASMID_BAD_NAME"],
    [() => Lock.acquire(store, 5 as never), "ERR_PLASMID_BAD_NAME"],
    [() => Lock.acquire(store, "\ud800"), "ERR_PLASMID_BAD_NAME"],
    [() => Lock.acquire(store, "x".repeat(511)), "ERR_PLASMID_BAD_NAME"],
    [() => Lock.acquire("store" as never, "x"), "ERR_PLASMID_INVALID"],
    [() => Lock.acquire(store, "x", { timeout: -1 }), "ERR_PLASMID_INVALID"],
    [() => Lock.acquire(store, "x", { signal: 5 as never }), "ERR_PLASMID_INVALID"],
    [() => Lock.acquire(store, "x", "5s" as never), "ERR_PLASMID_INVALID"],
    [() => Lock.acquire(store, "x", 5000 as never), "ERR_PLASMID_INVALID"],
  ] as const;
  for (const [call, code] of refused) expect(await call().catch(codeOf)).toBe(code);
  expect(() => Reflect.construct(Lock, [store, "x"])).toThrow("Call Lock.acquire");
  expect(Lock.tryAcquire(store, "x".repeat(510))?.held).toBe(true);
  expect(Lock.tryAcquire(store, "x")?.held).toBe(true);
});

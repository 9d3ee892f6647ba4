/** A neighbour is stopped with SIGSTOP while it holds the store's lock, and resumed later. */
import { expect, spyOn, test } from "bun:test";
import { Channel } from "../../src/channel/index.ts";
import { AbortedError, LockTimeoutError, type Store } from "../../src/index.ts";
import { Lock, listLocks } from "../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../store/fresh.ts";
import { startProcess } from "../store/process.ts";
import { pauseWhen } from "../support/pause.ts";
import { until } from "../support/until.ts";
import { patiently, StuckLock } from "./injector.ts";

cleanUpAfterEach();

/** Far longer than a test may take, so a call that waits for the lock fails the test. */
const NEVER = { lockTimeout: "1h" } as const;

/** Stops a process that loops over `check`, at a moment when it holds the lock. Returns a function that resumes it. */
async function stopNeighbour(store: Store): Promise<() => void> {
  const lock = new StuckLock(store);
  const child = startProcess(
    ({ plasmid, say }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      say(store.internals.structures.clientId());
      for (;;) store.check();
    },
    store.name,
    directory,
  );
  const id = await child.json<number>();
  pauseWhen(child.pid, () => lock.owner === id);
  return () => child.signal("SIGCONT");
}

test("a released lock goes to another process without a further call", async () => {
  const store = freshStore(NEVER);
  const lock = await Lock.acquire(store, "L");
  const waiter = startProcess(
    async ({ plasmid }, name, directory, path) => {
      const sync = await import(path);
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      await sync.Lock.acquire(store, "L");
    },
    store.name,
    directory,
    require.resolve("../../src/sync/index.ts"),
  );
  await until(() => listLocks(store)[0]?.waiters.length === 1);
  const resume = await stopNeighbour(store);
  expect(lock.held).toBe(true);
  lock.release();
  expect(lock.held).toBe(false);
  // Long enough for the waiter to poll.
  await Bun.sleep(250);
  resume();
  expect(await waiter.exited).toBe(0);
});

test("a job that is done stays done if the store is closed during the pause", async () => {
  const store = freshStore({ lockTimeout: 200 });
  const worker = sameStore(store);
  const jobs = Channel.open<number>(store, "jobs");
  await jobs.sendMany([1, 2]);
  const job = (await Channel.open<number>(worker, "jobs").leased().next()).value!;
  const resume = await stopNeighbour(store);
  expect(job.done()).toBe(true);
  worker.close();
  resume();
  await until(() => patiently(() => jobs.receivers === 0));
  expect(await patiently(() => jobs.length)).toBe(1);
});

test("putAsync leaves the event loop free, and keeps the order of its calls", async () => {
  const store = freshStore(NEVER);
  const resume = await stopNeighbour(store);
  const options = { name: "n", replace: true, pin: "name" } as const;
  await expect(store.putAsync(new Uint8Array(2 ** 21), { timeout: 10 })).rejects.toThrow(LockTimeoutError);
  await expect(store.putAsync("x", { ...options, signal: AbortSignal.timeout(50) })).rejects.toThrow(AbortedError);
  const puts = ["first", "second"].map(value => store.putAsync(value, { ...options, timeout: "1h" }));
  resume();
  const lock = new StuckLock(store);
  while (lock.owner !== 0);
  puts.push(store.putAsync("third", { ...options, timeout: "1h" }));
  const refs = await Promise.all(puts);
  expect([refs.map(ref => store.peek(ref)), store.peek("n")]).toEqual([["first", "second", "third"], "third"]);
});

test("putAsync waits no longer than lockTimeout", async () => {
  const store = freshStore({ lockTimeout: 50 });
  const resume = await stopNeighbour(store);
  await expect(store.putAsync("x", { name: "n", timeout: "1h" })).rejects.toThrow(LockTimeoutError);
  resume();
});

test("putAsync waits for a recovery that makes progress, up to its own timeout", async () => {
  const store = freshStore({ lockTimeout: 50 });
  const lock = new StuckLock(store);
  const { core, at } = store.internals.segment;
  const calls: { plasmid_lock_progress(store: typeof at): number } = core;
  const original = core.plasmid_lock_progress;
  let polls = 0;
  let isStalled = false;
  const progress = spyOn(calls, "plasmid_lock_progress").mockImplementation(() => {
    polls++;
    if (!isStalled) lock.reportProgress();
    return original(at);
  });
  const put = (value: string, timeoutMs = 3_600_000) =>
    store.putAsync(value, { name: "n", replace: true, timeout: timeoutMs });
  try {
    lock.pause();
    const puts = [put("first"), put("second")];
    await expect(put("late", 120)).rejects.toThrow(LockTimeoutError);
    await until(() => polls > 20);
    lock.resume();
    await Promise.all(puts);
    expect(await patiently(() => store.peek("n"))).toBe("second");

    lock.pause();
    const stalled = put("third");
    isStalled = true;
    await expect(stalled).rejects.toThrow(LockTimeoutError);
  } finally {
    progress.mockRestore();
    lock.resume();
  }
});

test("pending waits neither block nor fail, and can be aborted", async () => {
  const store = freshStore(NEVER);
  const other = sameStore(store);
  // After an awaited `acquire`, the waits below would count as a deadlock if the neighbour is slow to start.
  const lock = Lock.tryAcquire(store, "L")!;
  const names = Array.from({ length: 3 }, (_, i) => `n${i}`);
  const waits = Promise.all([other.get(names), Lock.acquire(other, "L"), Channel.open(other, "c").leased().next()]);
  const impatient = new AbortController();
  const aborted = Lock.acquire(sameStore(store), "L", { signal: impatient.signal }).catch(error => error);
  const resume = await stopNeighbour(store);
  await until(() => other.internals.lock.error !== undefined);
  impatient.abort();
  expect(await aborted).toBeInstanceOf(AbortedError);
  lock.release();
  resume();
  store.putMany([0, 1, 2], { names, pin: true });
  await Channel.open(store, "c").send("message");
  const [values, acquired, { value: job }] = await waits;
  expect([values, acquired.held, job!.value]).toEqual([[0, 1, 2], true, "message"]);
});

test("closing a channel does not block while a subscription is open, and a finished job stays finished", async () => {
  const store = freshStore(NEVER);
  await using events = store.subscribe();
  const [jobs, own] = [0, 1].map(() => Channel.open<number>(store, "jobs"));
  await jobs!.sendMany([1, 2]);
  const job = (await own!.leased().next()).value!;
  const refs = [store.put("a"), store.put("b")];
  const resume = await stopNeighbour(store);
  for (const ref of refs) ref[Symbol.dispose]();
  expect(job.done()).toBe(true);
  own!.close();
  resume();
  expect([jobs!.length, jobs!.receivers]).toEqual([1, 0]);
  store.put("last", { name: "last" });
  for await (const event of events) if ("name" in event && event.name === "last") break;
});

test("a process that exits during a short pause still acknowledges its job", async () => {
  const store = freshStore(NEVER);
  const jobs = Channel.open<number>(store, "jobs");
  await jobs.send(1);
  const worker = startProcess(
    async ({ plasmid, say, hear }, name, directory, path) => {
      const { Channel } = await import(path);
      const store = plasmid.Store.open(name, { directory, mustExist: true, lockTimeout: "1h" });
      const { value: job } = await Channel.open(store, "jobs").leased().next();
      say("working");
      await hear();
      say(job.done());
      process.exit(0);
    },
    store.name,
    directory,
    require.resolve("../../src/channel/index.ts"),
  );
  await worker.line();
  const resume = await stopNeighbour(store);
  worker.send("go");
  expect(await worker.json<boolean>()).toBe(true);
  // Longer than the waits at exit that may be given up.
  await Bun.sleep(700);
  resume();
  expect([await worker.exited, jobs.length]).toEqual([0, 0]);
});

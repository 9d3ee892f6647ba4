/** A neighbour is stopped with SIGSTOP while it holds the store's lock, and resumed later. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Channel } from "../../src/channel/index.ts";
import { AbortedError, LockTimeoutError, type Store } from "../../src/index.ts";
import { Lock, listLocks } from "../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../store/fresh.ts";
import { startLockHolder } from "../store/lock-holder.ts";
import { startProcess } from "../store/process.ts";
import { until } from "../support/until.ts";
import { patiently, StuckLock } from "./injector.ts";

cleanUpAfterEach();

/** Far longer than a test may take, so a call that waits for the lock fails the test. */
const NEVER = { lockTimeoutMs: "1h" } as const;

/** Returns a function that resumes the neighbour. */
async function stopNeighbour(store: Store): Promise<() => void> {
  const lock = new StuckLock(store);
  for (;;) {
    const child = startLockHolder(store, 100);
    await child.line();
    child.send("go");
    await child.line();
    await child.blocked();
    child.signal("SIGSTOP");
    await until(() => readFileSync(`/proc/${child.pid}/status`, "utf8").includes("State:\tT"));
    if (lock.isHeld) return () => child.signal("SIGCONT");
    child.signal("SIGCONT");
  }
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
  const store = freshStore({ lockTimeoutMs: 200 });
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
  await expect(store.putAsync(new Uint8Array(2 ** 21), { timeoutMs: 10 })).rejects.toThrow(LockTimeoutError);
  await expect(store.putAsync("x", { ...options, signal: AbortSignal.timeout(50) })).rejects.toThrow(AbortedError);
  const puts = ["first", "second"].map(value => store.putAsync(value, { ...options, timeoutMs: "1h" }));
  resume();
  const lock = new StuckLock(store);
  while (lock.isHeld);
  puts.push(store.putAsync("third", { ...options, timeoutMs: "1h" }));
  const refs = await Promise.all(puts);
  expect([refs.map(ref => store.peek(ref)), store.peek("n")]).toEqual([["first", "second", "third"], "third"]);
});

test("putAsync waits no longer than lockTimeoutMs", async () => {
  const store = freshStore({ lockTimeoutMs: 50 });
  const resume = await stopNeighbour(store);
  await expect(store.putAsync("x", { name: "n", timeoutMs: "1h" })).rejects.toThrow(LockTimeoutError);
  resume();
});

test("pending waits neither block nor fail, and can be aborted", async () => {
  const store = freshStore(NEVER);
  const other = sameStore(store);
  const lock = await Lock.acquire(store, "L");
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

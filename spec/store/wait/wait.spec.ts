import { expect, spyOn, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import type { Governor } from "../../../src/gc/governor.ts";
import {
  AbortedError,
  BadNameError,
  InvalidArgumentError,
  LockTimeoutError,
  ObjectLostError,
  type PlasmidError,
  Store,
  StoreClosedError,
  StoreDestroyedError,
  SystemError,
  TimedOutError,
} from "../../../src/index.ts";
import type { Segment } from "../../../src/native/segment.ts";
import { watchWaitsOf } from "../../../src/store/wait/thread-waits.ts";
import { WaitQueue } from "../../../src/store/wait/wait-queue.ts";
import { WakeLoop } from "../../../src/store/wait/wake-loop.ts";
import { holdTimers } from "../../support/held-timers.ts";
import { cleanUpAfterEach, collected, directory, freshStore, sameStore } from "../fresh.ts";
import { startProcess, startWorker } from "../process.ts";

cleanUpAfterEach();

test("a get of a name waits until the name is bound", async () => {
  const store = freshStore();
  const waiting = [store.get("a"), store.get("a"), store.get(["a", "b"])];
  await Bun.sleep(5);
  store.put(1, { name: "a" });
  expect(await waiting[0]).toBe(1);
  expect(await waiting[1]).toBe(1);
  store.put(2, { name: "b" });
  expect(await waiting[2]).toEqual([1, 2]);
});

test("waits time out, even with a timeout of 0, and invalid timeouts are refused", async () => {
  const store = freshStore();
  await expect(store.get("a", { timeout: 0 })).rejects.toThrow(TimedOutError);
  const begin = performance.now();
  await expect(store.get("a", { timeout: 40 })).rejects.toThrow('"a"');
  await store.get(["a"], { timeout: 40 }).catch(() => {});
  expect(performance.now() - begin).toBeGreaterThan(35);
  expect(() => store.getSync("a", { timeout: 30 })).toThrow(TimedOutError);
  expect(() => store.getSync(["a"], { timeout: 0 })).toThrow(TimedOutError);
  expect(await store.wait(["a"], { timeout: 20 })).toEqual({ ready: [], pending: ["a"] });
  for (const timeoutMs of [-1, Number.NaN, "5" as unknown as number]) {
    await expect(store.get("a", { timeout: timeoutMs })).rejects.toThrow(InvalidArgumentError);
    expect(() => store.getSync("a", { timeout: timeoutMs })).toThrow(InvalidArgumentError);
  }
});

test("the arguments of a wait are checked first, even if it would not have to wait", async () => {
  const store = freshStore();
  const ref = store.put(1);
  const signal = AbortSignal.abort();
  await expect(store.putAsync(1, { signal })).rejects.toThrow(AbortedError);
  await expect(store.wait([ref], { signal })).rejects.toThrow(AbortedError);
  for (const timeoutMs of [-5, Number.NaN]) {
    await expect(store.putAsync(1, { timeout: timeoutMs, name: "a" })).rejects.toThrow(InvalidArgumentError);
    await expect(store.wait([ref], { timeout: timeoutMs })).rejects.toThrow(InvalidArgumentError);
  }
  await Bun.sleep(1);
  expect(store.contains("a")).toBe(false);
});

test("once a wait has ended, the next change of its name does not wake the process", async () => {
  const store = freshStore();
  const { core, at } = store.internals.segment;
  const waiting = store.wait(["name"]);
  store.put(1, { name: "name" });
  await waiting;
  await store.wait(["name"]);
  const wakeCount = core.plasmid_wake_count(at);
  store.put(2, { name: "name", replace: true });
  expect(core.plasmid_wake_count(at)).toBe(wakeCount);
});

test("a wait whose last lookup fails is rejected with that error", async () => {
  const { segment, lock } = freshStore().internals;
  const waiting = new WaitQueue(segment, lock, false, () => new StoreClosedError("closed"));
  waiting.attach({ hold() {}, release() {}, rest() {} } as unknown as WakeLoop);
  let count = 0;
  const late = () => {
    throw new LockTimeoutError("stopped");
  };
  const wait = () => waiting.until(() => false, { timeout: 1 }, late).catch(error => error);
  expect(await watchWaitsOf(wait, change => (count += change))).toBeInstanceOf(LockTimeoutError);
  expect(count).toBe(0);
});

test("many waits get their values even if the values arrive in batches with pauses", async () => {
  const store = freshStore();
  const refs = Array.from({ length: 2000 }, () => store.internals.pending.promise());
  const values = Promise.all(refs.map(ref => store.get(ref)));
  for (const [i, ref] of refs.entries()) {
    if (i % 100 === 0) await Bun.sleep(1);
    store.internals.pending.fulfil(ref, i);
  }
  expect(await values).toEqual(refs.map((_, i) => i));
});

test("a wake loop without a working socket reports an error, and refuses waits", async () => {
  let failed: PlasmidError | undefined;
  const segment = {
    name: "s",
    at: 0,
    core: { plasmid_wake_fd: () => 999_999, plasmid_wake_fd_close: () => 0 },
    check: (fd: number) => fd,
  };
  const wakeful = { poll() {}, destroyed() {}, failed: (error: PlasmidError) => (failed = error) };
  const fake = segment as unknown as Segment;
  const loop = new WakeLoop(fake, wakeful, {} as Governor);
  for (let i = 0; i < 100 && failed === undefined; i++) await Bun.sleep(1);
  expect(failed).toBeInstanceOf(SystemError);
  expect(() => loop.hold()).toThrow(SystemError);
});

test("no thread checks for dead clients after the last wait has settled", async () => {
  const store = freshStore();
  await store.get("nothing", { timeout: 5 }).catch(() => {});
  await Bun.sleep(400);
  const before = switches();
  await Bun.sleep(1000);
  const after = switches();
  const most = Math.max(...[...after].map(([thread, count]) => count - (before.get(thread) ?? count)));
  expect(most).toBeLessThan(8); // a check every 100 ms would give 10
});

// Returns how often each notifier thread of this process has slept.
function switches(): Map<string, number> {
  const counts = new Map<string, number>();
  for (const thread of readdirSync("/proc/self/task")) {
    if (thread === String(process.pid)) continue;
    const status = readFileSync(`/proc/self/task/${thread}/status`, "utf8");
    if (!status.startsWith("Name:\tplasmid")) continue;
    counts.set(thread, Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)![1]));
  }
  return counts;
}

test("an abort signal does not retain the values of settled waits", async () => {
  const store = freshStore();
  const controllers = Array.from({ length: 20 }, () => new AbortController());
  const refs = controllers.map(() => store.internals.pending.promise());
  const read = async () => {
    const values = Promise.all(refs.map((ref, i) => store.get(ref, { signal: controllers[i]!.signal })));
    for (const ref of refs) store.internals.pending.fulfil(ref, new Uint8Array(40_000));
    expect(await values).toHaveLength(20);
  };
  await read();
  // A conservative garbage collector may find a few on the stack.
  const leased = () => refs.filter(ref => store.holders(ref).some(({ kind }) => kind === "lease")).length;
  await collected(() => leased() <= 4);
  expect(leased()).toBeLessThanOrEqual(4);
  expect(controllers.some(({ signal }) => signal.aborted)).toBe(false);
});

test("an abort before or during a wait rejects it, and a later abort has no effect", async () => {
  const store = freshStore();
  const reason = new Error("enough");
  await expect(store.get("a", { signal: AbortSignal.abort(reason) })).rejects.toThrow(AbortedError);
  const controller = new AbortController();
  const { signal } = controller;
  const got = store.get("a", { signal }).catch(error => error);
  const waited = store.wait(["a"], { signal }).catch(error => error);
  const put = store.get(["b"], { signal, timeout: 10_000 }).catch(error => error);
  await Bun.sleep(2);
  controller.abort(reason);
  for (const error of [await got, await waited, await put]) {
    expect(error).toBeInstanceOf(AbortedError);
    expect(error.code).toBe("ERR_PLASMID_ABORTED");
    expect(error.cause).toBe(reason);
  }
  store.put(1, { name: "a" });
  const late = new AbortController();
  expect(await store.get("a", { signal: late.signal })).toBe(1);
  late.abort();
});

test("all waits with one signal share a listener, which is removed after the last of them", async () => {
  const store = freshStore();
  const controller = new AbortController();
  const { signal } = controller;
  const added = spyOn(signal, "addEventListener");
  const removed = spyOn(signal, "removeEventListener");
  const waits = Array.from({ length: 10 }, (_, i) => store.get(`${i}`, { signal }));
  store.putMany(
    waits.map((_, i) => i),
    { names: waits.map((_, i) => `${i}`) },
  );
  await Promise.all(waits);
  expect([added.mock.calls.length, removed.mock.calls.length]).toEqual([1, 1]);
  const aborted = Promise.allSettled(waits.map(() => store.get("never", { signal })));
  controller.abort();
  expect((await aborted).every(({ status }) => status === "rejected")).toBe(true);
  expect(added).toHaveBeenCalledTimes(2);
});

test("an invalid signal is refused before anything is done", async () => {
  const store = freshStore();
  const ref = store.put(1);
  for (const signal of [5, "now", {}, new EventTarget()] as unknown as AbortSignal[]) {
    const options = { signal, timeout: 10 };
    for (const work of [
      () => store.get("b", options),
      () => store.get(ref, options),
      () => store.get(["b"], options),
      () => store.wait(["b"], options),
      () => store.wait([ref], options),
      () => store.putAsync(1, { ...options, name: "a" }),
    ]) {
      expect(await work().catch(error => error)).toBeInstanceOf(InvalidArgumentError);
    }
    expect(() => store.subscribe({ signal })).toThrow(InvalidArgumentError);
  }
  expect(store.contains("a")).toBe(false);
  expect(store.stats().subscribers).toBe(0);
  const waiting = store.get("b").catch(error => error);
  store.close();
  expect(await waiting).toBeInstanceOf(StoreClosedError);
});

test("null is accepted in place of missing options", async () => {
  const none = null as unknown as undefined;
  using store = Store.open(freshStore().name, { directory, mustExist: true });
  expect(store.peek(store.put(1, none))).toBe(1);
  expect(store.putMany([1, 2], none).length).toBe(2);
  expect(store.putMany([1], { names: none }).length).toBe(1);
  expect(store.peek(store.put(new Uint8Array(40_000), none))!.length).toBe(40_000);
  const ref = await store.putAsync(2, none);
  expect(await store.get(ref, none)).toBe(2);
  expect(await store.get([ref], none)).toEqual([2]);
  expect(await store.get(ref, { signal: none, timeout: none })).toBe(2);
  expect(store.getSync(ref, none)).toBe(2);
  expect((await store.wait([ref], none)).ready).toEqual([ref]);
  store.allocate(Uint8Array, 10, none).abort();
  store.allocateUnsafe(Uint8Array, 0, none).abort();
  await store.subscribe(none).return();
  await store.subscribe({ signal: none, kinds: none }).return();
  expect(() => store.subscribe({ kinds: 5 as unknown as [] })).toThrow(InvalidArgumentError);
  expect(() => Store.open("relative/..", none)).toThrow(BadNameError);
  expect(Store.list(none)).toBeInstanceOf(Array);
});

test("a get of a draft waits for its seal, and fails if the draft is aborted", async () => {
  const store = freshStore();
  const one = store.allocate(Uint8Array, 10);
  const two = store.allocate(Uint8Array, 100_000);
  const first = store.get(one.ref);
  const second = store.get(two.ref).catch(error => error);
  expect(store.peek(one.ref)).toBeUndefined();
  await Bun.sleep(2);
  one.view.fill(4);
  one.seal();
  expect((await first)[9]).toBe(4);
  two.abort();
  expect(await second).toBeInstanceOf(ObjectLostError);
});

test("wait returns once `count` targets are ready, in order, and lost objects count as ready", async () => {
  const store = freshStore();
  const drafts = Array.from({ length: 5 }, () => store.allocate(Uint8Array, 10));
  const refs = drafts.map(draft => draft.ref);
  drafts[3]!.seal();
  expect(await store.wait(refs, { count: 1 })).toEqual({ ready: [refs[3]!], pending: [0, 1, 2, 4].map(i => refs[i]!) });
  const two = store.wait(refs, { count: 3, timeout: 5000 });
  await Bun.sleep(2);
  drafts[4]!.seal();
  await Bun.sleep(2);
  drafts[0]!.abort();
  expect((await two).ready).toEqual([refs[0]!, refs[3]!, refs[4]!]);
  expect((await store.wait([], {})).ready).toEqual([]);
  await expect(store.wait(refs, { count: 6 })).rejects.toThrow(InvalidArgumentError);
  expect((await store.wait(refs, { timeout: 0 })).pending.length).toBe(2);
  store.put(1, { name: "n" });
  expect((await store.wait(["n", refs[1]!], { count: 1 })).ready).toEqual(["n"]);
});

test("one putMany resolves a thousand waits at once", async () => {
  const store = freshStore();
  const waiting = Array.from({ length: 1000 }, (_, i) => store.get(`n/${i}`));
  await Bun.sleep(1);
  store.putMany(
    waiting.map((_, i) => i),
    { names: waiting.map((_, i) => `n/${i}`) },
  );
  expect(await Promise.all(waiting)).toEqual(Array.from({ length: 1000 }, (_, i) => i));
});

test("a get by name or by ref receives an object from another process", async () => {
  const store = freshStore();
  const child = startProcess(
    async ({ plasmid, say, hear }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      const draft = store.allocate(Float64Array, 100_000);
      say(draft.ref.toString());
      await hear();
      draft.view.fill(7);
      draft.seal();
      store.put({ hello: "world" }, { name: "greeting" });
      await hear();
    },
    store.name,
    directory,
  );
  const draft = store.parse<Float64Array>(await child.line());
  const waiting = Promise.all([store.get("greeting"), store.get(draft)]);
  await Bun.sleep(20);
  child.send("go");
  const [greeting, array] = await waiting;
  expect(greeting).toEqual({ hello: "world" });
  expect(array[99_999]).toBe(7);
  store.check();
});

test("getSync blocks until another process puts the object", async () => {
  const store = freshStore();
  startProcess(
    async ({ plasmid }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      await Bun.sleep(50);
      store.put("there", { name: "n" });
      await Bun.sleep(10_000);
    },
    store.name,
    directory,
  );
  expect(store.getSync("n", { timeout: 10_000 }) as string).toBe("there");
});

test("a Worker blocks in getSync until this thread puts the object", async () => {
  const store = freshStore();
  const worker = startWorker(
    async ({ plasmid, say }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      say("ready");
      const value = store.getSync<Float64Array>("n", { timeout: 10_000 });
      say(value[5]);
      store.close();
    },
    store.name,
    directory,
  );
  await worker.next();
  await Bun.sleep(20);
  store.put(new Float64Array(10).fill(3), { name: "n" });
  expect(await worker.next<number>()).toBe(3);
  await worker.end();
});

test("if the creator of an awaited draft is killed, the get fails with ObjectLostError", async () => {
  const store = freshStore();
  const child = startProcess(
    async ({ plasmid, say, hear }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      const draft = store.allocate(Float64Array, 1000);
      say(draft.ref.toString());
      await hear();
      draft.abort(); // never reached, but it keeps the draft from the collector
    },
    store.name,
    directory,
  );
  const waiting = store.get(store.parse(await child.line()), { timeout: 10_000 }).catch(error => error);
  await child.kill();
  expect(await waiting).toBeInstanceOf(ObjectLostError);
  store.check();
});

// waiters_share_the_scan_for_deaths.c checks the interval of the scan, on a simulated clock.
test("the death of a producer is noticed by the core's scan, without a slower poll", async () => {
  using _timers = holdTimers(150);
  const store = freshStore({ capacity: "8MiB", fullTimeout: 0 });
  const deaths = store.subscribe({ kinds: ["death"] });
  const rounds = 12;
  const producers = Array.from({ length: rounds }, (_, i) =>
    startProcess(
      async ({ plasmid, say, hear }, name, directory, i) => {
        const store = plasmid.Store.open(name, { directory, mustExist: true });
        const draft = store.allocate(Float64Array, 1000);
        say(draft.ref.toString());
        await hear();
        store.put(i, { name: `turn/${i}` });
        await hear();
        say(draft.view.length); // keeps the draft from the collector until here
      },
      store.name,
      directory,
      i,
    ),
  );
  for (const [i, child] of producers.entries()) {
    const ref = store.parse(await child.line());
    const turn = store.get(`turn/${i}`);
    child.send("go");
    await turn;
    // The delay decides what the notifier thread sees, so each round has another one.
    if (i % 2 === 1) await Bun.sleep(i * 5);
    const lost = store.get(ref).catch(error => error);
    await child.kill();
    expect(await lost).toBeInstanceOf(ObjectLostError);
    const death = await deaths.next();
    expect(death.value).toMatchObject({ kind: "death", pid: child.pid });
  }
  await deaths.return();
});

test("closing or destroying a store rejects every wait", async () => {
  const store = freshStore();
  const other = sameStore(store);
  const closed = [store.get("a"), store.wait(["a"])].map(promise => promise.catch(error => error));
  const destroyed = [other.get("a"), other.wait(["a"])].map(promise => promise.catch(error => error));
  store.close();
  for (const error of await Promise.all(closed)) expect(error).toBeInstanceOf(StoreClosedError);
  Store.destroy(store.name, { directory });
  for (const error of await Promise.all(destroyed)) expect(error).toBeInstanceOf(StoreDestroyedError);
});

test("a pending get keeps a process alive, but an open store does not", async () => {
  const store = freshStore();
  const idle = startProcess(
    ({ plasmid }, name, directory) => {
      plasmid.Store.open(name, { directory, mustExist: true });
      process.stdin.unref();
      setTimeout(() => process.exit(9), 20_000).unref();
    },
    store.name,
    directory,
  );
  const waiting = startProcess(
    ({ plasmid, say }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      store.get("n").then(value => say(value));
      say("waiting");
      process.stdin.unref();
    },
    store.name,
    directory,
  );
  expect(await idle.exited).toBe(0);
  expect(await waiting.line()).toBe("waiting");
  await Bun.sleep(50);
  store.put("done", { name: "n" });
  expect(await waiting.line()).toBe("done");
  expect(await waiting.exited).toBe(0);
});

test("wait keeps the order of its targets in both lists, even of repeated ones", async () => {
  const store = freshStore();
  const there = store.put(1);
  const targets = ["late", there, "never", "late", there, "never", "later"];
  const waiting = store.wait(targets, { count: 5 });
  store.put(2, { name: "later" });
  store.put(3, { name: "late" });
  expect(await waiting).toEqual({ ready: ["late", there, "late", there, "later"], pending: ["never", "never"] });
});

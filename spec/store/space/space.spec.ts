import { expect, spyOn, test } from "bun:test";
import { type ObjectRef, type Store, StoreFullError } from "../../../src/index.ts";
import { WaitQueue } from "../../../src/store/wait/wait-queue.ts";
import { scaled } from "../../support/long.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { FOREVER_MS } from "../../support/until.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../fresh.ts";
import { type Body, startProcess } from "../process.ts";
import { removeFoldersAfterEach, spillFolder } from "../spill-folder.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

/** Fills the store with referenced objects of `bytes` bytes. */
function fill(store: Store, bytes: number, count = Infinity): ObjectRef[] {
  const refs: ObjectRef[] = [];
  try {
    while (refs.length < count) refs.push(store.put(new Uint8Array(bytes)));
  } catch (error) {
    if (!(error instanceof StoreFullError)) throw error;
  }
  return refs;
}

test("a put fails immediately if no other thread could free anything", () => {
  const store = freshStore({ capacity: "4MiB", fullTimeout: FOREVER_MS });
  sameStore(store);
  const refs = fill(store, 100_000);
  for (let i = 0; i < 20; i++) expect(() => store.put(new Uint8Array(1_000_000))).toThrow(StoreFullError);
  expect(refs.length).toBeGreaterThan(30);
});

test("a put beyond the limit on disk use fails immediately if no other thread could free anything", () => {
  const spill = { directories: spillFolder(), limit: "2MiB" };
  const store = freshStore({ capacity: "4MiB", fullTimeout: FOREVER_MS, spill });
  const refs = fill(store, 100_000);
  expect(store.stats().spilled).toBeGreaterThan(0);
  for (const bytes of [1_000_000, 5_000_000]) expect(() => store.put(new Uint8Array(bytes))).toThrow(StoreFullError);
  expect(refs.length).toBeGreaterThan(50);
});

test("a store that stays full causes few collections in idle processes", async () => {
  const idle: Body<[string, string, boolean]> = async ({ plasmid, say, hear }, name, directory, holds) => {
    let collections = 0;
    const { gc } = Bun;
    Bun.gc = force => {
      collections++;
      return gc(force);
    };
    const store = plasmid.Store.open(name, { directory, mustExist: true });
    const kept = holds ? store.lease(store.put(new Uint8Array(100_000))) : undefined;
    say("idle");
    await hear();
    say(collections);
    say(kept === undefined);
  };
  const store = freshStore({ capacity: "4MiB", fullTimeout: 20 });
  const neighbours = [true, false].map(holds => startProcess(idle, store.name, directory, holds));
  for (const neighbour of neighbours) await neighbour.line();
  const refs = fill(store, 100_000);
  const until = performance.now() + scaled(600, 1500);
  for (let i = 0; i < 10 || performance.now() < until; i++) {
    expect(() => store.put(new Uint8Array(1_000_000))).toThrow(StoreFullError);
    await Bun.sleep(1);
  }
  const counts: number[] = [];
  for (const neighbour of neighbours) {
    neighbour.send("count");
    counts.push(await neighbour.json<number>());
  }
  // The pause between two requests doubles from 20 ms on.
  expect(counts[0]).toBeLessThan(12);
  expect(counts[1]).toBe(0);
  expect(refs.length).toBeGreaterThan(0);
});

test("a hundred puts that wait for space cause fewer than 20 collections", async () => {
  const store = freshStore({ capacity: "4MiB" });
  const refs = fill(store, 100_000);
  let collections = 0;
  const { gc } = Bun;
  Bun.gc = force => {
    collections++;
    return gc(force);
  };
  try {
    const waiting = Array.from({ length: 100 }, () =>
      store.putAsync(new Uint8Array(1_000_000), { timeout: 50 }).catch(error => error),
    );
    for (const error of await Promise.all(waiting)) expect(error).toBeInstanceOf(StoreFullError);
  } finally {
    Bun.gc = gc;
  }
  expect(collections).toBeLessThan(20);
  expect(refs.length).toBeGreaterThan(0);
});

// Frees and puts objects until the time is over, even if some puts fail.
const churn: Body<[string, string, number]> = async ({ plasmid, say }, name, directory, ms) => {
  const store = plasmid.Store.open(name, { directory, mustExist: true, fullTimeout: 1 });
  const refs: import("../../../src/index.ts").ObjectRef[] = [];
  const put = () => {
    try {
      refs.push(store.put(new Uint8Array(100_000)));
    } catch (error) {
      if (!(error instanceof plasmid.StoreFullError)) throw error;
    }
  };
  for (let i = 0; i < 38; i++) put();
  say("full");
  const until = performance.now() + ms;
  for (let i = 0; performance.now() < until; i++) {
    const oldest = refs.shift();
    if (oldest !== undefined) store.free(oldest);
    put();
    if (i % 10 === 0) await Bun.sleep(0);
  }
  say("over");
};

test("puts that time out together share their collections and lookups", async () => {
  const store = freshStore({ capacity: "4MiB" });
  const kept = fill(store, 100_000);
  const before = store.stats().forcedYoungCollections;
  const looks = spyOn(WaitQueue.prototype, "poll");
  const puts = Array.from({ length: 400 }, () => store.putAsync(new Uint8Array(100_000), { timeout: 30 }));
  const ends = await Promise.allSettled(puts);
  await Bun.sleep(0);
  expect(ends.every(({ status }) => status === "rejected")).toBe(true);
  expect(store.stats().forcedYoungCollections - before).toBeWithin(1, 200);
  expect(looks.mock.calls.length).toBeLessThan(200);
  looks.mockRestore();
  expect(kept.length).toBeGreaterThan(30);
});

test("a large putAsync does not starve beside small puts of another process", async () => {
  const store = freshStore({ capacity: "4MiB" });
  const child = startProcess(churn, store.name, directory, 30_000);
  await child.line();
  for (let i = 0; i < 3; i++) {
    const ref = await store.putAsync(new Uint8Array(2_000_000).fill(i), { timeout: 20_000 });
    expect(store.peek(ref)![1_999_999]).toBe(i);
    store.free(ref);
  }
  await child.kill();
  store.check();
}, 60_000);

test("a large putAsync does not starve beside small puts of its own thread", async () => {
  const store = freshStore({ capacity: "4MiB" });
  const refs = fill(store, 100_000, 38);
  let done = false;
  const large = store.putAsync(new Uint8Array(2_000_000).fill(7), { timeout: 20_000 }).finally(() => {
    done = true;
  });
  while (!done) {
    const oldest = refs.shift();
    if (oldest !== undefined) store.free(oldest);
    refs.push(...fill(store, 100_000, 1));
    await Bun.sleep(0);
  }
  expect(store.peek(await large)![0]).toBe(7);
  store.check();
}, 60_000);

const waitForSpace: Body<[string, string, number]> = async ({ plasmid, say }, name, directory, bytes) => {
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  const ref = store.putAsync(new Uint8Array(bytes), { timeout: 50_000, pin: true });
  say("waits");
  await ref;
  say("has it");
  await Bun.sleep(50_000);
};

test("waiters get space in order of arrival across processes, except for dead and stopped ones", async () => {
  const store = freshStore({ capacity: "4MiB", fullTimeout: 0 });
  const refs = fill(store, 400_000);
  const children = [];
  for (let i = 0; i < 5; i++) {
    const child = startProcess(waitForSpace, store.name, directory, 400_000);
    expect(await child.line()).toBe("waits");
    children.push(child);
  }
  const served: number[] = [];
  const all = children.map(async (child, i) => {
    await child.line();
    served.push(i);
  });
  pauseOutsideLock(children[0]!.pid, store);
  const killed = all[1]!.catch(() => "killed");
  await children[1]!.kill();
  for (const i of [2, 3, 4]) {
    store.free(refs.pop()!);
    await all[i];
    expect(served.at(-1)).toBe(i);
  }
  expect(served).toEqual([2, 3, 4]);
  children[0]!.signal("SIGCONT");
  store.free(refs.pop()!);
  await all[0];
  expect(await killed).toBe("killed");
  store.check();
}, 60_000);

test("waiting puts of one thread get space in order, and an aborted one lets the next one continue", async () => {
  const store = freshStore({ capacity: "4MiB", fullTimeout: 0 });
  const refs = fill(store, 400_000);
  const served: number[] = [];
  const controller = new AbortController();
  const signal = controller.signal;
  const waiting = [0, 1, 2, 3].map(i =>
    store.putAsync(new Uint8Array(400_000), { timeout: 20_000, ...(i === 0 && { signal }) }).then(
      ref => {
        served.push(i);
        return ref;
      },
      () => undefined,
    ),
  );
  await Bun.sleep(5);
  controller.abort();
  for (const i of [1, 2, 3]) {
    store.free(refs.pop()!);
    expect(await waiting[i]).toBeDefined();
  }
  expect(served).toEqual([1, 2, 3]);
  store.check();
});

test("a put succeeds if it cannot delay the first waiter", async () => {
  const store = freshStore({ capacity: "4MiB", fullTimeout: 0 });
  const large = [store.put(new Uint8Array(1_300_000)), store.put(new Uint8Array(1_300_000))];
  const waiting = store.putAsync(new Uint8Array(2_000_000), { timeout: 20_000 });
  await Bun.sleep(5);
  // 1.5 MB are free in one piece. After one of the two large objects is freed, the waiter needs 2 MB of the free space.
  const small = store.put("small");
  const more = store.put(new Uint8Array(300_000));
  store.free(large[1]!);
  expect(store.peek(await waiting)!.length).toBe(2_000_000);
  expect(store.peek(small)).toBe("small");
  expect(store.peek(more)!.length).toBe(300_000);
  store.check();
});

test.each(["times out", "is aborted", "is closed"])("a waiting put that %s leaves no space reserved", async how => {
  const store = freshStore({ capacity: "4MiB", fullTimeout: 0 });
  const other = sameStore(store);
  store.put(new Uint8Array(2_500_000), { pin: true });
  const abort = new AbortController();
  const waiting = other.putAsync(new Uint8Array(3_800_000), {
    timeout: how === "times out" ? 20 : "1m",
    signal: abort.signal,
  });
  if (how === "is aborted") abort.abort();
  if (how === "is closed") other.close();
  await expect(waiting).rejects.toThrow();
  expect(store.peek(store.put(new Uint8Array(1_000_000)))).toHaveLength(1_000_000);
});

test("a putAsync that fits gets its space although larger ones have waited longer", async () => {
  for (const sizes of [
    [500_000, 70_000],
    [500_000, 300_000, 70_000],
    [300_000, 500_000, 70_000],
  ]) {
    const store = freshStore({ capacity: "1MiB" });
    const refs = fill(store, 80_000);
    const order: number[] = [];
    const waiting = sizes.map(async bytes => {
      await store.putAsync(new Uint8Array(bytes), { timeout: 30_000 });
      order.push(bytes);
    });
    await Bun.sleep(50);
    expect(order).toEqual([]);
    // The space that is kept for the first waiter covers at most one of the two.
    store.free(refs.shift()!);
    store.free(refs.pop()!);
    await waiting.at(-1);
    expect(order).toEqual([70_000]);
    for (const ref of refs) store.free(ref);
    await Promise.all(waiting);
    store.check();
  }
}, 60_000);

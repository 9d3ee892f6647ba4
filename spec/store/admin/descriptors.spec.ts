import { expect, test } from "bun:test";
import { closeSync, fstatSync, openSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Channel } from "../../../src/channel/index.ts";
import { type Store, StoreClosedError } from "../../../src/index.ts";
import { load } from "../../../src/snapshot/index.ts";
import { Counter, Lock, listLocks, RateLimiter, Semaphore } from "../../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../fresh.ts";
import { startProcess } from "../process.ts";

cleanUpAfterEach();

/** The descriptors of this process that refer to the file. */
function descriptorsOf(file: string): number[] {
  const { dev, ino } = statSync(file);
  return readdirSync("/proc/self/fd")
    .map(Number)
    .filter(fd => {
      try {
        const info = fstatSync(fd);
        return info.dev === dev && info.ino === ino;
      } catch {
        return false;
      }
    });
}

test("the store and the program's files stay intact after the program closes the store's descriptors", async () => {
  const store = freshStore({ capacity: "64MiB" });
  const numbers = descriptorsOf(join(directory, `${encodeURIComponent(store.name)}.plasmid`));
  expect(numbers.length).toBe(3);
  for (const fd of numbers) closeSync(fd);
  const files = numbers.map((_, i) => join(directory, `notes-${i}`));
  const opened = files.map(file => {
    writeFileSync(file, "the program's own");
    return openSync(file, "r+");
  });
  expect([...opened].sort()).toEqual([...numbers].sort());

  const ref = store.put(new Uint8Array(8 << 20).fill(7), { name: "large", pin: true });
  expect(store.peek(ref)!.every(byte => byte === 7)).toBe(true);
  // Another process sees a living client, and needs space that only a dead one would release.
  const other = startProcess(
    ({ plasmid, say }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      for (let i = 0; i < 20; i++) store.put(i);
      say({ clients: store.stats().clients, first: (store.peek("large") as Uint8Array)[0]! });
    },
    store.name,
    directory,
  );
  expect(await other.json<unknown>()).toEqual({ clients: 2, first: 7 });
  store.check();
  expect(sameStore(store).peek("large")).toBeDefined();
  for (const file of files) expect(readFileSync(file, "utf8")).toBe("the program's own");
  store.close();
  for (const fd of opened) closeSync(fd);
  for (const file of files) rmSync(file);
});

/** The descriptors of this process that are sockets. */
function sockets(): number[] {
  return readdirSync("/proc/self/fd")
    .map(Number)
    .filter(fd => {
      try {
        return fstatSync(fd).isSocket();
      } catch {
        return false;
      }
    });
}

for (const reused of [false, true]) {
  const how = reused ? "closed and reused" : "closed";
  test(`a get continues after the program has ${how} the descriptor that wakes it`, async () => {
    const before = sockets();
    const store = freshStore();
    const numbers = sockets().filter(fd => !before.includes(fd));
    expect(numbers.length).toBeGreaterThan(0);
    // After this turn of the event loop, the loop waits for the socket.
    expect(await store.wait(["late"], { timeout: 1 })).toEqual({ ready: [], pending: ["late"] });
    const late = store.get("late");
    for (const fd of numbers) closeSync(fd);
    const file = join(directory, "notes");
    writeFileSync(file, "the program's own");
    const opened = reused ? numbers.map(() => openSync(file, "r+")) : [];
    if (reused) expect([...opened].sort()).toEqual([...numbers].sort());
    // The next store may get the same descriptor numbers.
    const second = freshStore();
    const soon = second.get("soon");
    setTimeout(() => second.put(1, { name: "soon", pin: true }), 0);
    expect(await soon).toBe(1);

    startProcess(
      ({ plasmid }, name, directory) => {
        plasmid.Store.open(name, { directory, mustExist: true }).put("value", { name: "late", pin: true });
      },
      store.name,
      directory,
    );
    expect(await late).toBe("value");
    store.close();
    for (let i = 0; i < 3; i++) {
      Bun.gc(true);
      await Bun.sleep(0);
    }
    for (const fd of opened) {
      expect(fstatSync(fd).ino).toBe(statSync(file).ino);
      closeSync(fd);
    }
    expect(readFileSync(file, "utf8")).toBe("the program's own");
    rmSync(file);
  });
}

/** Each uses a structure, and returns a function that uses it again, which also keeps it from being collected. */
const USES: Record<string, (store: Store) => Promise<() => unknown>> = {
  async "a lock"(store) {
    (await Lock.acquire(store, "job")).release();
    return () => Lock.acquire(store, "job");
  },
  async "a semaphore that is still held"(store) {
    const semaphore = new Semaphore(store, "pool", { permits: 1 });
    const permit = await semaphore.acquire();
    expect(listLocks(store)).toHaveLength(1);
    return () => {
      permit.release();
      return semaphore.acquire();
    };
  },
  async "many counters"(store) {
    const counters = Array.from({ length: 600 }, (_, i) => new Counter(store, `hits ${i % 2}`));
    return () => counters.map(counter => counter.add());
  },
  async "a rate limiter"(store) {
    const limiter = new RateLimiter(store, "users", { limit: 5, window: "1m" });
    limiter.take("ada");
    return () => limiter.take("ada");
  },
  async "a channel that is still open"(store) {
    const channel = Channel.open(store, "jobs", { capacity: 4 });
    await channel.sendMany([1, 2]);
    const messages = channel[Symbol.asyncIterator]();
    await messages.next();
    return async () => {
      using _ = channel;
      expect(channel.options.capacity).toBe(4);
      await messages.next();
    };
  },
  async "load with once"(store) {
    const loadOnce = () => load(store, join(directory, "missing.save"), { once: true });
    await loadOnce();
    return loadOnce;
  },
};

test.each(Object.keys(USES))("closing a store releases its file after it has used %s", async name => {
  const store = freshStore();
  const file = join(directory, `${encodeURIComponent(store.name)}.plasmid`);
  const useAgain = await USES[name]!(store);
  store.close();
  expect(descriptorsOf(file)).toEqual([]);
  expect(readFileSync("/proc/self/maps", "utf8")).not.toContain(file);
  await expect(Promise.try(useAgain)).rejects.toThrow(StoreClosedError);
});

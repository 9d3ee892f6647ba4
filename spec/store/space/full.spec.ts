import { expect, spyOn, test } from "bun:test";
import {
  AbortedError,
  InvalidArgumentError,
  type ObjectRef,
  type Store,
  StoreClosedError,
  StoreFullError,
  TableFullError,
} from "../../../src/index.ts";
import { scaled } from "../../support/long.ts";
import { FOREVER_MS } from "../../support/until.ts";
import { cleanUpAfterEach, directory, freshStore, repetitions, sameStore } from "../fresh.ts";
import { type Body, startProcess, startWorker } from "../process.ts";

cleanUpAfterEach();

test(`a store of 16 MiB accepts ${scaled("500,000", "10^7")} puts in one synchronous loop`, () => {
  const store = freshStore({ capacity: "16MiB" });
  const puts = repetitions(scaled(500_000, 10_000_000));
  for (let i = 0; i < puts; i++) store.put(0);
  expect(store.stats().sealedTotal).toBe(puts);
  store.check();
}, 300_000);

test("a loop whose refs fill the table needs a full collection only occasionally", () => {
  const store = freshStore({ capacity: "1MiB" });
  using everything = spyOn(Bun, "gc");
  const putAll = () => {
    for (let i = 0; i < 64 * 4_096; i++) store.put(i, { name: "last", replace: true });
  };
  putAll();
  expect(everything.mock.calls.length).toBeWithin(1, 16);

  // These objects are old, and garbage later. The table has almost no free slots until they are collected.
  let old: ObjectRef[] = Array.from({ length: 4_000 }, (_, i) => store.put(i));
  Bun.gc(true);
  expect(old.length).toBe(4_000);
  old = [];
  putAll();
  expect(store.peek("last")).toBe(64 * 4_096 - 1);
  expect(everything.mock.calls.length).toBeWithin(2, 32);
  store.check();
}, 60_000);

test("one synchronous loop can put values of many sizes whose total exceeds the capacity", () => {
  const store = freshStore({ capacity: "16MiB" });
  for (let i = 0; i < repetitions(scaled(3000, 20_000)); i++) {
    const bytes = (i * 7919) % 100_000;
    const ref = store.put(new Uint8Array(bytes).fill(i));
    if (i % 10 === 0 && bytes > 0 && store.peek(ref)![bytes - 1] !== i % 256) throw new Error(`object ${i} is wrong`);
  }
  store.check();
}, 60_000);

test("the error of a store that is full of referenced objects names their holders", () => {
  // No other thread could free anything, so the put must not wait.
  const store = freshStore({ capacity: "4MiB", fullTimeout: FOREVER_MS });
  store.put(new Uint8Array(500_000), { pin: true });
  const refs: ObjectRef[] = [store.put(new Uint8Array(600_000))];
  store.put([store.put(new Uint8Array(700_000))], { name: "outer", pin: true });
  using lease = store.lease(refs[0]!);
  using draft = store.allocate(Uint8Array, 400_000);
  let error: unknown;
  try {
    for (let i = 0; i < 20; i++) refs.push(store.put(new Uint8Array(500_000)));
  } catch (thrown) {
    error = thrown;
  }
  expect(error).toBeInstanceOf(StoreFullError);
  const full = error as StoreFullError;
  expect(full.code).toBe("ERR_PLASMID_STORE_FULL");
  expect(full.bytes).toBeGreaterThanOrEqual(500_000);
  expect(full.largest).toBeLessThan(500_000);
  const [nobody, me] = full.holders;
  expect(nobody!.leasedCount).toBe(2);
  expect(nobody!.handledCount).toBe(1);
  const mine = full.holders.find(({ pid }) => pid === process.pid)!;
  expect(me).toBe(mine);
  expect(mine.leasedCount).toBe(1);
  expect(mine.draftCount).toBe(1);
  expect(mine.handledCount).toBeGreaterThanOrEqual(refs.length);
  expect(full.message).toContain(`pid ${process.pid}`);
  expect(full.message).toContain("pinned 2");
  expect(lease.value instanceof Uint8Array && draft.view.length).toBe(400_000);
  store.check();
});

test("the error of a fragmented store says so, and names a capacity that works", () => {
  const replaceBeside = (store: Store) => {
    for (let i = 0; i < 6; i++) {
      store.put(new Uint8Array(4_100_000), { name: "matrix", replace: true, pin: "name" })[Symbol.dispose]();
      // The first one lands in the place of the old version.
      if (i > 0) store.put("x".repeat(10_000), { pin: true });
    }
  };
  const store = freshStore({ capacity: "10MiB", fullTimeout: 0 });
  const advice =
    /6\.1 MiB is available but fragmented, and a capacity of "15MiB" .* 3\.9 MiB requested, the largest free extent is slightly too small/;
  expect(() => replaceBeside(store)).toThrow(advice);
  expect(() => store.put(new Uint8Array(7_000_000))).toThrow("is full (capacity 10.0 MiB):");
  replaceBeside(freshStore({ capacity: "15MiB", fullTimeout: 0 }));
  if (!store.shared) return;
  store.resize("15MiB");
  replaceBeside(store);
});

test("evictable objects between scattered pins count as fragmented space", () => {
  const store = freshStore({ capacity: "4MiB", fullTimeout: 0 });
  for (let i = 0; i < 7; i++) {
    store.put(new Uint8Array(500_000), { pin: false })[Symbol.dispose]();
    store.put(new Uint8Array(20_000), { pin: true });
  }
  expect(() => store.put(new Uint8Array(2_000_000))).toThrow("fragmented");
});

test("values that exceed the capacity, alone or together, are refused", async () => {
  const store = freshStore({ capacity: "1MiB", fullTimeout: 10 });
  expect(() => store.put(new Uint8Array(2 ** 21))).toThrow(StoreFullError);
  expect(() => store.allocate(Uint8Array, 2 ** 21)).toThrow(StoreFullError);
  expect(() => store.putMany([new Uint8Array(700_000), new Uint8Array(700_000)])).toThrow(StoreFullError);
  await expect(store.putAsync(new Uint8Array(2 ** 21), { timeout: 20 })).rejects.toThrow(StoreFullError);
  store.check();
});

test("a full object table causes an error until some refs are collected", () => {
  const store = freshStore({ capacity: "4MiB", maxObjects: 100, fullTimeout: 10 });
  const refs: ObjectRef[] = [];
  expect(() => {
    for (let i = 0; i < 200; i++) refs.push(store.put(i));
  }).toThrow(TableFullError);
  expect(refs.length).toBeGreaterThanOrEqual(99);
  refs.length = 50;
  refs.push(store.put("room again"));
  expect(store.peek(refs.at(-1)!)).toBe("room again");
  store.check();
});

test("objects with pin: false are evicted, the least recently used first", () => {
  const store = freshStore({ capacity: "1MiB" });
  for (let i = 0; i < 8; i++) store.put(new Uint8Array(100_000).fill(i), { name: `cache/${i}`, pin: false });
  Bun.gc(true);
  // The objects are used in this order, so 2 is evicted first, and 0 and 1 stay.
  for (const i of [2, 3, 4, 5, 6, 7, 0, 1]) store.lease(`cache/${i}`).release();
  for (let i = 8; i < 12; i++) {
    store.put(new Uint8Array(100_000).fill(i), { name: `cache/${i}`, pin: false });
    Bun.gc(true);
  }
  const there = Array.from({ length: 12 }, (_, i) => i).filter(i => store.contains(`cache/${i}`));
  expect(there).toContain(0);
  expect(there).toContain(1);
  expect(there).toContain(11);
  expect(there).not.toContain(2);
  store.check();
});

test("the garbage of an idle process is collected when another process needs space", async () => {
  const store = freshStore({ capacity: "8MiB", fullTimeout: 5000 });
  const child = startProcess(
    async ({ plasmid, say, hear }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      // Held until the store is full, or the engine could collect them during the loop.
      const views = Array.from({ length: 7 }, (_, i) => store.peek(store.put(new Uint8Array(1_000_000).fill(i)))!);
      if (views.some((view, i) => view[5] !== i)) throw new Error("wrong");
      say(store.stats().leases);
      views.length = 0;
      await hear();
    },
    store.name,
    directory,
  );
  expect(Number(await child.line())).toBe(7);
  // All of it is garbage in the other process, which collects it only on request.
  const refs = Array.from({ length: 6 }, (_, i) => store.put(new Uint8Array(1_000_000).fill(i)));
  expect(refs.map(ref => store.peek(ref)![999_999])).toEqual([0, 1, 2, 3, 4, 5]);
  store.check();
});

test("two synchronous loops free space for each other", async () => {
  const rounds = 300;
  const store = freshStore({ capacity: "8MiB", fullTimeout: 10_000 });
  const child = startProcess(
    ({ plasmid, say }, name, directory, rounds) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      say("open");
      for (let i = 0; i < rounds; i++) {
        const { array } = store.getSync<{ array: Uint8Array }>(`question/${i}`, { timeout: 10_000 });
        if (array[59_999] !== i % 256) throw new Error("wrong");
        store.free(`question/${i}`);
        store.put(i, { name: `answer/${i}`, pin: true });
      }
      say("done");
    },
    store.name,
    directory,
    rounds,
  );
  await child.line();
  for (let i = 0; i < rounds; i++) {
    store.put({ array: new Uint8Array(60_000).fill(i) }, { name: `question/${i}`, pin: true });
    expect(store.getSync<number>(`answer/${i}`, { timeout: 10_000 })).toBe(i);
    store.free(`answer/${i}`);
  }
  expect(await child.line()).toBe("done");
  store.check();
}, 30_000);

// Leases 5 of 8 MB, and drops the leases. Only the thread itself can collect this garbage, when a request arrives.
const keepGarbage: Body<[string, string, string]> = async ({ plasmid, say }, name, directory, how) => {
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  store.put(1, { name: "small", pin: true });
  store.put(new Uint8Array(40_000), { name: "large", pin: true });
  const lease = (i: number) => store.peek(store.put(new Uint8Array(1_000_000).fill(i)))![5];
  for (let i = 0; i < 5; i++) if (lease(i) !== i) throw new Error("wrong");
  say("garbage");
  const loops: Record<string, () => void> = {
    blocks: () => say(store.getSync("end", { timeout: 20_000 })),
    peeks: () => store.lease("large").release(),
    rereads: () => void store.peek("large"),
    puts: () => store.free(store.put(new Uint8Array(40_000))),
    builds: () => store.allocate(Uint8Array, 100).abort(),
  };
  do loops[how]!();
  while (how !== "blocks" && store.peek("end") === undefined);
};

for (const how of ["blocks", "peeks", "rereads", "puts", "builds"]) {
  test(`if a thread only ${how} and never returns to its event loop, its garbage is still collected`, async () => {
    const store = freshStore({ capacity: "8MiB", fullTimeout: 10_000 });
    const child = startProcess(keepGarbage, store.name, directory, how);
    expect(await child.line()).toBe("garbage");
    await Bun.sleep(20);
    const refs = Array.from({ length: 6 }, () => store.put(new Uint8Array(1_000_000)));
    store.put("over", { name: "end", pin: true });
    expect(refs.length).toBe(6);
    expect(await child.exited).toBe(0);
    store.check();
  });
}

const keepHalf: Body<[string, string]> = ({ plasmid, say }, name, directory) => {
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  const lease = (i: number) => store.peek(store.put(new Uint8Array(1_000_000).fill(i)))![5];
  for (let i = 0; i < 3; i++) if (lease(i) !== i) throw new Error("wrong");
  say("garbage");
  say(store.getSync("end", { timeout: 20_000 }));
  store.close();
};

test("each Worker collects its own garbage when another thread needs space", async () => {
  const store = freshStore({ capacity: "8MiB", fullTimeout: 10_000 });
  const workers = [0, 1].map(() => startWorker(keepHalf, store.name, directory));
  for (const worker of workers) expect(await worker.next()).toBe("garbage");
  await Bun.sleep(20);
  const refs = Array.from({ length: 6 }, () => store.put(new Uint8Array(1_000_000)));
  store.put("over", { name: "end", pin: true });
  for (const worker of workers) {
    expect(await worker.next()).toBe("over");
    await worker.end();
  }
  expect(refs.length).toBe(6);
  store.check();
});

test("a put that waits for space notices dead processes and reclaims their space", async () => {
  const dieSoon: Body<[string, string]> = ({ plasmid, say }, name, directory) => {
    const store = plasmid.Store.open(name, { directory, mustExist: true });
    const leases = Array.from({ length: 6 }, (_, i) => store.lease(store.put(new Uint8Array(1_000_000).fill(i))));
    say(leases.length);
    Bun.sleepSync(300);
    process.kill(process.pid, "SIGKILL");
    say(leases.length); // keeps the leases from the collector until here
  };
  const store = freshStore({ capacity: "8MiB", fullTimeout: 600_000 });
  const child = startProcess(dieSoon, store.name, directory);
  expect(await child.line()).toBe("6");
  store.free(store.put(new Uint8Array(4_000_000)));
  store.check();
}, 60_000);

test("a put frees the objects of a dead process immediately, without a wait", async () => {
  const fill: Body<[string, string]> = async ({ plasmid, say, hear }, name, directory) => {
    const store = plasmid.Store.open(name, { directory, mustExist: true });
    const leases = Array.from({ length: 6 }, (_, i) => store.lease(store.put(new Uint8Array(1_000_000).fill(i))));
    say(leases.length);
    await hear();
    say(leases.length); // keeps the leases from the collector until here
  };
  const store = freshStore({ capacity: "8MiB", fullTimeout: 0 });
  for (const put of [
    async () => store.put(new Uint8Array(4_000_000)),
    () => store.putAsync(new Uint8Array(4_000_000), { timeout: 0 }),
  ]) {
    const child = startProcess(fill, store.name, directory);
    expect(await child.line()).toBe("6");
    await expect(put()).rejects.toBeInstanceOf(StoreFullError);
    await child.kill();
    store.free(await put());
    store.check();
  }
});

test("putAsync waits for space that another process frees", async () => {
  const store = freshStore({ capacity: "4MiB", fullTimeout: 10 });
  const child = startProcess(
    async ({ plasmid, say, hear }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      const lease = store.lease(store.put(new Uint8Array(3_000_000)));
      say("leased");
      await hear();
      lease.release();
      await hear();
    },
    store.name,
    directory,
  );
  await child.line();
  expect(() => store.put(new Uint8Array(2_000_000))).toThrow(StoreFullError);
  const controller = new AbortController();
  const abandoned = store.putAsync(new Uint8Array(2_000_000), { signal: controller.signal }).catch(error => error);
  const value = new Uint8Array(2_000_000).fill(4);
  const waiting = store.putAsync({ value }, { name: "late" });
  await Bun.sleep(20);
  controller.abort();
  expect(await abandoned).toBeInstanceOf(AbortedError);
  child.send("release");
  const ref = await waiting;
  expect(store.peek(ref)!.value[1_999_999]).toBe(4);
  expect(store.peek<{ value: Uint8Array }>("late")!.value.length).toBe(2_000_000);
  store.check();
});

test("trim returns free pages at the end of the heap to the system", () => {
  const store = freshStore({ capacity: "64MiB" });
  const ref = store.put(new Uint8Array(40_000_000));
  const before = store.stats().committed;
  store.free(ref);
  expect(store.trim()).toBeGreaterThan(30_000_000);
  expect(store.stats().committed).toBeLessThan(before - 30_000_000);
  store.check();
  expect(store.peek(store.put(new Uint8Array(40_000_000).fill(1)))![39_999_999]).toBe(1);
});

test('trim with unit: "bytes" returns the number of released bytes', () => {
  const store = freshStore({ capacity: "64MiB" });
  store.free(store.put(new Uint8Array(40_000_000)));
  const before = store.stats().committed;
  const bytes = store.trim({ unit: "bytes" });
  expect(bytes).toBe(before - store.stats().committed);
  expect(bytes).toBeGreaterThan(30_000_000);
  expect(store.trim({ unit: "bytes" })).toBe(0);
  expect(() => store.trim({ unit: "MiB" } as never)).toThrow(InvalidArgumentError);
  store.close();
  expect(() => store.trim({ unit: "bytes" })).toThrow(StoreClosedError);
});

test("trim returns the free space that lies before the last object, and counts it once", () => {
  const store = freshStore({ capacity: "64MiB" });
  const first = store.put(new Uint8Array(20_000_000));
  const last = store.put(new Uint8Array(40_000));
  store.free(first);
  expect(store.trim({ unit: "bytes" })).toBeGreaterThan(20_000_000);
  expect(store.trim({ unit: "bytes" })).toBe(0);
  const { committed } = store.stats();
  expect(committed).toBeLessThan(500_000);
  store.free(last);
  expect(store.trim({ unit: "bytes" })).toBe(committed);
});

test("space that is preallocated for small puts is available to other puts", () => {
  const store = freshStore({ capacity: "8MiB" });
  const other = sameStore(store);
  const refs = Array.from({ length: 100 }, (_, i) => store.put(i));
  expect(other.stats().objects).toBe(100);
  expect(other.stats().sealedTotal).toBe(100);
  expect([...other.objects()].length).toBe(100);
  store.check();
  for (const ref of refs) store.free(ref);
  // This needs the whole heap, with the space that `store` has preallocated.
  const draft = other.allocateUnsafe(Uint8Array, 2 ** 23 - 4096);
  draft.abort();
  for (let i = 0; i < 200; i++) expect(store.peek(store.put(i))).toBe(i);
  store.check();
});

test("space that is preallocated for small puts does not split an emptied store", () => {
  const MIB = 2 ** 20;
  const store = freshStore({ capacity: "8MiB", fullTimeout: 0 });
  const first = store.put(new Uint8Array(2 * MIB));
  const small = Array.from({ length: 100 }, (_, i) => store.put(i));
  for (const ref of [first, ...small]) store.free(ref);
  for (const _ of [1, 2]) store.put(new Uint8Array(3.5 * MIB), { pin: true });
  store.check();
});

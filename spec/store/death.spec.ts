import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { LockTimeoutError, ObjectLostError, Store } from "../../src/index.ts";
import { scaled } from "../support/long.ts";
import { seeded } from "../support/random.ts";
import { until } from "../support/until.ts";
import { cleanUpAfterEach, collected, directory, freshName, freshStore, withSegment } from "./fresh.ts";
import { lockOwner, stopInLock } from "./lock-holder.ts";
import { type Body, startProcess, startWorker } from "./process.ts";

cleanUpAfterEach();

/** Holds refs, a lease, a view, a draft, a pending get and a pin, and reports the draft. */
const holder: Body<[string, string]> = async ({ plasmid, say, hear }, name, directory) => {
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  const held = {
    refs: store.putMany(Array.from({ length: 500 }, (_, i) => i)),
    lease: store.lease("shared"),
    view: store.peek(store.put(new Uint8Array(1_000_000).fill(9))),
    draft: store.allocate(Uint8Array, 500_000, { name: "draft" }),
    waiting: store.get("never").catch(() => {}),
  };
  store.pin("shared");
  say([held.draft.ref.toString(), process.pid]);
  await hear();
  say(held.view?.length);
};

/** Expects that the store reclaims everything from a dead process except its pin. */
async function reclaimed(store: Store, draft: string): Promise<void> {
  expect(await store.get(store.parse(draft), { timeout: 5000 }).catch(error => error)).toBeInstanceOf(ObjectLostError);
  expect(
    await collected(() => {
      store.put(0);
      return store.holders().every(({ pid }) => pid === 0 || pid === process.pid);
    }, 300),
  ).toBe(true);
  // Its pin stays, because no process owns it.
  const shared = [...store.objects()].find(({ name }) => name === "shared")!;
  expect(shared.pins).toBe(2);
  expect(shared.leases).toBe(0);
  expect(store.find("draft")).toBeUndefined();
  store.put("mine", { name: "draft" });
  store.check();
}

test("after kill -9 of a process with leases, handles and a draft, only its pin is left", async () => {
  const store = freshStore();
  store.put(new Uint8Array(100_000).fill(1), { name: "shared", pin: true });
  const child = startProcess(holder, store.name, directory);
  const [draft] = await child.json<[string, number]>();
  const bound = store.parse(draft);
  expect(store.stats().clients).toBe(2);
  expect(store.holders().find(({ pid }) => pid === child.pid)?.draftBytes).toBeGreaterThanOrEqual(500_000);
  await child.kill();
  await reclaimed(store, bound.toString()).catch(async error => {
    // The ref could be gone already when it is parsed.
    if (!(error instanceof ObjectLostError)) throw error;
  });
  expect(store.stats().reapedTotal).toBe(1);
  expect(store.stats().clients).toBe(1);
  store.check();
});

test("after a Worker with leases, handles and a draft exits, only its pin is left", async () => {
  const store = freshStore();
  store.put(new Uint8Array(100_000).fill(1), { name: "shared", pin: true });
  const before = store.stats();
  const worker = startWorker(holder, store.name, directory);
  const [draft] = await worker.next<[string, number]>();
  const waiting = store.get(store.parse(draft), { timeout: 10_000 }).catch(error => error);
  await worker.end();
  expect(await waiting).toBeInstanceOf(ObjectLostError);
  expect(
    await collected(() => {
      const { leases, handles } = store.stats();
      return leases === before.leases && handles <= before.handles + 2;
    }, 300),
  ).toBe(true);
  expect([...store.objects()].find(({ name }) => name === "shared")!.pins).toBe(2);
  store.put("mine", { name: "draft" });
  store.check();
});

test("after kill -9 of the lock holder, the other processes continue", async () => {
  const store = freshStore();
  const ref = store.put("before");
  for (let turn = 0; turn < 3; turn++) {
    const child = startProcess(
      async ({ plasmid, Segment, say }, name, directory) => {
        const store = plasmid.Store.open(name, { directory, mustExist: true });
        store.put("by the dead", { name: "left", replace: true });
        const segment = Segment.open(directory, name, {
          capacity: 0,
          maxObjects: 0,
          maxClients: 0,
          lockTimeoutMs: 0,
          flags: 0,
        });
        say(store.internals.structures.clientId());
        segment.core.plasmid_test_hold_lock(segment.at, 60_000);
      },
      store.name,
      directory,
    );
    const id = await child.json<number>();
    await until(() => lockOwner(store) === id);
    const killed = child.kill();
    store.put(`turn ${turn}`, { name: "after", replace: true });
    await killed;
    expect(store.peek("after")).toBe(`turn ${turn}`);
    expect(store.peek(ref)).toBe("before");
    expect(store.peek("left")).toBe("by the dead");
    expect(store.stats().recoveredTotal).toBe(turn + 1);
    store.check();
  }
});

test("a Worker that is terminated while it has the lock releases it first", async () => {
  const store = freshStore();
  const worker = startWorker(
    ({ Segment, say }, name, directory) => {
      const settings = { capacity: 0, maxObjects: 0, maxClients: 0, lockTimeoutMs: 0, flags: 0 };
      const segment = Segment.open(directory, name, settings);
      say("holding");
      segment.core.plasmid_test_hold_lock(segment.at, 300);
    },
    store.name,
    directory,
  );
  await worker.next();
  await Bun.sleep(20);
  worker.worker.terminate();
  store.put("after", { name: "n" });
  expect(store.peek("n")).toBe("after");
  store.check();
});

test("a stopped lock holder causes a timeout, is not reaped, and can continue", async () => {
  const store = freshStore({ lockTimeout: 200 });
  const small = store.put("small");
  const resume = await stopInLock(store);
  const begin = performance.now();
  // The message has the limit that the core applied.
  expect(() => store.put(1)).toThrow("has held the lock for more than 200 ms");
  expect(performance.now() - begin).toBeGreaterThan(150);
  // A get needs no lock.
  expect(store.peek(small)).toBe("small");
  await Bun.sleep(500);
  expect(() => store.put(1)).toThrow(LockTimeoutError);
  await resume("n");
  expect(store.peek("n")).toBe("went on");
  expect(store.stats().reapedTotal).toBe(0);
  expect(store.stats().recoveredTotal).toBe(0);
  store.check();
});

test(
  "a store stays consistent when processes are killed at random moments",
  seeded(1, async seed => {
    const store = freshStore({ capacity: "8MiB" });
    const kept = store.put("kept", { name: "kept", pin: true });
    for (let turn = 0; turn < scaled(4, 12); turn++) {
      const child = startProcess(
        ({ plasmid, say }, name, directory, seed) => {
          const store = plasmid.Store.open(name, { directory, mustExist: true });
          say("working");
          const refs: unknown[] = [];
          for (let i = seed; ; i = (i * 1103515245 + 12345) % 2147483648) {
            const value = i % 5 === 0 ? new Uint8Array(i % 100_000) : [i, refs[i % 50]].filter(Boolean);
            try {
              refs[i % 50] = store.put(value, { name: `n/${i % 20}`, replace: true });
            } catch (error) {
              // A contained object may have been freed by its name.
              if (!(error instanceof plasmid.FreedError)) throw error;
              refs[i % 50] = undefined;
            }
            if (i % 7 === 0) store.free(`n/${i % 20}`);
            if (i % 11 === 0) store.allocate(Uint8Array, i % 50_000);
            store.peek(`n/${(i >> 3) % 20}`);
          }
        },
        store.name,
        directory,
        turn * 7919 + seed,
      );
      await child.line();
      await Bun.sleep(20 + turn * 9);
      await child.kill();
      store.put(turn);
      store.check();
      expect(store.peek(kept)).toBe("kept");
    }
    // plasmid_reap notices the dead client.
    withSegment(store.name, segment => segment.core.plasmid_reap(segment.at));
    expect(store.stats().clients).toBe(1);
  }),
  60_000,
);

test("the name that a draft reserved is free again after its process dies", async () => {
  const store = freshStore();
  const child = startProcess(
    async ({ plasmid, say, hear }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      const draft = store.allocate(Uint8Array, 10, { name: "n" });
      say("reserved");
      await hear();
      draft.seal();
    },
    store.name,
    directory,
  );
  await child.line();
  const waiting = store.get("n", { timeout: 10_000 });
  await child.kill();
  const free = () => {
    try {
      store.put("mine", { name: "n" });
      return true;
    } catch {
      return false;
    }
  };
  expect(await collected(free, 500)).toBe(true);
  expect(await waiting).toBe("mine");
  expect(Store.list({ directory })).toEqual([store.name]);
  store.check();
});

test("an exit also closes a Store that was garbage collected, so that reaping need not visit all slots", async () => {
  const store = freshStore();
  store.put(new Uint8Array(100_000), { name: "large", pin: true });
  const child = startProcess(
    async ({ plasmid }, name, directory) => {
      const read = () => plasmid.Store.open(name, { directory, mustExist: true }).getSync("large");
      Object.assign(globalThis, { view: read(), lastStore: undefined });
      for (let i = 0; i < 3; i++) {
        await Bun.sleep(1);
        Bun.gc(true);
      }
    },
    store.name,
    directory,
  );
  expect(await child.exited).toBe(0);
  // `clients_at` in the plan, and `held_check` in the second client's record. Reaping leaves that in place.
  const file = readdirSync(directory).find(name => decodeURIComponent(name).startsWith(store.name))!;
  const bytes = new DataView(Bun.mmap(join(directory, file)).buffer);
  expect(bytes.getBigUint64(Number(bytes.getBigUint64(48, true)) + 192 + 56, true)).not.toBe(0n);
});

test("process.exit closes the stores of running Workers, and is not reported as a death", async () => {
  const store = freshStore();
  const events = store.subscribe({ kinds: ["death", "seal"] });
  const name = freshName();
  const child = startProcess(
    ({ plasmid, say }, shared, name, directory, index) => {
      const body = `
        const { Store } = await import(${JSON.stringify(index)});
        const directory = ${JSON.stringify(directory)};
        const shared = Store.open(${JSON.stringify(shared)}, { directory, mustExist: true });
        const own = Store.open(${JSON.stringify(name)}, { directory, capacity: "4MiB", lifetime: "last-close" });
        const view = shared.peek(shared.put(new Uint8Array(100_000)));
        postMessage(view.length);
        for (;;) own.put(1);
      `;
      // This thread opens one of the two stores. Only its Workers open the other.
      const mine = plasmid.Store.open(shared, { directory, mustExist: true });
      let running = 0;
      for (let i = 0; i < 2; i++) {
        const worker = new Worker(URL.createObjectURL(new Blob([body], { type: "application/javascript" })));
        worker.onmessage = () => {
          if (++running < 2) return;
          say(mine.stats().clients);
          process.exit(0);
        };
      }
    },
    store.name,
    name,
    directory,
    join(import.meta.dir, "..", "..", "src", "index.ts"),
  );
  expect(await child.json<number>()).toBe(2);
  expect(await child.exited).toBe(0);
  expect(Store.list({ directory })).not.toContain(name);
  expect(store.stats().clients).toBe(1);
  // Node.js stops its Workers before it exits, which leaves nothing to reap.
  const reaped = process.versions.bun === undefined ? 0 : 1;
  expect(await collected(() => store.stats().reapedTotal === reaped, 500)).toBe(true);
  store.put("last");
  for await (const event of events) {
    expect(event.kind).toBe("seal");
    if (event.kind === "seal" && event.pid === process.pid) break;
  }
  store.check();
}, 30_000);

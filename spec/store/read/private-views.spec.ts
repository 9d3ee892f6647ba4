// Objects that only views of this process keep are moved to private memory, which frees their space.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { InvalidArgumentError, type Store, StoreFullError } from "../../../src/index.ts";
import { defaultPrivateViews } from "../../../src/store/options.ts";
import { scaled } from "../../support/long.ts";
import { slowAddon } from "../../support/slow-addon.ts";
import { cleanUpAfterEach, directory, freshStore } from "../fresh.ts";
import { startProcess } from "../process.ts";

cleanUpAfterEach();

const BYTES = 900_000;

/** Puts an array of `i` and gets it. */
const WAYS: Record<string, (store: Store, i: number) => Promise<Uint8Array>> = {
  put: (store, i) => store.get(store.put(new Uint8Array(BYTES).fill(i))),
  putAsync: async (store, i) => store.get(await store.putAsync(new Uint8Array(BYTES).fill(i))),
  allocateUnsafe: async (store, i) => {
    const draft = store.allocateUnsafe(Uint8Array, BYTES);
    draft.view.fill(i);
    return await store.get(draft.seal());
  },
  putMany: async (store, i) => {
    const [first, second] = store.putMany([0, 1].map(() => new Uint8Array(BYTES / 2).fill(i)));
    await store.get(first!);
    return await store.get(second!);
  },
  "put under a name": (store, i) => {
    store.put({ bytes: new Uint8Array(BYTES).fill(i) }, { name: `n/${i}`, pin: false });
    return store.get<{ bytes: Uint8Array }>(`n/${i}`).then(({ bytes }) => bytes);
  },
  "put, and the view is written to": async (store, i) => {
    const view = await store.get(store.put(new Uint8Array(BYTES)));
    return view.fill(i);
  },
};

for (const [way, get] of Object.entries(WAYS)) {
  test(`an async loop that keeps no views never fills a small store (${way})`, async () => {
    for (const capacity of [2_500_000, 2_800_000]) {
      const store = freshStore({ capacity });
      for (let i = 0; i < 15; i++) {
        const view = await get(store, i);
        if (!Buffer.alloc(view.length, i).equals(view)) throw new Error(`object ${i} is wrong`);
      }
      store.check();
    }
  }, 60_000);
}

// The loop runs in its own program, because the engine then compiles its functions, and keeps their arguments meanwhile.
test("an async loop that keeps no views can continue in a store with space for one object", () => {
  const program = join(import.meta.dir, "../keeps-nothing.ts");
  const { stdout } = Bun.spawnSync([process.execPath, program, directory], { stderr: "inherit" });
  expect(stdout.toString()).toBe("220\n");
}, 120_000);

test("views move to private memory up to the limit, even while native code reads them", async () => {
  const addon = slowAddon();
  const store = freshStore({ capacity: 2_500_000, privateViews: "3MB", fullTimeout: 0 });
  const views: Uint8Array[] = [];
  const readings: Promise<number>[] = [];
  let error: unknown;
  try {
    for (let i = 0; i < 10; i++) {
      const view = store.peek(store.put(new Uint8Array(BYTES).fill(i)))!;
      readings.push(addon.read(view, i, 50));
      views.push(view);
    }
  } catch (thrown) {
    error = thrown;
  }
  expect(views.length).toBe(5); // three moved, two in the store
  expect(error).toBeInstanceOf(StoreFullError);
  expect((error as Error).message).toContain("private memory are limited to 3000000 bytes");
  expect((error as Error).message).toContain("privateViews");
  expect(await Promise.all(readings)).toEqual([0, 0, 0, 0, 0]);
  for (const [i, view] of views.entries()) expect(view.every(byte => byte === i)).toBe(true);
  store.check();
});

test("private views get an eighth of the memory limit, and at most 1 GiB", () => {
  const limits = [2 ** 30, Number.POSITIVE_INFINITY].map(memory => defaultPrivateViews(memory));
  expect(limits).toEqual(freshStore().shared ? [2 ** 27, 2 ** 30] : [0, 0]);
});

test("privateViews: 0 allows no private views, and an invalid size is refused", () => {
  const store = freshStore({ capacity: 2_500_000, privateViews: 0, fullTimeout: 0 });
  const views: unknown[] = [];
  expect(() => {
    for (let i = 0; i < 3; i++) views.push(store.peek(store.put(new Uint8Array(BYTES))));
  }).toThrow(StoreFullError);
  expect(views.length).toBe(2);
  expect(() => freshStore({ privateViews: "much" })).toThrow(InvalidArgumentError);
});

test("a process that is killed while its views move does not damage other objects", async () => {
  const store = freshStore({ capacity: 2_500_000 });
  const kept = store.put(new Uint8Array(300_000).fill(7));
  for (let i = 0; i < scaled(2, 5); i++) {
    const child = startProcess(
      async ({ plasmid, say }, name, directory) => {
        const store = plasmid.Store.open(name, { directory, mustExist: true, fullTimeout: 1000 });
        say("begins");
        for (;;) await store.get(store.put(new Uint8Array(900_000)));
      },
      store.name,
      directory,
    );
    await child.line();
    await Bun.sleep(20 + 17 * i);
    await child.kill();
    expect(store.peek(store.put(new Uint8Array(2_000_000).fill(i)))![1_999_999]).toBe(i);
    expect(store.peek(kept)!.every(byte => byte === 7)).toBe(true);
    store.check();
  }
}, 30_000);

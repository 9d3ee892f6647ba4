import { expect, test } from "bun:test";
import { CapacityError, InvalidArgumentError } from "../../../src/index.ts";
import { FIRST_RELEASE } from "../../compat/releases.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../fresh.ts";
import { type Body, startProcess } from "../process.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;

test("a resize gives a store in use more space", () => {
  const store = freshStore({ capacity: "1MiB" });
  const { maxObjects } = store.stats();
  const view = store.peek<Uint8Array>(store.put(new Uint8Array(600_000).fill(1), { pin: true }))!;
  const draft = store.allocate(Uint8Array, 100_000);
  expect(() => store.put(new Uint8Array(5 * MIB))).toThrow("resize()");
  store.resize("16MiB");
  expect(store.stats()).toMatchObject({ capacity: 16 * MIB, maxObjects: 4 * maxObjects, largest: expect.any(Number) });
  expect(store.stats().largest).toBeGreaterThan(15 * MIB);
  const large = store.put(new Uint8Array(5 * MIB).fill(2), { pin: true });
  draft.view.fill(3);
  expect(store.peek<Uint8Array>(draft.seal())!.every(byte => byte === 3)).toBe(true);
  expect(store.peek<Uint8Array>(large)!.every(byte => byte === 2)).toBe(true);
  expect(view.every(byte => byte === 1)).toBe(true);
  store.check();
});

test("a resized store can be opened with its first capacity, its current one, or none", () => {
  const store = freshStore({ capacity: "1MiB" });
  for (const capacity of ["2MiB", "4MiB"]) store.resize(capacity);
  for (const capacity of ["1MiB", "4MiB", undefined]) {
    expect(sameStore(store, { capacity }).stats().capacity).toBe(4 * MIB);
  }
  expect(() => sameStore(store, { capacity: "2MiB" })).toThrow(CapacityError);
});

test("an impossible new capacity is refused, and changes nothing", () => {
  const store = freshStore({ capacity: "2MiB" });
  expect(() => store.resize("1MiB")).toThrow(/cannot shrink: its capacity is 2097152 bytes/);
  expect(() => store.resize("1MiB")).toThrow(CapacityError);
  expect(() => store.resize("64GiB")).toThrow(/was created with 2 MiB and can grow to 8192 MiB/);
  for (const size of ["much", -1, Number.NaN, 0, "9TiB", undefined]) {
    expect(() => store.resize(size as string)).toThrow(InvalidArgumentError);
  }
  store.resize("2MiB");
  expect(store.stats().capacity).toBe(2 * MIB);
});

/** Fills the store, and waits for space for one more object. */
const waiter: Body<[string, string]> = async ({ plasmid, say }, name, directory) => {
  const store = plasmid.Store.open(name, { directory, capacity: "1MiB" });
  const kept = store.put(new Uint8Array(900_000).fill(1), { pin: true });
  const pending = store.putAsync(new Uint8Array(500_000).fill(2), { name: "late", pin: "name", timeout: 60_000 });
  say("waits");
  await pending;
  say(store.peek<Uint8Array>(kept)!.every(byte => byte === 1));
};

test("a put that waits for space in another process continues after a resize", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const child = startProcess(waiter, store.name, directory);
  expect(await child.line()).toBe("waits");
  store.resize("2MiB");
  expect(await child.json<boolean>()).toBe(true);
  expect(store.peek<Uint8Array>("late")!.every(byte => byte === 2)).toBe(true);
});

/** Puts and reads objects of up to 100 kB, and makes the store larger now and then. */
const worker: Body<[string, string, number]> = ({ plasmid, say }, name, directory, seed) => {
  const store = plasmid.Store.open(name, { directory, capacity: "8MiB" });
  const views: Uint8Array[] = [];
  for (let turn = 0; ; turn++) {
    const n = (turn * 7919 + seed * 104_729) % 100_000;
    if (turn % 5 === 0) {
      try {
        store.resize(store.stats().capacity + 2 ** 17);
      } catch (error) {
        if (!(error instanceof plasmid.CapacityError)) throw error; // another process was faster
      }
    }
    const view = store.peek<Uint8Array>(store.put(new Uint8Array(n + 1).fill(n)))!;
    views[turn % 3] = view;
    for (const old of views) {
      if (old[0] !== (old.length - 1) % 256 || old.at(-1) !== old[0]) throw new Error(`${old.length} bytes are wrong`);
    }
    if (turn === 20) say("works");
  }
};

test("processes that are killed while they use and resize a store do not damage it", async () => {
  const store = freshStore({ capacity: "8MiB" });
  const kept = store.put(new Uint8Array(200_000).fill(7), { pin: true });
  const view = store.peek<Uint8Array>(kept)!;
  for (let round = 0; round < 2; round++) {
    const children = [0, 1, 2].map(i => startProcess(worker, store.name, directory, round * 3 + i));
    for (const child of children) expect(await child.line()).toBe("works");
    for (const child of children) await child.kill();
    store.check();
  }
  expect(store.stats().quarantinedTotal).toBe(0);
  expect(store.stats().capacity).toBeGreaterThan(8 * MIB);
  expect(view.every(byte => byte === 7)).toBe(true);
});

test("a store that was converted from the first release can grow", () => {
  FIRST_RELEASE.restoreStore(directory, "killed");
  const store = freshStore({ capacity: undefined }, "killed");
  const { capacity, objects, maxObjects } = store.stats();
  store.resize(4 * capacity);
  const large = store.put(new Uint8Array(2 * capacity).fill(5), { pin: true });
  expect(
    sameStore(store, { capacity })
      .peek<Uint8Array>(large)!
      .every(byte => byte === 5),
  ).toBe(true);
  const grown = { capacity: 4 * capacity, objects: objects + 1, maxObjects: 4 * maxObjects, quarantinedTotal: 0 };
  expect(store.stats()).toMatchObject(grown);
  expect(() => store.resize(17 * capacity)).toThrow(CapacityError);
  store.check();
});

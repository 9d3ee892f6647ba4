import { describe, expect, test } from "bun:test";
import { ObjectLostError, type ObjectRef, type Store } from "../../../src/index.ts";
import { holdClock } from "../../support/held-timers.ts";
import { isSharedMemorySmall } from "../../support/shared-memory.ts";
import { until } from "../../support/until.ts";
import { cleanUpAfterEach, collectOnNode, freshStore } from "../fresh.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;
const VERSION = { name: "model", replace: true, pin: "name" } as const;

/** Releases a ref, and returns its text. */
function drop(ref: ObjectRef): string {
  ref[Symbol.dispose]();
  return String(ref);
}

/** Leaves 12 MiB free in front of a pinned object. */
function leaveGap(store: Store): void {
  const first = store.put(new Uint8Array(12 * MIB));
  store.put(new Uint8Array(MIB).fill(7), { name: "last", pin: true });
  store.free(first);
}

describe.each(["sieve", "lru"] as const)("a replaced version under %s", eviction => {
  test("is removed by every way to replace it, and an unnamed object with pin: false is not", async () => {
    const store = freshStore({ eviction });
    const anonymous = drop(store.put("anonymous", { pin: false }));
    const ways = [
      () => store.put(1, VERSION),
      () => store.put(new Uint8Array(MIB), { name: "model", replace: true }),
      () => store.putAsync(2, VERSION),
      () => store.putMany([3, 4], { names: [undefined, "model"], replace: true })[1]!,
      () => store.allocate(Uint8Array, 0, VERSION).seal(),
    ];
    let last = drop(store.put(0, { name: "model" }));
    for (const replace of ways) {
      const next = drop(await replace());
      expect(() => store.peek(last)).toThrow(ObjectLostError);
      expect(store.contains(next)).toBe(true);
      last = next;
    }
    expect(store.peek<string>(anonymous)).toBe("anonymous");
    store.check();
  });

  test("stays until its last ref, pin, container and view are gone", () => {
    const store = freshStore({ eviction });
    const ref = store.put(new Uint8Array(MIB).fill(1), VERSION);
    const exported = ref.export({ ttl: 60_000 });
    const container = store.put([ref]);
    const isThere = () => store.stats().used > MIB;
    store.lease(ref).use(view => {
      store.put(2, VERSION);
      for (const release of [() => drop(ref), () => store.unpin(exported), () => store.free(container)]) {
        release();
        expect(isThere()).toBe(true);
      }
      expect(view[MIB - 1]).toBe(1);
    });
    collectOnNode();
    expect(isThere()).toBe(false);
    store.check();
  });
});

test("a chain of replaced versions that contain each other is removed whole", async () => {
  const store = freshStore();
  let last: ObjectRef = store.put(null, VERSION);
  for (let i = 0; i < 500; i++) {
    using previous = last;
    last = store.put(previous, VERSION);
  }
  store.put(null, VERSION);
  expect(store.stats().objects).toBe(502);
  drop(last);
  await until(() => store.stats().objects === 1);
  store.check();
});

test("a version that other nodes know by name stays until its replacement is published", async () => {
  const store = freshStore();
  const first = drop(store.put(1, VERSION));
  const published = Promise.withResolvers<void>();
  store.internals.clusterNames = { publish: () => published.promise, close() {} } as never;
  const putting = store.putAsync(2, { ...VERSION, anywhere: true });
  await until(() => store.peek("model") === 2);
  expect(store.objects().some(({ ref }) => ref === first)).toBe(true);
  published.resolve();
  await putting;
  expect(() => store.peek(first)).toThrow(ObjectLostError);
});

test("an idle thread releases a version that it has read, and one that it drops later", async () => {
  const store = freshStore();
  const views: unknown[] = [];
  // Large enough to be worth a full collection, which it needs once it has survived a young one.
  drop(store.put(new Uint8Array(9 * MIB), VERSION));
  views.push(await store.get("model"));
  drop(store.put(new Uint8Array(2 * MIB), VERSION));
  await store.get("model");
  drop(store.put(0, VERSION));
  await until(() => store.stats().used < 10 * MIB);
  expect(store.stats().used).toBeGreaterThan(9 * MIB);
  views.length = 0;
  await until(() => store.stats().used < MIB);
});

test.skipIf(isSharedMemorySmall).each([20_000, MIB])(
  "a synchronous loop that drops refs to versions of %d bytes reuses their space",
  bytes => {
    // Stop the clock after any earlier pause, so that the pauses between collections don't depend on the machine's load.
    using _clock = holdClock(1000);
    const store = freshStore({ capacity: "256MiB" });
    const value = new Uint8Array(bytes);
    for (let written = 0; written < 200 * MIB; written += bytes) store.put(value, VERSION);
    expect(store.stats().committed).toBeLessThanOrEqual(64 * MIB);
  },
);

test("trim returns the pages in front of an object, and they can be used again", () => {
  const store = freshStore();
  leaveGap(store);
  const before = store.stats().committed;
  expect(store.trim({ unit: "bytes" })).toBe(before - store.stats().committed);
  expect(store.stats().committed).toBeLessThan(2 * MIB);
  const again = store.put(new Uint8Array(12 * MIB).fill(1));
  expect(store.peek(again)!.includes(0)).toBe(false);
  expect(store.peek<Uint8Array>("last")!.includes(0)).toBe(false);
  store.check();
});

import { describe, expect, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import {
  AbortedError,
  BadNameError,
  EncodeError,
  InvalidArgumentError,
  NameTakenError,
  type ObjectRef,
  type Store,
  StoreClosedError,
  StoreFullError,
  TimedOutError,
  type UpdateOptions,
} from "../../../src/index.ts";
import { now, useClock } from "../../../src/runtime/time/clock.ts";
import { realClock } from "../../../src/runtime/time/real-clock.ts";
import { cleanUpAfterEach, directory, freshName, freshStore, sameStore } from "../fresh.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;
const increment = (count = 0) => count + 1;

type Update = <T>(store: Store, name: string, change: (old: T | undefined) => T, options?: UpdateOptions) => Promise<T>;

const FORMS: [string, Update][] = [
  ["update", async (store, name, change, options) => store.update(name, change, options)],
  ["updateAsync", (store, name, change, options) => store.updateAsync(name, change, options)],
];

function infoOf(store: Store, name: string) {
  return [...store.objects()].find(info => info.name === name)!;
}

function put(store: Store, value: unknown, options?: Parameters<Store["put"]>[1]): void {
  store.put(value, { name: "n", replace: true, ...options })[Symbol.dispose]();
}

describe.each(FORMS)("%s", (_, update) => {
  test("passes the current value, and stores and returns the result", async () => {
    const store = freshStore();
    const seen: unknown[] = [];
    const visit = (old?: { visits: number }) => {
      seen.push(old);
      return { visits: increment(old?.visits) };
    };
    expect([await update(store, "n", visit), await update(store, "n", visit)]).toEqual([{ visits: 1 }, { visits: 2 }]);
    expect([seen, store.peek("n")]).toEqual([[undefined, { visits: 1 }], { visits: 2 }]);
  });

  test("returns the function's own result if that has no buffers or refs", async () => {
    const result = { visits: 1 };
    expect(await update(freshStore(), "n", () => result)).toBe(result);
  });

  test("stores the old value if the function changes it in place", async () => {
    const store = freshStore();
    put(store, [1]);
    await update<number[]>(store, "n", list => Object.assign(list!, { 1: 2 }));
    expect(store.peek("n")).toEqual([1, 2]);
  });

  test("changes nothing if the function throws or its result can't be encoded", async () => {
    const store = freshStore();
    const ref = store.put(1, { name: "n" });
    const failure = new NameTakenError("of the function");
    const fail = () => {
      throw failure;
    };
    await expect(update(store, "n", fail)).rejects.toBe(failure);
    await expect(update(store, "n", () => Symbol())).rejects.toThrow(EncodeError);
    expect(store.find("n")!.equals(ref)).toBe(true);
  });

  test("refuses bad arguments before it calls the function", async () => {
    const store = freshStore();
    const never = () => expect.unreachable();
    await expect(update(store, "n", never, { anywhere: true } as never)).rejects.toThrow(/"anywhere".*one machine/);
    await expect(update(store, "n", never, "name" as never)).rejects.toThrow(InvalidArgumentError);
    await expect(update(store, "n", 1 as never)).rejects.toThrow(InvalidArgumentError);
    for (const name of ["", 7, store.put(1), String(store.put(1))])
      await expect(update(store, name as string, never)).rejects.toThrow(BadNameError);
  });

  const RACES: [string, (store: Store) => unknown, number][] = [
    ["replaced", store => put(store, 10), 11],
    ["updated", store => store.update("n", () => 10), 11],
    ["freed", store => store.free("n"), 1],
    ["freed and bound again, in the same slot", store => [store.free("n"), put(store, 10)], 11],
  ];

  test.each(RACES)("runs again if the name is %s meanwhile", async (_, race, expected) => {
    const store = freshStore();
    put(store, 5);
    let calls = 0;
    const change = (count?: number) => {
      if (calls++ === 0) race(store);
      return increment(count);
    };
    expect([await update(store, "n", change), calls, store.peek("n")]).toEqual([expected, 2, expected]);
  });

  test("runs again if an unbound name is bound meanwhile", async () => {
    const store = freshStore();
    const change = (count?: number) => {
      if (count === undefined) put(store, 10);
      return increment(count);
    };
    expect(await update(store, "n", change)).toBe(11);
  });

  test("gives up if its function always changes the name", async () => {
    const store = freshStore();
    let skippedMs = 0;
    using _ = useClock({ ...realClock, now: () => realClock.now() + skippedMs });
    const change = () => {
      skippedMs += 1000;
      put(store, now());
      return 0;
    };
    await expect(update(store, "n", change)).rejects.toThrow(/changed during every attempt/);
    expect(await store.updateAsync("n", () => 1, { timeout: 0 })).toBe(1);
  });

  test("fails if a draft has reserved the name", async () => {
    const store = freshStore();
    using _ = store.allocate(Uint8Array, 8, { name: "n" });
    for (const value of [1, new Uint8Array(MIB)])
      await expect(update(store, "n", () => value)).rejects.toThrow(/A draft of process/);
  });

  test("can be called by its function, and by a getter that is being encoded", async () => {
    const store = freshStore();
    const change = () => ({
      first: store.update("other", increment),
      get second() {
        return store.update("other", increment);
      },
      last: "text",
    });
    await update(store, "n", change);
    expect(store.peek("n")).toEqual({ first: 1, second: 2, last: "text" });
  });

  test.each([10, 10_000, 100_000])("leaves no old versions of %d characters behind", async length => {
    const store = freshStore();
    for (let i = 0; i < 20; i++) await update(store, "n", () => "x".repeat(length + i));
    expect([...store.objects()].map(({ name, handles, leases }) => [name, handles, leases])).toEqual([["n", 0, 0]]);
  });

  test("returns large arrays and collections from the store, and reuses their space", async () => {
    const store = freshStore({ capacity: "8MiB" });
    const own = new Uint8Array(MIB);
    const stored = await update(store, "n", () => ({ own, map: SharedMap.from([["key", "x".repeat(MIB)]]) }));
    own[0] = 1;
    expect([stored.own[0], stored.map.get("key")!.length, infoOf(store, "n").leases]).toEqual([0, MIB, 1]);
    for (let i = 0; i < 12; i++)
      await update<Uint8Array>(store, "array", old => new Uint8Array(MIB).fill(increment(old?.[0])), { pin: "name" });
    expect(store.peek<Uint8Array>("array")![0]).toBe(12);
  });

  test("retains the refs in the value", async () => {
    const store = freshStore();
    for (const text of ["a", "b"]) {
      using ref = store.put(text);
      await update<ObjectRef[]>(store, "n", (refs = []) => [...refs, ref]);
    }
    expect(await store.get(store.peek<ObjectRef[]>("n")!)).toEqual(["a", "b"]);
    store.check();
  });

  describe.each([1, 10_000])("with %d characters, keeps", length => {
    const PINS: [string, (store: Store) => unknown, number, boolean][] = [
      ["a pin by name", store => put(store, "", { pin: "name" }), 1, true],
      ["the pin of a put", store => put(store, "", { pin: true }), 1, false],
      ["counted pins", store => [put(store, "", { pin: false }), store.pin("n"), store.pin("n")], 2, false],
      ["its own pin by name", store => store.update("n", () => "", { pin: "name" }), 1, true],
      ["its own counted pin", store => store.update("n", () => "", { pin: true }), 1, false],
    ];

    test.each(PINS)("%s", async (_, pin, pins, byName) => {
      const store = freshStore();
      pin(store);
      for (const pin of [undefined, true, "name"] as const) await update(store, "n", () => "x".repeat(length), { pin });
      expect([...store.objects()]).toMatchObject([{ name: "n", pins, pinned: { byName } }]);
      await update(store, "n", () => "x".repeat(length), { pin: false });
      const counted = byName ? 0 : pins;
      expect([...store.objects()]).toMatchObject([{ name: "n", pins: counted, pinned: { byName: false } }]);
      for (let i = 0; i < counted; i++) store.unpin("n");
      await update(store, "n", () => "x".repeat(length));
      expect([...store.objects()]).toMatchObject([{ name: "n", pins: 1, pinned: { byName: true } }]);
      store.check();
    });
  });

  test.each([true, false])("leaves the pins of a version's ref in place, with pin: %p", async pin => {
    const store = freshStore();
    const ref = store.put(1, { name: "n", pin });
    const texts = [ref.export(), ref.export({ ttl: 60_000 })];
    ref[Symbol.dispose]();
    for (let i = 0; i < 3; i++) await update(store, "n", increment);
    expect(infoOf(store, "n")).toMatchObject({ pins: 1, pinned: { byName: !pin } });
    for (const text of texts.toReversed()) {
      expect(store.peek(text)).toBe(1);
      store.unpin(text);
    }
    expect([...store.objects()]).toMatchObject([{ name: "n" }]);
  });

  test("is seen by `current`", async () => {
    const store = freshStore();
    const current = store.current<number>("n");
    await update(store, "n", increment);
    await update(store, "n", increment);
    expect(current.value).toBe(2);
  });

  test("records its call site", async () => {
    const store = freshStore({ callSites: true });
    await update(store, "n", increment);
    expect(infoOf(store, "n").site).toContain("update.spec.ts");
  });
});

test("update refuses a promise, and ignores its rejection", async () => {
  const store = freshStore();
  expect(() => store.update("n", () => Promise.reject(new Error("late")))).toThrow(/returned a promise.*updateAsync/);
  await Bun.sleep(0);
  expect(store.contains("n")).toBe(false);
});

describe("in a full store", () => {
  test.each([600_000, 3000])("an update of %d characters does not evict the value that it is based on", length => {
    const store = freshStore({ capacity: "1MiB", fullTimeout: 0 });
    using ref = store.put("a".repeat(length), { name: "n", pin: false });
    for (const bytes of [50_000, 1000])
      expect(() => {
        for (;;) store.put("x".repeat(bytes), { pin: true });
      }).toThrow(StoreFullError);
    ref[Symbol.dispose]();
    expect(() => store.update<string>("n", text => text?.toUpperCase() ?? "lost")).toThrow(StoreFullError);
    expect([store.peek<string>("n")![0], infoOf(store, "n").handles]).toEqual(["a", 0]);
  });

  test.each([0, 1])("an updateAsync that waits behind %d puts holds the value that it is based on", async count => {
    // A collection would cause further attempts.
    const store = freshStore({ capacity: "2MiB", gc: "never" });
    const blocker = store.put("x".repeat(1.5 * MIB), { pin: true });
    const puts = Array.from({ length: count }, () => store.putAsync("y".repeat(0.6 * MIB)));
    put(store, "a", { pin: false });
    const updating = store.updateAsync<string>("n", text => text!.repeat(0.7 * MIB));
    const { handles } = infoOf(store, "n");
    store.free(blocker);
    await Promise.all(puts);
    expect([handles, (await updating)[0], infoOf(store, "n").handles]).toEqual([1, "a", 0]);
  });

  test("updateAsync waits for space, and then checks the name again", async () => {
    const store = freshStore({ capacity: "2MiB" });
    const blocker = store.put("x".repeat(1.5 * MIB), { pin: true });
    put(store, "a");
    const grow = (text?: string) => text!.repeat(0.7 * MIB);
    await expect(store.updateAsync("n", grow, { timeout: 0 })).rejects.toThrow(StoreFullError);
    const updating = store.updateAsync("n", grow);
    await Bun.sleep(1);
    store.free(blocker);
    put(store, "b");
    expect((await updating)[0]).toBe("b");
    expect([...store.objects()].filter(({ state }) => state === "sealed")).toMatchObject([{ name: "n", handles: 0 }]);
  });
});

describe("updateAsync", () => {
  test("loses none of many concurrent updates, and repeats each only a few times", async () => {
    const store = freshStore();
    const stores = [store, sameStore(store)];
    let calls = 0;
    const slowly = async (count?: number) => {
      calls++;
      await Bun.sleep(0);
      return increment(count);
    };
    const results = await Promise.all(Array.from({ length: 200 }, (_, i) => stores[i % 2]!.updateAsync("n", slowly)));
    expect([new Set(results).size, store.peek("n")]).toEqual([200, 200]);
    expect(calls).toBeLessThan(2000);
  });

  test("does not let fast updates starve a slow one", async () => {
    const store = freshStore();
    const other = sameStore(store);
    let isDone = false;
    let count = 0;
    const fast = (async () => {
      for (; !isDone; count++) await other.updateAsync<number>("n", old => Bun.sleep(0).then(() => increment(old)));
    })();
    await store.updateAsync<number>("n", (old = 0) => Bun.sleep(20).then(() => old + 0.5));
    isDone = true;
    await fast;
    expect(store.peek("n")).toBe(count + 0.5);
  });

  /** Starts an update whose function hangs in its turn. */
  async function hangInTurn(store: Store, signal?: AbortSignal) {
    const { promise: hanging, resolve } = Promise.withResolvers<void>();
    const { promise: result, resolve: finish } = Promise.withResolvers<number>();
    let calls = 0;
    const change = async (count?: number) => {
      if (calls++ > 1) return increment(count);
      if (calls === 1) return Bun.sleep(5).then(() => store.update("n", increment));
      resolve();
      return await result;
    };
    const updating = store.updateAsync("n", change, { signal });
    await hanging;
    return { updating, finish };
  }

  test("a function that hangs delays other Stores for a limited time, and never blocks its own thread", async () => {
    const store = freshStore();
    const { updating, finish } = await hangInTurn(store);
    expect(store.update("n", increment)).toBe(2);
    expect(await sameStore(store).updateAsync("n", increment)).toBe(3);
    finish(0);
    expect(await updating).toBe(4);
  });

  test("stores nothing after an abort or a timeout, and ends its turn", async () => {
    const store = freshStore();
    const controller = new AbortController();
    const { updating, finish } = await hangInTurn(store, controller.signal);
    controller.abort();
    await expect(updating).rejects.toThrow(AbortedError);
    finish(100);
    const { promise, resolve } = Promise.withResolvers<number>();
    await expect(store.updateAsync("n", () => promise, { timeout: 1 })).rejects.toThrow(TimedOutError);
    resolve(100);
    await expect(store.updateAsync("n", increment, { signal: controller.signal })).rejects.toThrow(AbortedError);
    expect(await store.updateAsync("n", async count => increment(count as number), { timeout: 0 })).toBe(2);
  });

  test("rejects if the store is closed meanwhile", async () => {
    const store = freshStore();
    await expect(store.updateAsync("n", async () => store.close() ?? 1)).rejects.toThrow(StoreClosedError);
  });
});

test("a forgotten return is a type error, and throws without changing anything", async () => {
  const store = freshStore();
  using cache = Cache.open(freshName(), { directory, capacity: "2MiB", lifetime: "last-close" });
  const forgetful = (old: unknown) => {
    if (Array.isArray(old)) old.push("tea");
  };
  const forms: ((name: string) => unknown)[] = [
    name => store.update(name, forgetful),
    name => store.updateAsync(name, forgetful),
    // @ts-expect-error: it returns nothing
    name => store.updateAsync<string[]>(name, async old => forgetful(old)),
    name => cache.update(name, forgetful),
  ];
  const values = { cart: ["milk"], nothing: null, map: SharedMap.from([[1, 2]]) };
  for (const [name, value] of Object.entries(values)) {
    store.update(name, () => value, { pin: "name" });
    cache.update(name, () => value);
  }
  for (const update of forms)
    for (const name of [...Object.keys(values), "unbound"])
      await expect(Promise.try(update, name)).rejects.toMatchObject({
        code: "ERR_PLASMID_INVALID",
        message: expect.stringContaining(`returned undefined (object "${name}"`),
      });
  for (const read of [(name: string) => store.peek(name), (name: string) => cache.get(name)])
    expect([read("cart"), read("nothing"), [...(read("map") as Iterable<unknown>)]]).toEqual([
      ["milk"],
      null,
      [[1, 2]],
    ]);
  expect([store.contains("unbound"), cache.has("unbound")]).toEqual([false, false]);
});

import { describe, expect, test } from "bun:test";
import { SharedMap } from "../../../src/collections/index.ts";
import {
  BadNameError,
  Current,
  DecodeError,
  type Follower,
  InvalidArgumentError,
  ObjectNotFoundError,
  type ObjectRef,
  registerSerializer,
  Store,
  StoreClosedError,
  StoreDestroyedError,
} from "../../../src/index.ts";
import fc from "../../support/fast-check.ts";
import { putFiller } from "../../support/filler.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import { cleanUpAfterEach, collected, directory, freshStore, repetitions, sameStore } from "../fresh.ts";
import { type Body, startProcess } from "../process.ts";

cleanUpAfterEach();

const bound = (name = "n") => ({ name, replace: true, pin: "name" }) as const;

/** Whether a ref of this process keeps the object. */
function keeps(store: Store, ref: ObjectRef | string): boolean {
  return store.objects().some(object => object.ref === String(ref) && object.handles > 0);
}

const over = { done: true, value: undefined } as const;

/** Puts increasing versions under the name, beginning with `from`, until it is killed. */
const publisher: Body<[string, string, number]> = async ({ plasmid, say }, name, directory, from) => {
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  for (let version = from; ; version++) {
    const value = { version, rows: new Float64Array(5000).fill(version) };
    using ref = store.put(value, { name: "n", replace: true, pin: "name" });
    if (version === from + 50) say(String(ref));
    if (version % 10 === 0) await Bun.sleep(1);
  }
};

test("a follower gets only newer versions from another process, and continues after that process dies", async () => {
  const store = freshStore();
  const current = store.current<{ version: number; rows: Float64Array }>("n");
  const follower = store.follow<{ version: number; rows: Float64Array }>("n");
  let last = -1;
  for (const from of [0, 1_000_000]) {
    const child = startProcess(publisher, store.name, directory, from);
    await child.line();
    for (let i = 0; i < 20 || last < from; i++) {
      const { value } = await follower.next();
      expect(value!.version).toBeGreaterThan(last);
      last = value!.version;
      expect(value!.rows[4999]).toBe(last);
      const now = current.value!;
      expect(now.version).toBeGreaterThanOrEqual(last);
      expect(store.peek(current.ref!)!.version).toBe(now.version);
    }
    await child.kill();
  }
  const newest = store.peek<{ version: number }>("n")!.version;
  expect(current.value!.version).toBe(newest);
  if (last < newest) expect((await follower.next()).value!.version).toBe(newest);
  store.check();
});

test("a follower may skip versions, but gets the others in order, and always the last one", async () => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom("put", "free", "turn", "other"), { maxLength: 40 }), async steps => {
      const store = freshStore();
      const writer = sameStore(store);
      const current = store.current<number>("n");
      const seen: (number | undefined)[] = [];
      const loop = (async () => {
        for await (const version of store.follow<number>("n")) {
          seen.push(version);
          if (version === -1) return;
        }
      })();
      const versions: number[] = [];
      for (const step of steps) {
        if (step === "put") {
          versions.push(versions.length);
          writer.put(versions.length - 1, bound());
        }
        if (step === "free") writer.free("n");
        if (step === "other") writer.put(versions.length, bound("m"));
        if (step === "turn") await until(() => seen.at(-1) === store.peek("n"));
        expect(current.value).toBe(store.peek("n"));
      }
      writer.put(-1, bound());
      await loop;
      expect(seen.at(-1)).toBe(-1);
      const values = seen.slice(0, -1).filter(version => version !== undefined);
      expect(values).toEqual(versions.filter(version => seen.includes(version)));
      // Each undefined follows a value.
      expect(seen.filter((version, i) => version === undefined && seen[i - 1] === undefined)).toEqual([]);
      store.close();
      writer.close();
    }),
    { numRuns: repetitions(scaled(15, 50)) },
  );
});

test('a follower of an unbound name waits, or ends with whenUnbound: "end"', async () => {
  const store = freshStore({ capacity: "1MiB" });
  const ended: unknown[] = [];
  for await (const value of store.follow("n", { whenUnbound: "end" })) ended.push(value);
  expect(ended).toEqual([]);
  const waits = store.follow("n");
  const ends = async (end: () => void) => {
    const follower = store.follow("n", { whenUnbound: "end" });
    expect((await follower.next()).done).toBe(false);
    const next = follower.next();
    await Bun.sleep(1);
    end();
    expect([await next, await follower.next()]).toEqual([over, over]);
  };
  const first = waits.next();
  store.put("kept", { name: "n", pin: true });
  expect((await first).value).toBe("kept");
  await ends(() => store.free("n"));
  expect(await waits.next()).toEqual({ done: false, value: undefined });
  const second = waits.next();
  store.put("cache", { name: "n", pin: false })[Symbol.dispose]();
  expect((await second).value).toBe("cache");
  await ends(() => {
    while (store.contains("n")) putFiller(store, "x".repeat(1000));
  });
});

test.each([undefined, "1h"] as const)(
  "a follower yields undefined after a free, with retireAfter: %p",
  async retireAfter => {
    const store = freshStore();
    const writer = sameStore(store);
    await using follower = store.follow("n", { retireAfter });
    for (const isWaiting of [true, false]) {
      const first = follower.next();
      await Bun.sleep(0);
      writer.put("granted", bound());
      expect((await first).value).toBe("granted");
      const next = isWaiting ? follower.next() : undefined;
      await Bun.sleep(0);
      writer.free("n");
      await Bun.sleep(0);
      expect(await (next ?? follower.next())).toEqual({ done: false, value: undefined });
    }
  },
);

test("a follower ends on an abort, on return(), and when its store is closed or destroyed", async () => {
  const store = freshStore();
  store.put(1, bound());
  const controller = new AbortController();
  const ends: [Follower, () => unknown][] = [
    [store.follow("n", { signal: controller.signal }), () => controller.abort()],
    [store.follow("n"), () => ends[1]![0].return()],
    [store.follow("n"), () => store.close()],
  ];
  for (const [follower, end] of ends) {
    expect(await follower.next()).toEqual({ done: false, value: 1 });
    const pending = [follower.next(), follower.next()];
    await Bun.sleep(1);
    end();
    expect(await Promise.all(pending)).toEqual([over, over]);
    expect(await follower.next()).toEqual(over);
  }
  const destroyed = freshStore();
  const next = destroyed.follow("n").next();
  const current = destroyed.current("n");
  const ready = current.ready.catch(error => error);
  await Bun.sleep(1);
  Store.destroy(destroyed.name, { directory });
  expect(await next).toEqual(over);
  expect(await ready).toBeInstanceOf(StoreDestroyedError);
  expect(() => current.value).toThrow(StoreDestroyedError);
});

test("follow and current refuse invalid arguments and a closed store", () => {
  const store = freshStore();
  expect(() => store.follow("n", { whenUnbound: "stop" as "end" })).toThrow('Use "wait" or "end"');
  expect(() => store.follow("n", { signal: 5 as never })).toThrow(InvalidArgumentError);
  expect(() => store.follow("n", 5000 as never)).toThrow("The options are 5000");
  const current = store.current("n");
  const text = String(store.put(1));
  const calls = [(name: string) => store.follow(name), (name: string) => store.current(name)];
  for (const call of calls) for (const name of ["", text, 5 as never]) expect(() => call(name)).toThrow(BadNameError);
  store.close();
  for (const call of calls) expect(() => call("n")).toThrow(StoreClosedError);
  expect(() => current.value).toThrow(StoreClosedError);
});

test("a current value is decoded once per version, and its ref refers to the same version", async () => {
  const store = freshStore();
  const current = store.current<{ id: number }>("n");
  expect([current.value, current.ref]).toEqual([undefined, undefined]);
  const ready = current.ready;
  const one = store.put({ id: 1 }, bound());
  expect(await ready).toBe(await current.ready);
  const { value, ref } = current;
  expect([value, current.value === value, ref!.equals(one)]).toEqual([{ id: 1 }, true, true]);
  expect(store.current<{ id: number }>("n")).toBe(current);
  const two = store.put({ id: 2 }, bound());
  expect([current.ref === ref, current.value, current.ref!.equals(two)]).toEqual([true, { id: 2 }, true]);
  expect(store.peek(ref!)).toEqual({ id: 1 });
  {
    using mine = current.ref!;
    expect(store.peek(mine)).toEqual({ id: 2 });
  }
  expect(keeps(store, two)).toBe(true);
});

test("a freed name has no current value, and throws where the type promises one", async () => {
  const store = freshStore();
  const writer = sameStore(store);
  writer.put({ user: "ada" }, bound());
  const current = store.current("n");
  const ready = await current.ready;
  expect([ready instanceof Current, ready.value === current.value]).toEqual([true, true]);
  writer.free("n");
  expect(() => ready.value).toThrow(ObjectNotFoundError);
  expect(() => ready.ref).toThrow(ObjectNotFoundError);
  expect([current.value, current.ref, store.current("n").value]).toEqual([undefined, undefined, undefined]);
  const again = ready.ready;
  // A version that comes and goes must neither end the wait nor make it miss the next.
  writer.put("brief", bound());
  expect(current.value).toBe("brief");
  writer.free("n");
  await Bun.sleep(1);
  const last = writer.put(undefined, bound());
  expect([ready.ref.equals(last), ready.value]).toEqual([true, undefined]);
  expect(await again).toBe(ready);
});

test("a wait for ready ends although a read of the value has found the version first", async () => {
  const store = freshStore();
  const current = store.current("n");
  const { ready } = current;
  store.put(1, bound());
  expect(current.value).toBe(1);
  expect((await ready).value).toBe(1);
});

test("replacements by another process leave no gap, even if it frees each old version", async () => {
  const store = freshStore();
  store.put(0, bound());
  const current = await store.current<number>("n").ready;
  const program: Body<[string, string]> = ({ plasmid }, name, directory) => {
    const store = plasmid.Store.open(name, { directory, mustExist: true });
    for (let version = 1, old = store.find("n")!; version <= 20_000; version++) {
      const next = store.put(version, { name: "n", replace: true });
      store.free(old);
      old = next;
    }
  };
  const child = startProcess(program, store.name, directory);
  for (let last = 0, reads = 1; last < 20_000; reads++) {
    const { value } = current;
    if (!(value >= last)) throw new Error(`${value} after ${last}`);
    last = value;
    if (reads % 10_000 === 0) await Bun.sleep(0);
  }
  expect(await child.exited).toBe(0);
});

test("a version that cannot be decoded causes errors until the next version", async () => {
  const store = freshStore();
  const writer = sameStore(store, { code: true });
  const current = store.current("n");
  const follower = store.follow("n");
  writer.put(() => 1, bound());
  for (let i = 0; i < 2; i++) expect(() => current.value).toThrow(DecodeError);
  await expect(current.ready).rejects.toThrow(DecodeError);
  await expect(follower.next()).rejects.toThrow(DecodeError);
  writer.free("n");
  expect(current.value).toBeUndefined();
  writer.put(2, bound());
  expect([current.value, await follower.next()]).toEqual([2, { done: false, value: 2 }]);
});

test("a current value retains only the newest version, and none after it is garbage-collected", async () => {
  const store = freshStore();
  const writer = sameStore(store);
  const put = (version: number) => {
    using ref = writer.put(version, bound());
    return String(ref);
  };
  const follow = async () => {
    const current = store.current<number>("n");
    const versions = [1, 2, 3].map(version => {
      const text = put(version);
      expect(current.value).toBe(version);
      return text;
    });
    expect(versions.map(text => keeps(store, text))).toEqual([false, false, true]);
    // The current value moves on to a new version even if nobody reads it.
    const newest = put(4);
    while (keeps(store, versions[2]!)) await Bun.sleep(1);
    expect(keeps(store, newest)).toBe(true);
    return current.value;
  };
  expect(await follow()).toBe(4);
  expect(await collected(() => store.stats().handles === 0)).toBe(true);
});

test("a program that follows a name exits when it awaits nothing", async () => {
  const store = freshStore();
  store.put(1, bound());
  const program: Body<[string, string]> = async ({ plasmid, say }, name, directory) => {
    const store = plasmid.Store.open(name, { directory, mustExist: true });
    const current = store.current("n");
    const follower = store.follow("n");
    say([current.value, (await follower.next()).value]);
  };
  const child = startProcess(program, store.name, directory);
  expect(await child.json<number[]>()).toEqual([1, 1]);
  expect(await child.exited).toBe(0);
});

class Counted {
  static decoded: number[] = [];
  constructor(
    readonly n: number,
    readonly data: unknown,
  ) {}
}

registerSerializer(Counted, {
  serialize: ({ n, data }) => [n, data] as const,
  deserialize([n, data]) {
    Counted.decoded.push(n);
    return new Counted(n, data);
  },
});

describe.each([undefined, 0])("with retireAfter %p, a current value", retireAfter => {
  const VERSION = { name: "config", replace: true, pin: "name" } as const;
  const start = async () => {
    Counted.decoded = [];
    const store = freshStore();
    const publish = async (n: number, data: unknown) => {
      using ref = store.put(new Counted(n, data), VERSION);
      await until(() => {
        using latest = current.ref;
        return latest?.equals(ref);
      });
    };
    store.put(new Counted(0, null), VERSION)[Symbol.dispose]();
    const current = await store.current<Counted>("config", { retireAfter }).ready;
    return { store, current, publish };
  };

  test("decodes only the versions that are read, and releases the others without a collection", async () => {
    const { store, current, publish } = await start();
    for (let n = 1; n <= 30; n++) await publish(n, n % 2 ? new Uint8Array(2 ** 20).fill(n) : "x".repeat(2 ** 20));
    expect([Counted.decoded, store.stats().used < 2 ** 21]).toEqual([[0], true]);
    expect([current.value.n, current.value.data, Counted.decoded]).toEqual([30, "x".repeat(2 ** 20), [0, 30]]);
  });

  test.each([false, true])("releases a version that is freed unread (after a turn: %p)", async turns => {
    const { store, current, publish } = await start();
    const map = SharedMap.from(Array.from({ length: 5000 }, (_, i) => [i, i])).without([0]);
    await publish(1, [map, new Uint8Array(2 ** 20).fill(1)]);
    store.free("config");
    if (turns) await until(() => store.stats().used < 2 ** 20);
    expect(() => current.value).toThrow(ObjectNotFoundError);
    expect([Counted.decoded, store.stats().used < 2 ** 20]).toEqual([[0], true]);
  });
});

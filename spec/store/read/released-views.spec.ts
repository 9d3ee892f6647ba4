// When the memory of a view returns, and what a transfer does to other readers. spec/views has the slow consumers.

import { ptr } from "bun:ffi";
import { beforeEach, describe, expect, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { decode, Encoder, registerSerializer } from "../../../src/codec/index.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import { RetiredError, type Store } from "../../../src/index.ts";
import { collectYoung } from "../../../src/runtime/collector/collector.ts";
import { nextTurn } from "../../../src/runtime/time/clock.ts";
import { Tensor } from "../../../src/tensor/index.ts";
import { putFiller } from "../../support/filler.ts";
import { until } from "../../support/until.ts";
import {
  cleanUpAfterEach,
  collected,
  directory,
  freshName,
  freshStore,
  leasedCount,
  lengthAfterEnd,
  ON_BUN,
} from "../fresh.ts";
import { startProcess } from "../process.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;
const LARGE = 100_000;
const filled = (value: number, length = LARGE) => new Uint8Array(length).fill(value);
const transfer = (array: ArrayBufferView | ArrayBuffer) =>
  ((ArrayBuffer.isView(array) ? array.buffer : array) as ArrayBuffer).transfer();

function publish(store: Store, value: unknown): void {
  store.put(value, { name: "n", replace: true, pin: "name" })[Symbol.dispose]();
}

describe("after a transfer", () => {
  const arrays = {
    "a tiny array": () => Int16Array.of(1, 2),
    "a small array": () => filled(1, 1000),
    "a large array": () => filled(1),
    "a small DataView": () => new DataView(filled(1, 1000).buffer),
    "a small ArrayBuffer": () => filled(1, 1000).buffer,
    "a large ArrayBuffer": () => filled(1).buffer,
    "a resizable ArrayBuffer": () => new ArrayBuffer(100, { maxByteLength: 200 }),
  };
  for (const [kind, create] of Object.entries(arrays)) {
    test(`of ${kind}, store.current and a shared cache entry still return intact values`, () => {
      const store = freshStore();
      using cache = Cache.open<unknown>(freshName(), {
        directory,
        capacity: "8MiB",
        decoded: "shared",
        lifetime: "last-close",
      });
      const readers = [
        () => store.current("n").value,
        () => store.current("n", { retireAfter: "1h" }).value,
        () => cache.get("n"),
      ];
      for (const value of [create(), new Map([["in", create()]])]) {
        publish(store, value);
        cache.set("n", value);
        // The first read of each may be a repeated one.
        const earlier = store.peek("n");
        for (const read of [...readers, ...readers]) {
          const first = read();
          expect(first === read()).toBe(true);
          expect(first).toEqual(value);
          transfer(first instanceof Map ? first.get("in") : first);
          expect(read()).toEqual(value);
        }
        expect(earlier).toBeDefined();
      }
    });
  }

  test("of one of many arrays, `current` still returns an intact value", () => {
    const store = freshStore();
    publish(
      store,
      Array.from({ length: 2000 }, (_, i) => filled(i, 100)),
    );
    const current = store.current<Uint8Array[]>("n");
    for (const i of [1999, 0, 1000]) {
      transfer(current.value![i]!);
      expect(current.value![i]).toEqual(filled(i, 100));
    }
  });

  test("current does not read a freed object again that has lost an array", () => {
    const store = freshStore();
    publish(store, { text: "text", rows: filled(1) });
    const current = store.current<{ text: string; rows: Uint8Array }>("n");
    const { rows } = current.value!;
    store.free("n");
    transfer(rows);
    expect(current.value).toBeUndefined();
    publish(store, { text: "next" });
    expect(current.value!.text).toBe("next");
  });

  test("reading a version again does not start its retirement", async () => {
    const store = freshStore();
    publish(store, { map: SharedMap.from({ a: 1 }), rows: filled(1) });
    const current = store.current<{ map: SharedMap<string, number>; rows: Uint8Array }>("n", { retireAfter: 0 });
    const first = current.value!;
    transfer(first.rows);
    const second = current.value!;
    await Bun.sleep(20);
    expect([first === second, first.map.get("a")]).toEqual([false, 1]);
    publish(store, 2);
    await until(() => current.value === (2 as never) && store.internals.segment.retiringBytes === 0);
    for (const { map } of [first, second]) expect(() => map.get("a")).toThrow(RetiredError);
  });

  type Files = SharedMap<string, Uint8Array>;
  const files = (): Files => SharedMap.from({ a: filled(1, MIB), b: filled(2) });
  const collections: Record<string, (store: Store) => Files> = {
    "a new map": files,
    "a stored map": store => store.peek(store.put(files()))!,
    "a layer": store =>
      store.peek(store.put(store.peek(store.put(SharedMap.from({ a: filled(1, MIB) })))!.with([["b", filled(2)]])))!,
    "a nested map": store => store.peek(store.put(SharedMap.from({ files: files() })))!.get("files")!,
  };
  test.each(Object.keys(collections))("of a value of %s, the map is intact", kind => {
    const map = collections[kind]!(freshStore());
    for (const key of ["a", "b", "a"]) transfer(map.get(key)!);
    expect([map.get("a"), map.get("b"), map.with([["c", filled(3)]]).get("b")]).toEqual([
      filled(1, MIB),
      filled(2),
      filled(2),
    ]);
  });

  test("of the buffers of a stored map's encoding, the map is intact", () => {
    const store = freshStore();
    const map = store.peek(store.put(files()))!;
    const encoder = new Encoder({ bufferThreshold: 1 });
    const message = encoder.encode(map).slice();
    const buffers = encoder.buffers.map(bytes => bytes.slice());
    for (const bytes of encoder.buffers) if (bytes.length > 0) transfer(bytes);
    expect([map.get("b"), (decode(message, { buffers }) as Files).get("b")]).toEqual([filled(2), filled(2)]);
  });
});

/** A collection returns copies of smaller arrays. */
const MAPPED = 1 << 20;

test("a collection is released with its lease, apart from the arrays that Node.js has read from it", async () => {
  const store = freshStore();
  const ref = store.put(SharedMap.from<string, unknown>({ text: "text", rows: new Uint8Array(MAPPED) }));
  expect(store.lease(ref).use(map => map.get("text"))).toBe("text");
  expect(leasedCount(store)).toBe(0);
  const kept = new Set<Uint8Array>();
  store.lease(ref).use(map => void kept.add(map.get("rows") as Uint8Array));
  expect([Array.from(kept, rows => rows.length), leasedCount(store)]).toEqual([
    // The collections of an in-process store return copies.
    [store.shared ? lengthAfterEnd(MAPPED) : MAPPED],
    ON_BUN || !store.shared ? 0 : 1,
  ]);
  kept.clear();
  expect(await collected(() => leasedCount(store) === 0)).toBe(true);
  store.check();
});

test("a collection retires at once, apart from the arrays that Node.js has read from it", async () => {
  const store = freshStore({ gc: "never" });
  const current = store.current<SharedMap<string, Uint8Array>>("n", { retireAfter: 0 });
  const retired = async () => {
    publish(store, "next");
    await until(() => current.value === ("next" as never) && store.internals.segment.retiringBytes === 0);
  };
  publish(store, SharedMap.from({ rows: filled(1) }));
  const map = current.value!;
  await retired();
  expect([leasedCount(store), map.size]).toEqual([0, 1]);

  publish(store, SharedMap.from({ rows: new Uint8Array(MAPPED).fill(2) }));
  const rows = current.value!.get("rows")!;
  await retired();
  for (let i = 0; i < 10; i++) store.put(filled(9), { pin: true });
  expect([rows.length, rows[MAPPED - 1]]).toEqual(ON_BUN && store.shared ? [0, undefined] : [MAPPED, 2]);
});

class Kept {
  static all: Uint8Array[] = [];
  constructor(readonly rows: Uint8Array) {}
}
registerSerializer(Kept, {
  serialize: ({ rows }) => rows,
  deserialize: (rows: Uint8Array) => new Kept(Kept.all[Kept.all.push(rows) - 1]!),
});

if (!ON_BUN)
  describe("on Node.js", () => {
    type Model = { version: number; weights: Tensor<Uint8Array> };
    // On Node.js, a young collection releases no buffers while V8 is marking, which new large arrays would start.
    const bytes = new Uint8Array(20 * MIB);
    const model = (version: number) => ({ version, weights: new Tensor(bytes.fill(version), [20, MIB]) });
    beforeEach(() => Bun.gc(true));

    test("retired versions of large arrays need no full collection, however often they were read", async () => {
      const store = freshStore({ capacity: "256MiB" });
      publish(store, 0);
      const current = store.current<Model>("n", { retireAfter: 0 });
      const read = () => current.value!.weights.get(19, 0);
      for (let version = 1; version <= 6; version++) {
        publish(store, model(version));
        for (let i = 0; i < 3; i++) {
          expect(read()).toBe(version);
          collectYoung();
        }
        await until(() => store.stats().used < 21 * MIB);
      }
      expect(store.stats().forcedCollections).toBe(0);
    });

    test("a value stays the same object while one of its arrays is in use, and is gone after its name is freed", () => {
      const store = freshStore({ capacity: "64MiB" });
      publish(store, model(1));
      const current = store.current<Model>("n", { retireAfter: 0 });
      const isSame = () => {
        const { weights } = current.value!;
        Bun.gc(true);
        return current.value!.weights === weights;
      };
      expect(isSame()).toBe(true);
      store.free("n");
      expect(current.value).toBeUndefined();
    });

    test("a retired array stays valid, and refs beside it still hold their objects", async () => {
      const store = freshStore();
      publish(store, { rows: filled(1), other: store.put("other") });
      await using follower = store.follow<{ rows: Uint8Array; other: never }>("n", { retireAfter: 0 });
      const { rows, other } = (await follower.next()).value!;
      publish(store, 2);
      await until(() => store.stats().leases === 0);
      for (let i = 0; i < 200; i++) putFiller(store, filled(9));
      expect([rows, store.peek(other)]).toEqual([filled(1), "other"]);
    });

    test("a deserializer runs once for each version, and the arrays that it has received are not detached", () => {
      const store = freshStore();
      publish(store, new Kept(filled(1)));
      const current = store.current("n", { retireAfter: 0 });
      for (let i = 0; i < 2; i++) {
        Kept.all = [];
        Bun.gc(true);
        expect([current.value instanceof Kept, Kept.all.length]).toEqual([true, 0]);
      }
      store.lease("n").useInternally(() => undefined);
      expect(Kept.all).toEqual([filled(1)]);
    });

    test("garbage views of many objects are collected, but repeated gets of a small one cause no collection", () => {
      const store = freshStore({ capacity: "64MiB" });
      // With names, because large unnamed objects are another cause of collections.
      const refs = Array.from({ length: 12 }, (_, i) => store.put(bytes.subarray(0, MIB), { name: `${i}` }));
      const small = store.put(filled(1), { name: "small" });
      for (let i = 0; i < 100; i++) store.peek(small);
      expect(store.stats().forcedYoungCollections).toBe(0);
      for (const ref of refs) store.peek(ref);
      expect(store.stats()).toMatchObject({ forcedYoungCollections: 1, forcedCollections: 0 });
      expect(leasedCount(store)).toBeLessThan(6);
    });

    test("repeated gets of a large object reuse a few mappings, without a full collection", async () => {
      const store = freshStore({ capacity: "64MiB" });
      const ref = store.put(bytes.subarray(0, MIB));
      const addresses = new Set<number>();
      for (let i = 0; i < 100; i++) addresses.add(await Bun.sleep(1).then(() => ptr(store.peek(ref)!)));
      expect(addresses.size).toBeLessThan(100);
      expect(store.stats().forcedCollections).toBe(0);
    });

    test('with gc: "never", another process gets the memory of ended leases', async () => {
      const store = freshStore({ capacity: "8MiB" });
      const reader = startProcess(
        async ({ plasmid, say, hear }, name, directory) => {
          const store = plasmid.Store.open(name, { directory, gc: "never" });
          while ((await hear()) === "read") say(store.lease<Uint8Array>("n").use(rows => rows[0]));
        },
        store.name,
        directory,
      );
      for (let i = 0; i < 20; i++) {
        (await store.putAsync(filled(i, MIB), { name: "n", replace: true }))[Symbol.dispose]();
        reader.send("read");
        expect(await reader.line()).toBe(String(i));
      }
    });

    test.each(["auto", "on-pressure", "never"] as const)(
      "a synchronous loop of leases and drafts does not fill a store with gc: %s",
      gc => {
        const store = freshStore({ gc, privateViews: 0 });
        for (let i = 0; i < 100; i++) {
          const ref = store.put(filled(i, MIB));
          expect(store.lease(ref).use(rows => rows[MIB - 1])).toBe(i);
          store.free(ref);
          using draft = store.allocate(Uint8Array, MIB);
          draft.view[0] = i;
          store.free(draft.seal());
        }
      },
    );

    test("ended views that V8 has promoted don't make a put fail with gc: never", () => {
      const store = freshStore({ gc: "never", privateViews: 0 });
      const views = Array.from({ length: 15 }, (_, i) => {
        const ref = store.put(filled(i, MIB));
        const view = store.lease(ref).use(rows => () => rows);
        store.free(ref);
        return view;
      });
      Bun.gc(true);
      views.length = 0;
      expect(store.peek(store.put(filled(1, 8 * MIB)))![0]).toBe(1);
    });
  });

test("a young collection releases the values of gets that had to wait", async () => {
  const store = freshStore({ capacity: "16MiB" });
  // The garbage of earlier tests would start a full collection meanwhile, which promotes the views.
  Bun.gc(true);
  const getLater = async (name: string) => {
    const value = store.get<Uint8Array>(name);
    store.put(filled(1), { name })[Symbol.dispose]();
    return (await value).length;
  };
  for (let i = 0; i < 40; i++) expect(await getLater(`${i}`)).toBe(LARGE);
  await nextTurn();
  collectYoung();
  // An in-process store releases them in finalizers, which run later.
  await Bun.sleep(20);
  // A collection of the engine may have promoted a few.
  expect(leasedCount(store)).toBeLessThan(20);
});

test("frames that a stream's budget allowed get a full collection once it has ended", async () => {
  const store = freshStore({ capacity: "1GiB" });
  const child = startProcess(
    async ({ plasmid, say }, name: string, directory: string) => {
      using store = plasmid.Store.open(name, { directory });
      const frame = new Uint8Array(2 * 2 ** 20);
      const last: Uint8Array[] = [];
      for (let i = 0; i < 150; i++) {
        store.put(frame, { name: "frame", replace: true });
        if (last.push(await store.get<Uint8Array>("frame")) > 12) last.shift();
      }
      const pause = () => new Promise(resolve => setTimeout(resolve, 10));
      await pause();
      const before = store.stats().forcedCollections;
      while (store.stats().forcedCollections === before) await pause();
      say(last.length);
    },
    store.name,
    directory,
  );
  expect(await child.line()).toBe("12");
});

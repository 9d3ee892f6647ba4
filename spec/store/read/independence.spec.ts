// Whatever a program does to the result of one read, no other read shows it.
import { ptr } from "bun:ffi";
import { expect, test } from "bun:test";
import { readFileSync, statSync } from "node:fs";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { SharedList, SharedMap } from "../../../src/collections/index.ts";
import type { Store } from "../../../src/index.ts";
import { Tensor } from "../../../src/tensor/index.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import { cleanUpAfterEach, collected, directory, freshName, freshStore, leasedCount, sameStore } from "../fresh.ts";
import { startWorker } from "../process.ts";
import { removeFoldersAfterEach, spillFolder } from "../spill-folder.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const MIB = 1 << 20;
/** Copied, viewed first and then copied, and always viewed. */
const SIZES = [30_000, 40_000, MIB];

const ones = (bytes: number) => new Uint8Array(bytes).fill(1);

function freshCache<T>(): Cache<T> & { destroy(): void } {
  const name = freshName();
  const cache = Cache.open<T>(name, { directory, capacity: "64MiB" });
  const destroy = () => {
    cache.close();
    Cache.destroy(name, { directory });
  };
  return Object.assign(cache, { destroy });
}

for (const bytes of SIZES) {
  test(`concurrent requests each change their own cached Buffer of ${bytes} bytes`, async () => {
    const cache = freshCache<Buffer>();
    cache.set("page", Buffer.alloc(bytes, 1));
    const request = async (read: () => Buffer | Promise<Buffer>) => {
      const page = await read();
      await Bun.sleep(0);
      return ++page[0]!;
    };
    const computed = () => cache.getOrSet("other", async () => Buffer.alloc(bytes, 1));
    for (const read of [() => cache.get("page")!, computed])
      expect(await Promise.all([request(read), request(read), request(read)])).toEqual([2, 2, 2]);
    cache.destroy();
  });

  test(`a read of ${bytes} bytes is stored unchanged after a write to another`, () => {
    const store = freshStore();
    const ref = store.put(ones(bytes));
    const [changed, other] = [store.getSync(ref), store.getSync(ref)];
    changed.fill(2);
    expect(store.getSync(store.put(other))).toEqual(ones(bytes));
    expect(store.getSync(store.put(changed))).toEqual(ones(bytes).fill(2));
  });

  test(`transferring a read of ${bytes} bytes to a Worker leaves another whole`, async () => {
    const store = freshStore();
    const ref = store.put(ones(bytes));
    const reads = [store.getSync(ref), store.getSync(ref), store.getSync(ref)];
    const worker = startWorker(async ({ say, hear }) => {
      for (const view of (await hear()) as unknown as Uint8Array[]) view.fill(2);
      say("written");
    });
    const sent = [reads[0]!, reads[2]!];
    worker.send(
      sent,
      sent.map(({ buffer }) => buffer as ArrayBuffer),
    );
    await worker.next();
    expect(reads[1]).toEqual(ones(bytes));
    await worker.end();
  });

  test(`a Response streams ${bytes} bytes after the end of their lease`, async () => {
    const store = freshStore();
    const ref = store.put(ones(bytes));
    const respond = () => {
      using lease = store.lease(ref);
      const { value } = lease;
      return new Response(
        new ReadableStream({
          async pull(stream) {
            await Bun.sleep(0);
            stream.enqueue(value);
            stream.close();
          },
        }),
      );
    };
    const response = respond();
    store.free(ref);
    for (let i = 0; i < 20; i++) store.put(new Uint8Array(MIB).fill(9))[Symbol.dispose]();
    expect(new Uint8Array(await response.arrayBuffer())).toEqual(ones(bytes));
  });
}

test("views of one buffer within a value share it in every read", () => {
  const store = freshStore();
  for (const bytes of SIZES) {
    const { buffer } = ones(bytes);
    const ref = store.put({ whole: new Uint8Array(buffer), tail: new Uint8Array(buffer, 8) });
    const reads = [store.getSync(ref), store.getSync(ref)];
    for (const [i, { whole }] of reads.entries()) whole[8] = 5 + i;
    expect(reads.map(({ tail }) => tail[0])).toEqual([5, 6]);
  }
});

test("reads of an object larger than its store, and of its entries, are independent", async () => {
  const store = freshStore({ capacity: "1MiB", spill: spillFolder() });
  const ref = store.put(ones(2 * MIB));
  const map = store.getSync(store.put(SharedMap.from([["a", ones(2 * MIB)]])));
  for (const read of [() => store.getSync(ref), () => store.get(ref), () => map.get("a")!]) {
    const views = [await read(), await read(), await read()];
    for (const [i, view] of views.entries()) view[i] = 2;
    expect(views.map(view => view.subarray(0, 3).join(""))).toEqual(["211", "121", "112"]);
  }
});

/** The number of mappings of the store's file. */
function mappingsOf(store: Store): number {
  const { ino } = statSync(`${directory}/${encodeURIComponent(store.name)}.plasmid`);
  const lines = readFileSync("/proc/self/maps", "utf8").split("\n");
  return lines.filter(line => line.includes(` ${ino} `)).length;
}

test("further reads of a large array copy nothing, and their mappings go away", async () => {
  const store = freshStore({ capacity: "128MiB" });
  const ref = store.put(ones(16 * MIB));
  const mapRef = store.put(SharedMap.from([["a", ones(16 * MIB)]]));
  const before = mappingsOf(store);
  const privateKiB = () => Number(readFileSync("/proc/self/status", "utf8").match(/RssAnon:\s+(\d+)/)![1]);
  const readOften = () => {
    const map = store.getSync(mapRef);
    const start = privateKiB();
    const views = Array.from({ length: 16 }, (_, i) => (i % 2 === 0 ? store.getSync(ref) : map.get("a")!));
    expect(views.some(view => view.includes(0))).toBe(false);
    expect(new Set(views.map(view => ptr(view))).size).toBe(16);
    expect(privateKiB() - start).toBeLessThan(16 * 1024);
  };
  readOften();
  expect(await collected(() => leasedCount(store) === 0)).toBe(true);
  await until(() => mappingsOf(store) === before);
});

test("a mapping that is used again shows the object that now has its extent", async () => {
  const store = freshStore({ capacity: "4MiB" });
  for (let round = 0; round < 6; round++) {
    const ref = store.put(new Uint8Array(3 * MIB).fill(round));
    const readTwice = () =>
      store.lease(ref).use(first =>
        store.lease(ref).use(second => {
          const seen = [first[0], second[0], second.at(-1)];
          if (round % 3 === 2) second.fill(99);
          return seen;
        }),
      );
    expect(readTwice()).toEqual([round, round, round]);
    store.free(ref);
    expect(await collected(() => leasedCount(store) === 0)).toBe(true);
  }
});

test("further reads and entries keep their bytes when a full store moves them to private memory", () => {
  const store = freshStore({ capacity: "8MiB", privateViews: "64MiB" });
  const ref = store.put(SharedMap.from([["a", ones(3 * MIB)]]));
  const maps = [store.getSync(ref), store.getSync(ref)];
  const written = maps[0]!.get("a")!.fill(2);
  store.free(ref);
  store.put(new Uint8Array(7 * MIB).fill(9), { name: "filler" });
  for (const map of maps) expect(map.get("a")).toEqual(ones(3 * MIB));
  expect(written).toEqual(ones(3 * MIB).fill(2));
  store.check();
});

test("a collection hands out independent entries after its store is closed", () => {
  const store = freshStore();
  const map = store.getSync(store.put(SharedMap.from([["a", ones(MIB)]])));
  store.close();
  const [changed, other] = [map.get("a")!, map.get("a")!];
  changed.fill(2);
  expect([other, map.get("a")]).toEqual([ones(MIB), ones(MIB)]);
});

const arrays = fc
  .tuple(fc.constantFrom(8, 32_760, 32_768, 70_000, MIB - 4096, MIB), fc.nat(100), fc.nat(5))
  .map(([bytes, fill, kind]) => {
    const view = new Uint8Array(bytes).fill(fill);
    const { buffer } = view;
    const kinds = [view, buffer, Buffer.from(buffer), new Float64Array(buffer), new DataView(buffer)];
    return kinds[kind] ?? new Tensor(view, [bytes]);
  });

const { value: values } = fc.letrec(tie => ({
  value: fc.oneof(
    { maxDepth: 2 },
    arrays,
    fc.integer(),
    fc.array(tie("value"), { minLength: 1, maxLength: 2 }),
    fc.record({ a: tie("value"), b: tie("value") }).map(record => ({ ...record })),
    tie("value").map(value => new Map([["a", value]])),
    tie("value").map(value => SharedList.from([value])),
  ),
}));

/** Changes every array and container that the value lets a program reach. */
function changeEverywhere(value: unknown, transfers: boolean): void {
  if (typeof value !== "object" || value === null) return;
  if (value instanceof Tensor) {
    changeEverywhere(value.data, transfers);
  } else if (ArrayBuffer.isView(value)) {
    changeEverywhere(value.buffer, transfers);
  } else if (value instanceof ArrayBuffer) {
    if (value.detached) return;
    new Uint8Array(value).fill(255);
    if (transfers) value.transfer();
  } else if (value instanceof SharedList || value instanceof Map) {
    for (const item of value.values()) changeEverywhere(item, transfers);
    if (value instanceof Map) value.clear();
  } else {
    for (const [key, item] of Object.entries(value)) {
      changeEverywhere(item, transfers);
      Reflect.set(value, key, "changed");
    }
  }
}

/** Describes a value's contents, with a hash for each array. */
function contentsOf(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Tensor) return contentsOf(value.data);
  if (value instanceof ArrayBuffer) return contentsOf(new Uint8Array(value));
  if (ArrayBuffer.isView(value)) return Bun.hash(new Uint8Array(value.buffer, value.byteOffset, value.byteLength));
  if (value instanceof SharedList || value instanceof Map) return [...value.values()].map(contentsOf);
  return Object.values(value).map(contentsOf);
}

type Route = () => unknown;

test("changing one of two reads, by any routes, changes neither the other nor a later one", async () => {
  const store = freshStore({ capacity: "128MiB" });
  const second = sameStore(store);
  const cache = freshCache<unknown>();
  const channel = Channel.open<unknown>(store, "messages", { mode: "fanout" });
  const inboxes = [channel[Symbol.asyncIterator](), channel[Symbol.asyncIterator]()];

  /** Each stores the value, and returns the routes that read that one object. */
  const places: ((value: unknown) => Route[] | Promise<Route[]>)[] = [
    value => {
      const ref = store.put(value, { name: "value", replace: true });
      return [
        () => store.get(ref),
        () => store.getSync("value"),
        () => second.peek("value"),
        async () => (await store.get([ref, ref]))[1],
        () => store.lease(ref).value,
        async () => {
          const versions = store.follow("value");
          const { value } = await versions.next();
          await versions.return();
          return value;
        },
      ];
    },
    value => {
      cache.set("value", value);
      return [() => cache.get("value"), () => cache.getOrSet("value", () => "missed")];
    },
    value => {
      const base = store.getSync(store.put(SharedMap.from<string, unknown>([["value", value]])));
      const ref = store.put(base.with([["other", 1]]));
      const layered = store.getSync(ref);
      return [
        () => base.get("value"),
        () => [...base.values()][0],
        () => layered.get("value"),
        () => store.getSync(ref).get("value"),
      ];
    },
    async value => {
      const received = inboxes.map(inbox => inbox.next());
      await channel.send(value);
      const messages = await Promise.all(received);
      const ref = store.put(value);
      return [() => (messages.length > 0 ? messages.pop()!.value : store.get(ref))];
    },
  ];

  const picks = fc.tuple(fc.nat(), fc.nat(), fc.nat());
  await fc.assert(
    fc.property(
      values,
      fc.constantFrom(...places),
      picks,
      fc.boolean(),
      fc.boolean(),
      async (value, place, [a, b, c], changesFirst, transfers) => {
        const expected = contentsOf(value);
        const routes = await place(value);
        const read = (pick: number) => routes[pick % routes.length]!();
        const reads = [await read(a), await read(b)];
        if (!changesFirst) reads.reverse();
        changeEverywhere(reads[0], transfers);
        expect(contentsOf(reads[1])).toEqual(expected);
        expect(contentsOf(await read(c))).toEqual(expected);
      },
    ),
    { numRuns: scaled(200, 2000) },
  );
  channel.close();
  cache.destroy();
  store.check();
}, 120_000);

/** A Worker can be terminated between any two steps of JavaScript, and no `finally` block runs. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { SharedMap } from "../../src/collections/index.ts";
import type { Store } from "../../src/index.ts";
import { cleanUpAfterEach, collected, directory, freshStore, leasedCount, sameStore, withSegment } from "./fresh.ts";
import { type Body, startWorker } from "./process.ts";

cleanUpAfterEach();

const SOURCES = join(import.meta.dir, "..", "..", "src");

/**
 * Interrupts each operation before and after each of its calls into the core, and then waits to be terminated. Instead
 * of returning, an interrupted operation starts the next one with another Store, so one Worker covers all points.
 */
const interruptEverywhere: Body<[string, string, string]> = async (io, sources, directory, name) => {
  const { Cache } = (await import(`${sources}/cache/index.ts`)) as typeof import("../../src/cache/index.ts");
  const { Channel } = (await import(`${sources}/channel/index.ts`)) as typeof import("../../src/channel/index.ts");
  const open = () => io.plasmid.Store.open(name, { directory, mustExist: true });
  let made = 0;
  const operations: ((store: Store) => unknown)[] = [
    store => store.getSync("arrays"),
    store => store.peek("text"),
    store => store.peek("refs"),
    store => store.peek("on disk"),
    store => store.getSync<SharedMap<number, string>>("map").get(7),
    store => store.getSync<SharedMap<number, Uint8Array>>("files").get(0),
    store => store.lease("arrays").release(),
    store => store.lease("text").use(() => {}),
    store => store.put({ bytes: new Uint8Array(40_000), ref: store.put(1) }),
    store => store.allocate(Uint8Array, 40_000).seal(),
    store => store.allocate(Uint8Array, 100).abort(),
    store => store.update(`updated/${made++}`, () => new Uint8Array(40_000)),
    store => store.subscribe(),
    store => Channel.open(store, "channel")[Symbol.asyncIterator]().next(),
    () => Cache.open(name, { directory }).get("key"),
  ];

  let remaining = -1;
  let interrupt = () => {};
  const step = () => remaining-- === 0 && interrupt();
  const segment = io.Segment.open(directory, name, {
    capacity: 0,
    maxObjects: 0,
    maxClients: 0,
    lockTimeoutMs: 0,
    flags: 0,
  });
  const core = segment.core as unknown as Record<string, (...args: unknown[]) => unknown>;
  for (const [key, call] of Object.entries(core)) {
    if (!key.startsWith("plasmid_")) continue;
    core[key] = (...args) => {
      step();
      const result = call(...args);
      step();
      return result;
    };
  }

  function run(index: number, point: number, interrupted: number): void {
    if (index === operations.length) {
      io.say(interrupted);
      for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    }
    const store = open();
    interrupt = () => run(index, point + 1, interrupted + 1);
    remaining = point;
    operations[index]!(store);
    remaining = -1;
    run(index + 1, 0, interrupted);
  }
  run(0, 0, 0);
};

test("a Worker that is terminated at any point of an operation leaves no lease, handle or draft behind", async () => {
  const store = freshStore({ capacity: "8MiB", spill: join(directory, "spill") });
  {
    using writer = sameStore(store);
    const put = (name: string, value: unknown) => writer.put(value, { name, pin: true });
    put("arrays", [new Uint8Array(40_000), new Float64Array(10_000)]);
    put("text", "long ".repeat(40_000));
    put("refs", { bytes: new Uint8Array(40_000), refs: writer.putMany([1, 2, 3]) });
    put("on disk", new Uint8Array(9 << 20));
    put("map", SharedMap.from(Array.from({ length: 5000 }, (_, i) => [i, `value ${i}`])));
    put("files", SharedMap.from([[0, new Uint8Array(40_000)]]));
    using channel = Channel.open(writer, "channel", { capacity: 100 });
    for (let i = 0; i < 40; i++) await channel.send(new Uint8Array(40_000));
    using cache = Cache.open(store.name, { directory, capacity: "4MiB" });
    cache.set("key", new Uint8Array(40_000));
  }
  const stores = [store, freshStore({ capacity: undefined, mustExist: true }, `cache/${store.name}`)];
  const held = () =>
    stores
      .flatMap(one => one.holders())
      .filter(({ pid }) => pid === process.pid)
      .map(row => row.leasedCount + row.handledCount + row.draftCount);

  const worker = startWorker(interruptEverywhere, SOURCES, directory, store.name);
  expect(await worker.next<number>()).toBeGreaterThan(100);
  await worker.end();
  // The thread exits, and so closes its stores, after the Worker's last event.
  await collected(() => held().every(count => count === 0), 200);
  expect(held()).toEqual([0, 0]);
  for (const one of stores) one.check();
}, 60_000);

test("views that a Worker has transferred outlive it", async () => {
  const store = freshStore({ capacity: "4MiB" });
  for (const name of ["got", "leased"]) store.put(new Uint8Array(500_000).fill(1), { name, pin: "name" });
  const worker = startWorker(
    async ({ plasmid, say, hear }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      const draft = store.allocate(Uint8Array, 500_000);
      const views = [store.getSync<Uint8Array>("got"), store.lease<Uint8Array>("leased").value, draft.view.fill(1)];
      const buffers = views.map(view => view.buffer);
      (say as (message: unknown, transfer: unknown[]) => void)(buffers, buffers);
      await hear();
      store.close();
    },
    store.name,
    directory,
  );
  const buffers = await worker.next<ArrayBuffer[]>();
  await worker.end();
  while (withSegment(store.name, ({ core, at }) => core.plasmid_others(at)) > 0) await Bun.sleep(1);
  for (const name of ["got", "leased"]) store.free(name);
  for (let i = 0; i < 40; i++) store.put(new Uint8Array(250_000).fill(2), { pin: false })[Symbol.dispose]();
  expect(leasedCount(store)).toBe(3);
  expect(buffers.map(buffer => new Uint8Array(buffer).every(byte => byte === 1))).toEqual([true, true, true]);
  store.check();
});

import { expect, test } from "bun:test";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Channel } from "../../src/channel/index.ts";
import type { SharedMap } from "../../src/collections/index.ts";
import { ObjectLostError, type ObjectRef, type Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { saveFile } from "../../src/snapshot/save.ts";
import { maintenanceOf } from "../../src/store/access.ts";
import { Counter } from "../../src/sync/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { fill, keptIn, namesIn, putLayered, rebooted, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;

test("a save reads spilled objects, parts and messages from disk", async () => {
  using path = snapshotPath();
  const from = freshStore({ capacity: "4MiB", spill: join(path.folder, "spill"), fullTimeout: 0 });
  from.put([new Uint8Array(2 * MIB).fill(1), from.put("x".repeat(MIB))], { name: "large", pin: true });
  putLayered(from, "users");
  await Channel.open(from, "jobs").sendMany(["x".repeat(12_000), new Uint8Array(MIB)]);
  for (const { ref, state, structure, leases, bytes } of [...from.objects()])
    if (state === "sealed" && structure === undefined && leases === 0 && bytes > 10_000)
      maintenanceOf(from).evict(from.parse(ref));
  const reader = from.lease(from.put(new Uint8Array(2.5 * MIB)));
  const { spilled } = from.stats();
  expect((await saveFile(from, path.file, {})).messages).toBe(2);
  expect([from.stats().spilled, spilled > 3]).toEqual([spilled, true]);
  reader.release();
  const to = freshStore();
  await load(to, path.file);
  const [bytes, text] = to.getSync<[Uint8Array, ObjectRef<string>]>("large");
  expect([bytes.at(-1), to.getSync(text).length, to.getSync<SharedMap<number, string>>("users").size]).toEqual([
    1,
    MIB,
    5000,
  ]);
});

/** Small pinned objects between evictable ones, and then large pinned ones that contain each other. */
async function mixed(): Promise<Store> {
  const store = freshStore({ capacity: "64MiB" });
  const shared = store.put(new Uint8Array(MIB));
  for (let i = 0; i < 24; i++) {
    store.put([shared, store.put(new Uint8Array(MIB))], { name: `evictable ${i}`, pin: false });
    store.put(new Uint8Array(40_000), { name: `pinned ${i}`, pin: "name" });
  }
  store.put(new Uint8Array(17 * MIB), { name: "evictable, and too large", pin: false });
  store.put([shared, store.put([store.put(new Uint8Array(6 * MIB))])], { name: "pinned last", pin: true });
  await Channel.open(store, "jobs").send(new Uint8Array(2 * MIB));
  new Counter(store, "ids").add(5);
  return store;
}

test("pinned data is loaded first, and evictable objects get the room that is left", async () => {
  using path = snapshotPath();
  using warned = warnings();
  const to = freshStore({ capacity: "16MiB" });
  await save(await mixed(), path.file);
  const progress: number[] = [];
  const loaded = await load(to, path.file, {
    onProgress: ({ bytes, totalBytes }) => progress.push(bytes / totalBytes),
  });
  expect(loaded).toMatchObject({ skipped: 1, counters: 1, messages: 1 });
  expect([progress.toSorted((a, b) => a - b), progress.at(-1), warned.length]).toEqual([progress, 1, 1]);
  const { pinned, evictable } = Object.groupBy(namesIn(to), name => name.split(" ")[0]!);
  const sharedOf = (name: string) => String(to.getSync<ObjectRef[]>(name)[0]);
  expect([pinned!.length, sharedOf(evictable!.at(-1)!)]).toEqual([25, sharedOf("pinned last")]);
  to.check();
});

test("a load that is repeatedly aborted and resumed loads each pinned or evictable object exactly once", async () => {
  using path = snapshotPath();
  const [from, to] = [fill(freshStore({ maxObjects: 10_000 }), 1500), freshStore({ maxObjects: 10_000 })];
  const shared = from.find("n0");
  for (let i = 0; i < 1500; i++) from.put(i % 3 === 0 ? [shared, from.put(i)] : i, { name: `e${i}`, pin: false });
  await save(from, path.file);
  const seen: string[] = [];
  for (let isDone = false; !isDone;) {
    const stop = new AbortController();
    const options = {
      once: true,
      signal: stop.signal,
      onProgress: ({ objects = 0 }) => void (objects > 500 && stop.abort()),
    };
    isDone = await load(to, path.file, options).then(Boolean, () => false);
    for (const name of namesIn(to)) if (name !== "n0" && to.free(name)) seen.push(name);
  }
  expect([...seen, "n0"].sort()).toEqual(namesIn(from));
});

test("a load that is resumed stores each shared object once, in a store that has no room for two", async () => {
  using path = snapshotPath();
  const first = freshStore();
  const photos = Array.from({ length: 100 }, (_, i) => first.put(new Uint8Array(100_000).fill(i)));
  first.put(photos, { name: "album", pin: "name" });
  for (const [i, photo] of photos.entries()) first.put({ photo }, { name: `user ${i}`, pin: "name" });
  await save(fill(first), path.file);
  const store = rebooted(first);
  for (const bytes of [3e6, 10e6]) {
    const onProgress = (progress: { bytes: number }) => {
      if (progress.bytes >= bytes) throw new Error("stop");
    };
    await load(store, path.file, { once: true, onProgress }).catch(error => expect(error.message).toBe("stop"));
  }
  await load(store, path.file, { once: true });
  const album = store.peek<ObjectRef<Uint8Array>[]>("album")!;
  const isSame = (photo: ObjectRef, i: number) => photo.equals(store.peek<{ photo: ObjectRef }>(`user ${i}`)!.photo);
  expect([album.every(isSame), store.peek(album[99]!)![0]]).toEqual([true, 99]);
  expect(
    store
      .objects()
      .filter(({ structure }) => structure?.name.endsWith(" refs"))
      .toArray(),
  ).toEqual([]);
});

test("after a read has found a pinned object lost, only the next save keeps the previous file", async () => {
  using path = snapshotPath();
  using warned = warnings();
  const directories = join(path.folder, "spill");
  const store = freshStore({ capacity: "4MiB", spill: { directories } });
  for (const name of ["a", "b"]) store.put(new Uint8Array(3e6), { name, pin: "name" })[Symbol.dispose]();
  await save(store, path.file);
  const whole = readFileSync(path.file);
  rmSync(directories, { recursive: true });
  store.free("b");
  expect(() => store.peek("a")).toThrow(ObjectLostError);
  for (let i = 0; i < 2; i++) await save(store, path.file);
  expect([keptIn(path.folder).map(kept => kept.equals(whole)), warned.length]).toEqual([[true], 1]);
});

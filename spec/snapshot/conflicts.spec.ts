import { expect, test } from "bun:test";
import { copyFileSync, readFileSync } from "node:fs";
import { SharedMap, SharedSet } from "../../src/collections/index.ts";
import type { ObjectRef, Store } from "../../src/index.ts";
import { load, type SnapshotProgress, save } from "../../src/snapshot/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { fill, keptIn, putLayered, rebooted, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

const publish = (store: Store, value: unknown, name = "m") => store.put(value, { name, pin: "name", replace: true });

const KINDS: Record<string, (store: Store, n: number) => unknown> = {
  "a small value": publish,
  "an array": (store, n) => publish(store, new Float64Array(200_000).fill(n, -1)),
  "a map with parts": (store, n) => putLayered(store, "m", n),
  "a container": (store, n) => publish(store, [store.put([store.put(n)])]),
  "a contained object": (store, n) => store.put([publish(store, n)], { name: "outer", pin: false }),
};

test.each(Object.keys(KINDS))(
  "%s that is republished at each start keeps each file, unless it is equal",
  async kind => {
    using path = snapshotPath();
    using warned = warnings();
    let store = freshStore();
    const files: Buffer[] = [];
    // Each map has a random hash seed, so no two are equal.
    for (const n of [0, 0, 1, 2, 3, 4].slice(kind === "a map with parts" ? 1 : 0)) {
      store = rebooted(store);
      KINDS[kind]!(store, n);
      expect((await load(store, path.file, { once: true })).conflicts).toEqual(n === 0 ? undefined : ["m"]);
      for (let i = 0; i < 2; i++) await save(store, path.file);
      files[n] = readFileSync(path.file);
      expect([keptIn(path.folder).length, warned.length > 0]).toEqual([n, n > 0]);
    }
    expect([0, 1, 2, 3].filter(boot => !keptIn(path.folder).some(kept => kept.equals(files[boot]!)))).toEqual([]);
  },
);

test("republishing one name does not displace the files that were kept for another", async () => {
  using path = snapshotPath();
  using _ = warnings();
  let store = freshStore();
  const accidents = [2, 4, 5];
  for (let boot = 0; boot < 9; boot++) {
    store = rebooted(store);
    publish(store, boot, "config");
    if (accidents.includes(boot)) publish(store, "early");
    await load(store, path.file, { once: true });
    publish(store, `data ${boot}`.padEnd(100));
    await save(store, path.file);
  }
  expect(accidents.filter(boot => !keptIn(path.folder).some(kept => kept.includes(`data ${boot - 1}`)))).toEqual([]);
});

test.each(["no load", "a failed load", "a draft"])("the file survives saves after %s, at every boot", async how => {
  using path = snapshotPath();
  using _ = warnings();
  let store = fill(freshStore());
  await save(store, path.file);
  const saved = readFileSync(path.file);
  const onProgress = () => {
    throw new Error("stop");
  };
  for (let boot = 0; boot < 4; boot++) {
    store = rebooted(store);
    if (how === "a failed load") await load(store, path.file, { onProgress }).catch(() => {});
    if (how === "a draft") {
      using _draft = store.allocate(Uint8Array, 8, { name: "n7" });
      await load(store, path.file);
    }
    await save(store, path.file);
  }
  expect(keptIn(path.folder).some(kept => kept.equals(saved))).toBe(true);
  // The later files lack the pinned data, so a save without a load has nothing more to keep.
  if (how !== "a failed load") expect(keptIn(path.folder).length).toBe(1);
});

test("changes after a complete load are no conflicts when it is repeated", async () => {
  using path = snapshotPath();
  using warned = warnings();
  let store = fill(freshStore(), 2);
  await save(store, path.file);
  store = rebooted(store);
  for (let i = 0; i < 3; i++) {
    await load(store, path.file);
    publish(store, `newer ${i}`, "n0");
    if (i > 0) await save(store, path.file);
  }
  expect([keptIn(path.folder).length, warned.length]).toEqual([0, 0]);
});

test("repeated saves and loads don't multiply the pinned objects that have no name", async () => {
  using path = snapshotPath();
  let store = freshStore();
  for (const value of [1, new Uint8Array(100_000), [store.put(2)]]) store.put(value, { pin: true });
  store.put([store.put("photo", { pin: true })], { name: "album", pin: "name" });
  const unnamed = () =>
    [...store.objects()].filter(({ name, pinned, structure }) => !name && !structure && pinned.permanent);
  await save(store, path.file);
  store = rebooted(store);
  for (const step of [() => {}, () => store.free("album"), () => save(store, path.file), () => {}]) {
    await load(store, path.file);
    expect([unnamed().length, store.getSync(store.getSync<ObjectRef[]>("album")[0]!)]).toEqual([4, "photo"]);
    await step();
  }
  store.check();
});

test.each([0, 1])("a backup beside the loaded file is kept if its contents were not loaded (%d)", async more => {
  using path = snapshotPath();
  using _ = warnings();
  let store = fill(freshStore(), 2);
  await save(store, path.file);
  if (more) publish(store, "later", "n0");
  if (more) await save(store, `${path.file}.backup`);
  else copyFileSync(path.file, `${path.file}.backup`);
  store = rebooted(store);
  await load(store, path.file, { once: true });
  await save(store, `${path.file}.backup`);
  expect(keptIn(path.folder).length).toBe(more);
});

const rows = (length: number): [string, string][] => Array.from({ length }, (_, i) => [`${i}`, "row"]);

const KEYED: Record<string, (entries: [string, string][]) => unknown> = {
  "a SharedMap": entries => SharedMap.from(entries),
  "a SharedMap with parts": entries => SharedMap.from(rows(5000)).with(entries),
  "a SharedSet": entries => SharedSet.from(entries.map(([key]) => key)),
  "a Map": entries => new Map(entries),
  "an object": entries => Object.fromEntries(entries),
  "a nested map": entries => ({ shop: { users: new Map(entries) } }),
};

test.each(Object.keys(KEYED))("%s that gets another record before each load loses none", async kind => {
  using path = snapshotPath();
  using _ = warnings();
  let store = freshStore();
  for (let boot = 0; boot < 6; boot++) {
    store = rebooted(store);
    publish(store, KEYED[kind]!([...rows(50), [`record ${boot}`, ""]]));
    await load(store, path.file, { once: true });
    await save(store, path.file);
  }
  const kept = keptIn(path.folder);
  expect([0, 1, 2, 3, 4].filter(boot => !kept.some(file => file.includes(`record ${boot}`)))).toEqual([]);
});

test.each([100, 1500])("a resumed load names the earlier of %d conflicts", async count => {
  using path = snapshotPath();
  using warned = warnings();
  let store = fill(freshStore());
  await save(store, path.file);
  store = rebooted(store);
  for (let i = 0; i < count; i++) publish(store, "early", `n${i}`);
  const onProgress = ({ bytes, totalBytes }: SnapshotProgress) => {
    if (bytes > totalBytes / 4) throw new Error("stop");
  };
  await expect(load(store, path.file, { once: true, onProgress })).rejects.toThrow("stop");
  expect((await load(store, path.file, { once: true })).conflicts).toHaveLength(Math.min(count, 1000));
  expect(warned[1]).toContain(/"n\d+"/.exec(warned[0]!)![0]);
});

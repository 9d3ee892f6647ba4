/** A file with pinned data that the store has not loaded is kept, and a kept file is never replaced. */
import { expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatBytes } from "../../src/base/units/size-text.ts";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { cleanUpAfterEach, destroyStore, directory, freshStore } from "../store/fresh.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { fill, keptIn, putLayered, rebooted, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

const ONCE = { once: true };

const publish = (store: Store, value: unknown, name = "orders") =>
  store.put(value, { name, pin: "name", replace: true })[Symbol.dispose]();

const orders = (length: number) => SharedMap.from(Array.from({ length }, (_, id) => [id, `order ${id}`] as const));

/** Compares contents in any order, without printing whole files. */
function expectKept(folder: string, files: Buffer[]): void {
  const indexes = keptIn(folder).map(kept => files.findIndex(file => file.equals(kept)));
  expect(indexes.sort()).toEqual([...files.keys()]);
}

async function saved(store: Store, file: string): Promise<Buffer> {
  await save(store, file);
  return readFileSync(file);
}

test("an early write after an older backup was restored does not replace the kept file", async () => {
  using path = snapshotPath();
  using warned = warnings();
  let store = freshStore();
  const files: Buffer[] = [];
  for (const count of [1000, 5000]) {
    publish(store, orders(count));
    files.unshift(await saved(store, path.file));
  }
  for (const file of files) {
    writeFileSync(path.file, file);
    store = rebooted(store);
    publish(store, orders(1));
    await load(store, path.file, ONCE);
    await save(store, path.file);
  }
  expectKept(path.folder, files);
  expect(warned.at(-1)).toContain(`2 kept files take ${formatBytes(files[0]!.length + files[1]!.length)}`);
  expect(warned.at(-1)).toContain("load the file before");
});

test.each(["once", "again", "never"])("early writes at five boots keep five files (loading %s)", async how => {
  using path = snapshotPath();
  using _ = warnings();
  let store = freshStore();
  const files: Buffer[] = [];
  for (let boot = 0; boot < 6; boot++) {
    store = rebooted(store);
    publish(store, { last: `record ${boot}` });
    if (boot > 0 && how !== "never") await load(store, path.file, { once: how === "once" });
    await save(store, path.file);
    files.push(await saved(store, path.file));
  }
  expectKept(path.folder, files.slice(0, -1));
});

test("the files that an earlier release has kept stay as they are, and are counted", async () => {
  using path = snapshotPath();
  using warned = warnings();
  let store = fill(freshStore(), 1);
  await save(store, path.file);
  const old = ["shop.save.1.kept", "shop.save.9f3c01d2aa407b15.kept", "shop.save.2.1.kept", "other.save.1.kept"];
  for (const name of old) writeFileSync(join(path.folder, name), name);
  for (let boot = 0; boot < 3; boot++) {
    store = fill(rebooted(store), 1);
    await save(store, path.file);
  }
  expect(old.map(name => readFileSync(join(path.folder, name), "utf8"))).toEqual(old);
  expect(warned.map(text => /(\d+) kept files/.exec(text)?.[1])).toEqual(["3", "4", "5"]);
});

test.each([true, false])("a file of another store is kept unless it was loaded (%p)", async isLoaded => {
  using path = snapshotPath();
  using _ = warnings();
  const [other, store] = [await saved(fill(freshStore(), 1), path.file), freshStore()];
  if (isLoaded) await load(store, path.file);
  await save(store, path.file);
  expectKept(path.folder, isLoaded ? [] : [other]);
});

test("loads from any number of other stores leave one mark", async () => {
  using path = snapshotPath();
  const store = freshStore();
  for (let i = 0; i < 3; i++) {
    await save(fill(freshStore(), 1), `${path.file}${i}`);
    await load(store, `${path.file}${i}`, { replace: true });
  }
  expect([...store.objects()].filter(({ structure }) => structure !== undefined)).toHaveLength(1);
});

test("a file counts as loaded if a copy of it was", async () => {
  using path = snapshotPath();
  let store = fill(freshStore(), 1);
  writeFileSync(`${path.file}.copy`, await saved(store, path.file));
  store = rebooted(store);
  await load(store, `${path.file}.copy`);
  await save(store, path.file);
  expectKept(path.folder, []);
});

test.each([true, false])("a file that differs from the loaded one only in its middle is kept (%p)", async once => {
  using path = snapshotPath();
  using _ = warnings();
  let store = freshStore();
  const files: Buffer[] = [];
  for (const middle of [1, 2]) {
    publish(store, new Uint8Array(300_000).fill(middle, 150_000, 150_001));
    files.push(await saved(store, path.file));
    // The next file then has the same generation.
    renameSync(path.file, `${path.file}.${middle}`);
  }
  renameSync(`${path.file}.1`, path.file);
  store = rebooted(store);
  await load(store, path.file, { once });
  renameSync(`${path.file}.2`, path.file);
  await save(store, path.file);
  expectKept(path.folder, [files[1]!]);
});

test("a file is kept if its load left out messages, because an earlier file had created their channel", async () => {
  using path = snapshotPath();
  using _ = warnings();
  let store = freshStore();
  await Channel.open(store, "jobs").send("first");
  await save(store, `${path.file}.backup`);
  await Channel.open(store, "jobs").send("second");
  const latest = await saved(store, path.file);
  store = rebooted(store);
  for (const file of [`${path.file}.backup`, path.file]) await load(store, file);
  expect(Channel.open(store, "jobs").length).toBe(1);
  await save(store, path.file);
  expectKept(path.folder, [latest]);
});

test.each([
  ["in its header", (file: Buffer) => file.fill(0, 0, 40)],
  ["at its end", (file: Buffer) => file.subarray(0, -1)],
])("a file that is damaged %s is kept, also without a load", async (_, damage) => {
  using path = snapshotPath();
  using warned = warnings();
  const store = fill(freshStore(), 1);
  const damaged = damage(await saved(store, path.file));
  writeFileSync(path.file, damaged);
  await save(rebooted(store), path.file);
  expectKept(path.folder, [damaged]);
  expect([...warned]).toEqual([expect.stringContaining("damaged")]);
});

test("an empty file is not kept, nor one without pinned data", async () => {
  using path = snapshotPath();
  writeFileSync(path.file, "");
  const store = freshStore();
  store.put("evictable", { name: "page", pin: false });
  await save(store, path.file);
  await save(rebooted(store), path.file);
  expect(readdirSync(path.folder)).toEqual(["shop.save"]);
});

test.each([
  { bytes: 0, isLoaded: false, isKept: false },
  { bytes: 100, isLoaded: false, isKept: true },
  { bytes: 100, isLoaded: true, isKept: false },
  { bytes: 6e6, isLoaded: true, isKept: true },
])("a cache's file is kept only for pinned objects that were not loaded: %j", async ({ bytes, isLoaded, isKept }) => {
  using path = snapshotPath();
  using _ = warnings();
  const open = (capacity: string) => Cache.open("kept", { directory, capacity, lifetime: "last-close" });
  let file: Buffer;
  {
    using cache = open("16MiB");
    using store = Store.open("cache/kept", { directory });
    cache.set("key", "value");
    if (bytes > 0) publish(store, new Uint8Array(bytes));
    await save(cache, path.file);
    file = readFileSync(path.file);
  }
  using cache = open("4MiB");
  if (isLoaded) await load(cache, path.file);
  await save(cache, path.file);
  expectKept(path.folder, isKept ? [file] : []);
});

test("a cache that is saved to a store's file keeps it", async () => {
  using path = snapshotPath();
  using _ = warnings();
  const file = await saved(fill(freshStore(), 1), path.file);
  using cache = Cache.open("kept", { directory, capacity: "4MiB", lifetime: "last-close" });
  await save(cache, path.file);
  expectKept(path.folder, [file]);
});

test("two stores that save to one file at once lose none of their saves", async () => {
  using path = snapshotPath();
  using _ = warnings();
  const stores = [fill(freshStore()), fill(freshStore(), 1)];
  for (let round = 0; round < 3; round++) {
    const labels = stores.map((_, i) => `round ${round} of store ${i}`);
    for (const [i, store] of stores.entries()) publish(store, labels[i]);
    await Promise.all(stores.map(store => save(store, path.file)));
    const files = [readFileSync(path.file), ...keptIn(path.folder)];
    expect(labels.filter(label => !files.some(file => file.includes(label)))).toEqual([]);
  }
});

test("a name that goes missing a second time keeps the last file that had it again", async () => {
  using path = snapshotPath();
  using _ = warnings();
  const store = freshStore();
  const files: Buffer[] = [];
  for (let i = 0; i < 2; i++) {
    const part = putLayered(store, "users");
    files.push(await saved(store, path.file));
    store.free(part);
    for (let i = 0; i < 2; i++) await save(store, path.file);
    store.free("users");
  }
  expectKept(path.folder, files);
});

const name = fc.constantFrom("a", "b");
const STEP = fc.oneof(
  { weight: 3, arbitrary: fc.record({ do: fc.constant("write" as const), name }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant("save" as const) }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("boot" as const) }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("load" as const), once: fc.boolean(), fails: fc.boolean() }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("restore" as const), index: fc.nat() }) },
);

test("in any order of boots, writes, loads, saves and restores, a save loses no record that the store lacks", async () => {
  using _ = warnings();
  const recordsIn = (file: Buffer): string[] => file.toString("latin1").match(/record \d+;/g) ?? [];
  const property = fc.property(fc.array(STEP, { minLength: 10, maxLength: 40 }), async steps => {
    using path = snapshotPath();
    let store = freshStore({ capacity: "1MiB" });
    const backups: Buffer[] = [];
    const kept = new Map<string, Buffer>();
    const files = () => (existsSync(path.file) ? [readFileSync(path.file), ...keptIn(path.folder)] : []);
    const allow = (pattern: RegExp) => (error: Error) => expect(error.message).toMatch(pattern);
    const fail = () => {
      throw new Error("stop");
    };
    for (const [i, step] of steps.entries()) {
      if (step.do === "boot") store = rebooted(store, { capacity: "1MiB" });
      else if (step.do === "write")
        store.update<string[]>(step.name, (all = []) => [...all, `record ${i};`], { pin: "name" });
      else if (step.do === "load") {
        const options = { once: step.once, ...(step.fails && { onProgress: fail }) };
        await load(store, path.file, options).catch(allow(/stop|ENOENT/));
      } else if (step.do === "restore") {
        if (backups.length > 0) writeFileSync(path.file, backups[step.index % backups.length]!);
      } else {
        // Values only grow, so the new file has every record that the store has ever had.
        const before = files().flatMap(recordsIn);
        await save(store, path.file).catch(allow(/was not replaced/));
        const after = new Set(files().flatMap(recordsIn));
        expect(before.filter(record => !after.has(record))).toEqual([]);
        backups.push(...files().slice(0, 1));
      }
      for (const name of readdirSync(path.folder))
        if (name.endsWith(".kept") && !kept.has(name)) kept.set(name, readFileSync(join(path.folder, name)));
      for (const [name, contents] of kept) expect(readFileSync(join(path.folder, name)).equals(contents)).toBe(true);
    }
    destroyStore(store);
  });
  await fc.assert(property, { numRuns: scaled(40, 1000) });
}, 300_000);

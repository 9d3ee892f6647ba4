import { expect, test } from "bun:test";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Channel } from "../../src/channel/index.ts";
import type { Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { Counter } from "../../src/sync/index.ts";
import { cleanUpAfterEach, freshStore, sameStore } from "../store/fresh.ts";
import { fill, keptIn, namesIn, rebooted, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

const ONCE = { once: true };

function order(store: Store): void {
  store.put("order", { name: `order ${new Counter(store, "ids").add()}`, pin: "name" })[Symbol.dispose]();
}

/** Runs a service that saves a "good" state, reboots `boots` times, and then saves a "bad" one. */
async function afterMistake(file: string, boots: number): Promise<{ store: Store; backup: Buffer }> {
  let store = freshStore();
  await load(store, file, ONCE);
  store.put("good", { name: "state", pin: "name" });
  order(store);
  await Channel.open(store, "jobs").send(1);
  await save(store, file);
  const backup = readFileSync(file);
  for (let boot = 0; boot < boots; boot++) {
    if (boot > 0) await save(store, file);
    store = rebooted(store);
    await load(store, file, ONCE);
  }
  store.put("bad", { name: "state", pin: "name", replace: true });
  order(store);
  await save(store, file);
  return { store, backup };
}

test.each([0, 1, 2])("a backup from %d boots ago that replaces the file is reported, and kept", async boots => {
  using path = snapshotPath();
  using warned = warnings();
  const { store, backup } = await afterMistake(path.file, boots);
  await load(store, path.file, ONCE);
  expect([...warned]).toEqual([]);
  writeFileSync(path.file, backup);
  expect((await load(sameStore(store), path.file, ONCE)).loaded).toBe(false);
  expect([...warned]).toEqual([expect.stringContaining("was not loaded")]);
  await Promise.all([save(store, path.file), save(store, path.file)]);
  await save(store, path.file);
  expect([keptIn(path.folder), warned.slice(1)]).toEqual([[backup], [expect.stringContaining("was kept as")]]);
});

test.each([true, false])(
  "after the first load with once, a save keeps the store's own file only if it is an older copy (%p)",
  async isCopy => {
    using path = snapshotPath();
    using warned = warnings();
    const store = freshStore();
    await save(store, path.file);
    const backup = readFileSync(path.file);
    order(store);
    await save(store, path.file);
    if (isCopy) writeFileSync(path.file, backup);
    await load(store, path.file, ONCE);
    await save(store, path.file);
    expect([keptIn(path.folder), warned.length]).toEqual(isCopy ? [[backup], 2] : [[], 0]);
  },
);

test.each([0, 1])("a backup that the store saved to another path, %d saves ago, is kept too", async later => {
  using path = snapshotPath();
  using warned = warnings();
  const store = freshStore();
  await load(store, path.file, ONCE);
  await save(store, path.file);
  for (let i = 0; i < 3; i++) await save(store, join(path.folder, "backup"));
  const backup = readFileSync(join(path.folder, "backup"));
  order(store);
  if (later) await save(store, path.file);
  renameSync(join(path.folder, "backup"), path.file);
  await load(store, path.file, ONCE);
  await save(store, path.file);
  expect([keptIn(path.folder), warned.length]).toEqual([[backup], 2]);
});

test.each([0, 1, 2])("replace restores a backup from %d boots ago, and duplicates nothing", async boots => {
  using path = snapshotPath();
  using warned = warnings();
  const { store, backup } = await afterMistake(path.file, boots);
  for (const file of [join(path.folder, "copy"), join(path.folder, "copy"), path.file]) {
    store.put("bad", { name: "state", pin: "name", replace: true });
    writeFileSync(file, backup);
    expect((await load(store, file, { replace: true })).loaded).toBe(true);
    const state = [store.peek("state"), new Counter(store, "ids").value, Channel.open(store, "jobs").length];
    expect(state).toEqual(["good", 2n, 1]);
  }
  await save(store, path.file);
  // Only a store that wrote the backup or started from it has had its messages.
  expect([keptIn(path.folder), warned.length]).toEqual(boots < 2 ? [[], 0] : [[backup], 1]);
});

test("without once, a copy of the file that the store started from restores the missing names", async () => {
  using path = snapshotPath();
  const { store, backup } = await afterMistake(path.file, 1);
  store.free("order 1");
  writeFileSync(join(path.folder, "copy"), backup);
  expect(await load(store, join(path.folder, "copy"))).toMatchObject({ loaded: true, objects: 1 });
  expect([store.peek("state"), new Counter(store, "ids").value]).toEqual(["bad", 2n]);
});

test("a backup that arrives during a save is kept, and so is a damaged file", async () => {
  using path = snapshotPath();
  using _ = warnings();
  const { store, backup } = await afterMistake(path.file, 0);
  await save(store, path.file, { onProgress: () => writeFileSync(path.file, backup) });
  expect(keptIn(path.folder)).toEqual([backup]);
  const damaged = backup.subarray(0, -1);
  writeFileSync(path.file, damaged);
  const next = rebooted(store);
  await expect(load(next, path.file, ONCE)).rejects.toThrow("cut off");
  await save(next, path.file);
  expect(keptIn(path.folder).sort(Buffer.compare)).toEqual([damaged, backup]);
});

test("overlapping saves leave no .kept files behind", async () => {
  using path = snapshotPath();
  const { store } = await afterMistake(path.file, 1);
  const saves = async () => {
    for (let i = 0; i < 5; i++) await save(store, path.file);
  };
  await Promise.all([saves(), saves(), saves()]);
  expect(keptIn(path.folder)).toEqual([]);
});

test("after each load, an ID counter is at least as high as the IDs of the loaded objects", async () => {
  using path = snapshotPath();
  const [from, to] = [fill(freshStore()), freshStore({ maxObjects: 20_000 })];
  const counterIn = (store: Store) => Number(new Counter(store, "ids").value);
  let isDone = false;
  const onProgress = ({ bytes, totalBytes }: { bytes: number; totalBytes: number }) => {
    for (let i = 0; i < 20 && bytes < totalBytes && !isDone; i++) order(from);
    isDone = counterIn(from) > 200;
  };
  order(from);
  for (let round = 0; round < 2; round++) {
    const before = counterIn(from);
    await save(from, path.file, { onProgress });
    await load(to, path.file);
    // A save may report progress after it has read the counter, so the last orders need not be in the file.
    expect(counterIn(to)).toBeWithin(before, counterIn(from) + 1);
    const ids = namesIn(to).flatMap(name => (name.startsWith("order") ? Number(name.slice(6)) : []));
    expect(Math.max(...ids)).toBeWithin(2, counterIn(to) + 1);
    order(from);
  }
  await save(from, path.file);
  await load(to, path.file);
  expect(counterIn(to)).toBe(counterIn(from));
});

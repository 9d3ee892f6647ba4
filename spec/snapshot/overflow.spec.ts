import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import type { OpenOptions, Store } from "../../src/index.ts";
import { headerAt } from "../../src/snapshot/file.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { DEFAULTS } from "../../src/store/options.ts";
import { Pool } from "../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { removeFoldersAfterEach, useTemporaryFolder } from "../store/spill-folder.ts";
import { resize } from "../tasks/burst-tasks.ts";
import { keptIn, rebooted, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();
removeFoldersAfterEach();
useTemporaryFolder();

const MIB = 2 ** 20;
const OPTIONS = { capacity: 4 * MIB, fullTimeout: 0 };
const INDEXES = [0, 1, 2, 3, 4, 5, 6, 7];

const open = (name = freshName()) => Pool.open(name, { ...OPTIONS, lifetime: "explicit", directory, workers: 0 });

/** Returns refs to more results than the store holds. */
async function overflow(pool: Pool) {
  const refs = INDEXES.map(i => resize.with({ pool }).submit(Uint8Array.of(i), MIB));
  await pool.store.wait(refs);
  expect(pool.store.stats().spilled).toBeGreaterThan(0);
  return refs;
}

const resultsIn = (store: Store) =>
  INDEXES.map(i => store.getSync<Uint8Array>(store.getSync<[string]>(`result/${i}`)[0]).at(-1));

test("a snapshot has nothing of results that have overflowed, and the next boot loads it", async () => {
  using path = snapshotPath();
  using _ = warnings();
  let store = freshStore(OPTIONS);
  await load(store, path.file, { once: true });
  store.put(1, { name: "kept", pin: "name" });
  {
    await using pool = await open(store.name);
    const refs = await overflow(pool);
    for (let i = 0; i < 3; i++) await save(store, path.file);
    expect(refs).toHaveLength(8);
  }
  expect(readFileSync(path.file).length).toBeLessThan(400);
  expect(headerAt(path.file)).not.toHaveProperty("spill");
  store = rebooted(store, OPTIONS);
  await load(store, path.file, { once: true });
  await save(store, path.file);
  expect([store.getSync("kept"), keptIn(path.folder)]).toEqual([1, []]);
});

test("pinned objects keep the overflowed results that they contain, also for a store that is overflowing", async () => {
  using path = snapshotPath();
  using _ = warnings();
  let store = freshStore(OPTIONS);
  {
    await using pool = await open(store.name);
    for (const [i, ref] of (await overflow(pool)).entries()) store.put([ref], { name: `result/${i}`, pin: "name" });
    await save(store, path.file);
  }
  store = rebooted(store, OPTIONS);
  await load(store, path.file, { once: true });
  expect([resultsIn(store), store.stats().spillDirectories]).toEqual([INDEXES, 0]);

  store = rebooted(store, OPTIONS);
  await using pool = await open(store.name);
  const refs = await overflow(pool);
  await load(store, path.file, { once: true });
  expect([resultsIn(store), refs.map(ref => store.getSync(ref).at(-1))]).toEqual([INDEXES, INDEXES]);

  const other = freshStore({ capacity: undefined, fullTimeout: 0, [DEFAULTS]: { capacity: 2 * MIB } } as OpenOptions);
  await load(other, path.file);
  expect(resultsIn(other)).toEqual(INDEXES);
  store.check();
});

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import type { Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { fill, keptIn, putLayered, rebooted, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

const publish = (store: Store, value: unknown, name = "m") => store.put(value, { name, pin: "name", replace: true });

const KINDS: Record<string, (store: Store, n: number) => unknown> = {
  "a small value": publish,
  "an array": (store, n) => publish(store, new Float64Array(200_000).fill(n, -1)),
  "a map with parts": (store, n) => putLayered(store, "m", n),
  "a container": (store, n) => publish(store, [store.put([store.put(n)])]),
  "a contained object": (store, n) => store.put([publish(store, n)], { name: "outer" }),
};

test.each(Object.keys(KINDS))("%s that is republished at each start keeps two files, or none if equal", async kind => {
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
    expect([keptIn(path.folder).length, warned.length > 0]).toEqual([Math.min(n, 2), n > 0]);
  }
  expect([0, 3].map(boot => keptIn(path.folder).some(kept => kept.equals(files[boot]!)))).toEqual([true, true]);
});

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
  if (how !== "a failed load") expect(keptIn(path.folder).length).toBeLessThanOrEqual(2);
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

test.each([0, 1])("a backup beside the loaded file is kept only if it has more data (%d)", async more => {
  using path = snapshotPath();
  using _ = warnings();
  let store = fill(freshStore(), 2);
  await save(store, path.file);
  if (more) publish(store, "later".repeat(10_000));
  await save(store, `${path.file}.backup`);
  store = rebooted(store);
  await load(store, path.file, { once: true });
  await save(store, `${path.file}.backup`);
  expect(keptIn(path.folder).length).toBe(more);
});

test("a status that is reset before each load does not pile up files", async () => {
  using path = snapshotPath();
  using _ = warnings();
  let store = freshStore();
  for (let boot = 0; boot < 6; boot++) {
    store = rebooted(store);
    publish(store, { state: "starting" });
    await load(store, path.file, { once: true });
    publish(store, { state: "ready", since: new Date(), pid: boot });
    await save(store, path.file);
  }
  expect(keptIn(path.folder).length).toBe(2);
});

import { expect, test } from "bun:test";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Store } from "../../../src/index.ts";
import { holdClock } from "../../support/held-timers.ts";
import { scaled } from "../../support/long.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { until } from "../../support/until.ts";
import { cleanUpAfterEach, directory, freshStore } from "../fresh.ts";
import { type Child, startProcess } from "../process.ts";

cleanUpAfterEach();

const BYTES = 26 * 2 ** 20;
const WAYS = ["current", "follow", "get"];

/** Starts a reader that reports the first version that it reads. With "get", it reads no other. */
function startReader(store: Store, way: string): Child {
  return startProcess(
    async ({ plasmid, say, hear }, name, directory, way) => {
      const store = plasmid.Store.open(name, { directory });
      type Version = { version: number };
      if (way === "get") say((await store.get<Version>("model")).version);
      const current = way === "current" ? await store.current<Version>("model").ready : undefined;
      if (current !== undefined) say(current.value.version);
      if (way === "follow") for await (const model of store.follow<Version>("model")) if (model!.version === 0) say(0);
      await hear();
      say([store.name, current?.value.version]);
    },
    store.name,
    directory,
    way,
  );
}

const rows = new Uint8Array(BYTES);

function publish(store: Store, version: number): void {
  store.put({ version, rows }, { name: "model", replace: true, pin: "name" });
}

async function storeWithReaders(): Promise<{ store: Store; readers: Child[] }> {
  const store = freshStore({ capacity: "1GiB" });
  publish(store, 0);
  const readers = WAYS.map(way => startReader(store, way));
  for (const reader of readers) expect(await reader.json<number>()).toBe(0);
  return { store, readers };
}

/** The memory of the only store in the directory. */
function residentBytes(): number {
  const file = readdirSync(directory).find(name => name.endsWith(".plasmid"))!;
  return statSync(join(directory, file)).blocks * 512;
}

test("idle readers release each version, so the writer reuses its pages", async () => {
  const { store } = await storeWithReaders();
  for (let version = 1; version <= scaled(4, 45); version++) {
    publish(store, version);
    await until(() => store.stats().used < 2 * BYTES);
  }
  expect(residentBytes()).toBeLessThan(3 * BYTES);
}, 120_000);

test("a writer at full speed waits for its readers instead of taking new pages", async () => {
  const { store } = await storeWithReaders();
  // A writer gives up after 100 ms, and on a busy machine, the readers may not have run by then.
  using _ = holdClock();
  for (let version = 1; version <= 45; version++) publish(store, version);
  expect(residentBytes()).toBeLessThan(4 * BYTES);
});

test("a stopped reader holds only its own version, which goes when it is killed", async () => {
  const { store, readers } = await storeWithReaders();
  for (const reader of readers) pauseOutsideLock(reader.pid, store);
  for (let version = 1; version <= 10; version++) publish(store, version);
  expect(residentBytes()).toBeLessThan(5 * BYTES);
  for (const reader of readers) await reader.kill();
  await until(() => store.stats().used < 2 * BYTES);
  store.check();
}, 60_000);

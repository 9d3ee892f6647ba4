/** What leaves a store in the normal course of work during a save is no loss. */
import { expect, test } from "bun:test";
import { chmodSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { SharedMap } from "../../src/collections/index.ts";
import type { Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { fill, rebooted, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

/** A value whose copy takes several turns of the event loop, between which its container may disappear. */
function slowValue(store: Store): object {
  const child = () => store.put([store.put(new Uint8Array(1_500_000))]);
  return [child(), child()];
}

const slowMap = () => SharedMap.from(Array.from({ length: 300 }, (_, id) => [id, "x".repeat(10_000)] as const));

/** Each returns a step that replaces the store's data. */
const WORK: Record<string, (store: Store, held: DisposableStack) => () => unknown> = {
  "a queue with refs": store => {
    const jobs = Channel.open(store, "jobs");
    return async () => {
      if (jobs.length > 0) for await (const job of jobs.leased()) if (job.done()) break;
      await jobs.send(slowValue(store));
    };
  },
  "a queue of collections": store => {
    const jobs = Channel.open(store, "jobs", { capacity: 1, overflow: "drop-oldest" });
    return () => {
      store.put(slowMap(), { name: "map", replace: true });
      jobs.trySend(store.update<SharedMap<number, string>>("map", map => map!.with([[0, "changed"]])));
      store.free("map");
    };
  },
  "a channel that is purged and destroyed": store => () => {
    Channel.destroy(store, "jobs");
    using jobs = Channel.open(store, "jobs");
    jobs.trySend(slowValue(store));
  },
  "an updated name": store => () => store.update("state", () => slowValue(store)),
  "a replaced name": store => () => store.put(slowValue(store), { name: "state", pin: "name", replace: true }),
  "an updated collection": store => () => {
    store.put(slowMap(), { name: "map", pin: "name", replace: true });
    store.update<SharedMap<number, string>>("map", map => map!.with([[0, "changed"]]));
  },
  "a cache": (store, held) => {
    const cache = held.use(Cache.open(store.name.replace("cache/", ""), { directory }));
    let step = 0;
    return () => {
      if (step++ % 3 === 0) cache.clear();
      cache.set("page", slowValue(store), { ttl: step % 2 === 0 ? 1 : "1h" });
    };
  },
};

test.each(Object.keys(WORK))(
  "a save beside %s reports no loss, and keeps no file",
  async kind => {
    using path = snapshotPath();
    using warned = warnings();
    using held = new DisposableStack();
    const options = { capacity: "48MiB" };
    const store = freshStore(options, kind === "a cache" ? `cache/${freshName()}` : undefined);
    const step = WORK[kind]!(store, held);
    for (let round = 0; round < 4; round++) {
      await step();
      let isSaved = false;
      const saving = save(store, path.file).finally(() => {
        isSaved = true;
      });
      // A name that is replaced during its copy is copied again, so the work has to end.
      for (let turn = 0; turn < 12 && !isSaved; turn++) {
        await new Promise(setImmediate);
        if (turn >= round) await step();
      }
      const { missing, incomplete } = await saving;
      expect([missing, incomplete]).toEqual([undefined, undefined]);
    }
    expect([readdirSync(path.folder), [...warned]]).toEqual([["shop.save"], []]);
    const copy = freshStore(options, kind === "a cache" ? `cache/${freshName()}` : undefined);
    await load(copy, path.file);
    copy.check();
  },
  60_000,
);

test.skipIf(process.platform === "win32")("temporary, kept and replaced files are private", async () => {
  using path = snapshotPath();
  using _ = warnings();
  const modes = () => readdirSync(path.folder).map(name => statSync(join(path.folder, name)).mode & 0o777);
  const first = fill(freshStore());
  await save(first, path.file);
  chmodSync(path.file, 0o644);
  const seen = new Set<string>();
  await save(fill(rebooted(first)), path.file, { onProgress: () => void seen.add(String(modes().sort())) });
  expect([[...seen], modes()]).toEqual([[String([0o600, 0o644])], [0o600, 0o600]]);
});

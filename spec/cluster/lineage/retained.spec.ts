/** The arguments that lineage retains, because they cannot be recomputed. */

import { expect, test } from "bun:test";
import { withoutDirectory } from "../../support/directory.ts";
import { evictUnreferenced } from "../cluster.ts";
import { Scene, WORKER } from "../lineage-scene.ts";
import { step } from "../lineage-tasks.ts";

test.skipIf(withoutDirectory).each(["SIGTERM", "SIGKILL"] as const)(
  "an argument that only lineage retains outlasts a restart of the server by %s",
  async signal => {
    await using scene = new Scene();
    const [owner] = await scene.start(WORKER);
    const { store } = scene.pool;
    const seed = store.put(new Uint8Array(1000).fill(10));
    const text = String(seed);
    const freed = store.put(new Uint8Array(1000));
    using result = step.submit(scene.note("step"), freed, seed);
    await store.wait([result]);
    await scene.untilIdle();
    store.free(freed);
    seed[Symbol.dispose]();
    owner!.server.child.kill(signal);
    await owner!.server.child.exited;
    evictUnreferenced(owner!);
    await owner!.start();
    expect((await store.get(store.parse<Uint8Array>(text)))[0]).toBe(10);
  },
  120_000,
);

/** The reason of an aborted signal is the `cause` of the error, from every call that takes one. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import type { ObjectRef } from "../../../src/index.ts";
import { load, save } from "../../../src/snapshot/index.ts";
import { pendingOf } from "../../../src/store/access.ts";
import { Lock, Semaphore } from "../../../src/sync/index.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { TestFolder } from "../../server/serve.ts";
import { upTo } from "../batch-jobs.ts";
import { abortable, Clerks, failsOrHangs } from "../closing-tasks.ts";
import { errorOf, onEachPool } from "../pool-kinds.ts";
import { Tokens } from "../streaming-actors.ts";

/** Aborts each call's signal before the call, right after it, and a little later. */
async function expectCauses(calls: Record<string, (signal: AbortSignal) => unknown>, delays = [-1, 0, 20]) {
  for (const [name, call] of Object.entries(calls))
    for (const ms of delays) {
      const [controller, reason] = [new AbortController(), new WeakMap()];
      if (ms < 0) controller.abort(reason);
      const error = errorOf(Promise.try(call, controller.signal));
      if (ms > 0) await Bun.sleep(ms);
      controller.abort(reason);
      expect([name, ms, (await error).cause === reason]).toEqual([name, ms, true]);
    }
}

onEachPool(pool => {
  test("tasks, actors, groups and streams", async () => {
    await using clerk = await Clerks.create();
    await using group = await Clerks.createGroup({ size: 1 });
    await using model = await Tokens.create();
    const never = pendingOf(pool().store).promise() as ObjectRef<number>;
    const hangs = (signal: AbortSignal) => abortable.with({ signal });
    await expectCauses({
      run: signal => pool().run(hangs(signal), 4),
      waiting: signal => pool().run(hangs(signal), never),
      get: signal => pool().get(hangs(signal).submit(4)),
      list: signal => pool().store.get([failsOrHangs.submit(0), hangs(signal).submit(4)]),
      submitAsync: async signal => pool().get(await hangs(signal).submitAsync(4)),
      stream: signal => Array.fromAsync(upTo.with({ signal }).submit(never)),
      method: signal => clerk.with({ signal }).waitForAbort(),
      ref: signal => pool().get(clerk.with({ signal }).call.waitForAbort()),
      group: signal => group.with({ signal }).waitForAbort(),
      generator: signal => Array.fromAsync(model.with({ signal }).stalls()),
    });
  }, 60_000);

  test("a call that is cancelled in another way has no cause", async () => {
    const controller = new AbortController();
    const error = errorOf(pool().run(abortable.with({ signal: controller.signal, timeout: 1 }), 4));
    expect((await error).cause).toBeUndefined();
  }, 60_000);
});

test("a call that waits for the queue, and the waits outside pools", async () => {
  using folder = new TestFolder();
  const directory = folder.path;
  await using pool = await Pool.open("main", { directory, workers: 0, queue: 1, capacity: "4MiB" });
  const { store } = pool;
  const gate = pendingOf(store).promise() as ObjectRef<number>;
  const first = failsOrHangs.submit(gate);
  await expectCauses({
    run: signal => pool.run(failsOrHangs.with({ signal }), 0),
    submitAsync: async signal => pool.get(await failsOrHangs.with({ signal }).submitAsync(0)),
    asCompleted: signal => Array.fromAsync(pool.asCompleted([first], { signal })),
    get: signal => store.get("none", { signal }),
    wait: signal => store.wait(["none"], { signal }),
  });
  pendingOf(store).fulfil(gate, 0);
  using channel = Channel.open(store, "channel");
  using _lock = await Lock.acquire(store, "lock");
  using _permit = await new Semaphore(store, "semaphore", { permits: 1 }).acquire();
  using cache = Cache.open("cache", { directory, capacity: "4MiB" });
  await expectCauses({
    each: signal => channel.each(() => undefined, { signal }),
    lock: signal => Lock.acquire(store, "lock", { signal }),
    semaphore: signal => new Semaphore(store, "semaphore", { permits: 1 }).acquire({ signal }),
    getOrSet: signal => cache.getOrSet(crypto.randomUUID(), () => Bun.sleep(2 ** 10), { signal }),
    connect: signal => Pool.connect("none", { directory, timeout: "1h", signal }),
  });
  const file = join(directory, "saved");
  await save(store, file);
  await expectCauses(
    { save: signal => save(store, file, { signal }), load: signal => load(store, file, { signal }) },
    [-1, 0],
  );
}, 60_000);

import { afterAll, expect, test } from "bun:test";
import { Pool } from "../../../src/tasks/index.ts";
import { TestFolder } from "../../server/serve.ts";
import { ownTimeouts, workerTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/until.ts";
import { testDeadlocks, testProgress, watchCycles } from "../actor-checks.ts";
import { Cycler } from "../cyclic-actors.ts";
import { errorOf, onEachPool } from "../pool-kinds.ts";

const impatience = [ownTimeouts({ actorWarningMs: 300 }), workerTimeouts({ actorWarningMs: 300 })];
afterAll(() => {
  for (const each of impatience) each[Symbol.dispose]();
});

onEachPool((pool, kind) => {
  testProgress(pool, () => Cycler.create());
  testDeadlocks("arrow", () => Cycler.create());

  test("a cycle through a group is a deadlock only once all of its actors wait", async () => {
    using cycles = watchCycles();
    await using group = await Cycler.createGroup({ size: 2 });
    expect(await group.awaits([group])).toBe("pong");
    const controller = new AbortController();
    const error = errorOf(group.with({ signal: controller.signal }).awaits([group, group]));
    await until(() => cycles.some(cycle => cycle.includes('"Cycler.ping", which is queued behind "Cycler.awaits"')));
    controller.abort();
    await error;
    expect(await group.ping()).toBe("pong");
  }, 60_000);

  test("a group's calls count as waiting while its generators run", async () => {
    await using group = await Cycler.createGroup({ size: 2 });
    const [streams, queued] = [[group.count(), group.call.count()], group.ping()];
    await until(() => pool().progress().running === 2 && pool().progress().waiting === 1);
    for (const stream of streams) for await (const ref of stream) if ((await pool().get(ref)) === 40) break;
    expect(await queued).toBe("pong");
    await until(() => pool().progress().running + pool().progress().waiting === 0);
  }, 60_000);

  if (kind !== "a pool") return;

  test("a cycle is a deadlock only if it takes all of an actor's concurrency", async () => {
    using cycles = watchCycles();
    await using a = await Cycler.create({ concurrency: 2 });
    expect([await a.returns([a]), await a.races(a), [...cycles]]).toEqual(["pong", "pong", []]);
    const controller = new AbortController();
    const error = errorOf(a.with({ signal: controller.signal }).returns([a, a]));
    await until(() => cycles.some(cycle => cycle.includes("Cycler.returns")));
    controller.abort();
    await error;
  }, 60_000);

  test("a call that its method does not depend on runs later", async () => {
    const check = async (method: "forgets" | "races", pings: number) => {
      await using a = await Cycler.create();
      expect([await a[method](a), await a.pings()]).toEqual(["slept", pings]);
    };
    await Promise.all([check("forgets", 2), check("races", 1)]);
  }, 60_000);
});

test("a cycle through a ref or a task is reported once", async () => {
  using folder = new TestFolder();
  using cycles = watchCycles();
  const pool = await Pool.open("main", { workers: 1, capacity: "4MiB", directory: folder.path });
  try {
    for (const method of ["getsRef", "runsTask"] as const) {
      const a = await Cycler.create();
      void errorOf(a[method](a));
      await until(() => cycles.some(text => text.includes(method)));
    }
    const cycleOf = (name: string) => `"${name}" waits for "Cycler.ping", which is queued behind "${name}"`;
    expect([...cycles]).toEqual([cycleOf("Cycler.getsRef"), cycleOf("Cycler.runsTask")]);
  } finally {
    await pool.close({ drain: false });
  }
}, 60_000);

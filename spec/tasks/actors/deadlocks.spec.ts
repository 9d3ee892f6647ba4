import { expect, test } from "bun:test";
import { DeadlockError } from "../../../src/index.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { TestFolder } from "../../server/serve.ts";
import { ownTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/until.ts";
import { testDeadlocks, testProgress } from "../actor-checks.ts";
import { Cycler, SLOW_MS } from "../cyclic-actors.ts";
import { errorOf, onEachPool } from "../pool-kinds.ts";

onEachPool((pool, kind) => {
  testProgress(pool, () => Cycler.create());
  testDeadlocks(() => Cycler.create());

  test("a cycle through a group is a deadlock only once all of its actors wait", async () => {
    await using group = await Cycler.createGroup({ size: 2 });
    expect(await group.awaits([group])).toBe("pong");
    const { cause } = await errorOf(group.awaits([group, group]));
    expect(cause).toBeInstanceOf(DeadlockError);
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

  test("a method that returns a call of its own actor throws too, even after its caller has given up", async () => {
    const check = async (method: "returns" | "returnsAsync" | "returnsLater") => {
      await using a = await Cycler.create();
      expect((await errorOf(a[method](a))).cause).toBeInstanceOf(DeadlockError);
      if (method !== "returns") return;
      await errorOf(a.with({ timeout: 50 }).returns(a));
      expect(await a.pings()).toBe(0);
    };
    await Promise.all([check("returns"), check("returnsAsync"), check("returnsLater")]);
  }, 60_000);

  test("a cycle is a deadlock only if it takes all of an actor's concurrency", async () => {
    await using a = await Cycler.create({ concurrency: 2 });
    expect(await a.awaits([a])).toBe("pong");
    expect((await errorOf(a.awaits([a, a]))).cause).toBeInstanceOf(DeadlockError);
    // The other running call waits for something that can still happen.
    await using barrier = await Cycler.create({ concurrency: 2 });
    const results = Promise.all([a.awaitsAfter(barrier, barrier), a.recovers(a)]);
    await Bun.sleep(SLOW_MS);
    await barrier.meet();
    expect(await results).toEqual(["pong", "pong"]);
  }, 60_000);

  test("a call that its method does not depend on runs later", async () => {
    const check = async (method: "forgets" | "races" | "racesHelper", pings: number) => {
      await using a = await Cycler.create();
      expect([await a[method](a), await a.pings()]).toEqual(["slept", pings]);
    };
    await Promise.all([check("forgets", 3), check("races", 1), check("racesHelper", 1)]);
  }, 60_000);
});

test("a cycle through a ref or a task is reported once, and one through an unused promise is not", async () => {
  using folder = new TestFolder();
  using _ = ownTimeouts({ actorWarningMs: 300 });
  const warnings: string[] = [];
  const listener = ({ code, message }: NodeJS.ErrnoException) => code === "PLASMID_STALLED" && warnings.push(message);
  process.on("warning", listener);
  const pool = await Pool.open("main", { workers: 1, capacity: "4MiB", directory: folder.path });
  try {
    for (const method of ["ignores", "getsRef", "runsTask"] as const) {
      const a = await Cycler.create();
      void errorOf(a[method](a));
      await until(() => method === "ignores" || warnings.some(text => text.includes(method)));
    }
    const cycles = warnings.map(text => /may be deadlocked: (.*?)\. Make/.exec(text)?.[1]);
    const cycleOf = (name: string) => `"${name}" waits for "Cycler.ping", which is queued behind "${name}"`;
    expect(cycles).toEqual([cycleOf("Cycler.getsRef"), cycleOf("Cycler.runsTask")]);
  } finally {
    process.off("warning", listener);
    await pool.close({ drain: false });
  }
}, 60_000);

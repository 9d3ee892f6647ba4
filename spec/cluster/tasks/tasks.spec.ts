import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import type { ObjectRef } from "../../../src/index.ts";
import {
  ActorDiedError,
  type ConnectedPool,
  Pool,
  TaskCancelledError,
  TaskError,
  task,
} from "../../../src/tasks/index.ts";
import { Model } from "../../server/monitored-tasks.ts";
import { collected } from "../../store/fresh.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../../tasks/defined.ts";
import { reportOf, TestCluster, type TestNode, workerOf } from "../cluster.ts";

const MODULES = join(root, "spec");
const CAPACITY_MIB = scaled(24, 64);
const OPTIONS = ["--capacity", `${CAPACITY_MIB}MiB`, "--workers", "1"];

describe.skipIf(withoutDirectory)("the tasks of a cluster", () => {
  let cluster: TestCluster;
  let first: TestNode;
  let second: TestNode;
  let pool: ConnectedPool;
  let own: ReturnType<typeof temporaryFolder>;
  beforeAll(async () => {
    own = temporaryFolder("edited");
    cluster = await TestCluster.start(2, [...OPTIONS, "--modules", MODULES, "--modules", own.path]);
    [first, second] = cluster.nodes as [TestNode, TestNode];
    pool = await Pool.connect("main", { directory: first.folder.path });
    await until(async () =>
      (await Promise.all(cluster.nodes.map(reportOf))).every(({ workers }) => workers.length === 1),
    );
  }, 60_000);
  afterAll(async () => {
    await pool?.close();
    await cluster?.[Symbol.asyncDispose]();
    own[Symbol.dispose]();
  });

  test("count toward their client's progress, even if they fail on another node", async () => {
    const near = pool.store.parse(String(second.store.put(0, { pin: true })));
    await pool.store.wait([tasks.pidOf.with({ near }).submit(), tasks.fail.with({ near }).submit("far")]);
    await until(() => pool.progress().done === 2);
    expect(pool.progress()).toEqual({ waiting: 0, running: 0, done: 2, failed: 1 });
    expect(await reportOf(second)).toMatchObject({ done: 2 });
  });

  test("count a group's calls once across the nodes, and list a failed item's index at its caller's node", async () => {
    await using group = await Model.createGroup({ size: 2, cpus: 1 });
    const items = Array.from({ length: 20 }, (_, i) => (i % 5 === 0 ? "bad" : "good"));
    await pool.map(group.call.embed, items, { onError: () => {} });
    await group
      .with({ timeout: 50 })
      .embed("late", join(own.path, "never"))
      .catch(() => {});
    const read = async () => {
      const rows = (await Promise.all([first, second].map(reportOf))).flatMap(({ calls }) => calls);
      const ours = rows.filter(({ task }) => task === "Model.embed");
      const states = ["waiting", "running", "succeeded", "failed", "cancelled"] as const;
      const recent = await first.server.fetch("/v1/stores/main/tasks/recent");
      const { failures } = (await recent.json()) as { failures: { index?: number }[] };
      return {
        counts: states.map(state => ours.reduce((sum, row) => sum + row[state], 0)),
        indexes: failures.flatMap(({ index }) => index ?? []).sort((a, b) => a - b),
      };
    };
    const expected = { counts: [0, 0, 16, 5, 0], indexes: [0, 5, 10, 15] };
    await until(async () => Bun.deepEquals(await read(), expected)).catch(() => {});
    expect(await read()).toEqual(expected);
  }, 60_000);

  test("run on the node that holds the most bytes of their arguments", async () => {
    const rows = second.store.put(new Float64Array(1_000_000).fill(2), { pin: true });
    const here = pool.store.put(new Float64Array(10));
    const there = pool.store.parse<Float64Array>(String(rows));
    const [pid, sum] = (await pool.get(tasks.where.submit(there, here))) as [number, number];
    expect([pid, sum]).toEqual([await workerOf(second), 2_000_000]);
    const near = tasks.pidOf.with({ near: there }).submit();
    expect(await pool.get(near)).toBe(await workerOf(second));
    const own = pool.store.put(new Float64Array(1_000_000));
    expect(((await pool.get(tasks.where.submit(own, here))) as [number])[0]).toBe(await workerOf(first));
    second.store.free(rows);
    pool.store.free(own);
  });

  test("return large results and errors from the node where they ran", async () => {
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    const filled = tasks.fill.with({ near }).submit(500_000, 3);
    // The next task runs where the result of the first one is.
    const [pid, sum] = (await pool.get(tasks.where.submit(filled, filled))) as [number, number];
    expect([pid, sum]).toEqual([await workerOf(second), 1_500_000]);
    expect((await pool.get(filled)).length).toBe(500_000);
    await expect(pool.get(tasks.fail.with({ near }).submit("far"))).rejects.toThrow(TaskError);
    for (const ref of tasks.split.with({ near }).submit("ab")) expect(await pool.get(ref)).toHaveLength(1);
  });

  test("use idle workers of other nodes", async () => {
    const pids = await pool.store.get(Array.from({ length: 30 }, () => tasks.busy.submit(50)));
    expect(new Set(pids)).toEqual(new Set([await workerOf(first), await workerOf(second)]));
  }, 60_000);

  test("stop when they are cancelled", async () => {
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    const running = tasks.stubborn.with({ near }).submit();
    await until(async () => (await reportOf(second)).running === 1);
    pool.cancel(running);
    await Bun.sleep(100);
    pool.cancel(running);
    await expect(pool.get(running)).rejects.toThrow(TaskCancelledError);
    expect(await pool.get(tasks.add.with({ near }).submit(1, 2))).toBe(3);
  }, 60_000);

  test("stop when they are cancelled before their arguments arrive", async () => {
    const near = pool.store.parse(String(second.store.put(0, { pin: true })));
    const never = pool.store.internals.pending.promise() as ObjectRef<number>;
    const waiting = tasks.add.with({ near }).submit(never, 1);
    await until(() => pool.progress().running === 1);
    pool.cancel(waiting);
    await expect(pool.get(waiting, { timeout: 10_000 })).rejects.toThrow(TaskCancelledError);
  }, 60_000);

  test("can call actors on other nodes", async () => {
    const there = await Pool.connect("main", { directory: second.folder.path });
    // The current pool is that of the second node.
    await using _counter = await tasks.Counter.create({ name: "shared", args: [5] });
    const own = await tasks.Counter.lookup("shared");
    expect(await own.add(1)).toBe(6);
    await using again = await Pool.connect("main", { directory: first.folder.path });
    const found = await tasks.Counter.lookup("shared");
    const refs = Array.from({ length: 20 }, () => found.call.slowly(1));
    expect(await again.store.get(refs)).toEqual(Array.from({ length: 20 }, (_, i) => 7 + i));
    const near = again.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    expect(await again.get(tasks.useActor.with({ near }).submit(found))).toEqual([36, 136]);
    using folder = temporaryFolder("cancel");
    const file = join(folder.path, "begun");
    const cancelled = [found.call.listen(file), found.call.add(1)];
    await until(() => existsSync(file));
    for (const ref of cancelled.reverse()) {
      again.cancel(ref);
      await expect(again.get(ref)).rejects.toThrow(TaskCancelledError);
    }
    // A task runs where the actor has made its parameter.
    expect(await again.get(tasks.pidWith.submit(found.call.add(0)))).toBe(await workerOf(second));
    await there.close();
    await expect(found.add(1)).rejects.toThrow(ActorDiedError);
  }, 60_000);

  test("leave no actors running after the last proxy on another node is released", async () => {
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    const use = async () => {
      const { owner, pids } = await pool.get(tasks.makeOwner.with({ near }).submit());
      // As long as this node has a proxy, the actors live.
      await Bun.sleep(2000);
      expect(await owner.add(2)).toBe(2);
      return pids;
    };
    // The collector may find a proxy on the stack until something overwrites it. So the test makes more actors until one of them is collected.
    const made: number[][] = [];
    const isLeft = (pids: number[]) => pids.some(pid => existsSync(`/proc/${pid}`));
    do {
      made.push(await use());
      await collected(() => !made.every(isLeft), 100);
    } while (made.every(isLeft));
  }, 60_000);

  test("deliver the values of generators while they run, and stop when the reader stops", async () => {
    using folder = temporaryFolder("stream");
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    let sum = 0;
    for await (const ref of tasks.numbers.with({ near }).submit(100)) sum += await pool.get(ref);
    expect(sum).toBe(4950);
    // The frames take twice the space of a store.
    const frames = scaled(10, 25);
    let count = 0;
    for await (const ref of tasks.frames.with({ near }).submit(frames)) expect((await pool.get(ref))[0]).toBe(count++);
    expect(count).toBe(frames);
    const file = join(folder.path, "made");
    const stream = tasks.numbers.with({ near }).submit(10_000, file);
    for await (const ref of stream) if ((await pool.get(ref)) === 40) break;
    await pool.get(stream.done);
    expect(readFileSync(file, "utf8").split("\n").length).toBeLessThan(100);
  }, 60_000);

  test("take a call's `returns` and a map's `args` to another node", async () => {
    const near = pool.store.parse(String(second.store.put(0, { pin: true })));
    for (const returns of [1, 3])
      expect(await pool.get(tasks.countTo.with({ near, returns }).submit(returns))).toEqual(
        [0, 1, 2].slice(0, returns),
      );
    expect(await pool.map(tasks.add.with({ near }), [1, 2], { args: [tasks.sleep.submit(50)] })).toEqual([51, 52]);
  });

  test("leave no arguments in the stores of other nodes", async () => {
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    // All of them together take twice the space of a store.
    const sums = Array.from({ length: scaled(12, 30) }, (_, i) =>
      tasks.sum.submit(tasks.fill.with({ near }).submit(500_000, i)),
    );
    expect(await pool.store.get(sums, { timeout: 25_000 })).toEqual(sums.map((_, i) => i * 500_000));
  }, 60_000);

  test("use the new version of an edited import, also in a module that has not run yet", async () => {
    const near = pool.store.parse(String(second.store.put(0, { pin: true })));
    const versionIn = async (name: string, version: number) => {
      const path = join(own.path, name);
      await Bun.write(join(own.path, "part.ts"), `export const version = ${version};`);
      const imports = `import { task } from "${join(root, "spec/tasks/package.ts")}"; import { version } from "./part.ts";`;
      await Bun.write(path, `${imports} task(import.meta, "version", () => version);`);
      return await pool.get(
        task({ path } as ImportMeta, "version", () => 0)
          .with({ near })
          .submit(),
      );
    };
    expect([await versionIn("one.ts", 1), await versionIn("two.ts", 2)]).toEqual([1, 2]);
  }, 60_000);
});

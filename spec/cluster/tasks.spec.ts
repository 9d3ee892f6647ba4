import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { LinkClient } from "../../src/cluster/link/link-client.ts";
import { ObjectLostError, type ObjectRef } from "../../src/index.ts";
import { ASK_LOAD, TaskPath } from "../../src/server/tasks/task-messages.ts";
import {
  ActorDiedError,
  type ConnectedPool,
  Pool,
  type Task,
  TaskCancelledError,
  TaskError,
  task,
  WorkerDiedError,
} from "../../src/tasks/index.ts";
import { collected } from "../store/fresh.ts";
import { withoutDirectory } from "../support/directory.ts";
import { temporaryFolder } from "../support/program.ts";
import * as tasks from "../tasks/defined.ts";
import { echo, place, relay } from "./bundled.ts";
import { reportOf, SECRET, TestCluster, type TestNode, until } from "./cluster.ts";

const MODULES = join(root, "spec");
const OPTIONS = ["--capacity", "64MiB", "--workers", "1"];

async function workerOf(node: TestNode): Promise<number> {
  return (await reportOf(node)).workers[0]!.pid;
}

describe.skipIf(withoutDirectory)("the tasks of a cluster", () => {
  let cluster: TestCluster;
  let first: TestNode;
  let second: TestNode;
  let third: TestNode;
  let pool: ConnectedPool;
  const own = temporaryFolder("edited");
  beforeAll(async () => {
    const options = [...OPTIONS, "--modules", MODULES, "--modules", own.path];
    cluster = await TestCluster.start(1, options);
    [first] = cluster.nodes as [TestNode];
    second = await cluster.add([...options, "--resources", "gpu=1"]);
    for (const { connection } of cluster.nodes) await until(async () => (await connection.nodes()).length === 2);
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

  test("count in the progress of their program, also if they fail on another node", async () => {
    const near = pool.store.parse(String(second.store.put(0, { pin: true })));
    await pool.store.wait([tasks.pidOf.with({ near }).submit(), tasks.fail.with({ near }).submit("far")]);
    await until(() => pool.progress().done === 2);
    expect(pool.progress()).toEqual({ waiting: 0, running: 0, done: 2, failed: 1 });
    expect(await reportOf(second)).toMatchObject({ done: 2 });
  });

  test("run on the node that has most bytes of their parameters", async () => {
    const rows = second.store.put(new Float64Array(1_000_000).fill(2), { pin: true });
    const here = pool.store.put(new Float64Array(10));
    const there = pool.store.parse<Float64Array>(String(rows));
    const [pid, sum] = (await pool.get(tasks.where.submit(there, here))) as [number, number];
    expect([pid, sum]).toEqual([await workerOf(second), 2_000_000]);
    const near = tasks.pidOf.with({ near: there }).submit();
    expect(await pool.get(near)).toBe(await workerOf(second));
    const own = pool.store.put(new Float64Array(1_000_000));
    expect(((await pool.get(tasks.where.submit(own, here))) as [number])[0]).toBe(await workerOf(first));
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
  }, 20_000);

  test("end when they are cancelled", async () => {
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    const running = tasks.stubborn.with({ near }).submit();
    await until(async () => (await reportOf(second)).running === 1);
    pool.cancel(running);
    await Bun.sleep(100);
    pool.cancel(running);
    await expect(pool.get(running)).rejects.toThrow(TaskCancelledError);
    expect(await pool.get(tasks.add.with({ near }).submit(1, 2))).toBe(3);
  }, 20_000);

  test("end when they are cancelled before their parameters arrive", async () => {
    const near = pool.store.parse(String(second.store.put(0, { pin: true })));
    const never = pool.store.promise() as ObjectRef<number>;
    const waiting = tasks.add.with({ near }).submit(never, 1);
    await until(() => pool.progress().running === 1);
    pool.cancel(waiting);
    await expect(pool.get(waiting, { timeoutMs: 10_000 })).rejects.toThrow(TaskCancelledError);
  }, 20_000);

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
  }, 20_000);

  test("leave no actors running after the last proxy on another node has gone", async () => {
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
  }, 40_000);

  test("deliver the values of generators while they run, and stop when the reader stops", async () => {
    using folder = temporaryFolder("stream");
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    let sum = 0;
    for await (const ref of tasks.numbers.with({ near }).submit(100)) sum += await pool.get(ref);
    expect(sum).toBe(4950);
    let count = 0;
    for await (const ref of tasks.frames.with({ near }).submit(25)) expect((await pool.get(ref))[0]).toBe(count++);
    expect(count).toBe(25);
    const file = join(folder.path, "made");
    const stream = tasks.numbers.with({ near }).submit(10_000, file);
    for await (const ref of stream) if ((await pool.get(ref)) === 40) break;
    await pool.get(stream.done);
    expect(readFileSync(file, "utf8").split("\n").length).toBeLessThan(100);
  }, 20_000);

  test("leave no parameters in the stores of other nodes", async () => {
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    // All of them together take twice the space of a store.
    const sums = Array.from({ length: 30 }, (_, i) => tasks.sum.submit(tasks.fill.with({ near }).submit(500_000, i)));
    expect(await pool.store.get(sums, { timeoutMs: 25_000 })).toEqual(sums.map((_, i) => i * 500_000));
  }, 30_000);

  test("use the new version of an edited import, also in a module that has not run yet", async () => {
    const near = pool.store.parse(String(second.store.put(0, { pin: true })));
    const versionIn = async (name: string, version: number) => {
      const path = join(own.path, name);
      await Bun.write(join(own.path, "part.ts"), `export const version = ${version};`);
      const imports = `import { task } from "${join(root, "src/tasks/index.ts")}"; import { version } from "./part.ts";`;
      await Bun.write(path, `${imports} task(import.meta, "version", () => version);`);
      return await pool.get(
        task({ path } as ImportMeta, "version", () => 0)
          .with({ near })
          .submit(),
      );
    };
    expect([await versionIn("one.ts", 1), await versionIn("two.ts", 2)]).toEqual([1, 2]);
  }, 20_000);

  test("return their results to a third node", async () => {
    third = await cluster.add([...OPTIONS, "--modules", MODULES, "--resources", "gpu=1"]);
    await until(async () => (await first.connection.nodes()).length === 3);
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    const filled = tasks.fill.with({ near }).submit(50_000, 3);
    expect((await third.store.get(third.store.parse<Float64Array>(String(filled)))).length).toBe(50_000);
  }, 20_000);

  test("of `map` use the workers of all nodes, also if a busy one has all items", async () => {
    using folder = temporaryFolder("meet");
    const item = second.store.put({ file: join(folder.path, "pids"), count: 3 }, { pin: true });
    const there = pool.store.parse<{ file: string; count: number }>(String(item));
    // The server tells the workers of the cluster with its answer to a call.
    const known = () => pool.get(tasks.add.submit(0, 0)).then(() => Reflect.get(pool, "otherWorkers") === 2);
    await until(known);
    expect(new Set(await pool.map(tasks.meet, [there, there, there])).size).toBe(3);
  }, 20_000);

  test("run again after the death of their node if they can be repeated", async () => {
    const near = pool.store.parse(String(third.store.put(new Uint8Array(100_000), { pin: true })));
    const { done } = await reportOf(third);
    const unread = tasks.fill.with({ near }).submit(500_000, 3);
    await until(async () => (await reportOf(third)).done > done && (await reportOf(first)).tasks.length === 0);
    // The generator waits for its reader, so other tasks can run.
    const values = tasks.numbers.with({ near }).submit(10_000)[Symbol.asyncIterator]();
    await values.next();
    const once = tasks.stubborn.with({ near }).submit();
    // Only the second node has the resource, too.
    const special = tasks.patiently.with({ near, resources: { gpu: 1 } }).submit(999);
    const again = tasks.patiently.with({ near }).submit(1000);
    await until(async () => (await reportOf(third)).running >= 1);
    await third.kill();
    await expect(pool.get(once)).rejects.toThrow(WorkerDiedError);
    expect(await pool.store.get([again, special])).toEqual([1000, 999]);
    const rest = async () => {
      while (!(await values.next()).done);
    };
    await expect(rest()).rejects.toThrow(WorkerDiedError);
    const lost = await pool.get(unread).catch(error => error);
    expect(lost).toBeInstanceOf(ObjectLostError);
    expect(lost.message).toMatch(/result of task "fill" was only on node .+, which has ended\. Submit the task again/);
  }, 40_000);

  test("stay on their node without the directory, or wait if they need another one", async () => {
    const near = pool.store.parse(String(second.store.put(0, { pin: true })));
    const link = new LinkClient((await second.connection.nodes())[0]!.address, {
      node: "00000000000000aa",
      secret: SECRET,
    });
    await cluster.directory.kill();
    for (const { server } of [first, second])
      await until(async () => (await (await server.fetch("/v1/cluster")).text()).includes('Available":false'));
    const needy = tasks.pidOf.with({ resources: { gpu: 1 } }).submit();
    expect(await pool.get(tasks.pidOf.with({ near }).submit())).toBe(await workerOf(first));
    expect(pool.store.contains(needy)).toBe(false);
    // A node that still has the directory would get these answers.
    expect(await link.request("POST", TaskPath.IDLE, ASK_LOAD)).toEqual({ workers: 0, free: 0, idle: 0 });
    const names = { module: tasks.pidOf.module, version: "", task: "pidOf", args: "", results: [""], needs: [] };
    const flags = { code: false, each: false, stream: false, options: { idempotent: false, retries: 0 } };
    const parts = [{ number: 1, ...names, ...flags }];
    expect(await link.request("POST", TaskPath.RUN, { epoch: "a", parts })).toEqual(["absent"]);
    await cluster.directory.start();
    expect(await pool.get(needy)).toBe(await workerOf(second));
  }, 20_000);
});

test.skipIf(withoutDirectory)(
  "a node without a module receives it as a bundle if the node accepts code",
  async () => {
    using own = temporaryFolder("native");
    await using cluster = await TestCluster.start(1, [...OPTIONS, "--modules", MODULES, "--modules", own.path]);
    const other = await cluster.add([...OPTIONS, "--allow-code", "--resources", "gpu=1"]);
    const [first] = cluster.nodes as [TestNode];
    await using pool = await Pool.connect("main", { directory: first.folder.path });
    await until(async () => (await first.connection.nodes()).length === 2);
    const near = pool.store.parse(String(other.store.put(new Uint8Array(100_000), { pin: true })));
    // The types of the package and of its sources are not the same.
    const placed = place as unknown as Task<[string], [number, string]>;
    expect(await pool.get(placed.with({ near }).submit("a"))).toEqual([await workerOf(other), "a in a bundle"]);
    // Workers use either the module itself or its bundle, and never both.
    expect(await pool.get(placed.submit("b"))).toEqual([await workerOf(first), "b in a bundle"]);
    const [said, stack] = await pool.get((echo as unknown as Task<[string], string[]>).with({ near }).submit("c"));
    expect(said).toBe("c in a bundle");
    expect(stack).toContain(`(${join(import.meta.dir, "bundled.ts")}:`);
    // An actor of the bundle submits its tasks, and creates its actors.
    const relayed = (relay as unknown as Task<[string], string>).with({ near }).submit("e");
    expect(await pool.get(relayed)).toBe("e in a bundle in a bundle");
    await Bun.write(join(own.path, "node_modules/@some/addon/index.js"), 'require("./binding.node");');
    await Bun.write(join(own.path, "node_modules/@some/addon/binding.node"), "machine code");
    const path = join(own.path, "module.ts");
    await Bun.write(path, 'import "@some/addon";');
    const native = task({ path } as ImportMeta, "native", () => 0, { resources: { gpu: 1 } });
    await expect(pool.get(native.submit())).rejects.toThrow(
      /^Node .+ needs native code, which cannot travel: @some\/addon\./,
    );
    const missing = placed.with({ resources: { tpu: 1 } }).submit("d");
    await expect(pool.get(missing)).rejects.toThrow('needs 1 of "tpu", which no living node has');
  },
  60_000,
);

test.skipIf(withoutDirectory)(
  "a call that a node sends again runs only once, and all calls stay in order",
  async () => {
    using folder = temporaryFolder("again");
    const file = join(folder.path, "runs");
    await using cluster = await TestCluster.start(2, [...OPTIONS, "--modules", MODULES], { isProxied: true });
    const [first, second] = cluster.nodes as [TestNode, TestNode];
    await using _there = await Pool.connect("main", { directory: second.folder.path });
    await using _counter = await tasks.Counter.create({ name: "far" });
    await using pool = await Pool.connect("main", { directory: first.folder.path });
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    const counter = await tasks.Counter.lookup("far");
    expect(await counter.add(1)).toBe(1);
    // The requests arrive, but their answers do not.
    second.proxy!.hold({ requests: false });
    const noted = tasks.mark.with({ near }).submit(file);
    const added = counter.call.add(1);
    await Bun.sleep(700);
    second.proxy!.free();
    expect(await pool.store.get([noted, added])).toEqual([1, 2]);
    expect(readFileSync(file, "utf8")).toBe("x");
    second.proxy!.reset();
    const refs = Array.from({ length: 30 }, () => counter.call.add(1));
    expect(await pool.store.get(refs)).toEqual(Array.from({ length: 30 }, (_, i) => 3 + i));
  },
  60_000,
);

test.skipIf(withoutDirectory)(
  "the running tasks of a node fail if it restarts at once",
  async () => {
    await using cluster = await TestCluster.start(2, [...OPTIONS, "--modules", MODULES]);
    const [first, second] = cluster.nodes as [TestNode, TestNode];
    await using pool = await Pool.connect("main", { directory: first.folder.path });
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    const lost = tasks.sleep.with({ near }).submit(3000);
    await until(async () => (await reportOf(second)).running === 1);
    await second.kill();
    await second.start();
    await expect(pool.get(lost)).rejects.toThrow(WorkerDiedError);
    await pool.get(lost).catch(() => undefined);
  },
  60_000,
);

test.skipIf(withoutDirectory)(
  "a stopping node finishes the tasks of other nodes and refuses new channels",
  async () => {
    await using cluster = await TestCluster.start(2, [...OPTIONS, "--modules", MODULES]);
    const [first, second] = cluster.nodes as [TestNode, TestNode];
    await using pool = await Pool.connect("main", { directory: first.folder.path });
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    const { address } = (await second.connection.nodes())[0]!;
    const last = tasks.sleep.with({ near }).submit(3000);
    await until(async () => (await reportOf(second)).running === 1);
    second.server.child.kill("SIGTERM");
    await second.server.logged(" stopping ");
    const link = new LinkClient(address, { node: "00000000000000aa", secret: SECRET });
    expect((await link.open("POST", "/v1/cluster/channel", AbortSignal.timeout(5000))).status).toBe(503);
    expect(await pool.get(last)).toBe(3000);
    expect(await second.server.child.exited).toBe(0);
  },
  60_000,
);

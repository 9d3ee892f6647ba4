/** Tasks on three nodes, of which a server, a link or the directory fails. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import { LinkClient } from "../../../src/cluster/link/link-client.ts";
import { ObjectLostError } from "../../../src/index.ts";
import { type ConnectedPool, Pool, type TaskError, WorkerDiedError } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as assigned from "../../tasks/assignment-tasks.ts";
import * as tasks from "../../tasks/defined.ts";
import { FAST_DEATH, failureOf, reportOf, SECRET, TestCluster, type TestNode, workerOf } from "../cluster.ts";

const timeouts = scaled(FAST_DEATH, DEFAULT_TIMEOUTS);
const OPTIONS = ["--capacity", "64MiB", "--workers", "1", "--modules", join(root, "spec")];

let cluster: TestCluster;
let first: TestNode;
/** The last test stops its server. */
let second: TestNode;
/** One of the first tests kills its server. */
let third: TestNode;
beforeAll(async () => {
  if (withoutDirectory) return;
  cluster = await TestCluster.start(1, OPTIONS, { isProxied: true, timeouts });
  [first] = cluster.nodes as [TestNode];
  const withGpu = () => cluster.add([...OPTIONS, "--resources", "gpu=1"]);
  [second, third] = await Promise.all([withGpu(), withGpu()]);
  await cluster.untilComplete();
}, 60_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

describe.skipIf(withoutDirectory)("the tasks of a cluster", () => {
  let pool: ConnectedPool;
  beforeAll(async () => {
    pool = await Pool.connect("main", { directory: first.folder.path });
  });
  afterAll(() => pool?.close());

  test("return their results to a third node", async () => {
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    using filled = tasks.fill.with({ near }).submit(50_000, 3);
    expect((await third.store.get(third.store.parse<Float64Array>(String(filled)))).length).toBe(50_000);
  }, 60_000);

  test("know their node, and count their attempts on all nodes", async () => {
    const { node, ...rest } = await pool.run(assigned.report.with({ resources: { gpu: 1 } }), 3);
    expect(node).toBe(hostname());
    expect(rest).toEqual({ attempt: 3, resources: { gpu: [0] } });
    await using actor = await assigned.Reporter.create();
    expect((await actor.report()).node).toBe("n0");
  }, 60_000);

  test("name the node that failed in their errors", async () => {
    const resources = { gpu: 1 };
    const errorOf = (result: Promise<unknown>) => result.catch(error => error) as Promise<TaskError>;
    const thrown = assigned.report.with({ resources }).submit(Infinity);
    const errors = await Promise.all([
      errorOf(pool.get(thrown)),
      errorOf(pool.run(assigned.report.with({ near: pool.store.put(0) }), thrown as never)),
      errorOf(pool.run(assigned.crash.with({ resources }))),
      errorOf(pool.run(assigned.hold.with({ resources, timeout: 1 }), "never")),
    ]);
    expect(errors.map(({ name }) => name)).toEqual(["TaskError", "TaskError", "WorkerDiedError", "TaskCancelledError"]);
    for (const { node, message } of errors)
      expect([node, message.split(`node ${node}`).length]).toEqual([hostname(), 2]);
    await using actor = await assigned.Reporter.create();
    const message = expect.stringMatching(/process \d+ on node n0 died/);
    expect(await errorOf(actor.crash())).toMatchObject({ name: "ActorDiedError", node: "n0", message });
    await using placed = await assigned.Reporter.create({ resources });
    expect(await errorOf(placed.crash())).toMatchObject({ name: "ActorDiedError", node: hostname() });
  }, 60_000);

  test("created by `map` use the workers of all nodes, even if one busy node holds all items", async () => {
    using folder = temporaryFolder("meet");
    const item = second.store.put({ file: join(folder.path, "pids"), count: 3 }, { pin: true });
    const there = pool.store.parse<{ file: string; count: number }>(String(item));
    // The server reports the workers of the cluster with its answer to a call. If a node had none when it was first
    // asked, the server asks again only while tasks wait.
    await until(async () => {
      await pool.store.get([tasks.sleep.submit(30), tasks.sleep.submit(30)]);
      return Reflect.get(pool, "otherWorkers") === 2;
    });
    expect(new Set(await pool.map(tasks.meet, [there, there, there])).size).toBe(3);
  }, 60_000);

  test("run again after the death of their node if they are retryable", async () => {
    const near = pool.store.parse(String(third.store.put(new Uint8Array(100_000), { pin: true })));
    const { done } = await reportOf(third);
    const unread = tasks.fill.with({ near }).submit(500_000, 3);
    await until(async () => (await reportOf(third)).done > done && (await reportOf(first)).tasks.length === 0);
    // The generator waits for its reader, so other tasks can run.
    const values = tasks.numbers.with({ near }).submit(10_000)[Symbol.asyncIterator]();
    await values.next();
    const once = tasks.stubborn.with({ near }).submit();
    await until(async () => (await reportOf(third)).running === 2);
    // Only the second node has the resource, too.
    const special = tasks.patiently.with({ near, resources: { gpu: 1 } }).submit(999);
    const again = tasks.patiently.with({ near }).submit(1000);
    await third.kill();
    await expect(pool.get(once)).rejects.toThrow(WorkerDiedError);
    await expect(pool.get(once)).rejects.toMatchObject({ node: hostname() });
    expect(await pool.store.get([again, special])).toEqual([1000, 999]);
    const rest = async () => {
      while (!(await values.next()).done);
    };
    await expect(rest()).rejects.toThrow(WorkerDiedError);
    const lost = await pool.get(unread).catch(error => error);
    expect(lost).toBeInstanceOf(ObjectLostError);
    expect(lost.message).toMatch(/result of task "fill" was only on node .+, which is gone\. Submit the task again/);
  }, 60_000);

  test("run locally while the directory is down, or wait if they need another node", async () => {
    const near = pool.store.parse(String(second.store.put(0, { pin: true })));
    await cluster.directory.kill();
    for (const { server } of [first, second])
      await until(async () => (await (await server.fetch("/v1/cluster")).text()).includes('Available":false'));
    const needy = tasks.pidOf.with({ resources: { gpu: 1 } }).submit();
    expect(await pool.get(tasks.pidOf.with({ near }).submit())).toBe(await workerOf(first));
    expect(pool.store.contains(needy)).toBe(false);
    await cluster.directory.start();
    expect(await pool.get(needy)).toBe(await workerOf(second));
  }, 60_000);
});

test.skipIf(withoutDirectory)(
  "a call that a node sends again runs only once, and all calls stay in order",
  async () => {
    using folder = temporaryFolder("again");
    const file = join(folder.path, "runs");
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
  "a node's running tasks fail even if it restarts immediately",
  async () => {
    await using pool = await Pool.connect("main", { directory: first.folder.path });
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    const lost = tasks.stubborn.with({ near }).submit();
    await until(async () => (await reportOf(second)).running === 1);
    await second.kill();
    await second.start();
    await expect(pool.get(lost)).rejects.toThrow(WorkerDiedError);
  },
  60_000,
);

test.skipIf(withoutDirectory)(
  "a stopping node finishes the tasks of other nodes and refuses new tunnels",
  async () => {
    // The first node must know the address and the epoch of a server that has just restarted.
    await until(
      async () =>
        (await failureOf(first.store.get(first.store.parse(String(second.store.put(0, { pin: true })))))).error ===
        undefined,
    );
    await using pool = await Pool.connect("main", { directory: first.folder.path });
    const near = pool.store.parse(String(second.store.put(new Uint8Array(100_000), { pin: true })));
    const { address } = (await second.connection.nodes())[0]!;
    using folder = temporaryFolder("stopping");
    const gate = join(folder.path, "gate");
    const last = tasks.gatedOnceStarted.with({ near }).submit(gate, "finished");
    await until(() => existsSync(`${gate}.started`));
    second.server.child.kill("SIGTERM");
    await second.server.logged(" stopping ");
    const link = new LinkClient(address, { node: "00000000000000aa", secret: SECRET });
    expect((await link.open("POST", "/v1/cluster/channel", AbortSignal.timeout(5000))).status).toBe(503);
    writeFileSync(gate, "");
    expect(await pool.get(last)).toBe("finished");
    expect(await second.server.child.exited).toBe(0);
  },
  60_000,
);

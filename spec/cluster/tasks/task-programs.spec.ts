/** A program sees the same on a cluster as on one machine: the order of its tasks, their lines, and the end of its actors. */

import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import type { ObjectRef } from "../../../src/index.ts";
import { type ConnectedPool, Pool, WorkerDiedError } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../../tasks/defined.ts";
import { FAST_DEATH, failureOf, PATIENT, reportOf, TestCluster, type TestNode } from "../cluster.ts";

const timeouts = { ...scaled(FAST_DEATH, DEFAULT_TIMEOUTS), taskOrderMs: PATIENT.taskOrderMs };

const OPTIONS = ["--capacity", "64MiB", "--workers", "1", "--modules", join(root, "spec")];

describe.skipIf(withoutDirectory)("a client of a cluster", () => {
  let cluster: TestCluster;
  let [home, other] = [] as unknown as [TestNode, TestNode];
  let pool: ConnectedPool;
  const connect = (options = {}) => Pool.connect("main", { directory: home.folder.path, ...options });
  const elsewhere = <T>(value: T) => pool.store.parse<T>(String(other.store.put(value, { pin: true })));
  beforeAll(async () => {
    cluster = await TestCluster.start(1, [...OPTIONS, "--resources", "home=1"], { timeouts });
    [home] = cluster.nodes as [TestNode];
    other = await cluster.add([...OPTIONS, "--resources", "other=1"]);
    await cluster.untilComplete();
    pool = await connect();
  }, 60_000);
  afterAll(async () => {
    await pool?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  /** The numbers of the tasks in the order in which they have begun. They all need the one resource of a node. */
  async function orderOf(resource: string, parameterOf: (i: number) => unknown): Promise<number[]> {
    using folder = temporaryFolder("order");
    const file = join(folder.path, "order");
    const noting = tasks.noteWith.with({ pool, resources: { [resource]: 1 } });
    const parameters = Array.from({ length: 20 }, (_, i) => parameterOf(i));
    await pool.store.get(parameters.map((parameter, i) => noting.submit(file, `${i}\n`, parameter)));
    return readFileSync(file, "utf8").trim().split("\n").map(Number);
  }
  const IN_ORDER = Array.from({ length: 20 }, (_, i) => i);

  test("keeps the order of tasks with and without refs", async () => {
    expect(await orderOf("home", i => (i % 3 === 0 ? pool.store.put(i) : i))).toEqual(IN_ORDER);
  });

  test("keeps that order on another node, even though long argument lists arrive later", async () => {
    expect(await orderOf("other", i => (i % 5 === 0 ? new Uint8Array(100_000) : i))).toEqual(IN_ORDER);
  });

  test("lets tasks overtake one whose argument does not exist yet", async () => {
    const never = pool.store.internals.pending.promise() as ObjectRef<number>;
    for (const near of [pool.store.put(0), elsewhere(0)]) {
      const add = tasks.add.with({ pool, near });
      const waiting = add.submit(never, 1);
      expect(await pool.get(add.submit(1, 2))).toBe(3);
      pool.cancel(waiting);
    }
  });

  test("assigns no task to a worker before its arguments have arrived from another node", async () => {
    const far = elsewhere(5);
    await pool.get(tasks.add.with({ pool }).submit(0, 0));
    other.server.child.kill("SIGSTOP");
    const sum = tasks.add.with({ pool, near: pool.store.put(0) }).submit(far, 1);
    try {
      await pool.get(tasks.add.with({ pool }).submit(0, 0));
      const { tasks: open } = await reportOf(home);
      expect(open.filter(({ state }) => state === "queued")).toHaveLength(1);
    } finally {
      other.server.child.kill("SIGCONT");
    }
    expect(await pool.get(sum)).toBe(6);
  });

  test("runs a task locally if its local arguments are larger than its remote ones", async () => {
    // A worker reports a task after its result. Until then, another node may take the next one.
    await until(async () => (await reportOf(home)).running === 0);
    const [pid] = await pool.get(
      tasks.where.with({ pool }).submit(elsewhere(new Float64Array(1000)), new Float64Array(100_000)),
    );
    expect(pid).toBe((await reportOf(home)).workers[0]!.pid);
  });

  test("receives the output of its own tasks from another node, unless it opts out", async () => {
    await using quiet = await connect({ logs: false });
    using log = spyOn(console, "log").mockImplementation(() => undefined);
    const near = elsewhere(0);
    await quiet.get(tasks.say.with({ pool: quiet, near }).submit("unheard"));
    await pool.get(tasks.say.with({ pool, near }).submit("hello"));
    await until(() => log.mock.calls.length > 0);
    const { pid } = (await reportOf(other)).workers[0]!;
    expect(log.mock.calls).toEqual([["%s", `(say, pid ${pid}, node ${hostname()}) hello`]]);
  });

  test("stops the named actors that its tasks created on another node", async () => {
    const near = elsewhere(0);
    const names = async () => (await reportOf(other)).actors.map(({ name }) => name);
    const ending = await connect();
    await pool.get(tasks.makeNamed.with({ pool, near }).submit("staying"));
    await ending.get(tasks.makeNamed.with({ pool: ending, near }).submit("ending"));
    await ending.close();
    await until(async () => !(await names()).includes("ending"));
    expect(await names()).toEqual(["staying"]);
  });

  test("stops its failed tasks and named actors on a node that returns after being declared dead", async () => {
    const ending = await connect();
    const on = { pool: ending, resources: { other: 1 } };
    await ending.get(tasks.makeNamed.with(on).submit("forgotten"));
    const failed = tasks.stubborn.with(on).submit();
    await until(async () => (await reportOf(other)).running === 1);
    other.server.child.kill("SIGSTOP");
    const { error } = await failureOf(ending.get(failed)).finally(() => other.server.child.kill("SIGCONT"));
    expect(error).toBeInstanceOf(WorkerDiedError);
    await until(async () => (await reportOf(other)).tasks.length === 0);
    await ending.close();
    await until(async () => (await reportOf(other)).actors.every(({ name }) => name !== "forgotten"));
  }, 60_000);

  test("reruns a task that the other node cancelled while this node was considered dead", async () => {
    using folder = temporaryFolder("again");
    const gate = join(folder.path, "gate");
    const on = { pool, resources: { other: 1 } };
    const [result, queued] = ["running", "queued"].map(value => tasks.gatedAgain.with(on).submit(gate, value));
    using last = tasks.patiently.with(on).submit(1);
    // The other node pulls only the task that it has room for.
    await until(async () => (await reportOf(other)).running === 1);
    home.server.child.kill("SIGSTOP");
    try {
      await until(async () => (await other.connection.nodes()).length === 1);
      await until(async () => (await reportOf(other)).tasks.length === 0);
    } finally {
      home.server.child.kill("SIGCONT");
    }
    writeFileSync(gate, "");
    expect(await pool.store.get<unknown>([result!, queued!, last])).toEqual(["running", "queued", 1]);
    expect(await other.store.get(other.store.parse(String(last)))).toBe(1);
  }, 60_000);
});

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { DirectoryUnavailableError, InvalidArgumentError } from "../../../src/base/errors.ts";
import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import {
  ActorDiedError,
  ActorNameTakenError,
  ActorNotFoundError,
  type ConnectedPool,
  Pool,
  TaskCancelledError,
} from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { Journal, linesOf, Plain } from "../../tasks/actor-classes.ts";
import { Clerks, delegate } from "../../tasks/closing-tasks.ts";
import { Counter } from "../../tasks/defined.ts";
import { FAST_DEATH, failureOf, TestCluster, type TestNode } from "../cluster.ts";

const timeouts = scaled(FAST_DEATH, DEFAULT_TIMEOUTS);

const OPTIONS = ["--capacity", "16MiB", "--workers", "1", "--modules", join(root, "spec")];

describe.skipIf(withoutDirectory)("the name of an actor", () => {
  let cluster: TestCluster;
  let [a, b] = [] as unknown as [TestNode, TestNode];
  const pools: ConnectedPool[] = [];
  /** Makes the node's pool the current one. */
  const enter = async (node: TestNode) => pools.push(await Pool.connect("main", { directory: node.folder.path }));
  const valueOn = async (node: TestNode, name: string) => {
    await enter(node);
    return await (await Counter.lookup(name)).add(0);
  };
  beforeAll(async () => {
    cluster = await TestCluster.start(2, OPTIONS, { isSeparated: true, timeouts });
    [a, b] = cluster.nodes as [TestNode, TestNode];
  }, 60_000);
  afterAll(async () => {
    for (const pool of pools) await pool.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  test("goes to one of several creators, is not an object name, and is released with its actor", async () => {
    await a.store.putAsync("object", { name: "raced", pin: true, anywhere: true });
    const attempts = [];
    for (const [i, node] of [a, b, a, b].entries()) {
      await enter(node);
      attempts.push(Counter.create({ name: "raced", args: [i] }).catch((error: Error) => error));
    }
    const made = await Promise.all(attempts);
    expect(made.filter(one => one instanceof InvalidArgumentError)).toHaveLength(3);
    const winner = made.findIndex(one => !(one instanceof Error));
    expect([await valueOn(a, "raced"), await valueOn(b, "raced")]).toEqual([winner, winner]);
    expect(await b.connection.get("raced", { anywhere: true })).toBe("object");
    await (await Counter.lookup("raced"))[Symbol.asyncDispose]();
    await enter(winner % 2 === 0 ? b : a);
    await using _again = await Counter.create({ name: "raced" });
  }, 60_000);

  test("leads to an actor whose calls from another node are finished by a close, and by its disposal", async () => {
    using folder = temporaryFolder("clerk");
    const log = join(folder.path, "log");
    await enter(a);
    await Clerks.create({ name: "clerk" });
    await Journal.create({ name: "unflushed", args: [join(folder.path, "journal"), "throws"] });
    {
      await using _pool = await Pool.connect("main", { directory: b.folder.path });
      const clerk = await Clerks.lookup("clerk");
      for (let i = 0; i < 5; i++) clerk.call.note(log);
    }
    expect(linesOf(log)).toEqual(["xxxxx"]);
    await enter(b);
    const clerk = await Clerks.lookup("clerk");
    for (const ms of [1200, 0]) clerk.call.note(log, ms);
    await clerk[Symbol.asyncDispose]();
    expect(linesOf(log)).toEqual(["xxxxxxx"]);
    await expect((await Journal.lookup("unflushed"))[Symbol.asyncDispose]()).rejects.toThrow("cannot flush");
  }, 60_000);

  test("leads to an actor whose calls by a task on another node, like its subtasks, are finished by a close", async () => {
    using folder = temporaryFolder("clerk");
    const log = join(folder.path, "log");
    await enter(b);
    await using _clerk = await Clerks.create({ name: "delegate" });
    {
      await using pool = await Pool.connect("main", { directory: a.folder.path });
      const near = pool.store.parse(String(b.store.put(0, { pin: true })));
      await pool.run(delegate.with({ near }), log, await Clerks.lookup("delegate"), 1000);
    }
    expect(linesOf(log)).toEqual(["xx"]);
  }, 60_000);

  test("gives all callers of getOrCreate one actor, which any node can call with limits and dispose of", async () => {
    using folder = temporaryFolder("journal");
    const options = { name: "single", args: [join(folder.path, "journal")] as [string] };
    const lines = () => linesOf(options.args[0]);
    for (const node of [a, b, a, b]) await enter(node);
    const own = pools.slice(-4);
    const journals = await Promise.all(own.map(pool => Journal.getOrCreate({ ...options, pool })));
    expect((await Promise.all(journals.map(journal => journal.add(1)))).sort()).toEqual([1, 2, 3, 4]);
    expect(lines()).toEqual(["constructed"]);
    for (const [i, pool] of own.slice(0, 2).entries()) {
      for (const taken of [() => Journal.create({ ...options, pool }), () => Plain.getOrCreate({ ...options, pool })])
        expect((await failureOf(taken())).error).toBeInstanceOf(ActorNameTakenError);
      expect((await failureOf(Journal.lookup("missing", { pool }))).error).toBeInstanceOf(ActorNotFoundError);

      const controller = new AbortController();
      const running = failureOf(journals[i]!.with({ signal: controller.signal }).listen());
      journals[i]!.with({ signal: controller.signal }).call.add(100);
      await until(() => lines().at(-1) === "listening");
      expect((await failureOf(journals[i]!.with({ timeout: 20 }).add(10))).error).toBeInstanceOf(TaskCancelledError);
      controller.abort();
      expect((await running).error).toBeInstanceOf(TaskCancelledError);
      await until(() => lines().at(-1) === "aborted");
    }
    await journals[0]![Symbol.asyncDispose]();
    expect(lines().at(-1)).toBe("disposed at 4");
  }, 60_000);

  test("is released when its node is declared dead, and stays with the new actor when that node returns", async () => {
    await enter(b);
    const old = await Counter.create({ name: "contested", args: [1] });
    await Counter.create({ name: "kept", args: [3] });
    await enter(a);
    const { network } = cluster;
    if (network === undefined) b.server.child.kill("SIGSTOP");
    else network.unplug(b.host!);
    await until(async () => !(await failureOf(Counter.create({ name: "contested", args: [2] }))).error);
    if (network === undefined) {
      b.server.child.kill("SIGCONT");
    } else {
      await enter(b);
      for (const call of [() => Counter.create({ name: "late" }), () => Counter.lookup("contested")])
        expect((await failureOf(call())).error).toBeInstanceOf(DirectoryUnavailableError);
      network.plug(b.host!);
    }
    await until(async () => (await failureOf(old.add(0))).error instanceof ActorDiedError);
    await expect(old.add(0)).rejects.toThrow('another actor got the name "contested"');
    expect([await valueOn(b, "contested"), await valueOn(b, "kept"), await valueOn(a, "kept")]).toEqual([2, 3, 3]);
  }, 60_000);

  test("is released when its node's server stops", async () => {
    await enter(b);
    await Counter.create({ name: "mortal", detached: true });
    await b.kill();
    await b.start();
    await enter(a);
    await using _again = await Counter.create({ name: "mortal" });
  }, 60_000);
});

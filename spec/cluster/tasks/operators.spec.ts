/** An operator's commands and metrics where tasks and actors are spread over several nodes. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Channel } from "../../../src/channel/index.ts";
import { idText, type ObjectRef } from "../../../src/object/ref.ts";
import type { Demand } from "../../../src/server/tasks/demand.ts";
import { type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { run } from "../../cli/plasmid.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../../tasks/defined.ts";
import { reportOf, SMALL_STORE, TestCluster, type TestNode } from "../cluster.ts";
import { drainRequest } from "../drain.ts";

const WORKERS = [...SMALL_STORE, "--workers", "1", "--modules", join(root, "spec", "tasks"), "--scale-up-wait", "10m"];
const GPU = { resources: { gpu: 1 } };

const plasmid = (node: TestNode, ...args: string[]) => run([...args, "--directory", node.folder.path]);
const demandOf = async (node: TestNode) => ((await reportOf(node)) as unknown as Demand).resources;
const remove = (node: TestNode, path: string) => node.server.fetch(`/v1/stores/main/${path}`, { method: "DELETE" });
const cancel = (node: TestNode, ref: ObjectRef) => remove(node, `tasks/${idText(ref)}`);

describe.skipIf(withoutDirectory)("in a cluster", () => {
  let cluster: TestCluster;
  let home: TestNode;
  /** Joins in the first test. */
  let gpu: TestNode;
  let pool: ConnectedPool;
  beforeAll(async () => {
    cluster = await TestCluster.start(1, WORKERS);
    home = cluster.nodes[0]!;
    pool = await Pool.connect("main", { directory: home.folder.path });
  });
  afterAll(async () => {
    await pool.close();
    await cluster[Symbol.asyncDispose]();
  });

  test("the demand for a resource shows before any node has it, and each task counts on one node", async () => {
    const gate = join(home.folder.path, "demand");
    const refs = ["a", "b", "c"].map(value => tasks.gatedOnceStarted.with(GPU).submit(gate, value));
    await until(async () => (await demandOf(home)).gpu?.queued === 3);
    expect(await demandOf(home)).toMatchObject({ cpus: { queued: 3 }, gpu: { running: 0, capacity: 0 } });
    await until(async () => (await reportOf(home)).tasks[0]!.waitsFor === 'a node that has 1 of "gpu"');

    const odd = Array.from({ length: 40 }, (_, i) => tasks.add.with({ resources: { [`odd"${i}`]: 1 } }).submit(i, 1));
    await until(async () => (await demandOf(home)).cpus!.queued === 43);
    const demand = await demandOf(home);
    expect([Object.keys(demand).length, demand["(other)"]!.queued]).toEqual([34, 9]);
    await Promise.all(odd.map(ref => cancel(home, ref)));
    await expect(pool.get(odd[0]!)).rejects.toThrow("cancelled by an operator on node n0");

    gpu = await cluster.add([...WORKERS, "--resources", "gpu=1", "--node-name", "n1"]);
    await until(() => existsSync(`${gate}.started`));
    // A task that is on its way between the nodes counts on neither.
    await until(async () => ((await demandOf(home)).gpu?.queued ?? 0) + (await demandOf(gpu)).gpu!.queued === 2);
    expect([(await demandOf(home)).cpus!.running, (await demandOf(gpu)).gpu!.running]).toEqual([0, 1]);
    await until(async () => (await reportOf(home)).tasks.at(-1)!.waitsFor === '1 of "gpu" to be free on node n1');
    writeFileSync(gate, "");
    expect(await pool.store.get(refs)).toEqual(["a", "b", "c"]);
  });

  test.each(["n0", "n1"])("a task of n0 that runs on n1 is cancelled on %s", async name => {
    const gate = join(home.folder.path, name);
    const ref = tasks.gatedOnceStarted.with(GPU).submit(gate, "opened");
    const dependent = tasks.pidWith.submit(ref);
    await until(() => existsSync(`${gate}.started`));
    await until(async () => (await reportOf(home)).tasks.length === 2);
    expect((await reportOf(home)).tasks).toMatchObject([
      { id: idText(ref), node: "n1" },
      { ageMs: null, state: "away", waitsFor: "its arguments" },
    ]);
    expect(await (await cancel(home, dependent)).json()).toMatchObject({ state: "cancelled" });
    expect((await cancel(name === "n0" ? home : gpu, ref)).ok).toBe(true);
    await expect(pool.get(ref)).rejects.toThrow(`"gatedOnceStarted" was cancelled by an operator on node ${name}`);
  });

  test("an actor on another node can be stopped by name, but not by ID", async () => {
    const counter = await tasks.Counter.create({ name: "far", detached: true });
    const { id } = (await reportOf(home)).actors[0]!;
    expect(await (await remove(gpu, `actors/${id}`)).text()).toContain("An ID is valid only on the actor's own node");
    expect(await (await remove(gpu, "actors/far")).json()).toEqual({ id, type: "Counter", name: "far", node: "n0" });
    await expect(counter.add(1)).rejects.toThrow("is gone");
  });

  test("a drain lists what would be lost with the node, and reports it as safe only if that list is empty", async () => {
    await cluster.untilComplete();
    expect((await plasmid(gpu, "drain")).out).toEndWith("It is safe to switch this node off.\n");
    await drainRequest(gpu, "DELETE");

    await tasks.Counter.create({ name: "visits", detached: true });
    await using unnamed = await tasks.Counter.create();
    using _channel = Channel.open(home.store, "jobs");
    const [first, second] = (await reportOf(home)).actors.map(({ id }) => id);
    const refused = await plasmid(home, "drain");
    expect(refused).toMatchObject({ code: 1, err: expect.stringContaining("Pass --force") });
    expect(await plasmid(home, "drain", "--json")).toMatchObject({
      code: 1,
      out: expect.stringContaining('"drained"'),
    });
    const { code, out } = await plasmid(home, "drain", "--force");
    expect(out).toBe(refused.out);
    expect([code, ...out.replace(/^.*handed over\. /, "").split("\n")]).toEqual([
      0,
      "These cannot move, and will end when this node is switched off:",
      `  detached actor Counter "visits" (ID ${first})`,
      `  actor Counter (ID ${second})`,
      "  1 channel or counter",
      "",
    ]);
    expect((await drainRequest(home, "GET")).actors).toMatchObject([
      { id: first, type: "Counter", name: "visits", isDetached: true },
      { id: second, isDetached: false },
    ]);
    await home.server.logged(" drained ");
    expect(home.server.log).toMatch(/ drained .* endingActors=2 .*"name":"visits"/);
    expect(await unnamed.add(1)).toBe(1);
  });
});

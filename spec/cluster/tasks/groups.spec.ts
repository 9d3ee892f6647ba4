import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { ActorDiedError, type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { batch, linesIn, Model, mapGroup, step, useGroup } from "../../tasks/batch-jobs.ts";
import { testGroups } from "../../tasks/group-checks.ts";
import { testMaps } from "../../tasks/map-checks.ts";
import { errorOf } from "../../tasks/pool-kinds.ts";
import { Model as Started } from "../../tasks/started-actors.ts";
import { FAST_DEATH, TestCluster } from "../cluster.ts";

const OPTIONS = ["--capacity", "16MiB", "--workers", "1", "--modules", join(root, "spec")];
const GPU = { resources: { gpu: 1 } };
const range = (length: number) => Array.from({ length }, (_, i) => i);

describe.skipIf(withoutDirectory)("on the GPUs of another node", () => {
  const stack = new AsyncDisposableStack();
  let cluster: TestCluster;
  let pool: ConnectedPool;
  beforeAll(async () => {
    cluster = stack.use(await TestCluster.start(1, OPTIONS));
    await cluster.add([...OPTIONS, "--resources", "gpu=2", "--resources", "disk=1", "--node-name", "n1"]);
    await cluster.untilComplete();
    pool = stack.use(await Pool.connect("main", { directory: cluster.nodes[0]!.folder.path }));
  }, 60_000);
  afterAll(() => stack.disposeAsync());

  testGroups(
    () => pool,
    () => join(cluster.nodes[0]!.folder.path, crypto.randomUUID()),
    GPU,
  );

  test("a failed or abandoned start stops all actors, and frees their resources", async () => {
    const directory = cluster.nodes[0]!.folder.path;
    const [failing, abandoned] = [join(directory, "failing"), join(directory, "abandoned")];
    for (const log of [failing, abandoned]) writeFileSync(`${log}.hold`, "");
    expect(await errorOf(Model.createGroup({ size: 2, args: [failing, true], ...GPU }))).toMatchObject({
      name: "TaskError",
      cause: { name: "RangeError", message: "no weights" },
    });
    const other = await Pool.connect("main", { directory });
    const failed = errorOf(Model.createGroup({ pool: other, size: 2, args: [abandoned], ...GPU }));
    await until(() => linesIn(abandoned).length === 2);
    await other.close({ drain: false });
    expect(await failed).toBeInstanceOf(ActorDiedError);
    expect(await pool.run(step.with({ resources: { gpu: 2 } }), { value: 1 })).toBe(1);
  }, 60_000);

  test("`create` gets the values of refs, and is awaited again after a restart", async () => {
    await using model = await Started.create({ args: [pool.store.put("model")], restarts: 1, ...GPU });
    expect(await model.events()).toEqual(["model in attempt 1"]);
    expect(await errorOf(model.exit())).toBeInstanceOf(ActorDiedError);
    expect(await model.events()).toEqual(["model in attempt 2", "restarted"]);
  }, 60_000);

  test("a task on another node calls and maps a group, and a client there disposes of it", async () => {
    const group = await Model.createGroup({ size: 2, ...GPU });
    const there = { resources: { disk: 1 } };
    expect(await pool.run(useGroup.with(there), group)).toEqual([0, 1, 2]);
    const steps = range(30).map(value => ({ value }));
    expect(await pool.run(mapGroup.with(there), group, steps)).toEqual(range(30));
    await using other = await Pool.connect("main", { directory: cluster.nodes[1]!.folder.path });
    using sent = pool.store.put(group);
    const copy = (await other.get(other.store.parse(String(sent)))) as typeof group;
    const refs = steps.map(one => copy.call.step(one));
    await copy[Symbol.asyncDispose]();
    expect(await other.get(refs)).toEqual(range(30));
    expect(await errorOf(group.place())).toBeInstanceOf(ActorDiedError);
  }, 60_000);

  test("a pipeline moves no batch through the caller's node, and reports a failure of its first stage", async () => {
    await using group = await Model.createGroup({ size: 2, ...GPU });
    const there = { resources: { disk: 1 } };
    const batches = pool.mapIterable(batch.with(there), range(60), { args: [1_000_000], refs: true });
    const values: number[] = [];
    for await (const value of pool.mapIterable(group.call.lastByte, batches)) {
      values.push(value);
      expect(pool.store.stats().used).toBeLessThan(1_000_000);
    }
    expect(values).toEqual(range(60));
    const steps = range(5).map(value => ({ value, fails: value === 3 }));
    const refs = pool.mapIterable(step.with(there), steps, { refs: true });
    await expect(Array.fromAsync(refs)).rejects.toMatchObject({ name: "TaskError", index: 3 });
  }, 60_000);

  // Last, because the views of its results stay in the store until they are collected.
  testMaps(
    () => pool,
    () => join(cluster.nodes[0]!.folder.path, crypto.randomUUID()),
    true,
    GPU,
    { resources: { disk: 1 } },
  );
});

test.skipIf(withoutDirectory)(
  "an idempotent call runs on another node if its own dies",
  async () => {
    await using cluster = await TestCluster.start(2, [...OPTIONS, "--resources", "gpu=1"], { timeouts: FAST_DEATH });
    const directory = cluster.nodes[0]!.folder.path;
    await using pool = await Pool.connect("main", { directory });
    await using group = await Model.createGroup({ size: 2, idempotent: true, ...GPU });
    const [log, gate] = [join(directory, "log"), join(directory, "gate")];
    const steps = range(9).map(value => ({ value, log, gate }));
    const values = pool.map(group.call.step, steps);
    await until(() => linesIn(log).length === 2);
    await cluster.nodes[1]!.kill();
    writeFileSync(gate, "");
    expect(await values).toEqual(range(9));
  },
  60_000,
);

test.skipIf(withoutDirectory)(
  "an idempotent group computes the results again that are lost with a node, also for a caller on another",
  async () => {
    await using cluster = await TestCluster.start(2, OPTIONS, { timeouts: FAST_DEATH });
    const gpuOptions = [...OPTIONS, "--resources", "gpu=1"];
    for (const _ of range(2)) await cluster.add(gpuOptions);
    await cluster.untilComplete();
    await using other = await Pool.connect("main", { directory: cluster.nodes[1]!.folder.path });
    await using pool = await Pool.connect("main", { directory: cluster.nodes[0]!.folder.path });
    await using group = await Model.createGroup({ size: 2, idempotent: true, ...GPU });
    using sent = pool.store.put(group);
    const copy = (await other.get(other.store.parse(String(sent)))) as typeof group;
    const [log, gate] = ["log", "gate"].map(name => join(cluster.nodes[0]!.folder.path, name)) as [string, string];
    using held = new DisposableStack();
    // In each pair, the calls run at the same time, and so on different nodes.
    const pairOf = async (one: typeof group, store: typeof pool.store, at: number) => {
      const inputs = [at, at + 1].map(value => store.put({ value, log: `${log}${at}`, gate: `${gate}${at}` }));
      const refs = inputs.map(input => one.call.filled(input, 100_000));
      // The group's node retains its own inputs.
      for (const input of inputs)
        if (store === pool.store) input[Symbol.dispose]();
        else held.use(input);
      await until(() => linesIn(`${log}${at}`).length === 2);
      writeFileSync(`${gate}${at}`, "");
      await until(() => [pool, other].every(each => each.progress().running + each.progress().waiting === 0));
      return refs;
    };
    const own = await pairOf(group, pool.store, 0);
    const foreign = await pairOf(copy, other.store, 2);
    await cluster.nodes[3]!.kill();
    expect((await other.get(foreign)).map(bytes => bytes.at(-1))).toEqual([2, 3]);
    expect(await Promise.all(own.map(ref => group.lastByte(ref)))).toEqual([0, 1]);
    expect(linesIn(`${log}0`)).toHaveLength(3);
  },
  60_000,
);

/** Results that are lost with their node. Each suite kills one node, after its tasks have left results there. */

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkSorted, PARTITIONS, submitSort, summarize } from "../../../perf/cluster/sort.ts";
import { root } from "../../../scripts/paths.ts";
import { lineageFileOf } from "../../../src/cluster/lineage/file.ts";
import { FreedError, type ObjectInfo, ObjectLostError, type ObjectRef } from "../../../src/index.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { evictUnreferenced, metricOf, type TestNode } from "../cluster.ts";
import { type Block, Scene, WORKER } from "../lineage-scene.ts";
import { delegate, Maker, sentStep, split, step, stepInside, stepOnce, stepTwice } from "../lineage-tasks.ts";

setDefaultTimeout(120_000);

async function lossOf(reading: Promise<unknown>): Promise<string> {
  const error = await reading.catch(error => error);
  expect(error).toBeInstanceOf(ObjectLostError);
  return (error as Error).message;
}

/** Fills a store until it has dropped its copy of an object. */
function evictCopy({ store }: TestNode, ref: Block): void {
  using fillers = new DisposableStack();
  while (store.contains(ref)) fillers.use(store.put(new Uint8Array(50_000)));
}

async function restart(node: TestNode, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
  node.server.child.kill(signal);
  await node.server.child.exited;
  await node.start();
}

describe.skipIf(withoutDirectory)("after a node has died", () => {
  const scene = new Scene();
  const refs: Record<string, Block> = {};
  let [owner, victim, other, reader]: TestNode[] = [];
  let parts: Block[];
  let container: ObjectRef<Block[]>;
  const firstByte = async (ref: Block | undefined, { store }: Pick<TestNode, "store"> = scene.pool) =>
    (await store.get(ref!))[0];

  beforeAll(async () => {
    const small = [...WORKER, "--lineage-memory", "1MiB"];
    [owner, victim, other, reader] = await scene.start(small, WORKER, WORKER, ["--capacity", "16MiB"]);
    const { pool } = scene;
    const near = scene.putOn(victim!);
    const there = (label: string, ...inputs: Block[]) => step.with({ near }).submit(scene.note(label), ...inputs);
    for (const label of ["plain", "shared", "argument", "evicted", "freed", "exported"]) refs[label] = there(label);
    {
      using first = step.with({ near: scene.putOn(owner!) }).submit(scene.note("first"));
      using seed = pool.store.put(new Uint8Array(1000).fill(10));
      using second = there("second", first, seed);
      using third = stepInside.with({ near }).submit(scene.note("third"), { parts: [second, second] });
      using contained = there("contained");
      refs.chain = there("fourth", third, scene.putOn(other!, 100));
      container = pool.store.put([contained]);
    }
    parts = split.with({ near }).submit(scene.note("split")) as Block[];
    refs.afterPut = there("afterPut", near);
    refs.afterFreed = there("afterFreed", refs.freed!);
    refs.code = sentStep.with({ near }).submit(7);
    refs.nested = (await pool.run(delegate.with({ near: scene.putOn(other!) }), scene.note("nested"), { near }))[0]!;
    {
      await using own = await Pool.connect("main", { directory: victim!.folder.path });
      await Maker.create({ pool: own, name: "maker", detached: true });
      const orphan = step.with({ pool: own }).submit(scene.note("orphan"));
      await own.store.wait([orphan]);
      refs.orphan = pool.store.parse(orphan.export());
    }
    await scene.untilIdle();
    await pool.store.wait([refs.evicted!]);
    pool.store.free(refs.freed!);
    pool.store.free(parts[0]!);
    // Only a node that knows nothing of the owner refers to this result.
    const exported = refs.exported!;
    refs.exported = reader!.store.parse(String(exported));
    await reader!.store.wait([refs.exported]);
    exported[Symbol.dispose]();
    await restart(owner!, "SIGTERM");
    await scene.cluster.untilComplete();
    refs.once = stepOnce.with({ near }).submit(scene.note("once"));
    refs.afterOnce = there("afterOnce", refs.once);
    refs.large = step.with({ near }).submit(scene.note("large"), new Uint8Array(300_000));
    refs.actor = (await Maker.lookup("maker", { pool })).call.make();
    await until(() => String(refs.actor).endsWith(String(near).slice(-16)));
    await scene.untilIdle();
    evictCopy(owner!, owner!.store.parse(String(refs.evicted)));
    evictCopy(reader!, refs.exported);
    await victim!.kill();
  });
  afterAll(() => scene[Symbol.asyncDispose]());

  test("a result is recomputed, although its owner has restarted", async () => {
    expect(await firstByte(refs.plain)).toBe(1);
    expect(scene.runsOf("plain")).toBe(2);
    await owner!.server.logged('recomputing a lost result task="step" losses=1');
    expect(await metricOf(owner!, "recomputed_tasks_total")).toBe(1);
  });

  test("concurrent readers on all nodes cause one recomputation", async () => {
    const text = String(refs.shared);
    const reads = [owner!, other!, reader!].map(node => firstByte(node.store.parse(text), node));
    expect(await Promise.all(reads)).toEqual([1, 1, 1]);
    expect(scene.runsOf("shared")).toBe(2);
  });

  test("a task on a third node gets its lost argument", async () => {
    const near = scene.putOn(other!);
    expect(await firstByte(stepOnce.with({ near }).submit(scene.note("user"), refs.argument!))).toBe(2);
  });

  test("lost and released inputs are recomputed first, once each", async () => {
    expect(await firstByte(refs.chain)).toBe(2 * (1 + 10 + 1) + 1 + 100 + 1);
    expect(["first", "second", "third", "fourth"].map(label => scene.runsOf(label))).toEqual([2, 2, 2, 2]);
  });

  test("a container's reader on another node gets what it contains", async () => {
    const [contained] = await reader!.store.get(reader!.store.parse<Block[]>(String(container)));
    expect(await firstByte(contained, reader!)).toBe(1);
  });

  test("one run replaces all results of a task, except those that were freed", async () => {
    expect([await firstByte(parts[1]), await firstByte(parts[2])]).toEqual([2, 3]);
    expect(scene.runsOf("split")).toBe(2);
    await expect(firstByte(parts[0])).rejects.toThrow(FreedError);
  });

  test.each([
    ["code", 7],
    ["nested", 1],
  ])("the %s result is recomputed", async (name, value) => expect(await firstByte(refs[name])).toBe(value));

  test("a result that had been fetched and evicted is recomputed", async () => {
    expect(await firstByte(refs.evicted)).toBe(1);
    expect(scene.runsOf("evicted")).toBe(2);
  });

  test("a result that only a third node refers to is recomputed", async () => {
    expect(await firstByte(refs.exported, reader!)).toBe(1);
    expect(scene.runsOf("exported")).toBe(2);
  });

  test.each([
    ["afterPut", /an argument of task "step" was put on node .+ and is lost too/],
    ["afterFreed", /an argument of task "step" was freed/],
    ["once", /task "stepOnce" is not idempotent.+: the result of task "stepOnce" was only on node n1, which is gone/],
    ["afterOnce", /task "stepOnce" is not idempotent.+: the result of task "step" was only on node n1/],
    ["large", /the lineage of task "step" was dropped for space/],
    ["actor", /"make" is an actor's method/],
    ["orphan", /recomputed only if its task is idempotent, and the node that submitted it is alive/],
  ])("the result %s fails with the reason, on every node", async (name, reason) => {
    const runs = scene.runsOf(name);
    expect(await lossOf(firstByte(other!.store.parse(String(refs[name])), other!))).toMatch(reason);
    expect(await lossOf(firstByte(refs[name]))).toMatch(reason);
    expect(scene.runsOf(name)).toBe(runs);
  });

  test("lineage ends with the last ref", async () => {
    const file = lineageFileOf("main", owner!.folder.path);
    expect(existsSync(file)).toBe(true);
    for (const ref of [...Object.values(refs), ...parts]) ref[Symbol.dispose]();
    scene.pool.store.free(container);
    await until(async () => {
      // Cached containers also refer to results.
      for (const node of [owner!, other!, reader!]) evictUnreferenced(node);
      // The idle worker that submitted the nested task refers to its result until it collects garbage.
      other!.store.internals.gc.collectAll();
      return (await metricOf(owner!, "lineage_bytes")) + (await metricOf(other!, "lineage_bytes")) === 0;
    });
    await until(() => !existsSync(file));
  });
});

test.skipIf(withoutDirectory)("a recomputation survives its owner's restart, and is limited by retries", async () => {
  await using scene = new Scene();
  const special = [...WORKER, "--resources", "gpu=1"];
  const [owner, first] = await scene.start([...WORKER, "--shutdown-timeout", "0"], special);
  const gate = join(scene.folder.path, "gate");
  const withGpu = { resources: { gpu: 1 } };
  const limited = stepTwice.with(withGpu).submit(scene.note("limited"));
  const gated = step.with(withGpu).submit({ ...scene.note("gated"), gate });
  await scene.untilIdle();
  await restart(owner!, "SIGKILL");
  const second = await scene.cluster.add(special);
  await first!.kill();

  // The only GPU must not stay with a task that waits for the recomputation.
  const user = stepOnce.with(withGpu).submit(scene.note("user"), limited);
  expect((await scene.pool.get(user))[0]).toBe(2);

  writeFileSync(gate, "");
  const reading = scene.pool.get(gated);
  await until(() => scene.runsOf("gated") === 2);
  owner!.server.child.kill("SIGTERM");
  await owner!.server.child.exited;
  rmSync(gate);
  await owner!.start();
  expect((await reading)[0]).toBe(1);

  await second.kill();
  expect(await lossOf(scene.pool.get(limited))).toMatch(/task "stepTwice" has reached its limit of recomputations/);
  expect(scene.runsOf("limited")).toBe(2);
});

test.skipIf(withoutDirectory)("a reader learns that the owner has died during the recomputation", async () => {
  await using scene = new Scene();
  const [owner, victim, reader] = await scene.start(WORKER, WORKER, []);
  const gate = join(scene.folder.path, "gate");
  const ref = step.with({ near: scene.putOn(victim!) }).submit({ ...scene.note("gated"), gate });
  await scene.untilIdle();
  writeFileSync(gate, "");
  await victim!.kill();
  const reading = lossOf(reader!.store.get(reader!.store.parse(String(ref))));
  await until(() => scene.runsOf("gated") === 2);
  await owner!.kill();
  rmSync(gate);
  expect(await reading).toMatch(/node n0, which submitted its task, is gone/);
});

test.skipIf(withoutDirectory)(
  "a sort of twice the cluster's memory is recomputed from its released partitions",
  async () => {
    await using scene = new Scene();
    const options = ["--capacity", "4MiB", "--workers", "2", "--modules", root, "--spill", scene.folder.path];
    const [owner, ...others] = await scene.start(options, options, options);
    const { pool } = scene;
    // A node that is still loading the module would get none of the sort's tasks.
    for (const node of others) {
      using loaded = summarize.with({ near: scene.putOn(node) }).submit(Uint32Array.of(1));
      await pool.get(loaded);
    }
    const size = { bytes: 24 * 2 ** 20 };
    const sorted = submitSort(pool, size);
    // The node dies with results of both stages, while some tasks are fetching from it.
    const isSorted = ({ state, bytes }: ObjectInfo) =>
      (state === "sealed" || state === "spilled") && bytes > size.bytes / PARTITIONS / 2;
    const hasSorted = ({ store }: TestNode) => [...store.objects()].some(isSorted);
    // One wait per task, because on a busy machine all of them together take as long as a hang.
    for (let count = 1; count <= 47; count++) await until(() => pool.progress().done >= count);
    await until(() => others.some(hasSorted));
    const [victim, other] = hasSorted(others[0]!) ? others : others.toReversed();
    await victim!.kill();
    const summaries = sorted.map(ref => summarize.submit(ref));
    checkSorted(await pool.store.get(summaries), size);
    expect(await metricOf(owner!, "recomputed_tasks_total")).toBeGreaterThan(0);
    for (const ref of [...sorted, ...summaries]) ref[Symbol.dispose]();
    await until(async () => {
      // An idle worker keeps the refs of its last arguments until a store asks for a garbage collection.
      for (const node of [owner!, other!]) node.store.internals.gc.collectAll();
      return (await metricOf(owner!, "lineage_tasks")) === 0;
    });
  },
);

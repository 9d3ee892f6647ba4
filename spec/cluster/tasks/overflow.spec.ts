import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import { type Lease, type ObjectRef, Store, StoreFullError } from "../../../src/index.ts";
import { type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { selfSigned, withoutOpenssl } from "../../support/certificate.ts";
import { withoutDirectory } from "../../support/directory.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import { echo, expectedOf, frames, Resizer, resize, runGraph } from "../../tasks/burst-tasks.ts";
import { PATIENT, TestCluster, type TestNode } from "../cluster.ts";

const MIB = 2 ** 20;
const OPTIONS = ["--workers", "1", "--modules", join(root, "spec")];
const [HERE, FAR] = [{ resources: { here: 1 } }, { resources: { far: 1 } }];
const COUNT = scaled(24, 200);

const indexes = (length: number) => Array.from({ length }, (_, i) => i);
const shapeOf = (bytes: unknown) => [(bytes as Uint8Array).length, (bytes as Uint8Array).at(-1)];

/** Removing a node's folder would leave its overflow directory behind. */
async function destroyStores({ nodes }: TestCluster): Promise<void> {
  for (const { server, folder } of nodes) {
    await server[Symbol.asyncDispose]();
    Store.destroy("main", { directory: folder.path });
  }
}

setDefaultTimeout(scaled(60_000, 600_000));

describe.skipIf(withoutDirectory)("on nodes with small stores", () => {
  let cluster: TestCluster;
  let here: TestNode;
  let far: TestNode;
  /** Runs no tasks. */
  let large: TestNode;
  let pool: ConnectedPool;

  beforeAll(async () => {
    cluster = await TestCluster.start(1, ["--capacity", "64MiB"], { timeouts: { ...PATIENT, fetchSpaceMs: 700 } });
    large = cluster.nodes[0]!;
    here = await cluster.add([...OPTIONS, "--capacity", "8MiB", "--resources", "here=10"]);
    far = await cluster.add([...OPTIONS, "--capacity", "8MiB", "--resources", "far=10"]);
    await cluster.untilComplete();
    pool = await Pool.connect("main", { directory: here.folder.path });
  }, 60_000);
  afterEach(async () => {
    await until(() => {
      // An idle worker may keep a dropped ref until a store asks for a garbage collection, as a full one does.
      for (const { store } of [here, far]) store.internals.gc.collectAll();
      Bun.gc(true);
      return [here, far].every(({ store }) => store.stats().spilled === 0);
    });
    for (const { store } of [here, far]) store.check();
  });
  afterAll(async () => {
    await pool?.close();
    await destroyStores(cluster);
    await cluster[Symbol.asyncDispose]();
  });

  const putElsewhere = (bytes: number) =>
    pool.store.parse<Uint8Array>(String(large.store.put(new Uint8Array(bytes).fill(7), { pin: true })));

  test("a burst passes the results of tasks to further tasks", async () => {
    const run = (frame: Uint8Array) => pool.run(resize.with(FAR), frame, MIB);
    const items = indexes(COUNT).map(async i => (await run(await run(Uint8Array.of(i))))[0]);
    expect(await Promise.all(items)).toEqual(indexes(COUNT));
  });

  test.each([
    ["here", "far", HERE, FAR],
    ["far", "here", FAR, HERE],
    ["far", "far", FAR, FAR],
  ])("a burst passes the results of tasks (%s) to an actor (%s)", async (_, __, tasks, actor) => {
    await using resizer = await Resizer.create({ ...actor, cpus: 0 });
    const decode = (i: number) => resize.with(tasks).submit(Uint8Array.of(i), MIB);
    const items = indexes(COUNT).map(async i => (await resizer.resize(decode(i), MIB))[0]);
    expect(await Promise.all(items)).toEqual(indexes(COUNT));
  });

  test("a caller keeps more results than either store holds, while other objects find no space", async () => {
    // Unlike the views of a `get`, leases cannot move to private memory.
    using stack = new DisposableStack();
    const leases: Lease<Uint8Array>[] = [];
    for (const ref of indexes(COUNT).map(i => resize.with(FAR).submit(Uint8Array.of(i), MIB))) {
      await pool.store.wait([stack.use(ref)]);
      leases.push(stack.use(pool.store.lease(ref)));
    }
    expect(pool.store.stats().spilled).toBeGreaterThan(0);
    await expect(pool.store.get(putElsewhere(2 * MIB))).rejects.toThrow(StoreFullError);
    expect(leases.map(({ value }) => shapeOf(value))).toEqual(indexes(COUNT).map(i => [MIB, i]));
  });

  test("argument lists and results may exceed both stores", async () => {
    await using resizer = await Resizer.create({ ...FAR, cpus: 0, name: "resizer" });
    await using other = await Pool.connect("main", { directory: far.folder.path });
    const frame = new Uint8Array(9 * MIB).fill(7);
    const shapes = [
      shapeOf(await pool.run(resize.with(FAR), frame, 10 * MIB)),
      shapeOf(await resizer.resize(frame, 10 * MIB)),
      shapeOf(await (await Resizer.lookup("resizer", { pool: other })).resize(frame, 10 * MIB)),
    ];
    expect(shapes).toEqual(Array(3).fill([10 * MIB, 7]));
    for await (const ref of frames.with({ ...FAR, pool }).submit(2, 10 * MIB))
      expect(await pool.get(ref)).toHaveLength(10 * MIB);
  });

  test.each([
    ["here", HERE],
    ["far", FAR],
  ])("an ordinary object overflows only as the argument of a call (%s)", async (_, place) => {
    await expect(pool.store.get(putElsewhere(9 * MIB))).rejects.toThrow(StoreFullError);
    expect(shapeOf(await pool.run(resize.with(place), putElsewhere(9 * MIB), 1))).toEqual([1, 7]);
    await using resizer = await Resizer.create({ ...place, cpus: 0 });
    expect(shapeOf(await resizer.resize(putElsewhere(9 * MIB), 1))).toEqual([1, 7]);
  });

  test("a node that took no part in a call can read its result", async () => {
    using result: ObjectRef<Uint8Array> = resize.with(HERE).submit(Uint8Array.of(7), 9 * MIB);
    await pool.store.wait([result]);
    expect(shapeOf(await far.store.get(far.store.parse(String(result))))).toEqual([9 * MIB, 7]);
  });

  test("the parts of a collection overflow too", async () => {
    const map = SharedMap.from(indexes(30_000).map(i => [`key ${i}`, `${i}`.repeat(70)] as const));
    expect(((await pool.run(echo.with(FAR), map)) as typeof map).get("key 29999")).toBe("29999".repeat(70));
  });

  test("random graphs of tasks, actors and callers that keep results finish", () => {
    const node = fc.record({
      runsOn: fc.constantFrom("task", "actor"),
      isRef: fc.boolean(),
      isKept: fc.boolean(),
      bytes: fc.oneof(fc.integer({ min: 1, max: 4096 }), fc.integer({ min: MIB / 8, max: 2 * MIB })),
      inputs: fc.array(fc.nat(), { maxLength: 2 }),
    });
    const graphs = fc.array(node, { minLength: 2, maxLength: scaled(4, 8) });
    const places = fc.constantFrom([HERE, FAR], [FAR, HERE], [FAR, FAR]);
    const counts = fc.integer({ min: 10, max: scaled(16, 30) });
    const property = fc.property(graphs, counts, places, async (nodes, count, [task, actor]) => {
      const bytes = await runGraph(nodes, count, pool, { task, actor: { ...actor, cpus: 0 } });
      expect(bytes).toEqual(indexes(count).map(item => expectedOf(nodes, item)));
    });
    return fc.assert(property, { numRuns: scaled(2, 8), endOnFailure: true });
  });
});

test.skipIf(withoutDirectory || withoutOpenssl)("overflowed objects travel over TLS, also in a drain", async () => {
  await using cluster = await TestCluster.start(0);
  await using _ = { [Symbol.asyncDispose]: () => destroyStores(cluster) };
  const { key, certificate } = selfSigned(cluster.directory.folder);
  const tls = ["--tls-cert", certificate, "--tls-key", key, "--cluster-ca", certificate];
  const here = await cluster.add([...OPTIONS, ...tls, "--capacity", "8MiB"]);
  const far = await cluster.add([...OPTIONS, ...tls, "--capacity", "8MiB", "--resources", "far=1"]);
  await cluster.add([...tls, "--capacity", "64MiB"]);
  await cluster.untilComplete();
  await using pool = await Pool.connect("main", { directory: here.folder.path });
  const frame = Uint8Array.from({ length: 9 * MIB }, (_, i) => i % 251);
  const [first, second] = [1, 2].map(() => echo.with(FAR).submit(frame) as ObjectRef<Uint8Array>);
  expect(Buffer.compare(await pool.get(first!), frame)).toBe(0);
  await far.store.wait([far.store.parse(String(second))]);
  await far.server.fetch("/v1/cluster/drain", { method: "POST" });
  await far.server.logged("drained");
  await far.kill();
  expect(Buffer.compare(await pool.get(second!), frame)).toBe(0);
});

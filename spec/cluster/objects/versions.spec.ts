// Versions of a collection between nodes.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import { ObjectRef, Store } from "../../../src/index.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { type Product, product, products } from "../../collections/support.ts";
import { collected } from "../../store/fresh.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { FAST_DEATH, metricOf, TestCluster, type TestNode } from "../cluster.ts";
import { withoutFirst } from "../version-tasks.ts";

type Catalog = SharedMap<string, Product>;
const COUNT = 10_000;
/** Far more than a few changes take, and far less than the collection. */
const FEW_BYTES = 20_000;
const OPTIONS = ["--capacity", "16MiB", "--workers", "1", "--modules", join(root, "spec")];
const anywhere = true;

const change = (catalog: Catalog, n: number) => catalog.with([[`sku-${n}`, product(-n)]]);
/** It has two parts, because these are too many changes for a tail. */
const newVersion = () => change(SharedMap.from(products(COUNT)).with([...products(COUNT)].slice(-40)), 1);
const summaryOf = (catalog: Catalog, n: number) => [catalog.size, catalog.get(`sku-${n}`), catalog.get("sku-5000")];
const expectVersion = (catalog: Catalog, n: number) =>
  expect(summaryOf(catalog, n)).toEqual([COUNT, product(-n), product(5000)]);

async function publish({ store }: TestNode, name: string, value: unknown): Promise<string> {
  using ref = await store.putAsync(value, { name, anywhere, replace: true, pin: "name" });
  return String(ref);
}

async function bytesReceived(node: TestNode, work: () => Promise<unknown>): Promise<number> {
  const before = await metricOf(node, "received_bytes_total");
  await work();
  return (await metricOf(node, "received_bytes_total")) - before;
}

/** The parts of an object, without retaining them. */
function partsOf({ internals: { inspector, refs } }: Store, ref: ObjectRef): ObjectRef[] {
  return inspector.partsOf(inspector.objectInfo(refs.localRef(ref) ?? ref)!).map(part => ObjectRef.parse(part.ref));
}

const stateOf = ({ internals: { inspector, refs } }: Store, ref: ObjectRef) =>
  inspector.objectInfo(refs.localRef(ref) ?? ref)?.state;

/** Drops the copy of another node's object, as a full store would. */
async function dropCopy(store: Store, ref: ObjectRef): Promise<void> {
  const { inspector, maintenance, refs } = store.internals;
  await until(() => collected(() => inspector.objectInfo(refs.localRef(ref)!)!.leases === 0, 1));
  maintenance.evict(ref);
  expect(stateOf(store, ref)).toBe("promised");
}

describe.skipIf(withoutDirectory)("a node", () => {
  let cluster: TestCluster;
  let [a, b] = [] as unknown as [TestNode, TestNode];
  beforeAll(async () => {
    cluster = await TestCluster.start(1, [...OPTIONS, "--resources", "a=1"]);
    [a, b] = [cluster.nodes[0]!, await cluster.add([...OPTIONS, "--resources", "b=1"])];
    await cluster.untilComplete();
  }, 60_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("fetches only the changes, also after it has dropped the previous version", async () => {
    let catalog = newVersion();
    const read = async (n: number) => expectVersion(await b.store.get("got", { anywhere }), n);
    let latest = await publish(a, "got", catalog);
    expect(await bytesReceived(b, () => read(1))).toBeGreaterThan(catalog.byteLength / 2);
    for (let n = 2; n <= 4; n++) {
      catalog = change(catalog, n);
      const previous = ObjectRef.parse(latest);
      latest = await publish(a, "got", catalog);
      await until(() => collected(() => stateOf(b.store, previous) !== "sealed", 1));
      expect(await bytesReceived(b, () => read(n))).toBeLessThan(FEW_BYTES);
    }
  });

  test("fetches only the changes when it follows a published name, whichever node makes them", async () => {
    await publish(a, "followed", newVersion());
    const currents = await Promise.all(
      [a, b].map(({ store }) => store.current<Catalog>("followed", { anywhere }).ready),
    );
    await using versions = b.store.follow<Catalog>("followed", { anywhere });
    const update = async () => {
      for (let n = 2; n <= 9; n++) {
        await publish(cluster.nodes[n % 2]!, "followed", change(currents[n % 2]!.value, n));
        expectVersion((await versions.next()).value!, n);
        await until(() => currents.every(({ value }) => value.getIn(`sku-${n}`, "sku") === `sku-${-n}`));
      }
    };
    expect(
      await bytesReceived(a, async () => expect(await bytesReceived(b, update)).toBeLessThan(FEW_BYTES)),
    ).toBeLessThan(FEW_BYTES);
  });

  test.each([0, 1])("exchanges and merges versions with a dead ref that node %d has freed", async freeing => {
    type Photos = SharedMap<string, unknown>;
    const name = `dead-${freeing}`;
    const photo = a.store.put("photo");
    await publish(a, name, (newVersion() as Photos).with([["photo", photo]]));
    const held = (await b.store.get<Photos>(name, { anywhere })).get("photo") as ObjectRef;
    expect(await b.store.get(held)).toBe("photo");
    [a, b][freeing]!.store.free([photo, held][freeing]!);
    await until(() => !a.store.contains(photo) && !b.store.contains(held));
    for (let n = 0; n < 4; n++) {
      const node = n % 2 === 0 ? b : a;
      const old = await node.store.get<Photos>(name, { anywhere });
      await expect(node.store.get(old.get("photo") as ObjectRef)).rejects.toThrow(/freed|lost/);
      // Each of these causes a full merge.
      await publish(node, name, old.with([...products(COUNT / 4), ["n", n]]));
      await until(async () => (await [a, b][n % 2]!.store.get<Photos>(name, { anywhere })).get("n") === n);
    }
  });

  test("sends only the changes with a task and its result, and runs a task where the parts are", async () => {
    await using pool = await Pool.connect("main", { directory: a.folder.path });
    const there = withoutFirst.with({ pool, resources: { b: 1 } });
    let { rest } = await pool.get(there.submit(newVersion()));
    const repeat = async () => {
      for (const argument of [rest, pool.store.put(rest)]) ({ rest } = await pool.get(there.submit(argument)));
    };
    expect(
      await bytesReceived(a, async () => expect(await bytesReceived(b, repeat)).toBeLessThan(FEW_BYTES)),
    ).toBeLessThan(FEW_BYTES);
    expect([rest.size, rest.has("sku-1")]).toEqual([COUNT - 2, false]);

    const far = pool.store.parse<Catalog>(b.store.put(newVersion()).export());
    const { server } = await pool.get(withoutFirst.with({ pool }).submit(far, pool.store.put(new Uint8Array(50_000))));
    expect(server).toBe(b.server.child.pid);
  });

  test("treats a version as ready only once its parts arrive, and any read refetches dropped parts", async () => {
    const ref = b.store.parse<Catalog>(a.store.put(newVersion()).export());
    await b.store.wait([ref]);
    const parts = partsOf(b.store, ref);
    expect(parts.map(part => stateOf(b.store, part))).toEqual(["sealed", "sealed"]);
    // A local version on the other node's parts.
    b.store.lease(ref).use(catalog => b.store.put(change(catalog, 2), { name: "local", pin: "name" }));
    const viaHttp = async () =>
      new Map(
        Object.entries(
          (await (
            await b.server.fetch("/v1/stores/main/objects/local", { headers: { accept: "application/json" } })
          ).json()) as object,
        ),
      );
    const reads: ((store: Store) => unknown)[] = [
      store => store.get("local"),
      async store => (await store.get(["local"]))[0],
      store => store.getSync("local"),
      store => store.peek("local"),
      store => store.lease("local").value,
      store => store.current("local").value,
      async store => (await store.follow("local").next()).value,
      store => store.update<Catalog>("local", old => change(old!, 3)),
      store => store.updateAsync<Catalog>("local", old => change(old!, 4)),
      viaHttp,
    ];
    for (const read of reads) {
      await dropCopy(b.store, parts[0]!);
      using store = Store.open("main", { directory: b.folder.path, mustExist: true });
      const catalog = (await read(store)) as Catalog;
      expect([catalog.size, catalog.get("sku-2")!.sku]).toEqual([COUNT, "sku--2"]);
    }
  });

  test("drops its copies of parts when their last version ends, which frees the originals", async () => {
    const text = await publish(a, "ended", newVersion());
    const parts = partsOf(a.store, ObjectRef.parse(text));
    {
      using ref = b.store.parse(text);
      await b.store.wait([ref]);
    }
    await publish(a, "ended", 0);
    await until(() => parts.every(part => [a, b].every(({ store }) => stateOf(store, part) !== "sealed")));
  });

  test("writes a part again if its home has removed it", async () => {
    const first = newVersion();
    const text = await publish(a, "stale", first);
    const [, layer] = partsOf(a.store, ObjectRef.parse(text));
    const ref = b.store.parse<Catalog>(text);
    const read = await b.store.get(ref);
    // The copy of the layer is only cached now, so its home can remove it at any moment.
    await dropCopy(b.store, ref);
    const derived = b.store.put(read);
    expect(partsOf(b.store, derived).some(part => part.equals(layer!))).toBe(false);
    await publish(a, "stale", 0);
    expectVersion(await a.store.get(a.store.parse<Catalog>(derived.export())), 1);
  });

  test("hands a version over with its parts when it is drained", async () => {
    const text = await publish(a, "drained", newVersion());
    const parts = partsOf(a.store, ObjectRef.parse(text));
    const drain = async (method: string) =>
      ((await (await a.server.fetch("/v1/cluster/drain", { method })).json()) as { state: string }).state;
    await drain("POST");
    await until(async () => (await drain("GET")) !== "draining");
    expect(await drain("GET")).toBe("drained");
    await a.kill();
    expect(parts.map(part => b.store.internals.originOf(b.store.internals.refs.localRef(part)!)?.isHere)).toEqual([
      true,
      true,
    ]);
    expectVersion(await b.store.get("drained", { anywhere }), 1);
  }, 30_000);
});

test.skipIf(withoutDirectory)(
  "a version that a node has derived outlives the node of its base",
  async () => {
    await using cluster = await TestCluster.start(2, OPTIONS, { timeouts: FAST_DEATH });
    const [a, b] = cluster.nodes as [TestNode, TestNode];
    const ref = b.store.parse<Catalog>(a.store.put(newVersion()).export());
    await b.store.wait([ref]);
    const derived = b.store.lease(ref).use(catalog => b.store.put(change(catalog, 2)));
    await a.kill();
    await until(() => partsOf(b.store, derived).every(part => b.store.internals.originOf(part)?.isHere));
    expectVersion(await b.store.get(derived), 2);
  },
  60_000,
);

import { afterAll, beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import { attempt } from "../../../src/base/attempt.ts";
import { NameTakenError, StoreClosedError } from "../../../src/base/errors.ts";
import { connect } from "../../../src/cluster/index.ts";
import { SharedList } from "../../../src/collections/index.ts";
import { Store } from "../../../src/store/store.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { ON_BUN } from "../../store/fresh.ts";
import { outputOf } from "../../support/child-output.ts";
import { until } from "../../support/until.ts";
import { evictUnreferenced, SMALL_STORE, TestCluster, type TestNode } from "../cluster.ts";

let cluster: TestCluster;
let a: TestNode;
let b: TestNode;

beforeAll(async () => {
  cluster = await TestCluster.start(2, [...SMALL_STORE, "--workers", "1", "--allow-code"]);
  [a, b] = cluster.nodes as [TestNode, TestNode];
});

afterAll(() => cluster[Symbol.asyncDispose]());

const anywhere = true;
const publish = ({ store }: { store: Store }, name: string, value: unknown) =>
  store.putAsync(value, { name, anywhere, replace: true, pin: "name" });

test("current tracks a name that either node publishes, apart from the local name", async () => {
  const published = b.store.current<number>("rate", { anywhere });
  const local = b.store.current<number>("rate");
  expect(b.store.current("rate", { anywhere })).toBe(published);
  expect(published.value).toBeUndefined();
  await publish(a, "rate", 1);
  expect((await published.ready).value).toBe(1);
  await publish(b, "rate", 2);
  await until(() => published.value === 2);
  const third = await publish(a, "rate", 3);
  await until(() => published.value === 3);
  expect(published.ref!.equals(third)).toBe(true);
  expect(local.value).toBe(2);
});

test("current keeps up with many times the store's capacity, in order, and keeps its value under eviction", async () => {
  const frame = b.store.current<Float64Array>("frame", { anywhere });
  let seen = 0;
  for (let version = 1; version <= 40; version++) {
    (await publish(a, "frame", new Float64Array(2 ** 18).fill(version)))[Symbol.dispose]();
    expect(frame.value?.[0] ?? 0).toBeGreaterThanOrEqual(seen);
    seen = frame.value?.[0] ?? 0;
  }
  await until(() => frame.value?.[0] === 40);
  evictUnreferenced(b);
  expect(frame.value!.every(value => value === 40)).toBe(true);
});

test("current has no value once the published name is freed, but keeps it if its copy is evicted", async () => {
  const ref = await publish(a, "grant", { user: "ada" });
  const currents = [a, b].map(({ store }) => store.current("grant", { anywhere }));
  const [, ready] = await Promise.all(currents.map(current => current.ready));
  expect(ready!.value).toEqual({ user: "ada" });
  evictUnreferenced(b);
  expect(ready!.value).toEqual({ user: "ada" });
  a.store.free(ref);
  await until(() => currents.every(current => current.value === undefined));
  expect(() => ready!.value).toThrow("The name has been freed");
  await publish(a, "grant", { user: "bob" });
  expect((await ready!.ready).value).toEqual({ user: "bob" });
});

test("follow returns the latest version once, and skips those in between", async () => {
  await publish(a, "news", "first");
  await using news = b.store.follow<string>("news", { anywhere });
  expect((await news.next()).value).toBe("first");
  await publish(a, "news", "second");
  await publish(a, "news", "third");
  expect((await news.next()).value).toBe("third");
  const next = news.next();
  await publish(b, "news", "fourth");
  expect((await next).value).toBe("fourth");
});

test("follow yields undefined when the published name is freed, and goes on", async () => {
  const ref = await publish(a, "key", 1);
  await using keys = b.store.follow("key", { anywhere });
  expect((await keys.next()).value).toBe(1);
  a.store.free(ref);
  expect(await keys.next()).toEqual({ done: false, value: undefined });
  const next = keys.next();
  await publish(a, "key", 2);
  expect((await next).value).toBe(2);
});

test("the last of several calls that publish a name wins", async () => {
  await Promise.all([new Blob(["first"]), "second", "last"].map(value => publish(a, "ordered", value)));
  expect([a.store.peek("ordered"), await b.store.get("ordered", { anywhere })]).toEqual(["last", "last"]);
});

test("current and follow retire the versions of a published name", async () => {
  const options = { anywhere, retireAfter: 1 };
  const versionOf = (n: number) => ({ rows: new Float64Array(5000).fill(n), list: SharedList.from([n]) });
  type Version = ReturnType<typeof versionOf>;
  await publish(a, "retired", versionOf(1));
  const current = await b.store.current<Version>("retired", options).ready;
  await using follower = b.store.follow<Version>("retired", options);
  const old = [current.value, (await follower.next()).value!];
  expect(old.map(({ rows }) => rows[0])).toEqual([1, 1]);
  await publish(a, "retired", versionOf(2));
  await until(() => old.every(({ list }) => attempt(() => list.at(0)) === undefined));
  // On Node.js, large arrays stay valid.
  expect(old.map(({ rows }) => rows.length)).toEqual(ON_BUN ? [0, 0] : [5000, 5000]);
  expect([current.value.rows[0], (await follower.next()).value!.rows[0]]).toEqual([2, 2]);
});

test("follow ends with its signal, with its store, and on request with the name", async () => {
  const ref = await publish(a, "brief", 1);
  const brief = b.store.follow("brief", { anywhere, whenUnbound: "end" });
  expect((await brief.next()).value).toBe(1);
  a.store.free(ref);
  expect((await brief.next()).done).toBe(true);

  const controller = new AbortController();
  const aborted = b.store.follow("brief", { anywhere, signal: controller.signal }).next();
  controller.abort();
  expect((await aborted).done).toBe(true);

  const node = await connect("main", { directory: b.folder.path });
  const closed = node.store.follow("brief", { anywhere }).next();
  const current = node.store.current("brief", { anywhere });
  node.close();
  expect((await closed).done).toBe(true);
  expect(() => current.value).toThrow(StoreClosedError);
});

test("a process exits although it still tracks a published name", async () => {
  await publish(a, "config", "blue");
  const program = `
    import { connect } from ${JSON.stringify(join(import.meta.dir, "../../../src/cluster/index.ts"))};
    const node = await connect("main", { directory: ${JSON.stringify(b.folder.path)} });
    globalThis.config = await node.store.current("config", { anywhere: true }).ready;
    console.log(config.value);
    await Bun.sleep(50);`;
  const child = Bun.spawn([process.execPath, "-e", program]);
  expect((await outputOf(child)).stdout).toBe("blue\n");
  expect(await child.exited).toBe(0);
});

test("the store of Pool.connect publishes, gets and follows names", async () => {
  await using pool = await Pool.connect("main", { directory: a.folder.path });
  await publish(pool, "from-pool", 1);
  expect(await b.connection.get<number>("from-pool", { anywhere })).toBe(1);
  await publish(b, "to-pool", 2);
  expect(await pool.store.get<number>("to-pool", { anywhere })).toBe(2);
  expect((await pool.store.current("to-pool", { anywhere }).ready).value).toBe(2);
  await expect(pool.store.putAsync(3, { name: "to-pool", anywhere })).rejects.toThrow(NameTakenError);
});

test("a store without a connection refuses to read or publish a name of the cluster", async () => {
  using store = Store.open("main", { directory: a.folder.path });
  store.put("here", { name: "local" });
  const refusal = "needs a connection to a cluster";
  expect(() => store.current("local", { anywhere })).toThrow(refusal);
  expect(() => store.follow("local", { anywhere })).toThrow(refusal);
  await expect(store.get("local", { anywhere })).rejects.toThrow(refusal);
  await expect(store.putAsync(1, { name: "other", anywhere })).rejects.toThrow(refusal);
  expect(store.contains("other")).toBe(false);
});

test("current and follow outlast a restart of their server and of the directory", async () => {
  await publish(a, "lasting", 1);
  const current = await b.store.current<number>("lasting", { anywhere }).ready;
  const follower = b.store.follow<number>("lasting", { anywhere });
  await follower.next();
  const next = follower.next();
  await b.kill();
  expect(current.value).toBe(1);
  await publish(a, "lasting", 2);
  await b.start();
  expect((await next).value).toBe(2);
  await cluster.directory.kill();
  await cluster.directory.start();
  await until(() => publish(a, "lasting", 3).then(Boolean, () => false));
  await until(() => current.value === 3);
  expect((await follower.next()).value).toBe(3);
});

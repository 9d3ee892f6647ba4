import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { ObjectLostError, type ObjectRef } from "../../../src/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { evictUnreferenced, SMALL_STORE, TestCluster, type TestNode } from "../cluster.ts";
import { has, retire } from "../drain.ts";

describe.skipIf(withoutDirectory)("lifetimes in a cluster", () => {
  let cluster: TestCluster;
  let [a, b, c] = [] as unknown as [TestNode, TestNode, TestNode];
  beforeAll(async () => {
    cluster = await TestCluster.start(3, SMALL_STORE);
    [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());

  const publish = async (path: string, ref: ObjectRef | string, replace = false) => {
    const init = { method: "PUT", body: JSON.stringify({ ref, replace }) };
    return (await a.server.fetch(`/v1/cluster/names/${path}`, init)).status;
  };

  test("a published object stays until it is replaced, unless it has pin: false", async () => {
    const put = async (name: string, options = {}) => {
      using ref = await a.store.putAsync(name, { name, anywhere: true, ...options });
      return String(ref);
    };
    const [kept, loose] = [await put("kept"), await put("loose", { pin: false })];
    evictUnreferenced(a);
    expect([has(a, kept), has(a, loose)]).toEqual([true, false]);
    await put("kept", { replace: true });
    await until(() => !has(a, kept));
  });

  test("a published name keeps its object when the local name is rebound", async () => {
    const ref = await a.store.putAsync(10, { name: "count", anywhere: true });
    const first = String(ref);
    ref[Symbol.dispose]();
    expect(a.store.update<number>("count", count => count! + 1)).toBe(11);
    evictUnreferenced(a);
    expect(has(a, first)).toBe(true);
    await a.store.putAsync(12, { name: "count", anywhere: true, replace: true });
    await until(() => !has(a, first));
    expect(await b.connection.get("count", { anywhere: true })).toBe(12);
  });

  test("a name that is published over HTTP keeps its object, unless the request has ?pin=false", async () => {
    const refs = ["first", "second", "refused", "loose"].map(value => a.store.put(value));
    const [first, second, refused, loose] = refs.map(String) as [string, string, string, string];
    const statuses = [await publish("http", first), await publish("http", refused)];
    expect([...statuses, await publish("http-loose?pin=false", loose)]).toEqual([201, 409, 201]);
    for (const i of [0, 2, 3]) refs[i]![Symbol.dispose]();
    evictUnreferenced(a);
    expect([first, refused, loose].map(text => has(a, text))).toEqual([true, false, false]);
    expect([await publish("http", refused, true), await publish("http", second, true)]).toEqual([410, 204]);
    refs[1]![Symbol.dispose]();
    await until(() => !has(a, first));
    expect(has(a, second)).toBe(true);
    await a.server.fetch("/v1/cluster/names/http", { method: "DELETE" });
    await until(() => !has(a, second));
  });

  test("an unnamed object stays while another node holds it or its container, and then goes", async () => {
    const inner = c.store.put(new Uint8Array(100_000).fill(3));
    const text = String(inner);
    const passed = a.store.parse(text);
    const outer = a.store.put([passed]);
    const there = b.store.parse<ObjectRef<Uint8Array>[]>(String(outer));
    const [contained] = await b.store.get(there);
    for (const ref of [inner, passed, outer, there]) ref[Symbol.dispose]();
    await until(() => !has(a, String(outer)));
    expect(
      await (await b.server.fetch(`/v1/stores/main/objects/${encodeURIComponent(text)}`))
        .bytes()
        .then(bytes => bytes[0]),
    ).toBe(3);
    contained![Symbol.dispose]();
    await until(() => !has(c, text));
  });

  test("the string of a ref holds nothing", async () => {
    const ref = a.store.put("dropped");
    const text = JSON.parse(JSON.stringify(ref)) as string;
    ref[Symbol.dispose]();
    await expect(b.store.get(text)).rejects.toThrow(ObjectLostError);
  });

  test("an object that a drain has moved goes with its last holder", async () => {
    using ref = c.store.put(new Uint8Array(100_000), { pin: true });
    const text = String(ref);
    await retire(c);
    const home = [a, b].find(node => has(node, text))!;
    {
      using moved = home.store.parse(text);
      home.store.unpin(moved);
      expect(has(home, text)).toBe(true);
    }
    await until(() => !has(home, text));
  }, 60_000);
});

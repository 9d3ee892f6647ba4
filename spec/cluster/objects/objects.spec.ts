import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import {
  AbortedError,
  FreedError,
  InvalidArgumentError,
  NameTakenError,
  NodeUnavailableError,
  TimedOutError,
} from "../../../src/base/errors.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import type { PutOptions } from "../../../src/index.ts";
import { ObjectRef } from "../../../src/object/ref.ts";
import { Store } from "../../../src/store/store.ts";
import type { WaitOptions } from "../../../src/store/wait/wait-options.ts";
import { output } from "../../cli/plasmid.ts";
import { TestFolder } from "../../server/serve.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { evictUnreferenced, metricOf, pinsOf, SMALL_STORE, TestCluster, type TestNode } from "../cluster.ts";

function signalAfter(ms: number, reason: unknown): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(reason), ms);
  return controller.signal;
}

describe.skipIf(withoutDirectory)("objects of other nodes", () => {
  let cluster: TestCluster;
  let a: TestNode;
  let b: TestNode;
  beforeAll(async () => {
    cluster = await TestCluster.start(3, SMALL_STORE);
    [a, b] = cluster.nodes as [TestNode, TestNode];
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());

  test("a small object arrives with all of its values", async () => {
    const ref = a.store.put({ rows: [1, 2, 3], made: new Date(7) });
    const there = b.store.parse(ref.export());
    expect(await b.connection.get(there)).toEqual({ rows: [1, 2, 3], made: new Date(7) });
    expect(b.store.peek(there)).toEqual({ rows: [1, 2, 3], made: new Date(7) });
  });

  test("a large object arrives complete and is read in place", async () => {
    const rows = Float64Array.from({ length: 600_000 }, (_, i) => i * 0.5);
    const text = a.store.put({ rows, label: "raw", more: new Uint8Array(40_000).fill(7) }).export();
    const value = await b.store.get(b.store.parse<{ rows: Float64Array; label: string; more: Uint8Array }>(text));
    expect(value.label).toBe("raw");
    expect(
      Buffer.compare(
        new Uint8Array(value.rows.buffer, value.rows.byteOffset, rows.byteLength),
        new Uint8Array(rows.buffer),
      ),
    ).toBe(0);
    expect(value.more).toEqual(new Uint8Array(40_000).fill(7));
    a.store.free(a.store.parse(text));
  });

  test("a collection arrives with the objects that its values refer to", async () => {
    const entries = Array.from({ length: 10_000 }, (_, i): [number, unknown] => [i, { square: i * i }]);
    const text = a.store.put(SharedMap.from([...entries, [-1, a.store.put("inner")]])).export();
    const map = await b.store.get(b.store.parse<SharedMap<number>>(text));
    expect([map.getIn(9999, "square"), await b.store.get(map.get(-1) as ObjectRef)]).toEqual([9999 ** 2, "inner"]);
  });

  test("getSync() fetches an object", () => {
    const text = a.store.put([1, 2]).export();
    expect(b.store.getSync(b.store.parse(text))).toEqual([1, 2]);
  });

  test("objects arrive even if they are created after the request for them", async () => {
    const refs = Array.from({ length: 300 }, () => a.store.internals.pending.promise());
    const values = b.store.get(refs.map(ref => b.store.parse<number>(String(ref))));
    await Bun.sleep(300);
    for (const [i, ref] of refs.entries())
      a.store.internals.pending.fulfil(ref, i % 2 === 0 ? i : new Uint8Array(50_000).fill(i));
    const found = await values;
    expect(found.filter((value, i) => value === i)).toHaveLength(150);
    expect(found[299]).toEqual(new Uint8Array(50_000).fill(299 & 255) as never);
    for (const ref of refs) a.store.free(ref);
  });

  test("refs inside a value give access to their objects", async () => {
    const leaf = a.store.put("leaf");
    const text = a.store.put({ leaf }).export();
    const value = await b.store.get(b.store.parse<{ leaf: ObjectRef<string> }>(text));
    expect(await b.store.get(value.leaf)).toBe("leaf");
    expect(String(value.leaf)).toBe(String(leaf));
  });

  test("an object stays alive while another node has a ref to it", async () => {
    const text = a.store.put(new Uint8Array(100_000).fill(3)).export();
    const there = b.store.parse(text);
    await b.store.get(there);
    // The export, and the pin for the other node once it has reported its ref.
    await until(() => pinsOf(a, text) === 2);
    a.store.unpin(a.store.parse(text));
    evictUnreferenced(a);
    expect(a.store.contains(a.store.parse(text))).toBe(true);
    expect(b.store.contains(there)).toBe(true);
  });

  test("an object that its home node frees is freed on all nodes", async () => {
    const ref = a.store.put([5]);
    const there = b.store.parse(ref.export());
    await b.store.get(there);
    await Bun.sleep(300);
    a.store.free(ref);
    await until(() => !b.store.contains(there));
    await expect(b.store.get(there)).rejects.toThrow(FreedError);
  });

  test("a node that has fetched a large object sends it to other nodes", async () => {
    const [home, early, late] = cluster.nodes.map(({ store }) => store);
    const sent = () => metricOf(b, "sent_bytes_total");
    const before = await sent();
    await until(async () => {
      const value = new Uint8Array(5 << 20).fill(7);
      const ref = home!.put(value);
      await early!.get(early!.parse(String(ref)));
      expect(Buffer.compare(await late!.get(late!.parse<Uint8Array>(String(ref))), value)).toBe(0);
      home!.free(ref);
      return (await sent()) - before >= value.length;
    });
  });

  test("every node finds a published name", async () => {
    const ref = await a.store.putAsync({ v: 1 }, { name: "shared", anywhere: true });
    expect(await b.connection.get("shared", { anywhere: true })).toEqual({ v: 1 });
    expect((await b.connection.locations(ref)).map(({ name }) => name)).toContain("n0");
    for (const name of ["..", "/x", "https://example.com/a/"]) {
      await a.store.putAsync(name, { name, pin: true, anywhere: true });
      expect(await b.connection.get<string>(name, { anywhere: true })).toBe(name);
    }
    expect(await b.connection.get(ref.export(), { anywhere: true })).toEqual({ v: 1 });
    expect(await b.connection.get<unknown>(["/x", ref.export()], { anywhere: true })).toEqual(["/x", { v: 1 }]);
  });

  test("calls that could not report a failure to publish refuse to", async () => {
    const options = { name: "unpublished", anywhere: true } as PutOptions;
    const advice = "To publish a name across a cluster, use putAsync.";
    expect(() => a.store.put(1, options)).toThrow(advice);
    expect(() => a.store.putMany([1], { names: ["unpublished"], anywhere: true } as PutOptions)).toThrow(advice);
    expect(() => a.store.allocate(Int32Array, 1, options)).toThrow(advice);
    await expect(a.store.allocateAsync(Int32Array, 1, options)).rejects.toThrow(advice);
    expect(a.store.contains("unpublished")).toBe(false);
  });

  test("a name that another node has published is refused with one piece of advice", async () => {
    const mine = { name: "mine", anywhere: true };
    await a.store.putAsync(1, { ...mine, pin: "name" });
    const error = (await b.store.putAsync(2, mine).catch(error => error)) as Error;
    expect(error).toBeInstanceOf(NameTakenError);
    expect(error.message).toMatch(/^Node \w+ has published the name \(object "mine"\)\. Pass [^.]+\.$/);
  });

  test("a failed precondition leaves a published name as it is", async () => {
    await a.store.putAsync(1, { name: "guarded", anywhere: true, pin: "name" });
    using ref = a.store.put(2);
    const body = JSON.stringify({ ref, replace: true });
    for (const headers of [{ "if-none-match": "*" }, { "if-match": '"other"' }] as Record<string, string>[]) {
      for (const init of [{ method: "PUT", body }, { method: "DELETE" }])
        expect((await a.server.fetch("/v1/cluster/names/guarded", { ...init, headers })).status).toBe(412);
    }
    expect(await b.connection.get<number>("guarded", { anywhere: true })).toBe(1);
  });

  test("a published name is withdrawn with its object, and a refused put leaves nothing behind", async () => {
    const role = { name: "role", anywhere: true, pin: "name" } as const;
    await a.store.putAsync("a", role);
    for (const _ of [1, 2]) {
      const { message } = (await b.store.putAsync("b", role).catch(error => error)) as Error;
      expect(message).toStartWith("Node ");
      expect(b.store.contains("role")).toBe(false);
    }
    a.store.free("role");
    await a.store.putAsync("again", role);
    expect(await b.connection.get("role", { anywhere: true })).toBe("again");
    a.store.free("role");
    await until(() => b.store.putAsync("b", role).then(Boolean, () => false));
    expect(await a.connection.get("role", { anywhere: true })).toBe("b");
    // Nothing keeps this object alive.
    await a.store.putAsync(1, { name: "cached", anywhere: true, pin: false });
    await until(() => {
      evictUnreferenced(a);
      return !a.store.contains("cached");
    });
    await until(() => b.store.putAsync(2, { name: "cached", anywhere: true }).then(Boolean, () => false));
  });

  test("locations() names the nodes with a small copy, and none for a freed object", async () => {
    const ref = a.store.put("small");
    const names = async (node: TestNode) => (await node.connection.locations(ref)).map(({ name }) => name);
    const there = b.store.parse(String(ref));
    expect(await names(a)).toEqual(["n0"]);
    await b.store.get(there);
    expect([await names(a), await names(b)]).toEqual(Array(2).fill(["n0", "n1"]));
    a.store.free(ref);
    await until(async () => (await names(a)).length + (await names(b)).length === 0);
  });

  test("the commands list the nodes and locate an object", async () => {
    const ref = b.store.put([10]);
    const ask = async (...args: string[]) => {
      const lines = (await output([...args, "--json", "--directory", a.folder.path])).trimEnd().split("\n");
      return lines.map(line => JSON.parse(line).name);
    };
    const names = await ask("nodes");
    expect(names).toContain("n1");
    expect(await ask("top", "--cluster")).toEqual(names);
    expect(await ask("locate", ref.export())).toEqual(["n1"]);
  });

  test("an HTTP client gets an object from any node, and that node does not retain it", async () => {
    const ref = b.store.put({ v: 13 }, { pin: true });
    const path = `/v1/stores/main/objects/${encodeURIComponent(String(ref))}`;
    const get = async () => {
      const response = await a.server.fetch(path);
      return [response.status, await response.json()];
    };
    expect(await get()).toEqual([200, { v: 13 }]);
    expect(await get()).toEqual([200, { v: 13 }]);
    const copy = a.store.objects().find(object => ObjectRef.parse(object.ref).equals(ref));
    expect(copy).toMatchObject({ handles: 0, leases: 0 });
    b.store.free(ref);
    await until(async () => (await get())[0] === 410);
  });

  test("the commands get and wait fetch an object by its ref", async () => {
    const at = ["--store", "main", "--directory", a.folder.path];
    const [first, second] = [String(b.store.put([11], { pin: true })), String(b.store.put([12], { pin: true }))];
    expect(await output(["get", first, ...at])).toBe("[11]\n");
    const found = JSON.parse(await output(["wait", second, "--timeout", "10s", "--json", ...at]));
    expect(found).toEqual({ ready: [expect.stringContaining(second.slice(0, 40))], pending: [] });
  });

  test("a wait for a name stops on timeout or abort", async () => {
    const wait = (options: WaitOptions) => b.connection.get("never", { anywhere: true, ...options });
    expect(await wait({ timeout: 50 }).catch(error => error)).toBeInstanceOf(TimedOutError);
    const reason = new Error("enough");
    const error = (await wait({ signal: signalAfter(50, reason) }).catch(error => error)) as Error;
    expect(error).toBeInstanceOf(AbortedError);
    expect(error.cause).toBe(reason);
  });

  test("prefetch() skips freed objects, and refuses anything but a list of refs", async () => {
    const own = [a.store.put(1, { pin: true }), a.store.put(2, { pin: true })];
    const [freed, wanted] = own.map(ref => b.store.parse(String(ref))) as [ObjectRef, ObjectRef];
    b.store.free(freed);
    b.connection.prefetch([freed, wanted]);
    await until(() => b.store.contains(wanted));
    expect(() => b.connection.prefetch(wanted as never)).toThrow(InvalidArgumentError);
    expect(() => b.connection.prefetch([String(own[1])] as never)).toThrow("store.parse(text)");
  });

  test("only the node that exported a ref can adopt its pin", async () => {
    const text = a.store.put([8]).export({ ttl: 60_000 });
    expect(() => b.store.parse(text, { adopt: true })).toThrow(InvalidArgumentError);
    expect(await b.store.get(b.store.parse(text))).toEqual([8]);
    expect(a.store.peek(a.store.parse(text, { adopt: true }))).toEqual([8]);
  });

  test("a program without a server gets an error immediately for a ref of another node", async () => {
    const text = a.store.put([9]).export();
    using folder = new TestFolder();
    using store = Store.open("alone", { directory: folder.path, capacity: "4MiB" });
    expect(() => store.parse(text)).toThrow(NodeUnavailableError);
    await expect(store.get(ObjectRef.parse(text))).rejects.toThrow(NodeUnavailableError);
  });
});

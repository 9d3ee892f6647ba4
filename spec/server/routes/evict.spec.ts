import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import type { SharedMap } from "../../../src/collections/index.ts";
import { Store } from "../../../src/index.ts";
import { temporaryFolder } from "../../support/program.ts";
import { TestServer } from "../client.ts";

const evict = async (server: TestServer, path: string) => {
  const response = await server.fetch(`/v1/stores/main/objects/${path}`, { method: "POST" });
  return response.status === 204 ? 204 : [response.status, ((await response.json()) as { error: Error }).error.message];
};

test("an evicted object moves to disk, or is deleted if nothing references it", async () => {
  using folder = temporaryFolder("evict");
  await using server = await TestServer.start({ spill: [join(folder.path, "spill")] });
  using store = Store.open("main", { directory: server.directory });
  {
    // The refs of a closed store keep no objects alive.
    using writer = Store.open("main", { directory: server.directory });
    writer.put(new Uint8Array(100_000).fill(1), { name: "a/cache", pin: false });
    writer.put(new Uint8Array(100_000).fill(2), { name: "a/pinned", pin: true });
  }
  const stateOf = (name: string) => [...store.objects()].find(info => info.name === name)?.state;

  expect(await evict(server, "a%2Fcache/evict")).toBe(204);
  expect(stateOf("a/cache")).toBeUndefined();
  expect(await evict(server, "evict?name=a/pinned")).toBe(204);
  expect(stateOf("a/pinned")).toBe("spilled");
  using lease = store.lease("a/pinned");
  expect((lease.value as Uint8Array)[99_999]).toBe(2);
  expect(await evict(server, "a%2Fpinned/evict")).toEqual([400, expect.stringContaining("must stay in memory")]);
  expect(await evict(server, "evict?name=nothing")).toEqual([404, expect.any(String)]);
  expect(await evict(server, "evict")).toEqual([400, expect.stringContaining("name the object")]);
});

test("a store without a spill directory refuses to evict a pinned object", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  store.put(new Uint8Array(100_000), { name: "pinned", pin: true });
  expect(await evict(server, "pinned/evict")).toEqual([400, expect.stringContaining("no spill directory")]);
  expect(store.contains("pinned")).toBe(true);
});

test("an eviction is refused if it would not do what the request expects", async () => {
  using folder = temporaryFolder("evict");
  await using server = await TestServer.start({ spill: [join(folder.path, "spill")] });
  using store = Store.open("main", { directory: server.directory });
  const stateOf = () => store.objects().find(info => info.name === "a")?.state;
  const ref = store.put(new Uint8Array(100_000), { name: "a", pin: false });
  expect(await evict(server, "a/evict?expect=remove")).toEqual([412, expect.stringContaining("something holds")]);
  ref[Symbol.dispose]();
  for (const target of ["a", encodeURIComponent(String(ref))])
    expect(await evict(server, `${target}/evict?expect=spill`)).toEqual([
      412,
      expect.stringContaining("nothing holds"),
    ]);
  expect(await evict(server, "a/evict?expect=")).toEqual([400, expect.stringContaining("spill or remove")]);
  expect(stateOf()).toBe("sealed");
  expect(await evict(server, `evict?expect=remove&name=${ref}`)).toBe(204);
  expect(stateOf()).toBeUndefined();
  store.put(new Uint8Array(100_000), { name: "a", pin: true });
  expect(await evict(server, "a/evict?expect=spill")).toBe(204);
  expect(stateOf()).toBe("spilled");
});

describe("an updated map", () => {
  type Catalog = SharedMap<number, string>;
  const BYTES = 2 ** 20;

  /** In another process, because views in this one would hold the earlier versions until they are collected. */
  async function putVersions({ directory }: TestServer, names: Record<string, boolean>): Promise<void> {
    const code = `
      import { SharedMap } from ${JSON.stringify(join(root, "src/collections/index.ts"))};
      import { Store } from ${JSON.stringify(join(root, "src/index.ts"))};
      const store = Store.open("main", ${JSON.stringify({ directory })});
      store.put(SharedMap.from(Array.from({ length: ${BYTES / 64} }, (_, i) => [i, String(i).padEnd(64)])), { name: "base" });
      store.update("base", old => old.with([[1, "changed"]]));
      for (const [name, pin] of ${JSON.stringify(Object.entries(names))})
        store.put(store.getSync("base").with([[0, name]]), { name, pin });
      store.free("base");`;
    expect(await Bun.spawn([process.execPath, "-e", code]).exited).toBe(0);
  }

  const listOf = async (server: TestServer, query: string) =>
    ((await (await server.fetch(`/v1/stores/main/objects?${query}`)).json()) as { objects: object[] }).objects;

  for (const name of ["map", "m".repeat(250)])
    test(`with a name of ${name.length} letters is spilled with its parts, and listed as one object`, async () => {
      using folder = temporaryFolder("evict");
      await using server = await TestServer.start({ spill: [join(folder.path, "spill")] });
      using store = Store.open("main", { directory: server.directory });
      await putVersions(server, { [name]: true });
      const listed = await listOf(server, "internal=false");
      const { partBytes } = listed[0] as { partBytes: number };
      expect(partBytes).toBeGreaterThan(BYTES);
      expect(listed).toMatchObject([{ name }]);
      expect(await evict(server, `${name}/evict?expect=spill`)).toBe(204);
      expect(store.stats().used).toBeLessThan(BYTES / 10);
      expect(await listOf(server, "internal=false")).toMatchObject([{ name, partBytes, handles: 0 }]);
      expect(await listOf(server, "sort=name")).toMatchObject([
        { partOf: name, state: "spilled", handles: 0 },
        { name },
      ]);
      expect(((await store.get(name)) as Catalog).get(7)).toStartWith("7");
    });

  test("is removed with the parts that no other version has", async () => {
    await using server = await TestServer.start();
    using store = Store.open("main", { directory: server.directory });
    await putVersions(server, { first: false, second: false });
    expect(await evict(server, "first/evict?expect=remove")).toBe(204);
    expect(store.stats().objects).toBe(2);
    expect(await evict(server, "second/evict")).toBe(204);
    expect(store.stats().objects).toBe(0);
  });
});

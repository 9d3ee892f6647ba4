import { expect, test } from "bun:test";
import { join } from "node:path";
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

/** Advice names only what its reader has, and a valid file is not called damaged. */
import { expect, test } from "bun:test";
import { Cache } from "../../src/cache/index.ts";
import { plasmidDriver } from "../../src/unstorage/index.ts";
import { fileOf } from "../arrow/support.ts";
import { run } from "../cli/plasmid.ts";
import { TestServer } from "../server/client.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";

cleanUpAfterEach();

test("the errors of a cache name no method or option that only a Store has", async () => {
  const options = { directory, capacity: "1MiB", maxObjects: 16 };
  using cache = Cache.open(freshName(), options);
  const driver = plasmidDriver({ name: cache.name, directory });
  using _driver = { [Symbol.dispose]: driver.dispose };
  const large = new Uint8Array(2 ** 21);
  for (const call of [
    () => cache.update("key", () => large),
    () => driver.setItemRaw("key", large),
    () => Cache.open(cache.name, { directory, capacity: "2MiB" }),
  ])
    expect(call).toThrow(/^(?!.*(resize\(\)|pin: false)).*`plasmid resize`/);
  expect(() => cache.set("key", freshStore().put(1))).toThrow("cache its value");
  expect((await run(["resize", `cache/${cache.name}`, "8MiB"])).code).toBe(0);
  expect(cache.set("key", large)).toBe(true);
});

test("a cache has the maxClients that its error asks for", async () => {
  for (const [maxClients, err] of [
    [1, expect.stringContaining("the application must create the store with a larger maxClients")],
    [128, ""],
  ] as const) {
    using cache = Cache.open(freshName(), { directory, capacity: "4MiB", maxClients });
    cache.set("key", 1);
    expect((await run(["ls", "--cache", cache.name])).err).toEqual(err);
  }
});

test("the command line does not advise the option code, which it lacks", async () => {
  const store = freshStore({ code: true });
  store.put({ double: (x: number) => 2 * x }, { name: "code" });
  expect((await run(["get", "code", "--store", store.name])).err).toContain("command line: read it with the library");
});

test("an unsupported type is named with its column, however the file arrives", async () => {
  const body = fileOf("polars-int128.arrow");
  const expected = 'cannot be stored: The type Int128 of column "id" is not supported. Cast it';
  const { name } = freshStore();
  for (const options of [["--arrow"], ["--key", "id"]])
    expect((await run(["put", "x", ...options, "--store", name], body)).err).toContain(expected);
  await using server = await TestServer.start();
  for (const query of ["", "?key-field=id"]) {
    const init = { method: "PUT", body, headers: { "content-type": "application/vnd.apache.arrow.file" } };
    const response = await server.fetch(`/v1/stores/main/objects/x${query}`, init);
    expect(await response.json()).toMatchObject({ error: { message: expect.stringContaining(expected) } });
  }
});

import { expect, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { EntryNames, failedName, parseEntryName } from "../../../src/cache/names.ts";
import { Store } from "../../../src/index.ts";
import { startProcess } from "../../store/process.ts";
import fc from "../../support/fast-check.ts";
import { TestServer } from "../client.ts";

const ENTRIES = "/v1/stores/cache%2Fpages/entries";

// biome-ignore lint/suspicious/noExplicitAny: the test knows the type
const get = async (server: TestServer, path: string): Promise<any> => await (await server.fetch(path)).json();

test("all caches of the directory are listed, but only a served one shows its keys", async () => {
  await using server = await TestServer.start({ stores: ["main", "cache/pages"] });
  const { directory } = server;
  expect(await get(server, "/v1/caches")).toEqual({ caches: [], omitted: 0 });
  using pages = Cache.open("pages", { directory });
  using sessions = Cache.open("sessions", { directory, capacity: "4MiB" });
  for (const key of ["a", "a", "a", "b"]) await pages.getOrSet(key, () => 1);
  await pages.getOrSet("c", () => Promise.reject(new Error("no")), { errorTtl: "1h" }).catch(() => {});
  sessions.set("secret", 1);
  const total = { hits: 2, misses: 3, runs: 3, errors: 1 };
  const listed = await get(server, "/v1/caches");
  expect(listed.caches).toMatchObject([
    {
      name: "pages",
      store: "cache/pages",
      isServed: true,
      entries: 2,
      total,
      processes: [{ pid: process.pid, ...total }],
    },
    { name: "sessions", isServed: false, entries: 1, evicted: 0, bytes: expect.any(Number), capacity: 2 ** 22 },
  ]);
  expect(JSON.stringify(listed)).not.toContain("secret");
  for (const store of ["cache%2Fsessions", "main"])
    expect((await server.fetch(`/v1/stores/${store}/entries`)).status).toBe(404);
  expect((await get(server, "/v1/stores/cache%2Fpages/history")).current.cache).toMatchObject(total);
});

test("listing a last-close cache does not keep it alive", async () => {
  await using server = await TestServer.start();
  const { directory } = server;
  {
    using cache = Cache.open("brief", { directory, capacity: "4MiB", lifetime: "last-close" });
    cache.set("key", 1);
    expect((await get(server, "/v1/caches")).caches).toMatchObject([{ name: "brief" }]);
  }
  expect((await get(server, "/v1/caches")).caches).toEqual([]);
});

test("sampling a served cache leaves nothing for the garbage collector to release", async () => {
  await using server = await TestServer.start({ stores: ["cache/pages"] });
  using _ = Cache.open("pages", { directory: server.directory });
  using store = Store.open("cache/pages", { directory: server.directory });
  const { tokens } = store.stats();
  for (let i = 0; i < 30; i++) await get(server, "/v1/stores/cache%2Fpages/history");
  // A leak would add one per sample. The server's other threads also hold a few, from time to time.
  expect(store.stats().tokens).toBeLessThan(tokens + 5);
});

test("a cache whose lock is stuck is listed with an error, next to the others", async () => {
  await using server = await TestServer.start();
  const child = startProcess(async ({ Segment, say }, directory) => {
    const settings = { capacity: 2 ** 22, maxObjects: 0, maxClients: 0, lockTimeoutMs: 0, flags: 0 };
    const segment = Segment.open(directory, "cache/stuck", settings);
    say("holding");
    segment.core.plasmid_test_hold_lock(segment.at, 60_000);
  }, server.directory);
  try {
    using _ = Cache.open("well", { directory: server.directory, capacity: "4MiB" });
    expect(await child.line()).toBe("holding");
    let caches = [];
    // The child reports just before it takes the lock.
    while (caches.length < 2 || caches[0].error === undefined) ({ caches } = await get(server, "/v1/caches"));
    expect(caches).toMatchObject([
      { name: "stuck", error: expect.stringContaining("has held the lock") },
      { name: "well", entries: 0 },
    ]);
  } finally {
    child.signal("SIGKILL");
  }
});

test("entries come in pages, and can be searched by key and namespace", async () => {
  await using server = await TestServer.start({ stores: ["cache/pages"] });
  using cache = Cache.open("pages", { directory: server.directory });
  cache.set("small", 1);
  cache.set("k".repeat(1000), "x".repeat(100));
  cache.namespace("de").namespace("=1:").set("large", "x".repeat(5000));
  await cache.getOrSet("broken", () => Promise.reject(0), { errorTtl: "1h" }).catch(() => {});
  const first = await get(server, `${ENTRIES}?sort=bytes&limit=2`);
  expect(first.entries).toMatchObject([
    { key: "large", namespaces: ["de", "=1:"], isError: false, ref: expect.stringMatching(/^plasmid:/) },
    { key: null, namespaces: [] },
  ]);
  const second = await get(server, `${ENTRIES}?sort=bytes&limit=2&cursor=${first.cursor}`);
  expect(second.cursor).toBeNull();
  expect(second.entries.map(({ key }: { key: string }) => key).sort()).toEqual(["broken", "small"]);
  expect((await get(server, `${ENTRIES}?search=rok`)).entries).toMatchObject([{ key: "broken", isError: true }]);
  expect((await get(server, `${ENTRIES}?search=de`)).entries).toMatchObject([{ key: "large" }]);
  expect((await server.fetch(`${ENTRIES}?limit=10001`)).status).toBe(400);
});

test("a served cache starts no task workers", async () => {
  await using server = await TestServer.start({ stores: ["cache/pages"], workers: "2" });
  expect((await get(server, "/v1/stores/cache%2Fpages/tasks")).workers).toEqual([]);
});

test("the name of an entry parses back to its key and namespaces", async () => {
  const text = fc.string({ unit: fc.constantFrom(..."=:#!12aé😀"), maxLength: 6 });
  await fc.assert(
    fc.property(fc.array(text, { maxLength: 3 }), text, (namespaces, key) => {
      const name = namespaces.reduce((names, each) => names.within(each), new EntryNames()).of(key);
      expect(parseEntryName(name)).toEqual({ namespaces, key, isError: false });
      expect(parseEntryName(failedName(name))).toEqual({ namespaces, key, isError: true });
    }),
  );
  for (const name of ["", "plain", "9:short=key", "!"]) expect(parseEntryName(name)).toBeUndefined();
});

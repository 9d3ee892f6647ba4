import { expect, test } from "bun:test";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Store } from "../../../src/index.ts";
import { OpenFlag } from "../../../src/native/code.ts";
import { Segment } from "../../../src/native/segment.ts";
import type { Command, Report } from "../../../src/server/housekeeping/housekeeping-messages.ts";
import { Log } from "../../../src/server/process/log.ts";
import { damageCount, damagePayload } from "../../store/damage.ts";
import { TestServer } from "../client.ts";
import { TestFolder } from "../serve.ts";

/** Waits until a condition holds. @throws after 10 seconds */
async function until(what: string, done: () => boolean): Promise<void> {
  for (let i = 0; i < 500; i++) {
    if (done()) return;
    await Bun.sleep(20);
  }
  throw new Error(`${what}: not within 10 s`);
}

test("the server spills pinned objects before a put needs their space", async () => {
  const spill = mkdtempSync(join(tmpdir(), "plasmid-server-spill-"));
  {
    await using server = await TestServer.start({ capacity: "16MiB", spill: [spill] });
    using store = Store.open("main", { directory: server.directory });
    for (let i = 0; i < 15; i++) store.put(new Uint8Array(1_000_000).fill(i), { name: `n${i}`, pin: true });
    Bun.gc(true);
    await until("no more than 75% of the store is used", () => store.stats().used < 0.75 * store.stats().capacity);
    expect(store.stats().spilled).toBeGreaterThan(0);
    for (let i = 0; i < 15; i++) expect(((await store.get(`n${i}`)) as Uint8Array)[999_999]).toBe(i);
  }
  rmSync(spill, { recursive: true, force: true });
}, 60_000);

test.each([
  [200_000, 0],
  [2000, 0],
  [200_000, 1_000_000],
])(
  "the server spills objects of %d bytes from 80%% down to 70%%, and ignores %d evictable bytes",
  async (size, cache) => {
    using folder = new TestFolder();
    using spill = new TestFolder();
    using store = Store.open("main", { directory: folder.path, capacity: "16MiB", spill: [spill.path] });
    const share = () => (store.stats().used - cache) / store.stats().capacity;
    if (cache > 0) store.internals.refs.release([store.put(new Uint8Array(cache), { name: "cache", pin: false })]);
    while (share() < 0.82) store.put(new Uint8Array(size), { pin: true });
    await using _ = await TestServer.start({ directory: folder.path });
    await until("at most 70% is kept in memory", () => share() < 0.701);
    expect(share()).toBeGreaterThan(0.6);
    expect(store.contains("cache")).toBe(cache > 0);
  },
  60_000,
);

test("the server frees the space of a dead process while no program uses the store", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const program = `import { Store } from ${JSON.stringify(join(root, "src", "index.ts"))};
    const store = Store.open("main", { directory: ${JSON.stringify(server.directory)} });
    const draft = store.allocate(Uint8Array, 1_000_000);
    console.log("holds");
    // Without these references, an idle collection would close the store, and leave nothing to reap.
    setInterval(() => [store, draft], 1000);`;
  const child = Bun.spawn([process.execPath, "-e", program], { stdout: "pipe" });
  await child.stdout.getReader().read();
  const { reapedTotal, used } = store.stats();
  child.kill("SIGKILL");
  await until("the process is reaped", () => store.stats().reapedTotal > reapedTotal);
  expect(store.stats().used).toBeLessThan(used);
}, 60_000);

test("a server reaps a dead process while none of its threads runs JavaScript", async () => {
  using folder = new TestFolder();
  using store = Store.open("main", { directory: folder.path, capacity: "1MiB" });
  store.internals.maintenance.becomeServer();
  const program = `import { Store } from ${JSON.stringify(join(root, "src", "index.ts"))};
    Store.open("main", { directory: ${JSON.stringify(folder.path)} });
    process.kill(process.pid, "SIGKILL");`;
  Bun.spawnSync([process.execPath, "-e", program]);
  for (let i = 0; i < 500 && store.stats().reapedTotal === 0; i++) Bun.sleepSync(20);
  expect(store.stats().reapedTotal).toBe(1);
}, 60_000);

test.each([
  ["without a spill directory", false],
  ["with a spill directory", true],
])(
  "the server of a nearly full store with some evictable objects asks clients to collect garbage, %s",
  async (_, spills) => {
    using folder = new TestFolder();
    using spill = new TestFolder();
    const options = { directory: folder.path, capacity: "16MiB", ...(spills && { spill: [spill.path] }) };
    using store = Store.open("main", options);
    store.internals.refs.release([store.put(new Uint8Array(1000), { name: "cache", pin: false })]);
    for (let i = 0; i < 14; i++) store.put(new Uint8Array(1_000_000), { pin: true });
    // A Store would take the request itself.
    const settings = { capacity: 0, maxObjects: 0, maxClients: 0, lockTimeoutMs: 1000, flags: OpenFlag.EXISTING };
    const segment = Segment.open(folder.path, "main", settings);
    const isAsked = () => segment.core.plasmid_collection_asked(segment.at) === 1;
    expect(isAsked()).toBe(false);
    await using _server = await TestServer.start({ directory: folder.path });
    await until("a collection is requested", isAsked);
    segment.close();
  },
  60_000,
);

test("the server checks its stores periodically, reports a fault, and repairs it", async () => {
  const log = new Log("text");
  const faults: unknown[] = [];
  log.write = (event, details) => event === "check failed" && faults.push(details);
  await using server = await TestServer.start({ "check-every": "0.2" }, log);
  using store = Store.open("main", { directory: server.directory });
  // Only the count of names may be 47. The unnamed object changes the counts of objects and granules. With 64 names or
  // more, the bucket count would match too, and a smaller bucket count is valid if the dropped buckets are empty.
  store.put(new Uint8Array(100_000), { pin: true });
  for (let i = 0; i < 47; i++) store.put(i, { name: `${i}`, pin: true });
  damageCount(server.directory, store, 47);
  await until("the log has the fault", () => faults.length > 0);
  expect(faults).toEqual([{ store: "main", reason: expect.stringContaining("does not hold the expected 39 names") }]);
  store.internals.maintenance.verify();
}, 60_000);

test("the server enables checksums in its stores and reports objects whose bytes have changed", async () => {
  const log = new Log("text");
  const faults: unknown[] = [];
  log.write = (event, details) => event === "check failed" && faults.push(details);
  await using server = await TestServer.start({ checksum: true, "check-every": "0.2" }, log);
  using store = Store.open("main", { directory: server.directory });
  store.put("these bytes change", { name: "changed", pin: true });
  damagePayload(server.directory, store, "these bytes change");
  await until("the log has the object", () => faults.length > 0);
  expect(faults).toEqual([{ store: "main", reason: expect.stringContaining('"changed"') }]);
  expect(store.contains("changed")).toBe(false);
}, 60_000);

test("a destroyed store is reported, and the server still serves the others", async () => {
  const log = new Log("text");
  const destroyed: unknown[] = [];
  log.write = (event, details) => event === "store destroyed" && destroyed.push(details?.store);
  await using server = await TestServer.start({ stores: ["main", "other"] }, log);
  expect((await server.fetch("/readyz")).status).toBe(200);
  Store.destroy("other", { directory: server.directory });
  const { stores } = (await (await server.fetch("/v1/stores")).json()) as { stores: { name: string }[] };
  expect(stores.map(({ name }) => name)).toEqual(["main"]);
  expect(await (await server.fetch("/metrics")).text()).toContain('plasmid_used_bytes{store="main"}');
  await until("the log has it", () => destroyed.length > 0);
  expect(destroyed).toEqual(["other"]);
  const ready = await server.fetch("/readyz");
  expect([ready.status, await ready.text()]).toEqual([503, expect.stringContaining("restart the server")]);
}, 60_000);

test("a store that cannot be opened yet delays only its own housekeeping", async () => {
  using folder = new TestFolder();
  const directory = folder.path;
  using store = Store.open("good", { directory, capacity: "1MiB" });
  store.put(1, { name: "kept", pin: true });
  writeFileSync(join(directory, "bad.plasmid"), "", { mode: 0o600 });
  const worker = new Worker(new URL("../../../src/server/housekeeping/housekeeping-worker.ts", import.meta.url));
  const reports: Report[] = [];
  worker.onmessage = ({ data }) => reports.push(data);
  const settings = { directory, spillFrom: 0.8, spillTo: 0.7, checkEvery: 0 };
  worker.postMessage({ configs: ["bad", "good"].map(name => ({ store: name, ...settings })) } satisfies Command);
  worker.postMessage({ id: 7, store: "good", evict: "missing" } satisfies Command);
  await until("both are reported", () => reports.length === 2);
  expect(reports).toEqual([
    { delayed: { store: "bad", reason: expect.stringContaining("too short for a store") } },
    { id: 7, error: expect.objectContaining({ status: 404 }) },
  ]);
  worker.terminate();
});

test("the housekeeping removes the store and the spilled objects of a killed program", async () => {
  using folder = new TestFolder();
  using spill = new TestFolder();
  const directory = folder.path;
  using _ = Store.open("kept", { directory, capacity: "1MiB" });
  const options = { directory, capacity: "2MiB", lifetime: "last-close", spill: [spill.path] };
  const program = `import { Store } from ${JSON.stringify(join(root, "src", "index.ts"))};
    const store = Store.open("left", ${JSON.stringify(options)});
    for (let i = 0; i < 5; i++) store.put(new Uint8Array(900_000), { pin: true });
    process.kill(process.pid, "SIGKILL");`;
  await Bun.spawn([process.execPath, "-e", program]).exited;
  const files = () => readdirSync(spill.path).length;
  expect([Store.list({ directory }), files()]).toEqual([["kept", "left"], 1]);
  const worker = new Worker(new URL("../../../src/server/housekeeping/housekeeping-worker.ts", import.meta.url));
  worker.postMessage({ sweep: { directory, spill: [], everyMs: 20 } } satisfies Command);
  await until("the files are gone", () => files() === 0 && Store.list({ directory }).length === 1);
  expect(Store.list({ directory })).toEqual(["kept"]);
  worker.terminate();
}, 60_000);

test("the event stream of a destroyed store ends, and the next request for it gets the reason", async () => {
  await using server = await TestServer.start();
  const events = await server.fetch("/v1/stores/main/events");
  Store.destroy("main", { directory: server.directory });
  expect(await events.text()).toBe(": events\n\n");
  const next = await server.fetch("/v1/stores/main/events");
  expect([next.status, await next.text()]).toEqual([503, expect.stringContaining("ERR_PLASMID_DESTROYED")]);
});

test("a listing and an eviction report that a store is destroyed, even if a new store has its name", async () => {
  await using server = await TestServer.start();
  const { directory } = server;
  const objects = "/v1/stores/main/objects";
  expect((await server.fetch(objects)).status).toBe(200);
  Store.destroy("main", { directory });
  const answers = [await server.fetch(objects)];
  using other = Store.open("main", { directory, capacity: "1MiB" });
  other.put(1, { name: "n" });
  answers.push(await server.fetch(objects), await server.fetch(`${objects}/n/evict`, { method: "POST" }));
  for (const answer of answers)
    expect([answer.status, await answer.text()]).toEqual([503, expect.stringContaining("ERR_PLASMID_DESTROYED")]);
});

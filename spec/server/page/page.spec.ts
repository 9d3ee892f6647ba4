import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser, BrowserContextOptions } from "playwright-core";
import { root } from "../../../scripts/paths.ts";
import { packEntry } from "../../../src/cache/entry.ts";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { encode } from "../../../src/codec/index.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import { Store } from "../../../src/index.ts";
import { previewOf } from "../../../src/server/preview/preview.ts";
import type { HeapMap } from "../../../src/store/admin/heap-map.ts";
import { Counter as SharedCounter } from "../../../src/sync/index.ts";
import { type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { failEmails } from "../../channel/failed-emails.ts";
import { SECRET, TestNode } from "../../cluster/cluster.ts";
import { warnings } from "../../snapshot/support.ts";
import { removeFoldersAfterEach, useTemporaryFolder } from "../../store/spill-folder.ts";
import { type DirectoryServer, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { resize } from "../../tasks/burst-tasks.ts";
import { Counter, fail, gated } from "../../tasks/defined.ts";
import { TestServer } from "../client.ts";
import { CHAIN, chatty, Model, prepare, Uploader, upload } from "../monitored-tasks.ts";
import { EXECUTABLE, launch, openPage, READ, SHOTS, seriousFaults, shoot, WRITE } from "./browser.ts";

test("the page loads only files of its server, and its policy allows no others", async () => {
  await using server = await TestServer.start();
  const response = await server.fetch("/");
  const html = await response.text();
  expect(response.headers.get("content-type")).toBe("text/html; charset=utf-8");
  const inline = /<script type="importmap">(.*)<\/script>/.exec(html)![1]!;
  const hash = createHash("sha256").update(inline).digest("base64");
  const policy = response.headers.get("content-security-policy")!.split("; ");
  expect(policy).toContain("default-src 'none'");
  expect(policy).toContain(`script-src 'self' 'sha256-${hash}'`);
  expect(policy.join()).not.toMatch(/unsafe|\*|http/);

  // Each file that the page or one of its files names must be a file of the server.
  const imports = (JSON.parse(inline) as { imports: Record<string, string> }).imports;
  const open = [...html.matchAll(/(?:src|href)="(?!data:|#)([^"]+)"/g)].map(match => match[1]!);
  const seen = new Set<string>();
  for (const path of open) {
    if (seen.has(path)) continue;
    seen.add(path);
    expect(path).toMatch(/^page\/[\w.-]+$/);
    const file = await server.fetch(`/${path}`);
    expect([path, file.status]).toEqual([path, 200]);
    const text = await file.text();
    expect(text).not.toMatch(/@import|url\(|innerHTML/);
    for (const [, from] of text.matchAll(/\bfrom\s*"([^"]+)"/g)) {
      open.push((imports[from!] ?? from!).replace(/^\.\/(page\/)?/, "page/"));
    }
  }
  expect(seen.size).toBeGreaterThan(10);
  expect((await server.fetch("/page/constructor")).status).toBe(404);
});

describe("the overview", () => {
  removeFoldersAfterEach();
  useTemporaryFolder();

  test("gets the objects that have overflowed, although the store does not spill", async () => {
    using _ = warnings();
    await using server = await TestServer.start({ capacity: "2MiB" });
    await using pool = await Pool.open("main", { directory: server.directory, workers: 0 });
    using result = resize.with({ pool }).submit(Uint8Array.of(1), 3 * 2 ** 20);
    await pool.store.wait([result]);
    const stats = (await (await server.fetch("/v1/stores/main/stats")).json()) as Record<string, number>;
    expect(stats).toMatchObject({ spillDirectories: 0, spilled: 1 });
    expect(stats.spilledBytes).toBeGreaterThanOrEqual(3 * 2 ** 20);
  });
});

describe("a preview", () => {
  const preview = async (server: TestServer, name: string) => {
    const response = await server.fetch(`/v1/stores/main/preview?name=${encodeURIComponent(name)}`);
    // biome-ignore lint/suspicious/noExplicitAny: the test knows the type
    return { status: response.status, ...((await response.json()) as any) };
  };

  test("contains the beginning of a value, and does not keep the object alive", async () => {
    await using server = await TestServer.start();
    using store = Store.open("main", { directory: server.directory });
    const inner = store.put("inner");
    const list = Array.from({ length: 5000 }, (_, i) => ({ i, deep: [[i]] }));
    // The test uses this ref until its end, because a collection of the ref would change the holders.
    const ref = store.put(
      { text: "x".repeat(1000), list, inner, map: new Map([[1n, "one"]]) },
      { name: "value", pin: false },
    );
    const { object, holders, contains, value } = await preview(server, "value");
    expect(object).toMatchObject({ name: "value", state: "sealed", leases: 0 });
    expect(contains).toEqual([{ ref: inner.toString() }]);
    expect((await preview(server, inner.toString())).containedIn).toEqual([{ ref: object.ref, name: "value" }]);
    const parts = Object.fromEntries(value.root.parts.map((part: { key: string }) => [part.key, part]));
    expect(parts.text.text).toBe(`${"x".repeat(200)}…`);
    expect(parts.list).toMatchObject({ type: "array, 5000", more: 4900 });
    expect(parts.inner.ref).toBe(inner.toString());
    expect(parts.map.parts).toEqual([{ key: "1", type: "text", text: "one" }]);
    expect(JSON.stringify(value).length).toBeLessThan(200_000);
    expect((await preview(server, object.ref)).holders).toEqual(holders);
    expect(store.holders("value")).toEqual(holders);
    expect(store.holders(ref)).toEqual([{ pid: process.pid, kind: "handle", count: 1 }]);
  });

  test("of an array of any size contains its first elements and a histogram", async () => {
    await using server = await TestServer.start();
    using store = Store.open("main", { directory: server.directory });
    store.put(
      Float64Array.from({ length: 1_000_000 }, (_, i) => i),
      { name: "array" },
    );
    const { value } = await preview(server, "array");
    expect(value).toMatchObject({ kind: "array", type: "Float64Array", shape: [1_000_000] });
    expect(value.first.slice(0, 3)).toEqual(["0", "1", "2"]);
    expect(value.histogram.low).toBe(0);
    expect(Math.max(...value.histogram.counts) - Math.min(...value.histogram.counts)).toBeLessThanOrEqual(2);
  });

  test("of interleaved channels samples each of them, whatever their number", async () => {
    await using server = await TestServer.start();
    using store = Store.open("main", { directory: server.directory });
    for (const [channels, length] of [
      [2, 2 ** 17],
      [2, 2 ** 20],
      [3, 3 * 2 ** 18],
      [16, 2 ** 20],
      [4, 1000],
    ] as const) {
      const array = Float32Array.from({ length }, (_, i) => (i % channels === channels - 1 ? 1500 : 0) + (i % 7) / 7);
      store.put(array, { name: "array", replace: true });
      const { high, counts, sample, isSample } = (await preview(server, "array")).value.histogram;
      expect([high > 1500, sample, isSample]).toEqual([true, Math.min(length, 65_536), length > 65_536]);
      expect(counts.at(-1) / sample).toBeCloseTo(1 / channels, 2);
    }
  });

  test("of a cache's entry is that of its value", async () => {
    await using server = await TestServer.start({ stores: ["main", "cache/pages"] });
    using store = Store.open("main", { directory: server.directory });
    using cache = Cache.open("pages", { directory: server.directory });
    const ofEntry = async (query: string) =>
      await (await server.fetch(`/v1/stores/cache%2Fpages/preview?name=%3D${query}`)).json();
    cache.set("array", Float32Array.of(1, 2), { tags: ["a"] });
    cache.set("map", SharedMap.from({ a: 1 }));
    expect(await ofEntry("array")).toMatchObject({ object: { entry: { key: "array" } }, value: { first: ["1", "2"] } });
    expect(await ofEntry("map&entry=a")).toMatchObject({ value: { root: { text: "1" } } });
    store.put(["like an entry", 1, 2, 3, 4], { name: "=array" });
    expect((await preview(server, "=array")).value.root.type).toBe("array, 5");
  });

  test("of one entry looks in all versions of a collection", async () => {
    await using server = await TestServer.start();
    using store = Store.open("main", { directory: server.directory });
    store.put(SharedMap.from(Array.from({ length: 5000 }, (_, i) => [i, { i }] as const)), {
      name: "map",
      pin: "name",
    });
    store.update<SharedMap<number, object>>("map", old => old!.with([[17, { i: "new" }]]));
    const entry = async (key: string) =>
      await (await server.fetch(`/v1/stores/main/preview?name=map&entry=${key}`)).json();
    expect((await preview(server, "map")).value.hasKeys).toBe(true);
    expect(await entry("17")).toMatchObject({ value: { root: { parts: [{ text: "new" }] } } });
    expect(await entry("4999&entry=i")).toMatchObject({ value: { root: { text: "4999" } } });
    expect(await entry("5000")).toMatchObject({ error: { code: "ERR_PLASMID_NO_KEY" } });
  });

  test("does not run code of the value", async () => {
    await using server = await TestServer.start();
    using store = Store.open("main", { directory: server.directory, code: true });
    Object.assign(globalThis, { ran: 0 });
    store.put({ work: new Function("globalThis.ran++") }, { name: "code" });
    const { value } = await preview(server, "code");
    expect(value.kind).toBe("message");
    expect(value.lines.join("\n")).toContain(".work");
    expect((globalThis as { ran?: number }).ran).toBe(0);
  });

  test("restores nothing unless asked, and then has the new state", async () => {
    using folder = temporaryFolder("preview");
    await using server = await TestServer.start({ spill: [join(folder.path, "spill")] });
    using store = Store.open("main", { directory: server.directory });
    using notes = Channel.open(store, "notes");
    store.put("x".repeat(500_000), { name: "text" });
    await notes.send("y".repeat(500_000));
    const states = () =>
      store
        .objects()
        .filter(({ bytes, structure }) => bytes > 500_000 && !structure)
        .toArray();
    const get = async (path: string) => await (await server.fetch(`/v1/stores/main/${path}`)).json();
    for (const { ref } of states())
      await server.fetch(`/v1/stores/main/objects/evict?name=${encodeURIComponent(ref)}`, { method: "POST" });
    expect(await get("preview?name=text")).toMatchObject({ object: { state: "spilled" }, value: { kind: "on-disk" } });
    expect(await get("channels/notes")).toMatchObject({ messages: [{ value: { kind: "on-disk" } }] });
    expect(states()).toMatchObject([{ state: "spilled" }, { state: "spilled" }]);
    store.put("z".repeat(50_000), { name: "small" });
    await server.fetch("/v1/stores/main/objects/small/evict", { method: "POST" });
    expect(await get("preview?name=small")).toMatchObject({ object: { state: "spilled" }, value: { kind: "tree" } });
    expect(store.stats().spilled).toBe(3);
    expect(await get("preview?name=text&restore")).toMatchObject({
      object: { state: "sealed" },
      value: { kind: "tree" },
    });
    expect(await get("channels/notes?restore")).toMatchObject({ messages: [{ value: { kind: "tree" } }] });
  });

  test("of a large value has a command that prints it, and the beginning of a string", async () => {
    await using server = await TestServer.start();
    using store = Store.open("main", { directory: server.directory });
    using notes = Channel.open(store, "notes");
    const list = Array.from({ length: 2000 }, (_, i) => `${i}`.padEnd(600));
    store.put(list, { name: "Ann's list" });
    store.put(`start${"x".repeat(2 ** 21)}`, { name: "text" });
    for (const message of ["small", list]) await notes.send(message);
    expect((await preview(server, "text")).value.text).toStartWith("startxxx");
    const { messages } = (await (await server.fetch("/v1/stores/main/channels/notes")).json()) as {
      messages: { value: { command: string } }[];
    };
    const run = async (command: string) => {
      const script = `plasmid() { "$0" "${join(root, "src/cli/plasmid.js")}" "$@"; }; ${command}`;
      return await new Response(Bun.spawn(["sh", "-c", script, process.execPath]).stdout).json();
    };
    expect(await run((await preview(server, "Ann's list")).value.command)).toEqual(list);
    expect(await run(messages[1]!.value.command)).toMatchObject({ value: list });
  }, 60_000);

  test("of a large array has its type and length, however it is packed", async () => {
    await using server = await TestServer.start();
    using store = Store.open("main", { directory: server.directory });
    const elements: [length: number, (i: number) => unknown][] = [
      [200_000, i => i + 0.1],
      [250_000, i => i % 100],
      [250_000, () => null],
      [200_000, i => `word ${i}`],
      [1_200_000, i => ["on", "off"][i % 2]],
      [100_000, i => ({ id: i + 0.1, name: `n${i}` })],
      [100_000, i => [i + 0.1, `n${i}`]],
      [200_000, i => (i % 3 ? i + 0.1 : `n${i}`)],
      [3, i => `${i}`.repeat(500_000)],
    ];
    for (const [length, element] of elements) {
      using ref = store.put(Array.from({ length }, (_, i) => element(i)));
      const { value } = await preview(server, String(ref));
      expect(value).toMatchObject({ kind: "too-large", type: `array, ${length} elements` });
    }
  }, 60_000);

  test("of a large array in a cache has its length", () => {
    const entry = packEntry(Array(250_000).fill(7), 0.5, Infinity, 0, 0, [], undefined);
    const message = { inband: encode(entry), buffers: [], references: [] };
    expect(previewOf(message, undefined, { isInCache: true })).toMatchObject({ type: "array, 250000 elements" });
  });

  test("of an error, and of a failed task's result, has all of its text", async () => {
    await using server = await TestServer.start();
    await using pool = await Pool.open("main", { directory: server.directory, workers: 0 });
    const long = `${"long ".repeat(4000)}end`;
    const error = Object.assign(new SyntaxError("bad", { cause: new Error(long) }), { line: 7001, column: 5002 });
    using stored = pool.store.put({ error });
    const text = JSON.stringify((await preview(server, String(stored))).value);
    for (const part of [long, '"7001"', '"5002"']) expect(text).toContain(part);
    using result = fail.with({ pool }).submit(long);
    await pool.get(result).catch(() => {});
    const { value } = await preview(server, String(result));
    expect(value.root.type).toBe("TaskError");
    expect(value.root.parts[0].text).toEndWith(long);
  });

  test("of a missing object is refused", async () => {
    await using server = await TestServer.start();
    expect((await preview(server, "nothing")).status).toBe(404);
    expect((await preview(server, `plasmid:${"0".repeat(32)}@3`)).status).toBeGreaterThanOrEqual(404);
    expect((await preview(server, "")).status).toBe(400);
  });
});

test("a listing finds a ref, and has the newest first also within a second and in reused slots", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const list = async (query: string) =>
    (await (await server.fetch(`/v1/stores/main/objects?${query}`)).json()) as {
      objects: { name?: string; ref: string }[];
      cursor: string;
    };
  const names = [..."abcdefgh"];
  for (const name of [...names, ...names]) store.put(name, { name, replace: true })[Symbol.dispose]();
  const first = await list("sort=createdAt&limit=3&internal=false");
  const rest = await list(`sort=createdAt&internal=false&cursor=${first.cursor}`);
  expect([...first.objects, ...rest.objects].map(({ name }) => name)).toEqual(names.toReversed());
  using ref = store.put("unnamed");
  for (const text of [` ${ref} `, ref.export()])
    expect((await list(`prefix=${encodeURIComponent(text)}`)).objects).toMatchObject([{ ref: String(ref) }]);
  const found = async (text: string) => (await list(`search=${encodeURIComponent(text)}`)).objects;
  const start = String(ref).slice(0, 16);
  for (const text of [start, `${start}…`, ` ${start}... `, String(ref)])
    expect(await found(text)).toMatchObject([{ ref: String(ref) }]);
  using _ = Channel.open(store, "jobs");
  new SharedCounter(store, "joins").add(1);
  for (const text of ["jobs", "job", "channel jo"])
    expect(await found(text)).toMatchObject([{ structure: { kind: "channel", name: "jobs" } }]);
  expect(await found("jo")).toHaveLength(2);
  expect(await found("c")).toMatchObject([{ name: "c" }]);
  expect((await list("prefix=jo")).objects).toEqual([]);
});

test("the heap map contains the bytes of all objects", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const mapOf = async (query: string) => {
    const response = await server.fetch(`/v1/stores/main/heap${query}`);
    return { status: response.status, ...((await response.json()) as HeapMap) };
  };
  {
    // The refs of a closed store keep no objects alive.
    using writer = Store.open("main", { directory: server.directory });
    for (let i = 0; i < 1000; i++) writer.put(new Uint8Array(10_000), { name: `${i}`, pin: i % 2 === 0 });
  }
  for (let i = 0; i < 1000; i += 4) store.free(`${i}`);
  const bytes = { kept: 0, cache: 0 };
  for (const { extent, pins } of store.objects()) bytes[pins > 0 ? "kept" : "cache"] += extent;
  const { partBytes, kept, cache } = await mapOf("?parts=256");
  expect(partBytes).toBe(2 ** 17);
  const sum = (values: number[]) => values.reduce((total, value) => total + value);
  expect({ kept: sum(kept), cache: sum(cache) }).toEqual(bytes);
  expect(Math.max(...kept.map((some, i) => some + cache[i]!))).toBeLessThanOrEqual(partBytes);
  expect((await mapOf("")).kept).toHaveLength(1024);
  for (const parts of ["0", "1e9", "many", "1.5"]) expect((await mapOf(`?parts=${parts}`)).status).toBe(400);
});

test("the memory report groups names by prefix, and its groups add up", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const reportOf = async (prefix = "") =>
    (await (await server.fetch(`/v1/stores/main/memory?prefix=${prefix}`)).json()) as {
      groups: { prefix?: string; kind?: string; count: number; bytes: number; pinnedBytes: number }[];
    };
  const names = ["app/a/1", "app/a/2", "app/b-1/x", "session:9f", "frame-a1", "frame-b2", "blob17", "42"];
  for (const [i, name] of names.entries()) store.put(new Uint8Array(2 ** (22 - i)), { name, pin: i !== 1 });
  const { groups } = await reportOf();
  expect(groups.map(({ prefix, count }) => `${prefix} ${count}`)).toEqual([
    "app/ 3",
    "session: 1",
    "frame- 2",
    "blob 1",
    "4 1",
  ]);
  expect(groups[0]!.bytes - groups[0]!.pinnedBytes).toBeWithin(2 ** 21, 2 ** 21 + 2 ** 16);
  expect((await reportOf("app/")).groups.map(({ prefix }) => prefix)).toEqual(["app/a/", "app/b-1/"]);

  for (let i = 0; i < 10_100; i++) store.put(i, { name: `${i}/x` });
  const many = (await reportOf()).groups;
  expect([many.length, many[0]!.prefix, many.at(-1)!.kind]).toEqual([21, "app/", "other"]);
  expect(many.reduce((sum, { count }) => sum + count, 0)).toBe(store.stats().objects);
});

test("the memory report counts the parts of an updated collection once, under its name and as pinned", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  store.put(SharedMap.from(Array.from({ length: 30_000 }, (_, i) => [`key ${i}`, `value ${i}`])), { name: "shop/eu" });
  store.update<SharedMap<string, string>>("shop/eu", map => map!.with([["a", "b"]]));
  store.put((store.getSync("shop/eu") as SharedMap<string, string>).with([["c", "d"]]), { name: "shop/us" });
  const { bytes } = store.objects().find(({ name, contained }) => name === undefined && contained > 0)!;
  type Total = { prefix?: string; bytes: number; pinnedBytes: number };
  for (const query of ["", "?prefix=sh"]) {
    const response = await server.fetch(`/v1/stores/main/memory${query}`);
    const { groups, pinnedByCreator } = (await response.json()) as Record<string, Total[]>;
    const shop = groups!.find(({ prefix }) => prefix === "shop/")!;
    for (const total of [shop.bytes, shop.pinnedBytes, pinnedByCreator![0]!.bytes])
      expect(total).toBeWithin(bytes, 1.5 * bytes);
  }
});

test("the list of processes contains their command lines", async () => {
  await using server = await TestServer.start();
  const { processes } = (await (await server.fetch("/v1/stores/main/processes")).json()) as {
    processes: { pid: number; command: string }[];
  };
  expect(processes).toHaveLength(1);
  expect(processes[0]).toMatchObject({ pid: process.pid, isServer: true });
  expect(processes[0]!.command).toContain("bun");
});

test("the list of processes shows their pending waits", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const waits = async () => {
    const { processes } = (await (await server.fetch("/v1/stores/main/processes")).json()) as {
      processes: { waitsFor: string[] }[];
    };
    return processes[0]!.waitsFor;
  };
  expect(await waits()).toEqual([]);
  const awaited = store.get("later");
  const events = store.subscribe();
  expect(await waits()).toEqual(["object", "event"]);
  await events.return();
  store.put(1, { name: "later" });
  expect(await awaited).toBe(1);

  store.put(new Uint8Array(30_000_000), { name: "large", pin: true });
  const large = store.putAsync(new Uint8Array(10_000_000));
  while (!(await waits()).includes("space")) await Bun.sleep(1);
  store.free("large");
  await large;
  expect(await waits()).toEqual([]);
});

describe.skipIf(EXECUTABLE === undefined)("the page in a browser", () => {
  let folder: ReturnType<typeof temporaryFolder>;
  let server: TestServer;
  let load: Bun.Subprocess<"ignore", "pipe", "inherit">;
  let browser: Browser;
  /** A program with tasks, and an actor that keeps its worker busy. */
  let pool: ConnectedPool | undefined;
  /** The directory of the server's cluster, and another node. */
  let directory: DirectoryServer | undefined;
  let other: TestNode | undefined;

  beforeAll(async () => {
    folder = temporaryFolder("page");
    const tokens = join(folder.path, "tokens");
    writeFileSync(tokens, `read ${READ}\nwrite ${WRITE}\nnode ${SECRET}\n`, { mode: 0o600 });
    if (!withoutDirectory) directory = await startDirectory();
    server = await TestServer.start({
      spill: [join(folder.path, "spill")],
      listen: "127.0.0.1:0",
      "token-file": tokens,
      "node-name": "<b>first</b>",
      workers: "1",
      modules: [join(root, "spec", "tasks"), join(root, "spec", "server")],
      ...(directory !== undefined && { cluster: directory.url }),
    });
    if (directory !== undefined) {
      other = new TestNode(directory, ["--node-name", "<i>second</i>", "--capacity", "64MiB"]);
      await other.start();
      await other.connect();
    }
    pool = await Pool.connect("main", { directory: server.directory });
    await Counter.create({ name: "<i>visits</i>" });
    // Do this before the load fills the store, which could leave no space for the failures.
    using store = Store.open("main", { directory: server.directory });
    new SharedCounter(store, "<i>served</i>").add(1_234_567);
    const letters = Array.from({ length: 39 }, (_, i) => ({ to: `<b>user${i}</b>@example.com`, order: 1000 + i }));
    await failEmails(store, letters, new Error("<img src=x onerror=alert(1)>"));
    load = Bun.spawn([process.execPath, join(import.meta.dir, "../page-load.ts"), server.directory], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    await load.stdout.getReader().read();
    Cache.open("<i>users</i>", { directory: server.directory, capacity: "4MiB" }).close();
    browser = await launch();
  }, 60_000);

  afterAll(async () => {
    await browser?.close();
    await pool?.close();
    load?.kill();
    await load?.exited;
    await other?.[Symbol.asyncDispose]();
    await server?.[Symbol.asyncDispose]();
    await directory?.[Symbol.asyncDispose]();
    folder?.[Symbol.dispose]();
  });

  const open = (options: BrowserContextOptions, token?: string, hash = "", origin = server.addresses[1]!) =>
    openPage(browser, origin, hash, token, options);

  test("opens with a token and links to each view", async () => {
    await using opened = await open({});
    const { page, faults } = opened;
    await page.locator("#token").waitFor();
    expect(await page.locator("body").textContent()).not.toContain("main");
    expect(await seriousFaults(page)).toEqual([]);
    await page.locator("#token").fill("a token that is wrong");
    await page.keyboard.press("Enter");
    await page.getByText("The server does not accept the token.").waitFor();
    await page.locator("#token").fill(READ);
    await page.keyboard.press("Enter");
    await page
      .locator("dd", { hasText: /[1-9].*\/s/ })
      .first()
      .waitFor();
    await page.getByText(/largest block/).waitFor();
    await page.getByLabel(/^Map of the heap: .*[1-9]\d* partly full/).waitFor();
    const colors = `new Set(new Uint32Array(document.querySelector(".heap").getContext("2d")
      .getImageData(0, 0, 400, 100).data.buffer)).size`;
    expect(await page.evaluate(colors)).toBeGreaterThan(2);

    await page.getByRole("link", { name: "Objects" }).click();
    await page.waitForURL(/#\/main\/objects$/);
    await page.getByLabel("Name begins with").fill("models/");
    await page.getByText("3 objects").waitFor();
    expect(page.url()).toEndWith("#/main/objects?prefix=models%2F");
    await page.getByLabel("Order").selectOption("bytes");
    await page.locator("tbody a", { hasText: "models/weights" }).waitFor();
    expect(await page.locator("tbody a").allInnerTexts()).toEqual(["models/weights", "models/part", "models/current"]);
    await page.getByRole("link", { name: "models/current" }).click();
    await page.getByText("<img src=x onerror=alert(1)>").waitFor();
    await page.getByRole("link", { name: "models/part" }).click();
    await page.getByRole("heading", { name: "models/part" }).waitFor();
    await page.getByRole("link", { name: "models/current" }).waitFor();

    await page.getByRole("link", { name: "Processes" }).click();
    await page.locator("td", { hasText: "page-load.ts" }).waitFor();
    await page.getByRole("link", { name: "Events" }).click();
    await page.locator("td", { hasText: "frames/" }).first().waitFor();
    expect(faults).toEqual([]);
  }, 60_000);

  test("gets each representation of an object through the browser's cache", async () => {
    await using opened = await open({});
    const path = "/v1/stores/main/objects/cached?pin";
    await server.fetch(path, { method: "PUT", body: "text", headers: { "content-type": "text/plain" } });
    const get = (accept: string) =>
      opened.page.evaluate(`fetch("${path}", { headers: { accept: "${accept}", authorization: "Bearer ${READ}" } })
        .then(response => response.text())`);
    const texts: unknown[] = [];
    for (const accept of ["text/plain", "application/json", "application/json", "*/*"]) texts.push(await get(accept));
    expect(texts).toEqual(["text", '"text"', '"text"', "text"]);
    await server.fetch("/v1/stores/main/objects/cached", { method: "DELETE" });
  }, 60_000);

  test("shows workers, actors and a chart of the latest tasks", async () => {
    await using opened = await open({}, READ);
    const { page, faults } = opened;
    using folder = temporaryFolder("page-gate");
    const gate = join(folder.path, "open");
    const running = gated.submit(gate, "done");
    fail.submit("<b>no</b>");
    await page.getByRole("link", { name: "Tasks" }).click();
    await page.getByRole("region", { name: "Unfinished tasks" }).getByRole("cell", { name: "gated" }).waitFor();
    await page.getByRole("cell", { name: "<i>visits</i>" }).waitFor();
    writeFileSync(gate, "");
    await pool!.get(running);
    await page.getByLabel(/^The last 10 seconds: 2 calls in 1 process/).waitFor();
    await page.getByRole("row", { name: "fail 0 0 0 1 0 –" }).waitFor();
    const saved = page.waitForEvent("download");
    await page.getByRole("button", { name: "Save the trace" }).click();
    const trace = JSON.parse(readFileSync(await (await saved).path(), "utf8"));
    expect(trace.map(({ name }: { name: string }) => name)).toEqual(["gated", "fail"]);
    expect(faults).toEqual([]);
  }, 60_000);

  test("shows the error and the log of a task as text, and labels the timeline", async () => {
    await pool!
      .get(chatty.submit(["<b>one</b>", "<img src=x onerror=alert(1)>"], "<i>broken</i>", 200))
      .catch(() => {});
    await using opened = await open({}, READ, "#/main/tasks?state=failed&name=chat");
    const { page, faults } = opened;
    await page.getByRole("cell", { name: "RangeError: <i>broken</i>", exact: true }).waitFor();
    expect(await page.getByRole("region", { name: "Recent calls" }).locator("tbody tr").count()).toBe(1);
    await page.getByLabel("Span").selectOption("last second");
    const texts = await page.locator(".timeline > text").allTextContents();
    expect(texts).toContainEqual(expect.stringMatching(/^pid \d+$/));
    expect(texts.filter(text => /^\d\d:\d\d:\d\d/.test(text)).length).toBeGreaterThan(1);
    for (let width = 320; width <= 520; width += 10) {
      await page.setViewportSize({ width, height: 800 });
      const edges = (await page.evaluate(`dispatchEvent(new Event("resize")), [...document.querySelectorAll(".tick")]
        .map(tick => tick.getBoundingClientRect()).flatMap(({ left, right }) => [left, right])`)) as number[];
      expect(edges).toEqual(edges.toSorted((a, b) => a - b));
    }
    await page.setViewportSize({ width: 1100, height: 860 });
    await page.locator(".bar.failed text", { hasText: "chatty" }).click();
    await page.locator("pre", { hasText: "monitored-tasks.ts" }).waitFor();
    await page.locator("pre .failure", { hasText: "<img src=x onerror=alert(1)>" }).waitFor();
    await page.getByText("<b>one</b>").waitFor();
    expect(await seriousFaults(page)).toEqual([]);
    expect(faults).toEqual([]);
  }, 60_000);

  test("shows the chain of errors of a task and of an actor's method", async () => {
    await using uploader = await Uploader.create({ pool: pool! });
    await Promise.allSettled([pool!.get(upload.submit()), uploader.upload()]);
    await using opened = await open({}, READ, "#/main/tasks?state=failed");
    const { page, faults } = opened;
    for (const name of ["upload", "Uploader.upload"]) {
      await page.getByRole("link", { name, exact: true }).click();
      await page.locator("pre", { hasText: CHAIN }).waitFor();
      await page.getByText(name === "upload" ? "has not written to the console" : "is not recorded here").waitFor();
      await page.goBack();
    }
    expect(faults).toEqual([]);
  }, 60_000);

  /** Starts a server with an empty store. */
  const startOwn = () => TestServer.start({ listen: "127.0.0.1:0", "token-file": join(folder.path, "tokens") });

  test("shows how far a job is, its slow stage, and the death of its actor, also after its end", async () => {
    await using served = await TestServer.start({
      listen: "127.0.0.1:0",
      "token-file": join(folder.path, "tokens"),
      workers: "1",
      modules: [join(root, "spec")],
    });
    await using opened = await open({}, READ, "#/main/tasks", served.addresses[1]);
    const { page, faults } = opened;
    const rowOf = (table: string, name: RegExp) =>
      page.getByRole("region", { name: table, exact: true }).getByRole("row", { name });
    {
      await using own = await Pool.connect("main", { directory: served.directory });
      await using models = await Model.createGroup({ pool: own, size: 2, restarts: 1, idempotent: true });
      const gate = join(folder.path, "job-gate");
      const items = await own.map(prepare, [..."abcdefghijk"], { chunk: 1 });
      const calls = Promise.all(items.map(item => models.embed(item, gate)));
      await rowOf("Calls", /^Model.embed 9 2 0 0 0 –$/).waitFor();
      await rowOf("Calls", /^prepare 0 0 11 0 0 [\d.]+ ms$/).waitFor();
      await rowOf("Groups", /^Model 2 9 2$/).waitFor();
      await page.getByText("11 of 22 calls have finished.").waitFor();
      const pid = Number(
        await rowOf("Actors", /^Model/)
          .first()
          .getByRole("cell")
          .nth(4)
          .innerText(),
      );
      expect(pid).toBeGreaterThan(1);
      process.kill(pid, "SIGKILL");
      await rowOf("Deaths of actors", new RegExp(`^Model restarted .* ${pid} .*SIGKILL`)).waitFor();
      await shoot(page, "job-running");
      writeFileSync(gate, "");
      await calls;
      await own.map(models.call.embed, ["l", "m", "bad"], { chunk: 1, onError: () => {} });
    }
    await page.reload();
    await page.getByText("No call is waiting or running.").waitFor();
    await rowOf("Deaths of actors", /SIGKILL/).waitFor();
    await page.getByLabel("Span").selectOption("last hour");
    await page.getByLabel(/^The last hour: 25 calls/).waitFor();
    await shoot(page, "job-ended");
    expect(await seriousFaults(page)).toEqual([]);
    await rowOf("Calls", /^Model.embed 0 0 13 1 0 [\d.]+ m?s$/)
      .getByRole("link")
      .click();
    await page.getByText("1 of 1", { exact: true }).waitFor();
    await rowOf("Recent calls", /^Model.embed failed .*index 2: ?RangeError: a bad item$/).waitFor();
    expect(faults).toEqual([]);
  }, 120_000);

  test("shows who has filled the store with pinned objects, also after its exit", async () => {
    await using served = await startOwn();
    const program = `const { Store } = await import(${JSON.stringify(join(root, "src/index.ts"))});
      const store = Store.open("main", { directory: ${JSON.stringify(served.directory)} });
      for (let i = 0; i < 20; i++) store.put(new Uint8Array(1e6), { name: "<b>app:leak/" + i, pin: true })[Symbol.dispose]();
      await Bun.stdin.text();`;
    await using culprit = Bun.spawn([process.execPath, "-e", program], { stdin: "pipe" });
    await using opened = await open({}, READ, "#/main/processes", served.addresses[1]);
    const { page, faults } = opened;
    const first = page.locator(".processes tbody tr").first();
    await first.getByText(/^19.\d MiB in 20 objects$/).waitFor();
    expect(await first.locator("td").first().textContent()).toBe(String(culprit.pid));
    await page.getByRole("row", { name: /^pins and names 19.\d MiB$/ }).waitFor();
    await page.getByRole("row", { name: /^<b>app: 20 19.\d MiB 19.\d MiB$/ }).waitFor();
    await shoot(page, "pinned");
    await culprit.stdin.end();
    await page
      .getByRole("row", { name: new RegExp(`^${culprit.pid} .* 20 objects .* has closed the store`) })
      .waitFor();
    await page.getByLabel("Name begins with").fill("<b>app:");
    await page.getByRole("link", { name: "<b>app:leak/" }).click();
    await page.getByText("20 objects", { exact: true }).waitFor();
    expect(faults).toEqual([]);
  }, 60_000);

  test("leaves an evicted object on disk until it is loaded, and promises to spill only if it can", async () => {
    await using spilling = await TestServer.start({
      listen: "127.0.0.1:0",
      "token-file": join(folder.path, "tokens"),
      spill: [join(folder.path, "own-spill")],
    });
    await using plain = await startOwn();
    for (const served of [spilling, plain]) {
      using store = Store.open("main", { directory: served.directory });
      store.put("x".repeat(500_000), { name: "text" });
      await using opened = await open({}, WRITE, "#/main/object?name=text", served.addresses[1]);
      const { page, faults } = opened;
      await page.getByRole("button", { name: "Evict…" }).click();
      await page.getByText(served === plain ? "has no spill directory" : "will be spilled to disk").waitFor();
      if (served === plain) break;
      await page.getByRole("button", { name: "Evict", exact: true }).click();
      await page.locator("dd", { hasText: "spilled" }).waitFor();
      expect(store.stats().spilled).toBe(1);
      await page.getByRole("button", { name: "Load from disk" }).click();
      await page.locator("dd", { hasText: "sealed" }).waitFor();
      expect(faults).toEqual([]);
    }
  }, 60_000);

  test("refuses an eviction that it has promised to be a spill, and names what a free would break", async () => {
    await using served = await TestServer.start({
      listen: "127.0.0.1:0",
      "token-file": join(folder.path, "tokens"),
      spill: [join(folder.path, "promised-spill")],
    });
    using store = Store.open("main", { directory: served.directory });
    const ref = store.put("x".repeat(500_000), { name: "text", pin: false });
    await using opened = await open({}, WRITE, "#/main/object?name=text", served.addresses[1]);
    const { page } = opened;
    await page.getByRole("button", { name: "Evict…" }).click();
    await page.getByText("will be spilled to disk").waitFor();
    ref[Symbol.dispose]();
    await page.getByRole("button", { name: "Evict", exact: true }).click();
    const outcome = page.locator("main .failure, dd:text-is('spilled')");
    expect(await outcome.innerText()).toContain("would remove it permanently. Nothing was changed");
    expect(store.contains("text")).toBe(true);

    const map = SharedMap.from(Array.from({ length: 20_000 }, (_, i) => [i, `value ${i}`] as const));
    store.put(map, { name: "<b>map" })[Symbol.dispose]();
    store.update<SharedMap<number, string>>("<b>map", old => old!.with([[17, "new"]]));
    await page.getByRole("link", { name: "Objects" }).click();
    await page.getByText("2 objects").waitFor();
    await page.getByLabel("Show internal objects").check();
    const part = page.getByRole("row", { name: "part of <b>map" }).getByRole("link");
    await page.getByLabel("Name begins with").fill(await part.innerText());
    await page.getByText("1 object", { exact: true }).waitFor();
    await part.click();
    await page.getByRole("button", { name: "Free…" }).click();
    await page.getByText("This breaks what contains it: <b>map.").waitFor();
    await shoot(page, "free-part");
  }, 60_000);

  test("sorts by the sizes that it shows, and lists internal objects only on request", async () => {
    await using served = await startOwn();
    using store = Store.open("main", { directory: served.directory });
    store.put(SharedMap.from(Array.from({ length: 20_000 }, (_, i) => [i, `value ${i}`] as const)), { name: "a/map" });
    store.update<SharedMap<number, string>>("a/map", old => old!.with([[17, "new"]]));
    store.put(new Uint8Array(5000), { name: "a/small" });
    store.put(new Float64Array(200_000).fill(1, 1000), { name: "a/large" });
    await failEmails(store, [1], new Error("no"));
    await using opened = await open({}, READ, "#/main/objects?prefix=a/&sort=bytes", served.addresses[1]);
    const { page, faults } = opened;
    await page.getByText("3 objects").waitFor();
    expect(await page.locator("tbody a").allInnerTexts()).toEqual(["a/large", "a/map", "a/small"]);
    await page.getByLabel("Name begins with").fill("");
    await page.locator("tbody a", { hasText: "plasmid:" }).first().waitFor();
    const internal = page.getByRole("link", { name: "failures failed" });
    expect(await internal.count()).toBe(0);
    await page.getByLabel("Show internal objects").check();
    await internal.waitFor();
    await page.getByRole("link", { name: "a/large" }).click();
    await page.getByText("a random sample of 65,536 elements").waitFor();
    expect(faults).toEqual([]);
  }, 60_000);

  test("shows the events of internal objects only on request", async () => {
    await using served = await startOwn();
    using store = Store.open("main", { directory: served.directory });
    await using opened = await open({}, READ, "#/main/events", served.addresses[1]);
    const { page } = opened;
    const countOf = (name: string) => page.getByRole("link", { name }).count();
    const putUntilShown = (name: string) =>
      until(async () => {
        for (const each of ["plasmid/published/x", name]) store.put(1, { name: each, replace: true });
        return (await countOf(name)) > 1;
      });
    await putUntilShown("first");
    expect(await countOf("plasmid/published/")).toBe(0);
    await page.getByLabel("Show internal objects").check();
    await putUntilShown("second");
    expect(await countOf("plasmid/published/")).toBeGreaterThan(0);
  }, 60_000);

  test("shows caches, and the entries and the past of a served one", async () => {
    const tokens = join(folder.path, "tokens");
    await using served = await TestServer.start({
      stores: ["main", "cache/<b>pages</b>"],
      listen: "127.0.0.1:0",
      "token-file": tokens,
    });
    const { directory } = served;
    using pages = Cache.open("<b>pages</b>", { directory });
    using _ = Cache.open("other", { directory, capacity: "4MiB" });
    for (const key of ["<img src=x onerror=alert(1)>", "b", "b", "b", "b"])
      await pages.namespace("<i>de</i>").getOrSet(key, () => "<u>value</u>");
    await using opened = await open({ colorScheme: "dark" }, READ, "#/main/caches", served.addresses[1]);
    const { page, faults } = opened;
    // Extend the server's history into the past, which the test cannot wait for.
    await page.route("**/history?since=0", async route => {
      const history = await (await route.fetch()).json();
      const { current } = history;
      const past = Array.from({ length: 700 }, (_, i) => ({
        ...current,
        time: current.time - (700 - i) * 5000,
        cache: { ...current.cache, hits: (i - 700) * 15, misses: (i - 700) * 5 },
      }));
      await route.fulfill({ json: { ...history, samples: past } });
    });
    await page.getByRole("row", { name: "<b>pages</b> 60% 2 " }).waitFor();
    await page.getByRole("link", { name: "other" }).click();
    await page.locator("code", { hasText: "cache/other" }).waitFor();
    await page.goBack();
    await page.getByRole("link", { name: "<b>pages</b>" }).click();
    await page.getByText("2 entries").waitFor();
    const chart = page.locator(".chart", { hasText: "Share of lookups" });
    await chart.locator(".u-over").hover({ position: { x: 100, y: 50 } });
    await chart.getByText("75%").waitFor();
    await page.getByLabel("Key contains").fill("onerror");
    await page.getByText("1 entry").waitFor();
    await page.getByRole("cell", { name: "<i>de</i>" }).waitFor();
    expect(await seriousFaults(page)).toEqual([]);
    await page.getByRole("link", { name: "<img src=x onerror=alert(1)>" }).click();
    await page.getByRole("heading", { name: "<img src=x onerror=alert(1)>", exact: true }).waitFor();
    expect(await page.locator(".value").textContent()).toBe("<u>value</u> text");
    expect(faults).toEqual([]);
  }, 60_000);

  test("shows dead letters as text, and requeues and purges only with a write token", async () => {
    await using served = await TestServer.start({ listen: "127.0.0.1:0", "token-file": join(folder.path, "tokens") });
    using store = Store.open("main", { directory: served.directory });
    await failEmails(
      store,
      Array.from({ length: 21 }, (_, i) => `<b>${i}</b>`),
      Object.assign(new Error("<i>bad</i>", { cause: new Error("no route") }), { code: "EMAIL" }),
    );
    await using opened = await open({}, READ, "#/main/channels", served.addresses[1]);
    const { page, faults } = opened;
    const confirm = async (action: string) => {
      await page.getByRole("button", { name: `${action}…` }).click();
      await page.getByRole("button", { name: action, exact: true }).click();
    };
    await page.getByRole("row", { name: "21 dead letters" }).getByRole("link").click();
    await page.getByRole("button", { name: "Next" }).click();
    await page.locator("tr", { hasText: /emails, 1 attempt.*Error: <i>bad<\/i>.*<b>20<\/b>/s }).waitFor();
    await page.locator("summary", { hasText: "<i>bad</i>" }).click();
    await page.locator("pre", { hasText: /code: .EMAIL.*Caused by: Error: no route/s }).waitFor();
    await confirm("Requeue");
    await page.getByText("this token only permits reading").waitFor();
    await page.evaluate(`sessionStorage.setItem("plasmid-token", "${WRITE}")`);
    await confirm("Requeue");
    await page.getByText("Requeued 21 messages.").waitFor();
    await page.evaluate('location.hash = "#/main/channel?name=emails"');
    await page.getByText("1 to 20 of 21").waitFor();
    await confirm("Purge");
    await page.getByText("Purged 21 messages.").waitFor();
    using emails = Channel.open(store, "emails");
    expect(emails.length).toBe(0);
    expect(faults).toEqual([]);
  }, 60_000);

  test("collapses a long message, which the keyboard can open", async () => {
    await using served = await TestServer.start({ listen: "127.0.0.1:0", "token-file": join(folder.path, "tokens") });
    using store = Store.open("main", { directory: served.directory });
    using notes = Channel.open(store, "notes");
    await notes.send(`${"a long line\n".repeat(100)}the end`);
    await using opened = await open({}, READ, "#/main/channel?name=notes", served.addresses[1]);
    const { page, faults } = opened;
    await page.locator(".messages td").first().waitFor();
    expect(await seriousFaults(page)).toEqual([]);
    expect(await page.getByText("the end").isVisible()).toBe(false);
    await page.locator(".messages summary").press("Enter");
    await page.getByText("the end").waitFor();
    expect(faults).toEqual([]);
  }, 60_000);

  test("looks up a key of a collection, on a page of limited height", async () => {
    await using opened = await open({}, READ, "#/main/object?name=catalog");
    const { page, faults } = opened;
    const field = page.getByLabel("Look up a key");
    await field.waitFor();
    expect(await page.evaluate("document.documentElement.scrollHeight")).toBeLessThan(1400);
    await field.fill("<i>sku-987</i>");
    await page.locator(".value .text", { hasText: "987" }).waitFor();
    await field.fill("<b>none</b>");
    await page.getByText('the map has no key "<b>none</b>"').waitFor();
    expect(faults.filter(fault => !fault.includes("status of 404"))).toEqual([]);
  }, 60_000);

  test("marks an actor that runs outdated code", async () => {
    await using opened = await open({}, READ);
    const { page } = opened;
    const report = (await (await server.fetch("/v1/stores/main/tasks")).json()) as { actors: object[] };
    const actors = [...report.actors, { ...report.actors[0], name: "stale", isOutdated: true }];
    await page.route("**/v1/stores/main/tasks", route => route.fulfill({ json: { ...report, actors } }));
    await page.getByRole("link", { name: "Tasks" }).click();
    expect(await page.getByRole("row", { name: "outdated code" }).textContent()).toContain("stale");
  }, 60_000);

  test.skipIf(withoutDirectory)(
    "shows the nodes of a cluster, their links and the locations of an object",
    async () => {
      using store = Store.open("main", { directory: server.directory });
      const ref = store.put(new Uint8Array(2_000_000), { pin: true });
      const { store: there } = other!.connection;
      await there.get(there.parse(ref.toString()));
      await using opened = await open({}, READ);
      const { page, faults } = opened;
      await page.getByRole("link", { name: "Cluster" }).click();
      const row = page.locator("tr", { hasText: "<i>second</i>" });
      await row.getByText("1 object", { exact: true }).waitFor();
      await row.getByText(/1.9 MiB total/).waitFor();
      await page.getByText("<b>first</b> (this node)").waitFor();

      await page.getByLabel("Ref or published name").fill(String(ref));
      await page.keyboard.press("Enter");
      await page.getByText("<b>first</b> (this node), <i>second</i>").waitFor();
      await page.evaluate(`location.hash = "#/main/object?name=${encodeURIComponent(String(ref))}"`);
      await page.getByRole("heading", { name: "Nodes with a copy" }).waitFor();
      await page.getByText("<b>first</b> (this node), <i>second</i>").waitFor();
      store.free(ref);
      expect(faults).toEqual([]);
    },
    60_000,
  );

  test("unpins and frees objects only with a write token and after a confirmation", async () => {
    const address = `#/main/object?name=${encodeURIComponent("<script>alert(1)</script>")}`;
    {
      await using opened = await open({}, READ, address);
      await opened.page.getByRole("button", { name: "Free…" }).click();
      await opened.page.getByRole("button", { name: "Free", exact: true }).click();
      await opened.page.getByText("this token only permits reading").waitFor();
    }
    await using opened = await open({}, WRITE, address);
    const { page, faults } = opened;
    using store = Store.open("main", { directory: server.directory });
    await page.getByRole("button", { name: "Unpin…" }).click();
    await page.keyboard.press("Escape");
    expect(store.holders("<script>alert(1)</script>")).toMatchObject([{ kind: "pin" }]);
    // Other puts fill the store, and would evict the object between the unpin and the free.
    const kept = store.find("<script>alert(1)</script>")!;
    await page.getByRole("button", { name: "Unpin…" }).click();
    expect(await seriousFaults(page)).toEqual([]);
    await page.getByRole("button", { name: "Unpin", exact: true }).click();
    await page.getByRole("button", { name: "Unpin…" }).waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Free…" }).click();
    await page.getByRole("button", { name: "Free", exact: true }).click();
    await page.getByText("<script>alert(1)</script> was freed.").waitFor();
    expect(store.contains(kept)).toBe(false);

    await page.evaluate('location.hash = "#/main/object?name=models/weights"');
    await page.getByText(/The call site is unknown.*callSites: true/).waitFor();
    await page.getByRole("button", { name: "Evict…" }).click();
    await page.getByRole("button", { name: "Evict", exact: true }).click();
    await page.getByText(/must stay in memory: a process has views of it/).waitFor();
    expect(store.contains("<script>alert(1)</script>")).toBe(false);
    expect(faults).toEqual([]);
  }, 60_000);

  test("spells out bidirectional controls wherever it shows a user's text", async () => {
    const name = "bidi\u202e\u202d\u202b\u202a\u202c\u2066\u2067\u2068\u2069\u200e\u200f\u061c";
    using store = Store.open("main", { directory: server.directory });
    store.put({ [name]: name }, { name, pin: true });
    new SharedCounter(store, name).add(1);
    await pool!.run(chatty, [name], name).catch(() => {});
    const views = ["objects?prefix=bidi", `object?name=${encodeURIComponent(name)}`, "counters", "tasks"];
    for (const view of views) {
      await using opened = await open({}, READ, `#/main/${view}`);
      const { page, faults } = opened;
      await page.getByText("bidi\\u202e\\u202d").first().waitFor();
      expect(await page.content()).not.toMatch(/\p{Bidi_Control}/u);
      expect(faults).toEqual([]);
    }
    store.free(name);
  }, 60_000);

  test("shows the call site of an object as text", async () => {
    using store = Store.open("main", { directory: server.directory, callSites: true });
    const makeAt = join(folder.path, "<img src=x onerror=alert(1)>.ts");
    writeFileSync(makeAt, "export const make = store => [store.put(1)];");
    const [ref] = (await import(makeAt)).make(store);
    await using opened = await open({}, READ, `#/main/object?name=${encodeURIComponent(ref)}`);
    const { page, faults } = opened;
    await page.locator("dd", { hasText: `${makeAt}:1:` }).waitFor();
    expect(await page.getByText("The call site is unknown").count()).toBe(0);
    await shoot(page, "call-site");
    expect(faults).toEqual([]);
    store.free(ref);
  }, 60_000);

  test("loads a long list while the user scrolls, and keeps few DOM elements", async () => {
    using store = Store.open("main", { directory: server.directory });
    for (let i = 0; i < 1200; i++) store.put(i, { name: `many/${String(i).padStart(4, "0")}`, pin: true });
    using cleanUp = new DisposableStack();
    cleanUp.defer(() => {
      for (let i = 0; i < 1200; i++) store.free(`many/${String(i).padStart(4, "0")}`);
    });
    await using opened = await open({}, READ, "#/main/objects?prefix=many/");
    const { page, faults } = opened;
    await page.getByText("the first 500 objects").waitFor();
    const scroll = 'document.querySelector(".window").scrollTo(0, 1e9)';
    // The last rows may need a further scroll after they were loaded.
    while ((await page.locator("tr[aria-rowindex='1201'] a").count()) === 0) {
      await page.evaluate(scroll);
      await page.waitForTimeout(50);
    }
    await page.locator("table[aria-rowcount='1201']").waitFor();
    await page.getByText("1,200 objects", { exact: true }).first().waitFor();
    expect(await page.locator("tbody tr").count()).toBeLessThan(80);
    await page.locator("tr[aria-rowindex='1190'] a").focus();
    await page.keyboard.press("Tab");
    expect(await page.evaluate('document.activeElement.closest("tr").ariaRowIndex')).toBe("1191");
    expect(faults).toEqual([]);
  }, 60_000);

  test("scrolls through a million rows to the end and fills the window everywhere", async () => {
    await using opened = await open({}, READ, "#/main/objects");
    const { page, faults } = opened;
    await page.locator("tbody a").first().waitFor();
    const found = await page.evaluate(`(async () => {
      const { WindowTable } = await import("./page/window-table.ts");
      const rows = Array.from({ length: 1_000_000 }, (_, i) => i);
      const status = document.createElement("p");
      const table = new WindowTable({ name: "Long", columns: ["Number"], cells: row => [String(row)],
        load: async () => ({ rows, cursor: null }), describe: String, status, signal: new AbortController().signal });
      document.getElementById("view").replaceChildren(table.element);
      const frame = () => new Promise(resolve => requestAnimationFrame(() => setTimeout(resolve)));
      const found = [];
      const end = async () => { await frame(); await frame(); return table.element.scrollHeight; };
      for (const part of [0, 0.000001, 0.25, 0.5, 1]) {
        table.element.scrollTop = await end() * part;
        await frame(); await frame();
        const { left, top, bottom } = table.element.getBoundingClientRect();
        const at = y => Number(document.elementFromPoint(left + 20, y).textContent);
        found.push({ first: at(top + 60), last: at(bottom - 20), elements: table.element.querySelectorAll("tr").length });
      }
      if (status.textContent !== "1000000") throw new Error(status.textContent);
      return found;
    })()`);
    const visible = found as { first: number; last: number; elements: number }[];
    for (const { first, last, elements } of visible) {
      expect(last - first).toBeWithin(10, 30);
      expect(elements).toBeLessThan(80);
    }
    expect(visible[0]!.first).toBe(0);
    expect(visible[2]!.first).toBeWithin(245_000, 255_000);
    expect(visible.at(-1)!.last).toBe(999_999);
    expect(faults).toEqual([]);
  }, 60_000);

  const looks: [name: string, options: BrowserContextOptions][] = [
    ["light", { colorScheme: "light" }],
    ["dark", { colorScheme: "dark" }],
    ["phone", { colorScheme: "light", viewport: { width: 390, height: 800 }, hasTouch: true }],
  ];
  for (const [look, options] of looks) {
    test(`has no serious accessibility violation in any view (${look})`, async () => {
      await using opened = await open(options, READ);
      const { page, faults } = opened;
      const views: Record<string, string> = {
        overview: "dd:text-matches('[1-9].*/s')",
        objects: "tbody a",
        "object?name=features/image": ".histogram",
        "object?name=tables/cities": "td:text('Quito')",
        "object?name=catalog": "b:text('<i>sku-0</i>')",
        "object?name=models/current": "b:text('layers')",
        channels: "span:text('39 dead letters')",
        "channel?name=failed": ".messages td",
        counters: "td:text('1,234,567')",
        caches: "a:text('<i>users</i>')",
        processes: "td:text('page-load')",
        events: "td:text('seal')",
        tasks: "td:text('visits')",
        ...(directory !== undefined && { cluster: "td:text('second')" }),
      };
      for (const [view, ready] of Object.entries(views)) {
        await page.evaluate(`location.hash = "#/main/${view}"`);
        await page.locator(ready).first().waitFor();
        if (SHOTS !== undefined && view === "overview") await page.waitForTimeout(20_000);
        await shoot(page, `${view.replace(/\W+/g, "-")}-${look}`);
        expect({ view, faults: await seriousFaults(page) }).toEqual({ view, faults: [] });
        const { x, width } = (await page.locator("nav [aria-current]").boundingBox())!;
        expect(x + width).toBeLessThanOrEqual(page.viewportSize()!.width);
        expect(await page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(
          page.viewportSize()!.width,
        );
      }
      expect(faults).toEqual([]);
    }, 120_000);
  }
});

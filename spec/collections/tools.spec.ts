// Versions of a collection in the tools that read stored messages, and on disk.
import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { Cache } from "../../src/cache/index.ts";
import { decode, encode } from "../../src/codec/index.ts";
import { formatOf } from "../../src/codec/wire/header.ts";
import { SharedMap, SharedSet } from "../../src/collections/index.ts";
import { applied, flattenMessage } from "../../src/copy/flatten.ts";
import { ObjectLostError, ObjectRef, Store } from "../../src/index.ts";
import type { EncodedValue } from "../../src/object/item.ts";
import { openMessages } from "../../src/store/store.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { cleanUpAfterEach, directory, freshName, freshStore, sameStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import { layoutOf, type Product, product, products, ROWS, tableCount } from "./support.ts";

cleanUpAfterEach();

type Catalog = SharedMap<string, Product>;
const COUNT = 5000;
const named = (name: string) => ({ name, replace: true, pin: "name" }) as const;
const change = (catalog: Catalog, n: number) => catalog.with([[`sku-${n}`, product(-n)]]).without([`sku-${COUNT - n}`]);
/** Its layer is a part, because it has too many changes for a tail. */
const newVersion = () => change(SharedMap.from(products(COUNT)).with([...products(140)].slice(100)), 1);

function expectVersion(catalog: unknown, n: number): void {
  const { size } = catalog as Catalog;
  const entries = [n, 2500, COUNT - n].map(i => (catalog as Catalog).get(`sku-${i}`));
  expect([size, ...entries]).toEqual([COUNT - n, product(-n), product(2500), undefined]);
}

function plasmid(args: string[], stdin?: Uint8Array): Buffer {
  const command = [process.execPath, join(root, "src/cli/main.ts"), ...args, "--directory", directory];
  const { exitCode, stdout, stderr } = Bun.spawnSync(command, { stdin });
  expect(exitCode, stderr.toString()).toBe(0);
  return stdout;
}

function partsOf({ internals: { inspector } }: Store, ref: ObjectRef): ObjectRef[] {
  return inspector.partsOf(inspector.objectInfo(ref)!).map(part => ObjectRef.parse(part.ref));
}

test("save keeps parts shared, and after a load they are freed with their last version", () => {
  const [store, target] = [freshStore(), freshStore()];
  const first = newVersion();
  store.put(first, named("first"));
  store.put(change(first, 2), named("second"));
  const file = plasmid(["save", store.name, "-"]);
  expect(file.length).toBeLessThan(1.1 * first.byteLength);
  plasmid(["load", "-", target.name], file);
  target.lease("first").use(catalog => expectVersion(catalog, 1));
  target.free("first");
  target.lease("second").use(catalog => expectVersion(catalog, 2));
  target.free("second");
  expect([...target.objects()].filter(({ state }) => state === "sealed")).toEqual([]);
});

test("a saved cache keeps its versions", () => {
  const options = { capacity: "4MiB", lifetime: "last-close", directory } as const;
  using cache = Cache.open<Catalog>("saved", options);
  cache.set("en", newVersion());
  const file = plasmid(["save", "cache/saved", "-"]);
  plasmid(["load", "-", "cache/loaded"], file);
  using loaded = Cache.open<Catalog>("loaded", { directory });
  expectVersion(loaded.get("en"), 1);
});

test("cp gives another store plain collections, with the objects that their entries refer to", () => {
  const [store, target] = [freshStore(), freshStore()];
  const refs = SharedMap.from<string, unknown>([["old", store.put("old")], ...products(COUNT)]);
  const value = {
    catalog: newVersion(),
    refs: refs.with([["new", store.put("new")]]),
    index: SharedSet.from([["a", 1]]),
    samples: new Float64Array(10_000).fill(2),
    own: store.put("own"),
  };
  store.put(value, named("shop"));
  plasmid(["cp", "shop", "--store", store.name, "--to", target.name, "--pin"]);
  const copy = target.peek<typeof value>("shop")!;
  expectVersion(copy.catalog, 1);
  expect([tableCount(copy.catalog), copy.index, copy.samples]).toEqual([1, value.index, value.samples]);
  const contained = [copy.refs.get("old"), copy.refs.get("new"), copy.own] as ObjectRef[];
  expect([target.getSync(contained), target.stats().objects]).toEqual([["old", "new", "own"], 4]);
});

test("plasmid get reads a version, and plasmid ls labels its parts with its name", () => {
  const store = freshStore();
  const catalog = newVersion();
  store.put(catalog, named("catalog"));
  const get = (...flags: string[]) => plasmid(["get", "catalog", "--store", store.name, ...flags]);
  expect(get("--key", "sku-1", "--key", "sku").toString()).toBe("sku--1");
  expectVersion(decode(get("--encoded")), 1);
  const lines = plasmid(["ls", store.name, "--sort", "size"]).toString().trim().split("\n").slice(1, 4);
  expect(lines.map(line => /^ *[\d.]+ (\w+) .*?(\(part of catalog\)|catalog)$/.exec(line)?.slice(1))).toEqual([
    ["KiB", "catalog"],
    ["KiB", "(part of catalog)"],
    ["KiB", "(part of catalog)"],
  ]);
});

test("a flattened message has no parts, and an envelope for its collections of version 2", async () => {
  const store = freshStore();
  const rows = SharedMap.from(
    Array.from({ length: 1000 }, (_, i) => [i, ROWS["rows without a prototype"](i)] as const),
  );
  const ref = store.put({ catalog: newVersion(), rows, names: Array(100).fill("a repeated string") });
  using messages = openMessages(store.name, { directory });
  const stored = messages.peek(String(ref)) as EncodedValue;
  const { inband, buffers, references } = applied(messages, stored, await flattenMessage(messages, stored));
  const value = decode(inband, { buffers }) as { catalog: Catalog; rows: typeof rows };
  expectVersion(value.catalog, 1);
  expect([formatOf(inband), references, layoutOf(value.rows).version]).toEqual([3, [], 2]);
  expect(value.rows.get(7)).toEqual(rows.get(7)!);
});

test("HTTP and the page get a plain collection in the version that is stored", async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, ["--capacity", "16MiB"]);
  using store = Store.open("main", { directory: folder.path, mustExist: true });
  const catalog = newVersion();
  store.put(catalog, named("catalog"));
  store.put(SharedMap.from({ a: ROWS["rows without a prototype"](1) }), named("rows"));
  store.put(SharedSet.from([["a", 1]]), named("index"));
  const get = (path: string, accept = "application/json") =>
    server.fetch(`/v1/stores/main/${path}`, { headers: { accept } });
  const decoded = async (name: string, parameter = "") =>
    decode(await (await get(`objects/${name}`, `application/x-plasmid${parameter}`)).bytes()) as Catalog;
  expectVersion(await decoded("catalog"), 1);
  expect(Object.keys((await (await get("objects/catalog")).json()) as object)).toEqual([...catalog.keys()]);
  expect(await (await get("objects/catalog?entry=sku-1&entry=sku")).json()).toBe("sku--1");
  const copies = [decoded("rows"), decoded("rows", "; format=2"), decoded("rows", "; format=3"), decoded("index")];
  expect((await Promise.all(copies)).map(copy => layoutOf(copy).version)).toEqual([2, 2, 2, 2]);
  const size = { partBytes: expect.closeTo(catalog.byteLength, -4) };
  const preview = (await (await get("preview?name=catalog")).json()) as object;
  expect(preview).toMatchObject({ object: size, value: { kind: "tree" } });
  expect(JSON.stringify(preview)).toContain("sku--1");
  expect(await (await get("objects?prefix=catalog")).json()).toMatchObject({ objects: [size] });
});

test("a cache counts a version's parts against decodedBytes", () => {
  for (const [decodedBytes, isKept] of [
    ["100KiB", false],
    ["10MiB", true],
  ] as const) {
    const options = { capacity: "4MiB", decoded: "shared", decodedBytes, lifetime: "last-close", directory } as const;
    using cache = Cache.open<Catalog>(freshName().replace("/", "-"), options);
    cache.set("en", newVersion());
    expect(Object.is(cache.get("en"), cache.get("en"))).toBe(isKept);
  }
});

describe("in a store that spills", () => {
  const READS: Record<string, (store: Store) => unknown> = {
    get: store => store.get("catalog"),
    "get of a list": async store => (await store.get(["catalog"]))[0],
    getSync: store => store.getSync("catalog"),
    peek: store => store.peek("catalog"),
    lease: store => store.lease("catalog").value,
    current: store => store.current("catalog").value,
    follow: async store => (await store.follow("catalog").next()).value,
    update: store => store.update("catalog", old => old!),
    updateAsync: store => store.updateAsync("catalog", old => old!),
  };

  test.each(Object.keys(READS))("%s restores a value and its base", async name => {
    using spill = temporaryFolder("spill");
    const store = freshStore({ spill: spill.path });
    const ref = store.put({ catalog: newVersion(), samples: new Uint8Array(100_000) }, named("catalog"));
    for (const object of [partsOf(store, ref)[0]!, ref]) store.internals.maintenance.evict(object);
    expect(store.stats().spilled).toBe(2);
    expectVersion(((await READS[name]!(sameStore(store))) as { catalog: Catalog }).catalog, 1);
  });

  test("a version is read even if its parts don't fit in memory together", async () => {
    using spill = temporaryFolder("spill");
    const catalog = change(SharedMap.from(products(20_000)), 1);
    const { byteLength } = catalog;
    for (const other of [new Uint8Array(byteLength), "x".repeat(byteLength), SharedMap.from(products(20_000))]) {
      for (const read of ["get", "getSync"] as const) {
        const store = freshStore({ capacity: Math.ceil(1.6 * byteLength), spill: spill.path, fullTimeout: 0 });
        // A collection shares its parts in only one store.
        const copy = change(decode(encode(catalog)) as Catalog, 2);
        const ref = store.put({ copy, other: decode(encode(other)) });
        const found = await (read === "get" ? store.get(ref, { timeout: 20_000 }) : store.getSync(ref));
        expect(found.copy.get("sku-1")).toEqual(product(-1));
      }
    }
  });

  test("a damaged part makes its version unreadable, but not the next version of that name", async () => {
    using spill = temporaryFolder("spill");
    const store = freshStore({ spill: spill.path });
    store.internals.maintenance.evict(partsOf(store, store.put(newVersion(), named("catalog")))[0]!);
    for (const name of readdirSync(spill.path, { recursive: true, encoding: "utf8" })) {
      const file = join(spill.path, name);
      if (statSync(file).size > 100_000) writeFileSync(file, readFileSync(file).fill(7, 50_000, 50_100));
    }
    await expect(store.get("catalog")).rejects.toThrow(ObjectLostError);
    expect(() => store.peek("catalog")).toThrow(/part that this version/);
    const current = store.current<Catalog>("catalog");
    const next = store.follow<Catalog>("catalog").next();
    await Bun.sleep(1);
    store.put(newVersion(), named("catalog"));
    for (const catalog of [current.value, (await next).value]) expectVersion(catalog, 1);
  });
});

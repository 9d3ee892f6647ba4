// Collections in other processes and on disk, and the memory that they need.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { builtLibrary, root } from "../../scripts/paths.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { run } from "../cli/plasmid.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { type Body, startProcess } from "../store/process.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";
import { scaled } from "../support/long.ts";
import { runProgram, runText, temporaryFolder, well } from "../support/program.ts";
import { until } from "../support/until.ts";
import { layoutOf, product, products } from "./support.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

test("a program reads and changes a collection without importing the subpath, also from a bundle", async () => {
  const store = freshStore();
  store.put(SharedMap.from(products(2000)), { name: "catalog", pin: "name" });
  using folder = temporaryFolder("bundle");
  const script = join(folder.path, "reader.ts");
  await Bun.write(
    script,
    `import { Store } from ${JSON.stringify(join(root, "src", "index.ts"))};
    using store = Store.open(${JSON.stringify(store.name)}, { directory: ${JSON.stringify(directory)} });
    store.update("catalog", catalog => catalog.without([catalog.keys().next().value]));
    console.log(store.peek("catalog").getIn("sku-8", "price", "net"));`,
  );
  const outdir = join(folder.path, "out");
  expect(
    Bun.spawnSync([process.execPath, "build", "--target=bun", "--minify", "--outdir", outdir, script]).exitCode,
  ).toBe(0);
  const env = { PLASMID_LIBRARY: builtLibrary("release"), ...process.env };
  for (const program of [script, join(outdir, "reader.js")]) {
    expect(await runProgram(program, folder.path, env)).toEqual({ ...well, stdout: "2\n" });
  }
});

test("collections survive spilling, and a save and a load", async () => {
  const [store, other] = [freshStore({ capacity: "4MiB", spill: spillFolder() }), freshStore()];
  const map = SharedMap.from<string, unknown>([...products(10_000), ["ref", store.put("target")]]);
  for (let i = 0; i < 10; i++) store.put(map, { name: `catalog/${i}`, pin: "name" })[Symbol.dispose]();
  expect(store.stats().spilled).toBeGreaterThan(0);
  using folder = temporaryFolder("save");
  const file = join(folder.path, "saved");
  expect(await run(["save", file, "--store", store.name, "--directory", directory])).toMatchObject({ code: 0 });
  expect(await run(["load", file, "--store", other.name, "--directory", directory])).toMatchObject({ code: 0 });
  for (const from of [store, other]) {
    const read = await from.get<SharedMap<string>>("catalog/0");
    expect([read.get("sku-9999"), await from.get(read.get("ref") as string)]).toEqual([product(9999), "target"]);
  }
});

test("building from a stream and reading need little private memory", async () => {
  const count = scaled(250_000, 2_000_000);
  const { stdout, ...ended } = await runText(`
    import { readFileSync } from "node:fs";
    import { SharedMap } from "plasmid-store/collections";
    const status = field => 1024 * new RegExp(field + ":\\\\s+(\\\\d+)").exec(readFileSync("/proc/self/status", "utf8"))[1];
    async function* rows(count) {
      for (let i = 0; i < count; i++) yield ["key-" + i, { id: i, text: ("text " + i).padEnd(400), tags: [i, i + 1] }];
    }
    await SharedMap.fromAsync(rows(10_000));
    const before = status("VmRSS");
    const map = await SharedMap.fromAsync(rows(${count}));
    const building = (status("VmHWM") - before) / map.byteLength;
    const built = status("VmRSS");
    for (let i = 0; i < ${count}; i++) map.get("key-" + i);
    console.log(JSON.stringify({ building, reading: (status("VmRSS") - built) / map.byteLength }));`);
  expect(ended).toEqual(well);
  const { building, reading } = JSON.parse(stdout);
  expect(building).toBeLessThan(1.5);
  expect(reading).toBeLessThan(0.3);
}, 180_000);

// Members are so small that it takes millions for the compiler's memory to be negligible.
test.each([
  ["a sorted set", "i", true],
  ["a set with a repeated member", "i || 1", false],
])(
  "building %s needs little more memory than the result",
  async (_, member, sorted) => {
    const { stdout, ...ended } = await runText(`
    import { SharedSet } from "plasmid-store/collections";
    function* members(count) {
      for (let i = 0; i < count; i++) yield ${member};
    }
    const build = count => SharedSet.from(members(count), { sorted: ${sorted} });
    build(100_000);
    const before = process.memoryUsage.rss();
    const { byteLength } = build(8_000_000);
    const peak = 1024 * /VmHWM:\\s+(\\d+)/.exec(await Bun.file("/proc/self/status").text())[1];
    console.log((peak - before) / byteLength);`);
    expect(ended).toEqual(well);
    expect(Number(stdout)).toBeLessThan(1.5);
  },
  120_000,
);

test("entries and buffers continue in further chunks", () => {
  const rows = Array.from({ length: 40 }, (_, i) => ({
    text: String(i).repeat(300_000),
    bytes: new Uint8Array(500_000).fill(i),
  }));
  const map = SharedMap.from([...rows.entries(), [1, rows[39]!] as const]);
  const { entries, buffers } = layoutOf(map);
  expect([entries[2].length, buffers![2].length]).toEqual([3, 3]);
  expect(Bun.deepEquals([...map.values()], rows.with(1, rows[39]!))).toBe(true);
  expect(Bun.deepEquals(map.get(38), rows[38])).toBe(true);
});

test(
  "several processes update a map through many merges in a store of three times its size",
  async () => {
    const catalog = SharedMap.from<string, unknown>([["updates", 0], ...products(12_000)]);
    const store = freshStore({ capacity: 3 * catalog.byteLength });
    store.put(catalog, { name: "catalog", pin: "name" })[Symbol.dispose]();
    const body: Body<[string, string, number, boolean]> = async ({ plasmid, say }, directory, name, count, isAsync) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      const change = (old: SharedMap<string> | undefined) => {
        const keys = Array.from({ length: 150 }, () => `sku-${Math.floor(Math.random() * 12_000)}`);
        return old!.with([
          ["updates", Number(old!.get("updates")) + 1],
          ...keys.map(key => [key, old!.get(key)] as const),
        ]);
      };
      for (let i = 0; i < count; i++) await store[isAsync ? "updateAsync" : "update"]("catalog", change);
      say("done");
    };
    const count = scaled(25, 600);
    const children = [false, false, true].map(isAsync => startProcess(body, directory, store.name, count, isAsync));
    for (const child of children) expect(await child.line()).toBe("done");
    const last = store.peek<SharedMap<string>>("catalog")!;
    expect([last.get("updates"), last.get("sku-7"), last.size]).toEqual([3 * count, product(7), 12_001]);
  },
  scaled(60_000, 600_000),
);

test("a current value can be first read with spilled parts and a full store", async () => {
  const store = freshStore({ capacity: "8MiB", spill: spillFolder(), fullTimeout: 0 });
  const current = store.current<SharedMap<string>>("catalog");
  const publish = () =>
    store.put(SharedMap.from(products(20_000)).without(["sku-1"]), { name: "catalog", pin: "name" });
  publish()[Symbol.dispose]();
  await until(() => current.ref !== undefined);
  using _ = store.allocate(Uint8Array, 7.5 * 2 ** 20);
  expect(current.value!.get("sku-7")).toEqual(product(7));
  store.free("catalog");
  expect(current.value).toBeUndefined();
});

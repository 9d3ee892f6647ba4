import { afterEach, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { SharedMap, SharedSet } from "../../src/collections/index.ts";
import { Store } from "../../src/index.ts";
import { PATIENT } from "../cluster/cluster.ts";
import { fragmentedMap } from "../collections/layers.ts";
import { TestFolder } from "../server/serve.ts";
import { Child, endProcesses } from "../store/process.ts";
import { startDirectory, withoutDirectory } from "../support/directory.ts";
import { timeoutsEnv } from "../support/timeouts.ts";
import { installForTests } from "./installed.ts";
import { clusterFlags, createApp, env, serve, untilJoined } from "./live.ts";
import { LATER_RELEASES } from "./releases.ts";

// Releases before 0.4 read neither parts nor version 2 of collections. For later ones, see processes.spec.ts and nodes.spec.ts.

afterEach(endProcesses);

/** Runs each line of its input with a store, and prints the result or the error. */
const APP = `
  import { Store } from "plasmid-store";
  const store = Store.open("main", { directory: process.argv[2], mustExist: true });
  const run = async line => JSON.stringify(await eval(line));
  for await (const line of console) console.log(await run(line).catch(error => JSON.stringify(error.message)));`;

const rowOf = (id: number) => Object.freeze({ id, kind: `kind ${id % 3}` });
const rowsOf = (length: number) => SharedMap.from(Array.from({ length }, (_, id) => [id, rowOf(id)] as const));

function newShop(store: Store) {
  const changes: [number, unknown][] = [[1, { ref: store.put("in a layer") }]];
  const rows = (rowsOf(5000) as SharedMap<number, unknown>).with(changes).without([2]);
  return { rows, samples: new Float64Array(10_000).fill(2), own: store.put("in the value") };
}

const READ_SHOP = `async ({ rows, samples, own }) =>
  [rows.size, rows.get(7), rows.has(2), samples[9999], await store.get([rows.get(1).ref, own])]`.replaceAll("\n", "");
const SHOP = [4999, rowOf(7), false, 2, ["in a layer", "in the value"]];

async function run(child: Child, line: string): Promise<unknown> {
  child.send(line);
  return await child.json<unknown>();
}

function plasmid(checkout: string, directory: string, args: string[], stdin?: Uint8Array) {
  const command = [process.execPath, join(checkout, "src/cli/main.ts"), ...args, "--directory", directory];
  return Bun.spawnSync(command, { env, stdin });
}

for (const release of LATER_RELEASES.filter(each => !each.isAtLeast("0.4"))) {
  describe.skipIf(!release.runs)(`${release.name} and versions of collections`, () => {
    const installed = installForTests(release);
    const withDirectory = test.skipIf(withoutDirectory);
    const hasCollections = release.isAtLeast("0.3");

    withDirectory(
      "its node gets plain collections",
      async () => {
        await using redis = await startDirectory();
        using app = createApp(installed.path, { "app.js": APP });
        using oldStores = new TestFolder();
        using newStores = new TestFolder();
        const flags = [...clusterFlags(redis, app.path), "--capacity", "16MiB"];
        await using old = await serve(
          installed.path,
          oldStores.path,
          flags,
          hasCollections ? timeoutsEnv(PATIENT) : {},
        );
        await using node = await serve(root, newStores.path, flags, timeoutsEnv(PATIENT));
        await untilJoined(old, node);
        using store = Store.open("main", { directory: newStores.path, mustExist: true });
        const child = new Child(app.command("app.js", oldStores.path), env);
        const parsed = (value: unknown) => `store.parse("${store.put(value).export()}")`;
        if (!hasCollections) {
          // It has no such class, but stores and serves the message.
          const text = await run(
            child,
            `(ref => store.wait([ref]).then(() => store.put([ref], { name: "held", pin: true }) && store.contains(ref)))(${parsed(newShop(store))})`,
          );
          expect(text).toBe(true);
          expect(await run(child, `store.get(${parsed(newShop(store))})`)).toContain("SharedMap");
          return;
        }
        expect(await run(child, `store.get(${parsed(newShop(store))}).then(${READ_SHOP})`)).toEqual(SHOP);
        expect(await run(child, `store.get(${parsed(rowsOf(3))}).then(rows => rows.get(2))`)).toEqual(rowOf(2));
        expect(await run(child, `store.get(${parsed(SharedSet.from([["a"]]))})`)).toContain("see the server's log");
        await old.logged("arrays as keys");
      },
      60_000,
    );

    if (!hasCollections) return;

    test("its process reads a name that is being updated, and finds the store intact", async () => {
      using app = createApp(installed.path, { "app.js": APP });
      using stores = new TestFolder();
      using store = Store.open("main", { directory: stores.path, capacity: "16MiB" });
      const count = () => store.update<number>("count", (old = 0) => old + 1, { pin: "name" });
      const child = new Child(app.command("app.js", stores.path), env);
      count();
      let isDone = false;
      const readInOrder = `(seen => seen.every((n, i) => i === 0 || n >= seen[i - 1]))(Array.from({ length: 20000 }, (_, i) => (store.put(i, { name: "own", replace: true }), store.peek("count"))))`;
      const reading = run(child, readInOrder).finally(() => (isDone = true));
      for (; !isDone; await Bun.sleep(1)) for (let i = 0; i < 100; i++) count();
      const last = count();
      expect([await reading, await run(child, `(store.check(), store.peek("count"))`)]).toEqual([true, last]);
    }, 60_000);

    test("its process refuses a derived collection in a shared store, unless it was written with format 2", async () => {
      using app = createApp(installed.path, { "app.js": APP });
      using stores = new TestFolder();
      using store = Store.open("main", { directory: stores.path, capacity: "16MiB" });
      using older = Store.open("main", { directory: stores.path, format: 2 });
      const shop = store.put(newShop(store), { name: "shop", pin: true });
      older.put(newShop(older), { name: "plain", pin: true });
      const child = new Child(app.command("app.js", stores.path), env);
      expect(await run(child, 'store.get("shop")')).toContain("format version 3");
      expect(await run(child, `store.get("plain").then(${READ_SHOP})`)).toEqual(SHOP);
      await child.kill();
      store.check();
      expect(store.peek(shop)!.rows.size).toBe(4999);
    }, 30_000);

    test("its plasmid load refuses them, unless the store was saved with --format-2", async () => {
      using app = createApp(installed.path, { "app.js": APP });
      using saved = new TestFolder();
      using target = new TestFolder();
      using store = Store.open("main", { directory: saved.path, capacity: "16MiB" });
      store.put(newShop(store), { name: "shop", pin: true });
      const load = (...flags: string[]) =>
        plasmid(
          installed.path,
          target.path,
          ["load", "-"],
          plasmid(root, saved.path, ["save", "main", "-", ...flags]).stdout,
        );
      expect(load().stderr.toString()).toContain("a newer version may have written it");
      expect(load("--format-2").exitCode).toBe(0);
      const child = new Child(app.command("app.js", target.path), env);
      expect(await run(child, `store.get("shop").then(${READ_SHOP})`)).toEqual(SHOP);
    }, 30_000);
  });
}

for (const release of LATER_RELEASES.filter(each => each.isAtLeast("0.4"))) {
  describe.skipIf(!release.runs)(`${release.name} and versions of collections`, () => {
    const installed = installForTests(release);

    test("its process reads and changes a map with slices, a tail and a dead ref", async () => {
      using app = createApp(installed.path, { "app.js": APP });
      using stores = new TestFolder();
      const [opened, entries] = fragmentedMap(capacity => Store.open("main", { directory: stores.path, capacity }));
      using store = opened;
      const child = new Child(app.command("app.js", stores.path), env);
      const read = `store.get("fragmented").then(map => [...map.keys()].slice(1).map(key => [key, map.get(key)]))`;
      expect(await run(child, read)).toEqual(entries);
      expect(await run(child, `store.contains(store.peek("fragmented").get("photo"))`)).toBe(false);
      // Release 0.4 merges the slices at its first update, which needs room, and a dead ref would fail that.
      store.resize("16MiB");
      expect(await run(child, `store.update("fragmented", map => map.without(["photo"])).size`)).toBe(entries.length);
      expect([...store.update<SharedMap>("fragmented", old => old!.with([["new", 1]]))]).toEqual([
        ...entries,
        ["new", 1],
      ]);
      store.check();
    }, 60_000);
  });
}

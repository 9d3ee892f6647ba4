import { expect, test } from "bun:test";
import { join } from "node:path";
import { AbortedError, NodeUnavailableError, Store } from "../src/index.ts";
import { Pool } from "../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "./server/serve.ts";
import { notAdopted } from "./store/warnings.ts";
import { runExample } from "./support/sandbox.ts";
import { examplesOf, type Section } from "./support/snippets.ts";

// The programs of the README and the tutorial, started in other orders than the pages show.

const AWAIT_STORE = '$ until [ -e "$PLASMID_DIRECTORY/shop.plasmid" ]; do sleep 0.02; done';
const CHECK_CAPACITY = '$ bun plasmid stat shop --json\n…"capacity":33554432…';

/** Runs terminal commands among the files of the first or last section of a page that has `file`. */
function run(page: string, file: string, commands: string[], isLast = false): Promise<void> {
  const sections = examplesOf(page).flatMap(example => example.sections);
  const { files } = sections[isLast ? "findLast" : "find"](({ files }) => files.has(file)) as Section;
  const text = [...commands, CHECK_CAPACITY, "$ kill $(jobs -p); wait", "$ bun plasmid destroy shop"].join("\n");
  return runExample({
    title: page,
    sections: [{ files, steps: [{ place: page, language: "console", text, file: undefined }] }],
  });
}

/** Waits until a file has a line, and prints it. */
const show = (file: string) => `$ until [ -s ${file} ]; do sleep 0.02; done; cat ${file}`;

const LOAD = "$ bun load.ts 20\npublished 100000 products";
const SERVER = "$ echo started; exec bun server.ts > server.log 2>&1 &\nstarted";
const LISTENING = `${show("server.log")}\nlistening on …`;

test("the README's reader may start before its writer", async () => {
  const reader = "$ echo started; bun reader.ts > out 2>&1; exec sleep 600 &\nstarted";
  await run("README.md", "reader.ts", [reader, AWAIT_STORE, "$ bun writer.ts", `${show("out")}\nEUR 8.5`]);
}, 120_000);

test("the tutorial's first server may start before the loader", async () => {
  const get = '$ curl -s localhost:3000/products/sku-17\n{"name":"chair 17","price":20}';
  await run("docs/start/tutorial.md", "server.ts", [SERVER, AWAIT_STORE, LOAD, LISTENING, get]);
}, 120_000);

const PROGRAMS = { load: LOAD, server: SERVER, serve: "$ bun plasmid serve shop --workers 1 --modules . &\n… ready …" };

for (const order of [
  ["server", "serve", "load"],
  ["server", "load", "serve"],
  ["serve", "server", "load"],
  ["serve", "load", "server"],
  ["load", "server", "serve"],
] as const) {
  test(`the tutorial's programs may start in the order ${order.join(", ")}`, async () => {
    const search = '$ curl -s localhost:3000/search/lamp\n{"count":25000,"cached":false}';
    const commands = [...order.map(name => PROGRAMS[name]), LISTENING, search, "$ bun plasmid destroy cache/searches"];
    await run("docs/start/tutorial.md", "pool.ts", commands, true);
  }, 120_000);
}

test("Pool.connect waits for a server, which makes an existing store adopt its options", async () => {
  using folder = new TestFolder();
  using spill = new TestFolder();
  const directory = folder.path;
  using reader = Store.open("main", { directory });
  const stop = new AbortController();
  const connecting = Pool.connect("main", { directory, timeout: "2m", signal: stop.signal });
  const modules = join(import.meta.dir, "tasks");
  const args = ["--capacity", "8MiB", "--spill", spill.path, "--workers", "1", "--modules", modules];
  await using server = await ServeProcess.start(directory, args);
  await using pool = await connecting;
  stop.abort();
  expect(await pool.trace()).toBeArray();
  expect(reader.stats()).toMatchObject({ capacity: 8 * 2 ** 20, spillDirectories: 1 });
  expect(server.log).not.toMatch(/not applied|Warning/);
}, 120_000);

test("Pool.connect stops waiting at its timeout or signal, and does not wait without either", async () => {
  using folder = new TestFolder();
  const directory = folder.path;
  await expect(Pool.connect("main", { directory })).rejects.toThrow(NodeUnavailableError);
  await expect(Pool.connect("main", { directory, timeout: 50 })).rejects.toThrow(NodeUnavailableError);
  for (const signal of [AbortSignal.abort(), AbortSignal.timeout(50)])
    await expect(Pool.connect("main", { directory, signal })).rejects.toThrow(AbortedError);
});

test("an explicit maxClients overrides the default that a pool has set", async () => {
  using folder = new TestFolder();
  await using pool = await Pool.open("main", { directory: folder.path, workers: 0 });
  const [store, warnings] = await notAdopted(() => Store.open("main", { directory: folder.path, maxClients: 200 }));
  store.close();
  expect([pool.store.stats().maxClients, warnings]).toEqual([200, []]);
});

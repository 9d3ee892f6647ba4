import { afterAll, beforeAll, expect, test } from "bun:test";
import { cpSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { installNode } from "../../scripts/node/install.ts";
import { Cache } from "../../src/cache/index.ts";
import { processesWith, serve } from "../frameworks/server.ts";
import { TestFolder } from "../server/serve.ts";
import { pack } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";
import { FRAMEWORKS_PAGE, filesOf } from "../support/snippets.ts";
import { until } from "../support/until.ts";

const folder = temporaryFolder("nitro");
const project = join(folder.path, "project");
const node = await installNode();

const CONFIG = filesOf(FRAMEWORKS_PAGE, "Nitro and Nuxt")["nitro.config.js"]!;

/** Besides the driver, the routes use parts of the package that it loads on demand: collections, and the parser. */
const ROUTES = {
  cached: "export default defineCachedEventHandler(() => crypto.randomUUID(), { maxAge: 3600 });",
  keys: 'export default defineEventHandler(() => useStorage("cache").getKeys());',
  store: `import { Store } from "plasmid-store";
    import { decode, encode } from "plasmid-store/codec";
    import { SharedMap } from "plasmid-store/collections";
    export default defineEventHandler(() => {
      const store = Store.open("main", { capacity: "4MiB" });
      const double = decode(encode(x => 2 * x, { code: true }), { code: true });
      return [double(store.peek(store.put(SharedMap.from([["half", 21]]))).get("half"))];
    });`,
  packaged: `import { openPool, square } from "jobs";
    export default defineEventHandler(async () => [await (await openPool()).run(square, 7)]);`,
  missing: "export default defineCachedEventHandler(() => { throw createError({ statusCode: 404 }); });",
  merged: 'export default defineEventHandler(() => import("../lib/tasks.ts").then(() => "", String));',
};

const TASKS = filesOf(FRAMEWORKS_PAGE, "Tasks")["lib/tasks.js"]!;

async function succeed(command: string[], env: Record<string, string> = {}): Promise<void> {
  expect(await run(command, { cwd: project, env })).toMatchObject({ code: 0 });
}

beforeAll(async () => {
  const tarball = await pack(folder.path);
  // The lockfile there pins Nitro and all its dependencies.
  cpSync(join(import.meta.dir, "nitro"), project, { recursive: true });
  await succeed([process.execPath, "add", "--ignore-scripts", "--cache-dir", join(folder.path, "cache"), tarball]);
  await Bun.write(
    join(project, "nitro.config.js"),
    CONFIG.replace("export default {", '$& compatibilityDate: "2025-01-01",'),
  );
  await Bun.write(join(project, "lib", "tasks.ts"), TASKS);
  await Bun.write(join(project, "node_modules", "jobs", "index.js"), TASKS);
  const manifest = { name: "jobs", version: "1.0.0", type: "module", exports: "./index.js" };
  await Bun.write(join(project, "node_modules", "jobs", "package.json"), JSON.stringify(manifest));
  for (const [name, text] of Object.entries(ROUTES)) await Bun.write(join(project, "routes", `${name}.js`), text);
}, 600_000);

afterAll(() => folder[Symbol.dispose](), 120_000);

test.each([
  ["bun", "Node.js", "node"],
  ["bun", "Bun", process.execPath],
  ["node-server", "Node.js", "node"],
])(
  "servers that Nitro builds for %s on %s share their cache",
  async (preset, name, runtime) => {
    using stores = new TestFolder();
    await succeed([runtime, "node_modules/.bin/nitro", "build", "--preset", preset], {
      PLASMID_DIRECTORY: stores.path,
    });
    expect(readdirSync(stores.path)).toEqual([]);
    // Outside the project, the output has only the files that Nitro traced.
    const output = join(folder.path, `${preset} on ${name}`);
    renameSync(join(project, ".output"), output);
    const bun = [process.execPath, "--no-install"];
    await using first = await serve([...bun, "server/index.mjs"], output, stores.path);
    await using second = await serve([...(preset === "bun" ? bun : [node]), "server/index.mjs"], output, stores.path);
    const value = await first.get("/cached");
    expect(value).toHaveLength(36);
    await until(async () => (await second.get("/keys")).includes("cached"));
    expect([await second.get("/cached"), await second.get("/store")]).toEqual([value, "[42]"]);
    expect(await second.get("/packaged")).toBe("[49]");
    expect(await second.get("/merged")).toMatch(/Nitro and Nuxt merge.*package in node_modules/);
    expect([await first.statusOf("/missing"), await second.statusOf("/missing")]).toEqual([404, 404]);
    expect([await first.terminate(), await second.terminate()]).toEqual(["", ""]);
  },
  600_000,
);

test("the development server uses the real driver on Node.js, and stops the workers of its old code", async () => {
  using stores = new TestFolder();
  const dev = [node, "node_modules/.bin/nitro", "dev", "--host", "127.0.0.1", "--port", "$PORT"];
  await using server = await serve(dev, project, stores.path);
  const value = await server.get("/cached");
  expect(value).toHaveLength(36);
  using cache = Cache.open("site", { directory: stores.path });
  await until(() => [...cache.keys()].some(key => key.includes("cached")));
  const processes = () => processesWith(`PLASMID_DIRECTORY=${stores.path}`);
  const before = processes();
  expect([await server.get("/packaged"), await server.statusOf("/missing")]).toEqual([
    expect.stringContaining("49"),
    404,
  ]);
  const workers = processes().filter(pid => !before.includes(pid));
  expect(workers).not.toEqual([]);
  // Nitro replaces the thread that runs the application.
  await Bun.write(join(project, "routes", "packaged.js"), ROUTES.packaged.replace("7", "8"));
  await until(async () => /^\[\s*64\s*]$/.test(await (await fetch(`${server.url}/packaged`)).text()));
  expect(await server.get("/cached")).toBe(value);
  await until(() => !processes().some(pid => workers.includes(pid)));
  await server.terminate();
}, 600_000);

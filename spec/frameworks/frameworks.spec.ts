// Runs the recipes of docs/guides/frameworks.md with the tarball, through start, request, error, reload and SIGTERM.
// That of Nitro is in spec/unstorage/nitro.spec.ts.
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { installNode } from "../../scripts/node/install.ts";
import { TestFolder } from "../server/serve.ts";
import { freePort } from "../support/directory.ts";
import { pack } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";
import { writeFile } from "../support/sandbox.ts";
import { FRAMEWORKS_PAGE, filesOf, snippetsOf } from "../support/snippets.ts";
import { until } from "../support/until.ts";
import { copyOf, copyWithOwnHandlers, SITE, startOrigin, visit } from "./next-site.ts";
import { environmentOf, processesWith, type Server, serve } from "./server.ts";

setDefaultTimeout(600_000);

const folder = temporaryFolder("frameworks");
const project = join(folder.path, "project");
const node = await installNode();
const bun = [process.execPath, "--no-install"];
const RUNTIMES: [name: string, runtime: string[]][] = [
  ["Node.js", [node]],
  ["Bun", bun],
];

const recipe = (heading: string) => filesOf(FRAMEWORKS_PAGE, heading);
const ESBUILD = snippetsOf(FRAMEWORKS_PAGE).find(({ text }) => text.startsWith("esbuild "))!.text;
const ESBUILD_PROGRAM = join(project, "node_modules", "@esbuild", `linux-${process.arch}`, "bin", "esbuild");
const tool = (name: string) => join(project, "node_modules", ".bin", name);

/** The recipe's tasks, but the square of 13 fails. */
const FAILING_TASKS = {
  "lib/tasks.js": recipe("Tasks")["lib/tasks.js"]!.replace(
    "n => n * n",
    'n => n === 13 ? Promise.reject(new Error("unlucky")) : n * n',
  ),
};

/** Writes files to a directory of the project, and returns its path. */
function write(directory: string, files: Record<string, string>): string {
  for (const [name, text] of Object.entries(files)) writeFile(join(project, directory, name), text);
  return join(project, directory);
}

/** Runs a command that must succeed and leave no store behind. Returns its output. */
async function succeed(command: string[], cwd: string, env: Record<string, string> = {}): Promise<string> {
  using stores = new TestFolder();
  const { code, output } = await run(command, { cwd, env: { ...environmentOf(stores.path), ...env } });
  if (code !== 0) throw new Error(output);
  expect(readdirSync(stores.path)).toEqual([]);
  return output;
}

const build = (name: string, cwd: string, env = {}) =>
  succeed([node, tool(name), "build"], cwd, { NODE_ENV: "production", ...env });

/** Uses what the package loads on demand: the core, collections and the parser. `useStore()` returns 42. */
const USE_STORE = `import { Store } from "plasmid-store";
  import { decode, encode } from "plasmid-store/codec";
  import { SharedMap } from "plasmid-store/collections";
  export function useStore() {
    using store = Store.open("main", { capacity: "4MiB", lifetime: "last-close" });
    const double = decode(encode(x => 2 * x, { code: true }), { code: true });
    return double(store.peek(store.put(SharedMap.from([["half", 21]]))).get("half"));
  }`;

/** A framework evaluates this module again after an edit, or for each kind of route. `roundTrip()` returns true. */
const POINT = `import { decode, encode, register } from "plasmid-store/codec";
  class Point { x = 1; }
  register("Point", Point);
  export const roundTrip = () => decode(encode(new Point())).x === 1;`;

const COUNTER = `import { actor } from "plasmid-store/tasks";
  export const Counter = actor(import.meta, "Counter", class { add(n) { return n + 1; } });`;

beforeAll(async () => {
  const tarball = await pack(folder.path);
  // The lockfile there pins the frameworks and all their dependencies.
  cpSync(join(import.meta.dir, "project"), project, { recursive: true });
  const add = [process.execPath, "add", "--ignore-scripts", "--cache-dir", join(folder.path, "cache"), tarball];
  await succeed(add, project);
});

afterAll(() => folder[Symbol.dispose]());

test("every block of the page is a file of a tested recipe", () => {
  const headings = ["node:cluster", "Tasks", "PM2", "Next.js", "SvelteKit", "NestJS", "Nitro and Nuxt", "Vitest"];
  const tested = headings.flatMap(heading => Object.values(recipe(heading)));
  const blocks = snippetsOf(FRAMEWORKS_PAGE).map(({ text }) => text);
  expect(blocks.filter(text => text !== ESBUILD)).toEqual(tested);
});

test.each(RUNTIMES)("the processes of node:cluster share a cache on %s", async (_, runtime) => {
  using stores = new TestFolder();
  const failing = '() => request.url === "/fail" ? Promise.reject(new Error("unlucky")) : `';
  const directory = write("cluster", {
    "cluster.js": recipe("node:cluster")["cluster.js"]!.replace("() => `", () => failing),
  });
  await using server = await serve([...runtime, "cluster.js"], directory, stores.path);
  expect(await server.statusOf("/fail")).toBe(500);
  const answers = new Set<string>();
  await until(async () => answers.add(await server.get("/")).size > 1);
  const [first, second] = [...answers].map(answer => answer.split(",")[0]);
  expect(second).toBe(first!);
  expect(await server.terminate()).toContain("unlucky");
  await using restarted = await serve([...runtime, "cluster.js"], directory, stores.path);
  expect([await restarted.get("/"), await restarted.stop()]).toEqual([expect.stringContaining(`${first},`), ""]);
});

test.each(["cluster", "fork"])("PM2 in %s mode logs the output of tasks, and a reload lets them finish", async mode => {
  using stores = new TestFolder();
  // The task for 3 runs until the file "go" exists.
  const body = `async n => {
    if (n === 13) throw new Error("unlucky");
    console.log("out é", n);
    console.error("error é", n);
    while (n === 3 && !process.getBuiltinModule("node:fs").existsSync("go")) await new Promise(go => setTimeout(go, 10));
    return n * n;
  }`;
  const directory = write(`pm2-${mode}`, {
    "server.js": `${recipe("PM2")["server.js"]} process.on("SIGINT", () => console.log("stopping"));`,
    "lib/tasks.js": recipe("Tasks")["lib/tasks.js"]!.replace("n => n * n", body),
  });
  const home = join(folder.path, mode);
  const PORT = String(freePort());
  // The first two prevent its checks for updates.
  const settings = { PM2_DISCRETE_MODE: "true", PM2_DISABLE_VERSION_CHECK: "true", PM2_NO_INTERACTION: "true" };
  // In fork mode, PM2 finds `node` on the PATH.
  const PATH = `${join(node, "..")}:${process.env.PATH}`;
  const env = { ...environmentOf(stores.path), ...settings, PM2_HOME: home, PORT, PATH };
  const pm2 = async (...args: string[]) =>
    expect(await run([node, tool("pm2"), ...args], { cwd: directory, env })).toMatchObject({ code: 0 });
  const get = async (n: number) => (await fetch(`http://127.0.0.1:${PORT}/${n}`, { keepalive: false })).text();
  const log = (name: string) => (existsSync(join(home, name)) ? readFileSync(join(home, name), "utf8") : "");

  await using daemon = new AsyncDisposableStack();
  daemon.defer(() => pm2("kill"));
  const instances = mode === "cluster" ? ["-i", "2"] : [];
  await pm2("start", "server.js", ...instances, "--kill-timeout", "120000", "--merge-logs");
  await until(async () => (await get(2).catch(String)) === "4");
  expect((await fetch(`http://127.0.0.1:${PORT}/13`, { keepalive: false })).status).toBe(500);
  const slow = get(3);
  await until(
    () => log("logs/server-out.log").includes("out é 3") && log("logs/server-error.log").includes("error é 3"),
  );
  const reloaded = pm2("reload", "server");
  await until(() => log("logs/server-out.log").includes("stopping"));
  write(`pm2-${mode}`, { go: "" });
  expect(await slow).toBe("9");
  await reloaded;
  await until(async () => (await get(2).catch(String)) === "4");
  // Each task ran once: the new processes use the cache of the old ones.
  expect(log("logs/server-out.log").match(/out é \d/g)).toEqual(["out é 2", "out é 3"]);
  expect(log("pm2.log")).not.toContain("é");
  await daemon.disposeAsync();
  await until(() => processesWith(`PM2_HOME=${home}`).length === 0);
});

describe("esbuild", () => {
  const writeApp = () => write("esbuild", { ...FAILING_TASKS, ...recipe("PM2") });
  const esbuild = (command: string) => succeed([ESBUILD_PROGRAM, ...command.trim().split(" ").slice(1)], writeApp());

  test.each([ESBUILD, `${ESBUILD.trim()} --minify`])(
    "a server runs its tasks without their sources: %s",
    async command => {
      await esbuild(command);
      rmSync(join(project, "esbuild", "lib"), { recursive: true });
      for (const [, runtime] of RUNTIMES) {
        using stores = new TestFolder();
        await using server = await serve([...runtime, "dist/server.js"], join(project, "esbuild"), stores.path);
        expect([await server.statusOf("/13"), await server.get("/7")]).toEqual([500, "49"]);
        expect(await server.terminate()).toContain("unlucky");
      }
    },
  );

  test.each(RUNTIMES)("a class in a chunk warns that its name is unstable on %s", async (_, runtime) => {
    write("esbuild", {
      "lib/money.js": "export class Money {}",
      "lib/prices.js": 'import { Money } from "./money.js"; export const price = () => new Money();',
      "shop.js": `import { Store } from "plasmid-store"; import { Money } from "./lib/money.js";
        using store = Store.open("main", { capacity: "4MiB", lifetime: "last-close" });
        for (let i = 0; i < 2; i++) if (!(store.peek(store.put(new Money())) instanceof Money)) throw new Error("lost");`,
    });
    await esbuild(ESBUILD.replace("server.js lib/tasks.js", "shop.js lib/prices.js"));
    const output = await succeed([...runtime, "dist/shop.js"], writeApp());
    expect(output.match(/PLASMID_.*/g)).toEqual([
      expect.stringMatching(/^PLASMID_UNSTABLE_NAME.* Money .*dist\/chunk-/),
    ]);
  });

  test.each(RUNTIMES)("a worker that starts the server suggests --splitting on %s", async (_, runtime) => {
    write("esbuild", {
      "merged.js": `import { errorMonitor } from "node:events";
        import { createServer } from "node:http";
        import { openPool, square } from "./lib/tasks.js";
        const server = createServer().listen(process.env.TAKEN ?? 0, "127.0.0.1", async () => {
          process.env.TAKEN = server.address().port;
          const pool = await openPool();
          await pool.run(square, 2).catch(error => console.log("rejected:", error.message));
          await pool.close();
          server.close();
        });
        if (process.argv[2] === "exit") server.on("error", error => { console.error(error); process.exit(1); });
        await new Promise(resolve => server.on("listening", resolve).on(errorMonitor, resolve));`,
    });
    await esbuild(ESBUILD.replace("server.js lib/tasks.js", "merged.js"));
    using stores = new TestFolder();
    const outputOf = async (mode: string) =>
      (await run([...runtime, "dist/merged.js", mode], { cwd: writeApp(), env: environmentOf(stores.path) })).output;
    expect(await outputOf("throw")).toMatch(/EADDRINUSE.*entry point and pass --splitting/s);
    expect(await outputOf("exit")).toMatch(/rejected:.*EADDRINUSE.*entry point and pass --splitting/s);
  });
});

test("a single executable application uses stores, and refuses tasks and workers at once", async () => {
  const directory = write("sea", {
    "sea.json": JSON.stringify({ main: "main.cjs", output: "app", disableExperimentalSEAWarning: true }),
    "main.cjs": `const load = require("node:module").createRequire(process.execPath);
      const { Pool, task } = load("plasmid-store/tasks");
      console.log(load("./use-store.js").useStore());
      try { task({}, "one", () => 1); } catch (error) { console.log(error.message); }
      Pool.open("sea", { workers: 1 }).catch(error => console.log(error.code, error.message));`,
    "use-store.js": USE_STORE,
  });
  await succeed([await installNode(), "--build-sea", "sea.json"], directory);
  expect((await succeed([join(directory, "app")], directory)).split("\n")).toEqual([
    "42",
    expect.stringMatching(/single executable application.*Run the application with node/),
    expect.stringMatching(/^ERR_PLASMID_PLATFORM .*cannot start workers.*with node/),
    "",
  ]);
});

test.each(RUNTIMES)("Vitest runs the recipe and the tests of the testing guide on %s", async (name, runtime) => {
  const guide = snippetsOf("docs/guides/testing.md").flatMap(({ file, text }) =>
    file === undefined ? [] : [[file, text.replace(/"(bun|node):test"/, '"vitest"').replaceAll(/\bjest\b/g, "vi")]],
  );
  const directory = write("vitest", {
    ...Object.fromEntries(guide),
    ...recipe("Tasks"),
    ...recipe("Vitest"),
    "vitest.config.js": `export default {
      resolve: { alias: { "@lib": import.meta.dirname + "/lib" } },
      test: { testTimeout: 120_000, fileParallelism: false },
    };`,
    "lib/point.js": POINT,
    "lib/counter.js": COUNTER,
    "lib/other-point.js": POINT,
    "lib/aliased.js": `import { task } from "plasmid-store/tasks";
      import "@lib/point.js";
      export const aliased = task(import.meta, "aliased", () => 1);`,
    "more.test.js": `import { Pool } from "plasmid-store/tasks";
      import { expect, test, vi } from "vitest";
      import { aliased } from "./lib/aliased.js";
      import { Counter } from "./lib/counter.js";
      test("runtime", () => expect(process.versions.bun === undefined ? "Node.js" : "Bun").toBe("${name}"));
      test("actors, and modules that need Vite", async () => {
        await using pool = await Pool.open("more", { workers: 1, lifetime: "last-close" });
        expect(await (await Counter.create()).add(1)).toBe(2);
        await expect(pool.run(aliased)).rejects.toThrow(/@lib.* cannot rely on one for aliases/s);
      });
      test("modules can be evaluated again", async () => {
        vi.useFakeTimers();
        for (let i = 0; i < 2; i++) {
          vi.resetModules();
          await import("./lib/tasks.js");
          expect((await import("./lib/point.js")).roundTrip()).toBe(true);
        }
        await expect(import("./lib/other-point.js")).rejects.toThrow("already registered");
      });`,
  });
  expect(await succeed([...runtime, tool("vitest"), "run"], directory)).toMatch(/Tests +8 passed \(8\)/);
});

describe("SvelteKit", () => {
  const writeApp = () =>
    write("svelte", {
      ...FAILING_TASKS,
      ...recipe("SvelteKit"),
      "package.json": readFileSync(join(project, "package.json"), "utf8"),
      "vite.config.js": `import adapter from "@sveltejs/adapter-node";
        import { sveltekit } from "@sveltejs/kit/vite";
        export default { plugins: [sveltekit({ adapter: adapter() })], optimizeDeps: { noDiscovery: true } };`,
      "src/app.html": "%sveltekit.head%<div>%sveltekit.body%</div>",
      "lib/point.js": POINT,
      "src/routes/fresh/+server.js": `import { roundTrip } from "../../../lib/point.js";
        import { openPool, square } from "../../../lib/tasks.js";
        export const GET = async () => Response.json([await (await openPool()).run(square, 2), roundTrip()]);`,
      "src/routes/fail/+server.js": `import { openPool, square } from "../../../lib/tasks.js";
        export const GET = async () => Response.json(await (await openPool()).run(square, 13));`,
      // What SvelteKit's error() throws is no Error, and the build inlines its class.
      "src/routes/missing/+server.js": `import { error } from "@sveltejs/kit";
        import { Cache } from "plasmid-store/cache";
        export const GET = () => Cache.open("squares", { errorTtl: "1h" }).getOrSet("missing", () => error(404));`,
    });

  test("a build runs on Node.js and on Bun", async () => {
    const app = writeApp();
    await build("vite", app);
    using stores = new TestFolder();
    for (const [, runtime] of RUNTIMES) {
      await using server = await serve([...runtime, "build/index.js"], app, stores.path);
      expect([await server.get("/square"), await server.statusOf("/fail")]).toEqual(["49", 500]);
      expect([await server.statusOf("/missing"), await server.get("/fresh")]).toEqual([404, "[4,true]"]);
      expect(await server.terminate()).toContain("unlucky");
    }
  });

  test.each(RUNTIMES)("Vite's development server reloads tasks and classes on %s", async (_, runtime) => {
    using stores = new TestFolder();
    const dev = [...runtime, tool("vite"), "dev", "--host", "127.0.0.1", "--port", "$PORT"];
    await using server = await serve(dev, writeApp(), stores.path);
    expect([await server.get("/square"), await server.get("/fresh")]).toEqual(["49", "[4,true]"]);
    expect(await server.statusOf("/fail")).toBe(500);
    write("svelte", { "lib/tasks.js": "a syntax error" });
    await until(async () => (await server.statusOf("/fresh")) === 500);
    write("svelte", { "lib/point.js": POINT.replace("=== 1", "+ 1") });
    await until(async () => {
      // Vite's watcher drops a change that follows another within 50 ms, so save until it has noticed.
      write("svelte", { "lib/tasks.js": recipe("Tasks")["lib/tasks.js"]!.replace("n * n", "n * n * n") });
      return (await server.statusOf("/fresh")) === 200;
    });
    await until(async () => (await (await fetch(`${server.url}/fresh`)).text()) === "[8,2]");
    await server.terminate();
  });
});

test("NestJS injects an actor, and its processes on Node.js and Bun share a 404", async () => {
  const { "src/main.ts": main, "src/hits.ts": hits } = recipe("NestJS");
  const routes = `@Get("fail") fail() { return this.hits.fail(); }
    @Get("missing") missing() {
      return Cache.open("pages", { capacity: "4MiB", errorTtl: "1h" }).getOrSet("missing", () => {
        console.error("computed");
        throw new NotFoundException();
      });
    }`;
  const directory = write("nest", {
    "tsconfig.json": JSON.stringify({ compilerOptions: { experimentalDecorators: true } }),
    "src/hits.ts": hits!.replace("add() {", 'fail() { throw new Error("unlucky"); } $&'),
    "src/main.ts": `import { NotFoundException } from "@nestjs/common"; import { Cache } from "plasmid-store/cache";
      ${main!.replace('@Get("hits")', `${routes} $&`)}`,
  });
  await succeed([ESBUILD_PROGRAM, "src/main.ts", "src/hits.ts", "--outdir=dist"], directory);
  using stores = new TestFolder();
  // The second server is a restart, as with `nest start --watch`, and gets the error that the first one has stored.
  for (const [i, [, runtime]] of RUNTIMES.entries()) {
    await using server = await serve([...runtime, "dist/main.js"], directory, stores.path);
    expect([await server.get("/hits"), await server.statusOf("/fail"), await server.get("/hits")]).toEqual([
      "1",
      500,
      "2",
    ]);
    expect(await server.statusOf("/missing")).toBe(404);
    expect((await server.terminate()).includes("computed")).toBe(i === 0);
  }
});

describe("a bundle for Node.js that inlines the package", () => {
  const bundle = async (format: "esm" | "cjs", main: string) => {
    const directory = write("inlined", { "main.js": main, "use-store.js": USE_STORE, ...recipe("Tasks") });
    const file = join(directory, format === "esm" ? "out.mjs" : "out.cjs");
    await succeed(
      [node, tool("rolldown"), "main.js", "--platform", "node", "--format", format, "--file", file],
      directory,
    );
    return file;
  };

  test.each(["esm", "cjs"] as const)("as %s, loads the installed copy, or suggests bundler settings", async format => {
    const file = await bundle(format, 'import { useStore } from "./use-store.js"; console.log(useStore());');
    const alone = join(folder.path, `alone.${format === "esm" ? "mjs" : "cjs"}`);
    cpSync(file, alone);
    for (const [, runtime] of RUNTIMES) {
      expect(await succeed([...runtime, file], "/")).toBe("42\n");
      const failure = succeed([...runtime, alone], "/");
      await expect(failure).rejects.toThrow(/PlatformError.*serverExternalPackages.*ssr\.external.*--external/);
    }
  });

  test("as cjs, says why a task has no module", async () => {
    const file = await bundle("cjs", 'import "./lib/tasks.js";');
    await expect(succeed([node, file], "/")).rejects.toThrow("A bundler may have emptied import.meta");
  });
});

test.each(["15.5.31", "16.3.8", "17.1.0"])("on Next.js %s, the handler warns and opens no store", async version => {
  const directory = write(`next-${version}`, {
    "cache-handler.js": readFileSync(
      join(project, "node_modules/plasmid-store/examples/next/cache-handler.js"),
      "utf8",
    ),
    "node_modules/next/package.json": JSON.stringify({ version }),
    // The only module that all versions have.
    "node_modules/next/dist/server/lib/incremental-cache/file-system-cache.js":
      "exports.default = class { get(key) { return key; } };",
    "main.js": `import Handler from "./cache-handler.js";
      for (const key of ["a", "b"]) console.warn(await new Handler({ serverDistDir: "." }).get(key));`,
  });
  for (const [, runtime] of RUNTIMES)
    expect(await succeed([...runtime, "main.js"], directory)).toEndWith(`16.x, but ${version} is installed.\na\nb\n`);
});

describe("the standalone output of Next.js, without its project", () => {
  const output = join(folder.path, "standalone");
  const oracle = join(folder.path, "oracle");
  /** Servers write to their directory, so each visit starts from a copy of the build. */
  const copyOfOutput = (name: string) => copyOf(output, join(folder.path, name));
  const route = (imports: string, value: string) =>
    `${imports}\nexport const GET = async request => Response.json(${value});`;

  beforeAll(async () => {
    // A second copy of the package, which is not external, so that one build tests both ways.
    const modules = join(project, "node_modules");
    cpSync(join(modules, "plasmid-store"), join(modules, "inlined"), { recursive: true });
    write(".", {
      ...FAILING_TASKS,
      ...recipe("Next.js"),
      ...SITE,
      // Unlike cacheComponents, this allows "use cache" beside the older ways to cache, so one build has them all.
      "next.config.js": recipe("Next.js")
        ["next.config.js"]!.replace("export default {", "$& experimental: { useCache: true },")
        .replace('"./lib/tasks.js"', '$&, "./lib/prices.js", "./lib/money.js"'),
      "cache-handler.js": readFileSync(join(modules, "plasmid-store", "examples", "next", "cache-handler.js"), "utf8"),
      "lib/external.js": USE_STORE,
      "lib/inlined.js": USE_STORE.replaceAll("plasmid-store", "inlined"),
      "lib/point.js": POINT,
      "lib/counter.js": COUNTER,
      "app/layout.js": "export default function Layout({ children }) { return <html><body>{children}</body></html>; }",
      "app/page.js": `import { unstable_cache } from "next/cache";
        import { roundTrip } from "../lib/point.js";
        const data = unstable_cache(async () => crypto.randomUUID(), ["data"], { tags: ["data"] });
        export default async function Page() {
          return <p>{["page", crypto.randomUUID(), await data(), roundTrip()].join(" ")}</p>;
        }`,
      "app/store/route.js": route(
        'import { useStore } from "../../lib/external.js"; import { roundTrip } from "../../lib/point.js";',
        "[useStore(), roundTrip()]",
      ),
      "app/inlined/route.js": route('import { useStore } from "../../lib/inlined.js";', "useStore()"),
      "app/undeployed/route.js": route(
        'import { Counter } from "../../lib/counter.js"; import { openPool } from "../../lib/tasks.js";',
        "await openPool().then(() => Counter.create()).catch(String)",
      ),
      "lib/money.js": `import { register } from "plasmid-store";
        export class Money {} export class Order {} register("Order", Order);`,
      "lib/prices.js": `import { task } from "plasmid-store/tasks"; import { Money, Order } from "./money.js";
        export const order = task(import.meta, "order", () => new Order());
        export const price = task(import.meta, "price", () => new Money());`,
      "app/classes/route.js": route(
        `import { Money, Order } from "../../lib/money.js"; import { order, price } from "../../lib/prices.js";
        import { openPool } from "../../lib/tasks.js";
        const run = async task => (await openPool()).run(task);`,
        "[(await run(order)) instanceof Order, (await run(price)) instanceof Money, (await run(order)) instanceof Order]",
      ),
      "app/fail/route.js": route(
        'import { openPool, square } from "../../lib/tasks.js";',
        "await (await openPool()).run(square, 13)",
      ),
      "app/path/route.js": route('import { revalidatePath } from "next/cache";', 'revalidatePath("/") ?? 0'),
      "app/tag/route.js": route('import { revalidateTag } from "next/cache";', 'revalidateTag("data", "max") ?? 0'),
    });
    using origin = startOrigin("build");
    // A warning about the handler would name it.
    expect(await build("next", project, { ORIGIN: origin.url })).not.toContain("cache-handler.js:");
    // The external copy alone would deploy these dependencies.
    expect(readFileSync(join(project, ".next/server/app/inlined/route.js.nft.json"), "utf8")).toContain("/estraverse/");
    renameSync(join(project, ".next", "standalone"), output);
    copyWithOwnHandlers(output, oracle);
    // This must be the last use of the project.
    rmSync(project, { recursive: true });
  });

  /** Visits the site with a new origin, whose URL the servers get. */
  async function visitWith(runtimes: string[][], directories: string[], stores: string) {
    using origin = startOrigin("origin");
    await using stack = new AsyncDisposableStack();
    const servers: Server[] = [];
    const env = { ORIGIN: origin.url, NEXT_CACHE_NAME: "site" };
    for (const [i, runtime] of runtimes.entries())
      servers.push(stack.use(await serve([...runtime, "server.js"], directories[i]!, stores, env)));
    const visited = await visit(servers, origin.requests);
    return { visited, errors: withoutSourceMaps((await Promise.all(servers.map(server => server.stop()))).join("")) };
  }

  /** Next.js does not deploy source maps. */
  const withoutSourceMaps = (errors: string) => errors.replaceAll(/^warn: Could not decode sourcemap .*\n/gm, "");

  describe("compared with one server that has the handlers of Next.js", () => {
    let expected: string[];

    beforeAll(async () => {
      using stores = new TestFolder();
      const { visited, errors } = await visitWith([[node]], [oracle], stores.path);
      expect([errors, readdirSync(stores.path)]).toEqual(["", []]);
      expected = visited;
      // Guards against a site that caches nothing, or never reaches its origin.
      expect(expected.filter(line => line.startsWith("/item/") && line.includes("origin items 1"))).toHaveLength(20);
      expect(expected[0]).toMatch(/^\/built 200 HIT .*middleware.* build built 1/);
    });

    test("servers on Node.js and Bun that take turns give the same responses, with the same origin requests", async () => {
      using stores = new TestFolder();
      // With a directory each, they can share nothing through the disk.
      const directories = [copyOfOutput("first"), copyOfOutput("second")];
      expect(await visitWith([[node], bun], directories, stores.path)).toEqual({ visited: expected, errors: "" });
    });

    test("a server that cannot open the cache gives the same responses too, and warns once", async () => {
      const { visited, errors } = await visitWith(
        [[node]],
        [copyOfOutput("unshared")],
        join(output, "server.js", "stores"),
      );
      expect(visited).toEqual(expected);
      expect(errors).toMatch(/^This server does not share its cache\. .*server\.js\/stores.*\n$/);
    });
  });

  test("revalidations outlast a full cache, a full record of tags, and destroyed stores", async () => {
    const directory = copyOfOutput("full");
    const handler = readFileSync(join(directory, "cache-handler.js"), "utf8");
    writeFile(join(directory, "small.js"), handler.replace("256MiB", "4MiB").replace("20_000", "50"));
    writeFile(
      join(directory, "fill.js"),
      `import { nodeFs as fs } from "next/dist/server/lib/node-fs-methods.js";
      import Handler from "./small.js";
      const handler = new Handler({ fs, flushToDisk: true, serverDistDir: ".next/server", revalidatedTags: [] });
      const set = (key, body) => handler.set(key, { kind: "FETCH", data: { body } }, { fetchCache: true, tags: [key] });
      const has = async key => (await handler.get(key, { kind: "FETCH", tags: [key] })) !== null;
      const tick = () => new Promise(resolve => setTimeout(resolve, 20));
      if (process.argv[2] === "fill") {
        await set("kept", "");
        await set("revalidated", "");
        await tick();
        await handler.revalidateTag("revalidated");
        for (let i = 0; i < 100; i++) await set("filler" + i, "x".repeat(100_000));
      } else if (process.argv[2] === "tags") {
        for (let i = 0; i < 60; i++) await handler.revalidateTag("tag" + i);
        await set("new", "");
      } else if (process.argv[2] === "destroy") {
        console.warn = text => console.log(text.split(",")[0]);
        console.log(await has("new"));
        const { Store } = await import("plasmid-store");
        for (const name of ["cache/next", "next-tags"]) Store.destroy(name);
        console.log(await has("new"));
        await tick();
        await set("later", "");
        console.log(await has("later"));
        await tick();
        await handler.revalidateTag("later");
        console.log(await has("later"));
      } else console.log(await has("kept"), await has("revalidated"), await has("new"));`,
    );
    using stores = new TestFolder();
    const outputs: string[] = [];
    for (const step of ["fill", "read", "tags", "read", "destroy"])
      outputs.push((await run([node, "fill.js", step], { cwd: directory, env: environmentOf(stores.path) })).output);
    expect(outputs).toEqual([
      "",
      "true false false\n",
      "",
      "false false true\n",
      "true\nThis server no longer shares its cache\nfalse\ntrue\nfalse\n",
    ]);
  });

  test("a new build with the same id does not serve the pages of the old one", async () => {
    using stores = new TestFolder();
    using origin = startOrigin("origin");
    const env = { ORIGIN: origin.url, NEXT_CACHE_NAME: "site" };
    for (const count of [1, 2]) {
      const directory = copyOfOutput(`build ${count}`);
      utimesSync(join(directory, ".next", "BUILD_ID"), count, count);
      await using server = await serve([node, "server.js"], directory, stores.path, env);
      expect(await server.get("/item/1")).toContain(`origin items ${count}`);
    }
  });

  test("one build in two directories shares neither entries nor revalidations", async () => {
    using stores = new TestFolder();
    using origin = startOrigin("origin");
    const start = (name: string) => serve([node, "server.js"], copyOfOutput(name), stores.path, { ORIGIN: origin.url });
    await using staging = await start("staging");
    await using production = await start("production");
    for (const [tag, path] of Object.entries({ items: "/item/1", one: "/function?name=one" })) {
      expect(await staging.get(path)).toContain(`origin ${tag} 1`);
      expect(await production.get(path)).toContain(`origin ${tag} 2`);
      await until(async () => {
        await staging.get(`/expire?tag=${tag}`);
        return !(await staging.get(path)).includes(`origin ${tag} 1`);
      });
      expect(await production.get(path)).toContain(`origin ${tag} 2`);
    }
  });

  test.each(RUNTIMES)("a task's result has a registered class, and any other warns once, on %s", async (_, runtime) => {
    using stores = new TestFolder();
    await using server = await serve([...runtime, "server.js"], output, stores.path);
    for (let i = 0; i < 2; i++) expect(await server.get("/classes")).toBe("[true,false,true]");
    expect((await server.terminate()).match(/\[PLASMID_\w+\] \S+ \S+/g)).toEqual([
      "[PLASMID_SECOND_COPY] PlasmidWarning: Money",
    ]);
  });

  test("runs stores and tasks, and shares pages and revalidation between Node.js and Bun", async () => {
    using stores = new TestFolder();
    // The runtimes round this time differently.
    await succeed(["touch", "-d", "@1000.0007", ".next/BUILD_ID"], output);
    await using onNode = await serve([node, "server.js"], output, stores.path);
    await using onBun = await serve([...bun, "server.js"], output, stores.path);
    for (const server of [onNode, onBun]) {
      const answers = [await server.get("/store"), await server.get("/inlined"), await server.get("/square")];
      expect(answers).toEqual(["[42,true]", "42", "49"]);
      expect(await server.get("/undeployed")).toMatch(/counter\.js.*outputFileTracingIncludes/s);
    }

    const pageOf = async (server: Server) => /<p>page (\S+) (\S+) true</.exec(await server.get("/"))!.slice(1);
    // Next.js stores and revalidates after it has responded.
    const untilShared = () => until(async () => Bun.deepEquals(await pageOf(onNode), await pageOf(onBun)));
    await untilShared();
    for (const [path, from, to] of [
      ["/path", onNode, onBun],
      ["/tag", onBun, onNode],
    ] as const) {
      const before = await pageOf(to);
      await from.get(path);
      await until(async () => (await pageOf(to)).every((part, i) => part !== before[i]));
      await untilShared();
    }
    for (const server of [onNode, onBun]) {
      expect([await server.statusOf("/fail"), await server.get("/square")]).toEqual([500, "49"]);
      // Next.js starts each error with this mark. Nothing precedes that of the task, and none follows.
      expect(withoutSourceMaps(await server.terminate())).toMatch(/^⨯ [^⨯]*unlucky[^⨯]*$/);
    }
  });
});

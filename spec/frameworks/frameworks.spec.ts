// Runs the recipes of docs/guides/frameworks.md with the tarball. That of Nitro is in spec/unstorage/nitro.spec.ts.
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { installNode } from "../../scripts/node/install.ts";
import { TestFolder } from "../server/serve.ts";
import { pack } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";
import { writeFile } from "../support/sandbox.ts";
import { FRAMEWORKS_PAGE, filesOf, snippetsOf } from "../support/snippets.ts";
import { until } from "../support/until.ts";
import { environmentOf, type Server, serve } from "./server.ts";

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
const tool = (name: string) => join(project, "node_modules", ".bin", name);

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

const build = (name: string, cwd: string) => succeed([node, tool(name), "build"], cwd, { NODE_ENV: "production" });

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
  const headings = ["node:cluster and PM2", "Tasks", "Next.js", "SvelteKit", "Nitro and Nuxt", "Vitest"];
  const tested = headings.flatMap(heading => Object.values(recipe(heading)));
  expect(snippetsOf(FRAMEWORKS_PAGE).map(({ text }) => text)).toEqual(tested);
});

test.each(RUNTIMES)("the processes of node:cluster share a cache on %s", async (_, runtime) => {
  using stores = new TestFolder();
  await using server = await serve(
    [...runtime, "cluster.js"],
    write("cluster", recipe("node:cluster and PM2")),
    stores.path,
  );
  const answers = new Set<string>();
  await until(async () => answers.add(await server.get("/")).size > 1);
  const [first, second] = [...answers].map(answer => answer.split(",")[0]);
  expect(second).toBe(first!);
  expect(await server.stop()).toBe("");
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
      ...recipe("Tasks"),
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
    });

  test("a build runs on Node.js and on Bun", async () => {
    const app = writeApp();
    await build("vite", app);
    for (const [, runtime] of RUNTIMES) {
      using stores = new TestFolder();
      await using server = await serve([...runtime, "build/index.js"], app, stores.path);
      expect([await server.get("/square"), await server.stop()]).toEqual(["49", ""]);
    }
  });

  test.each(RUNTIMES)("Vite's development server reloads tasks and classes on %s", async (_, runtime) => {
    using stores = new TestFolder();
    const dev = [...runtime, tool("vite"), "dev", "--host", "127.0.0.1", "--port", "$PORT"];
    await using server = await serve(dev, writeApp(), stores.path);
    expect([await server.get("/square"), await server.get("/fresh")]).toEqual(["49", "[4,true]"]);
    write("svelte", {
      "lib/point.js": POINT.replace("=== 1", "+ 1"),
      "lib/tasks.js": recipe("Tasks")["lib/tasks.js"]!.replace("n * n", "n * n * n"),
    });
    await until(async () => (await server.get("/fresh")) === "[8,2]");
  });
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

  test.each(["esm", "cjs"] as const)("as %s, loads the installed copy, or names the settings", async format => {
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

describe("the standalone output of Next.js, without its project", () => {
  const output = join(folder.path, "standalone");
  const route = (imports: string, value: string) =>
    `${imports}\nexport const GET = async request => Response.json(${value});`;

  beforeAll(async () => {
    // A second copy of the package, which is not external, so that one build tests both ways.
    const modules = join(project, "node_modules");
    cpSync(join(modules, "plasmid-store"), join(modules, "inlined"), { recursive: true });
    write(".", {
      ...recipe("Tasks"),
      ...recipe("Next.js"),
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
      "app/path/route.js": route('import { revalidatePath } from "next/cache";', 'revalidatePath("/") ?? 0'),
      "app/tag/route.js": route('import { revalidateTag } from "next/cache";', 'revalidateTag("data", "max") ?? 0'),
    });
    await build("next", project);
    // The external copy alone would deploy these dependencies.
    expect(readFileSync(join(project, ".next/server/app/inlined/route.js.nft.json"), "utf8")).toContain("/esrecurse/");
    renameSync(join(project, ".next", "standalone"), output);
    // This must be the last use of the project.
    rmSync(project, { recursive: true });
  });

  test("runs stores and tasks, and shares pages and revalidation between Node.js and Bun", async () => {
    using stores = new TestFolder();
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
    expect(await onNode.stop()).toBe("");
    // Next.js does not deploy source maps.
    expect((await onBun.stop()).replaceAll(/^warn: Could not decode sourcemap .*\n/gm, "")).toBe("");
  });
});

/** Pools in the programs of Node.js users, without the preload of the specs. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { installNode } from "../../scripts/node/install.ts";
import { ServeProcess } from "../server/serve.ts";
import { outputOf } from "../support/child-output.ts";
import { linkForNode } from "../support/package.ts";
import { AppFolder } from "../tasks/app-folder.ts";

const node = await installNode();

const OPEN = 'Pool.open("main", { workers: 1, capacity: "16MiB" })';

const app = new AppFolder({
  "#1 %20?/odd.mjs": `
    import { task } from "plasmid-store/tasks";
    export const odd = task(import.meta, "odd", () => "odd");`,
  "typed.mts": `
    import { task } from "plasmid-store/tasks";
    export const count = task(import.meta, "count", function* (end: number) { while (end > 0) yield end--; });`,
  "uncompiled.cts": 'import "node:fs";',
  "uncompiled.mts": "module.exports;",
  "extensionless.mts": 'import "./typed";',
  "throwing.mjs": 'throw new Error("its own");',
  "compiled.mjs": `
    import { Pool, task } from "plasmid-store/tasks";
    await using pool = await ${OPEN};
    for (const file of process.argv.slice(2)) {
      const compiled = task({ filename: import.meta.dirname + "/" + file }, "compiled", () => 1);
      console.log(await pool.run(compiled).catch(error => /imported: (\\w+)/.exec(error)[1] + " " + /--import tsx/.test(error)));
    }`,
  "common.cjs": `
    const { actor, Pool, task } = require("plasmid-store/tasks");
    const fail = task(module, "fail", () => require("node:fs").readFileSync("/missing"));
    const Box = actor(module, "Box", class { open = () => "box"; });
    const [first, second] = [1, 2].map(n => actor({ filename: __filename }, "Twin", class { get = () => n; }));
    exports.twice = task(module, "twice", n => 2 * n);
    exports.use = async pool => [
      await pool.run(exports.twice, 21),
      await pool.run(fail).catch(error => [error.name, error.cause.code]),
      await (await Box.create()).open(),
    ];
    async function main() {
      const [{ odd }, { count }] = [await import("./%231%20%2520%3F/odd.mjs"), await import("./typed.mts")];
      await using pool = await ${OPEN};
      const counted = await pool.get(await Array.fromAsync(count.submit(2)));
      const twin = await (await first.create()).get();
      console.log(JSON.stringify([...(await exports.use(pool)), await pool.run(odd), counted, twin]));
    }
    if (require.main === module) main();`,
  "client.mjs": `
    import { capture } from "plasmid-store/codec";
    import { Pool, task } from "plasmid-store/tasks";
    import { use } from "./common.cjs";
    const factor = 3;
    const scale = capture(n => [factor * n, typeof process.versions.bun], () => ({ factor }));
    const sent = task(import.meta, "sent", scale, { code: true });
    await using pool = await Pool.connect("main");
    console.log(JSON.stringify([...(await use(pool)), await pool.run(sent, 2)]));`,
  "a.env": "APP_KEPT=1\nAPP_DELETED=1",
  "preload.cjs": `
    globalThis.preloads = ["required"];
    require.extensions[".ts"] = (module, path) =>
      module._compile(require("node:fs").readFileSync(path, "utf8").replace("#uncompiled", "true"), path);`,
  "hooked.ts": 'exports.isHooked = require("plasmid-store/tasks").task(module, "isHooked", () => #uncompiled);',
  "pre load.mjs": "globalThis.preloads.push('imported');",
  "sub/.keep": "",
  "probe.mjs": `
    import { url } from "node:inspector";
    import { createRequire } from "node:module";
    import { Pool, task } from "plasmid-store/tasks";
    const observe = () => ({
      env: Object.keys(process.env).filter(name => name.startsWith("APP_")),
      args: process.argv.slice(2),
      preloads: globalThis.preloads,
      cwd: process.cwd(),
      hasGc: typeof gc === "function",
      isInspected: url() !== undefined,
    });
    const probe = task(import.meta, "probe", async () => {
      Promise.reject(new Error("ignored"));
      await new Promise(setImmediate);
      return observe();
    });
    export async function compare() {
      delete process.env.APP_DELETED;
      process.chdir("sub");
      await using pool = await ${OPEN};
      const { isHooked } = createRequire(import.meta.url)("./hooked.ts");
      console.log(JSON.stringify([observe(), await pool.run(probe), await pool.run(isHooked)]));
    }`,
  "modes.json": JSON.stringify({
    nodeOptions: { inspect: true, "inspect-port": 0, "entry-url": true, import: ["./imported.mjs"] },
  }),
  "imported.mjs": 'import "./pre load.mjs";',
  "modes.mjs": 'await (await import("./probe.mjs")).compare();',
  "flags.mjs": `
    import { isWorker, Pool, task } from "plasmid-store/tasks";
    const flags = task(import.meta, "flags", () => process.execArgv);
    if (!isWorker) {
      await using pool = await ${OPEN};
      console.log(JSON.stringify(await pool.run(flags)));
    }`,
  "point.mjs": "export class Point {}",
  "permission.mjs": `
    import { Store } from "plasmid-store";
    import { Point } from "./point.mjs";
    using store = Store.open("permitted", { capacity: "1MiB" });
    console.log(store.peek(store.put(new Point())) instanceof Point);`,
  "thread.mjs": `
    import { isMainThread, Worker } from "node:worker_threads";
    import { Pool } from "plasmid-store/tasks";
    import { twice } from "./common.cjs";
    if (isMainThread) new Worker(import.meta.filename);
    else {
      await using pool = await ${OPEN};
      console.log(await pool.run(twice, 2));
    }`,
  "own.test.mjs": `
    import { appendFileSync, readFileSync } from "node:fs";
    import { test } from "node:test";
    import { Pool, task } from "plasmid-store/tasks";
    const wait = task(import.meta, "wait", () => new Promise(resolve => setTimeout(resolve, 50)));
    test("logs", () => appendFileSync("runs", "x"));
    test("runs a task", async t => {
      await using pool = await ${OPEN};
      await pool.run(wait);
      t.assert.equal(readFileSync("runs", "utf8"), "x");
    });`,
});

beforeAll(async () => {
  rmSync(join(app.path, "node_modules"), { recursive: true });
  rmSync(join(app.path, "bunfig.toml"), { force: true });
  await linkForNode(app.path);
}, 60_000);
afterAll(() => app[Symbol.dispose](), 60_000);

async function run(args: string[], env?: Record<string, string>): Promise<{ stdout: string; stderr: string }> {
  const child = app.spawn([node, ...args], env);
  const { stdout, stderr } = await outputOf(child);
  if ((await child.exited) !== 0) throw new Error(`the program failed:\n${stdout}${stderr}`);
  return { stdout, stderr };
}

const COMMON_RESULTS = [42, ["TaskError", "ENOENT"], "box"];

test("tasks and actors can be in CommonJS, in TypeScript, in the main script, and under any path", async () => {
  const { stdout, stderr } = await run(["common.cjs"]);
  expect([JSON.parse(stdout), stderr]).toEqual([[...COMMON_RESULTS, "odd", [2, 1], 1], ""]);
}, 60_000);

test("workers get the flags, hooks, variables and directory of their host, but not its code or inspector", async () => {
  const flags = ["--env-file", "a.env", "-r", "./preload.cjs", "--expose-gc", "--input-type", "module"];
  const code = 'await (await import("./probe.mjs")).compare()';
  const NODE_OPTIONS = '--inspect=127.0.0.1:0 --import "./pre load.mjs" --unhandled-rejections=none';
  const { stdout } = await run([...flags, "-e", code, "--", "first", "--second"], { NODE_OPTIONS });
  const [host, worker, isHooked] = JSON.parse(stdout);
  expect(host).toMatchObject({ env: ["APP_KEPT"], preloads: ["required", "imported"], hasGc: true, isInspected: true });
  expect([worker, isHooked]).toEqual([{ ...host, isInspected: false }, true]);
}, 60_000);

test.each([
  ["a configuration file", ["--config-file=modes.json"]],
  ["the command line", ["--inspect_port=127.0.0.1:0", "--inspect", "--entry_url", "--import=./pre load.mjs"]],
])(
  "workers get the preloads but not the modes that %s selects",
  async (_, flags) => {
    const { stdout } = await run(["-r", "./preload.cjs", "--unhandled-rejections=none", ...flags, "modes.mjs"]);
    const [host, worker] = JSON.parse(stdout);
    expect(host).toMatchObject({ preloads: ["required", "imported"], isInspected: true });
    expect(worker).toEqual({ ...host, isInspected: false });
  },
  60_000,
);

test("workers don't inherit the time limit of their host", async () => {
  const { stdout } = await run(["--process-timeout", "1h", "--no-warnings", "flags.mjs"]);
  expect(JSON.parse(stdout)).toEqual(["--no-warnings"]);
}, 60_000);

test("with --permission, classes get their automatic names from --allow-inspector", async () => {
  const forStores = ["--allow-addons", "--allow-fs-read=*", "--allow-fs-write=*"];
  const { stdout } = await run(["--permission", ...forStores, "--allow-inspector", "permission.mjs"]);
  expect(stdout).toBe("true\n");
}, 60_000);

test("a module that only its host has compiled, as under ts-jest, fails with the advice to use a loader", async () => {
  const { stdout } = await run([
    "compiled.mjs",
    "uncompiled.cts",
    "uncompiled.mts",
    "extensionless.mts",
    "throwing.mjs",
  ]);
  expect(stdout).toBe("SyntaxError true\nReferenceError true\nError true\nError false\n");
}, 60_000);

test("a thread can open a pool", async () => {
  expect(await run(["thread.mjs"])).toEqual({ stdout: "4\n", stderr: "" });
}, 60_000);

test("a worker does not run the tests of the node:test file that defines its task", async () => {
  const { stdout } = await run(["--test", "--test-reporter=tap", "own.test.mjs"]);
  expect(stdout).toContain("# tests 2\n");
}, 60_000);

test("a client runs its modules and its sent functions on the Bun workers of a server", async () => {
  const args = ["--capacity", "16MiB", "--workers", "1", "--allow-code", "--modules", app.path];
  await using _server = await ServeProcess.start(app.stores.path, args, { PLASMID_TEST_CODE: "" });
  const { stdout, stderr } = await run(["client.mjs"]);
  expect([JSON.parse(stdout), stderr]).toEqual([[...COMMON_RESULTS, [6, "string"]], ""]);
}, 60_000);

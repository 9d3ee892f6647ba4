import { afterAll, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { parseBunFlags } from "../../../src/runtime/process/bun-flags.ts";
import { ServeProcess } from "../../server/serve.ts";
import { AppFolder, report } from "../app-folder.ts";

const preload = (name: string) => `(globalThis.preloads ??= []).push("${name}");`;

const app = new AppFolder({
  ".env": "APP_KEY=production\nAPP_MODE=production",
  ".env.local": "APP_LOCAL=1",
  ".env.staging": "APP_MODE=staging\nAPP_DELETED=1",
  "bunfig.toml": 'preload = ["./bunfig-preload.ts"]',
  "other.toml": 'preload = ["./b.ts"]',
  "bunfig-preload.ts": `${preload("bunfig")} globalThis.early = process.argv.slice(2);`,
  "a.ts": `await Bun.sleep(1); process.on("message", () => {}); process.send?.("ready"); ${preload("a")}`,
  "b.ts": preload("b"),
  "hooks.ts": `import { afterAll } from "bun:test"; ${preload("hooks")} if (!process.env.PLASMID_TASK_WORKER) afterAll(() => {});`,
  "failing.ts": 'if (process.env.PLASMID_TASK_WORKER) throw new Error("half done");',
  "sub/.env": "APP_SUB=1",
  "sub/bunfig.toml": 'preload = ["./missing.ts"]',
  "package.json": JSON.stringify({ imports: { "#mode": { custom: "./custom.ts", default: "./usual.ts" } } }),
  "custom.ts": 'export default "custom";',
  "usual.ts": 'export default "usual";',
  "probe.ts": `
    import mode from "#mode";
    import { actor, Pool, task } from "plasmid-store/tasks";
    const observe = () => ({
      env: Object.fromEntries(Object.entries(process.env).filter(([name]) => /^(APP_|BUN_OPTIONS|NODE_ENV)/.test(name))),
      args: process.argv.slice(2),
      bunArgs: Bun.argv.slice(2),
      early: globalThis.early,
      preloads: globalThis.preloads,
      cwd: process.cwd(),
      defined: typeof DEFINED === "undefined" ? null : DEFINED,
      hasGc: typeof gc === "function",
      mode,
    });
    export const probe = task(import.meta, "probe", observe);
    const Probe = actor(import.meta, "Probe", class { observe = observe; });
    /** With "all", also asks a replacement of the first worker, and an actor. */
    export async function compare(all) {
      await using pool = await Pool.open("probe", {
        workers: 1, capacity: "16MiB", lifetime: "last-close", ...(all && { maxTasksPerWorker: 1 }),
      });
      const others = [await pool.get(probe.submit())];
      if (all) {
        await using one = await Probe.create();
        others.push(await pool.get(probe.submit()), await one.observe());
      }
      ${report("{ app: observe(), others }")}
    }
    if (process.argv[1] === import.meta.path) {
      delete process.env.APP_DELETED;
      await compare(process.argv.includes("all"));
    }`,
  "chdir.ts": 'process.chdir("sub");',
  "moved.ts": 'import "./chdir.ts"; const { compare } = await import("./probe.ts"); await compare();',
  "thread.ts": 'new Worker("./probe.ts", { argv: ["from-thread"] });',
  "probe.test.ts": 'import { test } from "bun:test"; import { compare } from "./probe.ts"; test("a", () => compare());',
  "client.ts": `
    import { Pool } from "plasmid-store/tasks";
    import { probe } from "./probe.ts";
    await using pool = await Pool.connect("main");
    ${report("await pool.get(probe.submit())")}`,
});
afterAll(() => app[Symbol.dispose]());

/** Checks that all workers observe what the application does, and returns that. */
async function observed(args: string[], env?: Record<string, string>): Promise<Record<string, unknown>> {
  const { result, stderr } = await app.run(args, env);
  for (const other of result.others) expect(other).toEqual(result.app);
  return { ...result.app, count: result.others.length, stderr };
}

test("workers, their replacements and actors get the environment variables, arguments, preloads and flags", async () => {
  const flags = ["--env-file", ".env.staging", "--import=./b.ts", "-r", "./a.ts", "--conditions", "custom"];
  const args = ["all", "--", "--smol", "", "a b"];
  const seen = await observed([...flags, "-dDEFINED:7", "--expose-gc", "probe.ts", ...args]);
  expect(seen).toMatchObject({ args, early: args, defined: 7, hasGc: true, mode: "custom", count: 3, stderr: "" });
  expect([seen.env, seen.preloads]).toEqual([{ APP_MODE: "staging" }, ["bunfig", "a", "b"]]);
}, 60_000);

test("after chdir, workers use the bunfig.toml and the relative flags of the first directory", async () => {
  const seen = await observed(["--no-env-file", "--config=other.toml", "--preload", "./a.ts", "moved.ts"]);
  expect([seen.env, seen.preloads, seen.cwd]).toEqual([{}, ["b", "a"], join(app.path, "sub")]);
}, 60_000);

test("BUN_OPTIONS applies once, and workers neither profile nor listen for a debugger", async () => {
  const options = "--preload=./b.ts --cpu-prof --cpu-prof-dir=profiles --env-file=.env.staging";
  const seen = await observed(["probe.ts"], { BUN_OPTIONS: options });
  expect([seen.env, seen.preloads]).toEqual([{ APP_MODE: "staging", BUN_OPTIONS: options }, ["bunfig", "b"]]);
  expect(readdirSync(join(app.path, "profiles"))).toHaveLength(1);

  const listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  const address = `ws://127.0.0.1:${listener.port}`;
  listener.stop(true);
  expect(await observed(["probe.ts"], { BUN_INSPECT: address })).toMatchObject({ count: 1 });
}, 60_000);

test("a pool in a thread passes on the flags of the process", async () => {
  const { result } = await app.run(["--no-env-file", "--define", "DEFINED:8", "thread.ts"]);
  expect(result.others).toMatchObject([{ defined: 8, args: ["from-thread"] }]);
  expect(result.others[0].env).toEqual({});
}, 60_000);

test("the flags of bun test reach workers", async () => {
  const flags = ["--timeout", "50000", "--define", "DEFINED:9", "--preload", "./hooks.ts"];
  const { result } = await app.run(["test", ...flags, "./probe.test.ts", "--conditions=custom"]);
  expect(result.others).toMatchObject([{ defined: 9, mode: "custom", preloads: ["bunfig", "hooks"] }]);
  // bun test skips .env.local.
  expect(result.others[0].env).toEqual({ APP_KEY: "production", APP_MODE: "production", NODE_ENV: "test" });
}, 60_000);

test("no task runs in a worker whose preload has failed", async () => {
  await expect(app.run(["--preload", "./failing.ts", "probe.ts"])).rejects.toThrow(
    /preload .*failing.ts failed in a worker: Error: half done.*ERR_PLASMID_WORKER_DIED/s,
  );
}, 60_000);

test("the workers of a server get its environment variables and Bun flags, but not its arguments", async () => {
  const program = [process.execPath, "--cwd", app.path, "--env-file=.env.staging", "-r", "./b.ts"];
  const args = ["--capacity", "16MiB", "--workers", "1", "--modules", app.path];
  const env = { ...process.env, NODE_ENV: undefined };
  const main = join(root, "src", "cli", "main.ts");
  await using _server = await ServeProcess.startProgram([...program, main], app.stores.path, args, env);
  const { result } = await app.run(["client.ts", "of-the-client"]);
  expect([result.env, result.args, result.preloads, result.cwd]).toEqual([
    { APP_MODE: "staging", APP_DELETED: "1" },
    [],
    ["bunfig", "b"],
    app.path,
  ]);
}, 60_000);

test.each([
  [["-e", "--smol", "-p", "1", "--watch", "--hot", "--inspect-brk=9229", "--heap-prof", "--cwd", "a"], []],
  [
    ["--inspect", "--smol", "-c", "--unknown", "value", "--define"],
    ["--smol", "-c"],
  ],
  [["-l", ".js:jsx", "--drop=console", "--jsx-runtime", "classic", "--tsconfig-override", "-t.json"], undefined],
])("of the flags %j, workers get those that affect modules", (words, shared) => {
  expect(parseBunFlags(words).shared).toEqual(shared ?? words);
});

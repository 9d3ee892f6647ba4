/** Bundles and compiles applications with the packed package, and runs them without it and without Bun on the PATH. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../scripts/paths.ts";
import { TestCluster } from "./cluster/cluster.ts";
import { ServeProcess, TestFolder } from "./server/serve.ts";
import { outputOf } from "./support/child-output.ts";
import { withoutDirectory } from "./support/directory.ts";
import { pack } from "./support/package.ts";
import { temporaryFolder } from "./support/program.ts";
import { until } from "./support/until.ts";
import { BUNDLED_APP, bundledOutput, IMPORT, OPEN } from "./tasks/bundled-app.ts";

const SERVE = 'Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response() })';
const JOBS = `${IMPORT} import { Point, scale } from "./jobs.ts";`;
const USE = "console.log(await pool.run(scale, new Point(1)).then(point => point.x, error => error.message));";
const versioned = (version: number) => `${IMPORT}
  const version = task(import.meta, "version", () => ${version});
  await using pool = process.argv[2] === "connect" ? await Pool.connect("main") : await Pool.open("versions", {
    workers: 1, maxTasksPerWorker: 1, capacity: "16MiB", lifetime: "last-close",
  });
  if (process.argv[2] === "replace") require("node:fs").renameSync(process.argv[3], process.execPath);
  console.log(await pool.run(version), await pool.run(version));`;

const FILES = {
  ...BUNDLED_APP,
  "lazy-jobs.ts": `${JOBS}
    export const lazy = task(import.meta, "lazy", async () => (await Pool.current.run(scale, new Point(3))).x);`,
  // No guard, as an entry point without tasks needs none when it is not bundled.
  "unguarded.ts": `${JOBS}
    import { appendFileSync, readFileSync } from "node:fs";
    console.error("starting");
    await using pool = ${OPEN};
    appendFileSync(process.env.RUNS, "once");
    ${USE}
    const { lazy } = await import("./lazy-jobs.ts");
    console.log(await pool.run(lazy).catch(error => error.message), readFileSync(process.env.RUNS, "utf8"));`,
  "late-main.ts": `
    async function main() {
      const { Pool } = await import("plasmid-store/tasks");
      await Bun.sleep(300);
      const { Point, scale } = await import("./jobs.ts");
      await using pool = ${OPEN};
      ${USE}
    }
    main().catch(() => process.exit(1));`,
  "default-export.ts": `${JOBS}
    if (Bun.main === import.meta.path) {
      ${SERVE};
      const pool = ${OPEN};
      setTimeout(async () => { ${USE} process.exit(); });
    }
    export default { unix: process.env.RUNS + (process.send ? "/of/a/worker" : ""), fetch: () => new Response() };`,
  "breaks-rule.ts": `${JOBS}
    import { createServer } from "node:net";
    const mistake = process.argv[2];
    if (mistake === "serve") ${SERVE}.unref();
    if (mistake === "listen") await new Promise(resolve => createServer().listen(0, "127.0.0.1", resolve).unref());
    if (mistake === "exit" && process.send) { console.error("already running"); process.exit(); }
    if (mistake === "throw" && process.send) throw new Error("no settings");
    if (mistake === "wait" && process.send) await new Promise(() => {});
    if (mistake === "fork" && process.send) process.exit(Bun.spawnSync([process.execPath, mistake], { stderr: "inherit" }).exitCode);
    await using pool = ${OPEN};
    ${USE}`,
  "closes-early.ts": `${IMPORT}
    import { existsSync, writeFileSync } from "node:fs";
    console.error("starting");
    if (process.send) await new Promise(() => writeFileSync(process.env.RUNS, ""));
    await using pool = ${OPEN};
    while (!existsSync(process.env.RUNS)) await Bun.sleep(5);`,
  "killed-early.ts": `${IMPORT}
    console.log("starting");
    await using pool = ${OPEN};
    console.log("opened");
    if (!process.send) {
      if (process.argv[2] !== undefined) require("node:fs").rmSync(process.argv[2]);
      process.kill(process.pid, "SIGKILL");
    }`,
  "own-path.ts": `${IMPORT}
    const path = task(import.meta, "path", () => process.argv0);
    await using pool = ${OPEN};
    console.log((await pool.run(path)) === process.argv0);`,
  "one/app.ts": versioned(1),
  "two/app.ts": versioned(2),
};

const folder = temporaryFolder("bundled");
const project = join(folder.path, "project");
const modules = join(project, "node_modules");
let count = 0;

beforeAll(async () => {
  mkdirSync(modules, { recursive: true });
  expect(Bun.spawnSync(["tar", "xzf", await pack(folder.path), "-C", modules]).exitCode).toBe(0);
  renameSync(join(modules, "package"), join(modules, "plasmid-store"));
  symlinkSync(join(root, "node_modules"), join(modules, "plasmid-store", "node_modules"));
  mkdirSync(join(project, "one"));
  mkdirSync(join(project, "two"));
  // bun compile checks types.
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(project, name), `// @ts-nocheck\n${text}`);
}, 120_000);
afterAll(() => folder[Symbol.dispose](), 60_000);

interface Built extends Disposable {
  readonly file: string;
  readonly command: string[];
}

/** Builds into a directory outside the project. `flags` follow `bun`, and start with its subcommand. */
function build(entry: string, flags: string): Built {
  const out = join(folder.path, `out ${count++}`);
  const isCompiled = flags.includes("compile");
  const file = join(out, isCompiled ? "app" : "app.js");
  mkdirSync(out);
  const target = isCompiled ? ["--outfile", file] : ["--target=bun", "--outdir", out, "--entry-naming=app.js"];
  const { exitCode, stderr } = Bun.spawnSync([process.execPath, ...flags.split(" "), entry, ...target], {
    cwd: project,
  });
  expect(exitCode === 0 ? "" : String(stderr)).toBe("");
  const command = isCompiled ? [file] : [process.execPath, file];
  return { file, command, [Symbol.dispose]: () => rmSync(out, { recursive: true }) };
}

const environment = { PATH: "/nowhere", XDG_CACHE_HOME: join(folder.path, "cache") };

async function run({ command }: Built, args: string[] = [], variables = {}): Promise<[string, string]> {
  using stores = new TestFolder();
  const env = {
    ...environment,
    PLASMID_DIRECTORY: stores.path,
    RUNS: join(folder.path, `runs${count++}`),
    ...variables,
  };
  renameSync(modules, `${modules}.hidden`);
  try {
    const child = Bun.spawn([...command, ...args], { cwd: "/", env, stderr: "pipe" });
    const { stdout, stderr } = await outputOf(child, 60_000);
    return [stdout, stderr];
  } finally {
    renameSync(`${modules}.hidden`, modules);
  }
}

function serve(stores: TestFolder, ...paths: string[]): Promise<ServeProcess> {
  const args = ["--capacity", "16MiB", "--workers", "1", ...paths.flatMap(path => ["--modules", path])];
  return ServeProcess.start(stores.path, args, environment);
}

describe.each([
  "build",
  "build --minify --splitting --sourcemap",
  "build --compile",
  "build --compile --minify --sourcemap --bytecode --format=esm --splitting",
])("bun %s", flags => {
  test("runs tasks and actors in its own pool and in that of a server", async () => {
    using app = build("guarded.ts", flags);
    expect(await run(app, ["open"])).toEqual([bundledOutput("open"), ""]);
    using stores = new TestFolder();
    await using _server = await serve(stores, app.file);
    expect(await run(app, ["connect"], { PLASMID_DIRECTORY: stores.path })).toEqual([bundledOutput("connect"), ""]);
  }, 120_000);

  test("runs the code after Pool.open once, and finds tasks that it imports only with --splitting", async () => {
    using app = build("unguarded.ts", flags);
    const [stdout, stderr] = await run(app);
    expect(stdout).toMatch(flags.includes("--splitting") ? /^2\n6 once\n$/ : /^2\n.*lazily with --splitting.* once\n$/);
    expect(stderr).toBe("starting\n");
  }, 120_000);

  test("finds tasks that an async main function imports", async () => {
    using app = build("late-main.ts", flags);
    expect(await run(app)).toEqual(["2\n", ""]);
  }, 120_000);

  test("serves nothing in workers if Bun.main guards the server, or if it is the default export", async () => {
    using app = build("default-export.ts", flags);
    expect(await run(app)).toEqual([expect.stringMatching(/^Started .*\n2\n$/), ""]);
  }, 120_000);
});

test("a program from bun compile runs tasks and actors", async () => {
  using app = build("guarded.ts", "compile");
  expect(await run(app, ["open"])).toEqual([bundledOutput("open"), ""]);
}, 300_000);

test("top-level code that cannot run in a worker fails the call with an explanation", async () => {
  using app = build("breaks-rule.ts", "build --compile");
  const reasons = {
    serve: "starts a server before it opens its pool",
    listen: "starts a server before it opens its pool",
    exit: "already running",
    throw: "no settings",
    wait: "not ready after",
    fork: "started the same program again",
  };
  for (const [mistake, reason] of Object.entries(reasons)) {
    const variables = mistake === "wait" ? { PLASMID_TEST_TIMEOUTS: '{ "bundleStartMs": 0 }' } : {};
    const [message] = await run(app, [mistake], variables);
    expect(message).toContain("Import its tasks first, then await the pool");
    expect(message).toContain(reason);
  }
}, 300_000);

test("a worker that is stopped while it starts prints nothing", async () => {
  using app = build("closes-early.ts", "build");
  expect(await run(app)).toEqual(["", "starting\n"]);
}, 120_000);

test.each([
  ["bundle", "build", false],
  ["executable", "build --compile", false],
  ["deleted executable", "build --compile", true],
])(
  "a starting worker does not become the application when its host is killed: %s",
  async (_, flags, isDeleted) => {
    using app = build("killed-early.ts", flags);
    // The worker shares the host's stdout, so this also waits for the worker's exit.
    expect(await run(app, isDeleted ? [app.file] : [])).toEqual(["starting\nopened\n", ""]);
  },
  120_000,
);

test("a task sees the path of its executable in process.argv0", async () => {
  using app = build("own-path.ts", "build --compile");
  expect(await run(app)).toEqual(["true\n", ""]);
}, 120_000);

test("after its executable is replaced, a pool still runs its own code, and a server runs the new code", async () => {
  using app = build("one/app.ts", "build --compile");
  using next = build("two/app.ts", "build --compile");
  using stores = new TestFolder();
  await using _server = await serve(stores, app.file);
  const connect = () => run(app, ["connect"], { PLASMID_DIRECTORY: stores.path });
  expect(await connect()).toEqual(["1 1\n", ""]);
  expect(await run(app, ["replace", next.file])).toEqual(["1 1\n", ""]);
  expect(await connect()).toEqual(["2 2\n", ""]);
}, 120_000);

test.skipIf(withoutDirectory)(
  "a program's tasks never run on an older executable",
  async () => {
    using one = build("one/app.ts", "build --compile");
    using two = build("two/app.ts", "build --compile");
    await using cluster = await TestCluster.start(0, []);
    const add = ({ file }: Built) => cluster.add(["--capacity", "16MiB", "--workers", "1", "--modules", file]);
    const old = await add(one);
    const connect = (app: Built) => run(app, ["connect"], { PLASMID_DIRECTORY: old.folder.path });
    expect((await connect(two))[1]).toContain("which is an older build than this program");
    await add(two);
    const builds = async () => (await old.connection.nodes()).flatMap(({ executable }) => executable ?? []);
    await until(async () => new Set(await builds()).size === 2);
    expect([await connect(two), await connect(one)]).toEqual([
      ["2 2\n", ""],
      ["1 1\n", ""],
    ]);
  },
  120_000,
);

test("a server that was not given the bundle's file says so", async () => {
  using bundle = build("guarded.ts", "build");
  using executable = build("guarded.ts", "build --compile");
  using stores = new TestFolder();
  await using _server = await serve(stores, dirname(bundle.file), dirname(executable.file));
  const errorOf = async (app: Built) => (await run(app, ["connect"], { PLASMID_DIRECTORY: stores.path }))[1];
  expect(await errorOf(bundle)).toContain("--modules and the bundle's entry file");
  expect(await errorOf(executable)).toContain("--modules and the program's executable");
  using others = new TestFolder();
  await using both = await serve(others, bundle.file, executable.file);
  expect(both.log).toContain("Start a server for each bundle");
}, 120_000);

import { expect, test } from "bun:test";
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { builtLibrary, root } from "../../../scripts/paths.ts";
import { findWorkerProgram } from "../../../src/tasks/process/child.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { outputOf } from "../../support/child-output.ts";
import { temporaryFolder } from "../../support/program.ts";
import { AppFolder, report } from "../app-folder.ts";
import { BUNDLED_APP, bundledOutput } from "../bundled-app.ts";

cleanUpAfterEach();

const PROGRAM = join(root, "src", "tasks", "worker", "main.ts");

test.each(["", "packages", "packages/jobs"])(
  "the workers of a monorepo use the package that is installed in directory %p",
  installed => {
    using folder = temporaryFolder("monorepo");
    mkdirSync(join(folder.path, "packages", "jobs", "src"), { recursive: true });
    mkdirSync(join(folder.path, installed, "node_modules"));
    symlinkSync(root, join(folder.path, installed, "node_modules", "plasmid-store"));
    expect(findWorkerProgram([folder.path])?.file).toBe(PROGRAM);
    expect(findWorkerProgram([join(folder.path, "packages", "jobs", "src")])?.file).toBe(PROGRAM);
  },
);

test("the package works in a directory with any name", async () => {
  using folder = temporaryFolder("any");
  const app = join(folder.path, "my äpp %20 #1");
  mkdirSync(app);
  for (const name of ["build", "csrc", "node_modules", "package.json"]) symlinkSync(join(root, name), join(app, name));
  cpSync(join(root, "src"), join(app, "src"), { recursive: true });
  await Bun.write(
    join(app, "sum.ts"),
    `import { Pool, task } from "./src/tasks/index.ts";
    const add = task(import.meta, "add", (a: number, b: number) => a + b);
    if (import.meta.main) {
      await using pool = await Pool.open("any-${process.pid}", { workers: 1, capacity: "16MiB", lifetime: "last-close" });
      console.log(await pool.get(add.submit(1, 2)));
    }`,
  );
  const env = { ...process.env, PLASMID_DIRECTORY: directory };
  const child = Bun.spawn([process.execPath, join(app, "sum.ts")], { env, stdio: ["ignore", "pipe", "inherit"] });
  expect((await outputOf(child)).stdout).toBe("3\n");
}, 60_000);

test("tasks and actors of a release with its own copy of the package fail with an error that names both", async () => {
  using app = new AppFolder({
    "next/main.ts": `import { actor, Pool, task } from "plasmid-store/tasks";
      const one = task(import.meta, "one", () => 1);
      const Empty = actor(import.meta, "Empty", class { ping() {} });
      if (import.meta.main) {
        await using pool = await Pool.connect("main");
        const messages = [await pool.run(one).catch(String), await Empty.create().catch(String)];
        ${report("messages")}
      }`,
  });
  const copy = join(app.path, "next", "node_modules", "plasmid-store");
  for (const name of ["src", "package.json"]) cpSync(join(root, name), join(copy, name), { recursive: true });
  for (const name of ["build", "csrc", "node_modules"]) symlinkSync(join(root, name), join(copy, name));
  const args = ["--capacity", "16MiB", "--workers", "1", "--modules", app.path];
  await using _server = await ServeProcess.start(app.stores.path, args);
  const { result } = await app.run(["next/main.ts"]);
  const explained = expect.stringContaining(`in ${copy}, but this process runs the one in ${root}. Install one copy`);
  expect(result).toEqual([explained, explained]);
  for (const message of result) expect(message).toContain("peer dependencies");
}, 60_000);

test("a bundle that contains the package runs its tasks and actors without it", async () => {
  using app = new AppFolder(BUNDLED_APP);
  const outdir = join(app.path, "out");
  await Bun.build({ entrypoints: [join(app.path, "guarded.ts")], outdir, target: "bun", minify: true });
  rmSync(join(app.path, "node_modules"), { recursive: true });
  const child = app.spawn([process.execPath, "out/guarded.js", "open"], { PLASMID_LIBRARY: builtLibrary("release") });
  const { stdout, stderr } = await outputOf(child);
  expect([stdout, stderr]).toEqual([bundledOutput("open"), ""]);
}, 60_000);

test("each reload by bun --hot keeps only one pool's workers running, and earlier pools still work", async () => {
  using folder = temporaryFolder("hot");
  using stores = new TestFolder();
  const program = join(folder.path, "program.ts");
  const write = (load: number) =>
    writeFileSync(
      program,
      `import { Pool, task } from ${JSON.stringify(join(root, "src/tasks/index.ts"))};
      const half = task(import.meta, "half", x => x / 2);
      if (import.meta.main) {
        const pool = await Pool.open("hot", { workers: 1, capacity: "16MiB", directory: ${JSON.stringify(stores.path)} });
        const use = () => pool.get(half.with({ pool }).submit(42));
        globalThis.first ??= use;
        await use();
        console.log("load ${load}");
        if (${load} === 3) console.log("first", await globalThis.first());
      }`,
    );
  write(1);
  const child = Bun.spawn([process.execPath, "--hot", program], { stdio: ["ignore", "pipe", "inherit"] });
  const lines = child.stdout.pipeThrough(new TextDecoderStream())[Symbol.asyncIterator]();
  let text = "";
  const printed = async (line: string) => {
    while (!text.includes(line)) text += (await lines.next()).value;
  };
  const workers = () => readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8").trim().split(" ").length;
  try {
    await printed("load 1");
    write(2);
    await printed("load 2");
    while (workers() > 1) await Bun.sleep(10);
    write(3);
    await printed("first 21");
  } finally {
    child.kill();
    await child.exited;
  }
}, 60_000);

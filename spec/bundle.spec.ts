import { expect, test } from "bun:test";
import { readdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../scripts/paths.ts";
import { installPackage } from "./support/package.ts";
import { runProgram, temporaryFolder } from "./support/program.ts";

const program = (name: string) => `import { Store } from "plasmid-store";
  import { encode } from "plasmid-store/codec";
  using store = Store.open("${name}", { capacity: "1MiB", lifetime: "last-close" });
  store.put(new Float64Array(5_000).fill(2), { name: "a" });
  console.log("${name}", store.peek("a").length, encode([1]).length);`;

/** Builds a bundle of a project, and then moves the package away. */
async function build(folder: string, args: string[], entries: string[]): Promise<void> {
  const project = join(folder, "project");
  for (const entry of entries) await Bun.write(join(project, entry), program(entry.replace(/\W/g, "-")));
  const copy = join(project, "node_modules", "plasmid-store");
  await installPackage(copy);
  symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
  const { exitCode, stderr } = Bun.spawnSync([process.execPath, "build", ...args, ...entries], { cwd: project });
  expect({ exitCode, stderr: exitCode === 0 ? "" : stderr.toString() }).toEqual({ exitCode: 0, stderr: "" });
  renameSync(copy, join(folder, "gone"));
}

function run(command: string[], env: Record<string, string>): string {
  const { stdout, stderr } = Bun.spawnSync(command, { cwd: "/", env });
  return (stdout.toString() + stderr.toString()).trim();
}

test("bundles with several entries, shared chunks and short names run without the package", async () => {
  using folder = temporaryFolder("bundle");
  const out = join(folder.path, "out");
  const entries = ["one.ts", "deep/two.ts"];
  await build(folder.path, ["--target", "bun", "--splitting", "--minify", "--outdir", out], entries);
  const { PLASMID_LIBRARY: _, ...env } = process.env as Record<string, string>;
  expect(run([process.execPath, join(out, "one.js")], env)).toBe("one-ts 5000 2");
  expect(run([process.execPath, join(out, "deep", "two.js")], env)).toBe("deep-two-ts 5000 2");
}, 60_000);

test("an error from the installed package shows the application's source code", async () => {
  using folder = temporaryFolder("installed");
  const copy = join(folder.path, "node_modules", "plasmid-store");
  await installPackage(copy);
  const main = join(folder.path, "main.ts");
  await Bun.write(
    main,
    `import { Store } from "plasmid-store";
    using store = Store.open("stack", { capacity: "1MiB", lifetime: "last-close" });
    function ask() { store.lease("nobody"); }
    const late = await store.get("never", { timeout: 1 }).catch(error => error);
    console.log(late.stack.includes(" at "));
    ask();`,
  );
  const { stdout, stderr } = await runProgram(main, folder.path);
  expect(stdout).toBe("true\n");
  expect(stderr).toMatch(/^3 \| +function ask\(\) \{ store\.lease\("nobody"\); \}\n/m);
  expect(stderr).toContain("No object is bound to this name");
  expect(stderr).not.toContain("plasmid-store/src");
}, 60_000);

test("a bundle for another runtime reports the wrong target when Bun runs it", async () => {
  using folder = temporaryFolder("node-bundle");
  const out = join(folder.path, "out");
  // The default target is the browser.
  await build(folder.path, ["--outdir", out], ["main.ts"]);
  expect(run([process.execPath, join(out, "main.js")], process.env as Record<string, string>)).toContain(
    'bundled for another runtime than Bun. Use "bun build --target bun"',
  );
}, 60_000);

test("a compiled program runs in an empty environment and ignores a changed library in its cache", async () => {
  using folder = temporaryFolder("compiled");
  const app = join(folder.path, "app");
  await build(folder.path, ["--compile", "--outfile", app], ["main.ts"]);
  const env = { XDG_CACHE_HOME: join(folder.path, "cache") };
  expect(run([app], env)).toBe("main-ts 5000 2");
  const core = join(env.XDG_CACHE_HOME, "plasmid", "core");
  const [library] = readdirSync(core);
  writeFileSync(join(core, library!), "another file of this name");
  expect(run([app], env)).toBe("main-ts 5000 2");
  expect(run([app], {})).toBe("main-ts 5000 2");
  expect(run([app], { HOME: "/proc", TMPDIR: "/proc" })).toBe("main-ts 5000 2");
  // Without the JIT, there is no FFI to create a memfd with.
  expect(run([app], { HOME: "/proc", TMPDIR: "/proc", BUN_JSC_useJIT: "0" })).toContain(
    "no private directory to extract its core to, and cannot create a memfd. Set XDG_CACHE_HOME",
  );
}, 60_000);

test("a bundle with bytecode runs without the package", async () => {
  using folder = temporaryFolder("bytecode");
  const out = join(folder.path, "out");
  await build(folder.path, ["--target", "bun", "--bytecode", "--outdir", out], ["main.ts"]);
  const { PLASMID_LIBRARY: _, ...env } = process.env as Record<string, string>;
  expect(run([process.execPath, join(out, "main.js")], env)).toBe("main-ts 5000 2");
}, 60_000);

test("a program compiled to bytecode runs without the package", async () => {
  using folder = temporaryFolder("compiled-bytecode");
  const app = join(folder.path, "app");
  await build(folder.path, ["--compile", "--bytecode", "--minify", "--outfile", app], ["main.ts"]);
  expect(run([app], { XDG_CACHE_HOME: join(folder.path, "cache") })).toBe("main-ts 5000 2");
}, 60_000);

test("bun compile has no warning for a program that uses every subpath, and the program runs", async () => {
  using folder = temporaryFolder("aot");
  const copy = join(folder.path, "node_modules", "plasmid-store");
  await installPackage(copy);
  symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const entries = Object.keys(exports).filter(path => path !== "./package.json");
  await Bun.write(
    join(folder.path, "main.ts"),
    `import { join } from "node:path";
    import { capture, decode, encode } from "plasmid-store/codec";
    import { load, save } from "plasmid-store/snapshot";
    import { Pool, task } from "plasmid-store/tasks";
    ${entries.map((path, i) => `import * as entry${i} from "plasmid-store${path.slice(1)}";`).join("\n")}
    const count = [${entries.map((_, i) => `entry${i}`)}].map(entry => Object.keys(entry)).length;
    // The codec finds a built-in module by a name that is not a constant.
    const bytes = encode(capture((name: string) => join(name, "b"), () => ({ join })), { code: true });
    const below = decode(bytes, { code: true }) as (name: string) => string;
    const double = task(import.meta, "double", (n: number) => n * 2);
    await using pool = await Pool.open("aot", { workers: 0, capacity: "16MiB", lifetime: "last-close" });
    const file = ${JSON.stringify(join(folder.path, "aot.save"))};
    pool.store.put(21, { name: "half" });
    await save(pool.store, file);
    pool.store.free("half");
    await load(pool.store, file);
    console.log(count, below("a"), await pool.get(double.submit(pool.store.peek<number>("half")!)));`,
  );
  const compile = [process.execPath, "compile", "main.ts", "--outfile", "app"];
  const { exitCode, stderr } = Bun.spawnSync(compile, { cwd: folder.path });
  expect(stderr.toString()).not.toMatch(/warn|error/);
  expect(exitCode).toBe(0);
  renameSync(copy, join(folder.path, "gone"));
  const env = { XDG_CACHE_HOME: join(folder.path, "cache") };
  expect(run([join(folder.path, "app")], env)).toBe(`${entries.length} a/b 42`);
}, 300_000);

import { expect, test } from "bun:test";
import { cpSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildMemoryCore } from "../scripts/build/memory-core.ts";
import { run } from "../scripts/command.ts";
import { installNode, NODE_VERSIONS } from "../scripts/node/install.ts";
import { root } from "../scripts/paths.ts";
import { CORES, type CoreName, prebuild, TARGETS } from "../scripts/release/prebuild.ts";
import { SharedDirectory } from "../scripts/support/leftovers.ts";
import { findZig } from "../scripts/tools/zig.ts";
import { copyPackage, copySources } from "./support/package.ts";
import { temporaryFolder } from "./support/program.ts";
import { runExample } from "./support/sandbox.ts";
import { tourInOneProcess } from "./support/snippets.ts";

const zig = await findZig();

const MAX_TARBALL_BYTES = 6_000_000;

/** Returns the newest version of glibc that a library needs. */
function newestSymbol(library: string): string | undefined {
  const versions = [...readFileSync(library, "latin1").matchAll(/GLIBC_(\d+\.\d+(?:\.\d+)?)\0/g)].map(
    ([, version]) => version!,
  );
  return versions.sort((a, b) => a.localeCompare(b, undefined, { numeric: true })).at(-1);
}

/** Builds a core in a copy of the checkout, and returns the path of the library. */
async function buildIn(folder: string, core: CoreName): Promise<string> {
  for (const part of ["csrc", "src", "scripts", "package.json"])
    cpSync(join(root, part), join(folder, part), { recursive: true });
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  const program = `import { prebuild, prebuiltLibrary } from "./scripts/release/prebuild.ts";
    await prebuild(${JSON.stringify(zig)}, "${core}"); console.log(prebuiltLibrary("${core}"));`;
  const child = Bun.spawn([process.execPath, "-e", program], { cwd: folder, stdout: "pipe", stderr: "pipe" });
  const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  expect(stderr).toBe("");
  return stdout.trim();
}

test("a build for this machine does not also build the cores of all targets", () => {
  // Package managers run a script named `prebuild` before every `build`.
  const { scripts } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { scripts: object };
  expect(scripts).not.toHaveProperty("prebuild");
  expect(scripts).toHaveProperty("build:prebuilds");
});

test.skipIf(typeof zig !== "string")(
  "two builds of the core in different directories are equal",
  async () => {
    using folder = temporaryFolder("prebuild");
    // The other tests reuse the build in this checkout, through zig's cache.
    const first = join(folder.path, "libplasmid.so");
    await prebuild(zig as string, "linux-x64", first);
    const second = await buildIn(join(folder.path, "deeper"), "linux-x64");
    expect(readFileSync(first).equals(readFileSync(second))).toBe(true);
  },
  240_000,
);

/** Links a library for musl that uses these functions. Returns the names of those that musl lacks. */
function missingInMusl(folder: string, core: CoreName, functions: readonly string[]): string[] {
  const source = join(folder, `${core}.c`);
  const uses = functions.map(name => `extern char ${name}; void *use_${name} = &${name};`);
  writeFileSync(source, uses.join("\n"));
  const target = TARGETS[`${core}-musl`];
  // The runtime libraries of the compiler and of its sanitizer would take zig half a minute to build.
  const flags = ["-O2", "-rtlib=none", "-shared", "-fno-builtin", "-w", "-Wl,-z,defs"];
  const link = [zig as string, "cc", "-target", target, ...flags];
  const { stderr } = Bun.spawnSync([...link, "-o", join(folder, `${core}.so`), source]);
  return [...stderr.toString().matchAll(/undefined symbol: (\w+)/g)].map(([, name]) => name!);
}

test.skipIf(typeof zig !== "string" || Bun.which("readelf") === null)(
  "the cores are built for glibc and need no function that musl lacks",
  async () => {
    using folder = temporaryFolder("prebuild-musl");
    for (const core of Object.keys(CORES) as CoreName[]) {
      const library = join(folder.path, core, "libplasmid.so");
      await prebuild(zig as string, core, library);
      const { stdout } = Bun.spawnSync(["readelf", "--wide", "--dyn-syms", library]);
      const needed = [...stdout.toString().matchAll(/ GLOBAL +DEFAULT +UND (\w+)/g)].map(([, name]) => name!);
      expect(needed).toContain("memcpy");
      expect(missingInMusl(folder.path, core, [...needed, "__register_atfork"])).toEqual(["__register_atfork"]);
      const libraries = Bun.spawnSync(["readelf", "--wide", "--dynamic", library]).stdout.toString();
      // musl provides these libraries itself, but no others of glibc.
      for (const [, name] of libraries.matchAll(/\(NEEDED\).*\[(.*)\]/g)) expect(name).toMatch(/^lib(c|m|pthread)\.so/);
    }
  },
  240_000,
);

test.skipIf(typeof zig !== "string")(
  `the packed tarball has all cores and their sources in less than ${MAX_TARBALL_BYTES} bytes, and runs on Node.js`,
  async () => {
    using folder = temporaryFolder("pack");
    const checkout = join(folder.path, "checkout");
    copySources(checkout);
    cpSync(join(root, "scripts"), join(checkout, "scripts"), { recursive: true });
    symlinkSync(join(root, "node_modules"), join(checkout, "node_modules"));
    for (const core of Object.keys(CORES) as CoreName[])
      await prebuild(zig as string, core, join(checkout, "prebuilds", core, "libplasmid.so"));
    // The core needs no newer glibc than Bun.
    expect(newestSymbol(join(checkout, "prebuilds", "linux-x64", "libplasmid.so"))).toBe("2.17");

    await buildMemoryCore(zig as string, join(checkout, "prebuilds", "memory", "plasmid.wasm"));

    const { exitCode, stdout } = Bun.spawnSync([process.execPath, "pm", "pack"], { cwd: checkout });
    expect(exitCode).toBe(0);
    const packed = [...stdout.toString().matchAll(/^packed \S+ (.+)$/gm)].map(([, path]) => path!);
    const isChunk = (path: string) => /^prebuilds\/node\/[\w.-]+-\w+\.cjs$/.test(path);
    expect(packed.filter(path => path.startsWith("prebuilds/") && !isChunk(path))).toEqual([
      "prebuilds/linux-arm64/libplasmid.so",
      "prebuilds/linux-x64/libplasmid.so",
      "prebuilds/memory/plasmid.wasm",
      "prebuilds/node/plasmid.cjs",
    ]);
    expect(packed).toContain("csrc/api/write/put.c");
    expect(packed).toContain("src/index.js");
    expect(readdirSync(join(checkout, "src"))).not.toContain("index.js");
    const [tarball] = readdirSync(checkout).filter(name => name.endsWith(".tgz"));
    expect(statSync(join(checkout, tarball!)).size).toBeLessThan(MAX_TARBALL_BYTES);

    // The other tests of the addon load the core that CMake builds.
    using shared = new SharedDirectory(`plasmid-prebuild-${process.pid}`);
    for (const version of NODE_VERSIONS) {
      const smoke = [await installNode(version), "scripts/platforms/node-smoke.js"];
      const { code, output } = await run(smoke, { cwd: checkout, env: { ...shared.env, PLASMID_LIBRARY: "" } });
      expect([version, code, output]).toEqual([version, 0, "works\n"]);
    }
  },
  240_000,
);

test("a package that lacks the core of a processor cannot be packed", async () => {
  using folder = temporaryFolder("prepack");
  for (const part of ["src", "scripts", "package.json"])
    cpSync(join(root, part), join(folder.path, part), { recursive: true });
  symlinkSync(join(root, "node_modules"), join(folder.path, "node_modules"));
  const { exitCode, stderr } = Bun.spawnSync([process.execPath, "pm", "pack"], { cwd: folder.path });
  expect(exitCode).not.toBe(0);
  for (const core of Object.keys(CORES)) expect(stderr.toString()).toContain(core);
});

test("a package without the WebAssembly core says how to get one, and a core built without zig runs the tour", async () => {
  using folder = temporaryFolder("memory-core");
  const copy = join(folder.path, "node_modules", "plasmid-store");
  copyPackage(copy);
  const env = { ...process.env, PLASMID_BACKEND: "memory" };
  const runTour = () => runExample(tourInOneProcess(), { project: folder.path, env });
  await expect(runTour()).rejects.toThrow("Install the package from npm, which has it: npm install plasmid-store");

  await buildMemoryCore(undefined, join(copy, "prebuilds", "memory", "plasmid.wasm"));
  await runTour();
}, 600_000);

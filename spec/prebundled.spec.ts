import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { version } from "../package.json" with { type: "json" };
import { run } from "../scripts/command.ts";
import { installNode } from "../scripts/node/install.ts";
import { root } from "../scripts/paths.ts";
import { copyPackage, installPackage } from "./support/package.ts";
import { until } from "./support/until.ts";

const base = mkdtempSync(join(tmpdir(), "plasmid-spec-prebundled-"));
const application = join(base, "application");
const installed = join(application, "node_modules", "plasmid-store");
const caches = join(base, "caches");
const cacheOf = (caches: string) => join(caches, "node_modules", readdirSync(join(caches, "node_modules"))[0]!);
const untilCompiled = (caches: string) => until(() => !existsSync(join(cacheOf(caches), "compiling")));

/** The variables of the programs that the tests run. */
let env: Record<string, string> = { PLASMID_CODE_CACHE: caches };

beforeAll(async () => {
  await installPackage(installed);
  symlinkSync(join(root, "node_modules"), join(base, "node_modules"));
  await Bun.write(
    join(application, "tasks.ts"),
    `import { task } from "plasmid-store/tasks";
     export const call = task(import.meta, "call", map => map.get("a"));
     export const loaded = task(import.meta, "loaded", () => Object.keys(require.cache).join("\\n"));
     export const cacheDirectory = task(import.meta, "cacheDirectory", () =>
       [require("node:module").getCompileCacheDir(), process.env.NODE_COMPILE_CACHE]);`,
  );
  await fill(caches);
}, 120_000);

afterAll(() => rmSync(base, { recursive: true, force: true }));

async function bun(...args: string[]): Promise<string> {
  const { code, output } = await run([process.execPath, ...args], { cwd: application, env });
  expect(code, output).toBe(0);
  return output.trim();
}

async function outputOf(program: string, ...flags: string[]): Promise<string> {
  await Bun.write(join(application, "main.ts"), program);
  return await bun(...flags, "./main.ts");
}

/** Runs a command that loads the codec and the store, and so starts the compiler if the cache lacks them. */
const runCommand = () => bun(join(installed, "src", "cli", "plasmid.js"), "ls", "--directory", application);

async function fill(caches: string): Promise<void> {
  await runCommand();
  await untilCompiled(caches);
}

const OPEN = '("prebundled-" + process.pid, { lifetime: "last-close", capacity: "8MiB", workers: 1 })';

test("the subpaths share their classes, which keep their names", async () => {
  const program = `
    import manifest from "plasmid-store/package.json";
    const seen = new Map();
    for (const subpath of Object.keys(manifest.exports).filter(path => !/json|capture/.test(path)))
      for (const [name, value] of Object.entries(await import("plasmid-store" + subpath.slice(1)))) {
        if (typeof value === "function" && name !== "default" && value.name !== name) console.log(name, "is called", value.name);
        if (/^[A-Z]/.test(name) && seen.getOrInsert(name, value) !== value) console.log(name, "exists twice");
      }
    console.log(seen.has("Store") && seen.has("SharedMap"));`;
  expect(await outputOf(program)).toBe("true");
});

test("a put and a peek load neither sources nor the parts that few programs need", async () => {
  const program = `
    import { Store } from "plasmid-store";
    using store = Store.open${OPEN.replace(", workers: 1", "")};
    store.peek(store.put({ at: new Date() }));
    const files = Object.keys(require.cache).filter(path => path.includes("/node_modules/"));
    console.log(files.join("\\n"));
    for (const file of files) console.log((await Bun.file(file).text()).match(/^\\/\\/ .*\\.ts$/gm)?.join("\\n"));`;
  const output = await outputOf(program);
  expect(output).toContain("src/store/store.ts");
  expect(output).not.toMatch(/^\/[^/].*\.ts$/m);
  expect(output.match(/^\/[^/]/gm)!.length).toBeLessThanOrEqual(8);
  for (const part of [
    "acorn",
    "functions/source",
    "inspect/examine",
    "inspect/tree",
    "store/cluster-node/",
    "native/compile",
  ])
    expect(output).not.toContain(part);
});

function withEnv(variables: Record<string, string>): Disposable {
  const before = env;
  env = { ...env, ...variables };
  return {
    [Symbol.dispose]() {
      env = before;
    },
  };
}

test.each([
  ["from the cache", caches],
  ["without a cache", ""],
])("a stack trace shows the lines of the sources, %s", async (_, directory) => {
  using _env = withEnv({ PLASMID_CODE_CACHE: directory });
  const program = `
    import { encode } from "plasmid-store/codec";
    encode({ get trace() { console.log(new Error().stack); } });`;
  const [, file, line] = /\((\S*src\/codec\/encoder\.ts):(\d+)/.exec(await outputOf(program))!;
  expect(file).toBe(join(installed, "src", "codec", "encoder.ts"));
  expect(readFileSync(file!, "utf8").split("\n")[Number(line) - 1]).toMatch(/this\.#?\w+\(/);
});

test("the code runs in strict mode, also through require and with the codec's debug log", async () => {
  using _env = withEnv({ PLASMID_CODEC_DEBUG: "2" });
  const output = await bun(
    "-e",
    `const { encode, decode } = require("plasmid-store/codec");
     console.log(Object.hasOwn(decode, "caller"), decode(encode([7]))[0]);`,
  );
  expect(output).toMatch(/^false 7\n.*plasmid codec: encoded/s);
});

test("the package is evaluated after the modules that the application imports before it", async () => {
  await Bun.write(join(application, "first.ts"), 'process.env.PLASMID_CODEC_DEBUG = "1";');
  const program = 'import "./first.ts"; import { encode } from "plasmid-store/codec"; encode(1);';
  expect(await outputOf(program)).toContain("plasmid codec: encoded");
});

test("no file contains the path in which it was built", () => {
  const files = [...new Bun.Glob("src/prebundled/**").scanSync({ cwd: installed, absolute: true })];
  expect(files.filter(file => readFileSync(file, "utf8").includes(`${root}/src/`))).toEqual([]);
});

test("the command loads its dependencies and its commands", async () => {
  expect(await bun(join(installed, "src", "cli", "plasmid.js"), "--help")).toContain("plasmid serve");
});

test("the preload and the codec share the captured variables", async () => {
  const program = `
    import { decode, encode } from "plasmid-store/codec";
    let rate = 3;
    console.log(decode(encode(net => net * rate, { code: true }), { code: true })(2));`;
  expect(await outputOf(program, "--preload", "plasmid-store/capture")).toBe("6");
});

test("workers load the same pre-bundled code as their tasks", async () => {
  const program = `
    import { Pool } from "plasmid-store/tasks";
    import { loaded } from "./tasks.ts";
    await using pool = await Pool.open${OPEN};
    console.log((await pool.run(loaded)).match(/node_modules.*\\.ts$/gm).join());`;
  expect(await outputOf(program)).toBe("node_modules/plasmid-store/src/tasks/worker/main.ts");
});

describe("importing every subpath starts no process, writes no file and does not load the core", () => {
  // A child that has already exited shows in the page faults of this process's children.
  const PROGRAM = `
    import { readdirSync, readFileSync } from "node:fs";
    import manifest from "plasmid-store/package.json" with { type: "json" };
    const statOf = pid => { try { return readFileSync("/proc/" + pid + "/stat", "latin1").split(") ").at(-1).split(" "); } catch { return []; } };
    const [PARENT, CHILD_FAULTS] = [1, 8];
    const faults = statOf("self")[CHILD_FAULTS];
    for (const subpath of Object.keys(manifest.exports).filter(path => !/json|capture/.test(path)))
      await import("plasmid-store" + subpath.slice(1));
    console.log(JSON.stringify({
      running: readdirSync("/proc").filter(pid => statOf(pid)[PARENT] === String(process.pid)),
      hasExitedChild: statOf("self")[CHILD_FAULTS] !== faults,
      hasCore: readFileSync("/proc/self/maps", "latin1").includes("libplasmid"),
    }));`;

  test.each([
    ["pre-bundled, on Bun", async () => process.execPath, installPackage],
    ["pre-bundled, on Node.js", () => installNode(), installPackage],
    ["from the sources, on Bun", async () => process.execPath, copyPackage],
  ])("%s", async (_, runtime, install) => {
    const home = mkdtempSync(join(base, "home-"));
    await install(join(home, "node_modules", "plasmid-store"));
    writeFileSync(join(home, "main.mjs"), PROGRAM);
    const files = () => ["", ...readdirSync(home, { recursive: true, encoding: "utf8" })].sort();
    const stamps = () => files().map(file => `${file} ${statSync(join(home, file)).mtimeMs}`);
    const before = stamps();
    const directories = ["HOME", "TMPDIR", "XDG_CACHE_HOME", "XDG_RUNTIME_DIR", "PLASMID_DIRECTORY"];
    // Bun's own cache of transpiled files is not Plasmid's doing.
    const variables = [...directories.map(name => `${name}=${home}`), "BUN_RUNTIME_TRANSPILER_CACHE_PATH=0"];
    const { output } = await run(["env", "-i", ...variables, await runtime(), "main.mjs"], { cwd: home });
    expect(output).toBe('{"running":[],"hasExitedChild":false,"hasCore":false}\n');
    expect(stamps()).toEqual(before);
  });
});

describe("the code cache", () => {
  /** Prints how many of the files that it has loaded come from the cache. */
  const PROGRAM = `
    import { Store } from "plasmid-store";
    using store = Store.open${OPEN.replace(", workers: 1", "")};
    store.peek(store.put({ get trace() { return new Error().stack; } }));
    console.log(Object.keys(require.cache).filter(path => /\\/node_modules\\/\\d/.test(path)).length);`;

  const canMountReadOnly = Bun.spawnSync(["sh", "-c", "unshare --mount true"]).success;

  let copies = 0;
  /** Uses a copy of the filled cache until the end of the block. */
  function ownCache(): Disposable & { caches: string; path: string } {
    const own = join(base, `caches-${copies++}`);
    mkdirSync(own, { mode: 0o700 });
    cpSync(caches, own, { recursive: true });
    return { ...withEnv({ PLASMID_CODE_CACHE: own }), caches: own, path: cacheOf(own) };
  }

  const codecChunk = () =>
    readdirSync(cacheOf(caches)).find(
      name => name.endsWith(".cjs") && readFileSync(join(cacheOf(caches), name), "utf8").includes("class Decoder "),
    )!;

  test("is private, and keyed by the versions of the package and of Bun", () => {
    expect(statSync(caches).mode & 0o777).toBe(0o700);
    expect(cacheOf(caches)).toContain(`/${version}-${Bun.revision.slice(0, 12)}-`);
  });

  test("has bytecode that Bun accepts", async () => {
    using _env = withEnv({ BUN_JSC_verboseDiskCache: "1" });
    const output = await outputOf(PROGRAM);
    expect(output).toMatch(/^2$/m);
    expect(output.match(/Cache hit/g)).toHaveLength(2);
  });

  const flipBit = (file: string) => {
    const bytes = readFileSync(file);
    bytes[bytes.length >> 1]! ^= 1;
    writeFileSync(file, bytes);
  };

  test.each([
    ["code has a flipped bit", "", flipBit],
    ["bytecode has a flipped bit", ".jsc", flipBit],
    ["source map is empty", ".map", (file: string) => writeFileSync(file, "")],
    ["checksums are missing", ".sum", rmSync],
  ])("is not used for a chunk whose %s, and is repaired", async (_, extension, damage) => {
    using cache = ownCache();
    damage(join(cache.path, codecChunk() + extension));
    expect(await outputOf(PROGRAM)).toBe("1");
    await fill(cache.caches);
    expect(await outputOf(PROGRAM)).toBe("2");
  });

  test("does not hide a patch to the installed package", async () => {
    using cache = ownCache();
    const file = join(installed, "src", "prebundled", codecChunk());
    const original = readFileSync(file, "utf8");
    using _restore = { [Symbol.dispose]: () => writeFileSync(file, original) };
    writeFileSync(file, original.replace('"use strict";', '"use strict"; console.log("patched");'));
    expect(await outputOf(PROGRAM)).toBe("patched\n1");
    await fill(cache.caches);
    expect(await outputOf(PROGRAM)).toBe("patched\n2");
  });

  test("is filled for a package without source maps, which also removes a killed attempt's files", async () => {
    using cache = ownCache();
    const map = join(installed, "src", "prebundled", `${codecChunk()}.map`);
    const original = readFileSync(map);
    using _restore = { [Symbol.dispose]: () => writeFileSync(map, original) };
    rmSync(map);
    rmSync(join(cache.path, codecChunk()));
    writeFileSync(join(cache.path, "partial.tmp"), "");
    await fill(cache.caches);
    expect(await outputOf(PROGRAM)).toBe("2");
    expect(existsSync(join(cache.path, "partial.tmp"))).toBe(false);
  });

  test("is filled by one process at a time, and by another if that one has died", async () => {
    using cache = ownCache();
    const [sum, marker] = [join(cache.path, `${codecChunk()}.sum`), join(cache.path, "compiling")];
    rmSync(sum);
    writeFileSync(marker, "running");
    await runCommand();
    expect(readFileSync(marker, "utf8")).toBe("running");
    utimesSync(marker, 0, 0);
    await fill(cache.caches);
    expect(existsSync(sum)).toBe(true);
  });

  test("is filled by a pool's worker, but not by the application", async () => {
    using cache = ownCache();
    rmSync(join(cache.path, `${codecChunk()}.sum`));
    utimesSync(cache.path, 0, 0);
    expect(await outputOf(PROGRAM)).toBe("1");
    expect(statSync(cache.path).mtimeMs).toBe(0);
    await outputOf(`
      import { Pool } from "plasmid-store/tasks";
      import { call } from "./tasks.ts";
      await using pool = await Pool.open${OPEN};
      await pool.run(call, new Map());`);
    await untilCompiled(cache.caches);
    expect(await outputOf(PROGRAM)).toBe("2");
  });

  test("is ignored if others can write to it, if it cannot be created, or if it is disabled", async () => {
    using cache = ownCache();
    chmodSync(cache.caches, 0o777);
    expect(await outputOf(PROGRAM)).toBe("0");
    using _missing = withEnv({ PLASMID_CODE_CACHE: "/proc/nowhere" });
    expect(await outputOf(PROGRAM)).toBe("0");
    using _disabled = withEnv({ PLASMID_CODE_CACHE: caches, NODE_DISABLE_COMPILE_CACHE: "1" });
    expect(await outputOf(PROGRAM)).toBe("0");
  });

  test.skipIf(!canMountReadOnly)("is used if it and the package are read-only", async () => {
    await Bun.write(join(application, "main.ts"), PROGRAM);
    const script = 'mount --bind -o ro "$1" "$1" && cd "$PWD" && exec "$0" ./main.ts';
    const command = ["unshare", "--mount", "sh", "-c", script, process.execPath, base];
    expect(await run(command, { cwd: application, env })).toMatchObject({ code: 0, output: "2\n" });
  });

  test("can be deleted while a program runs", async () => {
    using cache = ownCache();
    const program = `
      import "plasmid-store";
      const { rmSync, writeFileSync } = require("node:fs");
      rmSync(${JSON.stringify(cache.caches)}, { recursive: true });
      writeFileSync(${JSON.stringify(cache.caches)}, "not a directory");
      const { SharedMap } = await import("plasmid-store/collections");
      const { decode, encode } = await import("plasmid-store/codec");
      console.log(decode(encode(SharedMap.from([["a", 7]]))).get("a"));`;
    expect(await outputOf(program)).toBe("7");
  });

  test("lets workers run if Bun's compile cache is damaged", async () => {
    using cache = ownCache();
    const program = `
      import { Pool } from "plasmid-store/tasks";
      import { call } from "./tasks.ts";
      await using pool = await Pool.open${OPEN};
      console.log(await pool.run(call, new Map([["a", 7]])));`;
    const cached = () => [...new Bun.Glob("modules/*/*").scanSync({ cwd: cache.path, absolute: true })];
    // A worker writes the cache when it exits, unless it is too slow and gets killed.
    await until(async () => (await outputOf(program)) === "7" && cached().length > 0);
    for (const file of cached()) flipBit(file);
    expect(await outputOf(program)).toBe("7");
  });

  test("enables Bun's compile cache in workers only, unless the user has chosen one", async () => {
    const program = `
      import { Pool } from "plasmid-store/tasks";
      import { cacheDirectory } from "./tasks.ts";
      await using pool = await Pool.open${OPEN};
      console.log(JSON.stringify([require("node:module").getCompileCacheDir(), ...(await pool.run(cacheDirectory))]));`;
    const within = (directory: string) => expect.stringContaining(`${directory}/`);
    expect(JSON.parse(await outputOf(program))).toEqual([null, within(cacheOf(caches)), null]);
    const chosen = join(base, "chosen");
    using _env = withEnv({ NODE_COMPILE_CACHE: chosen });
    expect(JSON.parse(await outputOf(program))).toEqual([within(chosen), within(chosen), chosen]);
  });
});

test("an application's bundler includes the core and the lazy parts", async () => {
  await Bun.write(
    join(application, "bundled.ts"),
    `import { explain } from "plasmid-store";
     import { SharedMap } from "plasmid-store/collections";
     import { Pool } from "plasmid-store/tasks";
     import { call } from "./tasks.ts";
     await using pool = await Pool.open${OPEN};
     console.log(await pool.run(call, SharedMap.from([["a", 7]])), explain(1).bytes);`,
  );
  const outside = mkdtempSync(join(tmpdir(), "plasmid-spec-bundle-"));
  try {
    await bun("build", "bundled.ts", "--target=bun", "--outdir", outside);
    expect(await bun(join(outside, "bundled.js"))).toBe("7 1");
    // It has imported the sources, so it can split them and drop unused parts.
    expect(readFileSync(join(outside, "bundled.js"), "utf8")).not.toContain("load.cjs");
  } finally {
    rmSync(outside, { recursive: true });
  }
});

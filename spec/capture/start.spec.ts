import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { type Ended, runProgram, temporaryFolder, well } from "../support/program.ts";

/** The programs use this package. It lists loaded modules, imports paths that are known only at run time, and sends functions. */
const TOOLS = `const { basename } = require("node:path");
  exports.loaded = () => Object.keys(require.cache).filter(path => /src\\/capture\\/|acorn|eslint-scope/.test(path)).map(path => basename(path)).sort().join();
  exports.load = path => import(path);
  exports.sent = f => {
    const { decode, encode } = require("plasmid-store/codec");
    return decode(encode(f, { code: true }), { code: true })();
  };`;

/** The modules that the preload loads when all modules of the program are in the cache. */
const FEW = "index.ts,start.ts";

function project(path: string, files: Record<string, string>) {
  const write = (files: Record<string, string>) => {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(path, name)), { recursive: true });
      writeFileSync(join(path, name), text);
    }
    Bun.sleepSync(150); // the cache does not trust files that were written just now
  };
  // Created now, so that the first run does not change the project's directory, whose time is part of the records.
  mkdirSync(join(path, "cache"), { mode: 0o700 });
  mkdirSync(join(path, "node_modules"));
  symlinkSync(root, join(path, "node_modules", "plasmid-store"));
  write({
    "bunfig.toml": 'preload = ["plasmid-store/capture"]',
    "package.json": '{ "type": "module" }',
    "node_modules/tools/package.json": '{ "name": "tools", "main": "index.js" }',
    "node_modules/tools/index.js": TOOLS,
    ...files,
  });
  const run = async (late = "", end: Partial<Ended> = {}) => {
    const env = { ...process.env, PLASMID_CAPTURE_CACHE: join(path, "cache"), LATE: late };
    const { stdout, ...ended } = await runProgram(join(path, "main.ts"), path, env);
    expect(ended).toEqual({ ...well, ...end });
    return stdout.trim().split("\n");
  };
  return { write, run };
}

const MAIN = `import { loaded, load, sent } from "tools";
  import { f } from "./f.js";
  console.log(loaded());
  if (process.env.LATE?.endsWith(".ts")) console.log(sent((await load(process.env.LATE)).late), loaded().includes("rewrite.ts"));
  console.log(sent(f));`;

const F = "const k = Number(1); export const f = () => k;";

test("after the first start, neither the rewriter nor its parser is loaded", async () => {
  using folder = temporaryFolder("capture-start");
  const { run } = project(folder.path, { "main.ts": MAIN, "f.ts": F });
  const [modules, result] = await run();
  expect(modules).toContain("rewrite.ts");
  expect(modules).toContain("module.ts"); // it loads the parser
  expect(result).toBe("1");
  for (const _ of ["second", "third"]) expect(await run()).toEqual([FEW, "1"]);
});

test("a program records its imports while it runs, and the next start records them for a killed program", async () => {
  using folder = temporaryFolder("capture-start");
  const { run } = project(folder.path, {
    "main.ts": `${MAIN} if (process.env.LATE) {
      const { readdirSync } = require("node:fs");
      const isNoted = () => readdirSync(process.env.PLASMID_CAPTURE_CACHE).some(name => name.startsWith("closed-"));
      while (process.env.LATE === "wait" && !isNoted()) await Bun.sleep(20);
      console.log(isNoted());
      process.kill(process.pid, "SIGKILL");
    }`,
    "f.ts": F,
  });
  const killed = { code: null };
  expect((await run("kill", killed)).at(-1)).toBe("false");
  expect((await run("kill", killed)).at(-1)).toBe("true");
  expect((await run())[0]).toBe(FEW);
  rmSync(join(folder.path, "cache"), { recursive: true });
  expect((await run("wait", killed)).at(-1)).toBe("true");
  expect((await run())[0]).toBe(FEW);
});

test("a module that the first start writes replaces an imported one at the second start", async () => {
  using folder = temporaryFolder("capture-start");
  const { run } = project(folder.path, {
    "main.ts": `${MAIN} require("node:fs").writeFileSync("f.js", "const k = Number(2); export const f = () => k;");`,
    "f.ts": F,
  });
  expect((await run())[1]).toBe("1");
  expect((await run())[1]).toBe("2");
});

test("a module that is missing from the cache is rewritten during the start, and so are its imports", async () => {
  using folder = temporaryFolder("capture-start");
  const { run } = project(folder.path, {
    "main.ts": MAIN,
    "f.ts": F,
    "late.ts":
      'import { deep } from "./below/deep.ts"; import { f } from "./f.ts"; export const late = () => deep() + f();',
    "below/deep.ts": "const n = Number(40); export const deep = () => n;",
  });
  for (const _ of ["fill", "note"]) await run();
  const late = join(folder.path, "late.ts");
  expect(await run(late)).toEqual([FEW, "41 true", "1"]);
  for (const _ of ["note", "from the cache"]) await run(late);
  expect(await run(late)).toEqual([FEW, "41 false", "1"]);
  expect(await run()).toEqual([FEW, "1"]);
});

test("a new file that takes precedence over an imported one is rewritten", async () => {
  using folder = temporaryFolder("capture-start");
  const { run, write } = project(folder.path, { "main.ts": MAIN, "f.ts": F });
  for (const _ of ["fill", "note"]) await run();
  expect(await run()).toEqual([FEW, "1"]);
  write({ "f.js": "const k = Number(2); export const f = () => k;" });
  expect((await run())[1]).toBe("2");
  await run();
  expect(await run()).toEqual([FEW, "2"]);
});

test("a program with computed import paths finds new files at each start", async () => {
  using folder = temporaryFolder("capture-start");
  const { run } = project(folder.path, {
    "main.ts": `import { sent } from "tools"; console.log(sent((await import(\`./\${process.env.LATE}.ts\`)).f));`,
    "a.ts": F,
    "b.ts": "const k = Number(2); export const f = () => k;",
  });
  for (const _ of ["fill", "note", "from the cache"]) expect(await run("a")).toEqual(["1"]);
  expect(await run("b")).toEqual(["2"]);
});

test("a damaged record of the imports is replaced and does no harm", async () => {
  using folder = temporaryFolder("capture-start");
  const { run } = project(folder.path, { "main.ts": MAIN, "f.ts": F });
  for (const _ of ["fill", "note"]) await run();
  const cache = join(folder.path, "cache");
  const note = join(cache, readdirSync(cache).find(name => name.startsWith("closed-"))!);
  const whole = readFileSync(note);
  for (const damaged of [whole.subarray(0, -2), Buffer.from("1\n[]"), Buffer.from("x"), Buffer.from("")]) {
    writeFileSync(note, damaged);
    expect((await run())[1]).toBe("1");
    expect(readFileSync(note)).toEqual(whole);
  }
});

test("a file can replace a directory that contained modules", async () => {
  using folder = temporaryFolder("capture-start");
  const below = MAIN.replace("./f.js", "./f/f.ts");
  const { run, write } = project(folder.path, { "main.ts": below, "f/f.ts": F });
  for (const _ of ["fill", "note"]) await run();
  rmSync(join(folder.path, "f"), { recursive: true });
  write({ f: "", "f.ts": F, "main.ts": MAIN });
  expect((await run())[1]).toBe("1");
});

test("a module that is marked as compiled imports the changed and new modules of later starts", async () => {
  using folder = temporaryFolder("capture-start");
  const { run, write } = project(folder.path, {
    "main.ts": MAIN.replace("./f.js", "./all.js"),
    "all.js": 'import { g } from "./g.js";\nexport const f = () => g();',
    "g.ts": "const k = Number(1); export const g = () => k;",
  });
  for (const _ of ["fill", "from the cache"]) expect((await run())[1]).toBe("1");
  write({ "g.ts": "const k = Number(2); export const g = () => k;" });
  for (const _ of ["changed", "from the cache"]) expect((await run())[1]).toBe("2");
  write({ "g.js": "const k = Number(3); export const g = () => k;" });
  for (const _ of ["new", "from the cache"]) expect((await run())[1]).toBe("3");
});

test("non-ASCII text is preserved, both from the cache and in a reloaded module", async () => {
  using folder = temporaryFolder("capture-start");
  const { run } = project(folder.path, {
    "main.ts": `import { sent } from "tools";
      import { f } from "./f.js";
      console.log("é", sent(f));
      if (process.env.LATE) {
        await Bun.write("f.ts", 'export const word = "süß";');
        delete require.cache[import.meta.dir + "/f.ts"];
        console.log((await import("./f.js")).word);
      }`,
    "f.ts": 'const k = String("日本😀"); export const f = () => k;',
  });
  expect(await run()).toEqual(["é 日本😀"]);
  expect(await run("again")).toEqual(["é 日本😀", "süß"]);
});

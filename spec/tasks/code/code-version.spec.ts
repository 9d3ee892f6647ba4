import { describe, expect, spyOn, test } from "bun:test";
import { cpSync, mkdirSync, renameSync, rmSync, statSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { ModuleBundles } from "../../../src/cluster/tasks/module-bundles.ts";
import { useClock } from "../../../src/runtime/time/clock.ts";
import { realClock } from "../../../src/runtime/time/real-clock.ts";
import { ModuleRules } from "../../../src/tasks/code/module-rules.ts";
import { ServedCode } from "../../../src/tasks/code/served-code.ts";
import { versionOf } from "../../../src/tasks/code/version.ts";
import { Pool, task } from "../../../src/tasks/index.ts";
import { findWorkerProgram } from "../../../src/tasks/process/child.ts";
import { ServeProcess } from "../../server/serve.ts";
import { temporaryFolder } from "../../support/program.ts";
import { timeoutsEnv } from "../../support/timeouts.ts";
import { AppFolder, report } from "../app-folder.ts";

/** Writes files. A text that starts with "->" makes a link, and replaces an existing one. */
function write(directory: string, files: Record<string, string | Uint8Array>): void {
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    if (typeof text === "string" && text.startsWith("->")) {
      symlinkSync(text.slice(2), `${path}.new`);
      renameSync(`${path}.new`, path);
    } else {
      writeFileSync(path, text);
    }
  }
}

const paths = (target: string) => `{ "compilerOptions": { "paths": { "@/lib": ["${target}"] } } } // JSONC`;
const value = (n: number) => `export default ${n};`;

const APP = {
  "main.ts": `import "@/lib"; import "#lib"; import "pkg"; import "linked"; import "./plain"; import "./cli.ts";
    import "./data.bin" with { type: "file" }; require("dual"); import("./later.ts"); import("absent");`,
  "tsconfig.json": '{ "extends": "./base.json" }',
  "base.json": paths("./a.ts"),
  "package.json": '{ "name": "app", "imports": { "#lib": "./b.ts" } }',
  "a.ts": value(1),
  "b.ts": 'import "./b.json";',
  "b.json": "1",
  "c.ts": value(3),
  "plain.js": value(4),
  "cli.ts": '#!/usr/bin/env bun\nimport "./behind-shebang.ts";',
  "behind-shebang.ts": value(5),
  "data.bin": Uint8Array.of(0xff),
  "node_modules/pkg/package.json": '{ "name": "pkg", "version": "1.0.0", "main": "one.js" }',
  "node_modules/pkg/one.js": 'require("inner"); try { require("pkg-arm64"); } catch {}',
  "node_modules/pkg/two.js": "",
  "node_modules/inner/index.js": "1",
  "node_modules/dual/package.json": '{ "exports": { "require": "./r.js", "import": "./i.js" } }',
  "node_modules/dual/r.js": "1",
  "node_modules/dual/i.js": "1",
  "node_modules/linked": "->../packages/one",
  "packages/one/index.js": "1",
  "packages/two/index.js": "2",
};

describe("the version of a module", () => {
  test("changes with everything that it can load", () => {
    using folder = temporaryFolder("graph");
    write(folder.path, APP);
    const module = join(folder.path, "main.ts");
    const seen = new Set([versionOf(module)]);
    const edits: Record<string, string | Uint8Array>[] = [
      { "a.ts": value(2) },
      { "b.json": "2" },
      { "base.json": paths("./c.ts") },
      { "package.json": '{ "name": "app", "imports": { "#lib": "./a.ts" } }' },
      { "plain.ts": value(6) },
      { "later.ts": value(7) },
      { "behind-shebang.ts": value(8) },
      { "data.bin": Uint8Array.of(0xfe) },
      { "node_modules/dual/r.js": "2" },
      { "node_modules/pkg/node_modules/inner/index.js": "nearer" },
      { "node_modules/pkg/package.json": '{ "name": "pkg", "version": "1.0.1", "main": "one.js" }' },
      { "node_modules/pkg/package.json": '{ "name": "pkg", "version": "1.0.1", "main": "two.js" }' },
      { "node_modules/linked": "->../packages/two" },
      { "node_modules/absent/index.js": "here" },
    ];
    const missed = edits.filter(edit => {
      write(folder.path, edit);
      return seen.size === seen.add(versionOf(module)).size;
    });
    expect(missed).toEqual([]);

    const file = join(folder.path, "packages/two/index.js");
    utimesSync(file, 1000, 1000);
    versionOf(module);
    writeFileSync(file, "3");
    utimesSync(file, 1000, 1000);
    expect([statSync(file).mtimeMs, seen.has(versionOf(module))]).toEqual([1e6, false]);
  }, 120_000);

  test("equals no other if its packages cannot be resolved", () => {
    using folder = temporaryFolder("graph");
    for (const name of ["a", "b"])
      write(join(folder.path, name), { "main.ts": 'import "pkg";', "node_modules/pkg/index.js": name });
    using _spawn = spyOn(process.getBuiltinModule("node:child_process"), "spawnSync").mockReturnValue({
      status: 1,
    } as never);
    using warning = spyOn(process, "emitWarning").mockReturnValue();
    const [a, b] = ["a", "b"].map(name => versionOf(join(folder.path, name, "main.ts")));
    expect(a).not.toBe(b);
    expect(versionOf(join(folder.path, "a", "main.ts"))).toBe(a!);
    expect(warning.mock.calls.map(call => call.at(-1))).toEqual(Array(2).fill("PLASMID_IMPORTS_NOT_SCANNED"));
  });

  test("ignores paths, times, other files, and packages for one platform", () => {
    using folder = temporaryFolder("graph");
    write(join(folder.path, "a"), APP);
    write(join(folder.path, "deeper/b"), {
      ...APP,
      "c.ts": "unused",
      "node_modules/dual/i.js": "unused",
      "package.json": '{ "name": "app", "version": "2.0.0", "imports": { "#lib": "./b.ts" } }',
      "node_modules/pkg-arm64/package.json": '{ "name": "pkg-arm64", "cpu": ["arm64"] }',
      "node_modules/pkg-arm64/index.js": "native",
    });
    expect(versionOf(join(folder.path, "deeper/b/main.ts"))).toBe(versionOf(join(folder.path, "a/main.ts")));
  }, 60_000);

  test("keeps the hash that lineage files have recorded", () => {
    using folder = temporaryFolder("graph");
    const main = 'import "plasmid-store/tasks"; import "node:fs"; import "./a.ts"; import "./b.ts";';
    write(folder.path, { "main.ts": main, "a.ts": "a", "b.ts": "b", "node_modules/pkg/index.js": "" });
    const hashOf = (...texts: string[]) => Bun.SHA256.hash(texts.join("\0"), "hex");
    expect(versionOf(join(folder.path, "main.ts"))).toBe(hashOf(main, "b", "a"));
    write(folder.path, { "a.ts": 'import "pkg"' });
    expect(versionOf(join(folder.path, "main.ts")).split(".")[0]).toBe(hashOf(main, "b", 'import "pkg"'));
  }, 60_000);

  test("matches its bundle, even if this process has already resolved an earlier version", async () => {
    using folder = temporaryFolder("graph");
    const files = { "node_modules/pkg": "->../one", "one/index.js": value(111), "two/index.js": value(222) };
    write(folder.path, { "main.ts": 'export { default } from "pkg";', ...files });
    const module = join(folder.path, "main.ts");
    const first = versionOf(module);
    expect(await new ModuleBundles().bundleOf(module, first)).toContain("= 111");
    write(folder.path, { "node_modules/pkg": "->../two" });
    expect(await new ModuleBundles().bundleOf(module, versionOf(module))).toContain("= 222");
    await expect(new ModuleBundles().bundleOf(module, first)).rejects.toThrow("has changed");
  }, 60_000);
});

describe("a server's code", () => {
  function serve(path: string) {
    const code = new ServedCode(new ModuleRules([path], false), findWorkerProgram([path]));
    const counts = { replaced: 0 };
    code.listeners.add(() => counts.replaced++);
    return { code, counts };
  }

  test("is checked once a second, parsed only after a change, and replaces workers only for new content", () => {
    using folder = temporaryFolder("served");
    write(folder.path, { "a.ts": 'import "./lib.ts";', "b.ts": 'import "./lib.ts"; 1', "lib.ts": value(1) });
    let now = 0;
    using _clock = useClock({ ...realClock, now: () => now });
    using parse = spyOn(Bun.Transpiler.prototype, "scanImports");
    const { code, counts } = serve(folder.path);
    const check = (name: string, ms = 1000) => {
      now += ms;
      code.admit(join(folder.path, name));
      return [counts.replaced, parse.mock.calls.length];
    };
    expect([check("a.ts"), check("a.ts")].flat()).toEqual([0, 2, 0, 2]);
    write(folder.path, { "new.ts": value(1), "lib.ts": "->new.ts" });
    expect([check("a.ts", 999), check("a.ts", 1)].flat()).toEqual([0, 2, 0, 4]);
    // The workers have imported it for the other module.
    write(folder.path, { "lib.ts": value(22) });
    expect([check("b.ts", 0), check("a.ts")].flat()).toEqual([1, 6, 1, 8]);
  });

  test("may come only from the current and earlier targets of a symlink", () => {
    using folder = temporaryFolder("served");
    const at = (name: string) => join(folder.path, name);
    const files = { "1/m.ts": value(1), "2/m.ts": value(2), "22/m.ts": value(3), "2/out.ts": "->../22/m.ts" };
    write(folder.path, { ...files, current: "->1" });
    const { code } = serve(at("current"));
    expect(() => code.admit(at("2/m.ts"))).toThrow("does not allow");
    write(folder.path, { current: "->2" });
    for (const module of [at("1/m.ts"), at("2/m.ts")]) expect(code.admit(module).module).toBe(module);
    expect(code.find("/elsewhere/m.ts", versionOf(at("1/m.ts")))?.module).toBe(at("1/m.ts"));
    rmSync(at("1"), { recursive: true });
    code.expire();
    expect(code.admit(at("1/m.ts")).module).toBe(at("2/m.ts"));
    for (const name of ["22/m.ts", "2/out.ts", "2/../22/m.ts", "1/../22/m.ts"]) {
      expect(() => code.admit(`${folder.path}/${name}`)).toThrow("does not allow");
      expect(code.find(`${folder.path}/${name}`, versionOf(at("22/m.ts")))).toBeUndefined();
    }
  });
});

describe("a server's workers", () => {
  const ARGS = ["--capacity", "16MiB", "--workers", "1", "--modules"];
  // Only new clients and newly loaded modules cause a check.
  const ENV = timeoutsEnv({ moduleVersionMs: 1e9 });

  test("run the new code for a client that has loaded it", async () => {
    using app = new AppFolder({
      "tasks.ts": `import { task } from "plasmid-store/tasks"; import a from "@/lib"; import b from "pkg";
        task(import.meta, "read", () => [a, b]);`,
      "tsconfig.json": paths("./a.ts"),
      "a.ts": value(1),
      "b.ts": value(2),
      "node_modules/pkg/index.js": value(1),
    });
    await using _server = await ServeProcess.start(app.stores.path, [...ARGS, app.path], ENV);
    await using pool = await Pool.connect("main", { directory: app.stores.path });
    const run = () => task(Object.create({ path: join(app.path, "tasks.ts") }), "read", read);
    const read = (): number[] => [];
    expect(await pool.run(run())).toEqual([1, 1]);
    write(app.path, { "tsconfig.json": paths("./b.ts") });
    expect(await pool.run(run())).toEqual([2, 1]);
    const old = run();
    await pool.run(old);
    write(app.path, { "node_modules/pkg/index.js": value(2) });
    await using _other = await Pool.connect("main", { directory: app.stores.path });
    expect(await pool.run(old)).toEqual([2, 2]);
  }, 120_000);

  test("run a module that rewrites one of its files whenever it is imported", async () => {
    using app = new AppFolder({
      "tasks.ts": `import { task } from "plasmid-store/tasks"; import "./state.json";
        await Bun.write(import.meta.dir + "/state.json", String(process.pid));
        task(import.meta, "same", x => x);`,
      "state.json": "0",
    });
    await using _server = await ServeProcess.start(app.stores.path, [...ARGS, app.path], ENV);
    await using pool = await Pool.connect("main", { directory: app.stores.path });
    const same = task({ path: join(app.path, "tasks.ts") } as ImportMeta, "same", (x: number) => x);
    expect(await pool.map(same, [1, 2, 3], { chunk: 1 })).toEqual([1, 2, 3]);
  }, 120_000);

  test("follow a switched link, and still serve the previous release, each with its own packages", async () => {
    const main = (n: number) => `import { actor, Pool, task } from "plasmid-store/tasks";
      const read = task(import.meta, "read", () => ${n});
      const Reader = actor(import.meta, "Reader", class { read = () => ${n}; });
      if (import.meta.main) {
        await using pool = await Pool.connect("main");
        await using reader = await Reader.create();
        ${report("[await pool.run(read), await reader.read()]")}
      }`;
    using app = new AppFolder({ "1/main.ts": main(1), "2/main.ts": main(2) });
    const copy = join(app.path, "2", "node_modules", "plasmid-store");
    for (const name of ["src", "package.json"]) cpSync(join(root, name), join(copy, name), { recursive: true });
    for (const name of ["build", "csrc", "node_modules"]) symlinkSync(join(root, name), join(copy, name));
    write(app.path, { current: "->1" });
    await using _server = await ServeProcess.start(app.stores.path, [...ARGS, join(app.path, "current")], ENV);
    write(app.path, { current: "->2" });
    expect((await app.run(["current/main.ts"])).result).toEqual([2, 2]);
    expect((await app.run(["1/main.ts"])).result).toEqual([1, 1]);
  }, 120_000);
});

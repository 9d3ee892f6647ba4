import { afterAll, describe, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { ONLY_ON_BUN, variantForNode } from "../scripts/node/bundle.ts";
import { root } from "../scripts/paths.ts";
import { entryViolations, type Layers, readEntries, readLayers, systemIncludes, violations } from "./layers/rules.ts";
import { cSources, typeScriptSources, usesBun } from "./layers/source.ts";

const planted: string[] = [];
afterAll(() => {
  for (const folder of planted) rmSync(folder, { recursive: true, force: true });
});

function plant(files: Record<string, string>): string {
  const folder = mkdtempSync(join(tmpdir(), "plasmid-layers-"));
  planted.push(folder);
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return folder;
}

describe("this repository", () => {
  for (const [tree, sources] of [
    ["src", typeScriptSources],
    ["src/codec", typeScriptSources],
    ["src/store", typeScriptSources],
    ["src/tasks", typeScriptSources],
    ["src/cluster", typeScriptSources],
    ["src/server", typeScriptSources],
    ["csrc", cSources],
    ["perf", typeScriptSources],
  ] as const) {
    test(`${tree}/ follows the layers of ${tree}/README.md`, () => {
      const layers = readLayers(readFileSync(join(root, tree, "README.md"), "utf8"));
      const found = sources(join(root, tree));
      expect(layers.length).toBeGreaterThan(0);
      expect(found.length).toBeGreaterThan(0);
      const entries = new Set(found.map(({ path }) => path.replace(/[/.].*/, "")));
      expect(layers.flat().filter(name => !entries.has(name))).toEqual([]);
      expect(violations(found, layers)).toEqual([]);
    });
  }

  test("no tier of src/README.md imports from a later one, except to load collections on demand", () => {
    const rows = readFileSync(join(root, "src", "README.md"), "utf8").match(/^\| \w.*`.*$/gm)!;
    const tierOf = (path: string) => rows.findIndex(row => row.includes(`\`${path.replace(/[/.].*/, "")}\``));
    const sources = typeScriptSources(join(root, "src"));
    expect(sources.filter(({ path }) => tierOf(path) < 0)).toEqual([]);
    const climbing = sources.filter(({ path, uses }) => uses.some(use => tierOf(use.path) > tierOf(path)));
    expect(climbing.map(({ path }) => path).sort()).toEqual(["object/object-codec.ts", "store/write/part-writer.ts"]);
  });

  test("code that also runs on Node.js uses Bun only through src/runtime", () => {
    const onlyOnBun = new Bun.Glob("{capture,cluster,code-cache,server}/**");
    // The command line uses these files of the server and the cluster.
    const ofCli =
      /^(cluster\/lineage\/file|server\/(converters\/converter-messages|memory\/.*|process\/(entry-point|version)|settings\/list|timeouts))\.ts$/;
    const isPortable = (path: string) =>
      path.startsWith("runtime/")
        ? path.endsWith(".node.ts") || variantForNode(join(root, "src", path)) === join(root, "src", path)
        : path === "cluster/index.ts" || ofCli.test(path) || !(onlyOnBun.match(path) || ONLY_ON_BUN.test(`/${path}`));
    const portable = typeScriptSources(join(root, "src")).filter(({ path }) => isPortable(path));
    const usingBun = portable.filter(({ path }) => usesBun(readFileSync(join(root, "src", path), "utf8")));
    expect(usingBun.map(({ path }) => path)).toEqual([]);
    const usedOnBun = portable.flatMap(({ path, uses }) =>
      uses
        .filter(
          use =>
            !isPortable(use.path) &&
            !use.path.startsWith("runtime/") &&
            !(path.startsWith("cli/") && (use.type || ONLY_ON_BUN.test(`/${use.path}`))),
        )
        .map(use => `${path}: ${use.path}`),
    );
    expect(usedOnBun).toEqual([]);
  });

  test("the layers above the store reach its components only through store/access.ts", () => {
    const filesWith = (pattern: RegExp) =>
      typeScriptSources(join(root, "src"))
        .map(({ path }) => path)
        .filter(path => !path.startsWith("store/") && pattern.test(readFileSync(join(root, "src", path), "utf8")));
    expect(filesWith(/(?<!docs\/)\b(internals|StoreInternals)\b/)).toEqual([]);
    expect(filesWith(/\b(nodeAccessOf|NodeAccess)\b/).filter(path => !path.startsWith("cluster/"))).toEqual([]);
  });

  test.each(["store", "codec", "tasks"])("other directories import only the entry files of src/%s", directory => {
    const entries = readEntries(readFileSync(join(root, "src", directory, "README.md"), "utf8"));
    expect(entryViolations(typeScriptSources(join(root, "src")), directory, entries)).toEqual([]);
  });

  test("only the system layer of the core includes system headers", () => {
    const layers = readLayers(readFileSync(join(root, "csrc/README.md"), "utf8"));
    expect(systemIncludes(cSources(join(root, "csrc")), layers[1]![0]!)).toEqual([]);
  });

  test("the core prefetches only through platform/cpu/prefetch.h, whose calls are not optimized away", () => {
    const paths = cSources(join(root, "csrc")).map(({ path }) => path);
    const prefetching = paths.filter(path =>
      readFileSync(join(root, "csrc", path), "utf8").includes("__builtin_prefetch"),
    );
    expect(prefetching).toEqual(["platform/cpu/prefetch.h"]);
  });
});

describe("the TypeScript layer check", () => {
  const layers: Layers = [["errors"], ["codec", "native"], ["store"], ["index"]];
  const check = (files: Record<string, string>) => violations(typeScriptSources(plant(files)), layers);

  test("allows imports of lower layers", () => {
    const files = {
      "errors.ts": "export const e = 1;",
      "codec/a.ts": 'import { e } from "../errors.ts"; import { b } from "./b"; // from "../store/s.ts"',
      "codec/b.ts": "export const b = \"import x from '../store/s.ts'\";",
      "store/s.ts": '/** import { x } from "plasmid-store"; */ import { a } from "../codec/a.ts"; import "node:fs";',
      "index.ts": 'export * from "./store/s";',
    };
    expect(check(files)).toEqual([]);
  });

  for (const [kind, text] of [
    ["an import", 'import { s } from "../store/s.ts";'],
    ["an import over several lines", 'import {\n  s,\n} from\n  "../store/s.ts";'],
    ["an import without names", 'import "../store/s.ts";'],
    ["an import of a type", 'import type { S } from "../store/s.ts";'],
    ["an import inside a type", 'export type S = import("../store/s.ts").S;'],
    ["a dynamic import", 'const s = await import("../store/s");'],
    ["an export", 'export * from "../store/s";'],
    ["the file of a Worker", 'new Worker(new URL("../store/s.ts", import.meta.url));'],
  ] as const) {
    test(`reports ${kind} that refers to a higher layer`, () => {
      const found = check({ "codec/a.ts": text, "store/s.ts": "export const s = 1;" });
      expect(found).toEqual(["codec/a.ts uses store/s.ts, which is above it"]);
    });
  }

  test("reports an import of the package by its own name", () => {
    const found = check({ "store/s.ts": 'import { a } from "plasmid-store";', "index.ts": "export const a = 1;" });
    expect(found).toEqual(["store/s.ts uses index.ts, which is above it"]);
  });

  test("reports an import between directories of the same layer", () => {
    const found = check({ "codec/a.ts": 'import "../native/n.ts";', "native/n.ts": "export {};" });
    expect(found).toEqual(["codec/a.ts uses native/n.ts, which is beside it"]);
  });

  test("reports a cycle inside a directory", () => {
    const found = check({
      "codec/a.ts": 'import "./b.ts";',
      "codec/b.ts": 'import "./c.ts";',
      "codec/c.ts": 'export { a } from "./a.ts";',
      "codec/d.ts": 'import "./a.ts";',
    });
    expect(found).toEqual(["a cycle: codec/a.ts -> codec/b.ts -> codec/c.ts -> codec/a.ts"]);
  });

  test("reports a cycle that passes through a type import", () => {
    const found = check({
      "codec/a.ts": 'import type { B } from "./b.ts";',
      "codec/b.ts": 'import { a } from "./a.ts";',
    });
    expect(found).toEqual(["a cycle: codec/a.ts -> codec/b.ts -> codec/a.ts"]);
  });

  test("reports imports of values that bypass the entry files, and entries that nothing imports", () => {
    const entries = readEntries(
      "## Entry files\n\n| files | for |\n| --- | --- |\n| `a`, `old` | all |\n| `admin/*` | `cli` |\n\n## Terms\n| `b` | all |",
    );
    const files = {
      "store/a.ts": 'import "./b.ts";',
      "store/b.ts": "",
      "store/admin/c.ts": "",
      "cli/main.ts": 'import "../store/a.ts"; import "../store/admin/c.ts"; import type { B } from "../store/b.ts";',
      "sync/lock.ts": 'import "../store/b.ts"; import "../store/admin/c.ts";',
    };
    expect(entryViolations(typeScriptSources(plant(files)), "store", entries)).toEqual([
      "sync/lock.ts uses store/b.ts, which store/README.md does not list as an entry file for it",
      "sync/lock.ts uses store/admin/c.ts, which store/README.md does not list as an entry file for it",
      "store/README.md lists the entry file old, which nothing imports",
    ]);
  });

  test("finds uses of Bun in code, but not in comments or strings", () => {
    const uses = ["Bun.gc();", "const { gc } = Bun;", "globalThis.Bun.gc();", 'import "bun:jsc";', 'require("bun");'];
    expect(uses.filter(usesBun)).toEqual(uses);
    expect(["// Bun.gc", "/* Bun */", 'f("use Bun.");', "const isBun = 1;", "f(`on Bun`)"].filter(usesBun)).toEqual([]);
  });

  test("reports a file that belongs to no layer", () => {
    expect(check({ "util.ts": "export {};" })).toEqual(["util.ts is in no layer: give `util` a line in the README"]);
  });
});

describe("the C layer check", () => {
  const layers = readLayers(
    "1. `include`: the face\n2. `prim`: the system\n3. `heap`, `lock`: two\n4. `segment`: one\n",
  );
  const check = (files: Record<string, string>) => violations(cSources(plant(files)), layers);

  test("reads the layers from the list in the README", () => {
    expect(layers).toEqual([["include"], ["prim"], ["heap", "lock"], ["segment"]]);
  });

  test("allows includes of lower layers", () => {
    const files = {
      "include/plasmid.h": "",
      "prim/file.h": '#include "plasmid.h"',
      "prim/file.c": '#include "file.h"\n#include <stdio.h>',
      "heap.h": '#include "prim/file.h"',
      "heap.c": '#include "heap.h"\n#include "plasmid.h"',
      "segment.c": '#include "heap.h"\n#  include "prim/file.h"',
    };
    expect(check(files)).toEqual([]);
  });

  test("reports an include of a higher layer", () => {
    const found = check({ "prim/file.c": '#include "../segment.h"', "segment.h": "" });
    expect(found).toEqual(["prim/file.c uses segment.h, which is above it"]);
  });

  test("reports an include between modules of the same layer", () => {
    const found = check({ "heap.c": '#include "lock.h"', "lock.h": "" });
    expect(found).toEqual(["heap.c uses lock.h, which is beside it"]);
  });

  test("reports a system header outside of the system layer", () => {
    const files = {
      "prim/file.h": "#include <sys/types.h>",
      "heap.c": '#include <stdint.h>\n#include "prim/file.h"\n# include <sys/mman.h>',
      "segment.c": '#include "unistd.h"',
    };
    expect(systemIncludes(cSources(plant(files)), "prim")).toEqual([
      "heap.c includes sys/mman.h, a header of the system: only prim/ may",
      "segment.c includes unistd.h, a header of the system: only prim/ may",
    ]);
  });

  test("reports two modules whose source files include each other's headers", () => {
    const found = check({
      "prim/file.h": "",
      "prim/file.c": '#include "futex.h"',
      "prim/futex.h": "",
      "prim/futex.c": '#include "file.h"',
    });
    expect(found).toEqual(["a cycle: prim/file -> prim/futex -> prim/file"]);
  });
});

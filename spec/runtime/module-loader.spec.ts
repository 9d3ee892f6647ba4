// Canaries: if one fails, this Bun's module loader has changed. Review src/runtime/modules/module-loader.ts and src/capture.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TRANSPILED_PRAGMA } from "../../src/runtime/modules/module-loader.ts";

const directory = mkdtempSync(join(tmpdir(), "plasmid-loader-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** Runs main.mjs with plugin.mjs as its preload, and returns the lines that they print. */
function run(files: Record<string, string>): string[] {
  for (const [name, source] of Object.entries(files)) writeFileSync(join(directory, name), source);
  const command = [process.execPath, "--preload", "./plugin.mjs", "main.mjs"];
  return Bun.spawnSync(command, { cwd: directory, stderr: "inherit" }).stdout.toString().trim().split("\n");
}

/** Returns the default export of a module whose source an `onLoad` hook supplies. `contents` is an expression. */
function load(contents: string): string | undefined {
  const hook = `build.onLoad({ filter: /virtual\\.mjs$/ }, () => ({ contents: ${contents}, loader: "js" }))`;
  return run({
    "plugin.mjs": `Bun.plugin({ name: "canary", setup(build) { ${hook}; } });`,
    "virtual.mjs": "",
    "main.mjs": 'import value from "./virtual.mjs"; console.log(String(value));',
  })[0];
}

test("onResolve hooks see specifiers with and without an extension", () => {
  const specifiers = ["./a.mjs", "./b", "./c.1"];
  const hook = "build.onResolve({ filter: /./ }, ({ path }) => void console.log(path))";
  const seen = run({
    "plugin.mjs": `Bun.plugin({ name: "canary", setup(build) { ${hook}; } });`,
    "a.mjs": "",
    "b.mjs": "",
    "c.1.mjs": "",
    "main.mjs": `${specifiers.map(specifier => `import "${specifier}";`).join("")} console.log("loaded");`,
  });
  expect(seen.at(-1)).toBe("loaded");
  expect(specifiers.filter(specifier => seen.includes(specifier))).toEqual(specifiers);
});

test("source that starts with the pragma is not transpiled", () => {
  const source = "export default ()   =>   1;";
  expect(load(JSON.stringify(source))).toBe("() => 1");
  expect(load(JSON.stringify(`${TRANSPILED_PRAGMA}\n${source}`))).toBe("()   =>   1");
});

test("source is read as Latin-1 only if it starts with the pragma", () => {
  const source = 'export default "é".length;';
  expect(load(JSON.stringify(source))).toBe("1");
  expect(load(JSON.stringify(`${TRANSPILED_PRAGMA}\n${source}`))).toBe("2");
  expect(load(`Buffer.from(${JSON.stringify(source)})`)).toBe("1");
});

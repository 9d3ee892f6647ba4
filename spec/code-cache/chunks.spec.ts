import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { toCommonJs } from "../../scripts/release/commonjs.ts";
import { chunkLoader } from "../../src/code-cache/chunk-loader.ts";
import { temporaryTree } from "../scripts/tree.ts";

/** Converts the modules, and loads `a.cjs` as if it were in another directory, which has a package. */
// biome-ignore lint/suspicious/noExplicitAny: the exports of generated code
async function loaded(modules: Record<string, string>, use: (exported: any, home: string) => unknown): Promise<void> {
  using chunks = temporaryTree(
    Object.fromEntries(Object.entries(modules).map(([name, code]) => [name, toCommonJs(`// @bun\n${code}\n`)])),
  );
  using home = temporaryTree({ "node_modules/peer/index.js": "export const peer = 3;" });
  await use(chunkLoader(home.path, name => join(chunks.path, name))("./a.cjs"), home.path);
}

test("a chunk imports other chunks, packages and text, and its strings stay as they are", async () => {
  const a = `
import {
  b as two
} from "./b.cjs";
import * as path from "node:path";
import text from "peer" with { type: "text" };
const quoted = \`
import { x } from "y";
import("z"), import.meta.dir\`;
const late = [import("./c.cjs"), import("peer")];
const all = { two, name: path.basename(import.meta.path), dir: import.meta.dir, text, quoted, late };
export { all as renamed };`;
  const modules = {
    "a.cjs": a,
    "b.cjs": "const b = 2; export { b };",
    "c.cjs": 'import { renamed } from "./a.cjs"; export { renamed };',
  };
  await loaded(modules, async ({ renamed }, home) => {
    expect(renamed).toMatchObject({
      two: 2,
      name: "a.cjs",
      dir: home,
      text: "export const peer = 3;",
      quoted: '\nimport { x } from "y";\nimport("z"), import.meta.dir',
    });
    expect((await renamed.late[0]).renamed).toBe(renamed);
    expect((await renamed.late[1]).peer).toBe(3);
  });
});

test("chunks that need each other's top-level code are reported", async () => {
  const modules = { "a.cjs": 'import.meta.require("./b.cjs");', "b.cjs": 'import "./a.cjs";' };
  await expect(loaded(modules, () => {})).rejects.toThrow("./a.cjs is required by a chunk");
});

test.each([
  ["export default 1;", "ExportDefaultDeclaration"],
  ['import fs from "node:fs";', "default import"],
])("the conversion refuses %s", (code, message) => {
  expect(() => toCommonJs(`// @bun\n${code}`)).toThrow(message);
});

test("no module exports a variable, because other chunks would not see it change", () => {
  const sources = [...new Bun.Glob("src/**/*.ts").scanSync(root)];
  expect(sources.filter(path => /^export (let|var) /m.test(readFileSync(join(root, path), "utf8")))).toEqual([]);
});

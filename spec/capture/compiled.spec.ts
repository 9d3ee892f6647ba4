import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { markAsTranspiled } from "../../src/capture/compiled.ts";
import { runProgram, temporaryFolder } from "../support/program.ts";

const MODULE = `import { a } from "./a.js";
/** Says
 * something. */
const k = [a]; // a list
export const f = () => /* now */ k.map(String);
`;

test("a module that the transpiler would not change is marked as compiled, and its code keeps its position", () => {
  const [mark, ...lines] = markAsTranspiled(MODULE, "/module.js")!.split("\n");
  expect(mark).toBe("// @bun");
  const expected = [
    'import { a } from "./a.js";',
    "",
    "",
    "const k = [a]; ",
    "export const f = () =>           k.map(String);",
    "",
  ];
  expect(lines.slice(0, 6)).toEqual(expected);
  expect(lines[6]).toStartWith("//# sourceMappingURL=");
  expect(lines.length).toBe(7);
});

test("a module that the transpiler changes is not marked as compiled", () => {
  expect(markAsTranspiled(MODULE, "/module.ts")).toBeNull();
  const changed = [
    "console.log(k);",
    "if (process.env.NODE_ENV) k();",
    "const path = require('node:path');",
    "export const here = import.meta.dir;",
    "export const late = () => import('./late.js');",
    "{ using open = k; }",
    "@k class A {}",
    'import text from "./a.txt" with { type: "text" };',
    'import { graphql } from "relay";',
    'export * from "macro:./a.js";',
    "export const word = 'caf\u00e9';",
    "export const two = 2;\r\n",
    "export const size = DEFINED;",
    "export default function () { return k }",
  ];
  for (const text of changed) expect([text, markAsTranspiled(MODULE + text, "/module.js")]).toEqual([text, null]);
});

test("an error in a marked module shows the original lines, and its functions are sent without comments", async () => {
  using folder = temporaryFolder("capture-compiled");
  const write = (name: string, text: string) => writeFileSync(join(folder.path, name), text);
  write("package.json", '{ "type": "module" }');
  write("bunfig.toml", `preload = [${JSON.stringify(join(root, "src/capture/index.ts"))}]`);
  write("a.js", "export const a = 1;");
  write("module.js", `${MODULE}export const fails = () => {\n  /* here */ throw new Error("no " + k);\n};`);
  write(
    "main.ts",
    `import { encode, decode } from ${JSON.stringify(join(root, "src/codec/index.ts"))}; import { f, fails } from "./module.js";
    console.log((decode(encode(f, { code: true }), { code: true }) as typeof f)(), f.toString().includes("now")); fails();`,
  );
  mkdirSync(join(folder.path, "cache"), { mode: 0o700 });
  Bun.sleepSync(150); // the cache does not trust files that were written just now
  const env = { ...process.env, PLASMID_CAPTURE_CACHE: join(folder.path, "cache"), NO_COLOR: "1" };
  for (const _ of ["first", "from the cache"]) {
    const { stdout, stderr } = await runProgram(join(folder.path, "main.ts"), folder.path, env);
    expect(stdout.trim()).toBe('[ "1" ] false');
    expect(stderr).toContain('7 |   /* here */ throw new Error("no " + k);');
    expect(stderr).toMatch(/at fails \(.*module\.js:7:20\)/);
    expect(stderr).not.toContain("sourcemap");
  }
  const texts = readdirSync(env.PLASMID_CAPTURE_CACHE).map(name =>
    readFileSync(join(env.PLASMID_CAPTURE_CACHE, name), "utf8"),
  );
  expect(texts.some(text => text.includes("\n// @bun\n"))).toBe(true);
});

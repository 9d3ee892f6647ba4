/** The capture preload and `require`, in each version of Node.js. */
import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { installNode, NODE_VERSIONS } from "../../scripts/node/install.ts";
import { linkForNode } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";
import { writeFile } from "../support/sandbox.ts";

setDefaultTimeout(120_000);

const project = temporaryFolder("capture");
const MODULE = "let n = 0; export const next = () => ++n;";
const TYPED = MODULE.replace("n =", "n: number =");
const REQUIRED = {
  "module.mjs": MODULE,
  "typed.mts": TYPED,
  "detected.js": MODULE,
  "detected.ts": TYPED,
  "mapped.js": `${MODULE}\n//# sourceMappingURL=data:application/json;base64,e30=`,
  "imports.js": 'export { next } from "./imported.js";',
};

const FILES = {
  ...REQUIRED,
  "package.json": "{}",
  "imported.js": MODULE,
  "common.js": "/* no export */ let n = 0; exports.next = () => () => ++n;",
  "common.ts": 'import type { A } from "a"; let n: number = 0; exports.next = () => () => ++n;',
  "requires.cjs": `const { decode, encode } = require("plasmid-store/codec");
    for (const name of ${JSON.stringify(Object.keys(REQUIRED))}) console.log(decode(encode(require("./" + name).next, { code: true }), { code: true })());
    for (const name of ["./common.js", "./common.ts"]) console.log(String(require(name).next).includes("plasmid"));`,
  // Like express, this package requires an ES module that has an import.
  "node_modules/server/index.js": 'module.exports = require("./require.mjs").name;',
  "node_modules/server/require.mjs": 'export { default as name } from "./name.js";',
  "node_modules/server/name.js": 'module.exports = "server";',
  "serves.mjs": 'import name from "server"; console.log(name);',
};

beforeAll(async () => {
  await linkForNode(project.path);
  for (const [name, text] of Object.entries(FILES)) writeFile(join(project.path, name), text);
});
afterAll(() => project[Symbol.dispose]());

async function runWith(version: string, program: string) {
  const quiet = ["ExperimentalWarning", "MODULE_TYPELESS_PACKAGE_JSON"].map(name => `--disable-warning=${name}`);
  const command = [await installNode(version), ...quiet, "--import", "plasmid-store/capture", program];
  const env = { ...process.env, PLASMID_CAPTURE_CACHE: join(project.path, "cache") };
  return await run(command, { cwd: project.path, env });
}

test.each([...NODE_VERSIONS])("Node.js %s rewrites required ES modules, but not CommonJS", async version => {
  const output = `${"1\n".repeat(Object.keys(REQUIRED).length)}false\nfalse\n`;
  expect(await runWith(version, "requires.cjs")).toMatchObject({ code: 0, output });
  expect(await runWith(version, "serves.mjs")).toMatchObject({ code: 0, output: "server\n" });
});

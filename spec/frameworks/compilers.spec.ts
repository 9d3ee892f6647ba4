// Closures with the tarball on Node.js: with the preload, under tsx, and in the output of compilers.
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import ts from "typescript-5.9";
import { run } from "../../scripts/command.ts";
import { installNode } from "../../scripts/node/install.ts";
import { TestFolder } from "../server/serve.ts";
import { pack } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";
import { writeFile } from "../support/sandbox.ts";
import { environmentOf } from "./server.ts";

setDefaultTimeout(300_000);

const folder = temporaryFolder("compilers");
const project = join(folder.path, "project");
const node = await installNode();
const load = createRequire(`${project}/`);

async function succeed(command: string[], cwd = project): Promise<string> {
  using stores = new TestFolder();
  const env = { ...environmentOf(stores.path), PLASMID_CAPTURE_CACHE: join(folder.path, "cache"), TMPDIR: folder.path };
  const { code, output } = await run(command, { cwd, env });
  if (code !== 0) throw new Error(output);
  return output.trim();
}

beforeAll(async () => {
  cpSync(join(import.meta.dir, "compilers"), project, { recursive: true });
  await succeed([
    process.execPath,
    "add",
    "--ignore-scripts",
    "--cache-dir",
    join(folder.path, "packages"),
    await pack(folder.path),
  ]);
  writeFile(join(project, "node_modules/dependency/index.js"), "const n = 40; exports.add = x => x + n;");
  writeFile(join(project, "node_modules/react/index.js"), "const n = 0; exports.createElement = (...all) => all[n];");
});
afterAll(() => folder[Symbol.dispose]());

const LIBRARY = `import { task } from "plasmid-store/tasks";
  export const unsendable = new WeakMap();
  export let calls = 0;
  export const call = () => ++calls;
  export const twice = (n: number): number => n * factor;
  const factor = 2;
  export const adder = task(typeof module === "object" ? module : import.meta, "adder", (a: number) => (b: number) => twice(a) + b);`;

const automatic = (imports: string): string => `${imports}
  import "acorn"; import { add } from "dependency"; import { EventEmitter } from "node:events";
  import os from "node:os"; import { join } from "node:path"; import * as util from "node:util";
  import { Pool, task } from "plasmid-store/tasks";
  let count = 0;
  const line = () => /main.ts:(\\d+)/.exec(new Error(String(count)).stack!)![1];
  class Counter extends EventEmitter { static step = 2; next(): number { return count += Counter.step } }
  async function main() {
    await using pool = await Pool.open("main", { workers: 1, capacity: "16MiB", lifetime: "last-close", code: true });
    const { isArray } = Array, ref = pool.store.put(7);
    const sent = task({ filename: process.argv[1] }, "sent", async () => {
      const inner = () => join("a", "b") + os.EOL;
      using _ = { [Symbol.dispose]() {} };
      return [inner(), inner.name, util.format("%d", twice(add(1))), new Counter().next(), count, isArray([]), await Pool.current.get(ref), view(), call(), calls, counts.calls, tick(), ticks];
    }, { code: true });
    console.log(JSON.stringify([...await pool.run(sent), (await pool.run(adder, 1))(3), line()]));
  }
  main();`;

const PRELOAD = ["--import", "plasmid-store/capture"];
const WITH_TSX: [string, string[]][] = [
  ["before tsx", [...PRELOAD, "--import", "tsx"]],
  ["after tsx", ["--import", "tsx", ...PRELOAD]],
  ["with the tsx command", [join(project, "node_modules/.bin/tsx"), ...PRELOAD]],
];

describe("the preload captures in a program and in its workers, and keeps the lines of errors", () => {
  async function check(type: string, flags: string[], imports: string): Promise<void> {
    const directory = join(project, type);
    writeFile(join(directory, "package.json"), JSON.stringify({ type, imports: { "#clock": "./clock.ts" } }));
    writeFile(join(directory, "clock.ts"), "export let ticks: number = 0; export const tick = () => ++ticks;");
    writeFile(join(directory, "library.ts"), LIBRARY);
    writeFile(join(directory, "counts.ts"), 'export { calls } from "./library.ts";');
    writeFile(join(directory, "view.tsx"), 'import React from "react"; export const view = () => <p />;');
    writeFile(join(directory, "main.ts"), automatic(`${imports} import { tick, ticks } from "#clock";`));
    const expected = ["a/b\n", "inner", "82", 2, 2, true, 7, "p", 1, 1, 1, 1, 1, 5, "6"];
    expect(await succeed([node, ...flags, "main.ts"], directory)).toBe(JSON.stringify(expected));
  }

  test("with type stripping", () =>
    check(
      "module",
      PRELOAD,
      'import { adder, call, calls, twice } from "./library.ts"; import * as counts from "./counts.ts"; const view = () => "p";',
    ));
  for (const type of ["module", "commonjs"])
    test.each(WITH_TSX)(`%s, in a package of type ${type}`, (_, flags) =>
      check(
        type,
        flags,
        'import { adder, call, calls, twice } from "./library"; import * as counts from "./counts"; import * as ui from "./view"; const view = () => ui.view();',
      ),
    );
});

const EXPLICIT = `import os from "node:os"; import { join } from "node:path"; import * as util from "node:util";
  import { capture, decode, encode } from "plasmid-store/codec";
  export let count = 0;
  const [e, t, n] = [1, 2, 3].map(Number), variables = () => ({ join, os, util, count, e, t, n });
  class Box { size = n; grow() { return this.size + ++count } }
  const run = capture(async (type: typeof Box, { skipped, ...rest }: Record<string, number>) => {
    const inner = (x: number) => x + e;
    function outer(x: number): number { return x > 0 ? outer(x - 1) : inner(t) }
    class Local { value = outer(1) }
    return [join("a", "b") + os.EOL, util.format("%d", await new Local().value), new type().grow(), count, { ...rest, n }];
  }, variables);
  const [copy, Copy] = decode(encode([run, capture(Box, variables)], { code: true }), { code: true }) as any;
  copy(Copy, { skipped: 1, kept: 2 }).then((result: unknown) => console.log(JSON.stringify(result)));`;

const esbuild = (options: object): string =>
  load("esbuild").transformSync(EXPLICIT, { loader: "ts", format: "cjs", ...options }).code;
const tsc = (target: ts.ScriptTarget): string =>
  ts.transpile(EXPLICIT, { module: ts.ModuleKind.CommonJS, esModuleInterop: true, target });
const swc = (options: object): string =>
  load("@swc/core").transformSync(EXPLICIT, {
    module: { type: "commonjs" },
    jsc: { parser: { syntax: "typescript" }, ...options },
  }).code;

describe("capture() works without the preload", () => {
  const expected = JSON.stringify(["a/b\n", "3", 4, 1, { kept: 2, n: 3 }]);

  test.each<[string, () => string]>([
    ["tsc", () => tsc(ts.ScriptTarget.ES2022)],
    ["tsc for ES2016", () => tsc(ts.ScriptTarget.ES2016)],
    ["esbuild for ES2016", () => esbuild({ target: "es2016", keepNames: true })],
    ["esbuild, minified", () => esbuild({ minify: true })],
    ["esbuild, minified with names", () => esbuild({ minify: true, keepNames: true })],
    ["swc for ES2016", () => swc({ target: "es2016" })],
    ["swc, minified", () => swc({ target: "es2022", minify: { compress: true, mangle: { toplevel: true } } })],
  ])("in CommonJS from %s", async (_, compile) => {
    writeFile(join(project, "compiled.cjs"), compile());
    for (const runtime of [node, process.execPath]) expect(await succeed([runtime, "compiled.cjs"])).toBe(expected);
  });

  test("with `using` under tsx", async () => {
    const program = `import { decode, encode } from "plasmid-store/codec";
      async function run(log: string[]) {
        using a = { [Symbol.dispose]() { log.push("a") } }, none = null;
        await using b = { async [Symbol.asyncDispose]() { await 0; log.push("b"); throw "late" } };
        throw "early";
      }
      const log = [], copy = decode(encode(run, { code: true }), { code: true });
      await copy(log).catch(({ error, suppressed }) => console.log(...log, error, suppressed));`;
    writeFile(join(project, "using.ts"), program);
    expect(await succeed([node, "--import", "tsx", "using.ts"])).toBe("b a late early");
  });

  test.each(["explicit.mts", "explicit.cts"])("under tsx in %s", async name => {
    writeFile(join(project, name), EXPLICIT);
    expect(await succeed([node, "--import", "tsx", name])).toBe(expected);
  });
});

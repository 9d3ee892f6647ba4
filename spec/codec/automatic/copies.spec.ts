// If a process can have two copies of a class, a read returns the application's, or warns.
import { beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { EACH, Project } from "./project.ts";

setDefaultTimeout(120_000);

const TREE = (build: string) => `class Tree { get build() { return "${build}"; } }`;

const TASKS = `
  import { task } from "plasmid-store/tasks"; import { Money } from "./money.js"; import { Line, Order, Sum } from "./order.js";
  export const make = task(META, "make", async file => file ? new (await import(file)).default() : [new Money(), new Money().currency, new Order(), new Line(), new Sum()]);`;

const REGISTERED = `import { register, registerModule, registerSerializer } from "plasmid-store/codec";
  export class Order {} register("Order", Order);
  export class Line {} registerModule("lines", { Line });
  export class Sum {} registerSerializer(Sum, { serialize: () => 0, deserialize: () => new Sum() });`;

const project = new Project({
  "node_modules/dual/package.json": {
    name: "dual",
    version: "1.0.0",
    exports: { import: "./index.mjs", require: "./index.cjs" },
  },
  "node_modules/dual/index.mjs": `export ${TREE("esm")}`,
  "node_modules/dual/index.cjs": `exports.Tree = ${TREE("cjs")};`,
  "node_modules/uses-esm/package.json": { name: "uses-esm", main: "index.mjs" },
  "node_modules/uses-esm/index.mjs": `import { Tree } from "dual"; export const tree = () => new Tree();`,
  "node_modules/uses-cjs/package.json": { name: "uses-cjs", main: "index.cjs" },
  "node_modules/uses-cjs/index.cjs": `const { Tree } = require("dual"); exports.tree = () => new Tree();`,
  "app/requires.cjs": `exports.Tree = require("dual").Tree;`,
  "app/imports.js": `export { Tree } from "dual";`,
  "app/requires-later.cjs": `exports.later = () => require("dual").Tree;`,
  "app/imports-later.js": `export const later = async () => (await import("dual")).Tree;`,
  "app/trees.js": `import { task } from "plasmid-store/tasks";
    export const tree = task(import.meta, "tree", async () => (await import("uses-esm")).tree());`,
  "app/builds.cjs": `const { task } = require("plasmid-store/tasks"); require("uses-esm"); const { Tree } = require("dual");
    exports.isOwn = task(module, "isOwn", tree => tree instanceof Tree);`,
  "app/indirect.cjs": `const { task } = require("plasmid-store/tasks"); require("uses-esm"); require("uses-cjs");
    exports.buildOf = task(module, "buildOf", tree => tree.build);`,

  "lib/currency.js": "export class Currency {} export class Declined extends Error {}",
  "lib/money.js": `import "./order.js"; import { Currency, Declined } from "./currency.js";
    export class Money { currency = new Currency(); error = new Declined(); }`,
  "lib/order.js": REGISTERED,
  "lib/slow.js": "await 0; export default class Slow {}",
  "lib/tasks.js": TASKS.replace("META", "import.meta"),
  // Like webpack and Turbopack, this has the path of the source, and hides the exports of its modules.
  "bundle.js": `import { task } from "plasmid-store/tasks"; ${REGISTERED}
    export const make = task({ url: new URL("lib/tasks.js", import.meta.url).href }, "make", () => {});`,
  "running.js": `import { isWorker, Pool, task } from "plasmid-store/tasks";
    const make = task(import.meta, "make", async () => new (await import("./lib/money.js")).Money());
    if (!isWorker) { await using pool = await Pool.open("pool", { workers: 1, capacity: "16MiB" }); await pool.run(make); }`,
});

const POOL = `import { Pool } from "plasmid-store/tasks";
  await using pool = await Pool.open("pool", { workers: 1, capacity: "16MiB" });`;
const READ = `const read = async () => (await load()).build;`;
const BOTH = `import "uses-esm"; import "uses-cjs"; ${READ}`;
const warningOf = (build: string) =>
  expect.stringMatching(new RegExp(`^PLASMID_SECOND_COPY Tree is read from the ${build} build`));

beforeAll(() => project.run("bun", `import { tree } from "uses-esm"; save(tree());`));

describe.each(EACH)("on %s", runtime => {
  const run = (text: string) => project.run(runtime, text);

  test("a reader gets the build that the application loads, whichever its dependencies load", async () => {
    const readWith = (...files: string[]) =>
      run(`${BOTH} ${files.map(file => `import "./app/${file}";`).join("")}
        await print([await read(), await read(), warnings]);`);
    expect(await readWith("requires.cjs")).toEqual(["cjs", "cjs", []]);
    expect(await readWith("imports.js")).toEqual(["esm", "esm", []]);
    expect(await readWith("requires.cjs", "imports.js")).toEqual([
      expect.any(String),
      expect.any(String),
      [expect.stringContaining("PLASMID_SECOND_COPY")],
    ]);
  });

  test.each([
    ["esm", "requires.cjs", "cjs"],
    ["cjs", "imports.js", "esm"],
  ])("after a read with the %s build of a dependency, %s gets its own", async (other, file, own) => {
    const program = `import "uses-${other}"; ${READ}
      const before = await read(); await import("./app/${file}"); await print([before, await read(), warnings]);`;
    expect(await run(program)).toEqual([other, own, []]);
  });

  test.each([
    ["esm", "requires-later.cjs", "ES"],
    ["cjs", "imports-later.js", "CommonJS"],
  ])("beside the %s build, a pool loads that of %s, and a store warns", async (other, file, build) => {
    const program = `import "uses-${other}"; import { later } from "./app/${file}"; import { tree } from "./app/trees.js";
      ${POOL} ${READ} await read(); await read();
      await print([(await pool.run(tree)) instanceof (await later()), warnings]);`;
    expect(await run(program)).toEqual([true, [warningOf(build)]]);
  });

  test("a task gets the build of its module, and a writer its own, with a warning if that is not the application's", async () => {
    const program = `import { tree } from "uses-esm"; import { isOwn } from "./app/builds.cjs"; ${POOL} ${READ}
      save(tree()); await print([await pool.run(isOwn, tree()), await read(), warnings]);`;
    expect(await run(program)).toEqual([true, "esm", [warningOf("ES")]]);
  });

  test("CommonJS that gets a package only through its dependencies reads the CommonJS build", async () => {
    const program = `import { tree } from "uses-esm"; import { buildOf } from "./app/indirect.cjs"; ${POOL}
      await print(await pool.run(buildOf, tree()));`;
    expect(await run(program)).toBe("cjs");
  });

  test("a bundled caller keeps its registered classes, and only it is warned of the others, once each", async () => {
    const program = (tasks: string, classes: string) => `
      import { make } from "./${tasks}"; import { Line, Order, Sum } from "./${classes}"; ${POOL}
      for (const file of ["", "./slow.js", "./slow.js"]) await pool.run(make, file);
      const areOwn = (await pool.run(make)).slice(2).map((value, i) => value instanceof [Order, Line, Sum][i]);
      await print([areOwn, warnings.map(text => /^PLASMID_SECOND_COPY (\\w+) .*register\\(\\)/.exec(text)[1])]);`;
    const areOwn = [true, true, true];
    expect(await run(program("bundle.js", "bundle.js"))).toEqual([areOwn, ["Money", "Currency", "Declined", "slow"]]);
    expect(await run(program("lib/tasks.js", "lib/order.js"))).toEqual([areOwn, []]);
    expect(await run(`import "./running.js"; await print(warnings);`)).toEqual([]);
  });
});

import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { EACH, PAIRS, Project, RUNTIMES } from "./project.ts";

setDefaultTimeout(120_000);

const MONEY = `export class Money { constructor(cents) { this.cents = cents; } get euros() { return this.cents / 100; } }`;
const versioned = (directory: string, version: string) => ({
  [`${directory}/package.json`]: { name: "units", version, type: "module", main: "index.js" },
  [`${directory}/index.js`]: `export class Unit { get version() { return "${version}"; } }`,
});

const project = new Project({
  "src/money.ts": MONEY,
  "src/all.ts": `export * from "./money.ts"; export { Money as Amount } from "./money.ts"; export { Tree } from "dual";`,
  "src/other/money.ts": `export class Money { get other() { return true; } }`,
  "src/slow.js": `await 0; export default class Slow { n = 1; }`,
  "src/old.cjs": `module.exports = function Old() { this.n = 1; };`,
  "src/errors.js": `export class NotFound extends Error { status = 404; }`,
  "src/role.js": `export class Role { static ADMIN = new Role(); static GUEST = new Role(); rights = []; }`,
  "src/early.js": `
    import { encode } from "plasmid-store/codec";
    import { Money } from "./money.ts";
    encode(new Money(1), { automaticNames: true });
    globalThis.order.push("early");`,
  "src/first.js": `globalThis.order = [];`,
  "src/late.js": `globalThis.order.push("late"); export class Late {}`,
  "src/getters.cjs": `
    class Plain {}
    Object.defineProperty(exports, "Plain", { enumerable: true, get: function () { return Plain; } });
    for (const key of ["Lazy", "Other"])
      Object.defineProperty(exports, key, { enumerable: true, get() { console.error("called"); return Plain; } });
    exports.Made = class Made { static get Instance() { return new Made; } constructor() { console.error("built"); } };`,
  "src/compiled.cjs": `Object.defineProperty(exports, "__esModule", { value: true }); exports.default = class User {};`,
  "src/order.js": `export let order = (a, b) => a - b;`,
  "dist/money.js": MONEY,
  "a/package.json": { name: "app", type: "module" },
  "a/model.js": "export class Item {}",
  "b/package.json": { name: "app", type: "module" },
  "b/model.js": "export class Item {}",
  "src/chunk.js": `class Money {} export { Money as a };`,
  "node_modules/dual/package.json": {
    name: "dual",
    version: "1.0.0",
    exports: {
      ".": { import: "./dist/esm/index.mjs", require: "./dist/cjs/index.js" },
      "./extra/*": { import: "./dist/esm/extra/*.mjs", require: "./dist/cjs/extra/*.js" },
    },
  },
  "node_modules/dual/dist/esm/index.mjs": `export { default as Tree } from "./tree.mjs"; export default class Main {}`,
  "node_modules/dual/dist/esm/tree.mjs": `import { Node } from "./node.mjs"; export default class Tree { root = new Node(); }`,
  "node_modules/dual/dist/esm/node.mjs": `export class Node { get build() { return "esm"; } }`,
  "node_modules/dual/dist/esm/extra/node.mjs": `export class Node { get build() { return "extra"; } }`,
  "node_modules/dual/dist/cjs/package.json": { type: "commonjs" },
  "node_modules/dual/dist/cjs/index.js": `module.exports = class m {}; module.exports.Tree = require("./tree.js");`,
  "node_modules/dual/dist/cjs/tree.js": `const n = require("./node.js"); module.exports = class t { root = new n.Node(); };`,
  "node_modules/dual/dist/cjs/node.js": `exports.Node = class { get build() { return "cjs"; } };`,
  "node_modules/dual/dist/cjs/extra/node.js": `exports.Node = class { get build() { return "extra"; } };`,
  "node_modules/a-wrapper/package.json": { name: "a-wrapper", version: "1.0.0", type: "module", main: "index.js" },
  "node_modules/a-wrapper/index.js": `export { Tree } from "dual"; export { Unit as OldUnit } from "units";`,
  ...versioned("node_modules/units", "2.0.0"),
  ...versioned("node_modules/a-wrapper/node_modules/units", "1.0.0"),
  "packages/shapes/package.json": {
    name: "@shop/shapes",
    type: "module",
    exports: { bun: "./src/index.ts", default: "./dist/bundle.js" },
  },
  "packages/shapes/src/index.ts": `export * from "./circle.ts";`,
  "packages/shapes/src/circle.ts": `export class Circle {}`,
  "packages/shapes/dist/bundle.js": `class c {} export { c as Circle };`,
});

const NAMES = `await print((await load({ unknown: "keep" })).map(({ class: { name, module } }) => name + " " + module));`;
const REQUIRE = `const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);`;

describe.each(PAIRS)("from %s to %s", (writer, reader) => {
  test("the name of an application's class is the path of the module that declares it", async () => {
    const imports = `
      import { Money as Other } from "./src/other/money.ts";
      import Slow from "./src/slow.js";
      import Old from "./src/old.cjs";`;
    await project.run(
      writer,
      `import { Amount } from "./src/all.ts"; ${imports} save([new Amount(250), new Other(), new Slow(), new Old()]);`,
    );
    expect(await project.run(reader, NAMES)).toEqual([
      "Money auto:shop/src/money",
      "Money auto:shop/src/other/money",
      "default auto:shop/src/slow",
      "default auto:shop/src/old",
    ]);
    const read = `import { Money } from "./src/money.ts"; ${imports}
      await print((await load()).map((value, i) => value instanceof [Money, Other, Slow, Old][i]));`;
    expect(await project.run(reader, read)).toEqual([true, true, true, true]);
    cpSync(join(project.path, "src"), join(project.path, "elsewhere/src"), { recursive: true });
    project.write({ "elsewhere/package.json": { name: "shop", type: "module" } });
    expect(await project.run(reader, read, { directory: "elsewhere" })).toEqual([true, true, true, true]);
  });

  test("the name of a package's class does not depend on its build, or on who exports it again", async () => {
    const loads = {
      esm: `import "./src/all.ts"; import "a-wrapper"; import Main, { Tree } from "dual"; import { Node } from "dual/extra/node";`,
      cjs: `${REQUIRE} const Main = require("dual"), { Tree } = Main, { Node } = require("dual/extra/node");`,
    };
    for (const [from, to] of [
      ["esm", "cjs"],
      ["cjs", "esm"],
    ] as const) {
      await project.run(writer, `${loads[from]} save([new Main(), new Tree(), new Tree().root, new Node()]);`);
      expect(await project.run(reader, NAMES)).toEqual([
        "default auto:dual?1.0.0",
        "Tree auto:dual?1.0.0",
        "Node auto:dual/node?1.0.0",
        "Node auto:dual/extra/node?1.0.0",
      ]);
      const read = `${loads[to]} const [main, tree, node, extra] = await load();
        await print([main instanceof Main, tree instanceof Tree, node.build, extra.build]);`;
      expect(await project.run(reader, read)).toEqual([true, true, to, "extra"]);
    }
  });

  test("sources match compiled files, also the default export of CommonJS", async () => {
    const imports = `import compiled from "./src/compiled.cjs"; const User = compiled.default ?? compiled;`;
    await project.run(writer, `${imports} import { Money } from "./src/money.ts"; save([new Money(1), new User()]);`);
    const read = `${imports} import { Money } from "./dist/money.js"; const [price, user] = await load();
      await print([price instanceof Money, user instanceof User]);`;
    expect(await project.run(reader, read)).toEqual([true, true]);
  });

  test("two files with one name are refused by a writer and a reader that have both", async () => {
    const [first, second] = [`import { Item } from "./a/model.js";`, `import "./b/model.js";`];
    const clash = expect.stringContaining("have the same automatic name");
    expect(await project.run(writer, `${first}${second} await print(await failure(() => save(new Item())));`)).toEqual(
      clash,
    );
    await project.run(writer, `${first} save(new Item());`);
    expect(await project.run(reader, `${first}${second} await print(await failure(load));`)).toEqual(clash);
  });

  test("a workspace package has one name for its sources and its bundle", async () => {
    const link = join(project.path, `node_modules/@shop/${writer}`);
    mkdirSync(join(link, ".."), { recursive: true });
    symlinkSync(join(project.path, "packages/shapes"), link);
    const imports = `import { Circle } from "@shop/${writer}";`;
    await project.run(writer, `${imports} save(new Circle());`);
    expect(await project.run(reader, `${imports} await print((await load()) instanceof Circle);`)).toBe(true);
  });

  test("two versions of a package stay apart, and another major version is refused", async () => {
    const imports = `import { Unit } from "units"; import { OldUnit } from "a-wrapper";`;
    const read = `await print([(await load()).map(unit => unit.version), warnings]);`;
    await project.run(writer, `${imports} save([new OldUnit(), new Unit()]);`);
    expect(await project.run(reader, imports + read)).toEqual([["1.0.0", "2.0.0"], []]);
    expect(await project.run(reader, `import "units"; await print(await failure(load));`)).toMatch(
      /stored with units 1.0.0, but this process has 2.0.0.*\{ resolve \}/,
    );
    const resolving = `import { Unit } from "units"; await print((await load({ resolve: () => Unit })).map(unit => unit.version));`;
    expect(await project.run(reader, resolving)).toEqual(["2.0.0", "2.0.0"]);
  });

  test("a reader says which module to import, and takes resolve, imports and unknown", async () => {
    await project.run(
      writer,
      `import { Money } from "./src/money.ts"; import { Tree } from "dual"; import { Cache } from "plasmid-store/cache";
      save(new Money(250));
      Cache.open("c", { capacity: "4MiB" }).set("k", new Tree());`,
    );
    const read = `
      import { Cache } from "plasmid-store/cache";
      const cached = options => Cache.open("c", options).get("k");
      class Own {}
      await print([
        await failure(load),
        cached() === undefined,
        (await load({ resolve: ({ name }) => (name === "Money" ? Own : undefined) })) instanceof Own,
        cached({ resolve: () => Own }) instanceof Own,
        cached({ unknown: "keep" }).class.name,
        (await load({ imports: ["./src/money.ts"] })).euros,
        cached({ imports: ["units", "dual"] }).root.build,
        warnings,
      ]);`;
    expect(await project.run(reader, read)).toEqual([
      expect.stringContaining("import the module src/money of shop before reading"),
      ...[true, true, true, "Tree", 2.5, "esm"],
      [expect.stringMatching(/^PLASMID_UNDECODABLE .*import "dual" before reading/)],
    ]);
  });

  test("an error is plain until the reader has loaded its class", async () => {
    await project.run(writer, `import { NotFound } from "./src/errors.js"; save(new NotFound("gone"));`);
    const read = `
      const before = await load();
      const { NotFound } = await import("./src/errors.js");
      await print([before.constructor === Error, before.status, before.message, (await load()) instanceof NotFound]);`;
    expect(await project.run(reader, read)).toEqual([true, 404, "gone", true]);
  });

  test("a constant is the reader's own, unless the writer has changed it", async () => {
    const imports = `import { Role } from "./src/role.js";`;
    const read = `${imports} const role = await load(); await print([role === Role.ADMIN, role.rights, warnings]);`;
    await project.run(writer, `${imports} save(Role.ADMIN);`);
    expect(await project.run(reader, read)).toEqual([true, [], []]);
    await project.run(writer, `${imports} Role.ADMIN.rights.push("all"); save(Role.ADMIN);`);
    expect(await project.run(reader, read)).toEqual([false, ["all"], []]);
  });

  test("with code, a reader uses its own class if it has the module, and otherwise the source", async () => {
    await project.run(writer, `import { Money } from "./src/money.ts"; save(new Money(250), { code: true });`);
    const forward = `const price = await load({ code: true }); save(price, { code: true }); await print(price.euros);`;
    expect(await project.run(reader, forward)).toBe(2.5);
    const read = `import { Money } from "./src/money.ts"; await print((await load({ code: true })).constructor === Money);`;
    expect(await project.run(reader, read)).toBe(true);
  });
});

describe.each(EACH)("on %s", runtime => {
  test("the search runs no module early, and no getter that does more than return a variable", async () => {
    const program = `
      import "./src/first.js"; import "./src/early.js"; import { Late } from "./src/late.js";
      ${REQUIRE} save([new Late(), new (require("./src/getters.cjs").Plain)()]);
      await print([order, (await load()).map(value => value.constructor.name)]);`;
    expect(await project.run(runtime, program)).toEqual([
      ["early", "late"],
      ["Late", "Plain"],
    ]);
  });

  test("the search leaves the interoperability of require unchanged", async () => {
    const program = `import Slow from "./src/slow.js"; import "dual"; ${REQUIRE} save(new Slow());
      await print(require("./node_modules/dual/dist/esm/index.mjs").__esModule);`;
    expect(await project.run(runtime, program)).toBe(true);
  });

  test("the exports between a bundler's chunks are not names", async () => {
    const program = `import { a } from "./src/chunk.js"; await print(await failure(() => save(new a())));`;
    expect(await project.run(runtime, program)).toContain("part of a bundle");
  });

  test("a variable is not a name, and invalid options are refused", async () => {
    const program = `import { order } from "./src/order.js";
      const failures = [];
      for (const options of [{}, { imports: "x" }, { resolve: 5 }, { unknown: "drop" }])
        failures.push(await failure(() => save(order, options)));
      await print(failures);`;
    const starts = ["exported as a variable", 'imports is "x"', "resolve is 5", 'unknown is "drop"'];
    expect(await project.run(runtime, program)).toEqual(starts.map(text => expect.stringContaining(text)));
  });

  test("a module that is loaded after many searches in vain is found at once", async () => {
    const program = `for (let i = 0; i < 40; i++) save(new (class Private extends Error {})());
      const { NotFound } = await import("./src/errors.js");
      save(new NotFound()); await print((await load()) instanceof NotFound);`;
    expect(await project.run(runtime, program)).toBe(true);
  });

  test("a Worker finds its own modules", async () => {
    project.write({
      "thread.js": `import { parentPort } from "node:worker_threads"; import { Store } from "plasmid-store";
        import { Money } from "./src/money.ts";
        parentPort.postMessage((await Store.open("main").get("v")) instanceof Money);`,
    });
    const program = `import { Worker } from "node:worker_threads"; import { once } from "node:events"; import { Money } from "./src/money.ts";
      save(new Money(1)); await print(await once(new Worker("./thread.js"), "message"));`;
    expect(await project.run(runtime, program)).toEqual([true]);
  });
});

test("a class of the running main script is found on Node.js, and explained on Bun", async () => {
  const program = `\nexport class Own {}\nawait print(await failure(() => save(new Own())) ?? (await load()) instanceof Own);`;
  expect(await project.run("node", program)).toBe(true);
  expect(await project.run("bun", program)).toContain("the main script does, but Bun hides its exports while it runs");
});

test("without the inspector, Node.js finds CommonJS modules, and explains the others", async () => {
  const flags = ["--permission", "--allow-fs-read=*", "--no-warnings"];
  const program = `import { encode } from "plasmid-store/codec"; import Old from "./src/old.cjs"; import Slow from "./src/slow.js";
    await print(await Promise.all([Old, Slow].map(type => failure(() => encode(new type(), { automaticNames: true })))));`;
  expect(await project.run([...RUNTIMES.node, ...flags], program)).toEqual([
    null,
    expect.stringContaining("node:inspector"),
  ]);
});

test("Node.js needs only one of the functions that lead to its loader, and warns once without any", async () => {
  const program = `import { Money } from "./src/money.ts"; import { NotFound } from "./src/errors.js";
    save(new NotFound());
    await print([(await load()) instanceof NotFound, await failure(() => save(new Money())), warnings]);`;
  const runWith = (...replaced: string[]) => {
    const wrap = (name: string) => `{ const original = ${name}; ${name} = (...args) => original(...args); }`;
    project.write({ "patch.cjs": `const Module = require("node:module"); ${replaced.map(wrap).join("")}` });
    return project.run([...RUNTIMES.node, "--require", "./patch.cjs"], program);
  };
  const functions = ["process.getBuiltinModule", "Module.findPackageJSON"];
  for (const name of functions) expect(await runWith(name)).toEqual([true, null, []]);
  expect(await runWith(...functions)).toEqual([
    false,
    expect.stringContaining("node:inspector"),
    [expect.stringMatching(/^PLASMID_NO_AUTOMATIC_NAMES .*register\(\)/)],
  ]);
});

test("a bundle says that it hides exports", async () => {
  project.write({
    "entry.js": `import { encode } from "plasmid-store/codec"; import { Money } from "./src/money.ts";
      export const write = () => encode(new Money(1), { automaticNames: true });`,
  });
  const build = Bun.spawnSync([process.execPath, "build", "entry.js", "--target=bun", "--outdir=out"], {
    cwd: project.path,
  });
  expect(build.exitCode).toBe(0);
  const message = await project.run(
    "bun",
    `import { write } from "./out/entry.js"; await print(await failure(write));`,
  );
  expect(message).toMatch(/this program is a bundle.*register\("Money"/);
});

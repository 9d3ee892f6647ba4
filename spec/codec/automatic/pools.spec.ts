import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { ServeProcess } from "../../server/serve.ts";
import { saveAtomically } from "../../support/hot-program.ts";
import { EACH, Project } from "./project.ts";

setDefaultTimeout(120_000);

const classOf = (name: string) => `export class ${name} { n = 1; get kind() { return "${name}"; } }`;

const project = new Project({
  "app/money.ts": classOf("Money"),
  "app/receipt.js": classOf("Receipt"),
  "app/slow.js": `await 0; ${classOf("Slow")}`,
  "app/slower.js": `await 0; ${classOf("Slower")}`,
  "app/errors.js": `import { Money } from "./money.ts"; export class Declined extends Error { amount = new Money(); }`,
  "app/relay.js": `
    import { actor, Pool, task } from "plasmid-store/tasks";
    const raise = error => { throw error; };
    export const echo = task(import.meta, "echo", value => value);
    export const stream = task(import.meta, "stream", function* (error) { yield error; raise(error); });
    export const Relay = actor(import.meta, "Relay", class {
      constructor(error, fails) { this.error = fails ? raise(error) : error; }
      kept() { return this.error; }
      raise() { raise(this.error); }
      wrap() { raise(new AggregateError([this.error], "all", { cause: this.error })); }
      call(failed) { return Pool.current.get(failed[0]); }
    });`,
  "outside.js": `if (process.env.PLASMID_TASK_WORKER) console.error("imported"); ${classOf("Outside")}`,
  "node_modules/grid/package.json": { name: "grid", version: "1.0.0", type: "module", exports: "./lib/index.js" },
  "node_modules/grid/lib/index.js": `import { Cell } from "./cell.js"; export const cell = () => new Cell(); ${classOf("Grid")}`,
  "node_modules/grid/lib/cell.js": classOf("Cell"),
  "package.json": { name: "shop", type: "module", dependencies: { grid: "1", atlas: "1" } },
  "node_modules/atlas/package.json": { name: "atlas", type: "module", main: "index.js", dependencies: { grid: "2" } },
  "node_modules/atlas/index.js": `export { Grid as NewGrid } from "grid";`,
  "node_modules/atlas/node_modules/grid/package.json": {
    name: "grid",
    version: "2.0.0",
    type: "module",
    main: "index.js",
  },
  "node_modules/atlas/node_modules/grid/index.js": `export class Grid { get kind() { return "Grid 2"; } }`,
  "app/stuck.js": `if (!process.env.PLASMID_TASK_WORKER) await new Promise(() => {}); ${classOf("Stuck")}`,
  "app/tasks.js": `
    import { actor, task } from "plasmid-store/tasks";
    const create = async (file, name) => new (await import(file))[name]();
    export const kinds = task(import.meta, "kinds", values => [...values.values()].map(value => value.kind));
    export const kind = task(import.meta, "kind", value => value.kind);
    export const make = task(import.meta, "make", create);
    export const fail = task(import.meta, "fail", async () => { throw await create("./errors.js", "Declined"); });
    export const Keeper = actor(import.meta, "Keeper", class { swap(value) { return [value.kind, value]; } });`,
});

const IMPORTS = `
  import { Pool } from "plasmid-store/tasks";
  import { SharedList } from "plasmid-store/collections";
  import { fail, Keeper, kind, kinds, make } from "./app/tasks.js";`;

/** Sends an error through processes that lack its class. */
const RELAYS = `
  import { Declined } from "./app/errors.js"; import { echo, Relay, stream } from "./app/relay.js";
  const causeOf = promise => promise.catch(error => error.cause);
  const error = new Declined();
  await using relay = await Relay.create({ args: [error] });
  const all = await causeOf(relay.wrap());
  const errors = [await pool.run(echo, error), await relay.kept(), await causeOf(relay.raise()), all.cause, all.errors[0]];
  errors.push(await causeOf(Relay.create({ args: [error, true] })));
  errors.push(await causeOf((async () => { for await (const ref of stream.submit(error)) errors.push(await pool.get(ref)); })()));
  errors.push(await causeOf(relay.call([fail.submit()])));
  await print(errors.map(one => [one instanceof Declined, one.amount.kind, Object.hasOwn(one, "plasmid.class")]));`;
const RELAYED = Array(9).fill([true, "Money", false]);

describe.each(EACH)("a pool on %s", runtime => {
  const inPool = (text: string, file = "") =>
    project.run(
      runtime,
      `${IMPORTS} await using pool = await Pool.open("pool", { workers: 1, capacity: "16MiB" }); ${text}`,
      { file },
    );

  test("workers import the modules of arguments", async () => {
    const program = `
      import { Money } from "./app/money.ts"; import { Slow } from "./app/slow.js"; import { Slower } from "./app/slower.js";
      import { Receipt } from "./app/receipt.js"; import { cell, Grid } from "grid";
      await using keeper = await Keeper.create();
      await print([
        await pool.run(kinds, [cell(), new Grid(), new Money(), new Slow()]),
        await pool.map(kind, [pool.store.put(new Slower())]),
        await pool.run(kinds, SharedList.from([new Receipt()])),
        (await keeper.swap(new Slow())).map(value => value instanceof Slow || value),
      ]);`;
    expect(await inPool(program)).toEqual([["Cell", "Grid", "Money", "Slow"], ["Slower"], ["Receipt"], ["Slow", true]]);
  });

  test("workers import the writer's version, also from a dependency of a dependency", async () => {
    const program = `import { Grid } from "grid"; import { NewGrid } from "atlas";
      await print([await pool.run(kinds, [new Grid(), new NewGrid()]), warnings]);`;
    expect(await inPool(program)).toEqual([["Grid", "Grid 2"], []]);
  });

  test("a get's timeout also ends its wait for a module", async () => {
    const program = `const ref = make.submit("./stuck.js", "Stuck"); await pool.store.wait([ref]);
      await print(await failure(() => pool.get(ref, { timeout: 50 })));`;
    expect(await inPool(program)).toContain("Importing the module of a class took longer");
  });

  test("callers import the modules of results, but not those of errors", async () => {
    const program = `
      const results = [await pool.run(make, "./receipt.js", "Receipt"), await pool.run(make, "./slow.js", "Slow")];
      results.push(...(await pool.store.get([make.submit("./slower.js", "Slower"), make.submit("grid", "Grid")])));
      const plain = (await pool.run(fail).catch(error => error)).cause;
      const { Declined } = await import("./app/errors.js");
      const { cause } = await pool.run(fail).catch(error => error);
      await print([results.map(value => value.kind), plain.constructor.name, cause instanceof Declined, cause.amount.kind]);`;
    expect(await inPool(program)).toEqual([["Receipt", "Slow", "Slower", "Grid"], "Error", true, "Money"]);
  });

  test("an error keeps its class through workers and actors that lack it", async () => {
    expect(await inPool(RELAYS)).toEqual(RELAYED);
  });

  test("a worker never imports the caller's main script, or a path outside of a package", async () => {
    const program = `
      import { OpaqueName } from "plasmid-store/codec";
      const names = ["auto:shop/script?main", "auto:grid/../../outside", "auto:../outside", "auto:absent"];
      await print(await Promise.all(names.map(module => failure(() => pool.run(kind, new OpaqueName("Outside", module))))));`;
    const [main, ...others] = await inPool(program, "script.js");
    expect(main).toContain("is in the writer's main script");
    for (const message of others) expect(message).toContain("is not loaded");
  });
});

test("a server's workers import only within --modules", async () => {
  await using server = await ServeProcess.start(
    project.stores,
    ["--workers", "1", "--modules", join(project.path, "app")],
    project.env,
  );
  const program = `${IMPORTS}
    import { Money } from "./app/money.ts"; import { Outside } from "./outside.js";
    await using pool = await Pool.connect("main");
    await print([
      await pool.run(kind, new Money()),
      (await pool.run(make, "./receipt.js", "Receipt")).kind,
      await failure(() => pool.run(kind, new Outside())),
    ]);`;
  for (const runtime of EACH)
    expect(await project.run(runtime, program)).toEqual([
      "Money",
      "Receipt",
      expect.stringMatching(/does not allow the module .*outside.js.*--modules/),
    ]);
  const relays = `${IMPORTS} await using pool = await Pool.connect("main"); ${RELAYS}`;
  expect(await project.run("bun", relays)).toEqual(RELAYED);
  expect(server.log).not.toContain("imported");
});

test("a kept pool follows the classes of bun --hot", async () => {
  const versionOf = (version: number) => `
    import { task } from "plasmid-store/tasks";
    export class Order { static NONE = Object.freeze(new Order()); get version() { return ${version}; } }
    export const echo = task(import.meta, "echo", order => [order.version, order, Order.NONE]);`;
  project.write({
    "order.js": versionOf(1),
    "hot.js": `
      import { Pool } from "plasmid-store/tasks"; import { echo, Order } from "./order.js";
      const pool = (globalThis.pool ??= await Pool.open("hot", { workers: 1, capacity: "16MiB" }));
      const [version, order, none] = await pool.run(echo, new Order());
      console.log(JSON.stringify([version, order instanceof Order, none === Order.NONE]));`,
  });
  await using child = Bun.spawn([process.execPath, "--hot", "--no-clear-screen", "hot.js"], {
    cwd: project.path,
    env: project.env,
  });
  const lines = child.stdout.pipeThrough(new TextDecoderStream())[Symbol.asyncIterator]();
  for (const version of [1, 2, 3]) {
    if (version > 1) saveAtomically(join(project.path, "order.js"), versionOf(version));
    expect(JSON.parse((await lines.next()).value!)).toEqual([version, true, true]);
  }
});

import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { EACH, Project } from "./project.ts";

setDefaultTimeout(120_000);

const deployed = (secret: string, method: string) => `
  export class Account { n = 1; ${secret} }
  export class Savings extends Account {}
  export class Ledger extends Map { ${secret} }
  export class Refused extends Error { ${secret} }
  export class Meter { n = 1; ${method} }
  export class Grown { n = 1; static #count = 0; color = "#fff"; ${secret && "added = 2;"} }`;

const project = new Project({
  "proxies.js": `
    const observe = target => new Proxy(target, {});
    export class Direct { constructor() { return new Proxy(this, {}); } }
    export class Derived extends Direct {}
    export class Wrapped { constructor() { const self = observe(this); return self; } }
    export function Legacy() { return new Proxy(this, {}); }
    export class Plain { constructor() { [].map(function () { return 1; }); return this; } }
    export function Callable() { if (!(this instanceof Callable)) return new Callable(); }
    export const all = () => [new Direct(), new Derived(), new Wrapped(), new Legacy(), observe(new Plain()), observe(Callable())];`,
  "errors.js": `
    export class HttpError extends Error { describe() { return "http"; } toJSON() { return 1; } }
    class Json extends Error { toJSON() { return 2; } }
    class Override extends HttpError { describe() { return "other"; } }
    class Holder extends HttpError { retry = () => {}; toJSON() { return 3; } }
    class Nested extends Error { toString() { return "nested"; } }
    class Uncached extends Error { toJSON() { return 4; } }
    export class Sealed extends Error { #n = 5; toJSON() { return this.#n; } }
    class Inherits extends HttpError { get status() { return 404; } }
    class Adds extends Error { describe() {} }
    export const lossy = () => [new Json(), new Override(), Object.assign(new Holder(), { cause: new Nested() }), new Sealed()];
    export const harmless = () => [new HttpError(), new Inherits(), new Adds()];
    export const uncached = () => new Uncached();`,
  "tasks.js": `
    import { actor, task } from "plasmid-store/tasks";
    import { harmless, lossy } from "./errors.js";
    export const first = task(import.meta, "first", array => array[0]);
    export const shared = task(import.meta, "shared", () => new Int32Array(new SharedArrayBuffer(8)));
    export const Keeper = actor(import.meta, "Keeper", class { keep() {} });
    export const fail = task(import.meta, "fail", () => { throw new AggregateError([...harmless(), lossy()[1]]); });`,
});

/** Prints the part of each warning that matches. */
const printWarnings = (pattern: RegExp) => `
  await new Promise(setImmediate);
  await print(warnings.map(text => (text.startsWith("PLASMID_LOSSY_VALUE") && ${pattern}.exec(text)?.slice(1).join(" ")) || text));`;

const POOL = `
  import { Pool } from "plasmid-store/tasks"; import { fail, first, Keeper, shared } from "./tasks.js";
  await using pool = await Pool.open("pool", { workers: 0, capacity: "16MiB" });`;

describe.each(EACH)("one warning for each class, on %s", runtime => {
  test("whose constructor returns a Proxy", async () => {
    const program = `import { all } from "./proxies.js"; save(all()); save(all()); await load();
      ${printWarnings(/(\w+) object .* constructor returns a Proxy/)}`;
    expect(await project.run(runtime, program)).toEqual(["Direct", "Derived", "Wrapped", "Legacy"]);
  });

  test("of errors whose methods a reader replaces", async () => {
    const program = `
      import { readFile } from "node:fs/promises"; import { Cache } from "plasmid-store/cache"; import { encode } from "plasmid-store/codec";
      import { harmless, lossy, uncached } from "./errors.js";
      const builtIn = await Promise.all([readFile(null), readFile("absent"), fetch("x")].map(failed => failed.catch(error => error)));
      for (let i = 0; i < 2; i++) save([...harmless(), ...builtIn, ...lossy()]);
      encode(uncached());
      using cache = Cache.open("cache", { capacity: "4MiB", lifetime: "last-close" });
      await failure(() => cache.getOrSet("k", () => Promise.reject(uncached())));
      ${printWarnings(/(\w+) object .* without its method (\w+)/)}`;
    expect((await project.run(runtime, program)).sort()).toEqual([
      "Holder toJSON",
      "Json toJSON",
      "Nested toString",
      "Override describe",
      "Sealed toJSON",
    ]);
  });

  test("also if a task throws them", async () => {
    const program = `${POOL} for (let i = 0; i < 2; i++) await failure(() => pool.run(fail));
      ${printWarnings(/(\w+) object .* without its method (\w+)/)}`;
    expect(await project.run(runtime, program)).toEqual(["Override describe"]);
  });

  test("that has gained private members", async () => {
    const imports = `import * as types from "./deployed.js"; import { SharedList } from "plasmid-store/collections";`;
    project.write({ "deployed.js": deployed("", "") });
    await project.run(
      runtime,
      `${imports} const { Savings, ...others } = types;
      save([SharedList.from([new Savings()]), ...Object.values(others).map(type => new type())]);`,
    );
    project.write({ "deployed.js": deployed("#secret = 1;", "#step() {}") });
    const program = `${imports} for (let i = 0; i < 2; i++) (await load())[0].at(0);
      ${printWarnings(/The class (\w+) has private members/)}`;
    expect(await project.run(runtime, program)).toEqual(["Account", "Ledger", "Meter", "Refused", "Savings"]);
  });

  test("that has gained private members, which is a miss in a cache until it is set again", async () => {
    const program = `
      import { Cache } from "plasmid-store/cache"; import { SharedList } from "plasmid-store/collections";
      import { Account, Ledger, Meter, Refused, Row } from "./cached.js";
      class Step { #next() {} } register("Step", Step);
      const cache = Cache.open("deployed", { capacity: "4MiB" });
      const values = [new Account(), new Meter(), SharedList.from([new Row()]), new Ledger(), new Refused(), new Step()];
      const computed = [];
      for (const [i, value] of [...values.entries(), ...values.entries()])
        await cache.getOrSet("k" + i, () => (computed.push(i), value));
      await print([computed, warnings]);`;
    const source = (field: string, method: string) => `
      export class Account { ${field} } export class Meter { ${method} } export class Row { ${field} }
      export class Ledger extends Map { ${field} } export class Refused extends Error { ${field} }`;
    const reducer = `[Symbol.for("plasmid.reduce")]() { return [this.constructor, []]; }`;
    project.write({ "cached.js": source("", "") });
    await project.run(runtime, program);
    project.write({ "cached.js": source(`#secret; ${reducer}`, `#step() {} ${reducer}`) });
    const [computed, warned] = await project.run(runtime, program);
    expect(computed).toEqual([0, 1, 2, 3, 4]);
    expect(warned.slice(0, 3)).toEqual(
      ["Account", "Meter", "Row"].map(name =>
        expect.stringMatching(new RegExp(`^PLASMID_UNDECODABLE .*The class ${name} has private.*throw. Replace the`)),
      ),
    );
    expect(warned.join()).not.toContain("LOSSY_VALUE");
  });
});

describe.each(EACH)("a small SharedArrayBuffer on %s", runtime => {
  test("causes a warning in the arguments of every kind of call, and nowhere else", async () => {
    // The library warns once, so this counts the attempts.
    const program = `${POOL}
      const { has } = Set.prototype;
      let attempts = 0;
      Set.prototype.has = function (key) { attempts += /^An argument/.test(typeof key === "string" ? key : ""); return has.call(this, key); };
      const small = new Int32Array(new SharedArrayBuffer(8));
      await using keeper = await Keeper.create();
      const results = [];
      for (const call of [
        () => pool.run(first, new Int32Array(new SharedArrayBuffer(1 << 20))),
        () => pool.run(first, small.slice()),
        () => pool.run(shared),
        () => pool.store.put(small),
        () => pool.run(first, small),
        () => pool.get(first.submit([{ flags: small.buffer }])),
        () => pool.map(first, [small, small]),
        () => keeper.keep(small),
        async () => (await Keeper.create({ args: [small] }))[Symbol.asyncDispose](),
      ]) {
        attempts = 0;
        await call();
        results.push(attempts > 0);
      }
      await print([results, warnings]);`;
    expect(await project.run(runtime, program)).toEqual([
      [...Array(4).fill(false), ...Array(5).fill(true)],
      [expect.stringMatching(/^PLASMID_LOSSY_VALUE .* SharedArrayBuffer/)],
    ]);
  });
});

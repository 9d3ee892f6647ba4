// What would come back wrong is refused for exported classes, and in tasks and actors. Errors still arrive.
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
  "values.js": `
    import { register, registerSerializer } from "plasmid-store";
    const observe = target => new Proxy(target, {});
    const balances = new WeakMap();
    export class Wrapped { constructor() { const self = observe(this); return self; } }
    export class Money { net = 100; }
    export class Taxed extends Money {}
    registerSerializer(Money, { serialize: () => 0, deserialize: () => new Money() });
    export class Price { [Symbol.for("plasmid.reduce")]() { return [Price, []]; } }
    export class Offer extends Price {}
    export class Account { id = 1; pay(n) { balances.set(this, n); } get balance() { return balances.get(this) ?? 0; } }
    register("Account", Account);
    export class Handle { fd = 3; [Symbol.dispose]() {} }
    export class Link { next = null; }
    const END = new Link();
    export class Chain { head = END; get isEmpty() { return this.head === END; } }
    export const refused = {
      shared: () => new Int32Array(new SharedArrayBuffer(8)),
      large: () => new Int32Array(new SharedArrayBuffer(1 << 20)),
      proxy: () => new Wrapped(),
      serializer: () => new Taxed(),
      reducer: () => new Offer(),
      weakMap: () => new Account(),
      handle: () => new Handle(),
      sentinel: () => new Chain(),
    };

    const MISSING = {};
    export class Plain { constructor() { [].map(function () { return 1; }); return this; } }
    export function Callable() { if (!(this instanceof Callable)) return new Callable(); }
    export class Path { close() {} has(key) { return (this[key] ?? MISSING) !== MISSING; } }
    export const accepted = () => [observe(new Plain()), observe(Callable()), new Path(), Object.assign(new Chain(), { head: null })];`,
  "errors.js": `
    const members = { status: 401, token: "s3cret" };
    export class Shy extends Error { toJSON() { const { token, ...rest } = this; return { ...rest, token: token && "***" }; } }
    export class Open extends Error { toJSON() { return { status: this.status, token: this.token }; } }
    class Json extends Error { toJSON() { return { status: this.status }; } }
    class Narrower extends Open { toJSON() { return { status: this.status }; } }
    class Wider extends Shy { toJSON() { return { ...super.toJSON(), retry: true }; } }
    export class Sealed extends Error { #n = 5; toJSON() { return { status: this.status, n: this.#n }; } }
    export const all = () => [Shy, Json, Narrower, Wider, Sealed].map(type => Object.assign(new type("no"), members));`,
  "tasks.js": `
    import { actor, task } from "plasmid-store/tasks";
    import { register, registerSerializer } from "plasmid-store";
    import { refused } from "./values.js";
    export const echo = task(import.meta, "echo", value => value);
    export const create = task(import.meta, "create", name => refused[name]());
    export const Keeper = actor(import.meta, "Keeper", class { keep() {} create(name) { return refused[name](); } });
    export const fail = task(import.meta, "fail", async () => { throw new AggregateError((await import("./errors.js")).all()); });
    export class Base extends Error {}
    registerSerializer(Base, { serialize: error => error.message, deserialize: text => new Base(text) });
    class Derived extends Base {}
    class Private extends Error { #m() {} }
    register("Private", Private);
    export const failWith = task(import.meta, "failWith", (name, kind) => {
      throw Object.assign(new [Error, Derived, Private][kind]("no"), { status: 401, part: refused[name]() });
    });`,
});

const POOL = `
  import { Pool } from "plasmid-store/tasks"; import * as tasks from "./tasks.js"; import { refused } from "./values.js";
  await using pool = await Pool.open("pool", { workers: 1, capacity: "16MiB" });`;
const NAMES = ["shared", "large", "proxy", "serializer", "reducer", "weakMap", "handle", "sentinel"];

describe.each(EACH)("on %s", runtime => {
  test("the arguments and results of every kind of call are refused", async () => {
    const program = `${POOL}
      const { echo, create, Keeper } = tasks;
      await using keeper = await Keeper.create();
      const codes = {};
      for (const [name, value] of Object.entries(refused)) {
        codes[name] = [];
        for (const call of [
          () => pool.store.put(value()),
          () => pool.run(echo, value()),
          () => pool.get(echo.submit([{ part: value() }])),
          () => pool.map(echo, [1, value()]),
          () => keeper.keep(value()),
          () => Keeper.create({ args: [value()] }),
          () => pool.run(create, name),
          () => keeper.create(name),
        ])
          codes[name].push(await Promise.try(call).then(() => "accepted", error => (error.cause ?? error).code));
      }
      await print([codes, warnings]);`;
    const codes = Object.fromEntries(NAMES.map(name => [name, Array(8).fill("ERR_PLASMID_ENCODE")]));
    expect(await project.run(runtime, program)).toEqual([codes, []]);
  });

  test("an error that holds such a value, or whose class is refused, reaches its caller", async () => {
    const program = `${POOL} import * as values from "./values.js";
      const results = new Set();
      for (const name of Object.keys(refused))
        for (const kind of [0, 1, 2]) {
          const { cause } = await pool.run(tasks.failWith, name, kind).catch(error => error);
          const isBroken = [values.Wrapped, values.Account, values.Handle, values.Chain].some(type => cause.part instanceof type);
          results.add([kind, cause.message, cause.status, cause instanceof tasks.Base, isBroken].join());
        }
      await print([...results]);`;
    expect(await project.run(runtime, program)).toEqual([
      "0,no,401,false,false",
      "1,no,401,true,false",
      "2,no,401,false,false",
    ]);
  });

  test("similar classes are accepted, and register ends a false alarm", async () => {
    const program = `import { accepted, Chain, Handle } from "./values.js";
      register("Handle", Handle); register("Chain", Chain);
      save([...accepted(), new Handle(), new Chain()]);
      await print([(await load()).map(value => value.constructor.name), warnings]);`;
    expect(await project.run(runtime, program)).toEqual([
      ["Plain", "Callable", "Path", "Chain", "Handle", "Chain"],
      [],
    ]);
  });

  test("the JSON of an error hides a token, whether or not the reader has its class", async () => {
    const program = `${POOL}
      const show = errors => errors.map(error => [error.constructor.name, JSON.stringify(error), Object.keys(error).join()]);
      const thrown = async () => (await pool.run(tasks.fail).catch(error => error)).cause.errors;
      const lacking = await thrown();
      save(lacking);
      const { all } = await import("./errors.js");
      const passedOn = await load();
      save(all());
      await print([...[lacking, passedOn, await thrown(), await load()].map(show), warnings]);`;
    const plain = ["Error", '{"status":401}', "status"];
    const restored = [
      ["Shy", '{"status":401,"token":"***"}', "status,token"],
      plain,
      plain,
      ["Shy", '{"status":401,"token":"***"}', "status"],
      plain,
    ];
    expect(await project.run(runtime, program)).toEqual([Array(5).fill(plain), restored, restored, restored, []]);
  });

  test("a reader refuses an instance whose class has gained private members, and an error stays plain", async () => {
    const imports = `import * as types from "./deployed.js"; import { SharedList } from "plasmid-store/collections";
      const store = Store.open("main", { capacity: "16MiB" });`;
    project.write({ "deployed.js": deployed("", "") });
    await project.run(
      runtime,
      `${imports} for (const [name, type] of Object.entries(types))
        store.put(name === "Savings" ? SharedList.from([new type()]) : [new type()], { name, replace: true, pin: "name" });`,
    );
    project.write({ "deployed.js": deployed("#secret = 1;", "#step() {}") });
    const program = `${imports} const results = {};
      for (const name of Object.keys(types))
        results[name] = await store.get(name).then(list => list.at(0).constructor.name).catch(error => error.code + error.message);
      await print([results, warnings]);`;
    const refusal = (name: string) =>
      expect.stringMatching(new RegExp(`^ERR_PLASMID_DECODE.*class ${name} has private members`));
    const refusals = Object.fromEntries(["Account", "Ledger", "Meter", "Savings"].map(name => [name, refusal(name)]));
    expect(await project.run(runtime, program)).toEqual([{ ...refusals, Grown: "Grown", Refused: "Error" }, []]);
  });

  test("in a cache, such an instance is a miss until it is set again", async () => {
    const program = `
      import { Cache } from "plasmid-store/cache"; import { SharedList } from "plasmid-store/collections";
      import { Account, Ledger, Meter, Row } from "./cached.js";
      const cache = Cache.open("deployed", { capacity: "4MiB" });
      const values = [new Account(), new Meter(), SharedList.from([new Row()]), new Ledger()];
      const computed = [];
      for (const [i, value] of [...values.entries(), ...values.entries()])
        await cache.getOrSet("k" + i, () => (computed.push(i), value));
      await print(computed);`;
    const source = (field: string, method: string) => `
      export class Account { ${field} } export class Meter { ${method} } export class Row { ${field} }
      export class Ledger extends Map { ${field} }`;
    const reducer = `[Symbol.for("plasmid.reduce")]() { return [this.constructor, []]; }`;
    project.write({ "cached.js": source("", "") });
    await project.run(runtime, program);
    project.write({ "cached.js": source(`#secret; ${reducer}`, `#step() {} ${reducer}`) });
    expect(await project.run(runtime, program)).toEqual([0, 1, 2, 3]);
  });
});

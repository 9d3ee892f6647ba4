// Only an enum's member is found by name alone. Any other constant keeps its identity only if all its data is equal.

import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { EACH, PAIRS, Project } from "./project.ts";

setDefaultTimeout(120_000);

/** Expressions for the data of a constant before and after a change. They may refer to it as `self`. */
const CHANGES: Record<string, [string, string]> = {
  number: ["10", "12"],
  "signed zero": ["0", "-0"],
  undefined: ["undefined", "'a'"],
  nested: ["{ a: [{ b: 1 }] }", "{ a: [{ b: 2 }] }"],
  "new key": ["{}", "{ url: 'a' }"],
  "new undefined key": ["{}", "{ url: undefined }"],
  "hidden key": ["{}", "Object.defineProperty({}, 'url', { value: 'a' })"],
  "symbol key": ["{ [Symbol.for('a')]: 1 }", "{ [Symbol.for('a')]: 2 }"],
  getter: ["{ get a() { return undefined; } }", "{ get a() { return 1; } }"],
  hole: ["[, 1]", "[undefined, 1]"],
  Map: ["new Map()", "new Map([['a', 1]])"],
  "value of a Map": ["new Map([['a', [1]]])", "new Map([['a', [2]]])"],
  Set: ["new Set([1])", "new Set([2])"],
  Date: ["new Date(1)", "new Date(2)"],
  URL: ["new URL('https://example.com/?a=1')", "new URL('https://example.com/?a=2')"],
  RegExp: ["/a/", "/a/i"],
  bytes: ["Buffer.of(1)", "Buffer.of(2)"],
  "kind of array": ["Int8Array.of(1)", "Uint8Array.of(1)"],
  "large array": ["new Float64Array(20_000)", "new Float64Array(20_000).fill(1, -1)"],
  "property of an array": ["Object.assign(Int8Array.of(1), { a: 1 })", "Object.assign(Int8Array.of(1), { a: 2 })"],
  ArrayBuffer: ["new ArrayBuffer(1)", "new ArrayBuffer(2)"],
  cause: ["new Error('a', { cause: 1 })", "new Error('a', { cause: 2 })"],
  class: ["new Point()", "{ x: 1 }"],
  "private field with a reducer": ["new Secret(1)", "new Secret(2)"],
  "private field with a serializer": ["new Sealed(1)", "new Sealed(2)"],
  "member of an enum": ["Color.RED", "Color.BLUE"],
  cycle: ["{ self, n: 1 }", "{ self, n: 2 }"],
  "cycle through a Map": ["new Map()", "new Map([[1, self]])"],
  "cycle through records": ["[1, 2].map(n => ({ self, n }))", "[1, 3].map(n => ({ self, n }))"],
  depth: ["nest(300, 1)", "nest(300, 2)"],
};

/** Declarations of the constant `C$`, whose class is `K$`, and whether equal data makes a read return it. */
const KINDS: Record<string, [string, boolean]> = {
  "frozen static": ["K$.current = freeze(create(K$)); const C$ = K$.current;", true],
  "frozen export": ["export const c$ = freeze(create(K$)); const C$ = c$;", true],
  "one of two frozen exports": ["export const C$ = freeze(create(K$)), D$ = freeze(new K$());", true],
  "one of two exports": ["export const C$ = create(K$), D$ = new K$();", true],
  "static beside an export": ["K$.A = create(K$); const C$ = K$.A; export const D$ = new K$();", true],
  "lone static": ["K$.A = create(K$); const C$ = K$.A;", false],
  "lone export": ["export const C$ = create(K$);", false],
};

const CASES = Object.entries(KINDS).flatMap(([kind, [declaration, isShared]]) =>
  Object.entries(CHANGES).map(([change, data]) => ({ name: `${kind}: ${change}`, declaration, isShared, data })),
);

const project = new Project({
  "table.js": `
    import { registerSerializer } from "plasmid-store";
    const { freeze } = Object;
    const nest = (depth, value) => (depth === 0 ? value : [nest(depth - 1, value)]);
    export class Point { x = 1; }
    export class Color { static RED = new Color(); static BLUE = new Color(); #rgb; }
    export class Secret { #n; constructor(n) { this.#n = n; } [Symbol.for("plasmid.reduce")]() { return [Secret, [this.#n]]; } }
    export class Sealed { #n; constructor(n) { this.#n = n; } get n() { return this.#n; } }
    registerSerializer(Sealed, { serialize: ({ n }) => ({ n }), deserialize: ({ n }) => new Sealed(n) });
    export const all = [];
    let create;
    ${CASES.map(
      ({ declaration, data }, i) => `
        export class K${i} {}
        create = K => { const self = new K(); self.data = globalThis.isChanged ? ${data[1]} : ${data[0]}; return self; };
        ${declaration.replaceAll("$", String(i))}
        all.push(C${i});`,
    ).join("")}`,
  "model.js": `
    export class Tariff { static current = Object.freeze(new Tariff(10)); constructor(rate) { this.rate = rate; } }
    export class Run { id = crypto.randomUUID(); }
    export const run = Object.freeze(new Run());
    export class Database {}
    export const SOURCE = new Database(), TARGET = new Database();
    export class Job { from = SOURCE; }
    export const job = Object.freeze(new Job());
    export class Registry { items = new Map(); list = []; }
    export const registry = Object.freeze(new Registry());
    export class Role { static ADMIN = new Role(); static GUEST = Object.freeze(new Role()); registry = registry; }
    export class Peer { state = { n: 1 }; }
    export const LEFT = new Peer(), RIGHT = new Peer();
    Object.assign(LEFT, { next: RIGHT }).next.next = LEFT;
    export class Vault { static MAIN = Object.freeze(new Vault()); #rate = 10; }
    export class Hook { static MAIN = Object.freeze(new Hook()); rate = () => 10; }
    export class Mode { static current; static FAST = Object.freeze(new Mode()); static SLOW = Object.freeze(new Mode()); }
    Mode.current = Mode.FAST;`,
  "tasks.js": `
    import { actor, task } from "plasmid-store/tasks";
    import * as m from "./model.js";
    const inspect = value => ({ isOwn: Object.values(m).includes(value), data: { ...value } });
    export const see = task(import.meta, "see", inspect);
    export const Seer = actor(import.meta, "Seer", class { see(value) { return inspect(value); } });
    export const own = task(import.meta, "own", key => [m[key], { ...m[key] }]);`,
});

const SETUP = `
  import { Cache } from "plasmid-store/cache";
  import { SharedMap } from "plasmid-store/collections";
  import * as m from "./model.js";
  const options = { capacity: "16MiB", lifetime: "last-close" };
  using store = Store.open("shop", options);
  using cache = Cache.open("cache", options);
  /** Stores a value now, and returns a function that reads it in several ways. */
  function keep(value) {
    const [ref, key, map] = [store.put(value), crypto.randomUUID(), SharedMap.from([[1, value]])];
    cache.set(key, value);
    return () => [store.peek(ref), cache.get(key), map.get(1)];
  }`;

describe.each(PAIRS)("constants that %s writes and %s reads", (writer, reader) => {
  test.each([false, true])("keep their identity only with equal data (changed by the writer: %p)", async isChanged => {
    const start = (changes: boolean) =>
      `globalThis.isChanged = ${changes}; const { all } = await import("./table.js");`;
    // The second message reaches each constant from its own data.
    await project.run(
      writer,
      `${start(isChanged)} save([all.map(one => one.data), all]); Store.open("main").put(all, { name: "all", replace: true });`,
    );
    const read = (changes: boolean) => `${start(changes)}
      const reads = [Store.open("main").peek("all"), (await load())[1]];
      const isFrozen = one => Object.isFrozen(one) && Object(one.data) === one.data && !Object.isExtensible(one.data);
      await print({
        own: reads.map(read => read.map((one, i) => one === all[i])),
        classes: reads.every(read => read.every((one, i) => one.constructor === all[i].constructor)),
        frozen: all.filter(isFrozen).length,
      });`;
    for (const changes of [isChanged, !isChanged]) {
      const { own, ...rest } = await project.run(reader, read(changes));
      const wrong = (found: boolean[]) =>
        CASES.filter(({ isShared }, i) => found[i] !== (isShared && changes === isChanged));
      expect(own.map((found: boolean[]) => wrong(found).map(({ name }) => name))).toEqual([[], []]);
      expect(rest).toEqual({ classes: true, frozen: 0 });
    }
  });
});

describe.each(EACH)("on %s", runtime => {
  test("a value keeps the data of its time, also if a constant in another has changed", async () => {
    const program = `${SETUP}
      const [invoice, job] = [keep({ tariff: m.Tariff.current }), keep(m.job)];
      const before = invoice().map(({ tariff }) => tariff === m.Tariff.current);
      m.Tariff.current = Object.freeze(new m.Tariff(12));
      m.SOURCE.url = "a";
      await print([before, invoice().map(({ tariff }) => tariff.rate), job()]);`;
    expect(await project.run(runtime, program)).toEqual([
      [true, true, true],
      [10, 10, 10],
      Array(3).fill({ from: {} }),
    ]);
  });

  test("a read freezes nothing in a frozen constant, even through an enum", async () => {
    const program = `${SETUP}
      const read = keep([m.registry, m.Role.ADMIN, m.Role.GUEST]);
      const isOwn = read().map(([registry]) => registry === m.registry);
      store.put({ registry: m.registry }, { name: "v" });
      store.current("v").value;
      m.registry.items.set("a", 1);
      m.registry.list.push(1);
      await print([isOwn, read().map(([{ items, list }]) => items.size + list.length)]);`;
    expect(await project.run(runtime, program)).toEqual([
      [true, true, true],
      [0, 0, 0],
    ]);
  });

  test("constants that refer to each other are all copies if one differs, and then stay writable", async () => {
    const program = `${SETUP}
      const reads = [keep(m.LEFT), keep(m.RIGHT), keep({ all: [m.LEFT.state, m.RIGHT] })];
      m.LEFT.state.n = 2;
      const [left, right, inner] = reads.map(read => read());
      const seen = [...left.map(one => one.next.next), ...right.map(one => one.next), ...inner.map(({ all }) => all[1].next)];
      const copies = seen.map(one => [one.state.n, one.next === m.RIGHT, one.next.next === one]);
      m.RIGHT.state.n = m.LEFT.state.n = 1;
      await print([copies, reads[0]().map(one => one === m.LEFT), Object.isFrozen(m.LEFT.state)]);`;
    expect(await project.run(runtime, program)).toEqual([Array(9).fill([1, false, true]), [true, true, true], true]);
  });

  test("a constant whose data cannot be stored is refused, unless it is an enum's member", async () => {
    const program = `${SETUP} await print([await failure(() => keep(m.Vault.MAIN)), await failure(() => keep(m.Hook.MAIN))]);`;
    expect(await project.run(runtime, program)).toEqual([
      expect.stringContaining("private"),
      expect.stringContaining("function"),
    ]);
  });

  test("a lone one that an earlier release stored by its name alone is still read", async () => {
    const vault = (more: string) =>
      `export class Vault { static MAIN = Object.freeze(new Vault()); ${more} #rate; keys = []; }`;
    // A member of an enum has the same bytes.
    project.write({ "vault.js": vault("static OTHER = new Vault();") });
    await project.run(runtime, `import { Vault } from "./vault.js"; save(Vault.MAIN);`);
    project.write({ "vault.js": vault("") });
    const program = `import { Vault } from "./vault.js"; await print([(await load()) === Vault.MAIN, Vault.MAIN.keys.push(1)]);`;
    expect(await project.run(runtime, program)).toEqual([true, 1]);
  });

  test("an enum's member is stored under its own name, and not that of a variable that holds it", async () => {
    const program = `${SETUP}
      const read = keep(m.Mode.current);
      m.Mode.current = m.Mode.SLOW;
      await print(read().map(mode => mode === m.Mode.FAST));`;
    expect(await project.run(runtime, program)).toEqual([true, true, true]);
  });

  test("calls get the data of their caller, and return that of their worker", async () => {
    const program = `
      import { Pool } from "plasmid-store/tasks";
      import * as m from "./model.js";
      import { own, see, Seer } from "./tasks.js";
      await using pool = await Pool.open("pool", { workers: 1, capacity: "16MiB" });
      await using seer = await Seer.create();
      m.SOURCE.url = "a";
      const values = [m.run, m.SOURCE, m.TARGET];
      const seen = [await Promise.all(values.map(value => pool.run(see, value))), await pool.map(see, values), await Promise.all(values.map(value => seer.see(value)))];
      const results = await Promise.all(["run", "SOURCE", "TARGET"].map(key => pool.run(own, key)));
      await print({ id: m.run.id, seen, results: results.map(([value, data], i) => [value === values[i], JSON.stringify(value) === JSON.stringify(data)]) });`;
    const { id, seen, results } = await project.run(runtime, program);
    const expected = [
      { isOwn: false, data: { id } },
      { isOwn: false, data: { url: "a" } },
      { isOwn: true, data: {} },
    ];
    expect(seen).toEqual([expected, expected, expected]);
    expect(results).toEqual([
      [false, true],
      [false, true],
      [true, true],
    ]);
  });
});

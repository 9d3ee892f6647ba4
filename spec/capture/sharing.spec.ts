// Decoded functions must behave like the originals, wherever the variables that they change are declared.
import { expect, test } from "bun:test";
import { runPreloaded } from "./preloaded.ts";
import { nestedScopes, SCOPES } from "./scopes.ts";

const COMPARE = `import { decode, encode } from "plasmid-store/codec";
  export const copy = (value, identity = true) => decode(encode(value, { code: true, identity }), { code: true });
  const trace = functions => JSON.stringify([...functions, ...functions.toReversed(), ...functions].map(f => f()));
  /** Prints the traces of the copies that differ from the original's, or that changed the original. */
  export function compare(name, functions, ...others) {
    const copies = [copy(functions), copy(copy(functions)), copy(functions, false), ...others].map(trace);
    const expected = trace(functions);
    copies.forEach((found, i) => found === expected || console.log(name, i, found, "instead of", expected));
    return expected;
  }`;

test("closures share their variables in every form of scope", async () => {
  const output = await runPreloaded({
    "compare.ts": COMPARE,
    "cases.ts": nestedScopes(),
    "main.ts": `import { compare, copy } from "./compare.ts";
      import { cases } from "./cases.ts";
      import { cases as plain } from "./plain.cts";
      for (const [name, create] of Object.entries(cases)) compare(name, create(), copy(create)(), copy(copy(create)()), plain[name]());
      console.log(Object.keys(cases).length);`,
    // The preload skips CommonJS.
    "plain.cts": nestedScopes().replace("export const cases", "exports.cases"),
  });
  expect(output).toBe(String(3 * Object.keys(SCOPES).length));
});

const STATE = `export let count = 0, other = 0;
  let hidden = 0, timer = new WeakMap();
  export { hidden as renamed, hidden as default };
  export const bump = () => [++count, hidden += 2];
  export function reset() { timer = new WeakMap(); count = other = hidden = 0 }
  export const dropTimer = () => { timer = null };
  export function lazy() { const first = lazy.name; lazy = () => "later"; return first }`;

test("an imported variable is shared with the module that changes it", async () => {
  const output = await runPreloaded({
    "compare.ts": COMPARE,
    "state.ts": STATE,
    "second.ts": "export let count = 0; export const bump = () => count -= 10;",
    "barrel.ts": `export * from "./state.ts"; export { count as aliased } from "./state.ts";
      import { count } from "./state.ts"; export { count as again };`,
    "nested.ts": 'export * as nested from "./state.ts";',
    "data.ts": 'export { count } from "./state.ts";',
    "main.ts": `import { compare, copy } from "./compare.ts";
      import byDefault, { bump, count, count as twice, lazy, other, renamed } from "./state.ts";
      import { bump as bumpSecond, count as second } from "./second.ts";
      import { again, aliased, count as starred } from "./barrel.ts";
      import { nested } from "./nested.ts";
      import * as state from "./state.ts";
      import * as barrel from "./barrel.ts";
      import * as data from "./data.ts";
      const loaded = await import("./state.ts");
      let own = 0;
      const readers = {
        named: () => [count, twice, other, renamed, byDefault],
        "several modules": () => [count, second, ++own],
        "re-exported": () => [again, aliased, starred],
        namespace: () => [state.count, state["renamed"], loaded.count],
        "namespace without functions": () => ({ ...data }),
        "re-exported namespace": () => [nested.count, barrel.aliased],
        function: () => [lazy(), lazy.name],
        inner: () => (() => count)(),
      };
      // The namespaces include reset, which needs a variable that cannot be sent.
      for (const [name, read] of Object.entries(readers)) {
        if (name === "namespace") state.dropTimer();
        compare(name, [read, bump, bumpSecond, () => own]);
      }
      const [make, add] = copy([() => () => count, bump]);
      compare("created by a copy", [make(), add]);
      console.log(count, copy(() => count)(), copy(() => state.count)());`,
  });
  expect(output).toBe("24 24 24");
});

const COUNTER = `export let count = 0, settings = { n: 0 }, Kind = class { n = 0 };
  let hidden = 0;
  export { hidden as renamed, hidden as "with space" };
  export default function latest() { return 0 }
  export const pid = process.pid;
  export var alsoPid = process.pid;
  export function bump() {
    const n = ++count;
    hidden += 2; settings = { n }; Kind = class { n = n }; latest = function () { return [n, typeof this] };
    return n;
  }`;

const MODULES = {
  "package.json": JSON.stringify({ type: "module", imports: { "#*": "./own/*.ts" } }),
  "tsconfig.json": JSON.stringify({ compilerOptions: { paths: { "@/*": ["./own/*"] } } }),
  "own/state.ts": COUNTER.replace("count = 0", "count: number = 0"),
  "own/barrel.ts": 'export * from "counter"; export { default } from "counter";',
  "node_modules/counter/package.json": '{ "type": "module", "exports": { ".": "./index.js", "./*": "./*.js" } }',
  "node_modules/counter/state.js": COUNTER,
  "node_modules/counter/cycle.js": 'export * from "./index.js"; export * from "./state.js";',
  "node_modules/counter/index.js": `export * from "./cycle.js"; export { renamed } from "./state.js";
    import latest, { count as inner } from "./state.js"; export { inner as count, latest as default };`,
};

// Node.js ignores the paths of tsconfig.json.
const SPECIFIERS = ["counter/state", "counter", "#state", "#barrel", ...(process.versions.bun ? ["@/state"] : [])];

test.each(SPECIFIERS)("a variable that is imported from %s is shared with the reader's module", async specifier => {
  const output = await runPreloaded({
    ...MODULES,
    "compare.ts": COMPARE,
    "main.ts": `import latest, { alsoPid, bump, count, Kind, pid, renamed, settings, "with space" as spaced } from "${specifier}";
      import * as all from "${specifier}";
      import { copy } from "./compare.ts";
      import { send } from "./send.ts";
      const read = () => {
        let seen = count
        count.toFixed()
        latest()
        return [seen, { count }, (count => count)(-1), renamed, spaced, settings.n, new Kind().n, latest(), all.count]
      };
      const functions = [read, () => bump(), read, () => (() => count)(), copy(read), copy([() => () => count, () => bump()])[0](), () => bump(), read];
      // The reader starts where the sender did, but the sender has moved on.
      console.log(JSON.stringify(functions.map(f => f())));
      console.log(send(functions, "v.map(f => f())"));
      console.log(send(() => [pid, alsoPid], "v()") === JSON.stringify([pid, pid]));`,
  });
  const [original, sent, keepsConstants] = output.split("\n");
  expect(JSON.parse(original!).at(-1)).toEqual([2, { count: 2 }, -1, 4, 4, 2, 2, [2, "undefined"], 2]);
  expect(sent).toBe(original!);
  expect(keepsConstants).toBe("true");
});

test.each(SPECIFIERS)(
  "a variable from %s keeps the sender's value unless its module is in the message",
  async specifier => {
    const output = await runPreloaded({
      ...MODULES,
      "node_modules/dependency/index.js": "exports.other = () => 0;",
      "compare.ts": COMPARE,
      "main.ts": `import { bump, count, Kind, pid, renamed, settings } from "${specifier}";
      import * as all from "${specifier}";
      import { other } from "dependency";
      import { copy } from "./compare.ts";
      import { send } from "./send.ts";
      const read = () => count;
      const first = (...functions) => send(functions, "v[0]()");
      const [live] = copy([read, () => bump()]);
      const inner = copy(() => (bump, () => count))();
      bump();
      const kept = copy(read);
      console.log("alone", first(read), first(kept), first(live), first(inner), send(() => () => count, "v()()"));
      console.log("unrelated", first(read, () => [pid, renamed]), first(read, () => other()));
      console.log("named", ...[() => bump(), () => new Kind(), () => settings, () => all].map(f => first(read, f)));
      console.log("sent on", first(live, () => bump()), first(inner, () => bump()), "alone again", first(read));
      const object = { get count() { return count }, bump: () => bump() };
      console.log("getter", send(object, "[v.count, v.bump(), v.count]"));
      bump();
      console.log("later", kept(), live(), first(kept), first(read));`,
    });
    expect(output.split("\n")).toEqual([
      "alone 1 1 1 1 1",
      "unrelated 1 1",
      "named 0 0 0 0",
      "sent on 0 0 alone again 1",
      "getter [0,1,1]",
      "later 1 2 1 2",
    ]);
  },
);

test("messages share a class with private members that reads a variable of a package", async () => {
  const output = await runPreloaded({
    ...MODULES,
    "main.ts": `import { bump, count } from "counter";
      import { encode } from "plasmid-store/codec";
      import { send } from "./send.ts";
      class Amount { #n = 1; plus(other) { return this.#n + other.#n + count } }
      bump();
      const message = [Amount, () => bump()];
      const again = \`receive("\${encode(message, { code: true }).toHex()}")\`;
      console.log(send(message, \`new v[0]().plus(new (\${again}[0])())\`), send(Amount, "new v().plus(new v())"));`,
  });
  expect(output).toBe("2 3");
});

test("a reader that lacks a package gets the sender's primitives", async () => {
  const output = await runPreloaded({
    ...MODULES,
    "main.ts": `import { bump, count, pid } from "counter";
      import { rmSync } from "node:fs";
      import { send } from "./send.ts";
      bump();
      const read = () => [count, pid !== process.pid];
      console.log(send(read, "v()"));
      rmSync("node_modules/counter", { recursive: true });
      console.log(send(read, "v()"));`,
  });
  expect(output).toBe("[1,true]\n[1,true]");
});

test("a function needs only the variables that it uses", async () => {
  const output = await runPreloaded({
    "compare.ts": COMPARE,
    "main.ts": `import { copy } from "./compare.ts";
      const tally = (sum = 0, socket = new WeakMap()) => ({ add: n => (sum += n), total: () => sum, reconnect: () => { socket = new WeakMap(); sum = late = 0 } });
      const { add, total } = tally(), sent = copy({ add, total });
      sent.add(5);
      console.log(sent.total(), total());
      let late;`,
  });
  expect(output).toBe("5 0");
});

test("a shared variable is still called, constructed and named like a variable", async () => {
  const output = await runPreloaded({
    "compare.ts": COMPARE,
    "main.ts": `import { compare } from "./compare.ts";
      import * as path from "node:path";
      let f = function () { return typeof this }, A = class { static B = class { n = 1 } }, key = "run", library = path, seen
      const change = () => { f = function () { return [typeof this] }; A ||= class {}; key += ""; library ??= Math }
      const call = () => {
        seen = f
        f()
        if (seen) f\`\`
        return [f(), f?.(), f\`\`, f.name, new A.B().n, new A() instanceof A, library.sep, library === path]
      }
      class Keyed { [key]() { return key } }
      const fixed = function own() { try { own = 1 } catch {} return typeof own }
      function old() { return old }
      const kept = old
      old = 1
      console.log(compare("all", [call, change, () => new Keyed().run(), fixed, kept]).length > 0)`,
  });
  expect(output).toBe("true");
});

test("TypeScript's parameter properties, enums and namespaces do not split variables", async () => {
  const output = await runPreloaded({
    "compare.ts": COMPARE,
    "main.ts": `import { compare } from "./compare.ts";
      enum Step { One = 1 }
      class A { all; constructor(public n = 0, readonly read = () => n) { this.all = [() => n += Step.One, read, () => n, () => this.n] } }
      compare("property", new A().all);
      let outer = 0;
      namespace N { export let n = 0; let hidden = 0; export const all = [() => ++hidden + ++outer, () => [hidden, outer]] }
      // The preload sees the inside of a namespace only if a compiler has run before it.
      try { compare("namespace", [...N.all, () => outer]) } catch (error) { if (error.name !== "EncodeError") throw error }`,
  });
  expect(output).toBe("");
});

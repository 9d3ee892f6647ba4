import { expect, test } from "bun:test";
import { runPreloaded as run } from "./preloaded.ts";

test("methods with computed names are sent with the variables that they use", async () => {
  const output = await run({
    "main.ts": `import { send } from "./send.ts";
      let calls = 0;
      const key = "run", n = 4, other = { helper() { return typeof n }, ["free"]() { return typeof n } };
      const o = { ...other, [key]() { calls++; return n }, async *[Symbol.asyncIterator]() { yield n + 1 }, get [key + "s"]() { return calls + n }, [5]() { return n + 2 } };
      console.log(send(o.run, "v()"), send(o[5], "v()"), send(o[Symbol.asyncIterator], "(await v().next()).value"));
      console.log(send(Object.getOwnPropertyDescriptor(o, "runs")!.get, "[v(), v.name]"), o.run.name, o.runs);`,
  });
  expect(output.split("\n")).toEqual(["4 6 5", '[4,"get runs"] run 4']);
});

test("functions in properties with computed names keep their names and variables", async () => {
  const output = await run({
    "main.ts": `import { send } from "./send.ts";
      let calls = 0;
      const key = "run", n = 4, seen: string[] = [], note = (text: string) => { seen.push(text); return text };
      const o = { [note(key)]: () => { calls++; return n }, [Symbol.iterator]: function* () { yield n }, [5]: async () => n, [note("o")]: () => ({ [note("i")]: () => n }) };
      console.log(send(o, "[v.run(), v.run.name, [...v], v[Symbol.iterator].name, await v[5](), v.o().i(), v.o().i.name]"));
      console.log(o.run!.name, (o[Symbol.iterator] as Function).name, o[5].name, (o.o!() as any).i.name, seen.join());`,
  });
  expect(output.split("\n")).toEqual([
    '[4,"run",[4],"[Symbol.iterator]",4,4,"i"]',
    "run [Symbol.iterator] 5 i run,o,i",
  ]);
});

test("functions are sent with their imports, helpers of other files, classes, methods and `this`", async () => {
  const output = await run({
    "helper.ts": `let calls = 0;
      export const twice = (n: number): number => { calls++; return n * factor() };
      function factor(): number { return 2 }
      export const callsOf = (): number => calls;`,
    "main.ts": `import { join } from "node:path";
      import * as os from "node:os";
      import { callsOf, twice } from "./helper.ts";
      import { send } from "./send.ts";
      interface Job<T> { run(x: T): T; base: number }
      class Base { protected n = 1; add(by: number): number { this.n += twice(by); return this.n } }
      class Child extends Base { read = (): number => this.n; override add(by: number): number { return super.add(by) + 100 } }
      const offset = Number(process.argv.length) * 0 + 7;
      const job: Job<number> = { base: 10, run(x) { return x + offset + this.base } };
      function fact(n: number): number { return n < 2 ? 1 : n * fact(n - 1) }
      const value = { job, twice, callsOf, Child, path: () => join("a", "b") + os.EOL, fact };
      console.log(send(value, "[v.job.run(1), v.twice(4), v.callsOf(), v.path(), v.fact(4), v.twice.name]"));
      console.log(send(value, "(c => [c.add(1), c.read(), v.callsOf(), v.Child.name])(new v.Child())"));`,
  });
  expect(output.split("\n")).toEqual(['[18,8,1,"a/b\\n",24,"twice"]', '[103,3,1,"Child"]']);
});

test("a namespace import of a project file arrives as one object with its exports", async () => {
  const output = await run({
    "shapes.ts": `export const unit = 3;
      export const area = (side: number): number => side * side * unit;
      export class Square { constructor(readonly side: number) {} area() { return area(this.side) } }`,
    "main.ts": `import * as shapes from "./shapes.ts";
      import { send } from "./send.ts";
      const total = (...sides: number[]) => sides.reduce((sum, side) => sum + new shapes.Square(side).area(), 0);
      console.log(send({ total, same: () => shapes, again: () => shapes }, "[v.total(1, 2), v.same().unit, v.same() === v.again()]"));`,
  });
  expect(output).toBe("[15,3,true]");
});

test("JSX works in sent functions", async () => {
  const runtime = `export const Fragment = Symbol.for("fragment");
    export const jsxDEV = (type, props, key) => ({ type: String(type.name ?? type.description ?? type), props, key });
    export const jsx = jsxDEV, jsxs = jsxDEV;`;
  const output = await run({
    "node_modules/react/package.json": '{ "name": "react", "exports": { "./*": "./runtime.js" }, "type": "module" }',
    "node_modules/react/runtime.js": runtime,
    "view.tsx": `const size = 3;
      const Item = ({ n }: { n: number }) => <li>{n * size}</li>;
      export const View = ({ n }: { n: number }) => <><Item n={n} key={1} /></>;
      export const List = () => [1, 2].map(n => <Item n={n} />);
      export class Page { render() { return <Item n={2} /> } }`,
    "main.ts": `import { List, Page, View } from "./view.tsx";
      import { send } from "./send.ts";
      console.log(send({ View, Page, List }, "[v.List()[1].type, v.View({ n: 1 }).type, v.View({ n: 1 }).props.children.type, new v.Page().render().props.n]"));`,
  });
  expect(output).toBe('["Item","fragment","Item",2]');
});

test("sent functions keep sharing their variables, also in loops and after being sent again", async () => {
  const output = await run({
    "main.ts": `import { send } from "./send.ts";
      let total = 0;
      function counter(step: number) {
        let own = 0;
        return { add: () => { own += step; total += step; return own }, read: () => [own, total] };
      }
      console.log(send([counter(1), counter(10)], "(([a, b]) => (a.add(), b.add(), b.add(), [a.read(), b.read()]))(v)"));
      const inLoop: (() => number)[] = [];
      for (let i = 0; i < 3; i++) { inLoop.push(() => i) }
      console.log(send(inLoop, "v.map(f => f())"));
      console.log(send(counter, "(c => (c.add(), c.add(), c.read()))(v(5))"));
      const again = \`(async ([make]) => {
        const one = make(5); one.add();
        const two = receive((await import("plasmid-store/codec")).encode(one, { code: true }).toHex());
        two.add();
        return [one.read(), two.read()];
      })\`;
      console.log(send([counter], "await " + again + "(v)"));`,
  });
  expect(output.split("\n")).toEqual(["[[1,21],[20,21]]", "[0,1,2]", "[10,10]", "[[5,5],[10,10]]"]);
});

test("rewritten code keeps names, evaluation order, line numbers of errors and uninitialized variables", async () => {
  const output = await run({
    "main.ts": `const a = Math.random();
const arrow = () => a, object = { method() { return a }, property: () => a, "odd key": () => a };
class Field { handler = () => a; static made = () => a }
let assigned; assigned = function () { return a };
const [pattern = () => a] = [];
console.log(JSON.stringify([arrow, object.method, object.property, object["odd key"], new Field().handler, Field.made, assigned, pattern].map(f => f.name)));
console.log(early(), typeof early);
function early() { return typeof later }
var later = 1;
function fails() {
  throw new Error(String(a).slice(0, 0));
}
try { fails() } catch (error) { console.log((error as Error).stack!.split("\\n").slice(1, 3).map(line => line.replace(/.*main\\.ts:(\\d+).*/, "$1")).join()) }
import { encode } from "plasmid-store/codec";
try { encode(() => tooLate, { code: true }) } catch (error) { console.log((error as Error).message.slice(0, 60)) }
const tooLate = 1 + a;`,
  });
  expect(output.split("\n")).toEqual([
    '["arrow","method","property","odd key","handler","made","assigned","pattern"]',
    "undefined function",
    "11,13",
    "$: a function can't be encoded: its captured variables can't",
  ]);
});

test("packages stay unchanged, and imports from them are sent by name", async () => {
  const output = await run({
    "node_modules/dependency/package.json": '{ "name": "dependency", "main": "index.js" }',
    "node_modules/dependency/index.js":
      "const hidden = { n: 40 }; exports.add = n => n + hidden.n; exports.hidden = hidden;",
    "main.ts": `import { add, hidden } from "dependency";
      import { send } from "./send.ts";
      console.log(send((n: number) => add(n) + hidden.n, "v(2)"), add.toString().includes("plasmid"));
      const { decode, encode } = await import("plasmid-store/codec");
      console.log(send(decode(encode(() => add(1), { code: true }), { code: true }), "v()"));`,
  });
  expect(output).toBe("82 false\n41");
});

test("default imports of CommonJS modules and JSON files keep their values", async () => {
  const output = await run({
    "node_modules/dependency/package.json": '{ "name": "dependency", "main": "index.js", "version": "1.2.3" }',
    "node_modules/dependency/index.js": `module.exports = () => "whole"; module.exports.default = () => "member";`,
    "node_modules/compiled/index.js": `exports.__esModule = true; exports.default = () => "compiled";`,
    "main.ts": `import whole from "dependency";
      import compiled from "compiled";
      import manifest from "dependency/package.json";
      import { send } from "./send.ts";
      const run = () => [whole(), ((compiled as any).default ?? compiled)(), manifest.version];
      console.log(JSON.stringify(run()), send(run, "v()"));`,
  });
  const expected = '["whole","compiled","1.2.3"]';
  expect(output).toBe(`${expected} ${expected}`);
});

test("the error for a class of a package says to register the class", async () => {
  const output = await run({
    "node_modules/dependency/index.js":
      "const units = new Map(); exports.Size = class Size { constructor() { this.n = 1 } value() { return units.size } }; exports.Unit = class Unit { value() { return units } };",
    "main.ts": `import { Size, Unit } from "dependency";
      import { send } from "./send.ts";
      for (const value of [new Size(), new Unit()]) {
        try { send(() => value.value(), "v()") } catch (error) { console.log((error as Error).message) }
      }`,
  });
  const [size, unit] = output.split("\n");
  expect(size).toEndWith("if it is from a package, register() it on both sides");
  expect(unit).toEndWith("if it is from a package, register() it on both sides");
});

test("a Worker with the preload can send functions", async () => {
  const output = await run({
    "worker.ts": `import { encode } from "plasmid-store/codec";
      const by = Math.sqrt(9);
      (await import("node:worker_threads")).parentPort!.postMessage(encode((n: number) => n * by, { code: true }));`,
    "main.ts": `import { decode } from "plasmid-store/codec";
      import { Worker } from "node:worker_threads";
      const worker = new Worker(new URL("./worker.ts", import.meta.url), { preload: ["plasmid-store/capture"] });
      worker.on("message", data => { console.log((decode(data, { code: true }) as (n: number) => number)(5)); worker.terminate() });`,
  });
  expect(output).toBe("15");
});

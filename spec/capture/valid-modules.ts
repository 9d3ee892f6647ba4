/** Valid modules, by file name. Each prints what it can see of itself; with the preload it prints the same. */
export const MODULES: Record<string, string> = {
  "asserted.ts": `const k = 1;
    export const f = <any>(() => k), g = <() => number>( /* ( */ async () => k), h = <T,>(x: T) => [x, k], i = <any>(x => [x, k]), j = <any>((((a, b) => a + b + k)));
    console.log(f(), f.name, await g(), h(2), i(3), j(1, 2), (<any>function () { return k })());`,
  // tsx emits code like this.
  "without-spaces.js":
    "function f(n){return()=>n}function o(n){return{m(){return n}}}function*g(n){yield()=>n;for(const k in{m(){return n}})yield k}let c=0;export default()=>c++;console.log(f(1)(),o(2).m(),[...g(3)].length,{m(){return c}}instanceof Object,typeof{m(){return c}})",
  "export-equals.ts": `const k = 5;
    export = { k, f: () => k };`,
  "export-equals-name.ts": `import fs = require("node:fs"); import { Stats } from "node:fs"; const k = 5; const f = (of?: Stats) => k;
    export = f; console.log(f(), typeof fs);`,
  "uses-export-equals-name.ts": `import f = require("./export-equals-name.ts"); import same from "./export-equals-name.ts"; const g = () => f();
    console.log(g(), same === f, require("./exports-beside-types.ts").f());`,
  "exports-beside-types.ts": `import { Stats } from "node:fs"; const k = 6; const f = (of?: Stats) => k; module.exports = { f }; console.log(f());`,
  "this-of-common.ts": `const k = 7; const f = () => k; console.log(f(), this, (function (this: unknown) { return this === globalThis })());`,
  "import-equals.ts": `import x = require("./export-equals.ts");
    import fs = require("node:fs");
    const read = () => x.f();
    console.log(x.k, read(), typeof fs.readFileSync, typeof module, __filename.split("/").pop());`,
  "import-common.ts": `import x, { k } from "./export-equals.ts";
    import * as all from "./common.cjs";
    import type { Nothing } from "./nowhere.ts";
    const f = () => [x.k, k, all.default.a, all.b];
    console.log(f(), require("./common.cjs") === all.default, (await import("./export-equals.ts")).default === x);`,
  "common.cjs": `const k = 1; exports.a = () => k; exports.b = 2; exports.a = exports.a(); console.log("once", require.main === module);`,
  "common-like.ts": `const path = require("node:path"); const k = 3; module.exports = { f: () => path.basename("/a/b" + k) };`,
  "uses-common-like.ts": `const { f } = require("./common-like.ts"); console.log(f(), this === module.exports);`,
  "decorators.ts": `const seen: string[] = [];
    const note = (value: any, context: any) => { seen.push(context.kind + ":" + String(context.name)); return value };
    const k = 1;
    @note class A { @note m() { return k } @note static s = () => k; @note accessor a = 2; @note get g() { return k } @note p = () => k; }
    @note
    export class B extends A { constructor(readonly x = () => k) { super() } }
    const b = new B();
    console.log(seen, b.m(), A.s(), b.a, b.g, b.p(), b.x(), B.name, Object.keys(b));`,
  "enums.ts": `enum E { A = 1, B = A << 2, C = "c" } const enum Q { X = 7 } declare enum D { Z }
    namespace N { export const x = () => E.B; export namespace M { export const y = () => x() + Q.X } }
    namespace N { export const z = 3 }
    export import y = N.M;
    const f = () => [E[1], E.B, E.C, Q.X, N.x(), N.z, y.y()];
    console.log(f());`,
  "types.ts": `interface A { x: number } type B = A & { y?: string }; abstract class C<T> { abstract m(): T; protected n!: number; declare d: string; [key: string]: unknown }
    function over(x: string): string; function over(x: number): number; function over(x: any) { return [x, k] }
    const k = 2; let m!: number; const n = { x: k } satisfies A as B, o = n!.x!, p = over<any>;
    class G<const T extends readonly unknown[]> extends C<T> { m = () => [k] as any; constructor(private readonly q: T, public override n = 4) { super() } }
    export type { A }; export { type B, over as "any name" };
    function guard(this: void, x: unknown): asserts x is string { if (!x) throw k }
    console.log(over(1 as any), o, p("s"), new G([1]).m(), new G([1]).n, "d" in new G([]), guard("x"), m);`,
  "using.ts": `const log: unknown[] = []; const k = 1;
    const open = (name: string) => ({ name, [Symbol.dispose]() { log.push(name, k) }, async [Symbol.asyncDispose]() { log.push("async " + name) } });
    { using a = open("a"), b = open("b"); const f = () => a.name + b.name; log.push(f()) }
    async function late() { await using c = open("c"); for (using d of [open("d")]) log.push((() => d.name)()); return () => c.name }
    log.push((await late())());
    using last = open("last");
    console.log(log, last.name);`,
  "top-await.ts": `const k = await Promise.resolve(3); export const f = async () => (await import("./late.ts")).late() + k;
    for await (const x of (async function* () { yield k; yield await f() })()) console.log(x);`,
  "compiled.js": `import { late } from "./late.ts"; import common, { a } from "./common.cjs"; import * as names from "./common.cjs";
    /** A number.
     * Of two lines. */ const k = [1, 2]; // and its
    export const lines = () => [
      /* a comment */ new Error().stack, late(), k /* another */];
    export default function all() { return [common, a, Object.keys(names), lines.name, k.length] }
    export class A { #own = k; own() { return this.#own ?? later() } }
    export const later = async () => { await k; throw new Error("late") }`,
  "default-function.js": `import { k } from "./default-value.js";
    export default function () { return k }
    export const f = () => k;`,
  "default-arrow.js": `import { k } from "./default-value.js";
    export default () => k;
    export const f = () => k;`,
  "default-class.js": `import { k } from "./default-value.js";
    export default class { own() { return k } }
    export const f = () => k;`,
  "default-value.js": "export const k = 1;",
  "uses-defaults.ts": `import a from "./default-function.js"; import b from "./default-arrow.js"; import c from "./default-class.js";
    console.log(a.name, b.name, c.name, a(), b(), new c().own());`,
  "uses-compiled.ts": `import f, { A, later, lines } from "./compiled.js";
    const places = (stack: string) => stack.match(/\\w+\\.js:\\d+/g);
    console.log(f(), places(lines()[0] as string), lines()[2], new A().own(), places(await later().catch(error => error.stack)));`,
  "late.ts": "let n = 0; export const late = () => ++n;",
  "json.ts": `import data from "./data.json"; import same from "./data.json" with { type: "json" }; import text from "./late.ts" with { type: "text" }; import { late } from "./late.ts";
    const f = () => [data.a, same === data, text, typeof late];
    console.log(f(), (await import("./late.ts", { with: { type: "text" } })).default.length);`,
  "data.json": `{ "a": [1, { "b": null }] }`,
  "bom.ts": `\uFEFFconst k = 1; export const f = () => k; console.log(f());`,
  "strict.ts": `"use strict"; "use client";
    const k = 1; export default class extends Array { f = () => k }
    (function () { console.log(this === undefined, k) })();
    [1].forEach(x => console.log(x + k))`,
  "default.ts": `const k = 1
    export default () => k
    ;[2].map(x => console.log(x + k))`,
  "default-function.ts": `export default function () { return k }
    const k = 4;`,
  "uses-default.ts": `import f, * as all from "./default-function.ts"; import g from "./default.ts"; console.log(f(), f.name, g(), g.name, Object.keys(all));`,
  "cycle-a.ts": `import { b } from "./cycle-b.ts"; export function a() { return "a" + k } var k = 1; console.log(b(), a());`,
  "cycle-b.ts": `import { a } from "./cycle-a.ts"; export const b = () => "b" + a(); console.log(a());`,
  "names.ts": `const k = 1, o = { m() { return k }, get g() { return k }, set g(v) { k + v }, async *[Symbol.asyncIterator]() { yield k }, "a b": () => k, 3: () => k, __proto__: null, async: () => k, [\`c\${k}\`]: () => k };
    const { x = () => k, ...rest } = o as any; let y; y ??= () => k; const [z = class { static n = k }] = [];
    class P { #p = () => k; static #q = 2; static r: any; static { this.r = () => [k, P.#q] } has(o: object) { return #p in o && this.#p() } }
    console.log(Reflect.ownKeys(o).map(String), x.name, y.name, z.name, z.n, P.r(), new P().has(new P()), o.m.name, Object.keys(rest), o["a b"].name, (o as any).c1.name);`,
  "syntax.ts": `const k = 2; label: for (const i of [1, 2]) { if (i > 1) continue label; setTimeout(() => i + k) }
    const t = \`\${(() => k)()}\${String.raw\`\\n\`}\`, r = /[/]=>/u.source, n = 1_000n ** 2n, c = ((a, b) => b)(1, k), q = (() => k)?.(), v = void (() => k);
    switch (k) { case 2: function inner() { return k } console.log(inner()); break; default: }
    if (k) { var hoisted = function* named() { yield* [k, arguments.length] } }
    try { throw () => k } catch ({ name = () => k }) { console.log(typeof name) } finally { (() => k)() }
    console.log(t, r, n, c, q, v, [...hoisted!()], new (class { constructor(public a = () => k) {} })().a());`,
  "view.tsx": `import * as React from "./react.ts"; const size = 3;
    const Item = <T,>({ n }: { n: T }) => <li key="a" {...{ n }}>{n} &amp; {size}</li>;
    export const View = () => <><Item n={1} /><b>{[1, 2].map(n => <Item n={n} />)}</b></>;
    console.log(JSON.stringify((View as () => unknown)()), React.createElement.name);`,
  "view.jsx": `/** @jsxRuntime classic @jsx h @jsxFrag F */
    import { createElement as h, Fragment as F } from "./react.ts"; const size = 3;
    console.log(JSON.stringify((() => <><i a={size}>x</i></>)()));`,
  "react.ts": `export const Fragment = "fragment"; export const createElement = (type: any, props: unknown, ...children: unknown[]) => ({ type: type.name ?? type, props, children });`,
  "meta.ts": `const k = import.meta; const f = () => [k.url.split("/").pop(), k.path === import.meta.path, import.meta.main, import.meta.file, import.meta.resolve("./late.ts").endsWith("late.ts")];
    console.log(f());
    try { (() => { throw new Error(String(k).slice(0, 0)) })() } catch (error) { console.log((error as Error).stack!.match(/meta\\.ts:(\\d+)/)?.[1]) }`,
  "exports.mjs": `export * from "./late.ts"; export * as ns from "./late.ts"; export { late as default } from "./late.ts"; const k = 1; export let live = 0; export const bump = () => { live += k };
`,
  "uses-exports.ts": `import * as all from "./exports.mjs"; all.bump(); console.log(all.live, typeof all.ns.late, typeof all.default, typeof all.late);`,
  "legacy/tsconfig.json": `{ "compilerOptions": { "experimentalDecorators": true, "emitDecoratorMetadata": true, "useDefineForClassFields": false,
    "jsx": "react", "jsxFactory": "h", "baseUrl": ".", "paths": { "@/*": ["./*"] } } }`,
  "legacy/decorators.ts": `const k = 1, seen: unknown[] = [];
    const note = (target: any, key?: string, at?: any) => { seen.push([typeof target, key, typeof at]) };
    @note class A { @note x = () => k; @note m(@note a: string): number { return k } }
    console.log(seen, new A().m(""), new A().x());`,
  "legacy/view.tsx": `import { k } from "@/alias"; const h = (type: string, props: unknown, ...rest: unknown[]) => [type, props, rest, k()];
    console.log(JSON.stringify((() => <a b={k}>c</a>)()));`,
  "legacy/alias.ts": "const n = 8; export const k = () => n;",
  "node_modules/react/package.json": `{ "name": "react", "exports": { "./*": "./runtime.js", ".": "./runtime.js" }, "type": "module" }`,
  "node_modules/react/runtime.js": `export const Fragment = "fragment"; export const jsxDEV = (type, props, key) => ({ type: String(type.name ?? type), props, key });
    export const jsx = jsxDEV, jsxs = jsxDEV, createElement = jsxDEV;`,
  "letters.ts": `const größe = "é😀", 名前 = () => größe; console.log(名前(), größe.length, /^é/.test("\\xe9"), 名前.name);`,
  "letters.mjs": `\uFEFFconst k = "ß"; export const f = () => k; console.log(f().length); // über`,
  "empty.ts": "",
  "only-types.ts":
    "export interface A { f(): void } export type B = () => void; declare global { var nothing: () => void }",
};

/** Those that are run by themselves, too: as the program. */
export const MAINS: Record<string, string> = {
  "hashbang.ts": `#!/usr/bin/env bun
const k = 1; export const f = () => k; console.log(f(), import.meta.main);`,
  "main-equals.ts": `import x = require("./export-equals.ts"); const f = () => x.f(); console.log(f(), require.main === module);`,
  "main-module.ts": `import fs from "node:fs"; const k = 1; const f = () => [k, typeof fs]; if (require.main === module) console.log(f());`,
  "main-common.ts": `const { readFileSync } = require("node:fs"); const f = () => typeof readFileSync; console.log(f(), require.main === module, exports === module.exports);`,
};

import { describe, expect, test } from "bun:test";
import { rewrite } from "../../src/capture/rewrite.ts";

function rewritten(text: string, path = "/module.ts"): string {
  const result = rewrite(`${text}\nexport {};`, path, "/runtime.ts");
  if (result === null) return text;
  expect(result.split("\n").length).toBe(text.split("\n").length + 1);
  // The result is still TypeScript.
  const loader = path.endsWith("x") ? "tsx" : "ts";
  if (process.versions.bun) expect(() => new Bun.Transpiler({ loader }).transformSync(result)).not.toThrow();
  else expect(() => process.getBuiltinModule("node:module").stripTypeScriptTypes(result)).not.toThrow();
  return result.replace(/import \{ \w+ as [^}]*? \} from "\/runtime\.ts";/, "").replace(/\nexport \{\};$/, "");
}

describe("rewrite", () => {
  const cases: [string, string, string][] = [
    [
      "a function without captures stays unchanged",
      "const f = (a: number) => a + Math.PI;",
      "const f = (a: number) => a + Math.PI;",
    ],
    [
      "an anonymous function keeps the name that its variable gives it",
      "const a = new Map(); const f = () => a;",
      'const a = new Map(); const f = $plasmidNamed({ "f": () => a }, "f", () => ({ a }));',
    ],
    [
      "a function that is an argument is captured without a name",
      "const a = 1; run(x => x + a);",
      "const a = 1; run($plasmidCapture(x => x + a, () => ({ a })));",
    ],
    ["an immediately invoked function stays unchanged", "const a = 1; (() => a)();", "const a = 1; (() => a)();"],
    [
      "a function declaration is captured at the start of its block",
      "const a = 1; { g(); function g() { return a + g.length } }",
      "const a = 1; {$plasmidCapture(g, () => ({ a })); g(); function g() { return a + g.length } }",
    ],
    [
      "a class is captured after its declaration, without variables that only its parent and statics use",
      "const a = 1, b = 2, P = Map; export class C extends P { static x = b; m() { return a } }",
      "const a = 1, b = 2, P = Map; export class C extends P { static x = b; m() { return a } };$plasmidCapture(C, () => ({ a }));",
    ],
    [
      "methods are captured with their object",
      "const a = 1; const o = { m() { return a }, get g() { return a }, n() {} };",
      "const a = 1; const o = $plasmidMethods({ m() { return a }, get g() { return a }, n() {} }, { m: [() => ({ a })], g: [() => ({ a })] });",
    ],
    [
      "a getter and its setter share one list of captures",
      "const a = 1, b = 2; run({ get g() { return a }, set g(x) { b } });",
      "const a = 1, b = 2; run($plasmidMethods({ get g() { return a }, set g(x) { b } }, { g: [() => ({ a, b })] }));",
    ],
    [
      "methods with computed names share one list of captures",
      "const a = 1, b = 2; const o = { [k]() { return a }, get [k + 1]() { return b }, m() { return b } };",
      "const a = 1, b = 2; const o = $plasmidMethods({ [k]() { return a }, get [k + 1]() { return b }, m() { return b } }, { m: [() => ({ b })] }, [() => ({ a, b })]);",
    ],
    [
      "functions with computed names keep their names",
      "const a = 1; const o = { [k]: () => a, [k + 1]: class { x = a }, [k + 2]: class extends (await a) { x = a } };",
      "const a = 1; const o = { [$plasmidKey(k)]: $plasmidKeyed($plasmidName => ({ [$plasmidName]: () => a }), () => ({ a })), [$plasmidKey(k + 1)]: $plasmidKeyed($plasmidName => ({ [$plasmidName]: class { x = a } }), () => ({ a })), [k + 2]: class extends (await a) { x = a } };",
    ],
    [
      "types are not captured",
      "interface T { x: number } const a = 1 as unknown as T; run((b: T): T => a satisfies T);",
      "interface T { x: number } const a = 1 as unknown as T; run($plasmidCapture((b: T): T => a satisfies T, () => ({ a })));",
    ],
    [
      "`this` is captured",
      "class C { x = 1; h = () => this.x; }",
      'class C { x = 1; h = $plasmidNamed({ "h": () => this.x }, "h", () => ({ this: this })); }',
    ],
    [
      "a variable that a function assigns gets a cell",
      "let n = 0; run(() => ++n, () => n);",
      "var $plasmidCell1;let n = 0; run($plasmidCapture(() => ++n, () => ({ n: $plasmidVariable(() => n, $plasmidCell1 ??= {}) })), $plasmidCapture(() => n, () => ({ n: $plasmidVariable(() => n, $plasmidCell1 ??= {}) })));",
    ],
    [
      "a variable that no function assigns needs no cell",
      "for (let i = 0; i < 3; i++) { run(() => i); }",
      "for (let i = 0; i < 3; i++) { run($plasmidCapture(() => i, () => ({ i }))); }",
    ],
    [
      "each iteration of a loop has its own cell",
      "for (let i of all) run(() => i++);",
      "for (let i of all) {let $plasmidCell1;run($plasmidCapture(() => i++, () => ({ i: $plasmidVariable(() => i, $plasmidCell1 ??= {}) })));}",
    ],
    [
      "the body of an arrow function becomes a block for its cells",
      "run(n => () => n++);",
      "run(n =>{let $plasmidCell1;return( $plasmidCapture(() => n++, () => ({ n: $plasmidVariable(() => n, $plasmidCell1 ??= {}) })))});",
    ],
    [
      "the default value of a parameter cannot see a cell in the body",
      "function f(a: number, g = run(() => a++)) { return g }",
      "function f(a: number, g = run($plasmidCapture(() => a++, () => ({ a: $plasmidVariable(() => a, $plasmidValue => a = $plasmidValue) })))) { return g }",
    ],
    [
      "imports of packages are captured by name, and imports of files by value",
      'import { map as m } from "lodash"; import * as p from "node:path"; import d, { e } from "./e.ts"; run(() => [m, p, d, e]);',
      'import { map as m } from "lodash"; import * as p from "node:path"; import d, { e } from "./e.ts"; run($plasmidCapture(() => [m, p, d, e], () => ({ m: $plasmidImported(m, "lodash", "map"), p: $plasmidImported(p, "node:path", ""), d: $plasmidVariable(() => d), e: $plasmidVariable(() => e) })));',
    ],
    [
      "a call of eval does not affect other functions",
      "const a = 1; run(() => a); run(text => eval(text));",
      "const a = 1; run($plasmidCapture(() => a, () => ({ a }))); run(text => eval(text));",
    ],
    [
      "automatic semicolon insertion still ends a statement at its line",
      "const a = new Set();\nconst f = () => { a }\n[1].map(x => x)",
      'const a = new Set();\nconst f = $plasmidNamed({ "f": () => { a } }, "f", () => ({ a }));\n[1].map(x => x)',
    ],
    [
      "an anonymous class after `new` is put in parentheses",
      "const a = 1; new class { x = a }();",
      "const a = 1; new ($plasmidCapture(class { x = a }, () => ({ a })))();",
    ],
  ];
  for (const [name, text, expected] of cases) test(name, () => expect(rewritten(text)).toBe(expected));

  test("functions in JSX are captured", () => {
    expect(rewritten("const b = 1; const a = <p on={() => b}>{b}</p>;", "/module.tsx")).toContain(
      'on={$plasmidNamed({ "on": () => b }, "on", () => ({ b }))}',
    );
    expect(rewritten("const b = 1; const a = <p on:click={() => b} />;", "/module.tsx")).toContain(
      '{ "on:click": () => b }',
    );
  });

  test("a shebang line and directives stay first", () => {
    const result = rewritten(
      '#!/usr/bin/env bun\n"use strict"; const a = 1; run(() => a); function f() { "use strict"; let n = 0; return () => n++ }',
    );
    expect(result).toStartWith('#!/usr/bin/env bun\n"use strict"; const a = 1;');
    expect(result).toContain('{ "use strict"; let $plasmidCell1;');
  });

  test("broken code and CommonJS modules are not rewritten", () => {
    expect(rewrite("const a = ;", "/module.ts", "/runtime.ts")).toBeNull();
    const common = "const a = require('a'); module.exports = () => a;";
    expect(rewrite(common, "/module.js", "/runtime.ts")).toBeNull();
    expect(rewrite(common, "/module.ts", "/runtime.ts")).toBeNull();
    expect(rewrite("export const a = 1, f = () => a;", "/module.cjs", "/runtime.ts")).toBeNull();
    expect(rewrite("const a = 1, f = () => a;", "/module.js", "/runtime.ts")).toBeNull();
  });
});

test("documentation comments are removed, and all other text keeps its line", () => {
  const module = "const k = 1;\n/**\n * Gives k.\n */\nexport const f = () => k;\n/** @license MIT */\n";
  const result = rewrite(module, "/module.ts", "/runtime.ts")!;
  expect(result).not.toContain("Gives k");
  expect(result).toContain("/** @license MIT */");
  expect(result.split("\n").findIndex(line => line.startsWith("export const f"))).toBe(4);
  const withString = `${module}export const text = \`\n/** a part of the string */\`;`;
  expect(rewrite(withString, "/module.ts", "/runtime.ts")).toContain("/** a part of the string */`");
});

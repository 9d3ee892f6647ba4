/** Each form declares the variable `X` as a number, and evaluates the expression `USE` where that is visible. */
export const SCOPES: Record<string, string> = {
  let: "{ let X = 1; USE }",
  var: "{ var X = 1 } USE",
  "hoisted var": "(() => { USE; if (out) { var X = 1 } })()",
  "var in a loop": "(() => { for (var X of [1, 2]) USE })()",
  parameter: "(function (X) { USE })(1)",
  "parameter, after a directive": '(function (X) { "use strict"\n USE })(1)',
  "parameter of an expression": "[1, 2].forEach(X=>USE)",
  "parameter of an object expression": "((X = 1,) /* => */ => // =>\n ({ used: USE }))()",
  "parameter of a typed expression": "((X: number): (() => void) | unknown => USE as unknown)(1)",
  "parameter of an async expression": "void (async X => [USE, await 0])(1)",
  "parameter of a curried function": "(X => () => USE)(1)()",
  "parameter of a generator": "(function* (X) { yield USE })(1).next()",
  "parameter of a setter": "({ set value(X) { USE } }).value = 1",
  "parameter of a constructor": "new (class { constructor(X) { USE } })(1)",
  "destructured parameter": "(({ a: [X] }) => USE)({ a: [1] })",
  "rest parameter": "((...[X]) => USE)(1)",
  "default value": "[1, 1].forEach(n => ((X, _ = USE) => 0)(n))",
  "default value and body": "((X, _ = USE, ...rest) => { USE })(1)",
  "default value and a var of the body": "(function (X, _ = USE) { var X; USE })(1)",
  catch: "try { throw 1 } catch (X) { USE }",
  "pattern of catch": "try { throw [1] } catch ([X, _ = USE]) { USE }",
  for: "for (let X = 0; X < 2; X++) { USE }",
  "for without braces": "again: for (let X = 0; X < 2; X++) if (USE) continue again",
  "head of for": "for (let X = 0, _ = USE; USE, X < 1; USE, X++) USE",
  "for of": "for (let X of [1, 1]) USE",
  "for in": "for (let X in [1, 1]) X = +X, USE",
  "pattern of for of": "for (let [X, _ = USE] of [[1], [1]]) USE",
  while: "{ let n = 2; while (n--) { let X = 1; USE } }",
  switch: "for (const n of [1, 1]) done: switch (n) { case 1: let X = 1; USE; default: USE; break done }",
  "static block": "(class { static { let X = 1; USE } })",
  "static field": "{ let X = 1; (class { static used = USE }) }",
  field: "{ let X = 1; class A { used = USE } new A(); new A() }",
  "function declaration": "{ function X() {} X = 1; USE }",
  "class declaration": "{ class X {} X = 1; USE }",
  "variable that hides a function's name": "(function X() { let X = 1; USE })()",
};

/** Each expression is a function that runs `BODY`. */
const FUNCTIONS = [
  "() => { BODY }",
  "function () { BODY }",
  "({ method() { BODY } }).method",
  '({ ["computed"]() { BODY } }).computed',
  '({ ["keyed"]: () => { BODY } }).keyed',
  "(() => { return declared; function declared() { BODY } })()",
  "(o => () => (o.value = 0, o.result))({ set value(_) { this.result = (() => { BODY })() }, method() {} })",
  "(A => () => new A().run())(class { run() { BODY } })",
  "() => (() => { BODY })()",
];

const WRITES = [
  "X++",
  "X += 2",
  "[X] = [X * 2 + 1]",
  "({ X } = { X: X + 3 })",
  "({ X = X + 4 } = {})",
  "for (X of [X + 5]) {}",
  "(X as number) = X! + 6",
];

const READS = ["X", "({ X }).X", "typeof X + X", "String(X)", "(X => X)(X)"];

/** Returns a module that exports, for each pair of nested scopes, a function that creates closures in them. */
export function nestedScopes(): string {
  let turn = 0;
  const next = (list: readonly string[], name = "X") => list[turn++ % list.length]!.replace(/\bX\b/g, name);
  const closure = (body: string) => next(FUNCTIONS).replace("BODY", body);
  const closures = (...names: string[]) => [
    ...names.map(name => closure(`${next(WRITES, name)}; return 0`)),
    closure(`return [${names.map(name => next(READS, name))}]`),
  ];
  const scope = (form: string, name: string, use: () => string) => form.replace(/\bX\b/g, name).replaceAll("USE", use);
  const forms = Object.entries(SCOPES);
  // Each form is the outer one of three pairs, and the inner one of three.
  const cases = forms.flatMap(([outerName, outer], i) =>
    [0, 7, 19].map(offset => {
      const [innerName, inner] = forms[(i + offset) % forms.length]!;
      const nested = () => `(() => { ${scope(inner, "b", () => `out.push(${closures("a", "b")})`)} })()`;
      const code = scope(outer, "a", () => `out.push(${closures("a")}, ...[${nested()}].slice(1))`);
      return `${JSON.stringify(`${innerName} in ${outerName}`)}: () => { const out = []; ${code}; return out }`;
    }),
  );
  return `export const cases = {\n${cases.join(",\n")}\n};`;
}

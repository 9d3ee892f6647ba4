// An instance is refused if its methods would not recognize the copy of an object of their module.
import { expect, setDefaultTimeout, test } from "bun:test";
import { EACH, Project } from "./project.ts";

setDefaultTimeout(120_000);

/** The initial value of `this.head`, and the body of a method. */
const REFUSED = [
  ["NIL", "return this.head === NIL"],
  ["NIL", "return NIL === this.head"],
  ["NIL", "return (NIL)\n  != (this?.head)"],
  ["NIL", "return Object.is(NIL, this['head'])"],
  ["NIL", "switch (this.head) { case NIL: return true; }"],
  ["NIL", "for (let node = this.head; node !== NIL; node = node.next);"],
  ["NIL", "const { head: first } = this; return first === NIL"],
  ["NONE", "return NONE === this.head"],
  ["END", "return this.head === END"],
  ["z", "return this.head === z"],
  ["SECOND", "return this.head === /* the end */ SECOND"],
  ["LATE", "return this.head === LATE"],
  ["PURE", "return this.head === PURE"],
];

const ACCEPTED = [
  ["null", "return NIL === this.head"],
  ["{ kind: 'other', next: null }", "return this.head === END"],
  ["new Link()", "return this.head === this.tail && 'this.head === NIL'"],
  ["new Link()", "return this.head === this.tail; // this.head === NIL\n"],
  ["new Link()", "return [1].some(NIL => this.head === NIL)"],
  ["new Link()", "return this.head === NIL.next"],
  ["KNOWN", "return KNOWN === this.head"],
  ["new Link()", "return this.head === QUOTED"],
  ["new Link()", "return this.head === SHADOWED"],
];

const classes = [...REFUSED, ...ACCEPTED].map(
  ([head, body], i) => `export class List${i} { head = ${head}; test() { ${body} } }
    export class Longer${i} extends List${i} {}`,
);

const project = new Project({
  "lists.js": `
    export class Link { next = null; }
    const NIL = new Link();
    const NONE = [];
    const z = new Link(), SECOND = new Link();
    let LATE;
    LATE = new Link();
    const PURE = /* @__PURE__ */ (
      new Link());
    // const QUOTED = new Link();
    function other() { const SHADOWED = new Link(); return SHADOWED; }
    const QUOTED = null, SHADOWED = null;
    const END = Object.freeze({ kind: "end", next: null });
    export const KNOWN = Object.freeze(new Link());
    ${classes.join("\n")}
    export class Handle { constructor(dispose) { if (dispose) this.dispose = dispose; } }
    export function release() {}
    export class Holder { constructor(part) { this.part = part; } }`,
  "typed.ts": `
    interface End<T> { next: T | null }
    export abstract class Base<T> { abstract test(): T; }
    const END: End<{ at: number; }> = { next: null } as const;
    export class Typed extends Base<boolean> {
      head: unknown = END;
      test(): boolean { return (this.head as object) === END!; }
    }`,
  "wrapped.cjs": `
    (function (exports) {
      var leaf = { size: 0 };
      function Tree() { this.root = leaf; }
      Tree.prototype.isEmpty = function () { return this.root === leaf; };
      exports.Tree = Tree;
    })(exports);`,
  "node_modules/query/package.json": { name: "query", version: "1.0.0", type: "module", main: "index.js" },
  "node_modules/query/index.js": `
    const kind = Symbol("Source");
    export class Location { source = { kind }; toJSON() { return { start: 0 }; } }
    export const parse = () => ({ name: { loc: new Location() } });`,
});

test.each(EACH)("on %s, every form of a comparison with a sentinel is found, and nothing else", async runtime => {
  const program = `import * as lists from "./lists.js";
    const isRefused = async type => (await failure(() => save(new type())))?.includes("would not recognize a copy") ?? false;
    const results = [];
    for (let i = 0; i < ${classes.length}; i++) results.push([await isRefused(lists["Longer" + i]), await isRefused(lists["List" + i])]);
    await print(results);`;
  expect(await project.run(runtime, program)).toEqual([
    ...REFUSED.map(([head]) => [head !== "NONE", true]),
    ...ACCEPTED.map(() => [false, false]),
  ]);
});

test.each(EACH)("on %s, a sentinel is found in TypeScript, and inside a function of CommonJS", async runtime => {
  const program = `import { Typed } from "./typed.ts"; import wrapped from "./wrapped.cjs";
    await print(await Promise.all([new Typed(), new wrapped.Tree()].map(value => failure(() => save(value)))));`;
  const refusal = expect.stringContaining("would not recognize a copy");
  expect(await project.run(runtime, program)).toEqual([refusal, refusal]);
});

test.each(EACH)("on %s, a refusal depends on no earlier value, and advises what the caller can do", async runtime => {
  const program = `import { Handle, Holder, release } from "./lists.js"; import { parse } from "query";
    const values = [new Handle(release), new Handle(), new Handle(release), parse(), new Holder(parse()), new Holder(Symbol())];
    await print(await Promise.all([...values, JSON.parse(JSON.stringify(parse()))].map(value => failure(() => save(value)))));`;
  const [first, plain, later, document, held, own, converted] = await project.run(runtime, program);
  expect([first, plain, later, converted]).toEqual([expect.stringContaining("dispose()"), null, first, null]);
  for (const message of [document, held]) {
    expect(message).toContain("JSON.parse(JSON.stringify(value))");
    expect(message).not.toContain("Symbol.for");
  }
  expect(own).toContain("Symbol.for()");
});

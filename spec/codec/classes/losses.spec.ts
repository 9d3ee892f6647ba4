import { describe, expect, spyOn, test } from "bun:test";
import { decode, encode, register, registerSerializer } from "../../../src/codec/index.ts";
import { SharedList, SharedMap } from "../../../src/collections/index.ts";
import { cleanUpAfterEach, freshCache } from "../../cache/caches.ts";
import { decodeError, encodeError } from "../refused.ts";

cleanUpAfterEach();

function warningsOf(work: () => unknown): string[] {
  using warn = spyOn(process, "emitWarning").mockImplementation(() => {});
  work();
  work();
  return (warn.mock.calls as unknown[][])
    .filter(call => call[2] === "PLASMID_LOSSY_VALUE")
    .map(call => String(call[0]));
}

let classes = 0;

/** Evaluates the class `C` under a new name. `w` is a WeakMap, `s` a WeakSet, and `f` a helper function. */
function define(source: string) {
  const text = `${source}; return C`.replace(/\bC\b/g, `Class${++classes}`);
  return new Function("w", "s", "f", text)(new WeakMap(), new WeakSet(), () => {});
}

function registeredInstance(source: string) {
  const type = define(source);
  return new (register(type.name, type))();
}

describe("a class whose copies may not work", () => {
  test.each([
    "class C { #m() {} }",
    "class C { get #x() {} }",
    "class C extends class { #m() {} } {}",
    "class C extends Map { #m() {} }",
    "class C { constructor() { w.set(this, 1) } }",
    "class C { constructor() { s.add(this) } m() { f(this, s, 'm') } }",
    "class C{constructor(){f(this,w,1)}m(){f(this,w)}}",
    "function C() { f(this, w) } C.prototype.m = function () { f(this, w) }",
    "class C { get year() { return f(this).year } }",
    "class C { data = { tags: new Proxy([], {}) } }",
  ])("is not advised to register, and warns once if it is sent: %s", source => {
    const type = define(source);
    expect(encodeError(new type()).message).not.toContain("register(");
    register(type.name, type);
    expect(warningsOf(() => encode({ list: [1, new type(), new type()] }))).toEqual([
      expect.stringMatching(/^\$\.list\[1\]: .*registerSerializer\(Class/),
    ]);
  });

  test.each([
    "class C { static #m() {} color = '#fff' }",
    "class C { constructor(w) { f(this, w) } m(w) { f(this, w) } }",
    "class C { constructor() { Object.assign(this, w) } reset() { Object.assign(this, w) } }",
    "class C { constructor() { s.add(this) } close() { s.delete(this) } }",
    "class C { constructor() { Reflect.set(this, 'a', 1) } }",
    "class C { n = 1; get memo() { w.set(this, 1) } }",
    "class C { constructor() { Object.defineProperty(this, 'm', { value: this.m.bind(this) }) } m() {} }",
    "class C { #m() {} [Symbol.for('plasmid.reduce')]() { return [C, []] } }",
  ])("is not confused with: %s", source => {
    const value = registeredInstance(source);
    expect(warningsOf(() => encode(value))).toEqual([]);
  });

  test("warns if an instance's own getter would become a constant", () => {
    const value = registeredInstance("class C { constructor() { this.__defineGetter__('size', () => 1) } }");
    expect(warningsOf(() => encode(value))).toEqual([expect.stringContaining("own getters")]);
  });

  test("warns when it is sent by value", () => {
    const value = new (define("class C { #m() {} }"))();
    expect(warningsOf(() => encode(value, { code: true }))).toHaveLength(1);
  });
});

describe("a warning has the caller's path", () => {
  const WRITERS: Record<string, (value: object) => unknown> = {
    "$.user": value => freshCache().set("key", value),
    '$.get("k").user': value => SharedMap.from([["k", value]]),
    "$[1].user": value => SharedList.from([{}, value]),
    "$[0][0].user"(value) {
      const buildsAnother = {
        get length() {
          return SharedList.from([1]).length;
        },
      };
      return SharedList.from([[value, buildsAnother]]);
    },
  };
  for (const [path, write] of Object.entries(WRITERS)) {
    test.each([
      "class C { #m() {} }",
      "class C extends Set { #m() {} }",
      "class C { constructor() { Object.defineProperty(this, 'state', { value: w }) } }",
    ])(`${path}: %s`, source => {
      const user = registeredInstance(source);
      expect(warningsOf(() => write({ user })).map(text => text.split(": ")[0])).toEqual([path]);
    });
  }
});

test("a subclass that would become its base class warns, and its own serializer restores it", () => {
  class Money {}
  class Euro extends Money {}
  class Pound extends Money {}
  registerSerializer(Money, { serialize: () => 0, deserialize: _ => new Money() });
  register("Pound", Pound);
  expect(warningsOf(() => encode([new Money(), new Euro(), new Pound()]))).toEqual([
    expect.stringMatching(/^\$\[1\]: .*registerSerializer\(Euro/),
    expect.stringMatching(/^\$\[2\]: .*registerSerializer\(Pound/),
  ]);
  registerSerializer(Euro, { serialize: () => 0, deserialize: () => new Euro() });
  expect(decode(encode(new Euro()))).toBeInstanceOf(Euro);
});

test("this package's errors cause no warning", () => {
  expect(warningsOf(() => encode([encodeError(Symbol()), decodeError("c1")]))).toEqual([]);
});

test("a subclass warns if its inherited reducer builds the base class", () => {
  for (const [build, count] of [
    ["C", 1],
    ["C.of", 1],
    ["this.constructor", 0],
  ] as const) {
    const base = registeredInstance(
      `class C { static of() {} [Symbol.for('plasmid.reduce')]() { return [${build}, []] } }`,
    ).constructor;
    register(`of ${build}`, base.of);
    const derived = register(`Derived ${build}`, class extends base {});
    expect(warningsOf(() => encode(new derived()))).toHaveLength(count);
  }
});

test("a non-enumerable method that is left out warns, but hidden bookkeeping does not", () => {
  const hiding = (key: PropertyKey, value: unknown) => ({
    user: Object.defineProperty({ password: "x" }, key, { value }),
  });
  expect(warningsOf(() => encode(hiding("toJSON", () => ({}))))).toEqual([
    expect.stringMatching(/^\$\.user: .*toJSON is left out; store the result of its toJSON\(\)/),
  ]);
  expect(warningsOf(() => encode(hiding("toJSON", () => "another")))).toHaveLength(1);
  expect(warningsOf(() => encode(hiding(Symbol.iterator, () => {})))).toHaveLength(1);
  expect(warningsOf(() => encode([hiding("__ob__", new WeakMap()), hiding(Symbol(), 1)]))).toEqual([]);
});

test.each(["toObject", "toJSON"])("a refusal advises %s first", method => {
  for (const rest of ["", "#x", "#m() {}"]) {
    const { message } = encodeError(new (define(`class C { ${method}() {} ${rest} }`))());
    expect(message.split("; ")[1]).toBe(`store the result of its ${method}()`);
  }
});

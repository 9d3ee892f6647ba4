// A value whose copy would not work is refused, however it is written. automatic/refusals.spec.ts has tasks and exports.
import { describe, expect, test } from "bun:test";
import { Channel } from "../../../src/channel/index.ts";
import {
  decode,
  EncodeError,
  encode,
  encodeAsync,
  register,
  registerSerializer,
  unregister,
} from "../../../src/codec/index.ts";
import { SharedList, SharedMap } from "../../../src/collections/index.ts";
import { Tensor } from "../../../src/tensor/index.ts";
import { cleanUpAfterEach, freshCache } from "../../cache/caches.ts";
import { cleanUpAfterEach as cleanUpStores, freshStore } from "../../store/fresh.ts";
import { encodeError } from "../refused.ts";

cleanUpAfterEach();
cleanUpStores();

let classes = 0;

/** Evaluates the class `C` under a new name. `w` is a WeakMap, `s` a WeakSet, and `f` a helper function. */
function define(source: string) {
  const text = `${source}; return C`.replace(/\bC\b/g, `Class${++classes}`);
  return new Function("w", "s", "f", text)(new WeakMap(), new WeakSet(), () => {});
}

function registered(source: string) {
  const type = define(source);
  return register(type.name, type);
}

const round = <T>(value: T): T => decode(encode(value)) as T;
const hiding = <T>(object: T, key: PropertyKey, value: unknown): T => Object.defineProperty(object, key, { value });

/** Returns the message with which every way to write `{ user: create() }` is refused. Checks that nothing is stored. */
async function refusalOf(create: () => unknown): Promise<string> {
  const [store, cache] = [freshStore(), freshCache()];
  const channel = Channel.open<unknown>(store, "values", { capacity: 4 });
  const { objects } = store.stats();
  const value = () => ({ user: create(), n: 1 });
  // Enough for generated writers and for columns.
  const rows = (last: unknown) => [...Array.from({ length: 300 }, (_, n) => ({ user: { n }, n })), last];
  const writers: [path: string, write: () => unknown][] = [
    ["$.user", () => encode(value())],
    ["$.user", () => encode(value(), { identity: false })],
    ["$.user", () => encodeAsync(value())],
    ["$[300].user", () => encode(rows(value()))],
    ["$[300][0].user", () => encode(rows(value()).map(row => [row]))],
    ["$[0]", () => encode(Array.from({ length: 300 }, create))],
    ["$.user", () => store.put(value())],
    ["$.user", () => store.putAsync(value())],
    [".user", () => cache.set("key", value())],
    [".user", () => channel.send(value())],
    ['$.get("k").user', () => SharedMap.from([["k", value()]])],
    ["$[300].user", () => SharedList.from(rows(value()))],
  ];
  const errors: EncodeError[] = [];
  for (const [path, write] of writers) {
    const error = (await Promise.try(write).catch(error => error)) as EncodeError;
    expect(error, String(write)).toBeInstanceOf(EncodeError);
    expect(error.path, String(write)).toEndWith(path);
    errors.push(error);
  }
  expect([store.stats().objects, cache.has("key")]).toEqual([objects, false]);
  return errors[0]!.message;
}

describe("a class whose copies would not work", () => {
  test.each([
    "class C { #m() {} }",
    "class C { get #x() {} }",
    "class C extends class { #m() {} } {}",
    "class C extends Map { #m() {} }",
    "class C { constructor() { w.set(this, 1) } }",
    "class C { constructor(n) { if (n) w.set(this, n) } get n() { return w.get(this) ?? 0 } }",
    "class C { id = 1; add(n) { w.set(this, n) } get balance() { return w.get(this) ?? 0 } }",
    "class C { id = 1; add(n) { const old = w.get(this) ?? 0; w.set(this, old + n) } }",
    "class C { static #w = w; id = 1; constructor() { C.#w.set(this, 50) } get n() { return C.#w.get(this) ?? 0 } }",
    "class C { static w = w; id = 1; constructor() { C.w.set(this, 50) } get n() { return this.constructor.w.get(this) } }",
    "class C { id = 1; next() { w.set(this, (w.get(this) ?? 0) + 1) } }",
    "class C { constructor() { s.add(this) } m() { f(this, s, 'm') } }",
    "class C{constructor(){f(this,w,1)}m(){f(this,w)}}",
    "function C() { f(this, w) } C.prototype.m = function () { f(this, w) }",
    "class C { get year() { return f(this).year } }",
    "class C { data = { tags: new Proxy([], {}) } }",
  ])("is refused, and registering it is neither advised nor enough: %s", async source => {
    const type = define(source);
    expect(encodeError(new type()).message).not.toContain("register(");
    expect(encodeError(new type(), { code: true }).path).toBe("$");
    register(type.name, type);
    expect(await refusalOf(() => new type())).toContain(`registerSerializer(${type.name}`);
    registerSerializer(type, { serialize: () => 0, deserialize: () => new type() });
    expect(round(new type())).toBeInstanceOf(type);
  });

  test.each([
    ["class C { constructor() { this.__defineGetter__('size', () => 1) } }", "own getters"],
    ["class C { constructor() { return new Proxy(this, {}) } }", "returns a Proxy"],
    ["class C extends class { constructor() { return new Proxy(this, {}) } } {}", "returns a Proxy"],
    ["class C extends Array { constructor() { return new Proxy(super(), {}) } }", "returns a Proxy"],
    ["function C() { return new Proxy(this, {}) }", "returns a Proxy"],
    ["const observe = target => new Proxy(target, {}); function C() { return observe(this) }", "returns a Proxy"],
  ])("is refused although it is registered: %s", async (source, reason) => {
    const type = registered(source);
    expect(await refusalOf(() => new type())).toContain(reason);
  });

  test.each([
    ["a getter", "Object.defineProperty(this, 'size', { get: () => 1 })", "own getters"],
    ["a hidden getter", "this.__defineGetter__(Symbol.for('size'), () => 1)", "own getters"],
    ["a setter", "this.__defineSetter__('other', () => {})", "own getters"],
    ["a Proxy", "this.data.list[0] = new Proxy({}, {})", "holds a Proxy"],
  ])("is refused in any order if it has %s, and others of its class are not", (_, change, reason) => {
    for (const isFirst of [true, false]) {
      const type = registered(`class C { size = 0; data = { list: [] }; constructor(isOdd) { if (isOdd) ${change} } }`);
      if (!isFirst) encode(Array.from({ length: 300 }, () => new type()));
      expect(encodeError(new type(true)).message).toContain(reason);
      const list = Array.from({ length: 300 }, (_, i) => new type(i === 150));
      expect(encodeError(list).path).toBe("$[150]");
      expect(() => SharedList.from(list)).toThrow(reason);
      expect(round(new type())).toEqual(new type());
    }
  });

  test("is refused if only a later instance is a Proxy of its constructor", () => {
    const type = registered("class C { constructor(isLive) { if (isLive) return new Proxy(this, {}) } }");
    expect(encodeError([...Array.from({ length: 300 }, () => new type()), new type(true)]).path).toBe("$[300]");
  });

  test("is refused if a non-enumerable property cannot be encoded", () => {
    const type = registered("class C { constructor() { Object.defineProperty(this, 'state', { value: w }) } }");
    expect(encodeError({ user: new type() }).path).toBe("$.user.state");
    expect(() => SharedList.from([new type()])).toThrow("$[0].state");
  });

  test.each([
    "class C { static #m() {} color = '#fff' }",
    "class C { constructor(w) { f(this, w) } m(w) { f(this, w) } }",
    "class C { constructor() { Object.assign(this, w) } reset() { Object.assign(this, w) } }",
    "class C { constructor() { s.add(this) } close() { s.delete(this) } }",
    "class C { constructor() { Reflect.set(this, 'a', 1) } }",
    "class C { n = 1; get memo() { w.set(this, 1) } }",
    "class C { n = 1; memo() { if (!w.has(this)) w.set(this, 2 * this.n); return w.get(this) } }",
    "class C { n = 1; memo() { return w.get(this) ?? f(this) } }",
    "class C { n = 1; constructor(early) { if (early) w.set(this, 2) } memo() { return w.get(this) ?? w.set(this, 2) } }",
    "class C { get size() { return Object.keys(this).length } }",
    "class C{n=1;memo(){return w.has(this)||w.set(this,f(2)),w.get(this)}}",
    "class C { ranks = new Map([[this, 1]]); get rank() { return this.ranks.get(this) } }",
    "class C { n = 1; valueIn(w) { return w.get(this) } }",
    "class C { constructor() { Object.defineProperty(this, 'm', { value: this.m.bind(this) }) } m() {} }",
    "class C { #m() {} [Symbol.for('plasmid.reduce')]() { return [C, []] } }",
  ])("is not confused with: %s", source => {
    const type = registered(source);
    expect(round(new type())).toBeInstanceOf(type);
  });

  test("is not confused with an instance that a Proxy was put around", () => {
    const type = registered("class C { n = 1; constructor() { return this } }");
    expect(round(new Proxy(new type(), {}))).toStrictEqual(new type());
  });
});

test.each(["#m() {}", "constructor() { w.set(this, 1) }", "constructor() { return new Proxy(this, {}) }"])(
  "a stored instance of a registered class with %s is still read",
  member => {
    // No writer of this release accepts the class, so another one takes its name.
    const standIn = registered("class C { n = 1 }");
    const bytes = encode(new standIn());
    unregister(standIn.name);
    const type = register(standIn.name, define(`class C { ${member} }`));
    const copy = decode(bytes) as object;
    expect([copy instanceof type, { ...copy }]).toEqual([true, { n: 1 }]);
  },
);

describe("a handle", () => {
  test.each([
    "[Symbol.dispose]() {}",
    "[Symbol.asyncDispose]() {}",
    "dispose(force) {}",
    "free() {}",
    "dispose = () => {}",
  ])("with %s is refused as code", member => {
    const type = define(`class C extends class { ${member} } { fd = 3 }`);
    expect(encodeError([new type()], { code: true }).message).toMatch(/\$\[0\].*may be a handle.*register\(\)/s);
  });

  test("is accepted once its class is registered", () => {
    const type = define("class C { fd = 3; dispose() {} }");
    encodeError(new type(), { code: true });
    expect(round(new (register(type.name, type))()).fd).toBe(3);
  });

  test("without a class is refused too", () => {
    expect(encodeError({ fd: 3, [Symbol.dispose]() {} }, { code: true }).message).toContain("may be a handle");
  });

  test.each(["close() {}", "destroy() {}", "free(block) {}", "get free() { return 1 }"])(
    "is not confused with %s",
    member => {
      const value = new (define(`class C { fd = 3; ${member} }`))();
      expect(decode(encode(value, { code: true }), { code: true })).toHaveProperty("fd", 3);
    },
  );
});

describe("a subclass that inherits a serializer", () => {
  function family(deserialize: (net: number, type: new (net: number) => object) => object, name = `Money${++classes}`) {
    class Money {
      constructor(public net = 100) {}
    }
    class Taxed extends Money {}
    registerSerializer(Money, { name, serialize: ({ net }) => net, deserialize: deserialize as never });
    return { Money, Taxed };
  }

  test("is refused if it would become its base class, until it has its own", async () => {
    const { Money, Taxed } = family((net): object => new Money(net));
    expect(encodeError([new Money(), new Taxed()]).path).toBe("$[1]");
    expect(await refusalOf(() => new Taxed())).toContain("registerSerializer(Taxed");
    expect(encodeError(new Taxed(), { code: true }).path).toBe("$");
    registerSerializer(Taxed, { serialize: ({ net }) => net, deserialize: net => new Taxed(net) });
    expect(round(new Taxed())).toBeInstanceOf(Taxed);
  });

  test("is accepted once it is registered, if the serializer uses its class", () => {
    const { Taxed } = family((...args) => new args[1](args[0]));
    encodeError(new Taxed());
    register(`Taxed${++classes}`, Taxed);
    expect(round(new Taxed())).toBeInstanceOf(Taxed);
  });

  test("is refused if the serializer ignores the class that it is given", () => {
    const { Money, Taxed } = family((net, _type): object => new Money(net));
    encodeError(new (register(`Taxed${++classes}`, Taxed))());
  });

  test("is accepted if the serializer selects it by the data, which is tried once, on a copy", () => {
    class Shape {
      points = [1, 2];
    }
    class Line extends Shape {}
    let calls = 0;
    registerSerializer(Shape, {
      serialize: shape => [shape instanceof Line, shape.points] as const,
      deserialize([isLine, points]) {
        calls++;
        return Object.assign(isLine ? new Line() : new Shape(), { points: points.splice(0) });
      },
    });
    const lines = Array.from({ length: 100 }, () => new Line());
    const bytes = encode(lines);
    expect([calls, lines[0]!.points]).toEqual([1, [1, 2]]);
    expect(decode(bytes)).toStrictEqual(lines);
  });

  test("is refused with the path of a part that cannot be encoded", () => {
    const { Taxed } = family((net, type) => new type(net));
    expect(encodeError(new Taxed(Symbol() as never)).path).toBe("$.serialize()");
  });
});

describe("a subclass that inherits a reducer", () => {
  function subclassWith(result: string) {
    const base = registered(`class C {
      static kinds = {};
      static of(kind) { return new (C.kinds[kind] ?? C)() }
      static create(type) { return new type() }
      [Symbol.for("plasmid.reduce")]() { return ${result} }
    }`);
    for (const name of ["of", "create"]) register(`${base.name}.${name}`, base[name]);
    base.kinds.derived = register(`Derived ${base.name}`, class extends base {});
    return base.kinds.derived;
  }

  test.each(["[C, []]", "[C.of, []]", "[C.of, [this.constructor]]"])("is refused for %s", async result => {
    const type = subclassWith(result);
    expect(await refusalOf(() => new type())).toContain("[this.constructor, args]");
  });

  test.each(["[this.constructor, []]", "[C.of, ['derived']]", "[C.create, [this.constructor]]"])(
    "is restored by %s",
    result => {
      const type = subclassWith(result);
      expect(round(new type())).toBeInstanceOf(type);
    },
  );

  test("is refused if it extends one of this package's classes", () => {
    class Image extends Tensor {}
    expect(encodeError(new Image(new Uint8Array(4), [2, 2])).message).toContain("would not restore its class");
  });
});

describe("shared memory is refused", () => {
  test.each<[string, () => unknown]>([
    ["a buffer", () => new SharedArrayBuffer(8)],
    ["an empty buffer", () => new SharedArrayBuffer(0)],
    ["bytes", () => new Uint8Array(new SharedArrayBuffer(8))],
    ["a large array", () => new Int32Array(new SharedArrayBuffer(40_000))],
    ["a DataView of a growable buffer", () => new DataView(new SharedArrayBuffer(8, { maxByteLength: 16 }), 2)],
  ])("in %s", async (_, create) => {
    expect(await refusalOf(create)).toMatch(/\.slice\(\).*Counter/);
    expect(() => freshStore().put(create())).toThrow(EncodeError);
    encodeError(create(), { standard: true });
  });

  test("but not its slice", async () => {
    const store = freshStore();
    const slice = new Int32Array(new SharedArrayBuffer(8)).fill(7).slice();
    expect(await store.get(store.put(slice))).toEqual(Int32Array.of(7, 7));
  });
});

describe("a non-enumerable method of a plain object", () => {
  test.each(["toJSON", "toString", "valueOf", "total", Symbol.iterator, Symbol.toPrimitive])("is refused: %p", key => {
    const user = hiding({ password: "x" }, key, () => ({}));
    expect(encodeError({ user }).path).toStartWith("$.user");
    expect(encodeError([...Array.from({ length: 300 }, () => ({ password: "x" })), user]).path).toStartWith("$[300]");
    expect(() => SharedList.from([Object.freeze(user)])).toThrow(EncodeError);
  });

  test("is refused in standard MessagePack if it is toJSON", () => {
    encodeError(
      hiding({ password: "x" }, "toJSON", () => ({})),
      { standard: true },
    );
  });

  test("is not confused with bookkeeping", () => {
    const keys = [Symbol(), Symbol.for("nodejs.util.inspect.custom")];
    const values = [hiding({}, "__ob__", new WeakMap()), ...keys.map(key => hiding({}, key, () => {}))];
    expect(round(values).flatMap(Reflect.ownKeys)).toEqual([]);
  });
});

test.each(["toObject", "toJSON"])("a refusal advises %s first", method => {
  for (const rest of ["", "#x", "#m() {}"]) {
    const { message } = encodeError(new (define(`class C { ${method}() {} ${rest} }`))());
    expect(message.split("; ")[1]).toBe(`store the result of its ${method}()`);
  }
});

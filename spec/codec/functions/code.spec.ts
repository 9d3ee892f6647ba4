import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { AsyncLocalStorage } from "node:async_hooks";
import { platform } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { root } from "../../../scripts/paths.ts";
import { forgetClasses } from "../../../src/codec/functions/class-copies.ts";
import { capture, DecodeError, Decoder, decode, encode, register, scope } from "../../../src/codec/index.ts";
import { outputOf } from "../../support/child-output.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { encodeError } from "../refused.ts";

/** Encodes and decodes a value as if in another process, which does not know its classes. */
// biome-ignore lint/suspicious/noExplicitAny: the tests call the decoded value and check its result.
function sent<T>(value: T): any {
  const bytes = encode(value, { code: true });
  forgetClasses();
  return decode(bytes, { code: true });
}

function refusal(value: unknown): string {
  return encodeError(value, { code: true }).message;
}

describe("encoder and decoder must both allow code", () => {
  test("encode refuses a function, and names the option", () => {
    expect(() => encode([() => 1])).toThrow(/^\$\[0\]: a function can't be encoded: .*\{ code: true \}/);
  });

  test("decode refuses each kind of code with its path, and names the option", () => {
    const seen = capture(
      class {
        [Symbol.iterator]() {}
      },
      () => ({ Math }),
    );
    for (const value of [() => 1, seen, Math.max, Array.isArray, process.nextTick]) {
      const bytes = encode({ a: [value] }, { code: true });
      try {
        decode(bytes);
        expect.unreachable();
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError);
        expect((error as DecodeError).message).toContain("decode(bytes, { code: true })");
        expect((error as DecodeError).path).toBe("$.a[0]");
      }
      expect(decode(bytes, { code: true })).toBeDefined();
    }
  });

  test("data without code is encoded to the same bytes with and without the option", () => {
    const value = [{ a: 1 }, new Map([[1, 2]])];
    expect(encode(value, { code: true })).toEqual(encode(value));
  });
});

test("a class with `accessor` fields can be sent, but its instances are refused", () => {
  const start = 5;
  const Point = capture(
    class Point {
      accessor x = start;
      accessor y = 1;
      sum() {
        return this.x + this.y;
      }
    },
    () => ({ start }),
  );
  class Point3 extends Point {
    accessor z = 7;
  }
  const Back = sent(sent(Point3)) as typeof Point3;
  const [one, two] = [new Back(), new Back()];
  one.x = 9;
  expect([one.sum(), two.sum(), two.z, Back.name]).toEqual([10, 6, 7, "Point3"]);
  expect(() => Back.prototype.z).toThrow(TypeError);
  expect(refusal(new Point3())).toContain("#private fields or accessors");
});

describe("functions", () => {
  test("of every kind keep their kind, name, length and results", async () => {
    const object = {
      method(a: number) {
        return a + 1;
      },
      *generator() {
        yield 1;
      },
      async "odd key"() {
        return 2;
      },
      get accessor() {
        return 3;
      },
      set accessor(_value: number) {},
      [Symbol.iterator]() {
        return 4;
      },
    };
    const accessor = Object.getOwnPropertyDescriptor(object, "accessor")!;
    const all = [
      (a: number, b = 2) => a + b,
      function named(...rest: number[]) {
        return rest.length;
      },
      async () => 5,
      async function* stream() {
        yield 6;
      },
      object.method,
      object.generator,
      object["odd key"],
      object[Symbol.iterator],
      accessor.get!,
      accessor.set!,
    ];
    const back = sent(all) as typeof all;
    for (const [i, fn] of all.entries()) {
      expect(Object.getPrototypeOf(back[i])).toBe(Object.getPrototypeOf(fn));
      expect([back[i]!.name, back[i]!.length]).toEqual([fn.name, fn.length]);
      expect(Object.hasOwn(back[i]!, "prototype")).toBe(Object.hasOwn(fn, "prototype"));
      expect(back[i]).not.toBe(fn);
    }
    const [arrow, named, later, stream, method, generator, odd, iterator, getter] = back as [
      // biome-ignore lint/suspicious/noExplicitAny: called below.
      ...any[],
    ];
    expect([
      arrow(1),
      named(1, 2),
      await later(),
      method(1),
      [...generator()],
      await odd(),
      iterator(),
      getter(),
    ]).toEqual([3, 2, 5, 2, [1], 2, 4, 3]);
    expect((await stream().next()).value).toBe(6);
  });

  test("can call eval, which sees the parameters and variables around it", () => {
    const run = new Function("return text => { const own = 2; return eval(text) + own; }")() as (
      text: string,
    ) => number;
    expect((sent(run) as typeof run)("own * 20")).toBe(42);
  });

  test("can use typeof on an undeclared name", () => {
    const text = "() => [typeof notDeclaredAnywhere, typeof (norThis) === 'undefined']";
    const ask = new Function(`return ${text}`)() as () => unknown;
    expect((sent(ask) as typeof ask)()).toEqual(["undefined", true]);
    const given = capture(new Function("return () => typeof here")() as () => string, () => ({ here: 1 }));
    expect((sent(given) as typeof given)()).toBe("number");
  });

  test("can recurse through their own name or a captured one", () => {
    function factorial(n: number): number {
      return n <= 1 ? 1 : n * factorial(n - 1);
    }
    expect(sent(factorial)(5)).toBe(120);
    const even: (n: number) => boolean = capture(
      n => n === 0 || odd(n - 1),
      () => ({ odd }),
    );
    const odd: (n: number) => boolean = capture(
      n => n !== 0 && even(n - 1),
      () => ({ even }),
    );
    expect([sent(even)(10), sent(odd)(10)]).toEqual([true, false]);
  });

  test("keep the identity of captured objects, and the values that variables had at encoding", () => {
    const table = new Map([["a", 1]]);
    let suffix = "early";
    const look = capture(
      (key: string) => `${table.get(key)} ${suffix}`,
      () => ({ table, suffix }),
    );
    suffix = "late";
    const back = sent({ table, look });
    expect(back.look("a")).toBe("1 late");
    back.table.set("a", 2);
    expect(back.look("a")).toBe("2 late");
    expect(look("a")).toBe("1 late");
  });

  test("pass large captured arrays out of band", () => {
    const rows = new Float64Array(1000).fill(2);
    const sum = capture(
      () => rows.reduce((a, b) => a + b),
      () => ({ rows }),
    );
    const buffers: Uint8Array[] = [];
    const bytes = encode(sum, { code: true, buffers });
    expect([buffers.length, bytes.length < 200]).toEqual([1, true]);
    const back = decode(bytes, { code: true, buffers }) as () => number;
    expect(back()).toBe(2000);
    rows[0] = 3;
    expect(back()).toBe(2001);
  });

  test("share captured variables only if they were captured with the same thunk", () => {
    let count = 0;
    const variables = () => ({ count });
    const increment = capture(() => ++count, variables);
    const current = capture(() => count, variables);
    const apart = capture(
      () => count,
      () => ({ count }),
    );
    increment();
    const [increment2, current2, apart2] = sent([increment, current, apart]);
    increment2();
    expect([current2(), apart2(), current(), count]).toEqual([2, 1, 1, 1]);
    // A decoded function can be sent again, and its copy has its own variables.
    const [increment3, current3] = sent([increment2, current2]);
    increment3();
    expect([current3(), current2()]).toEqual([3, 2]);
  });

  test("in different inner scopes share the variables of their outer scope", () => {
    let total = 0;
    const outer = scope(() => ({ total }));
    const make = (step: number) => {
      let own = 0;
      const inner = scope(() => ({ own, step }), outer);
      const add = capture(
        () => {
          own += step;
          total += step;
        },
        () => ({}),
        inner,
      );
      const read = capture(
        () => [own, total],
        () => ({}),
        inner,
      );
      return [add, read] as const;
    };
    const [[add1, read1], [add10, read10]] = sent([make(1), make(10)]);
    add1();
    add10();
    add10();
    expect([read1(), read10()]).toEqual([
      [1, 21],
      [20, 21],
    ]);
  });

  test("can capture `this`, even when that object contains the function", () => {
    class Counter {
      n = 1;
    }
    const object = Object.assign({}, new Counter()) as { n: number; read?: () => number };
    (function (this: typeof object) {
      this.read = capture(
        () => this.n,
        () => ({ this: this }),
      );
    }).call(object);
    const copy = sent(object);
    copy.n = 5;
    expect(copy.read()).toBe(5);
    expect(sent(object.read)()).toBe(1);
    expect(
      refusal(
        (
          () => () =>
            object
        )().bind(null),
      ),
    ).toContain("a bound function");
  });

  test("can capture `this` and share variables with other functions", () => {
    let n = 0;
    const shared = scope(() => ({ n }));
    const object = { k: 10, f: () => 0, g: () => 0 };
    (function (this: typeof object) {
      this.f = capture(
        () => this.k + ++n,
        () => ({ this: this }),
        shared,
      );
      this.g = capture(
        () => n,
        () => ({}),
        shared,
      );
    }).call(object);
    const back = sent(object);
    expect([back.f(), back.f(), back.g(), n]).toEqual([11, 12, 2, 0]);
  });

  test("keep their own properties, which can all be modified", () => {
    const mark = Symbol.for("mark");
    const fn = Object.assign(() => 1, { version: [1], self: null as unknown });
    fn.self = fn;
    Object.defineProperty(fn, "hidden", { value: 7 });
    Object.defineProperty(fn, "name", { value: "renamed", configurable: true });
    Object.defineProperty(fn, "both", { get: () => 8, set(_v) {} });
    void mark;
    const back = sent(fn);
    expect(back.self).toBe(back);
    expect(back.version).toEqual([1]);
    expect(Object.getOwnPropertyDescriptor(back, "hidden")).toEqual({
      ...Object.getOwnPropertyDescriptor(fn, "hidden"),
      writable: true,
      configurable: true,
    });
    expect([back.name, back.both]).toEqual(["renamed", 8]);
    expect(Object.getOwnPropertyDescriptor(back, "both")!.set).toBeFunction();
    expect(Object.isFrozen(sent(Object.freeze(() => 1)))).toBe(false);
  });

  test("keep their strict or sloppy mode", () => {
    const sloppy = new Function("return typeof this");
    const strict = new Function('"use strict"; return typeof this');
    expect([sloppy(), strict()]).toEqual(["object", "undefined"]);
    expect([sent(sloppy)(), sent(strict)()]).toEqual(["object", "undefined"]);
    expect(
      sent(function () {
        // @ts-expect-error: a module is strict
        return typeof this;
      })(),
    ).toBe("undefined");
  });

  test("are encoded by name when they are built in, as built-in modules are", () => {
    const { max } = Math;
    const path = process.getBuiltinModule("node:path");
    const join2 = path.join;
    const fn = capture(
      (...parts: string[]) => [max(1, 2), join2(...parts), path.sep],
      () => ({ max, join2, path }),
    );
    const bytes = encode(fn, { code: true });
    expect(bytes.length).toBeLessThan(250);
    expect((decode(bytes, { code: true }) as typeof fn)("a", "b")).toEqual([2, "a/b", "/"]);
    const builtins = [Math.max, Map, parseInt, inspect, platform, console.Console, AsyncLocalStorage] as unknown[];
    if (process.versions.bun !== undefined) builtins.push(Database);
    expect(sent(builtins)).toEqual(builtins);
  });

  test("decode to a new function each time", () => {
    const bytes = encode(() => 1, { code: true });
    const many = Array.from({ length: 1000 }, () => decode(bytes, { code: true }));
    expect(new Set(many).size).toBe(1000);
  });

  test("round-trip in a chain of 20,000, in which each captures the previous one", () => {
    let last: () => number = () => 0;
    for (let i = 0; i < 20_000; i++) {
      const next = last;
      last = capture(
        () => (next === undefined ? -1 : 1),
        () => ({ next }),
      );
    }
    expect(sent(last)()).toBe(1);
  });
});

describe("classes", () => {
  test("keep their parent, fields, static members, accessors, super calls and private members", () => {
    let runs = 0;
    class Base {
      #hidden = 1;
      static made = 0;
      static {
        runs++;
        Base.made = 10;
      }
      get hidden() {
        return this.#hidden;
      }
      set hidden(value) {
        this.#hidden = value;
      }
      static create() {
        return new this();
      }
    }
    class Derived extends Base {
      field = 2;
      override get hidden() {
        return super.hidden + 100;
      }
      override set hidden(value) {
        super.hidden = value;
      }
      *[Symbol.iterator]() {
        yield this.field;
      }
    }
    capture(Base, () => ({ runs }));
    Base.made++;
    const Derived2 = sent(Derived) as typeof Derived;
    const Base2 = Object.getPrototypeOf(Derived2) as typeof Base;
    const made = Derived2.create() as Derived;
    made.hidden = 5;
    expect([made.hidden, [...made], made instanceof Base2, made instanceof Base]).toEqual([105, [2], true, false]);
    expect([Derived2.name, Base2.name, Derived2.made, runs]).toEqual(["Derived", "Base", 11, 1]);
    expect(Object.getOwnPropertyDescriptor(Base2, "made")).toEqual(Object.getOwnPropertyDescriptor(Base, "made"));
    expect(() => (Derived2 as unknown as () => void)()).toThrow(TypeError);
  });

  test("can create objects of their own subclasses", () => {
    class Shape {
      static make(): Shape {
        return new Circle();
      }
    }
    class Circle extends Shape {
      radius = 2;
    }
    capture(Shape, () => ({ Circle }));
    for (const back of [sent(Shape), sent(Circle)]) {
      const made = back.make();
      expect(made.radius).toBe(2);
      expect(made instanceof back).toBe(true);
    }
  });

  test("can extend a built-in class or null, or come from a mixin", () => {
    class Registry extends Map<string, number> {
      total() {
        return [...this.values()].reduce((a, b) => a + b, 0);
      }
    }
    const registry = new (sent(Registry))([["a", 2]]);
    expect([registry.total(), registry instanceof Map]).toEqual([2, true]);
    class Nothing extends (null as unknown as ObjectConstructor) {
      static x = 1;
    }
    const Nothing2 = sent(Nothing);
    expect([Nothing2.x, Object.getPrototypeOf(Nothing2.prototype)]).toEqual([1, null]);
    const Loud = <T extends new (...args: never[]) => { say(): string }>(Parent: T) =>
      class extends (Parent as unknown as new () => { say(): string }) {
        override say() {
          return super.say().toUpperCase();
        }
      };
    class Dog {
      say() {
        return "woof";
      }
    }
    expect(new (sent(Loud(Dog)))().say()).toBe("WOOF");
  });

  test("keep static accessors, generators and members of any name, in their order", async () => {
    class Mixed {
      static get total() {
        return 5;
      }
      static set total(_value: number) {}
      static async *stream() {
        yield 1;
      }
      "odd key"() {
        return 7;
      }
      12() {
        return 12;
      }
      static "s k" = 4;
    }
    const Mixed2 = sent(sent(Mixed));
    expect(Reflect.ownKeys(Mixed2)).toEqual(Reflect.ownKeys(Mixed));
    expect(Object.getOwnPropertyDescriptor(Mixed2, "total")!.set).toBeFunction();
    expect([Mixed2.total, Mixed2["s k"], (await Mixed2.stream().next()).value]).toEqual([5, 4, 1]);
    expect([new Mixed2()["odd key"](), new Mixed2()[12]()]).toEqual([7, 12]);
  });

  test("keep members that were added or replaced after their definition", () => {
    class Point {
      x = 1;
    }
    Object.assign(Point.prototype, {
      double(this: Point) {
        return this.x * 2;
      },
    });
    Object.assign(Point, { origin: [0, 0] });
    const Point2 = sent(Point);
    expect([new Point2().double(), Point2.origin]).toEqual([2, [0, 0]]);
    function Old(this: { z: number }) {
      this.z = 1;
    }
    Old.prototype = {
      hi(this: { z: number }) {
        return this.z;
      },
    };
    const Old2 = sent(Old);
    expect([new Old2().hi(), Object.hasOwn(Old2.prototype, "constructor")]).toEqual([1, false]);
    function Young() {}
    Object.setPrototypeOf(Young.prototype, Old.prototype);
    expect(refusal(Young)).toContain("not a class prototype");
  });

  test("keep members whose names come from captured variables", () => {
    const key = "computed";
    const symbol = Symbol.for("plasmid.test");
    class Named {
      [key]() {
        return 1;
      }
      static [symbol]() {
        return 2;
      }
    }
    capture(Named, () => ({ key, symbol }));
    const Named2 = sent(Named);
    expect([new Named2().computed(), Named2[symbol]()]).toEqual([1, 2]);
    const local = Symbol("local");
    class Local {
      [local]() {}
    }
    expect(refusal(capture(Local, () => ({ local })))).toContain("Symbol.for");
  });

  test("decode to one class when sent repeatedly, in one message or in several", () => {
    class Point {}
    expect(sent([Point, Point]).length).toBe(2);
    const [a, b] = sent([Point, Point]);
    expect(a).toBe(b);
    const bytes = encode(a, { code: true });
    expect(decode(bytes, { code: true })).toBe(a);
    forgetClasses();
    const other = decode(bytes, { code: true });
    expect(other).not.toBe(a);
    expect(decode(bytes, { code: true })).toBe(other);
    // A class that is already known does not take over the state in a later message.
    Object.assign(a, { version: 2 });
    decode(encode(a, { code: true }), { code: true });
    expect((other as { version?: number }).version).toBeUndefined();
  });

  test("are sent with their instances, but instances with #private fields are refused", () => {
    class Point {
      x = 1;
      double() {
        return this.x * 2;
      }
    }
    class Tagged extends Map<string, Point> {
      tag = "t";
    }
    const point = Object.assign(new Point(), { x: 4 });
    const tagged = Object.assign(new Tagged([["p", point]]), { tag: "u" });
    const [a, b, c] = sent([point, point, tagged]);
    expect([a.double(), a === b, c.get("p") === a, c.tag, c.constructor.name]).toEqual([8, true, true, "u", "Tagged"]);
    expect(a.constructor).not.toBe(Point);
    expect(decode(encode(point, { code: true }), { code: true })).toEqual(point);
    class Secret {
      #code = 1;
      open() {
        return this.#code;
      }
    }
    class Child extends Secret {}
    expect(refusal([new Secret()])).toContain("#private");
    expect(refusal([new Child()])).toContain("#private");
    expect(new (sent(Child))().open()).toBe(1);
    const named = register("code.spec.Secret", Secret);
    expect(() => encode(new named())).toThrow("#private");
  });

  test("with #private methods can be sent, but not their instances, to which only a constructor adds them", () => {
    class Meter {
      value = 4;
      #double() {
        return this.value * 2;
      }
      readDouble() {
        return this.#double();
      }
    }
    expect(new (sent(Meter))().readDouble()).toBe(8);
    expect(() => sent([Meter, new Meter()])).toThrow("#private members");
  });

  test("can hold their own instances in a static field", () => {
    class Registered {
      static all: Registered[] = [];
      constructor() {
        Registered.all.push(this);
      }
    }
    new Registered();
    const back = sent(Registered);
    expect(back.all[0]).toBeInstanceOf(back);
  });

  test("work in another process, also inside a function that captures them", async () => {
    class Base {
      hello() {
        return `hello from ${this.constructor.name}`;
      }
    }
    class Child extends Base {}
    const greeting = "and a closure";
    const bytes = encode(
      {
        Child,
        fn: capture(
          () => new Child().hello() + greeting,
          () => ({ Child, greeting }),
        ),
      },
      { code: true },
    );
    const program = `import { decode } from ${JSON.stringify(join(root, "src/codec/index.ts"))};
      const { Child, fn } = decode(Uint8Array.fromHex("${bytes.toHex()}"), { code: true });
      console.log(new Child().hello(), "|", fn());`;
    const child = Bun.spawn([process.execPath, "-e", program], { stdout: "pipe", stderr: "inherit" });
    expect((await outputOf(child)).stdout.trim()).toBe("hello from Child | hello from Childand a closure");
  });
});

describe("unsupported code is refused with its path, the reason and what to do", () => {
  const helper = () => 1;
  const other = Math.random();
  const unread = capture(
    () => 1,
    () => {
      let later = () => value;
      later();
      const value = 1;
      later = () => value;
      return { later };
    },
  );
  class Private extends Object {
    #m() {}
    get m() {
      return this.#m;
    }
    #n = 1;
    n() {
      return this.#n;
    }
    override toString() {
      return super.toString();
    }
    static #count = 0;
    static next() {
      return Private.#count++;
    }
  }

  const decorated = (_target: unknown, _context: unknown) => undefined;

  const cases: [string, unknown, string][] = [
    [
      "a class with a static accessor",
      class {
        static accessor size = 1;
      },
      "static #private fields and accessors",
    ],
    [
      "a class with decorators on its members",
      class {
        @decorated run() {}
      },
      "the decorators of its members can't be sent; register() the class",
    ],
    ["a free variable", () => helper(), "capture(fn, () => ({ helper }))"],
    [
      "several free variables of a named function",
      function sum() {
        return helper() + other;
      },
      "helper, other are neither captured nor global; write capture(sum, () => ({ helper, other }))",
    ],
    [
      "a free variable that is read, not only tested with typeof",
      () => typeof other === "number" && other,
      "other is neither",
    ],
    ["a free variable of a nested function", () => () => [1].map(x => x + other), "other is neither"],
    ["a free variable in a default value", (x = other) => x, "other is neither"],
    ["a variable that has no value yet", unread, "can't be read yet"],
    ["native code", Object.getOwnPropertyDescriptor(Map.prototype, "size")!.get, "native code"],
    ["a bound function", helper.bind(null), "a bound function has no source"],
    ["a Proxy", new Proxy(helper, {}), "native code, or a Proxy"],
    ["a #private method", new Private().m, "#private"],
    ["a method that reads a #private field", Private.prototype.n, "#private"],
    ["a method that uses super", Private.prototype.toString, "super"],
    ["a class with static #private fields", Private, "static #private"],
    ["import.meta", () => import.meta.url, "import.meta"],
    ["require", new Function("return () => require('node:fs')")(), "write await import(…)"],
    [
      "a free variable beside a call of eval",
      new Function("return text => eval(text) + outside")(),
      "outside is neither",
    ],
    ["a thunk that returns null", capture(helper, (() => null) as never), "its captures function returns null"],
    ["a thunk that returns undefined", capture(new Function("return helper") as never, (() => undefined) as never), "returns undefined; return the variables in an object"], // biome-ignore format: a case is a line
    [
      "a thunk that returns a number",
      capture(new Function("return 1") as never, (() => 5) as never),
      "returns a number",
    ],
    [
      "a captured name that is not an identifier",
      capture(
        () => 1,
        () => ({ "a-b": 1 }),
      ),
      "not a valid variable name",
    ],
  ];
  for (const [name, value, reason] of cases) {
    test(name, () => {
      expect(refusal({ workers: [{ run: value }] })).toMatch(/^\$\.workers\[0\]\.run: /);
      expect(refusal({ workers: [{ run: value }] })).toContain(reason);
    });
  }

  test("capture() refuses a value that is not a function, and a call without a thunk", () => {
    expect(() => capture(5 as never, () => ({}))).toThrow("capture() needs a function or class as its first argument");
    expect(() => capture(() => 5, { other } as never)).toThrow("capture(fn, () => ({ a, b }))");
  });

  test("the path of a captured value leads through the functions that capture it", () => {
    const lock = new WeakMap();
    const inner = capture(
      () => lock,
      () => ({ state: 1, lock }),
    );
    const fn = capture(
      () => inner,
      () => ({ inner }),
    );
    expect(refusal([fn])).toMatch(/^\$\[0\]\.\(captured inner\)\.\(captured lock\): WeakMap/);
    expect(refusal(Object.assign(() => 1, { lock }))).toMatch(/^\$\.lock: WeakMap/);
  });

  test("invalid or truncated code causes a DecodeError", () => {
    const bytes = encode(() => 1, { code: true });
    const broken = bytes.slice();
    broken[bytes.indexOf(0x3e)] = 0x29;
    expect(() => decode(broken, { code: true })).toThrow(DecodeError);
    for (let end = 0; end < bytes.length; end++) {
      expect(() => decode(bytes.subarray(0, end), { code: true })).toThrow(DecodeError);
    }
    expect((decode(bytes, { code: true }) as () => number)()).toBe(1);
  });
});

test("an error for bad bytes in a static member names the member's path", () => {
  class Config {
    static limits = { rows: [1] };
  }
  const bytes = encode([Config], { code: true });
  bytes[bytes.lastIndexOf(0x91) + 1] = 0xc1;
  expect(() => decode(bytes, { code: true })).toThrow("at $[0].limits.rows[0])");
});

test("a message with one changed byte gives a DecodeError or a value, and the decoder stays usable", async () => {
  let n = 0;
  const shared = scope(() => ({ n }));
  class Base {
    m() {
      return n;
    }
  }
  class Child extends Base {
    x = 1;
  }
  const holder = { v: 1, arrow: (): unknown => null };
  (function (this: typeof holder) {
    this.arrow = capture(
      () => this.v,
      () => ({ this: this }),
    );
  }).call(holder);
  const up = capture(
    () => ++n,
    () => ({ Child }),
    shared,
  );
  const bytes = encode([up, Child, new Child(), holder, capture(Base, () => ({}), shared)], { code: true });
  const decoder = new Decoder({ code: true });
  await fc.assert(
    fc.property(fc.nat(bytes.length - 1), fc.nat(255), (at, byte) => {
      const changed = bytes.slice();
      changed[at] = byte;
      forgetClasses();
      try {
        decoder.decode(changed);
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError);
      }
    }),
    { numRuns: scaled(500, 3000) },
  );
  forgetClasses();
  const [up2, , child2] = decoder.decode(bytes) as [() => number, unknown, Child];
  expect([up2(), child2.m()]).toEqual([1, 1]);
});

test("the parser is not loaded until a function is encoded", async () => {
  const program = `const { encode } = await import(${JSON.stringify(join(root, "src/codec/index.ts"))});
    const loaded = () => Object.keys(require.cache).some(path => /acorn|eslint-scope/.test(path));
    encode({ a: 1 }, { code: true });
    const before = loaded();
    encode(() => 1, { code: true });
    console.log(before, loaded());`;
  const child = Bun.spawn([process.execPath, "-e", program], { cwd: root, stdout: "pipe", stderr: "inherit" });
  expect((await outputOf(child)).stdout.trim()).toBe("false true");
});

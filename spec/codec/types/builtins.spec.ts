import { describe, expect, test } from "bun:test";
import { setTimeout } from "node:timers/promises";
import { decode, encode, encodeAsync } from "../../../src/codec/index.ts";
import { isOrdinaryObject, lostPrototypeReason } from "../../../src/codec/registry/builtin-objects.ts";
import { builtinTypes } from "../../../src/codec/registry/by-prototype.ts";
import { encodeError } from "../refused.ts";
import { expectSame } from "../same.ts";

const buffer = () => new ArrayBuffer(8);

const temporal: Readonly<Record<string, () => object>> = {
  Instant: () => Temporal.Instant.from("2020-01-01T00:00Z"),
  ZonedDateTime: () => Temporal.ZonedDateTime.from("2024-10-27T02:30+01:00[Europe/Paris]"),
  PlainDate: () => Temporal.PlainDate.from("2020-01-01"),
  PlainTime: () => Temporal.PlainTime.from("10:00"),
  PlainDateTime: () => Temporal.PlainDateTime.from("2020-01-01T10:00"),
  PlainYearMonth: () => Temporal.PlainYearMonth.from("2020-01"),
  PlainMonthDay: () => Temporal.PlainMonthDay.from("01-01"),
  Duration: () => Temporal.Duration.from({ hours: 1 }),
};

/** Creates one object of each built-in class that the codec supports. */
const builtins: Readonly<Record<string, () => object>> = {
  Map: () => new Map([[1, 2]]),
  Set: () => new Set([1]),
  Date: () => new Date(5),
  RegExp: () => /a/g,
  Error: () => new Error("no"),
  EvalError: () => new EvalError("no"),
  CompileError: () => new WebAssembly.CompileError("no"),
  LinkError: () => new WebAssembly.LinkError("no"),
  RuntimeError: () => new WebAssembly.RuntimeError("no"),
  SuspendError: () => new (Reflect.get(WebAssembly, "SuspendError"))("no"),
  RangeError: () => new RangeError("no"),
  ReferenceError: () => new ReferenceError("no"),
  SyntaxError: () => new SyntaxError("no"),
  TypeError: () => new TypeError("no"),
  URIError: () => new URIError("no"),
  AggregateError: () => new AggregateError([1], "no"),
  SuppressedError: () => Reflect.construct(Reflect.get(globalThis, "SuppressedError"), [1, 2, "no"]) as object,
  DOMException: () => new DOMException("no", "AbortError"),
  Number: () => Object(1),
  String: () => Object("ab"),
  Boolean: () => Object(true),
  BigInt: () => Object(1n),
  Symbol: () => Object(Symbol.iterator),
  ArrayBuffer: buffer,
  SharedArrayBuffer: () => new SharedArrayBuffer(8),
  Int8Array: () => new Int8Array(8),
  Uint8Array: () => new Uint8Array(8),
  Uint8ClampedArray: () => new Uint8ClampedArray(8),
  Int16Array: () => new Int16Array(8),
  Uint16Array: () => new Uint16Array(8),
  Int32Array: () => new Int32Array(8),
  Uint32Array: () => new Uint32Array(8),
  Float16Array: () => new Float16Array(8),
  Float32Array: () => new Float32Array(8),
  Float64Array: () => new Float64Array(8),
  BigInt64Array: () => new BigInt64Array(8),
  BigUint64Array: () => new BigUint64Array(8),
  DataView: () => new DataView(buffer()),
  Buffer: () => Buffer.alloc(8),
  URL: () => new URL("a:b"),
  URLSearchParams: () => new URLSearchParams("a=b"),
  Headers: () => new Headers({ a: "b" }),
  Blob: () => new Blob(["a"]),
  ...("Temporal" in globalThis ? temporal : {}),
};

/** Creates objects that the codec does not support, and must refuse with any prototype. */
const strangers: Readonly<Record<string, () => object>> = {
  Promise: () => Promise.resolve(1),
  WeakMap: () => new WeakMap(),
  WeakSet: () => new WeakSet(),
  WeakRef: () => new WeakRef({}),
  Iterator: () => [1].values(),
  Generator: () => (function* () {})(),
  Request: () => new Request("http://localhost/"),
  NumberFormat: () => new Intl.NumberFormat(),
};

/** Own properties, one set for each way in which the engine stores them. */
const owned: Readonly<Record<string, object>> = {
  one: { a: 1 },
  "as many as fit in": { a: 1, b: 2, c: 3, d: 4, e: 5, f: 6 },
  "more than that": Object.fromEntries(Array.from({ length: 9 }, (_, i) => [`p${i}`, i])),
  many: Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`p${i}`, i])),
  indexes: { 10: 1, 11: 2 },
  "an index and a name": { 10: 1, a: 2 },
};

const encodeAll = (value: unknown) => encode(value, { shared: [] });

test("these tests cover exactly the built-in classes that the codec supports", () => {
  const names = builtinTypes.flatMap(({ isInstance, prototypes }) =>
    isInstance === undefined ? [] : prototypes.map(prototype => prototype.constructor.name),
  );
  expect(names.toSorted()).toEqual(Object.keys(builtins).toSorted());
});

describe("built-in objects with a changed prototype", () => {
  class Point {
    x = 1;
  }
  const prototypes: Readonly<Record<string, object | null>> = {
    "Object.prototype": Object.prototype,
    null: null,
    "a class": Point.prototype,
    "an object": { a: 1 },
  };

  for (const [name, make] of Object.entries({ ...builtins, ...strangers })) {
    test(`${name} is refused`, () => {
      for (const [of, prototype] of Object.entries(prototypes)) {
        const changed = Object.setPrototypeOf(make(), prototype);
        for (const value of [changed, [changed], { a: changed }, new Map([["k", changed]])]) {
          expect([of, encodeError(value, { shared: [] }).message]).toEqual([
            of,
            expect.stringContaining("can't be encoded"),
          ]);
        }
        const many = Array.from({ length: 70 }, () => Object.setPrototypeOf(make(), prototype) as object);
        encodeError(many, { shared: [] });
        encodeError(Object.preventExtensions(Object.setPrototypeOf(make(), prototype)), { shared: [] });
        expect(() => encode(changed, { standard: true })).toThrow("standard MessagePack");
      }
    });
  }

  for (const [name, make] of Object.entries(builtins)) {
    test(`${name} with own properties is refused, and the error says that it lost its prototype`, () => {
      for (const [what, properties] of Object.entries(owned)) {
        // An element of a BigInt array can't be set to a number.
        if (name.startsWith("Big") && "10" in properties) continue;
        for (const [of, prototype] of Object.entries(prototypes)) {
          const lost = () => Object.assign(Object.setPrototypeOf(make(), prototype) as object, properties);
          const value = lost();
          const closed = Object.preventExtensions(lost());
          const rows = Array.from({ length: 70 }, (_, i) => (i === 50 ? value : { ...properties }));
          for (const all of [value, closed, [value], { a: value }, new Map([["k", value]]), rows]) {
            const { message } = encodeError(all, { shared: [] });
            expect([of, what, message]).toEqual([of, what, expect.stringContaining("lost its prototype")]);
          }
          expect(() => encode(value, { standard: true })).toThrow("standard MessagePack");
        }
      }
    });
  }

  for (const [name, make] of Object.entries(strangers)) {
    test(`${name} is refused when it has the same own properties as earlier plain objects`, () => {
      for (let count = 1; count <= 10; count++) {
        const properties = Object.fromEntries(Array.from({ length: count }, (_, i) => [`p${i}`, i]));
        const row = new Function(`return ${JSON.stringify(properties)}`) as () => object;
        for (let i = 0; i < 20; i++) encode([row(), { ...properties }, JSON.parse(JSON.stringify(properties))]);
        for (const prototype of [Object.prototype, null]) {
          const value = Object.assign(Object.setPrototypeOf(make(), prototype) as object, properties);
          for (const all of [value, [value], { a: value }, [...Array.from({ length: 70 }, row), value]]) {
            const { message } = encodeError(all, { shared: [] });
            expect([count, message]).toEqual([count, expect.stringContaining("lost its prototype")]);
          }
          expect(() => encode(value, { standard: true })).toThrow("standard MessagePack");
        }
      }
    });
  }

  test("a native object without properties is refused with the prototype of a class that can be sent", () => {
    class Empty {}
    for (const make of Object.values(strangers)) {
      const value = Object.setPrototypeOf(make(), Empty.prototype) as object;
      const rows = [...Array.from({ length: 70 }, () => new Empty()), value];
      for (const all of [value, rows]) expect(encodeError(all, { code: true }).message).toContain("lost its prototype");
    }
    expect(decode(encode(new Empty(), { code: true }), { code: true })).toBeInstanceOf(Empty);
  });

  test("process.env, `arguments` and a Proxy of a plain object are encoded as plain objects", () => {
    const given = (function () {
      // biome-ignore lint/complexity/noArguments: the object itself is the subject
      return arguments;
    })() as unknown as object;
    for (const value of [process.env, Object.assign(given, { a: 1, b: 2 }), new Proxy({ a: 1 }, {})]) {
      expect(decode(encode(value))).toEqual({ ...value });
    }
  });

  test("a Map is refused at any depth, even after the codec compiled code for objects with the same properties", () => {
    for (const prototype of [Object.prototype, null]) {
      const value = Object.assign(Object.setPrototypeOf(new Map([[1, 2]]), prototype) as object, { a: 1, b: 2 });
      for (let i = 0; i < 2000; i++) encode([{ a: i, b: 2 }, Array.from({ length: 70 }, () => ({ a: i, b: 2 }))]);
      const rows = Array.from({ length: 700 }, (_, i) => (i === 600 ? value : { a: i, b: 2 }));
      let deep: object = value;
      for (let i = 0; i < 3000; i++) deep = [deep];
      for (const all of [value, rows, deep]) expect(() => encode(all)).toThrow("it is a Map that lost its prototype");
    }
  });

  test("a Map or Date is refused at any index of an array of plain objects with the same properties", () => {
    for (const count of [2, 3, 8, 20]) {
      const properties = Object.fromEntries(Array.from({ length: count }, (_, i) => [`p${i}`, i]));
      const row = new Function(`return ${JSON.stringify(properties)}`) as () => object;
      for (const make of [row, () => JSON.parse(JSON.stringify(properties)) as object]) {
        for (const lost of [new Map([[1, 2]]), new Date(5)]) {
          Object.assign(Object.setPrototypeOf(lost, Object.prototype) as object, properties);
          for (const at of [0, 1, 17, 600, 999]) {
            const rows = Array.from({ length: 1000 }, (_, i) => (i === at ? lost : make()));
            expect(() => encode(rows)).toThrow("lost its prototype");
          }
        }
      }
    }
  });

  test("plain objects in an array keep non-enumerable properties and symbol keys, but not their locks", () => {
    const key = Symbol.for("spec.row");
    const changes: readonly ((row: object) => object)[] = [
      row => Object.defineProperty(row, "hidden", { value: 1 }),
      row => Object.defineProperty(row, 0, { value: 1 }),
      row => Object.defineProperty(row, key, { value: 1, enumerable: true }),
      row => Object.preventExtensions(row),
      row => Object.freeze(row),
    ];
    for (const make of [() => ({ a: 1, b: 2 }), () => ({ a: 1, b: 2, c: 3 }), () => JSON.parse('{"a":1,"b":2}')]) {
      for (const change of changes) {
        for (const at of [0, 1, 600, 999]) {
          const rows = Array.from({ length: 1000 }, (_, i) =>
            i === at ? change(make() as object) : (make() as object),
          );
          const back = (decode(encode(rows)) as object[])[at]!;
          expect(Reflect.ownKeys(back)).toEqual(Reflect.ownKeys(rows[at]!));
          expect(Object.isExtensible(back)).toBe(true);
        }
      }
    }
  });

  test("a built-in of any size, with any number of own properties, is never mistaken for a plain object", () => {
    const growing: Readonly<Record<string, (length: number) => object>> = {
      ArrayBuffer: length => new ArrayBuffer(length),
      Error: length => new Error("a".repeat(length)),
      URL: length => new URL(`a:${"b".repeat(length)}`),
      URLSearchParams: length => new URLSearchParams("a".repeat(length)),
      Headers: length => new Headers({ a: "b".repeat(length) }),
      Blob: length => new Blob(["a".repeat(length)]),
      "Blob without bytes": length => new Blob([], { type: `a/${"b".repeat(length)}` }),
      File: length => new File(["a".repeat(length)], "a"),
      Map: length => new Map(Array.from({ length }, (_, i) => [i, i])),
    };
    for (const [name, make] of Object.entries(growing)) {
      for (let length = 0; length < 80; length++) {
        for (const count of [1, 2, 6, 7, 8, 12, 18, 26]) {
          const value = Object.setPrototypeOf(make(length), Object.prototype) as Record<string, number>;
          for (let i = 0; i < count; i++) value[`p${i}`] = i;
          expect([name, length, count, lostPrototypeReason(value)]).toEqual([name, length, count, expect.any(String)]);
          expect(isOrdinaryObject(value, Object.keys(value))).toBe(false);
        }
      }
    }
  });

  test("a built-in is refused after some of its own properties were deleted", () => {
    for (const make of Object.values(builtins)) {
      for (const deleted of [1, 3, 7]) {
        const value = Object.setPrototypeOf(make(), Object.prototype) as Record<string, number>;
        for (let i = 0; i <= deleted; i++) value[`p${i}`] = i;
        for (let i = 0; i < deleted; i++) delete value[`p${i}`];
        encodeError(value, { shared: [] });
      }
    }
  });

  test("a built-in with the prototype of an unrelated built-in is refused", () => {
    for (const [name, make] of Object.entries(builtins)) {
      for (const [other, makeOther] of Object.entries(builtins)) {
        const prototype = Object.getPrototypeOf(makeOther()) as object;
        const value = Object.setPrototypeOf(make(), prototype) as object;
        if (prototype === Object.getPrototypeOf(make())) continue;
        const areErrors = Error.isError(value) && Error.isError(makeOther());
        const areBytes = name === "Uint8Array" && other === "Buffer";
        if (areErrors || areBytes) continue;
        if (name === "Buffer" && other === "Uint8Array") continue;
        expect(() => encodeAll([name, other, value])).toThrow("can't be encoded");
      }
    }
  });

  test("an array is refused, and the error says how to restore its prototype", () => {
    for (const prototype of [Object.prototype, null, Map.prototype, Point.prototype, { a: 1 }]) {
      const { message } = encodeError([Object.setPrototypeOf([1, 2], prototype)]);
      expect(message).toContain("Object.setPrototypeOf(value, Array.prototype)");
    }
  });

  test("the error names the path, the class and how to restore the prototype", () => {
    const error = encodeError({ a: [Object.setPrototypeOf(new Map([[1, 2]]), Object.prototype)] });
    expect(error.path).toBe("$.a[0]");
    expect(error.message).toContain("Object.setPrototypeOf(value, Map.prototype)");
  });
});

describe("an own property that shadows a built-in one does not mislead the encoder", () => {
  const shadows =
    "byteLength buffer length size constructor byteOffset flags source global sticky name message type lastModified href forEach entries getTime valueOf toString resizable detached maxByteLength growable epochNanoseconds calendarId";

  for (const [name, make] of Object.entries(builtins)) {
    test(name, async () => {
      for (const key of shadows.split(" ")) {
        const value = make();
        const known = Object.getOwnPropertyDescriptor(value, key);
        if (known !== undefined || name === "SharedArrayBuffer") continue;
        Object.defineProperty(value, key, { value: 3, configurable: true, writable: true });
        const shared: SharedArrayBuffer[] = [];
        const back = decode(await encodeAsync([value], { shared }), { shared }) as [object];
        expect(Object.getOwnPropertyDescriptor(back[0], key)?.value).toBe(3);
        Reflect.deleteProperty(back[0], key);
        const alone = decode(await encodeAsync([make()], { shared }), { shared }) as [object];
        expectSame(back, alone);
      }
    });
  }

  test("views round-trip when they or their buffers have such properties", () => {
    const growing = new ArrayBuffer(8, { maxByteLength: 16 });
    const views = [new Uint8Array(growing), new Uint16Array(growing, 2, 1), new DataView(growing, 1)];
    const plain = decode(encode(views)) as typeof views;
    for (const view of views) {
      for (const key of ["buffer", "byteOffset", "byteLength", "length"])
        Object.defineProperty(view, key, { value: 1 });
    }
    const back = decode(encode(views)) as typeof views;
    const byteLength = Object.getOwnPropertyDescriptor(DataView.prototype, "byteLength")!.get!;
    expect(byteLength.call(back[2])).toBe(plain[2]!.byteLength);
    expect([...Uint8Array.prototype.values.call(back[0])]).toEqual([...(plain[0] as Uint8Array)]);
    const below = new Float64Array([1, 2, 3]);
    for (const key of ["byteLength", "resizable", "detached"]) Object.defineProperty(below.buffer, key, { value: 1 });
    expect(decode(encode(Array.from({ length: 20 }, () => below)))).toEqual(Array.from({ length: 20 }, () => below));
  });
});

test("the error for a view that lost its prototype names the view's class", () => {
  for (const view of [new Uint8Array(1), new Float64Array(1), new DataView(new ArrayBuffer(1))]) {
    const { name } = view.constructor;
    Object.setPrototypeOf(view, Object.prototype);
    expect(() => encode(view)).toThrow(`${name}.prototype`);
  }
});

// Node.js gives the errors of each code a prototype of their own.
describe("Node.js errors with a code", () => {
  const causes: [string, () => unknown][] = [
    ["ERR_INVALID_ARG_TYPE", () => Buffer.alloc("x" as never)],
    ["ERR_OUT_OF_RANGE", () => Buffer.alloc(-1)],
    ["ERR_ENCODING_INVALID_ENCODED_DATA", () => new TextDecoder("utf-8", { fatal: true }).decode(Uint8Array.of(255))],
    ["ABORT_ERR", () => setTimeout(10, 0, { signal: AbortSignal.abort() })],
  ];
  for (const [code, cause] of causes) {
    test(`${code} keeps its name, code, message and stack`, async () => {
      const thrown = (await (async () => cause())().catch(error => error)) as Error & { code: string };
      expect(thrown.code).toBe(code);
      let back = thrown;
      for (let i = 0; i < 2; i++) {
        back = decode(encode(back)) as typeof thrown;
        expect([back.name, back.code, back.message, back.stack]).toEqual([
          thrown.name,
          code,
          thrown.message,
          thrown.stack,
        ]);
        expect([back instanceof Error, Object.keys(back)]).toEqual([true, Object.keys(thrown)]);
        if (thrown instanceof TypeError) expect(back).toBeInstanceOf(TypeError);
      }
      const more = Object.assign(thrown, { path: "/a" });
      expect(decode(encode([more, more]))).toMatchObject([{ code, path: "/a" }, { code }]);
    });
  }

  test("an error whose prototype belongs to no class becomes a plain one, unless `plainErrors` is false", () => {
    const prototype = Object.assign(Object.create(TypeError.prototype), { code: "E_MINE", toString: () => "mine" });
    const error = Object.setPrototypeOf(new TypeError("x"), prototype);
    const back = decode(encode(error)) as Error & { code: string };
    expect([back.constructor, back.message, back.code]).toEqual([TypeError, "x", "E_MINE"]);
    expect(() => encode(error, { plainErrors: false })).toThrow("its prototype does not belong to a class");
  });
});

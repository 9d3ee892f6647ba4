import { describe, expect, test } from "bun:test";
import { type CpuInfo, cpus } from "node:os";
import { type DecodeError, decode, encode, register, unregister } from "../../../src/codec/index.ts";
import { decodeError, encodeError } from "../refused.ts";
import { holed } from "../values.ts";

describe("errors of encode", () => {
  class Lock {
    held = true;
  }
  function named() {}

  const imitated = {
    "a Map": Map,
    "a Set": Set,
    "a Date": Date,
    "a view": Float64Array,
    "an ArrayBuffer": ArrayBuffer,
    "a TypeError": TypeError,
    "a RegExp": RegExp,
    "a URL": URL,
    "a Number": Number,
  };

  const refused: [string, unknown, string][] = [
    ["a function", () => 1, "functions and classes are not data"],
    ["a named function", named, "functions and classes are not data"],
    ["a class", Lock, "functions and classes are not data"],
    ["a symbol", Symbol("s"), "Symbol.for()"],
    ["a symbol as a key", { [Symbol("s")]: 1 }, "Symbol.for()"],
    ["a WeakMap", new WeakMap(), "use a Map, a Set or the target object instead"],
    ["a WeakSet", new WeakSet(), "use a Map, a Set or the target object instead"],
    ["a WeakRef", new WeakRef({}), "use a Map, a Set or the target object instead"],
    ["a Promise", Promise.resolve(1), "await it first"],
    ["an object of an unregistered class", new Lock(), "plain object"],
    ["an object of a Map subclass", new (class Registry extends Map {})(), "plain object"],
    ["an object of an Array subclass", new (class Queue extends Array {})(), "plain object"],
    ["an array without prototype", Object.setPrototypeOf([1], null), "plain object"],
    ["an object of a Uint8Array subclass", new (class Pixels extends Uint8Array {})(4), "plain object"],
    ["a generator", (function* () {})(), "native state"],
    ["an iterator", [].values(), "native state"],
    ["a Proxy of an object of an unregistered class", new Proxy(new Lock(), {}), "plain object"],
    ["a SharedArrayBuffer", new SharedArrayBuffer(8), ".slice()"],
    ["a view on a SharedArrayBuffer", new Uint8Array(new SharedArrayBuffer(8)), ".slice()"],
    ["a view past the end of its shrunk buffer", outOfBounds(), "has shrunk"],
    [
      "an object that inherits from a plain object",
      Object.create({ a: 1 }),
      "an object can't be encoded: its prototype does not belong to a class",
    ],
    ["a Blob", new Blob(["x"]), "encodeAsync()"],
    ["a native function", Math.max, "native or bound"],
    ["a bound function", named.bind(null), "a native or bound function"],
    ["a MessagePort", new MessageChannel().port1, "native state"],
    ["an AbortSignal", new AbortController().signal, "native state"],
    ["a formatter", new Intl.NumberFormat(), "native state"],
    ["a finalization registry", new FinalizationRegistry(() => {}), "native state"],
    ["a Proxy around a Map", new Proxy(new Map(), {}), "it has the prototype of this class, but not its data"],
    ["a Map without its prototype", Object.setPrototypeOf(new Map(), null), "lost its prototype"],
    ["a detached ArrayBuffer", detached().buffer, "detached"],
    ["a view on a detached ArrayBuffer", detached(), "detached"],
    ["a reference", { [Symbol.for("plasmid.ref")]: true }, "put it into a store"],
    ...Object.entries(imitated).map(([name, { prototype }]): [string, unknown, string] => [
      `an object with only the prototype of ${name}`,
      Object.create(prototype),
      "it has the prototype of this class, but not its data",
    ]),
  ];

  for (const [name, value, remedy] of refused) {
    test(`${name} is refused at any depth, with its path and a remedy`, () => {
      expect(encodeError(value).path).toBe("$");
      expect(encodeError(value).message).toContain(remedy);
      expect(encodeError({ workers: [1, 2, 3, { lock: value }] }).path).toBe("$.workers[3].lock");
      let deep: unknown = { last: value };
      for (let i = 0; i < 1000; i++) deep = i % 2 === 0 ? [deep] : new Set([deep]);
      expect(encodeError(deep).path).toMatch(/^\$(\.values\(\)\[0\]\[0\]){10}…\(961 steps\)….*\[0\]\.last$/);
    });
  }

  test("the prototype of a built-in class is refused", () => {
    const prototypes = [
      Map,
      Date,
      URL,
      Blob,
      Promise,
      DOMException,
      TypeError,
      Uint8Array,
      Array,
      Buffer,
      Object,
      Headers,
    ];
    for (const { name, prototype } of prototypes) {
      const error = encodeError({ prototype });
      expect([error.path, error.message]).toEqual([
        "$.prototype",
        expect.stringContaining(`it is the prototype of the built-in class ${name}, not an instance`),
      ]);
    }
    expect(encodeError({ all: Map.prototype }, { standard: true }).path).toBe("$.all");
  });

  test("an error of an unregistered class becomes a plain one, unless `plainErrors` is false", async () => {
    class HttpError extends TypeError {
      status = 404;
      readonly #secret = 1;
      get code() {
        return this.#secret;
      }
    }
    class Renamed extends Error {
      override name = "Other";
    }
    class Aborted extends DOMException {}
    const missing = await import(`${import.meta.dir}/no-such-file.ts`).catch((error: unknown) => error);
    const inner = new HttpError("inner");
    const errors = [
      new HttpError("a", { cause: inner }),
      new Renamed("b"),
      new Aborted("c", "AbortError"),
      missing,
      new RangeError("d"),
    ] as Error[];
    const back = decode(encode(errors, { plainErrors: true })) as (Error & { code?: unknown; status?: number })[];
    expect(back.map(error => [error.constructor, error.name])).toEqual([
      [TypeError, "HttpError"],
      [Error, "Other"],
      [DOMException, "AbortError"],
      [Error, "ResolveMessage"],
      [RangeError, "RangeError"],
    ]);
    expect(back.map(error => [error.message, error.stack])).toEqual(errors.map(error => [error.message, error.stack]));
    expect([back[0]!.status, back[0]!.code, (back[0]!.cause as Error).name]).toEqual([404, 1, "HttpError"]);
    expect((decode(encode(errors)) as Error[]).map(error => error.name)).toEqual(errors.map(error => error.name));
    for (const error of errors.slice(1, 4))
      expect(encodeError(error, { plainErrors: false }).message).toContain("{ plainErrors: true }");
  });

  test("the error message names the path, the type and the remedy", () => {
    expect(encodeError({ workers: [{ lock: new Lock() }] }).message).toBe(
      '$.workers[0].lock: Lock object can\'t be encoded: its class is not registered; call register("Lock", Lock) on both sides ' +
        '(pass value.constructor if it is not exported) or registerSerializer(Lock, …), give it a method Symbol.for("plasmid.reduce"), or copy its data to a plain object',
    );
  });

  test("the error for a class with #private fields does not suggest register(), which would not help", () => {
    class Secret {
      #key = 1;
      get key() {
        return this.#key;
      }
    }
    const { message } = encodeError(new Secret());
    expect(message).toContain("its class has #private fields");
    expect(message).not.toContain("register(");
  });

  test("the error says when a different class with the same name is registered", () => {
    const copies = [0, 1].map(() => class Coin {}) as unknown as [typeof Object, typeof Object];
    register("Coin", copies[0]);
    expect(encodeError(new copies[1]()).message).toContain("its class is not the Coin that is registered");
    unregister("Coin");
    expect(encodeError(new copies[1]()).message).toContain("its class is not registered");
  });

  test("the error has the exact path through every kind of container", () => {
    const bad = () => 1;
    const sparse: unknown[] = [];
    sparse[200_000] = bad;
    const key = {};
    const cases: [unknown, string][] = [
      [holed(3, { 0: 0, 2: bad }), "$[2]"],
      [{ "odd key": bad }, '$["odd key"]'],
      [{ __proto__: null, a: bad }, "$.a"],
      [new Map([["k", bad]]), '$.get("k")'],
      [new Map([[7, bad]]), "$.get(7)"],
      [new Map([[bad, 7]]), "$.keys()[0]"],
      [
        new Map<unknown, unknown>([
          [1, 1],
          [key, bad],
        ]),
        "$.values()[1]",
      ],
      [new Set([1, bad]), "$.values()[1]"],
      [sparse, "$[200000]"],
      [[{ a: 1 }, new Map([["x", [new Set([{ b: bad }])]]])], '$[1].get("x")[0].values()[0].b'],
    ];
    for (const [value, path] of cases) expect(encodeError(value).path).toBe(path);
  });

  test("the error names the first unencodable value, past shared objects and cycles", () => {
    const ring: Record<string, unknown> = { a: 1 };
    ring.ring = ring;
    expect(encodeError([ring, ring, { x: ring, f: () => 1 }, Symbol("later")]).path).toBe("$[2].f");
  });

  test("a getter that returns a new function on each read is found by its path", () => {
    expect(
      encodeError({
        a: 1,
        b: {
          get c() {
            return () => 1;
          },
        },
      }).path,
    ).toBe("$.b.c");
  });

  test("a revoked Proxy is refused with its path", () => {
    const objects = Proxy.revocable({}, {});
    const functions = Proxy.revocable(() => 1, {});
    objects.revoke();
    functions.revoke();
    let deep: unknown = objects.proxy;
    for (let i = 0; i < 1000; i++) deep = [deep];
    for (const proxy of [objects.proxy, functions.proxy]) {
      const error = encodeError({ a: [1, proxy] });
      expect(error.path).toBe("$.a[1]");
      expect(error.message).toContain("a revoked Proxy can't be encoded");
    }
    expect(encodeError(objects.proxy)).toMatchObject({ path: "$", cause: expect.any(TypeError) });
    expect(encodeError(deep).message).toContain("a revoked Proxy can't be encoded");
  });

  test("a reduce method that throws causes an error with its path and the thrown value as the cause", () => {
    for (const mine of [new TypeError("mine"), new RangeError("mine"), Symbol("mine"), Object.create(null)]) {
      const thrower = {
        [Symbol.for("plasmid.reduce")]() {
          throw mine;
        },
      };
      const error = encodeError({ list: [0, new Map([["k", thrower]])] });
      expect(error.path).toBe('$.list[1].get("k")');
      expect(error.message).toContain("its reduce throws");
      expect(error.cause).toBe(mine);
    }
  });

  test("a method that a getter deletes on first read is harmless, as in os.cpus()", () => {
    const lazy = () => ({
      get model() {
        Object.defineProperty(this, "model", { value: "m1", enumerable: true });
        Reflect.deleteProperty(this, "toJSON");
        return "m1";
      },
      toJSON: () => "m1",
    });
    expect(decode(encode([lazy(), lazy()]))).toEqual([{ model: "m1" }, { model: "m1" }] as never);
    const [cpu] = decode(encode(cpus())) as CpuInfo[];
    expect(cpu!.model).toBe(cpus()[0]!.model);
  });

  test("encode throws the error of a getter unchanged", () => {
    const mine = new TypeError("mine");
    const value = {
      get a() {
        throw mine;
      },
    };
    for (const one of [
      value,
      [value],
      new Map([[1, value]]),
      Object.create(null, {
        a: {
          get() {
            throw mine;
          },
          enumerable: true,
        },
      }),
    ]) {
      let caught: unknown;
      try {
        encode(one);
      } catch (error) {
        caught = error;
      }
      expect(caught).toBe(mine);
    }
  });

  test("the next message after a refused value is encoded correctly", () => {
    for (let i = 0; i < 3; i++) {
      encodeError([{}, {}, {}, {}, {}, {}, {}, {}, {}, new Uint8Array(9), () => 1]);
      expect(encode([{ a: 1 }, [2]]).toHex()).toBe("9281a161019102");
    }
  });
});

describe("an invalid message is refused with offset and path", () => {
  const cases: [string, number, string, string][] = [
    ["", 0, "$", "cut off"],
    ["c1", 0, "$", "reserved MessagePack byte"],
    ["0102", 1, "$", "trailing bytes"],
    ["81a161", 3, "$.a", "cut off"],
    ["82a16101a16292c0c1", 8, "$.b[1]", "reserved MessagePack byte"],
    ["93010203ff", 4, "$", "trailing bytes"],
    ["dc000501", 2, "$", "5 elements exceed"],
    ["ddffffffff01", 4, "$", "4294967295 elements"],
    ["df80000000", 4, "$", "4294967296 elements"],
    ["91a5616263", 2, "$[0]", "cut off"],
    ["94a3616161d9", 6, "$[1]", "cut off"],
    ["c6ffffffff00", 5, "$", "cut off"],
    ["92c0a2ff61", 3, "$[1]", "invalid UTF-8"],
    ["91d40002", 3, "$[0]", "unknown constant 2"],
    ["d40001", 2, "$", "a hole outside of an array"],
    ["81a161d40001", 5, "$.a", "a hole outside of an array"],
    ["d40300", 2, "$", "without a graph header"],
    ["91d40400", 3, "$[0]", "reference 0 is not among the 0 given"],
    ["92c0d44200", 2, "$[1]", "unknown extension type 66"],
    ["d480 00", 0, "$", "unknown extension type -128"],
    ["c7037f04c0c0", 3, "$", "format version 4"],
    ["c7037f03c0c0", 0, "$", "the envelope of format 3 is truncated"],
    ["c9000000077f030000000001c0", 0, "$", "the envelope of format 3 is truncated"],
    ["c9000000077f030200000000c0", 7, "$", "unknown envelope flags 2"],
    ["c7037f02c0c0", 4, "$", "unknown header flags 192"],
    ["c7097f01c0", 0, "$", "graph header declares 9 bytes"],
    ["91c7027f01c0", 1, "$[0]", "a graph header is valid only at the start"],
    ["c7057f0191d40305", 7, "$[0]", "refers to object 5, but only 1 came before"],
    ["c7087f01c70518000000", 0, "$", ""],
    ["d7ffffffffffffffffff", 2, "$", "nanoseconds"],
    ["c70cff000000007fffffffffffffff", 3, "$", "outside the range of Date"],
    ["d5ff0000", 2, "$", "a timestamp has 4, 8 or 12 bytes"],
    ["c70014", 3, "$", "a view without its kind"],
    ["d41463", 2, "$", "unknown kind of view 99"],
    ["d514 0900", 2, "$", "not a whole number of elements"],
    ["c7041501 8101", 0, "$", ""],
    ["c70215 9101", 3, "$", "extension type 21 must contain a map"],
    ["c70216 8101", 3, "$", "extension type 22 must contain an array"],
    ["c70316 910102", 0, "$", "don't match the declared size"],
    ["c7051581a16bc101", 6, '$.get("k")', "reserved MessagePack byte"],
    ["c7031581c1ff", 4, "$.keys()[0]", "reserved MessagePack byte"],
    ["c7031692 01c1", 5, "$.values()[1]", "reserved MessagePack byte"],
    ["c703178101 02", 3, "$", "invalid contents for extension type 23"],
    ["c7051782a16101c1", 7, "$", "reserved MessagePack byte"],
  ];

  for (const [hex, offset, path, message] of cases) {
    test(`${hex === "" ? "nothing" : hex}: ${message}`, () => {
      const error = decodeError(hex);
      expect(error.message).toContain(message);
      if (message !== "") expect([error.offset, error.path]).toEqual([offset, path]);
      expect(error.message).toContain(`byte ${error.offset}, at ${error.path}`);
    });
  }

  test("the offset counts from the start of the message, not of its memory", () => {
    const memory = Uint8Array.fromHex("ffffff91c1ff");
    try {
      decode(memory.subarray(3, 5));
      expect.unreachable();
    } catch (error) {
      expect((error as DecodeError).offset).toBe(1);
    }
  });

  test("a path of 5,000 steps is shortened", () => {
    const bytes = new Uint8Array(5001).fill(0x91);
    bytes[5000] = 0xc1;
    const error = decodeError(bytes.toHex());
    expect(error.offset).toBe(5000);
    expect(error.path).toMatch(/^\$(\[0\])+…\(\d+ steps\)…(\[0\])+$/);
  });
});

function detached(): Uint8Array {
  const view = new Uint8Array(8);
  view.buffer.transfer();
  return view;
}

function outOfBounds(): Uint8Array {
  const buffer = new ArrayBuffer(8, { maxByteLength: 8 });
  const view = new Uint8Array(buffer, 4, 4);
  buffer.resize(2);
  return view;
}

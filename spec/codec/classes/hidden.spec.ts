import { describe, expect, test } from "bun:test";
import { decode, encode, inspectSerializability } from "../../../src/codec/index.ts";
import { encodeError } from "../refused.ts";

const round = <T>(value: T): T => decode(encode(value)) as T;

/** Adds non-enumerable properties to an object, as proxies and state libraries do. */
function withHidden<T extends object>(object: T, hidden: Record<PropertyKey, unknown>): T {
  for (const key of Reflect.ownKeys(hidden)) Object.defineProperty(object, key, { value: Reflect.get(hidden, key) });
  return object;
}

describe("a non-enumerable property that cannot be encoded is left out", () => {
  const lock = () => 1;
  const cases: [string, Record<PropertyKey, unknown>][] = [
    ["an object under an unregistered symbol", { [Symbol("x")]: {} }],
    ["a function under a symbol", { [Symbol.for("run")]: lock }],
    ["an unregistered symbol", { mark: Symbol("x") }],
    ["a Promise", { [Symbol.for("spec")]: Promise.resolve(1) }],
    ["an object with a deeply nested function", { admin: { list: [1, new Map([["k", { lock }]])] } }],
    ["an object of an unregistered class", { admin: new (class Lock {})() }],
  ];

  for (const [name, hidden] of cases) {
    test(name, () => {
      for (const make of [() => ({ a: 1 }), () => [1], () => new Map([["a", 1]]), () => new Date(1)]) {
        const value = withHidden(make(), hidden);
        const back = round([value, value]);
        expect(back[0]).toBe(back[1]!);
        expect(back[0]).toEqual(make());
        expect(Reflect.ownKeys(back[0]!)).toEqual(Reflect.ownKeys(make()));
        expect(Reflect.ownKeys(round(Object.freeze(withHidden(make(), hidden))))).toEqual(Reflect.ownKeys(make()));
      }
    });
  }

  test("an encodable non-enumerable property is kept beside unencodable ones", () => {
    const value = withHidden({ a: 1 }, { kept: { b: [2] }, [Symbol.for("kept")]: 3, lost: { lock }, [Symbol("x")]: 4 });
    const back = round(value);
    expect(Reflect.ownKeys(back)).toEqual(["a", "kept", Symbol.for("kept")]);
    expect(Object.getOwnPropertyDescriptor(back, "kept")).toMatchObject({ value: { b: [2] }, enumerable: false });
  });

  test("a non-enumerable accessor that throws is left out", () => {
    const value = Object.defineProperty({ a: 1 }, "b", {
      get() {
        throw new Error("not now");
      },
    });
    expect(Reflect.ownKeys(round(value))).toEqual(["a"]);
  });

  test("a cycle through non-enumerable properties survives without the unencodable properties of its objects", () => {
    const inner = withHidden({ name: "inner" }, { lost: { lock } });
    const value = withHidden({ name: "outer" }, { inner, lost: [{ lock }] });
    Object.defineProperty(inner, "outer", { value });
    const back = round(value) as typeof value & { inner: typeof inner & { outer: object } };
    expect(back.inner.name).toBe("inner");
    expect(back.inner.outer).toBe(back);
    expect([Object.hasOwn(back, "lost"), Object.hasOwn(back.inner, "lost")]).toEqual([false, false]);
  });

  test("a chain of 5,000 objects survives when each has an unencodable property", () => {
    let chain: object | null = null;
    for (let i = 0; i < 5_000; i++) chain = withHidden({ i }, { next: chain, lost: { lock } });
    let length = 0;
    for (let at = round(chain) as { next?: object } | null; at; at = (at.next ?? null) as typeof at) length++;
    expect(length).toBe(5_000);
  });

  test("an unencodable enumerable property is refused with its path", () => {
    expect(encodeError([withHidden({ a: 1 }, { lost: { lock } }), { lock }]).path).toBe("$[1].lock");
    expect(encodeError({ [Symbol("x")]: 1 }).message).toContain("Symbol.for()");
  });

  test("inspectSerializability does not report an unencodable non-enumerable property", () => {
    const value = withHidden({ a: 1 }, { lost: { promise: Promise.resolve(1) } });
    expect(inspectSerializability(value, { stream: null }).failures).toEqual([]);
  });
});

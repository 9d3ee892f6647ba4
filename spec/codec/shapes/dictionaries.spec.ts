import { describe, expect, test } from "bun:test";
import { decode, encode } from "../../../src/codec/index.ts";
import { encodeIn } from "../in-format.ts";
import { encodeError } from "../refused.ts";
import { expectSame } from "../same.ts";

const copy = (value: unknown) => decode(encode(value)) as Record<string, unknown>;

// Each size takes another path: a record, a dictionary by its keys, and a dictionary by its size estimate.
describe.each([128, 129, 1000])("an object of %d keys", count => {
  const dictionary = (): Record<string, unknown> =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`key ${i}`, i % 3 === 0 ? undefined : { i }]));

  test.each<[string, (object: Record<string, unknown>) => unknown]>([
    ["nothing else", object => object],
    ["indexes", object => Object.assign(object, { 7: "seven", 100000: "far" })],
    ["a cycle", object => Object.assign(object, { "key 1": object, "key 4": object["key 2"] })],
    ["a symbol key", object => Object.assign(object, { [Symbol.for("extra")]: 1 })],
    ["a non-enumerable property", object => Object.defineProperty(object, "hidden", { value: 1 })],
    ["no room for more", Object.preventExtensions],
    ["frozen properties", Object.freeze],
  ])("with %s survives", (_, change) => {
    const value = change(dictionary());
    expectSame(copy(value), value);
    expectSame(decode(encodeIn(1, value)), value);
  });

  test("has its keys written once, however often they recur", () => {
    const value = { a: dictionary(), b: dictionary(), c: dictionary(), after: [{ i: -1 }] };
    const bytes = encode(value);
    expectSame(decode(bytes), value);
    expect(Buffer.from(bytes).toString("latin1").split("key 127")).toHaveLength(2);
  });

  test("keeps keys and values together if a getter deletes a property", () => {
    const value = dictionary();
    Object.defineProperty(value, "key 1", { get: () => delete value["key 2"], enumerable: true });
    const result = copy(value);
    expect([result["key 1"], result["key 2"], result["key 4"]]).toEqual([true, undefined, { i: 4 }]);
  });

  test("keeps keys and values together if a Proxy changes their order", () => {
    const keys = Object.keys(dictionary());
    expect(copy(new Proxy(dictionary(), { ownKeys: () => [...keys.reverse()] }))).toEqual(dictionary());
  });

  test("is refused if it is a Map that lost its prototype", () => {
    const value = Object.setPrototypeOf(Object.assign(new Map([[1, 2]]), dictionary()), Object.prototype);
    expect(encodeError(value).message).toContain("a Map that lost its prototype");
  });

  test("has the path of an unsupported value in its error", () => {
    expect(encodeError({ ...dictionary(), "key 5": new WeakMap() }).path).toBe('$["key 5"]');
  });
});

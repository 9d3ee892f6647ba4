// Canaries: if one fails, this Bun reveals native classes differently. Review src/runtime/values/native-class.ts.

import { expect, test } from "bun:test";
import { nativeClassOf, wrongReceiverTest } from "../../src/runtime/values/native-class.ts";

test("jscDescribe names the native class, whatever the prototype", () => {
  expect(nativeClassOf(Object.setPrototypeOf(new WeakMap(), null))).toBe("WeakMap");
});

test("every kind of Intl object is recognized without its prototype", () => {
  const segments = new Intl.Segmenter().segment("text");
  const classes = Object.getOwnPropertyNames(Intl).filter(name => /^[A-Z]/.test(name));
  const options = (name: string) => (name === "DisplayNames" ? { type: "region" } : {});
  const objects = classes.map(name => new (Reflect.get(Intl, name))("en", options(name)));
  for (const object of [...objects, segments[Symbol.iterator](), segments]) {
    expect(nativeClassOf(Object.setPrototypeOf(object, Object.prototype))).toBe("Intl");
    expect(nativeClassOf(Object.assign(object, { a: 1 }))).toBe("Intl");
  }
});

test("objects without native state have no native class", () => {
  for (const object of [{}, { a: 1 }, new (class {})(), new Proxy({}, {}), process.env, import.meta]) {
    expect(nativeClassOf(object)).toBeNull();
  }
});

const INSPECT = Symbol.for("nodejs.util.inspect.custom");

test.each<[string, object]>([
  ["URL", new URL("https://example.com/")],
  ["URLSearchParams", new URLSearchParams("a=1")],
])("a method of %s ignores a wrong receiver instead of throwing", (_, instance) => {
  const isWrong = wrongReceiverTest(Reflect.get(instance, INSPECT));
  expect(isWrong({})).toBe(true);
  expect(isWrong(instance)).toBe(false);
});

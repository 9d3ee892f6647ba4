// No frozenness is stored: a read is a copy that can be modified.

import { describe, expect, test } from "bun:test";
import { attempt } from "../../../src/base/attempt.ts";
import { forgetClasses } from "../../../src/codec/functions/class-copies.ts";
import { decode, encode } from "../../../src/codec/index.ts";
import { deepFreeze } from "../../../src/codec/registry/freeze.ts";
import { SharedList } from "../../../src/collections/index.ts";
import { expectSame } from "../same.ts";
import { Point, Registry } from "../sample-classes.ts";

const hidden = () => Object.defineProperty({ [Symbol.for("key")]: 1 }, "hidden", { value: [1] });

const VALUES: Record<string, () => object> = {
  record: () => ({ id: 1, tags: ["a"], at: new Date(5) }),
  dictionary: () => Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`key ${i}`, i])),
  "object without a prototype": () => Object.assign(Object.create(null), { a: 1 }),
  "object with hidden properties": hidden,
  instance: () => new Point(1, 2),
  "empty array": () => [],
  "long array": () => Array.from({ length: 100 }, (_, i) => i + 0.5),
  "array with a name": () => Object.assign([1], { unit: "m" }),
  "list of records": () => Array.from({ length: 100 }, (_, id) => ({ id, at: new Date(id) })),
  Map: () => new Map([[1, { a: 1 }]]),
  "subclass of Map": () => new Registry([[1, 2]]),
  Set: () => new Set([1]),
  Date: () => new Date(1),
  RegExp: () => /a/i,
  URL: () => new URL("https://example.com/a?b=1"),
  URLSearchParams: () => new URLSearchParams("a=1"),
  Headers: () => new Headers({ a: "1" }),
  error: () => Object.assign(new TypeError("no"), { status: 1 }),
};

/** Lists what cannot be changed in an object itself. */
function locksOf(object: object): PropertyKey[] {
  const isLocked = (key: string | symbol) => {
    const { writable, configurable } = Object.getOwnPropertyDescriptor(object, key)!;
    return writable === false || !(configurable || key === "length" || key === "lastIndex");
  };
  return Object.isExtensible(object) ? Reflect.ownKeys(object).filter(isLocked) : ["extensible"];
}

describe.each(Object.entries(VALUES))("a locked %s", (_, make) => {
  test.each([Object.freeze, Object.seal, Object.preventExtensions, deepFreeze])(
    "is written like any other, after %p",
    lock => {
      const options = { errorStacks: false };
      const bytes = encode(lock(make()), options);
      expect(bytes.toHex()).toBe(encode(make(), options).toHex());
      expect(locksOf(decode(bytes) as object)).toEqual([]);
    },
  );

  test("is read from a collection as a copy that can be modified", () => {
    const read = SharedList.from([deepFreeze(make())]).at(0)!;
    expectSame(read, make());
    expect(locksOf(read)).toEqual([]);
  });
});

describe.each([false, true])("guards with enumerable: %p", enumerable => {
  /** What immer's `freeze` does. Its older versions assign the guards. */
  function guarded<T extends object>(collection: T): T {
    const value = () => expect.unreachable("a guard was called");
    for (const key of ["set", "add", "clear", "delete"]) Object.defineProperty(collection, key, { value, enumerable });
    return Object.freeze(collection);
  }

  test.each([false, true])("are not part of a frozen Map or Set, with code: %p", code => {
    const state = () => ({
      users: new Map([[1, "a"]]),
      seen: new Set([1]),
      own: Object.assign(new Registry(), { n: 1 }),
    });
    const { users, seen, own } = state();
    const bytes = encode({ users: guarded(users), seen: guarded(seen), own: guarded(own) }, { code });
    const read = decode(bytes, { code }) as ReturnType<typeof state>;
    expectSame(read, state());
    expect([read.users.set(2, "b").size, read.seen.add(2).size]).toEqual([2, 2]);
  });
});

test("a property with the name of a guard is kept if it is data, or its Map is not frozen", () => {
  expect(decode(encode(Object.freeze(Object.assign(new Map(), { add: 1 }))))).toHaveProperty("add", 1);
  expect(() => encode(Object.assign(new Map(), { set: () => {} }))).toThrow("$.set");
});

test("a frozen class that is sent as code can be modified", () => {
  const Counter = new Function("return class Counter { static count = 1; }")();
  Object.freeze(Counter.prototype);
  const bytes = encode(Object.freeze(Counter), { code: true });
  forgetClasses();
  const copy = decode(bytes, { code: true }) as { count: number; prototype: object };
  expect([++copy.count, Counter.count, Object.isExtensible(copy.prototype)]).toEqual([2, 1, true]);
});

test("the guards that release 0.9 stored with a shared URL are skipped", () => {
  const url = decode(
    Uint8Array.fromHex(
      "c90000008f0bdc0018c90000000e3091ac68747470733a2f2f612e622fc003aa31313131313131313131a468726566ac68747470733a2f2f612e622fa870726f746f636f6ca668747470733aa8757365726e616d65a0a870617373776f7264a0a4686f7374a3612e62a8686f73746e616d65a3612e62a4706f7274a0a8706174686e616d65a12fa6736561726368a0a468617368a0",
    ),
  ) as URL;
  url.pathname = "/b";
  expect([String(url), Object.getOwnPropertyNames(url)]).toEqual(["https://a.b/b", []]);
});

// Finds a mutator that a type has not declared, such as one that a new version of a runtime adds.
test.each(["Map", "Set", "Date", "RegExp", "URL", "URLSearchParams", "Headers"])(
  "no method or setter changes a shared %s",
  name => {
    const shared = deepFreeze(VALUES[name]!());
    for (const key of Object.getOwnPropertyNames(Object.getPrototypeOf(shared))) {
      for (const args of [
        ["a", "2"],
        [1, 2],
        [2, () => 2],
      ])
        attempt(() => Reflect.get(shared, key).apply(shared, args));
      attempt(() => Reflect.set(shared, key, "2"));
      expect([key, encode(shared).toHex()]).toEqual([key, encode(VALUES[name]!()).toHex()]);
    }
  },
);

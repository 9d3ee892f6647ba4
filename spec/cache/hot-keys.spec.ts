import { expect, test } from "bun:test";
import { Template } from "../../src/cache/template.ts";
import { register, registerSerializer } from "../../src/codec/index.ts";
import fc from "../support/fast-check.ts";
import { cleanUpAfterEach, freshCache, sameCache } from "./caches.ts";

cleanUpAfterEach();

/** More reads than a key needs to be kept. */
const READS = 200;

function readOften<T>(read: () => T): T[] {
  return Array.from({ length: READS }, read);
}

test("each read of a hot key returns a separate copy", () => {
  const cache = freshCache<{ users: { tags: string[] }[] }>();
  const page = { users: [{ tags: ["a"] }, { tags: [] }] };
  cache.set("page", page);
  for (let i = 0; i < READS; i++) {
    const value = cache.get("page")!;
    expect(value).toStrictEqual(page);
    value.users[0]!.tags.push("changed");
    value.users.pop();
  }
});

test("a hot key follows changes by another cache object immediately", () => {
  const cache = freshCache<{ n: number }>();
  const other = sameCache<{ n: number }>(cache);
  const changes: [change: () => unknown, expected: { n: number } | undefined][] = [
    [() => other.set("key", { n: 2 }), { n: 2 }],
    [() => other.delete("key"), undefined],
    [() => other.expire("key"), undefined],
    [() => other.deleteByTag("tag"), undefined],
    [() => other.clear(), undefined],
  ];
  for (const [change, expected] of changes) {
    other.set("key", { n: 1 }, { tags: ["tag"] });
    expect(readOften(() => cache.get("key")).at(-1)).toEqual({ n: 1 });
    change();
    expect(cache.get("key")).toEqual(expected!);
  }
});

test("a value that is not a plain tree is decoded each time", () => {
  const part = { a: 1 };
  const holed: number[] = [];
  holed[2] = 1;
  const values = [
    { first: part, second: part },
    { made: new Date(1) },
    { rows: new Uint8Array(2) },
    Object.freeze({ a: 1 }),
    Object.assign(Object.create(null), { a: 1 }),
    Object.defineProperty({}, "hidden", { value: 1 }),
    { [Symbol.for("key")]: 1 },
    Object.assign([1], { named: 1 }),
    Object.assign([], { 1: 1, named: 1 }),
    holed,
    Object.defineProperty([1], "length", { writable: false }),
    Array.from({ length: 1000 }, () => 0),
  ];
  for (const value of values) expect([value, Template.of({ value })]).toEqual([value, undefined]);
  const cache = freshCache<{ first: object; second: object }>();
  cache.set("twice", { first: part, second: part });
  expect(readOften(() => cache.get("twice")!).every(({ first, second }) => first === second)).toBe(true);
});

test("a plain object that a serializer builds is built for each read", () => {
  class Colour {}
  const red = { name: "red" };
  register("hot-keys.Colour", Colour);
  registerSerializer(Colour, { serialize: () => 0, deserialize: () => red });
  const cache = freshCache();
  cache.set("key", new Colour());
  expect(new Set(readOften(() => cache.get("key"))).size).toBe(1);
});

test("the copy of a template equals its value", async () => {
  const ownProto = JSON.parse('{ "__proto__": { "a": [-0] }, "7": {} }');
  const check = (value: unknown) => expect(Template.of(value)!.copy()).toStrictEqual(value);
  await fc.assert(
    fc.property(fc.json({ maxDepth: 2 }), text => {
      fc.pre(text.length < 200);
      check(JSON.parse(text));
    }),
  );
  for (const value of [ownProto, undefined, null, 1n, "text"]) check(value);
});

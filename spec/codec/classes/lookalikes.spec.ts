// Ordinary values that resemble native ones. Only proof of native state may refuse a value.

import { expect, test } from "bun:test";
import { createRequire } from "node:module";
import { decode, encode } from "../../../src/codec/index.ts";
import { encodeIn } from "../in-format.ts";
import { name, unnameAfterEach } from "../named.ts";
import { encodeError } from "../refused.ts";

unnameAfterEach();

/** A plain object that a Node-API addon has created. spec/libraries has more. */
const { version } = createRequire(import.meta.url)("lmdb") as { version: object };

test("a plain object of a native addon is data", () => {
  for (const message of [encode([version]), encode([version], { standard: true }), encodeIn(1, [version])])
    expect(decode(message)).toEqual([{ ...version }]);
});

test("a built-in that lost its prototype does not pass for a similar object of an addon", () => {
  encode(version);
  const similar = Object.fromEntries(Object.keys(version).map(key => [key.toUpperCase(), 1]));
  const lost = Object.assign(Object.setPrototypeOf(new Map([[1, 2]]), Object.prototype), similar);
  expect(encodeError(lost).message).toContain("it is a Map that lost its prototype");
});

type Change = (type: new () => object) => void;

const CHANGES: Record<string, Change> = {
  "is a Proxy": type => {
    type.prototype.constructor = new Proxy(type, {});
  },
  "claims a built-in as its constructor": type => {
    type.prototype.constructor = Object;
  },
  "has a tag, a borrowed method and no constructor": type => {
    delete type.prototype.constructor;
    Object.assign(type.prototype, { [Symbol.toStringTag]: "Money", join: Array.prototype.join });
  },
  "is a global with a tag and an inspect method": type => {
    Object.assign(type.prototype, {
      [Symbol.toStringTag]: "Money",
      [Symbol.for("nodejs.util.inspect.custom")]: String,
    });
    Object.assign(globalThis, { Money: type });
  },
};

test.each(Object.entries(CHANGES))("a class that %s is not native", (_, change) => {
  class Money {
    cents = 5;
  }
  change(Money);
  name("Money", Money);
  const copy = decode(encode(new Money())) as Money;
  Reflect.deleteProperty(globalThis, "Money");
  expect([copy instanceof Money, copy.cents]).toEqual([true, 5]);
});

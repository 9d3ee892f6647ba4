import { describe, expect, test } from "bun:test";
import { DecodeError, decode, encode } from "../../../src/codec/index.ts";
import { Point, Registry, Stack } from "../sample-classes.ts";

/** Encodes a value, and replaces the name of a class in the message by another of the same length. */
function renamed(value: unknown, from: string, to: string): Uint8Array {
  const text = encode(value).toHex();
  expect(text).toContain(hex(from));
  const size = (name: string) => (0xa0 | name.length).toString(16) + hex(name);
  return Uint8Array.fromHex(text.replaceAll(size(from), size(to)));
}

const hex = (text: string) => Buffer.from(text).toString("hex");

describe("a forged message can't create an object whose data does not fit its class", () => {
  test("an ordinary object under the name of an array class is refused", () => {
    const instance = encode(new Point(1, 2));
    const name = hex("spec.Point");
    const at = instance.toHex().indexOf(name) / 2;
    const other = Buffer.from("spec.Stack");
    expect(other.length).toBe(name.length / 2);
    const forged = instance.slice();
    forged.set(other, at);
    expect(() => decode(forged)).toThrow(DecodeError);
  });

  test("an array under the name of an ordinary class is refused, and unchanged messages are decoded", () => {
    expect(() => decode(renamed(Stack.from([1]), "spec.Stack", "spec.Point"))).toThrow(DecodeError);
    expect(decode(encode(Stack.from([1])))).toBeInstanceOf(Stack);
    expect(decode(encode(new Registry()))).toBeInstanceOf(Registry);
  });
});

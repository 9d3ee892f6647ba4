import { expect, test } from "bun:test";
import { ELEMENT_BYTES, kindOfPrototype, TYPED_ARRAYS } from "../../../src/codec/buffers/typed-array.ts";
import { Encoder } from "../../../src/codec/index.ts";
import { wholeViewMessage } from "../../../src/codec/types/views.ts";
import fc from "../../support/fast-check.ts";

const encoder = new Encoder();
const usual = new Encoder({ bufferThreshold: 1 });

test("wholeViewMessage returns the bytes that an encoder writes for a real view", async () => {
  await fc.assert(
    fc.property(fc.constantFrom(...TYPED_ARRAYS), fc.integer({ min: 1, max: 70_000 }), (type, length) => {
      const kind = kindOfPrototype(type.prototype);
      const buffer = new ArrayBuffer(length * ELEMENT_BYTES[kind]!);
      expect(wholeViewMessage(encoder, kind, length)).toEqual(usual.encode(new type(buffer, 0)));
    }),
  );
});

test("wholeViewMessage supports the longest view, of 2^32 bytes", () => {
  const message = wholeViewMessage(encoder, kindOfPrototype(Uint8Array.prototype), 2 ** 32);
  expect(Buffer.from(message).toString("hex")).toBe("c70e130100cf0000000100000000d41200");
});

test("wholeViewMessage does not change later messages of the encoder", () => {
  const before = encoder.encode({ a: [1, "two"] });
  wholeViewMessage(encoder, 9, 100);
  expect(encoder.encode({ a: [1, "two"] })).toEqual(before);
});

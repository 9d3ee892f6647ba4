import { describe, expect, test } from "bun:test";
import { forgetClasses } from "../../src/codec/functions/class-copies.ts";
import { decode, encode, encodeAsync, register } from "../../src/codec/index.ts";
import { InertDecoder } from "../../src/codec/inert-decoder.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { graph } from "./arbitraries.ts";
import { codeSamples } from "./code-samples.ts";
import { describeValue } from "./describe.ts";
import { repetitiveSamples } from "./repetitive-samples.ts";
import { expectSame } from "./same.ts";
import { samples } from "./samples.ts";
import { keptVectors, meaning } from "./vectors.ts";

/** Adds enough repetition for format 2. */
const withRows = (value: unknown) => [
  Array.from({ length: 20 }, (_, id) => ({ id, kind: "a repeated string".repeat(8) })),
  value,
];

/** Decodes a message and encodes the result, as `plasmid cp` and the merging of collections do. */
function rewrite(inband: Uint8Array, buffers: Uint8Array[] = []): Uint8Array {
  return encode(new InertDecoder().decode(inband, buffers));
}

describe("a message that is rewritten without its classes", () => {
  test("keeps the value of every sample", () => {
    for (const { name, make } of samples) {
      const message = encode(withRows(make()));
      expect([name, rewrite(message).toHex()]).toEqual([name, message.toHex()]);
    }
  });

  test("keeps the values of every form of format 2", () => {
    for (const { make } of repetitiveSamples) expectSame(decode(rewrite(encode(make()))), make());
  });

  test("keeps the meaning of every stored vector", () => {
    for (const vector of keptVectors()) {
      const buffers = vector.buffers?.map(hex => Uint8Array.fromHex(hex));
      const bytes = rewrite(Uint8Array.fromHex(vector.bytes), buffers).toHex();
      expect([vector.name, meaning({ ...vector, bytes })]).toEqual([vector.name, vector.value as never]);
    }
  });

  test("keeps random graphs, with their out-of-band buffers", async () => {
    const property = fc.property(
      graph,
      fc.constantFrom(0, 8, Number.POSITIVE_INFINITY),
      ({ build }, bufferThreshold) => {
        const buffers: Uint8Array[] = [];
        const message = encode(withRows(build()), { buffers, bufferThreshold });
        const stored = buffers.map(bytes => bytes.slice());
        expectSame(decode(rewrite(message, stored)), decode(message, { buffers: stored }));
      },
    );
    await fc.assert(property, { numRuns: scaled(100, 2000) });
  });

  test("keeps Blobs", async () => {
    const message = await encodeAsync(withRows(new File(["a,b"], "table.csv")));
    const [, file] = decode(rewrite(message)) as [unknown, File];
    expect([file.name, await file.text()]).toEqual(["table.csv", "a,b"]);
  });

  test("keeps functions and classes by value", () => {
    class Table extends Map<string, number> {}
    for (const make of [...codeSamples.map(({ make }) => make), () => [new Table([["a", 1]]), Table]]) {
      const message = encode(withRows(make()), { code: true });
      const [rewritten, original] = [rewrite(message), message].map(bytes => {
        forgetClasses();
        return describeValue(decode(bytes, { code: true }));
      });
      expect(rewritten).toEqual(original as never);
    }
  });

  test("evaluates no source text, and calls no builder", () => {
    let calls = 0;
    const build = register("inert.build", () => ({ calls: calls++ }));
    const text = "(globalThis.inertSpecRan=1)";
    const source = new Function(`return () => "${"x".repeat(text.length - 8)}"`)();
    const value = withRows([source, { [Symbol.for("plasmid.reduce")]: () => [build, []] }]);
    const message = Buffer.from(encode(value, { code: true }));
    message.write(text, message.indexOf(String(source)));
    expect(Buffer.from(rewrite(message)).includes(text)).toBe(true);
    expect([calls, "inertSpecRan" in globalThis]).toEqual([0, false]);
  });

  test("keeps a value that is nested 100,000 levels deep", () => {
    let value: unknown = null;
    for (let i = 0; i < 100_000; i++) value = i % 2 === 0 ? { next: value, i } : new Set([value]);
    expect(Buffer.compare(rewrite(encode(withRows(value))), encode(withRows(value)))).toBe(0);
  });
});

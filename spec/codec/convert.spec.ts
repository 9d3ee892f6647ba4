import { describe, expect, test } from "bun:test";
import { toFormat1 } from "../../src/codec/convert.ts";
import { forgetClasses } from "../../src/codec/functions/class-copies.ts";
import { DecodeError, decode, EncodeError, Encoder, encode, encodeAsync, register } from "../../src/codec/index.ts";
import { formatOf } from "../../src/codec/wire/header.ts";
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

function convert(inband: Uint8Array, buffers: Uint8Array[] = [], references: unknown[] = []): Uint8Array {
  const converted = toFormat1({ inband, buffers, references });
  expect(formatOf(converted)).toBe(1);
  return converted;
}

describe("conversion to format 1", () => {
  test("gives the bytes that the encoder writes in format 1", () => {
    for (const { name, make } of samples) {
      const value = withRows(make());
      const message = encode(value);
      expect([name, formatOf(message)]).toEqual([name, 2]);
      expect([name, convert(message).toHex()]).toEqual([name, encode(value, { format: 1 }).toHex()]);
    }
  });

  test("keeps the values of every form of format 2", () => {
    for (const { make } of repetitiveSamples) expectSame(decode(convert(encode(make()))), make());
  });

  test("keeps the meaning of every stored vector", () => {
    for (const vector of keptVectors()) {
      const buffers = vector.buffers?.map(hex => Uint8Array.fromHex(hex));
      const bytes = convert(Uint8Array.fromHex(vector.bytes), buffers).toHex();
      expect([vector.name, meaning({ ...vector, bytes })]).toEqual([vector.name, vector.value as never]);
    }
  });

  test("keeps random graphs, with their out-of-band buffers", () => {
    const property = fc.property(
      graph,
      fc.constantFrom(0, 8, Number.POSITIVE_INFINITY),
      ({ build }, bufferThreshold) => {
        const buffers: Uint8Array[] = [];
        const message = encode(withRows(build()), { buffers, bufferThreshold });
        const stored = buffers.map(bytes => bytes.slice());
        expectSame(decode(convert(message, stored), { buffers: stored }), decode(message, { buffers: stored }));
      },
    );
    fc.assert(property, { numRuns: scaled(100, 2000) });
  });

  test("keeps the indexes of references and buffers, although columns change their order", () => {
    const ref = (id: number) => ({ [Symbol.for("plasmid.ref")]: true, id });
    const rows = Array.from({ length: 100 }, (_, i) => ({
      first: ref(i),
      large: new Float64Array(100).fill(i),
      small: Uint8Array.of(i),
      ...(i % 3 === 0 && { second: ref(-i), whole: new Uint8Array(600).fill(i).buffer }),
    }));
    const encoder = new Encoder({ acceptReferences: true });
    const message = encoder.encode(rows);
    const { buffers, references } = encoder;
    expect(decode(convert(message, buffers, references), { buffers, references })).toEqual(rows);
  });

  test("keeps Blobs", async () => {
    const message = await encodeAsync(withRows(new File(["a,b"], "table.csv")));
    const [, file] = decode(convert(message)) as [unknown, File];
    expect([file.name, await file.text()]).toEqual(["table.csv", "a,b"]);
  });

  test("keeps functions and classes by value", () => {
    class Table extends Map<string, number> {}
    for (const make of [...codeSamples.map(({ make }) => make), () => [new Table([["a", 1]]), Table]]) {
      const message = encode(withRows(make()), { code: true });
      const [converted, original] = [convert(message), message].map(bytes => {
        forgetClasses();
        return describeValue(decode(bytes, { code: true }));
      });
      expect(converted).toEqual(original as never);
    }
  });

  test("evaluates no source text, and calls no builder", () => {
    let calls = 0;
    const build = register("convert.build", () => ({ calls: calls++ }));
    const text = "(globalThis.convertSpecRan=1)";
    const source = new Function(`return () => "${"x".repeat(text.length - 8)}"`)();
    const value = withRows([source, { [Symbol.for("plasmid.reduce")]: () => [build, []] }]);
    const message = Buffer.from(encode(value, { code: true }));
    message.write(text, message.indexOf(String(source)));
    expect(Buffer.from(convert(message)).includes(text)).toBe(true);
    expect([calls, "convertSpecRan" in globalThis]).toEqual([0, false]);
  });

  test("keeps a value that is nested 100,000 levels deep", () => {
    let value: unknown = null;
    for (let i = 0; i < 100_000; i++) value = i % 2 === 0 ? { next: value, i } : new Set([value]);
    expect(Buffer.compare(convert(encode(withRows(value))), encode(withRows(value), { format: 1 }))).toBe(0);
  });

  test("stops at its limit, however far the message would grow", () => {
    const key = "k".repeat(200);
    const value = Array.from({ length: 60 }, () => Array.from({ length: 60 }, () => ({ [key]: 1, b: 2 })));
    const stored = { inband: encode(value), buffers: [], references: [] };
    const { length } = encode(value, { format: 1 });
    expect(length).toBeGreaterThan(20 * stored.inband.length);
    expect(toFormat1(stored, 2 * length)).toHaveLength(length);
    expect(() => toFormat1(stored, length - 1)).toThrow(EncodeError);
  });

  test("refuses an invalid message", () => {
    const inband = encode(withRows(1)).subarray(0, -1);
    expect(() => toFormat1({ inband, buffers: [], references: [] })).toThrow(DecodeError);
  });
});

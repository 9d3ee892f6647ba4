import { describe, expect, test } from "bun:test";
import { decode, EncodeError, Encoder, encode } from "../../../src/codec/index.ts";
import { expectSame } from "../same.ts";

/** A size above the limit up to which the encoder copies bytes at once. */
const LARGE = 1 << 14;

function bytes(size: number): Uint8Array {
  return new Uint8Array(size).map((_, i) => i * 7);
}

describe("large chunks, which the encoder copies last", () => {
  const values: Record<string, () => unknown> = {
    alone: () => bytes(LARGE),
    "between small values": () => [1, bytes(LARGE), "two", bytes(LARGE * 3), bytes(10), new Float64Array(LARGE)],
    "in a Map and Sets, whose headers contain their size": () =>
      new Map<unknown, unknown>([[new Set([bytes(LARGE)]), new Set([1, bytes(LARGE)])]]),
    "in a graph with shared references": () => {
      const one = bytes(LARGE);
      return { one, again: one, other: new Uint16Array(one.buffer, 8), last: [bytes(LARGE)] };
    },
    "as views on one buffer, of which a later view covers most": () => {
      const { buffer } = bytes(LARGE * 4);
      return [new Uint8Array(buffer, LARGE, LARGE), new Uint8Array(buffer, 16, LARGE * 3), { buffer }];
    },
    "in records": () =>
      Array.from({ length: 70 }, (_, i) => ({ id: i, data: bytes(LARGE + i), set: new Set([i, bytes(LARGE)]) })),
    "at a depth of 200": () => {
      let value: unknown = bytes(LARGE);
      for (let i = 0; i < 200; i++) value = i % 20 !== 0 ? new Set([value, i]) : [bytes(LARGE), value];
      return value;
    },
  };

  for (const [name, make] of Object.entries(values)) {
    test(`round-trip ${name}`, () => {
      const value = make();
      const message = encode(value);
      expectSame(decode(message), value);
      const target = new Uint8Array(message.length + 100);
      const encoder = new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });
      expect(encoder.encodeInto(value, target)).toBe(message.length);
      expect(Buffer.compare(target.subarray(0, message.length), message)).toBe(0);
      expect(Buffer.compare(encoder.encode(value), message)).toBe(0);
      expect(message.byteLength).toBe(message.buffer.byteLength);
      // The message starts in memory that is too small, and continues in the encoder's own.
      for (const size of [0, 100, LARGE]) {
        const rest = encoder.encodeIntoOwn(value, new Uint8Array(size)) as Uint8Array;
        expect(Buffer.compare(rest, message)).toBe(0);
      }
    });
  }

  test("are correct in messages larger than the memory that an encoder retains", () => {
    const encoder = new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });
    const target = new Uint8Array(100);
    // The second message fits into the memory of the first, and the third needs more.
    for (const size of [17_000_000, 16_800_000, 20_000_000, 1_000_000]) {
      const value = ["x", new Uint8Array(size).fill(size / 1e5), size];
      const message = encoder.encodeIntoOwn(value, target) as Uint8Array;
      expect(Buffer.compare(message, encode(value))).toBe(0);
    }
  });

  test("are refused when their buffer is detached before the end, and the encoder stays usable", () => {
    const gone = bytes(LARGE);
    const value = {
      gone,
      get later() {
        (gone.buffer as ArrayBuffer).transfer();
        return 1;
      },
    };
    const encoder = new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });
    expect(() => encoder.encode(value)).toThrow(EncodeError);
    expect(encoder.encode([1]).toHex()).toBe("9101");
  });
});

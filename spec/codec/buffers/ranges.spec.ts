import { expect, test } from "bun:test";
import { decode, encode } from "../../../src/codec/index.ts";
import fc from "../../support/fast-check.ts";
import type { ViewClass } from "../values.ts";

const MIB = 1 << 20;

function bytesOf(view: ArrayBufferView): Uint8Array {
  return new Uint8Array(view.buffer, view.byteOffset, view.byteLength).slice();
}

test("two small views of a large buffer make a small message, and share a small buffer", () => {
  const buffer = new ArrayBuffer(64 * MIB);
  const value = { head: new Uint8Array(buffer, 0, 8), tail: new Float64Array(buffer, buffer.byteLength - 8) };
  value.head.fill(7);
  value.tail[0] = Math.PI;
  const message = encode(value);
  expect(message.length).toBeLessThan(100);
  const back = decode(message) as typeof value;
  expect(back).toEqual(value);
  expect(back.tail.buffer).toBe(back.head.buffer as ArrayBuffer);
  expect(back.head.buffer.byteLength).toBeLessThan(100);
  back.head[0] = 1;
  expect(back.tail[0]).toBe(Math.PI);
});

test("overlapping and nearby views keep their distance in the buffer", () => {
  const buffer = new Uint8Array(MIB).map((_, i) => i * 7).buffer;
  const value = [
    new Uint8Array(buffer, MIB - 100, 50),
    new Uint8Array(buffer, 3, 10),
    new Uint8Array(buffer, MIB - 80, 60),
    new Uint16Array(buffer, 500, 4),
  ];
  const back = decode(encode(value)) as typeof value;
  expect(back.map(bytesOf)).toEqual(value.map(bytesOf));
  expect(back[2]!.byteOffset - back[0]!.byteOffset).toBe(20);
  expect(back[3]!.byteOffset - back[1]!.byteOffset).toBe(497);
  back[0]![20] = 99;
  expect(back[2]![0]).toBe(99);
});

test("large parts of a buffer go out of band without a copy, and small parts without the gap", () => {
  const buffer = new ArrayBuffer(10 * MIB);
  const size = (parts: Uint8Array[]) => {
    const buffers: Uint8Array[] = [];
    const message = encode(parts, { buffers });
    expect((decode(message, { buffers }) as Uint8Array[]).map(bytesOf)).toEqual(parts.map(bytesOf));
    expect(buffers.length).toBe(1);
    return buffers[0]!;
  };
  const small = size([new Uint8Array(buffer, 0, 1000), new Uint8Array(buffer, 9 * MIB, 1000)]);
  expect(small.length).toBe(2000);
  const large = size([new Uint8Array(buffer, 0, 4 * MIB), new Uint8Array(buffer, 5 * MIB, 5 * MIB)]);
  expect(large.buffer).toBe(buffer);
});

test("any views of one buffer survive, still share one buffer, and make a message in proportion to their size", async () => {
  const buffer = new Uint8Array(100_000).map((_, i) => i * 31).buffer;
  const classes = [Uint8Array, Int16Array, Float32Array, BigUint64Array, DataView];
  const some = fc.tuple(fc.constantFrom<ViewClass[]>(...classes), fc.nat(12_499), fc.nat(300));
  await fc.assert(
    fc.property(
      fc.array(some, { minLength: 1, maxLength: 12 }),
      fc.constantFrom(0, 700, Number.POSITIVE_INFINITY),
      (picks, bufferThreshold) => {
        const value = picks.map(([View, from, size]) => new View(buffer, from * 8, Math.min(size, 12_500 - from)));
        const buffers: Uint8Array[] = [];
        const message = encode(value, { buffers, bufferThreshold });
        const back = decode(message, { buffers }) as typeof value;
        expect(back.map(bytesOf)).toEqual(value.map(bytesOf));
        for (const view of back) expect(view.buffer).toBe(back[0]!.buffer);
        const shown = value.reduce((sum, view) => sum + view.byteLength + 1024 + 32, 64);
        expect(message.length).toBeLessThan(shown);
      },
    ),
    { numRuns: 500 },
  );
});

test("a buffer is written whole if the value contains it beside its views", () => {
  const buffer = new Uint8Array(10_000).map((_, i) => i).buffer;
  const value = [new Uint8Array(buffer, 0, 4), new Uint8Array(buffer, 9_000, 4), buffer] as const;
  const back = decode(encode(value)) as unknown as typeof value;
  expect(back[2]).toEqual(buffer);
  expect(back[1].buffer).toBe(back[2]);
  expect(back[1].byteOffset).toBe(9_000);
});

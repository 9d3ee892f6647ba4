import { heapStats } from "bun:jsc";
import { describe, expect, test } from "bun:test";
import { DecodeError, Decoder, decode, EncodeError, Encoder, encode } from "../../../src/codec/index.ts";
import { scaled } from "../../support/long.ts";
import { samples } from "../samples.ts";

const MIB = 1 << 20;

/** Returns the live bytes of the heap and of the process, and the number of live objects, after garbage collection. */
function alive(): { heap: number; rss: number; objects: number } {
  for (let i = 0; i < 3; i++) Bun.gc(true);
  const { heapSize, extraMemorySize, objectCount } = heapStats();
  return { heap: Math.max(heapSize, extraMemorySize), rss: process.memoryUsage.rss(), objects: objectCount };
}

const MOST_RUNS = 4;

/**
 * Runs the function once to fill the caches, then again: the live memory must not grow. The resident size also depends on the engine's threads,
 * which return memory later. So one run without growth among a few is enough, because a leak grows in each.
 */
function expectFlat(run: () => void, rss = 64 * MIB): void {
  run();
  let leastGrowth = Number.POSITIVE_INFINITY;
  for (let i = 0; i < MOST_RUNS && leastGrowth >= rss; i++) {
    const before = alive();
    run();
    const after = alive();
    expect(after.heap - before.heap).toBeLessThan(2 * MIB);
    expect(after.objects - before.objects).toBeLessThan(5000);
    leastGrowth = Math.min(leastGrowth, after.rss - before.rss);
  }
  expect(leastGrowth).toBeLessThan(rss);
}

describe("memory stays flat", () => {
  test(`over ${scaled("60,000", "a million")} round trips`, () => {
    const encoder = new Encoder();
    const decoder = new Decoder();
    let n = 0;
    expectFlat(() => {
      for (let i = 0; i < scaled(30_000, 500_000); i++) {
        // Half of the shapes recur, and the first run generates their code. The others must never get any.
        const key = `key ${n % 4 < 2 ? n % 100 : n}`;
        const value = { id: n++, name: `name ${n}`, at: new Date(n), [key]: [n, n / 3] };
        const back = (i % 2 === 0 ? decode(encode(value)) : decoder.decode(encoder.encode(value))) as typeof value;
        if (back.id !== value.id) throw new Error("another message");
      }
    });
  }, 60_000);

  test(`over ${scaled("dozens", "hundreds")} of round trips of every sample`, () => {
    const values = samples.map(({ make }) => make());
    expectFlat(() => {
      for (let i = 0; i < scaled(30, 200); i++) for (const value of values) decode(encode([value, value]));
    }, 128 * MIB);
  }, 60_000);

  test("over errors of encoding and decoding", () => {
    const bad = [{ a: [1, () => 1] }, new WeakMap(), [{ deep: new Map([["k", Symbol("s")]]) }]];
    const bytes = encode({ a: [1, { b: "text" }], c: new Map([["k", new Set([1])]]) });
    expectFlat(() => {
      for (let i = 0; i < scaled(6000, 20_000); i++) {
        expectThrow(() => encode(bad[i % bad.length]), EncodeError);
        expectThrow(() => decode(bytes.subarray(0, i % bytes.length)), DecodeError);
      }
    });
  }, 60_000);

  test("over shapes and keys that never repeat", () => {
    let n = 0;
    expectFlat(() => {
      for (let i = 0; i < scaled(100, 300); i++) {
        const keys = Array.from({ length: 10 }, () => `key ${n++} ${"x".repeat(100)}`);
        const records = Array.from({ length: 70 }, () => Object.fromEntries(keys.map(key => [key, n])));
        decode(encode(records));
      }
    });
  }, 60_000);
});

describe("encoded and decoded values are released", () => {
  /** Uses 20 objects, of which only a few may be alive afterwards. */
  async function expectGone(make: (i: number) => object, use: (value: object) => void): Promise<void> {
    const refs: WeakRef<object>[] = [];
    for (let i = 0; i < 20; i++) {
      const value = make(i);
      use(value);
      refs.push(new WeakRef(value));
    }
    // A weak reference holds its target until the turn ends.
    await Bun.sleep(1);
    Bun.gc(true);
    await Bun.sleep(1);
    Bun.gc(true);
    // The stack may still hold some by chance.
    expect(refs.filter(ref => ref.deref() !== undefined).length).toBeLessThan(5);
  }

  const encoder = new Encoder();
  const decoder = new Decoder();
  const big = (i: number) => ({ list: Array.from({ length: 100 }, (_, k) => ({ k, i, at: new Date(i) })) });

  test("`encode` and an Encoder release a value", async () => {
    await expectGone(big, value => encode([value, value]));
    await expectGone(big, value => encoder.encode([value, value]));
  });

  test("an Encoder releases a value that it refuses", async () => {
    await expectGone(big, value => expectThrow(() => encoder.encode([value, () => 1]), EncodeError));
  });

  test("`decode` and a Decoder release a message", async () => {
    const message = (i: number) => encode([big(i), new Float64Array(100), 1.5]);
    await expectGone(message, bytes => decode(bytes as Uint8Array));
    await expectGone(message, bytes => decoder.decode(bytes as Uint8Array));
    await expectGone(message, bytes =>
      expectThrow(() => decoder.decode((bytes as Uint8Array).subarray(0, -1)), DecodeError),
    );
  });

  test("each encoder retains at most 16 MiB after a message of 64 MiB", async () => {
    const before = alive().heap;
    const text = "x".repeat(64 * MIB);
    for (const one of [encoder, null]) {
      const bytes = one === null ? encode([text, 1.5]) : one.encode([text, 1.5]);
      expectThrow(() => (one ?? encoder).encode([text, text, () => 1]), EncodeError);
      decoder.decode(bytes);
      decode(bytes);
      expectThrow(() => decode(bytes.subarray(0, -1)), DecodeError);
    }
    await Bun.sleep(1);
    // The text itself, and 16 MiB for each of the two encoders.
    expect(alive().heap - before).toBeLessThan((64 + 2 * 16 + 8) * MIB);
    expect(text.length).toBe(64 * MIB);
  });

  test("a Decoder releases buffers that were out of band", async () => {
    const make = () => new Uint8Array(10_000);
    await expectGone(make, value => {
      const buffers: Uint8Array[] = [];
      const bytes = encode([value], { buffers });
      decoder.decode(bytes, buffers);
    });
  });
});

function expectThrow(run: () => unknown, type: abstract new (...args: never[]) => Error): void {
  try {
    run();
  } catch (error) {
    if (error instanceof type) return;
    throw error;
  }
  throw new Error("no error");
}

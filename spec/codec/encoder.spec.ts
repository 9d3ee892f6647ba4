import { describe, expect, test } from "bun:test";
import { DecodeError, Decoder, decode, EncodeError, Encoder, encode } from "../../src/codec/index.ts";
import { expectSame } from "./same.ts";

const REF = Symbol.for("plasmid.ref");

class Ref {
  constructor(readonly id: number) {}
  get [REF](): true {
    return true;
  }
}

test("each message has its own memory, whatever its size", () => {
  const encoder = new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });
  for (let size = 1; size < 1200; size++) {
    const bytes = new Uint8Array(size).map((_, i) => i * 7);
    const message = encoder.encode(bytes);
    const { byteLength } = message;
    expect([message.buffer.byteLength, message.byteOffset]).toEqual([byteLength, 0]);
    encoder.encode("~".repeat(size));
    expect(message.subarray(-size)).toEqual(bytes);
  }
});

describe("encodeInto", () => {
  const target = new Uint8Array(65_536);

  test("writes the same bytes as encode, from the start of the target", () => {
    const encoder = new Encoder();
    const shared = {};
    for (const value of [1, "text", { a: [1.5, -0] }, [shared, shared], new Map([[1, new Date(5)]]), [1n, new Set()]]) {
      const end = encoder.encodeInto(value, target);
      expect(target.slice(0, end)).toEqual(encode(value));
      expectSame(new Decoder().decodeFrom(target, 0, end, null, null), value);
    }
  });

  test("returns -1 when the message does not fit, and encode still works afterwards", () => {
    const shared = [1.5];
    const value = [
      shared,
      "héllo wörld, long enough",
      new Uint8Array(9),
      shared,
      { a: new Map([[1n, new Date(5)]]) },
      "x".repeat(40),
    ];
    const whole = encode(value);
    const encoder = new Encoder();
    for (let size = 0; size < whole.length; size++) {
      const small = new Uint8Array(whole.length + 8).fill(0xee);
      expect(encoder.encodeInto(value, small.subarray(0, size))).toBe(-1);
      expect(small.subarray(size).every(byte => byte === 0xee)).toBe(true);
      if (size % 10 === 0) expect(encoder.encode(value)).toEqual(whole);
    }
    // The encoder reserves nine bytes for each number, so it may need more space than the message takes.
    expect(encoder.encodeInto(value, new Uint8Array(whole.length + 16))).toBe(whole.length);
  });

  test("encodeIntoOwn continues in new memory when the target is full, and traverses the value only once", () => {
    let reads = 0;
    const shared = [1.5];
    const value = {
      shared,
      text: "héllo wörld, long enough",
      get again() {
        reads++;
        return [shared, new Map([[1n, new Date(5)]])];
      },
      bytes: new Uint8Array(20_000).fill(7),
      large: new Uint8Array(40_000).fill(8),
      end: "x".repeat(40),
    };
    const encoder = new Encoder({ bufferThreshold: 32_768 });
    const whole = encoder.encode(value);
    const sizes = [...Array(200).keys(), 20_000, whole.length - 1, whole.length, whole.length + 16];
    reads = 0;
    for (const [i, size] of sizes.entries()) {
      const memory = new Uint8Array(whole.length + 32).fill(0xee);
      const result = encoder.encodeIntoOwn(value, memory.subarray(0, size));
      expect(typeof result === "number" ? memory.slice(0, result) : result).toEqual(whole);
      expect(memory.subarray(size).every(byte => byte === 0xee)).toBe(true);
      expect([reads, encoder.buffers.length, encoder.buffers[0]]).toEqual([i + 1, 1, value.large]);
      if (i % 10 > 0) continue;
      expect(encoder.encodeInto(value, memory.subarray(0, 100))).toBe(-1);
      expect(encoder.encode([size])).toEqual(encode([size]));
      reads = i + 1;
    }
    expect(encoder.encodeIntoOwn(value, new Uint8Array(whole.length + 16))).toBe(whole.length);
  });

  test("encodeIntoOwn works after a refused value, and does not keep the memory of a large message", () => {
    const encoder = new Encoder();
    const target = new Uint8Array(100);
    expect(() => encoder.encodeIntoOwn(["x".repeat(200), new Uint8Array(20_000), Promise.resolve()], target)).toThrow(
      "$[2]",
    );
    expect(encoder.encodeIntoOwn("y".repeat(1 << 25), target)).toHaveLength((1 << 25) + 5);
    expect(encoder.bytes.length).toBeLessThan(1 << 24);
    expect(encoder.encode(1)).toEqual(new Uint8Array([1]));
  });

  test("accepts a long string whose bytes fit", () => {
    const text = "a".repeat(65_000);
    expect(new Encoder().encodeInto(text, target)).toBe(65_003);
  });

  test("writes to a target inside a larger buffer without changing the bytes before it", () => {
    const memory = new Uint8Array(200).fill(0xee);
    const end = new Encoder().encodeInto([1.5, 2 ** 40, -70_000], memory.subarray(100, 180));
    expect(memory.slice(100, 100 + end)).toEqual(encode([1.5, 2 ** 40, -70_000]));
    expect(memory.subarray(0, 100).every(byte => byte === 0xee)).toBe(true);
  });

  test("can alternate with encode, and between targets", () => {
    const encoder = new Encoder();
    const other = new Uint8Array(100);
    const value = [1.5, "x"];
    for (let i = 0; i < 3; i++) {
      expect(target.slice(0, encoder.encodeInto(value, target))).toEqual(encode(value));
      expect(other.slice(0, encoder.encodeInto(value, other))).toEqual(encode(value));
      expect(encoder.encode(value)).toEqual(encode(value));
      expect(encoder.encode("y".repeat(100_000)).length).toBe(100_005);
    }
  });
});

describe("buffers and references of the last call", () => {
  test("`buffers` lists only the last call's buffers of at least `bufferThreshold` bytes", () => {
    const encoder = new Encoder({ bufferThreshold: 100 });
    const target = new Uint8Array(1000);
    const large = new Uint8Array(100);
    encoder.encodeInto([large, new Uint8Array(99)], target);
    expect(encoder.buffers).toEqual([large]);
    encoder.encode([large, large.slice()]);
    expect(encoder.buffers.length).toBe(2);
    encoder.encodeInto(1, target);
    expect(encoder.buffers).toEqual([]);
    expect(new Encoder().bufferThreshold).toBe(512);
    expect(new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY }).encode(new Uint8Array(5000)).length).toBe(5003);
  });

  test("`references` lists each reference of the last call once, in order of first appearance", () => {
    const encoder = new Encoder();
    encoder.acceptReferences = true;
    const refs = Array.from({ length: 300 }, (_, i) => new Ref(i));
    const value = { list: [...refs, ...refs.toReversed()], again: refs[7], map: new Map([[refs[299], refs[0]]]) };
    const message = encoder.encode(value);
    expect(encoder.references).toEqual(refs);
    expectSame(new Decoder().decode(message, null, encoder.references), value);
    encoder.encodeInto([1], new Uint8Array(100));
    expect(encoder.references).toEqual([]);
  });

  test("a plain object can be a reference", () => {
    const encoder = new Encoder({ acceptReferences: true });
    const ref = { [REF]: true, id: 7 };
    expect(encoder.encode([ref]).toHex()).toBe("91d40400");
    expect(encoder.references).toEqual([ref]);
    expect(decode(encode({ [REF]: false, id: 7 }))).toEqual({ [REF]: false, id: 7 });
  });

  test("`references` lists a reference that is 500 levels deep", () => {
    const encoder = new Encoder({ acceptReferences: true });
    let value: unknown = new Ref(0);
    for (let i = 0; i < 500; i++) value = [value];
    encoder.encode(value);
    expect(encoder.references.length).toBe(1);
  });

  test("encode gets the number of a reference from `references.index`", () => {
    const ref = new Ref(1);
    const asked: object[] = [];
    const references = {
      index(one: object) {
        asked.push(one);
        return 70_000;
      },
    };
    const message = encode([ref], { references });
    expect(asked).toEqual([ref]);
    expect(message.toHex()).toBe("91d60400011170");
    const table = [];
    table[70_000] = ref;
    expect(decode(message, { references: table })).toEqual([ref]);
    for (const index of [-1, 1.5, 2 ** 32, Number.NaN]) {
      expect(() => encode([ref], { references: { index: () => index } })).toThrow("must return an integer");
    }
  });

  test("a reference is refused unless the call accepts references", () => {
    expect(() => new Encoder().encode([new Ref(1)])).toThrow(EncodeError);
    expect(() => encode({ a: new Ref(1) })).toThrow("put it into a store");
  });
});

describe("nested calls of an encoder or decoder", () => {
  const target = new Uint8Array(65_536);
  const inner = { deep: [new Uint8Array(600), new Ref(2)] };

  function outer(call: () => void) {
    const shared = [1];
    return {
      a: shared,
      first: new Uint8Array(700),
      ref: new Ref(1),
      get b() {
        call();
        return "from the getter";
      },
      c: shared,
      last: new Uint8Array(800),
      other: new Ref(3),
    };
  }

  test("a nested encodeInto returns -1, and a nested encode returns its own message, buffers and references", () => {
    const encoder = new Encoder({ acceptReferences: true });
    let calls = 0;
    const value = outer(() => {
      calls++;
      const before = target.slice();
      expect(encoder.encodeInto(inner, target)).toBe(-1);
      expect(target).toEqual(before);
      const message = encoder.encode(inner);
      expect(encoder.buffers).toEqual([inner.deep[0] as Uint8Array]);
      expect(encoder.references).toEqual([inner.deep[1] as Ref]);
      expectSame(new Decoder().decode(message, encoder.buffers, encoder.references), inner);
    });
    const end = encoder.encodeInto(value, target);
    expect(calls).toBe(1);
    expect(encoder.buffers.map(one => one.length)).toEqual([700, 800]);
    expect(encoder.references).toEqual([value.ref, value.other]);
    const back = new Decoder().decodeFrom(target, 0, end, encoder.buffers, encoder.references) as typeof value;
    expect(back.b).toBe("from the getter");
    expect(back.a).toBe(back.c);
    expect(back.last.length).toBe(800);
  });

  test("a getter can call encode while its object is encoded", () => {
    const value = {
      a: { x: 1 },
      get b() {
        return encode([this.a, this.a, "inner"]);
      },
      get c() {
        try {
          return encode(() => 1);
        } catch {
          return "refused";
        }
      },
    };
    const back = decode(encode([value, value.a])) as [typeof value, object];
    expect(back[0].a).toBe(back[1] as typeof value.a);
    const twice = { x: 1 };
    expectSame(decode(back[0].b), [twice, twice, "inner"]);
    expect(back[0].c as unknown).toBe("refused");
  });

  test("a getter of the reference table can call the decoder that reads the table", () => {
    const decoder = new Decoder();
    const message = encode([1, new Ref(1), [2]], { references: { index: () => 0 } });
    const table = {
      length: 1,
      get 0() {
        return decoder.decodeFrom(encode({ inner: [3] }), 0, 9, null, null);
      },
    };
    expect(decoder.decode(message, null, table)).toEqual([1, { inner: [3] }, [2]]);
  });
});

describe("a decoder", () => {
  test("reads exactly the message between two offsets", () => {
    const memory = new Uint8Array(100).fill(0xc1);
    const message = encode([1, "two", 3.5]);
    memory.set(message, 40);
    const decoder = new Decoder();
    expect(decoder.decodeFrom(memory, 40, 40 + message.length, null, null)).toEqual([1, "two", 3.5]);
    expect(() => decoder.decodeFrom(memory, 40, 41 + message.length, null, null)).toThrow(DecodeError);
    expect(() => decoder.decodeFrom(memory, 40, 40, null, null)).toThrow("cut off");
    expect(() => decoder.decodeFrom(memory, 40, 101, null, null)).toThrow(RangeError);
    expect(() => decode(memory.buffer as unknown as Uint8Array)).toThrow(TypeError);
  });

  test("decodes a string again after its bytes changed", () => {
    const memory = encode(["same", "size"]);
    const decoder = new Decoder();
    const first = decoder.decodeFrom(memory, 0, memory.length, null, null);
    memory.set(encode(["else", "here"]));
    expect(decoder.decodeFrom(memory, 0, memory.length, null, null)).toEqual(["else", "here"]);
    expect(first).toEqual(["same", "size"]);
  });

  test("an encoder does not keep an encoded value alive", async () => {
    const encoder = new Encoder({ acceptReferences: true });
    const target = new Uint8Array(65_536);
    const made = () => Array.from({ length: 20 }, () => ({ big: new Uint8Array(10) }));
    const weak = (() => {
      const value = made();
      encoder.encodeInto(value, target);
      return new WeakRef(value);
    })();
    for (let i = 0; i < 5 && weak.deref() !== undefined; i++) {
      await Bun.sleep(1);
      Bun.gc(true);
    }
    expect(weak.deref()).toBeUndefined();
  });
});

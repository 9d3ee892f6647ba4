import { describe, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { decode, encode, encodeAsync } from "../../../src/codec/index.ts";
import { outputOf } from "../../support/child-output.ts";
import fc from "../../support/fast-check.ts";
import { expectSame } from "../same.ts";

describe("several messages can share one list of buffers", () => {
  test("each message decodes with the whole list", () => {
    const buffers: Uint8Array[] = [];
    const values = [1, 2, 3].map(n => ({ n, rows: new Float64Array(100 * n).fill(n) }));
    const messages = values.map(value => encode(value, { buffers }));
    expect(buffers.length).toBe(3);
    messages.forEach((message, i) => {
      const back = decode(message, { buffers }) as (typeof values)[0];
      expectSame(back, values[i]);
      expect(back.rows.buffer).toBe(values[i]!.rows.buffer);
    });
  });

  test("a buffer of two messages is listed once, and stays shared after decoding", () => {
    const rows = new Float64Array(1000);
    const buffers: Uint8Array[] = [];
    const a = encode({ rows }, { buffers });
    const b = encode([new Float64Array(2000), rows, rows.subarray(0, 500)], { buffers });
    expect(buffers.length).toBe(2);
    const copies = buffers.map(buffer => buffer.slice());
    const [one, two] = [a, b].map(message => decode(message, { buffers: copies })) as [
      { rows: Float64Array },
      Float64Array[],
    ];
    expect(two[1]!.buffer).toBe(one.rows.buffer);
    expect(two[2]!.buffer).toBe(one.rows.buffer);
    // Another part of the buffer gets an entry of its own.
    encode(rows.subarray(1), { buffers });
    expect(buffers.length).toBe(3);
  });

  test("an encoding reads only the buffers that were added since the previous one", () => {
    let reads = 0;
    const buffers = new Proxy<Uint8Array[]>([], {
      get(list, key, receiver) {
        reads++;
        return Reflect.get(list, key, receiver) as unknown;
      },
    });
    const pool = new Uint8Array(1_000_000);
    const rows = Array.from({ length: 500 }, (_, i) =>
      i % 2 === 0 ? new Uint8Array(1000) : pool.subarray(i * 1000, i * 1000 + 999),
    );
    for (const row of [...rows, ...rows]) encode([row], { buffers });
    expect(buffers.length).toBe(500);
    expect(reads).toBeLessThan(20_000);
  });

  test("encoding still works after the caller shortens or reorders the list", () => {
    const rows = [1, 2, 3, 4].map(n => new Uint8Array(1000).fill(n));
    const buffers: Uint8Array[] = [];
    for (const row of rows) encode(row, { buffers });
    buffers.length = 2;
    buffers.reverse();
    for (const row of rows) expect(decode(encode(row, { buffers }), { buffers })).toEqual(row);
    buffers.length = 1;
    for (const row of rows) expect(decode(encode(row, { buffers }), { buffers })).toEqual(row);
  });

  test("concurrent encodings refer to their own buffers, and a nested encoding with the same list is refused", async () => {
    const buffers: Uint8Array[] = [];
    const rows = [1, 2, 3].map(n => [new Uint8Array(1000).fill(n), new Blob(["x".repeat(n * 400)])] as const);
    const messages = await Promise.all(rows.map(row => encodeAsync(row, { buffers })));
    const first = messages.map(message => (decode(message, { buffers }) as (typeof rows)[0])[0][0]);
    expect(first).toEqual([1, 2, 3]);
    const getter = {
      get rows() {
        return [encode(new Uint8Array(2000), { buffers }), new Uint8Array(3000)];
      },
    };
    expect(() => encode(getter, { buffers })).toThrow("use a separate list in the getter");
  });

  test("a failed encoding leaves the list unchanged", () => {
    const buffers = [new Uint8Array(1)];
    expect(() => encode([new Uint8Array(1000), new WeakMap()], { buffers })).toThrow();
    expect(buffers.length).toBe(1);
  });

  test("encodeAsync adds a buffer only once while it reads Blobs", async () => {
    const buffers = [new Uint8Array(1)];
    const value = [new Blob(["x"]), new Uint8Array(600).fill(7)] as const;
    const message = await encodeAsync(value, { buffers });
    expect(buffers.length).toBe(2);
    expect((decode(message, { buffers }) as unknown as typeof value)[1]).toEqual(value[1]);
  });

  test("any views decode from a shared list, with any threshold", async () => {
    const pool = [600, 800, 5000].map(size => new Uint8Array(size).map((_, i) => i).buffer);
    const view = fc
      .tuple(fc.constantFrom(...pool), fc.nat(5))
      .map(([buffer, at]) => new Float64Array(buffer, at * 8, 60));
    await fc.assert(
      fc.property(
        fc.array(fc.array(view, { maxLength: 4 }), { maxLength: 4 }),
        fc.constantFrom(0, 480, 512),
        (values, bufferThreshold) => {
          const buffers: Uint8Array[] = [];
          const messages = values.map(value => encode(value, { buffers, bufferThreshold }));
          for (const [i, message] of messages.entries()) expectSame(decode(message, { buffers }), values[i]);
        },
      ),
    );
  });
});

describe("the choice of buffers", () => {
  test("`bufferFilter` is called once for each large buffer, and decides whether it goes out of band", () => {
    const keep = new Uint8Array(1000).fill(1);
    const give = new Uint8Array(1000).fill(2);
    const seen: number[] = [];
    const buffers: Uint8Array[] = [];
    const bufferFilter = (bytes: Uint8Array) => {
      seen.push(bytes[0]!);
      return bytes[0] === 2;
    };
    const value = [
      keep,
      give,
      new Uint8Array(10).fill(3),
      keep.buffer,
      keep.subarray(5),
      new Float32Array(give.buffer),
    ];
    const message = encode(value, { buffers, bufferFilter });
    expect(buffers.map(buffer => buffer.buffer)).toEqual([give.buffer]);
    expect(seen).toEqual([1, 2]);
    expect(message.length).toBeGreaterThan(1000);
    expectSame(decode(message, { buffers }), value);
    expect(encode(value, { bufferFilter }).length).toBeGreaterThan(2000);
  });
});

describe("alignment", () => {
  test("a buffer with views of several types starts at a multiple of 8 bytes", () => {
    const buffer = new ArrayBuffer(4096);
    const buffers: Uint8Array[] = [];
    encode([new Uint8Array(buffer, 13, 3000), new Float64Array(buffer, 24, 100)], { buffers });
    expect(buffers[0]!.byteOffset % 8).toBe(0);
  });

  test("buffers at multiples of 8 bytes are used without a copy, and others are refused", () => {
    const value = [
      new Uint8Array(601),
      new Float64Array(100).fill(1),
      new BigInt64Array(80),
      new DataView(new ArrayBuffer(555), 1),
    ];
    const buffers: Uint8Array[] = [];
    const message = encode(value, { buffers });
    const whole = new Uint8Array(8192);
    let at = 0;
    const placed = buffers.map(bytes => {
      const part = whole.subarray(at, at + bytes.length);
      part.set(bytes);
      at += Math.ceil(bytes.length / 8) * 8;
      return part;
    });
    const back = decode(message, { buffers: placed }) as typeof value;
    const hexOf = (one: ArrayBufferView) => new Uint8Array(one.buffer, one.byteOffset, one.byteLength).toHex();
    expect(back.map(hexOf)).toEqual(value.map(hexOf));
    for (const view of back) expect(view.buffer).toBe(whole.buffer);
    expect(() =>
      decode(message, { buffers: buffers.map(bytes => new Uint8Array(bytes.length + 1).subarray(1)) }),
    ).toThrow("8-byte aligned");
  });
});

describe("read-only memory", () => {
  test("encoding and decoding do not write to the given buffers", () => {
    const bytes = new Uint8Array(1000).map((_, i) => i);
    const shared = new Uint8Array(new SharedArrayBuffer(1000));
    shared.set(bytes);
    const buffers: Uint8Array[] = [];
    const message = Object.freeze({ bytes: encode([bytes, new Uint16Array(bytes.buffer)], { buffers }) }).bytes;
    const before = [message.toHex(), bytes.toHex()];
    for (const given of [buffers, [bytes.buffer], [shared]]) {
      const [a, b] = decode(message, { buffers: given }) as [Uint8Array, Uint16Array];
      expect(a.buffer).toBe(b.buffer as ArrayBuffer);
      expect(b[1]).toBe(0x0302);
    }
    expect([message.toHex(), bytes.toHex()]).toEqual(before);
  });

  test("a message decodes to a view of a mapped file, not to a copy", async () => {
    const program = `import { decode, encode } from ${JSON.stringify(join(root, "src/codec/index.ts"))};
      const buffers = [];
      const message = encode(new Uint8Array(5000).fill(7), { buffers });
      await Bun.write(process.argv[1], buffers[0]);
      const mapped = Bun.mmap(process.argv[1], { shared: true });
      const view = decode(message, { buffers: [mapped] });
      if (view.buffer !== mapped.buffer || view[4999] !== 7) throw new Error("a copy");`;
    const file = join(process.env.TMPDIR ?? "/tmp", `plasmid-mapped-${process.pid}`);
    const child = Bun.spawn([process.execPath, "-e", program, file], { stderr: "inherit" });
    expect(await child.exited).toBe(0);
    rmSync(file);
  });
});

test("encoding 1 GiB out of band takes less than 10 MB", async () => {
  const program = `import { encode } from ${JSON.stringify(join(root, "src/codec/index.ts"))};
    const value = Array.from({ length: 64 }, () => new Uint8Array(1 << 24));
    encode([new Uint8Array(1000)], { buffers: [] });
    Bun.gc(true);
    const before = process.memoryUsage();
    const buffers = [];
    const message = encode(value, { buffers });
    const after = process.memoryUsage();
    console.log(buffers.length, message.length < 1000, after.rss - before.rss < 1e7); `;
  const child = Bun.spawn([process.execPath, "-e", program], { stdout: "pipe", stderr: "inherit" });
  expect((await outputOf(child)).stdout.trim()).toBe("64 true true");
});

test("an encoding inside of a getter adds buffers only to its own list", () => {
  const inner: Uint8Array[] = [];
  const buffers: Uint8Array[] = [];
  const value = {
    first: new Uint8Array(1000),
    get second() {
      encode(new Uint8Array(2000), { buffers: inner });
      return new Uint8Array(3000);
    },
  };
  encode(value, { buffers });
  expect(inner.map(buffer => buffer.length)).toEqual([2000]);
  expect(buffers.map(buffer => buffer.length)).toEqual([1000, 3000]);
});

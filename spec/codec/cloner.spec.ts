import { afterAll, describe, expect, test } from "bun:test";
import { openAsBlob } from "node:fs";
import { Cloner } from "../../src/codec/cloner.ts";
import { capture, decode, encode, encodeAsync, register, unregister } from "../../src/codec/index.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { expectSame } from "./same.ts";
import { samples } from "./samples.ts";
import { anything } from "./values.ts";

const file = await openAsBlob(import.meta.path);
const cloner = new Cloner({});
const clone = (value: unknown) => cloner.clone(value, bytes => new Uint8Array(bytes));

let builds = 0;
class Handle {
  constructor(readonly path: string) {
    builds++;
  }
  [Symbol.for("plasmid.reduce")]() {
    return [Handle, [this.path]];
  }
}
register("cloner.spec.Handle", Handle);
afterAll(() => unregister("cloner.spec.Handle"));

describe("a clone", () => {
  test.each(samples.map(sample => [sample.name, sample] as const))("of %s arrives like the original", (_, sample) => {
    const value = sample.make();
    expectSame(decode(encode(clone(value))), decode(encode(value)));
  });

  test("of any value arrives like the original", async () => {
    const property = fc.property(anything, value => expectSame(decode(encode(clone(value))), decode(encode(value))));
    await fc.assert(property, { numRuns: scaled(200, 5000) });
  });

  test("is made without calling the functions that rebuild instances", () => {
    const handle = new Handle("/a");
    const before = builds;
    const message = encode(clone([handle, handle]));
    expect(builds).toBe(before);
    expect(message).toEqual(encode([handle, handle]));
  });
});

describe("encodeAsync captures a value with Blobs at the call", () => {
  test.each([
    ["a Blob", () => new Blob(["text"])],
    ["a file", () => file],
  ])("%s", async (_, blobOf) => {
    const value = { blob: blobOf(), id: 1, list: [1], small: new Uint8Array(8), large: new Uint8Array(100_000) };
    const encoding = encodeAsync(value);
    Object.assign(value, { id: 2, blob: new Blob(["other"]) });
    value.list.push(2);
    value.small.fill(2);
    value.large.fill(2);
    const { blob, ...rest } = decode(await encoding) as typeof value;
    expect(rest).toEqual({ id: 1, list: [1], small: new Uint8Array(8), large: new Uint8Array(100_000) });
    expect(await blob.text()).toBe(await blobOf().text());
  });

  test("with instances, functions, shared memory and views in `buffers`", async () => {
    const factor = { by: 2 };
    const scale = capture(
      (n: number) => n * factor.by,
      () => ({ factor }),
    );
    const memory = new SharedArrayBuffer(8);
    const large = new Float64Array(10_000);
    const [buffers, shared]: [Uint8Array[], SharedArrayBuffer[]] = [[], []];
    const value = { blob: new Blob(["x"]), handle: new Handle("/a"), scale, memory, large };
    const encoding = encodeAsync(value, { code: true, buffers, shared });
    factor.by = 3;
    const back = decode(await encoding, { code: true, buffers, shared }) as typeof value;
    expect([back.scale(1), back.handle]).toEqual([2, new Handle("/a")]);
    expect(back.memory).toBe(memory);
    expect(buffers.map(({ buffer }) => buffer === large.buffer)).toEqual([true]);
  });
});

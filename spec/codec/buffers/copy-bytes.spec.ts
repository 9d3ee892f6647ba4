import { expect, test } from "bun:test";
import { copyBytes } from "../../../src/runtime/core/copy-bytes.ts";

const PAGE = 4096;

/** Returns bytes in which neighbouring parts differ, so that a misplaced copy is visible. */
function numbered(size: number): Uint8Array {
  const words = new Uint16Array(Math.ceil(size / 2)).map((_, i) => i * 40503);
  return new Uint8Array(words.buffer, 0, size);
}

test("a copy is exact at each offset and size, and does not change the bytes around it", () => {
  const source = numbered(40_000);
  const target = new Uint8Array(source.length + 2 * PAGE);
  for (const size of [0, 1, 2047, 2048, 16_384, 16_385, 32_768, 40_000]) {
    // These offsets span a page, so they include the slow distances wherever the memory begins.
    for (let at = 1; at < PAGE + 40; at += 13) {
      target.fill(7);
      copyBytes(source.subarray(0, size), target.subarray(0, at + size), at);
      expect(Buffer.compare(target.subarray(at, at + size), source.subarray(0, size))).toBe(0);
      expect([target[at - 1], target[at + size]]).toEqual([7, 7]);
    }
  }
});

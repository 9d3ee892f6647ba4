import { expect, test } from "bun:test";
import { chunksOf } from "../../../src/cluster/objects/serving/chunks.ts";

/** The size of a chunk in these tests, in bytes. */
const SIZE = 8;

const SIZES = [0, 1, 7, SIZE - 1, SIZE, SIZE + 1, 2 * SIZE + 5];

function partsOf(sizes: readonly number[]): Uint8Array[] {
  let next = 0;
  return sizes.map(size => Uint8Array.from({ length: size }, () => next++ * 31));
}

for (const first of SIZES) {
  test(`a list of parts that starts with ${first} bytes is split into whole chunks`, () => {
    for (const second of SIZES) {
      for (const third of [0, 3, SIZE]) {
        const parts = partsOf([first, second, third]);
        const all = Buffer.concat(parts);
        for (const from of [0, SIZE, 2 * SIZE].filter(from => from <= all.length)) {
          const chunks = [...chunksOf(parts, from, SIZE)].map(chunk => chunk.slice());
          expect(Buffer.compare(Buffer.concat(chunks), all.subarray(from))).toBe(0);
          expect(chunks.length).toBe(Math.ceil((all.length - from) / SIZE));
          expect(chunks.slice(0, -1).every(({ length }) => length === SIZE)).toBe(true);
        }
      }
    }
  });
}

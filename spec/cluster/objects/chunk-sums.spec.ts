import { expect, test } from "bun:test";
import { ChunkSums } from "../../../src/cluster/objects/serving/chunks.ts";

const sumOf = (value: number) => new Uint8Array(8).fill(value);
const never = () => {
  throw new Error("it was computed again");
};

test("the checksum of each chunk is computed once for all transfers of the object", () => {
  const sums = new ChunkSums();
  const [first, second] = [sums.of("a", 2.5 * 2 ** 20), sums.of("a", 2.5 * 2 ** 20)];
  for (const chunk of [0, 2, 1]) {
    expect(first.get(chunk, () => sumOf(chunk + 1))).toEqual(sumOf(chunk + 1));
    expect(second.get(chunk, never)).toEqual(sumOf(chunk + 1));
  }
  expect(sums.of("b", 1).get(0, () => sumOf(9))).toEqual(sumOf(9));
});

test("a checksum of 0 is returned correctly", () => {
  const sums = new ChunkSums().of("a", 1);
  expect(sums.get(0, () => sumOf(0))).toEqual(sumOf(0));
  expect(sums.get(0, () => sumOf(0))).toEqual(sumOf(0));
});

test("only the checksums of recently sent objects stay in memory", () => {
  const sums = new ChunkSums();
  sums.of("old", 1).get(0, () => sumOf(1));
  sums.of("used", 1).get(0, () => sumOf(2));
  for (let i = 0; i < 31; i++) {
    sums.of(`${i}`, 1);
    sums.of("used", 1);
  }
  expect(sums.of("used", 1).get(0, never)).toEqual(sumOf(2));
  expect(sums.of("old", 1).get(0, () => sumOf(3))).toEqual(sumOf(3));
});

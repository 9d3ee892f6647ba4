import { describe, expect, test } from "bun:test";
import { freshVectors, keptVectors, meaning } from "./vectors.ts";

describe("stored messages of earlier versions decode to their original values", () => {
  const kept = keptVectors();

  test("more than 70 messages are stored", () => expect(kept.length).toBeGreaterThan(70));

  for (const vector of kept) {
    test(vector.name, () => expect(meaning(vector)).toEqual(vector.value as never));
  }
});

describe("the current samples", () => {
  const known = new Set(keptVectors().map(({ name }) => name.replace(/ \(\d+\)$/, "")));

  for (const { name } of freshVectors()) {
    test(`${name} is among the stored messages (bun scripts/test/vectors.ts adds it)`, () =>
      expect(known.has(name)).toBe(true));
  }
});

import { describe, expect, test } from "bun:test";
import { decode } from "../../src/codec/index.ts";
import { SharedList, SharedMap, type SharedSet } from "../../src/collections/index.ts";
import { layeredVectors } from "../collections/layers.ts";
import { freshVectors, keptVectors, meaning } from "./vectors.ts";

describe("stored messages of earlier versions decode to their original values", () => {
  const kept = keptVectors();

  test("more than 70 messages are stored", () => expect(kept.length).toBeGreaterThan(70));

  for (const vector of kept) {
    test(vector.name, () => expect(meaning(vector)).toEqual(vector.value as never));
  }
});

test.each(layeredVectors())("the stored $name has its original contents", ({ bytes, parts, contents, absent }) => {
  const references = parts.map(part => decode(Uint8Array.fromHex(part)));
  const value = decode(Uint8Array.fromHex(bytes), { references }) as SharedMap | SharedSet | SharedList;
  expect([...value]).toEqual([...contents]);
  if (value instanceof SharedList) return;
  expect(absent.filter(key => value.has(key as string))).toEqual([]);
  if (value instanceof SharedMap) expect([...value.keys().map(key => [key, value.get(key)])]).toEqual([...value]);
});

describe("the current samples", () => {
  const known = new Set(keptVectors().map(({ name }) => name.replace(/ \(\d+\)$/, "")));

  for (const { name } of freshVectors()) {
    test(`${name} is among the stored messages (bun scripts/test/vectors.ts adds it)`, () =>
      expect(known.has(name)).toBe(true));
  }
});

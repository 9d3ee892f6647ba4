import { expect, test } from "bun:test";
import { parseSize } from "../../../src/base/units/size.ts";
import { formatBytes } from "../../../src/base/units/size-text.ts";
import { InvalidArgumentError } from "../../../src/index.ts";

test("parseSize accepts numbers, and strings with common units", () => {
  expect(parseSize(4096)).toBe(4096);
  expect(parseSize("4096")).toBe(4096);
  expect(parseSize("2GiB")).toBe(2 ** 31);
  expect(parseSize("1.5 kib")).toBe(1536);
  expect(parseSize("3MB")).toBe(3_000_000);
  expect(parseSize("1tib")).toBe(2 ** 40);
  expect([parseSize("4M"), parseSize("4Mi"), parseSize("1G"), parseSize("1Gi")]).toEqual([4e6, 2 ** 22, 1e9, 2 ** 30]);
});

test("an invalid size is refused", () => {
  for (const bad of [-1, 1.5, Number.NaN, 2 ** 60, "", "GiB", "5 parsecs", "-3MB", null, {}]) {
    expect(() => parseSize(bad as number)).toThrow(InvalidArgumentError);
  }
});

test("formatBytes returns a size with a readable unit", () => {
  expect(formatBytes(17)).toBe("17 bytes");
  expect(formatBytes(2 ** 31)).toBe("2.0 GiB");
  expect(formatBytes(1.5 * 2 ** 20)).toBe("1.5 MiB");
});

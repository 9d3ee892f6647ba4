import { expect, test } from "bun:test";
import { BadNameError } from "../../../src/index.ts";
import { checkObjectName, checkStoreName } from "../../../src/store/name.ts";
import { codePoint } from "../../support/code-point.ts";
import fc from "../../support/fast-check.ts";
import { refText } from "../names-of-any-text.ts";

test("an object's name can be any well-formed string of 1 to 512 bytes", async () => {
  const names = [
    "a",
    "https://example.com/a/",
    "/x",
    "../y",
    "/",
    "..",
    "a\0b",
    "\ufeff",
    "x".repeat(512),
    "é".repeat(256),
  ];
  for (const name of names) expect(checkObjectName(name)).toBe(name);
  for (const name of ["", "x".repeat(513), "é".repeat(257), "\ud800", "a\udc00", 5, null])
    expect(() => checkObjectName(name as string)).toThrow(BadNameError);
  const text = fc.string({ unit: codePoint, maxLength: 600 });
  await fc.assert(
    fc.property(text, name => {
      const bytes = Buffer.byteLength(name);
      if (name.isWellFormed() && bytes > 0 && bytes <= 512) expect(checkObjectName(name)).toBe(name);
      else expect(() => checkObjectName(name)).toThrow(BadNameError);
    }),
  );
});

test("a ref string is refused as a name, and similar strings are accepted", async () => {
  await fc.assert(
    fc.property(refText, fc.constantFrom(" ", "x", "\n", "!"), (text, more) => {
      expect(() => checkObjectName(text)).toThrow("is a ref string, which always refers to that object");
      for (const name of [text + more, more + text, text.toUpperCase(), text.slice(0, 41)])
        expect(checkObjectName(name)).toBe(name);
    }),
  );
});

test("a store's name must be a relative path of 1 to 200 bytes without the segment `..`", () => {
  for (const name of ["a", "team/features", "a..b", "...", "ä/ö", " ", "x".repeat(200)])
    expect(checkStoreName(name)).toBe(name);
  for (const name of [
    "",
    "x".repeat(201),
    "é".repeat(101),
    "a\0b",
    "/",
    "/a",
    "a/",
    "..",
    "../a",
    "a/..",
    "a/../b",
    "\ud800",
  ])
    expect(() => checkStoreName(name)).toThrow(BadNameError);
});

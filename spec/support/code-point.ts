import fc from "./fast-check.ts";

const FIRST_SURROGATE = 0xd800;
const SURROGATES = 0x800;

/**
 * Any code point except surrogates, as a `unit` for `fc.string`. It generates the same strings as `unit: "binary"`, which
 * takes a second in every process to build a table of all code points.
 */
export const codePoint: fc.Arbitrary<string> = fc.nat(0x10ffff - SURROGATES).map(
  index => String.fromCodePoint(index < FIRST_SURROGATE ? index : index + SURROGATES),
  // With the inverse, fast-check also mixes in dangerous strings such as "__proto__".
  text => {
    if (typeof text !== "string" || [...text].length !== 1 || !text.isWellFormed()) throw new Error("not a code point");
    const code = text.codePointAt(0)!;
    return code < FIRST_SURROGATE ? code : code - SURROGATES;
  },
);

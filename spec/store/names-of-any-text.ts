import { codePoint } from "../support/code-point.ts";
import fc from "../support/fast-check.ts";

const hex = (length: number) =>
  fc.string({ unit: fc.constantFrom(..."0123456789abcdef"), minLength: length, maxLength: length });

/** The text of a ref to no object, in each of its forms. */
export const refText: fc.Arbitrary<string> = fc
  .tuple(hex(31), fc.nat(), fc.option(hex(16), { nil: undefined }), fc.option(hex(16), { nil: undefined }))
  .map(
    ([id, slot, node, pin]) =>
      `plasmid:a${id}@${slot}${node === undefined ? "" : `/${node}`}${pin === undefined ? "" : `!7.${pin}`}`,
  );

const special = fc.constantFrom(
  "/",
  ".",
  "..",
  "\ufeff",
  "\0",
  "\n",
  "%2F",
  "?",
  "#",
  "é",
  "漢",
  "😀",
  "plasmid:",
  "@1",
);

/** Any name of an object. Most consist of parts that mean something elsewhere. */
export const objectName: fc.Arbitrary<string> = fc
  .oneof(
    fc.array(special, { minLength: 1, maxLength: 12 }).map(parts => parts.join("")),
    fc.string({ unit: codePoint }),
  )
  .filter(name => name !== "" && name.isWellFormed() && Buffer.byteLength(name) <= 512);

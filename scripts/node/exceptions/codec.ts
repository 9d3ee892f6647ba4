/** The specs of values that do not apply to Node.js, with the reasons. */
import type { ExceptedFiles, ExceptedTests } from "../../test/exceptions.ts";

export const DIRECTORIES: readonly string[] = ["arrow", "codec", "collections", "tensor"];

export const FILES: ExceptedFiles = {};

/** Without their prototypes, V8 offers no cheap test for these classes. */
const UNDETECTED =
  "URL URLSearchParams Headers WeakRef Iterator Request NumberFormat Instant ZonedDateTime PlainDate PlainTime PlainDateTime PlainYearMonth PlainMonthDay Duration";

export const TESTS: ExceptedTests = {
  "spec/codec/builtins.spec.ts": [
    [
      "Node.js detects a replaced prototype only on the standard containers, Dates, RegExps and errors, as documented",
      ...UNDETECTED.split(" ").flatMap(name => [`prototype ${name} is refused`, `prototype ${name} with own`]),
      "is refused when it has the same own properties",
      "a native object without properties",
      "a built-in of any size",
      "after some of its own properties were deleted",
    ],
    ["such a Blob is refused for the symbols in which Node.js keeps its state", "Blob with own properties"],
  ],
  "spec/codec/engine-classes.spec.ts": [["Bun.sql", "a result of Bun.sql"]],
  "spec/codec/types.spec.ts": [["only Bun.file creates a Blob of a missing file", "a file that cannot be read"]],
  "spec/collections/processes.spec.ts": [["it runs a bundle made for Bun", "also from a bundle"]],
};

/** Further exceptions for Node.js 24. */
export const TESTS_ON_OLDEST: ExceptedTests = {
  "spec/codec/fuzz.spec.ts": [["no Temporal", "contains EXT_TEMPORAL"]],
  "spec/codec/structured-clone.spec.ts": [["no Temporal", "a Temporal "]],
  "spec/codec/vectors.spec.ts": [
    ["no Temporal", "all samples twice is among", "strings between parsed parts is among"],
  ],
};

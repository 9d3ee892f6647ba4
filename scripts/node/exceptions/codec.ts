/** The specs of values that do not apply to Node.js, with the reasons. */
import type { ExceptedFiles, ExceptedTests } from "../../test/exceptions.ts";

export const DIRECTORIES: readonly string[] = ["arrow", "capture", "codec", "collections", "tensor"];

export const FILES: ExceptedFiles = {
  "spec/capture/compiled.spec.ts": "it tests how to skip Bun's transpiler",
  "spec/capture/extensions.spec.ts": "imports need extensions; spec/frameworks/compilers.spec.ts omits them with tsx",
  "spec/capture/start.spec.ts": "only Bun's plugin keeps a log of a program's files",
  "spec/codec/alone.spec.ts": "it lists the loaded source files, and Node.js runs a bundle",
  "spec/codec/automatic/class-state.spec.ts": "it starts both runtimes itself",
  "spec/codec/automatic/constants.spec.ts": "it starts both runtimes itself",
  "spec/codec/automatic/copies.spec.ts": "it starts both runtimes itself",
  "spec/codec/automatic/defaults.spec.ts": "it starts both runtimes itself",
  "spec/codec/automatic/load-order.spec.ts": "it starts both runtimes itself",
  "spec/codec/automatic/modules.spec.ts": "it starts both runtimes itself",
  "spec/codec/automatic/pools.spec.ts": "it starts both runtimes itself",
  "spec/codec/automatic/refusals.spec.ts": "it starts both runtimes itself",
  "spec/codec/automatic/sentinels.spec.ts": "it starts both runtimes itself",
  "spec/codec/automatic/stability.spec.ts": "it starts both runtimes itself",
  "spec/codec/wire/retained-strings.spec.ts": "it starts both runtimes itself",
};

/** Without their prototypes, V8 offers no cheap test for these classes. */
const UNDETECTED =
  "URL URLSearchParams Headers WeakRef Iterator Request NumberFormat Instant ZonedDateTime PlainDate PlainTime PlainDateTime PlainYearMonth PlainMonthDay Duration";

export const TESTS: ExceptedTests = {
  "spec/capture/cache.spec.ts": [
    ["only Bun's plugin keeps a log of a program's files", "a later start", "a program's log"],
  ],
  "spec/capture/preload.spec.ts": [["Node.js needs a compiler for JSX", "JSX works"]],
  "spec/capture/rewrite.spec.ts": [["it needs Bun's transpiler", "functions in JSX", "documentation comments"]],
  "spec/codec/types/builtins.spec.ts": [
    [
      "Node.js detects a replaced prototype only on the standard containers, Dates, RegExps and errors, as documented",
      ...UNDETECTED.split(" ").flatMap(name => [`prototype ${name} is refused`, `prototype ${name} with own`]),
      "is refused when it has the same own properties",
      "a native object without properties",
      "a built-in of any size",
      "after some of its own properties were deleted",
    ],
    ["File has a prototype of its own, which Bun shares with Blob", "these tests cover exactly"],
    ["such a Blob is refused for the symbols in which Node.js keeps its state", "Blob with own properties"],
  ],
  "spec/codec/classes/engine-classes.spec.ts": [
    ["Bun.sql", "sql keeps its rows"],
    ["fs.Stats only wraps the class, so the message names the real one", "a registered serializer for Stats"],
  ],
  "spec/codec/types/errors.spec.ts": [["it needs Bun's class ResolveMessage", "unless `plainErrors` is false"]],
  "spec/codec/memory.spec.ts": [
    ["V8 keeps the size that a WeakMap had between two collections, which exceeds the margin", "memory/functions.ts"],
    ["it has a Temporal string that Node.js rejects", "memory/types.ts"],
  ],
  "spec/codec/types/structured-clone.spec.ts": [
    [
      "the structuredClone of Node.js treats these differently from Bun's",
      "properties of a Map",
      "properties of a Set",
      "an Error's cause",
      "an AbortSignal",
    ],
  ],
  "spec/codec/types/types.spec.ts": [["only Bun.file creates a Blob of a missing file", "a file that cannot be read"]],
  "spec/collections/huge.spec.ts": [["the longest string of V8 has half that size", "a string of 1 GiB"]],
  "spec/collections/other-tools.spec.ts": [
    ["Jest's toEqual compares iterables in their order, as documented", "however they were built"],
  ],
  "spec/collections/processes.spec.ts": [["it runs a bundle made for Bun", "also from a bundle"]],
};

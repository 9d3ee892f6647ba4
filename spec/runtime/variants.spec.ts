// Checked by the type checker: what a variant for Node.js exports has the type that its importers see.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";

type Fits<Bun, Node extends Partial<Bun>> = [Bun, Node];

export type Variants = [
  Fits<
    Omit<typeof import("../../src/runtime/context/await-flow.ts"), "FlowPromise">,
    typeof import("../../src/runtime/context/await-flow.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/values/builtin-size.ts"),
    typeof import("../../src/runtime/values/builtin-size.node.ts")
  >,
  Fits<typeof import("../../src/runtime/bundle.ts"), typeof import("../../src/runtime/bundle.node.ts")>,
  Fits<
    typeof import("../../src/runtime/collector/collector.ts"),
    typeof import("../../src/runtime/collector/collector.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/core/copy-bytes.ts"),
    typeof import("../../src/runtime/core/copy-bytes.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/values/error-codes.ts"),
    typeof import("../../src/runtime/values/error-codes.node.ts")
  >,
  Fits<typeof import("../../src/runtime/http/fetch.ts"), typeof import("../../src/runtime/http/fetch.node.ts")>,
  Fits<
    Omit<typeof import("../../src/runtime/core/ffi.ts"), "read">,
    typeof import("../../src/runtime/core/ffi.node.ts")
  >,
  Fits<typeof import("../../src/runtime/values/hash.ts"), typeof import("../../src/runtime/values/hash.node.ts")>,
  Fits<
    typeof import("../../src/runtime/values/is-native.ts"),
    typeof import("../../src/runtime/values/is-native.node.ts")
  >,
  Fits<typeof import("../../src/runtime/process/launch.ts"), typeof import("../../src/runtime/process/launch.node.ts")>,
  Fits<
    typeof import("../../src/runtime/modules/loaded-modules.ts"),
    typeof import("../../src/runtime/modules/loaded-modules.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/modules/module-graph.ts"),
    typeof import("../../src/runtime/modules/module-graph.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/values/native-class.ts"),
    typeof import("../../src/runtime/values/native-class.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/context/no-context.ts"),
    typeof import("../../src/runtime/context/no-context.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/values/object-set.ts"),
    typeof import("../../src/runtime/values/object-set.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/values/object-size.ts"),
    typeof import("../../src/runtime/values/object-size.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/process/process.ts"),
    typeof import("../../src/runtime/process/process.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/modules/share-package.ts"),
    typeof import("../../src/runtime/modules/share-package.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/time/spare-timer.ts"),
    typeof import("../../src/runtime/time/spare-timer.node.ts")
  >,
  Fits<
    typeof import("../../src/runtime/process/subprocess.ts"),
    typeof import("../../src/runtime/process/subprocess.node.ts")
  >,
  Fits<typeof import("../../src/runtime/process/thread.ts"), typeof import("../../src/runtime/process/thread.node.ts")>,
  Fits<
    typeof import("../../src/runtime/context/top-level-frame.ts"),
    typeof import("../../src/runtime/context/top-level-frame.node.ts")
  >,
  Fits<typeof import("../../src/runtime/values/values.ts"), typeof import("../../src/runtime/values/values.node.ts")>,
  Fits<typeof import("../../src/runtime/core/wake.ts"), typeof import("../../src/runtime/core/wake.node.ts")>,
];

test("every variant is listed above", () => {
  const variants = [...new Bun.Glob("**/*.node.ts").scanSync(join(root, "src", "runtime"))];
  const text = readFileSync(import.meta.path, "utf8");
  // These have no counterpart for Bun.
  expect(variants.filter(name => !text.includes(`/${name}"`)).sort()).toEqual([
    "collector/microtasks.node.ts",
    "core/addon.node.ts",
  ]);
});

// Checked by the type checker: what a variant for Node.js exports has the type that its importers see.
import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";

type Fits<Bun, Node extends Partial<Bun>> = [Bun, Node];

export type Variants = [
  Fits<
    Omit<typeof import("../../src/runtime/await-flow.ts"), "FlowPromise">,
    typeof import("../../src/runtime/await-flow.node.ts")
  >,
  Fits<typeof import("../../src/runtime/builtin-size.ts"), typeof import("../../src/runtime/builtin-size.node.ts")>,
  Fits<typeof import("../../src/runtime/bundle.ts"), typeof import("../../src/runtime/bundle.node.ts")>,
  Fits<typeof import("../../src/runtime/collector.ts"), typeof import("../../src/runtime/collector.node.ts")>,
  Fits<typeof import("../../src/runtime/copy-bytes.ts"), typeof import("../../src/runtime/copy-bytes.node.ts")>,
  Fits<typeof import("../../src/runtime/error-codes.ts"), typeof import("../../src/runtime/error-codes.node.ts")>,
  Fits<typeof import("../../src/runtime/fetch.ts"), typeof import("../../src/runtime/fetch.node.ts")>,
  Fits<Omit<typeof import("../../src/runtime/ffi.ts"), "read">, typeof import("../../src/runtime/ffi.node.ts")>,
  Fits<typeof import("../../src/runtime/hash.ts"), typeof import("../../src/runtime/hash.node.ts")>,
  Fits<typeof import("../../src/runtime/is-native.ts"), typeof import("../../src/runtime/is-native.node.ts")>,
  Fits<typeof import("../../src/runtime/launch.ts"), typeof import("../../src/runtime/launch.node.ts")>,
  Fits<typeof import("../../src/runtime/module-graph.ts"), typeof import("../../src/runtime/module-graph.node.ts")>,
  Fits<typeof import("../../src/runtime/native-class.ts"), typeof import("../../src/runtime/native-class.node.ts")>,
  Fits<typeof import("../../src/runtime/no-context.ts"), typeof import("../../src/runtime/no-context.node.ts")>,
  Fits<typeof import("../../src/runtime/object-size.ts"), typeof import("../../src/runtime/object-size.node.ts")>,
  Fits<typeof import("../../src/runtime/package-class.ts"), typeof import("../../src/runtime/package-class.node.ts")>,
  Fits<typeof import("../../src/runtime/process.ts"), typeof import("../../src/runtime/process.node.ts")>,
  Fits<typeof import("../../src/runtime/share-package.ts"), typeof import("../../src/runtime/share-package.node.ts")>,
  Fits<typeof import("../../src/runtime/spare-timer.ts"), typeof import("../../src/runtime/spare-timer.node.ts")>,
  Fits<typeof import("../../src/runtime/subprocess.ts"), typeof import("../../src/runtime/subprocess.node.ts")>,
  Fits<typeof import("../../src/runtime/thread.ts"), typeof import("../../src/runtime/thread.node.ts")>,
  Fits<
    typeof import("../../src/runtime/top-level-frame.ts"),
    typeof import("../../src/runtime/top-level-frame.node.ts")
  >,
  Fits<typeof import("../../src/runtime/values.ts"), typeof import("../../src/runtime/values.node.ts")>,
  Fits<typeof import("../../src/runtime/wake.ts"), typeof import("../../src/runtime/wake.node.ts")>,
];

test("every variant is listed above", () => {
  const variants = readdirSync(join(root, "src", "runtime")).filter(name => name.endsWith(".node.ts"));
  const text = readFileSync(import.meta.path, "utf8");
  // These have no counterpart for Bun.
  expect(variants.filter(name => !text.includes(`/${name}"`)).sort()).toEqual(["addon.node.ts", "microtasks.node.ts"]);
});

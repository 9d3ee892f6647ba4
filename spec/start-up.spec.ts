import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../scripts/paths.ts";

const transpiler = new Bun.Transpiler({ loader: "ts" });

/** Returns the packages and built-in modules that importing `entry` loads at once. */
function eagerImports(entry: string): string[] {
  const files = new Set([join(root, entry)]);
  const external = new Set<string>();
  for (const file of files) {
    for (const { kind, path } of transpiler.scanImports(readFileSync(file, "utf8"))) {
      if (kind !== "import-statement") continue;
      if (!path.startsWith(".")) external.add(path);
      else if (path.endsWith(".ts")) files.add(join(dirname(file), path));
    }
  }
  return [...external].sort();
}

// Most of Node's modules take 3 to 12 ms to load, so measure with `bun perf start-up` before you add one.
const CODEC = ["bun:ffi", "bun:jsc", "node:path", "node:util/types"];
const STORE = [...CODEC, "node:buffer", "node:fs"];
const WORKER = [...STORE, "node:async_hooks"];
const TASKS = [...WORKER, "node:os"];

test.each([
  ["src/codec/index.ts", CODEC],
  ["src/index.ts", STORE],
  ["src/tasks/index.ts", TASKS],
  ["src/tasks/worker/run-worker.ts", WORKER],
])("%s imports only the modules that all its users need", (entry, allowed) => {
  expect(eagerImports(entry)).toEqual(allowed.toSorted());
});

import { expect, test } from "bun:test";
import { join } from "node:path";
import { nearestCoreTests, nearestSpecs } from "../../scripts/test/changed.ts";
import { choose, readTimes, recordTimes } from "../../scripts/test/times.ts";
import { temporaryTree } from "./tree.ts";

const TREE = {
  "csrc/include/plasmid.h": "",
  "csrc/mutex.h": "",
  "csrc/mutex.c": '#include "mutex.h"',
  "csrc/waiting_line.h": "",
  "csrc/waiting_line.c": '#include "waiting_line.h"\n#include "mutex.h"',
  "csrc/insert.c": '#include "waiting_line.h"\n\nPLASMID_API int32_t plasmid_insert(plasmid_store *store) {}',
  "csrc/pool/pool.h": "",
  "csrc/pool/size.c": '#include "pool/pool.h"',
  "spec/csrc/support.h": '#include "plasmid.h"',
  "spec/csrc/mutexes.c": '#include "mutex.h"\n#include "support.h"',
  "spec/csrc/pools.c": '#include "pool/pool.h"',
  "spec/csrc/inserts.c": '#include "support.h"\n\nint main(void) { return plasmid_insert(NULL); }',
};

test("a changed C file selects the tests closest to it", () => {
  using tree = temporaryTree(TREE);
  const near = (...changed: string[]) => nearestCoreTests(changed, tree.path);
  expect(near("csrc/mutex.c")).toEqual(["spec/csrc/mutexes.c"]);
  expect(near("csrc/insert.c")).toEqual(["spec/csrc/inserts.c"]);
  // Only insert.c uses the header.
  expect(near("csrc/waiting_line.h")).toEqual(["spec/csrc/inserts.c"]);
  // The file has no header of its own.
  expect(near("csrc/pool/size.c")).toEqual(["spec/csrc/pools.c"]);
  expect(near("csrc/include/plasmid.h")).toEqual(["spec/csrc/inserts.c", "spec/csrc/mutexes.c"]);
  expect(near("spec/csrc/pools.c", "csrc/mutex.h")).toEqual(["spec/csrc/mutexes.c", "spec/csrc/pools.c"]);
  expect(near("csrc/removed.c")).toEqual(["spec/csrc/inserts.c", "spec/csrc/mutexes.c"]);
  expect(near("src/index.ts", "docs/guides/objects.md")).toEqual([]);
});

test("a changed TypeScript file selects its own spec, its importers, its feature, then indirect importers", () => {
  using tree = temporaryTree({
    "src/cache/tags.ts": "",
    "src/cache/index.ts": 'import "./tags.ts";',
    "src/keyv/index.ts": 'import "../cache/index.ts";',
    "src/sync/index.ts": "",
    "spec/cache/tags.spec.ts": 'import "../../src/cache/index.ts";',
    "spec/cache/model.spec.ts": "",
    "spec/server/direct.spec.ts": 'import "../../src/cache/tags.ts";',
    "spec/keyv/keyv.spec.ts": 'import "../../src/keyv/index.ts";',
    "spec/keyv/soak.spec.ts": 'import "../../src/keyv/index.ts";',
    "spec/sync/lock.spec.ts": 'import "../../src/sync/index.ts";',
    "spec/docs.spec.ts": "",
    "spec/python/store.spec.ts": "",
  });
  const near = (...changed: string[]) => [...new Set(nearestSpecs(changed, tree.path).flat())];
  expect(near("src/cache/tags.ts")).toEqual([
    "spec/cache/tags.spec.ts",
    "spec/server/direct.spec.ts",
    "spec/cache/model.spec.ts",
    "spec/keyv/keyv.spec.ts",
  ]);
  expect(near("spec/keyv/soak.spec.ts")).toEqual(["spec/keyv/soak.spec.ts", "spec/keyv/keyv.spec.ts"]);
  expect(near("README.md")).toEqual(["spec/docs.spec.ts"]);
  expect(near("python/plasmid_store/_store.py")).toEqual(["spec/python/store.spec.ts"]);
  expect(near("LICENSE")).toEqual([]);
});

test("a check runs changed and unknown tests first, and then the quickest, within its time limit", () => {
  const times = { slow: [9, 9], quick: [1, 1], other: [5, 5], sleepy: [30, 0.1] } as const;
  expect(choose([["slow", "quick", "other", "new"]], 7, times)).toEqual({
    chosen: ["new", "quick", "other"],
    left: ["slow"],
  });
  expect(choose([["slow"], ["slow", "quick", "other", "sleepy"]], 10, times)).toEqual({
    chosen: ["slow", "quick"],
    left: ["sleepy", "other"],
  });
});

test("a check in a checkout without recorded times stays within its time limit", () => {
  expect(choose([["changed"], ["a", "b", "c"]], 4, {})).toEqual({ chosen: ["changed", "a", "b"], left: ["c"] });
});

test("recorded times add up over runs, and a damaged record is replaced", () => {
  using tree = temporaryTree({ "times.json": "{" });
  const file = join(tree.path, "times.json");
  recordTimes({ a: [1, 1], b: [2, 2] }, file);
  recordTimes({ b: [3, 3] }, file);
  expect(readTimes(file)).toEqual({ a: [1, 1], b: [3, 3] });
});

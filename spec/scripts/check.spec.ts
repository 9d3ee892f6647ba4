import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { Budget } from "../../scripts/test/budget.ts";
import { nearestCoreTests } from "../../scripts/test/changed.ts";
import { relatedSpecs } from "../../scripts/test/related-specs.ts";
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

async function related(tree: string, ...changed: string[]) {
  const scores = await relatedSpecs(new Map(changed.map(path => [path, ""])), tree);
  return new Budget(scores, 0).left;
}

test("a changed TypeScript file selects its own spec, its importers, its feature, then indirect importers", async () => {
  using tree = temporaryTree({
    "src/cache/tags.ts": "",
    "src/cache/index.ts": 'import "./tags.ts";',
    "src/keyv/index.ts": 'import "../cache/index.ts";',
    "src/sync/index.ts": "",
    "spec/cache/tags.spec.ts": 'import "../../src/cache/index.ts";',
    "spec/cache/model.spec.ts": "",
    "spec/server/direct.spec.ts": 'import "../../src/cache/tags.ts";',
    "spec/keyv/keyv.spec.ts": 'import "../../src/keyv/index.ts";',
    "spec/sync/lock.spec.ts": 'import "../../src/sync/index.ts";',
    "spec/docs.spec.ts": "",
    "spec/python/store.spec.ts": "",
  });
  expect(await related(tree.path, "src/cache/tags.ts")).toEqual([
    "spec/cache/tags.spec.ts",
    "spec/server/direct.spec.ts",
    "spec/cache/model.spec.ts",
    "spec/keyv/keyv.spec.ts",
  ]);
  expect(await related(tree.path, "spec/keyv/keyv.spec.ts")).toEqual(["spec/keyv/keyv.spec.ts"]);
  expect(await related(tree.path, "README.md")).toEqual(["spec/docs.spec.ts"]);
  expect(await related(tree.path, "python/plasmid_store/_store.py")).toEqual(["spec/python/store.spec.ts"]);
  expect(await related(tree.path, "src/sync/removed.ts")).toEqual(["spec/sync/lock.spec.ts"]);
  expect(await related(tree.path, "LICENSE")).toEqual([]);
});

describe("among specs that import only the index, the closest is", () => {
  const FEATURE = {
    "src/tasks/index.ts": 'import "./map.ts";',
    "src/tasks/window.ts": "export const maxInFlight = 4;",
    "spec/tasks/actors.spec.ts": 'import "../../src/tasks/index.ts";',
    "spec/tasks/map.spec.ts": 'import "../../src/tasks/index.ts";',
  };

  test("that of the file's importer", async () => {
    using tree = temporaryTree({ ...FEATURE, "src/tasks/map.ts": 'import "./window.ts";' });
    expect((await related(tree.path, "src/tasks/window.ts"))[0]).toBe("spec/tasks/map.spec.ts");
    expect((await related(tree.path, "src/tasks/window.node.ts"))[0]).toBe("spec/tasks/map.spec.ts");
  });

  test("the one that uses its words", async () => {
    using tree = temporaryTree({ ...FEATURE, "spec/tasks/pacing.spec.ts": "pool.map(f, { maxInFlight: 2 });" });
    expect((await related(tree.path, "src/tasks/window.ts"))[0]).toBe("spec/tasks/pacing.spec.ts");
  });

  test("the one that was changed with it, also under earlier names", async () => {
    using tree = temporaryTree(FEATURE);
    const script = `commit() { git add -A; git -c user.name=a -c user.email=a@b commit -qm "$1"; }
      git init -q; commit start
      echo 1 >src/tasks/a.ts; echo 2 >spec/tasks/b.spec.ts; commit feature
      mv src/tasks/a.ts src/tasks/c.ts; mv spec/tasks/b.spec.ts spec/tasks/y.spec.ts; commit rename
      mv spec/tasks/y.spec.ts spec/tasks/z.spec.ts; commit again`;
    expect(await run(["sh", "-ec", script], { cwd: tree.path })).toMatchObject({ code: 0 });
    expect((await related(tree.path, "src/tasks/c.ts"))[0]).toBe("spec/tasks/z.spec.ts");
  });
});

describe("the budget of specs", () => {
  const scores = new Map(Object.entries({ far: 0.2, near: 1, own: Number.POSITIVE_INFINITY, cheap: 0.8 }));
  const costs = { far: 1, near: 8, own: 20, cheap: 1 };
  const budgetOf = (limitS: number) => new Budget(scores, limitS, spec => costs[spec as keyof typeof costs]);

  test("prefers close specs, and among similar ones the cheap", () => {
    const budget = budgetOf(10);
    const order = budget.left.sort((a, b) => budget.priorityOf(b) - budget.priorityOf(a));
    expect(order).toEqual(["own", "cheap", "near", "far"]);
  });

  test("always admits a file's own spec, and then counts what it has really cost", async () => {
    const budget = budgetOf(10);
    expect(await budget.admit("own")).toBe(true);
    const waiting = [budget.admit("near"), budget.admit("far")];
    budget.finish("own", [3, 3], true);
    expect(await Promise.all(waiting)).toEqual([false, true]);
    expect(budget.left).toEqual(["near", "cheap"]);
  });

  test("admits nothing after a failure", async () => {
    const budget = budgetOf(100);
    await budget.admit("near");
    budget.finish("near", [1, 1], false);
    expect([await budget.admit("own"), await budget.admit("far")]).toEqual([false, false]);
  });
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

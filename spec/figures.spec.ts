import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { BEGIN, END, withFigures } from "../perf/history/figures.ts";
import { PAGES, publish, publishBlocker, publishedRun } from "../perf/history/published.ts";
import { root } from "../scripts/paths.ts";
import { temporaryTree } from "./scripts/tree.ts";

const run = publishedRun();

test.each(Object.keys(PAGES))("the results in %s match the published run (bun perf --readme writes them)", page => {
  const text = readFileSync(join(root, page), "utf8");
  expect(text).toBe(withFigures(text, PAGES[page]!(run)));
});

test("the published run is one complete run with all repetitions, and includes tasks and the cluster", () => {
  expect(publishBlocker(run)).toBeUndefined();
  expect(run).toMatchObject({ quick: false, failed: [] });
  expect(run.rows.map(row => row.bench)).toEqual(expect.arrayContaining(["tasks-calls", "cluster-pull", "recovery"]));
});

test("publishing writes both pages, or nothing if the run lacks a headline", () => {
  const empty = `${BEGIN}\n${END}\n`;
  using tree = temporaryTree({ "README.md": empty, "docs/performance.md": empty, "perf/published.json": "{}" });
  const textOf = (page: string) => readFileSync(join(tree.path, page), "utf8");
  const rows = run.rows.filter(row => row.bench !== "cluster-pull");
  expect(() => publish({ ...run, rows }, tree.path)).toThrow("cluster-pull");
  expect([textOf("README.md"), textOf("docs/performance.md")]).toEqual([empty, empty]);

  publish(run, tree.path);
  expect(publishedRun(tree.path)).toEqual(run);
  for (const [page, format] of Object.entries(PAGES)) expect(textOf(page)).toContain(format(run));
});

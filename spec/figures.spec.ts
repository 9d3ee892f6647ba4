import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { chartOf } from "../perf/history/chart.ts";
import { BEGIN, END, withFigures } from "../perf/history/figures.ts";
import { CHART, PAGES, publish, publishBlocker, publishedRun } from "../perf/history/published.ts";
import { headlineRows } from "../perf/history/showcase.ts";
import { exactly } from "../perf/stats/sample.ts";
import { root } from "../scripts/paths.ts";
import { temporaryTree } from "./scripts/tree.ts";

const run = publishedRun();

test.each(Object.keys(PAGES))("the results in %s match the published run (bun perf --readme writes them)", page => {
  const text = readFileSync(join(root, page), "utf8");
  expect(text).toBe(withFigures(text, PAGES[page]!(run)));
});

test("the chart matches the published run", () => {
  expect(readFileSync(join(root, CHART), "utf8")).toBe(chartOf(run));
});

test("the published run is one complete run with all repetitions, and includes tasks and the cluster", () => {
  expect(publishBlocker(run)).toBeUndefined();
  expect(run).toMatchObject({ quick: false, failed: [] });
  expect(run.rows.map(row => row.bench)).toEqual(expect.arrayContaining(["tasks-calls", "cluster-pull", "recovery"]));
});

test("publishing writes both pages and the chart, or nothing if the run lacks a headline", () => {
  const empty = `${BEGIN}\n${END}\n`;
  const files = [...Object.keys(PAGES), CHART];
  using tree = temporaryTree({ ...Object.fromEntries(files.map(file => [file, empty])), "perf/published.json": "{}" });
  const textOf = (page: string) => readFileSync(join(tree.path, page), "utf8");
  const rows = run.rows.filter(row => row.bench !== "tasks-calls");
  expect(() => publish({ ...run, rows }, tree.path)).toThrow("tasks-calls");
  expect(files.map(textOf)).toEqual([empty, empty, empty]);

  publish(run, tree.path);
  expect(publishedRun(tree.path)).toEqual(run);
  for (const [page, format] of Object.entries(PAGES)) expect(textOf(page)).toContain(format(run));
  expect(textOf(CHART)).toBe(chartOf(run));
});

test.each([0.001, 0.5, 1, 2, 5000])("the chart's bars stay inside it if every speed-up is %d", times => {
  const chart = chartOf({ ...run, rows: run.rows.map(row => ({ ...row, ratio: exactly(times) })) });
  const bars = [...chart.matchAll(/<rect class="(faster|slower)" x="(\d+)" y="\d+" width="(\d+)"/g)];
  expect(bars).toHaveLength(headlineRows(run.rows).length);
  for (const [, side, x, width] of bars) {
    expect(side).toBe(times >= 1 ? "faster" : "slower");
    expect(Number(x) + Number(width)).toBeLessThan(Number(/width="(\d+)"/.exec(chart)![1]));
  }
});

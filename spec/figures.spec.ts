import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { memoryChartOf, speedChartOf } from "../perf/history/chart.ts";
import { BEGIN, END, withFigures } from "../perf/history/figures.ts";
import { CHARTS, PAGES, publish, publishBlocker, publishedRun } from "../perf/history/published.ts";
import { headlineRows, memoryRows, missingResults } from "../perf/history/showcase.ts";
import { speedUp } from "../perf/run/speed-up.ts";
import { exactly } from "../perf/stats/sample.ts";
import { root } from "../scripts/paths.ts";
import { temporaryTree } from "./scripts/tree.ts";

const run = publishedRun();

test.each(Object.keys(PAGES))("the results in %s match the published run (bun perf --readme writes them)", page => {
  const text = readFileSync(join(root, page), "utf8");
  expect(text).toBe(withFigures(text, PAGES[page]!(run)));
});

test.each(Object.keys(CHARTS))("%s matches the published run", path => {
  expect(readFileSync(join(root, path), "utf8")).toBe(CHARTS[path]!(run));
});

test("the memory chart converts the size to MiB, and counts it once in the total", () => {
  const { reader, shared } = memoryRows(run.rows);
  expect([reader.unit, shared.unit]).toEqual(["MiB", "MB"]);
  const rows = [
    { ...reader, measured: exactly(10), limit: { ...reader.limit!, measured: exactly(400) } },
    { ...shared, measured: exactly(104.8576) },
  ];
  const chart = memoryChartOf({ ...run, rows });
  for (const label of ["Map: 1,600 MiB<", "Plasmid: 140 MiB<", ">400 MiB<", ">10 MiB<", ">100 MiB,"])
    expect(chart).toContain(label);
});

test("the published run is one complete run with all repetitions, and includes tasks and the cluster", () => {
  expect(publishBlocker(run)).toBeUndefined();
  expect(run).toMatchObject({ quick: false, failed: [] });
  expect(run.rows.map(row => row.bench)).toEqual(expect.arrayContaining(["tasks-calls", "cluster-pull", "recovery"]));
});

test("a published benchmark has every row that is selected from it", () => {
  const isPublished = (result: string) => run.rows.some(({ bench }) => result.startsWith(`${bench}, `));
  expect(missingResults(run.rows).filter(isPublished)).toEqual([]);
});

test("publishing writes the pages and the charts, or nothing if the run lacks a headline", () => {
  const empty = `${BEGIN}\n${END}\n`;
  const files = [...Object.keys(PAGES), ...Object.keys(CHARTS)];
  using tree = temporaryTree({ ...Object.fromEntries(files.map(file => [file, empty])), "perf/published.json": "{}" });
  const textOf = (page: string) => readFileSync(join(tree.path, page), "utf8");
  const rows = run.rows.filter(row => row.bench !== "tasks-calls");
  expect(() => publish({ ...run, rows }, tree.path)).toThrow("tasks-calls");
  expect(files.map(textOf)).toEqual(files.map(() => empty));

  publish(run, tree.path);
  expect(publishedRun(tree.path)).toEqual(run);
  for (const [page, format] of Object.entries(PAGES)) expect(textOf(page)).toContain(format(run));
  for (const [path, draw] of Object.entries(CHARTS)) expect(textOf(path)).toBe(draw(run));
});

test.each([0.001, 0.5, 1, 2, 5000])("the chart's bars stay inside it if every speed-up is %d", times => {
  const rows = run.rows.map(row => {
    const limit = row.limit && { ...row.limit, measured: exactly(1) };
    // Depending on the unit, this is `times` or its inverse.
    const median = speedUp({ ...row, limit, measured: exactly(times), ratio: undefined }) ?? times;
    return { ...row, limit, measured: exactly(median), ratio: exactly(times) };
  });
  const chart = speedChartOf({ ...run, rows });
  const bars = [...chart.matchAll(/<rect class="(?:faster|slower|other)" x="(\d+)" y="\d+" width="(\d+)"/g)];
  expect(bars).toHaveLength(3 * headlineRows(run.rows).length);
  for (const [i, [, x, width]] of bars.entries()) {
    // Each job's first bar is Plasmid's, and a shorter bar is faster.
    if (i % 3 > 0) expect(Math.sign(Number(width) - Number(bars[i - (i % 3)]![2]))).toBe(Math.sign(times - 1));
    expect(Number(x) + Number(width)).toBeLessThan(Number(/width="(\d+)"/.exec(chart)![1]));
  }
});

test("every published ratio is within 10% of the two numbers beside it", () => {
  const page = readFileSync(join(root, "docs/reference/benchmarks.md"), "utf8");
  const numberOf = (cell: string) => {
    const [, digits, unit] = /([\d,.]+) ?(\S*)/.exec(cell)!;
    return Number(digits!.replaceAll(",", "")) * (unit === "ms" ? 1000 : 1);
  };
  let own = "";
  const errors = page.split("\n").flatMap(line => {
    const [, , measured, peer, verdict] = line.split("|").map(cell => cell.trim());
    own = measured || own;
    if (!peer?.includes(": ") || !verdict?.includes("×")) return [];
    const ratio = numberOf(own) / numberOf(peer.split(": ").at(-1)!);
    return Math.abs(Math.max(ratio, 1 / ratio) / numberOf(verdict) - 1);
  });
  expect(errors.length).toBeGreaterThan(30);
  expect(Math.max(...errors)).toBeLessThan(0.1);
});

/** The benchmark run that the documentation quotes. A test checks that the pages and the charts match it. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { memoryChartOf, speedChartOf } from "./chart.ts";
import { figuresOf, headlinesOf, withFigures } from "./figures.ts";
import { pickEnvironment, type Recording } from "./recording.ts";
import { publishedBenches } from "./showcase.ts";

const RUN = "perf/published.json";

/** The generated images, and the functions that draw them. */
export const CHARTS: Readonly<Record<string, (recording: Recording) => string>> = {
  "docs/images/benchmarks.svg": speedChartOf,
  "docs/images/memory.svg": memoryChartOf,
};

/** The screenshot of the dashboard, which `bun perf publish` takes. */
export const DASHBOARD_PICTURE = "docs/images/perf-dashboard.png";

/** The pages with generated results, and their formatters. */
export const PAGES: Readonly<Record<string, (recording: Recording) => string>> = {
  "README.md": headlinesOf,
  "docs/reference/benchmarks.md": figuresOf,
};

export function publishedRun(tree = root): Recording {
  return JSON.parse(readFileSync(join(tree, RUN), "utf8"));
}

/** Returns why a run may not be published, or undefined if it may. */
export function publishBlocker({ partial, earlier = [] }: Recording): string | undefined {
  if (partial !== undefined) return `the run is partial: ${partial.join(", ")} did not complete`;
  // Reject merged runs: repeating single benchmarks would allow publishing only their best results.
  if (earlier.length > 0) return "some benchmarks were measured again with --keep, so the rows are from several runs";
  return undefined;
}

/** Adds a later run of new benchmarks to the published one. They retain their own environment. */
export function withNewBenches(published: Recording, later: Recording): Recording {
  const settings = Object.fromEntries(later.rows.map(({ bench }) => [bench, pickEnvironment(later)]));
  return {
    ...published,
    rows: [...published.rows, ...later.rows],
    settings: { ...published.settings, ...settings },
    versions: { ...later.versions, ...published.versions },
  };
}

/** Saves a run as the published one, and rewrites the pages and the charts. Returns the paths that it wrote. */
export function publish({ rows, ...environment }: Recording, tree = root): string[] {
  // Retain every row of these benchmarks, so that a reader can check what the pages leave out.
  const benches = publishedBenches();
  const lines = rows
    .filter(({ bench }) => benches.includes(bench))
    .map(({ bench, what, unit, better, measured, limit, ratio, calls }) =>
      JSON.stringify({ bench, what, unit, better, measured, limit, ratio, calls }, withSixDigits),
    );
  const json = `${JSON.stringify(environment).slice(0, -1)},"rows":[\n${lines.join(",\n")}\n]}\n`;
  // Format the pages from the rounded values in the JSON, because a test compares them with that file. Write nothing
  // until every page is formatted.
  const saved = JSON.parse(json) as Recording;
  const pages = Object.entries(PAGES).map(
    ([page, format]) => [page, withFigures(readFileSync(join(tree, page), "utf8"), format(saved))] as const,
  );
  const charts = Object.entries(CHARTS).map(([path, draw]) => [path, draw(saved)] as const);
  const files = [...pages, ...charts, [RUN, json] as const];
  for (const [path, text] of files) writeFileSync(join(tree, path), text);
  return files.map(([path]) => join(tree, path));
}

function withSixDigits(_key: string, value: unknown): unknown {
  return typeof value === "number" ? Number(value.toPrecision(6)) : value;
}

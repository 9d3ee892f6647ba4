/** The file with the benchmark run that README.md and docs/performance.md quote. A test checks that both match it. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { figuresOf, isPublished, withFigures } from "./figures.ts";
import { headlinesOf } from "./headlines.ts";
import type { Recording } from "./recording.ts";

const RUN = "perf/published.json";

/** The pages with generated results, and their formatters. */
export const PAGES: Readonly<Record<string, (recording: Recording) => string>> = {
  "README.md": headlinesOf,
  "docs/performance.md": figuresOf,
};

export function publishedRun(tree = root): Recording {
  return JSON.parse(readFileSync(join(tree, RUN), "utf8")) as Recording;
}

/** Returns why a run may not be published, or undefined if it may. */
export function publishBlocker({ partial, earlier = [] }: Recording): string | undefined {
  if (partial !== undefined) return `the run is partial: ${partial.join(", ")} did not complete`;
  // Reject merged runs: repeating single benchmarks would allow publishing only their best results.
  if (earlier.length > 0) return "some benchmarks were measured again with --keep, so the rows are from several runs";
  return undefined;
}

/** Saves a run as the published one, and rewrites the pages. Returns the paths that it wrote. */
export function publish({ rows, ...environment }: Recording, tree = root): string[] {
  const lines = rows
    .filter(isPublished)
    .map(({ bench, what, unit, measured, limit, ratio, goal, reached }) =>
      JSON.stringify({ bench, what, unit, measured, limit, ratio, goal, reached }, withSixDigits),
    );
  const json = `${JSON.stringify(environment).slice(0, -1)},"rows":[\n${lines.join(",\n")}\n]}\n`;
  // Format the pages from the rounded values in the JSON, because a test compares them with that file. Write nothing
  // until every page is formatted.
  const saved = JSON.parse(json) as Recording;
  const pages = Object.entries(PAGES).map(
    ([page, format]) => [page, withFigures(readFileSync(join(tree, page), "utf8"), format(saved))] as const,
  );
  const files = [...pages, [RUN, json] as const];
  for (const [path, text] of files) writeFileSync(join(tree, path), text);
  return files.map(([path]) => join(tree, path));
}

function withSixDigits(_key: string, value: unknown): unknown {
  return typeof value === "number" ? Number(value.toPrecision(6)) : value;
}

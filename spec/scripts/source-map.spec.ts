import { expect, test } from "bun:test";
import { SourceMap } from "node:module";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { linesOnly } from "../../scripts/release/source-map.ts";

test("a compacted source map gives the same file and line for every position", async () => {
  const { outputs } = await Bun.build({
    entrypoints: [join(root, "src/base/arguments.ts")],
    target: "bun",
    sourcemap: "external",
  });
  const [code, map] = [await outputs[0]!.text(), await outputs[1]!.json()];
  const places = (mappings: string) => {
    const parsed = new SourceMap({ ...map, mappings });
    const entries = code.split("\n").flatMap((text, line) => [...text].map((_, at) => parsed.findEntry(line, at)));
    return entries.map(entry => "originalLine" in entry && `${entry.originalSource}:${entry.originalLine}`);
  };
  const compacted = linesOnly(map.mappings);
  expect(compacted.length).toBeLessThan(map.mappings.length / 2);
  expect(places(compacted)).toEqual(places(map.mappings));
});

// Bun 1.5 writes such segments for imported JSON and text.
test("it keeps a segment without a source, and the one that ends it", () => {
  expect(linesOnly("AAAA,EAAE;A;AACA,CAAC,C,CAAC")).toBe("AAAA;A;AACE,E,CAAE");
});

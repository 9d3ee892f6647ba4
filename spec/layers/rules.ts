import type { Source } from "./source.ts";

/** The nouns of a tree from the ground up. Those that share a layer never see each other. */
export type Layers = string[][];

/**
 * Reads the layers from a README: the nouns in the code spans that open each line of its numbered list.
 * `1. \`codec\`, \`native\`: ...` is a layer of two.
 */
export function readLayers(readme: string): Layers {
  const lines = readme.matchAll(/^\d+\.[ \t]+(`[\w-]+`(?:,[ \t]*`[\w-]+`)*)/gm);
  return [...lines].map(line => [...line[1]!.matchAll(/`([^`]+)`/g)].map(span => span[1]!));
}

/** Returns one sentence for each import or include that breaks the layers. */
export function violations(sources: Source[], layers: Layers): string[] {
  const layerOf = new Map(layers.flatMap((nouns, layer) => nouns.map(noun => [noun, layer] as const)));
  return [...strays(sources, layerOf), ...climbs(sources, layerOf), ...cycles(sources)];
}

/** An entry file of a directory, or a pattern of them, and the nouns that may import it. Without nouns, all may. */
export interface Entry {
  file: string;
  importers: string[];
}

/** Reads the table under "Entry files" in a README. Its columns start with the files, without `.ts`, and their importers. */
export function readEntries(readme: string): Entry[] {
  const section = /^## Entry files$([\s\S]*?)(?=^## |$(?![\s\S]))/m.exec(readme)?.[1] ?? "";
  const spans = (cell: string) => [...cell.matchAll(/`([^`]+)`/g)].map(span => span[1]!);
  return [...section.matchAll(/^\|([^|]*)\|([^|]*)\|/gm)].flatMap(([, files, importers]) =>
    spans(files!).map(file => ({ file, importers: spans(importers!) })),
  );
}

/** Reports imports of values that bypass a directory's entry files, and entries that are no longer needed. */
export function entryViolations(sources: Source[], directory: string, entries: Entry[]): string[] {
  const imports = sources
    .filter(({ path }) => nounOf(path) !== directory)
    .flatMap(({ path, uses }) =>
      uses.filter(use => !use.type && nounOf(use.path) === directory).map(use => ({ from: path, to: use.path })),
    );
  const allows = ({ file, importers }: Entry, { from, to }: (typeof imports)[number]) =>
    new Bun.Glob(`${directory}/${file}`).match(to.replace(/\.ts$/, "")) &&
    (importers.length === 0 || importers.includes(nounOf(from)));
  return [
    ...imports
      .filter(use => !entries.some(entry => allows(entry, use)))
      .map(({ from, to }) => `${from} uses ${to}, which ${directory}/README.md does not list as an entry file for it`),
    ...entries
      .filter(entry => !imports.some(use => allows(entry, use)))
      .map(({ file }) => `${directory}/README.md lists the entry file ${file}, which nothing imports`),
  ];
}

/** Headers of the C language, which every system has. */
const cHeaders = new Set(
  "assert errno inttypes limits stdalign stdarg stdatomic stdbool stddef stdint stdio stdlib string"
    .split(" ")
    .map(name => `${name}.h`),
);

/** The files outside of the folder `platform` that include a header of the system: a port to another system replaces that folder alone. */
export function systemIncludes(sources: Source[], platform: string): string[] {
  return sources
    .filter(source => nounOf(source.path) !== platform)
    .flatMap(({ path, headers = [] }) =>
      headers
        .filter(header => !cHeaders.has(header))
        .map(header => `${path} includes ${header}, a header of the system: only ${platform}/ may`),
    );
}

/** A tree's first step names the noun: its folder, or a file's own name. */
function nounOf(path: string): string {
  return path.split("/")[0]!.replace(/\.(ts|c|h)$/, "");
}

function strays(sources: Source[], layerOf: Map<string, number>): string[] {
  return sources
    .filter(source => !layerOf.has(nounOf(source.path)))
    .map(source => `${source.path} is in no layer: give \`${nounOf(source.path)}\` a line in the README`);
}

function climbs(sources: Source[], layerOf: Map<string, number>): string[] {
  const found: string[] = [];
  for (const { path, uses } of sources) {
    const own = layerOf.get(nounOf(path));
    for (const { path: used } of uses) {
      const other = layerOf.get(nounOf(used));
      if (own === undefined || other === undefined || nounOf(used) === nounOf(path)) continue;
      if (other > own) found.push(`${path} uses ${used}, which is above it`);
      if (other === own) found.push(`${path} uses ${used}, which is beside it`);
    }
  }
  return found;
}

/** Reports import cycles, type imports included. A C file and its header count as one unit. */
function cycles(sources: Source[]): string[] {
  const unit = (path: string) => path.replace(/\.[ch]$/, "");
  const edges = new Map<string, Set<string>>();
  for (const { path, uses } of sources) {
    const to = edges.get(unit(path)) ?? new Set();
    for (const used of uses) if (unit(used.path) !== unit(path)) to.add(unit(used.path));
    edges.set(unit(path), to);
  }
  const reported = new Set<string>();
  const found: string[] = [];
  for (const start of edges.keys()) {
    const cycle = shortestCycle(start, edges);
    // One sentence for each knot, not one for every way around it.
    if (!cycle || cycle.some(node => reported.has(node))) continue;
    for (const node of cycle) reported.add(node);
    found.push(`a cycle: ${[...cycle, start].join(" -> ")}`);
  }
  return found;
}

/** Breadth first from a file back to itself. */
function shortestCycle(start: string, edges: Map<string, Set<string>>): string[] | undefined {
  const trails: string[][] = [[start]];
  const seen = new Set<string>();
  for (const trail of trails) {
    for (const next of edges.get(trail.at(-1)!) ?? []) {
      if (next === start) return trail;
      if (!seen.has(next)) trails.push([...trail, next]);
      seen.add(next);
    }
  }
  return undefined;
}

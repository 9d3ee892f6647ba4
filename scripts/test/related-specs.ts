/**
 * Ranks the specs by how likely they are to notice a fault in a changed file. Most specs import only a subpath's index,
 * so imports alone say little. All evidence comes from the checkout, so nothing has to be recorded or can be stale.
 */
import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { root } from "../paths.ts";
import { readCommits } from "./history.ts";
import { similarityTo } from "./words.ts";

/** Evidence by spec. */
type Scores = Map<string, number>;

/** Maps a top-level path to the specs that read its files without importing them. */
const READERS: Readonly<Record<string, string>> = {
  "README.md": "spec/{docs,links}.spec.ts",
  docs: "spec/{docs,links,reliability}.spec.ts",
  csrc: "spec/{layers.spec.ts,fingerprint.spec.ts,native/*}",
  src: "spec/layers.spec.ts",
  perf: "spec/layers.spec.ts",
};

/** Matches imports, and also scripts that specs spawn by a relative path. */
const RELATIVE_PATH = /"(\.\.?\/[^"\n]+\.(?:ts|js|lua))"/g;

/** How much of a file's evidence counts for the files that it imports, and through how many imports. */
const IMPORTER_SHARE = 0.5;
const MAX_IMPORT_DEPTH = 3;

/** A spec with less than this share of the best one's score is not related. */
const MIN_SCORE = 0.2;

const isSpec = (path: string): boolean => path.endsWith(".spec.ts");
/** Imports name only the variant for Bun. */
const withoutVariant = (path: string): string => path.replace(/\.node\.ts$/, ".ts");
/** The directories and the name of a file, in the form that a source file and its spec have in common. */
const partsOf = (path: string): string[] => path.replace(/^(src|spec)\/|\.[^/]*$/g, "").split("/");

/**
 * Returns the related specs. Those that have changed, or are named after a changed file, have an infinite score. Of the
 * others, the best one for each changed file has the score 1.
 *
 * @param changes the diff of each changed file
 */
export async function relatedSpecs(changes: ReadonlyMap<string, string>, tree = root): Promise<Scores> {
  const files = [...new Bun.Glob("{examples,perf,scripts,spec,src}/**/*.{ts,js,lua}").scanSync(tree)].sort();
  const texts = new Map(files.map(path => [path, readFileSync(join(tree, path), "utf8")]));
  const specs = files.filter(isSpec);
  const scoresBy = (rate: (spec: string) => number): Scores => new Map(specs.map(spec => [spec, rate(spec)]));
  const importers = importersIn(texts);
  const commits = await readCommits(tree);
  const byWords = similarityTo(new Map(specs.map(spec => [spec, texts.get(spec)!])));

  /** What is known exactly: names, imports and commits. */
  const known = new Map<string, Scores>();
  const evidenceOf = (path: string, depth: number): Scores =>
    known.getOrInsertComputed(`${depth} ${path}`, () => {
      const users = importers.get(withoutVariant(path)) ?? [];
      const [direct, modules] = [users.filter(isSpec), depth > 0 ? users.filter(user => !isSpec(user)) : []];
      return sumOf([
        [1, new Map(specs.filter(spec => isNamedAfter(spec, path)).map(spec => [spec, 1]))],
        [1 / Math.sqrt(direct.length), new Map(direct.map(spec => [spec, 1]))],
        [1, changedWith(path, commits)],
        ...modules.map(user => [IMPORTER_SHARE / modules.length, evidenceOf(user, depth - 1)] as const),
      ]);
    });

  const own = specs.filter(spec => changes.has(spec) || changes.keys().some(path => isNamedAfter(spec, path)));
  const related: Scores = new Map(own.map(spec => [spec, Number.POSITIVE_INFINITY]));
  for (const [path, diff] of changes) {
    if (isSpec(path)) continue;
    const readers = new Bun.Glob(READERS[path.split("/")[0]!] ?? "");
    const closeness = scoresBy(spec => closenessOf(spec, path));
    const evidence = evidenceOf(path, MAX_IMPORT_DEPTH);
    const words = sumOf([
      [1, scaledToOne(byWords(texts.get(path) ?? ""))],
      [0.5, scaledToOne(byWords(diff))],
      [0.5, scaledToOne(byWords(partsOf(path).slice(-2).join(" ")))],
    ]);
    // Words are weaker evidence in another feature, and none for a file that is not code.
    const wordsOf = (spec: string): number =>
      (words.get(spec)! / 2) ** 2 * (closeness.get(spec)! > 0 ? 2 : Number(texts.has(path)));
    const scores = scoresBy(spec => (evidence.get(spec) ?? 0) + wordsOf(spec) + closeness.get(spec)! / 2);
    for (const spec of own) scores.delete(spec);
    for (const [spec, score] of scaledToOne(scores)) {
      const best = Math.max(readers.match(spec) ? 1 : score, related.get(spec) ?? 0);
      if (best >= MIN_SCORE) related.set(spec, best);
    }
  }
  return related;
}

function isNamedAfter(spec: string, path: string): boolean {
  const [ofSpec, ofFile] = [partsOf(spec), partsOf(path)];
  return ofSpec[0] === ofFile[0] && ofSpec.at(-1) === ofFile.at(basename(path) === "index.ts" ? -2 : -1);
}

/** 1 in the mirrored directory, less in other directories of the same feature, and 0 in other features. */
function closenessOf(spec: string, path: string): number {
  const [ofSpec, ofFile] = [partsOf(spec), partsOf(path).slice(0, -1)];
  const shared = ofFile.findIndex((part, i) => part !== ofSpec[i]);
  return shared < 0 ? Math.sign(ofFile.length) : shared / ofFile.length;
}

/** Rates the specs that commits changed together with a file. The more files a commit has, the less it shows. */
function changedWith(path: string, commits: readonly string[][]): Scores {
  const own = commits.filter(files => files.includes(path));
  const scores = sumOf(own.map(files => [4 / files.length, new Map(files.filter(isSpec).map(spec => [spec, 1]))]));
  const best = Math.max(1, ...scores.values());
  return new Map(scores.entries().map(([spec, score]) => [spec, Math.sqrt(score / best)]));
}

function sumOf(terms: readonly (readonly [weight: number, scores: Scores])[]): Scores {
  const sum: Scores = new Map();
  for (const [weight, scores] of terms)
    for (const [spec, score] of scores) sum.set(spec, (sum.get(spec) ?? 0) + weight * score);
  return sum;
}

function scaledToOne(scores: Scores): Scores {
  return sumOf([[1 / (Math.max(...scores.values()) || 1), scores]]);
}

/** Maps each file to those that import it. */
function importersIn(texts: ReadonlyMap<string, string>): Map<string, string[]> {
  const importers = new Map<string, string[]>();
  for (const [path, text] of texts) {
    const specifiers = new Set(text.matchAll(RELATIVE_PATH).map(([, specifier]) => specifier!));
    for (const specifier of specifiers) importers.getOrInsert(join(dirname(path), specifier), []).push(path);
  }
  return importers;
}

import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { run } from "../command.ts";
import { root } from "../paths.ts";
import { tierOf } from "./tiers.ts";

/**
 * Returns the files changed or added since this branch forked from `main`. On `main`, or if it does not exist, returns
 * the files with uncommitted changes. If nothing has changed, returns the files of the last commit.
 */
export async function changedFiles(): Promise<string[]> {
  const fork = await run(["git", "merge-base", "main", "HEAD"]);
  const base = fork.code === 0 ? fork.output.trim() : "HEAD";
  const changed = await namesFrom(["git", "diff", "--name-only", "-z", base]);
  const added = await namesFrom(["git", "ls-files", "--others", "--exclude-standard", "-z"]);
  if (changed.length + added.length > 0) return [...new Set([...changed, ...added])].sort();
  return await namesFrom(["git", "show", "--name-only", "--format=", "-z", "HEAD"]);
}

async function namesFrom(command: string[]): Promise<string[]> {
  const { code, output } = await run(command);
  if (code !== 0) throw new Error(`${command.join(" ")} failed: ${output}`);
  return output.split("\0").slice(0, -1);
}

/** Maps a top-level path to the specs that read its files without importing them. */
const READERS: Readonly<Record<string, string>> = {
  "README.md": "spec/{docs,links}.spec.ts",
  docs: "spec/{docs,links,reliability}.spec.ts",
  csrc: "spec/{layers.spec.ts,fingerprint.spec.ts,native/*}",
  src: "spec/layers.spec.ts",
  perf: "spec/layers.spec.ts",
};

/**
 * Returns the specs related to the changed files, in groups from most to least related: changed specs; specs named
 * after a changed file; specs that import one directly; specs of the same feature (`spec/cache/` for `src/cache/`); and
 * specs of `verify` and `features` that import one indirectly, with one group per import distance.
 */
export function nearestSpecs(changed: readonly string[], tree = root): string[][] {
  const files = [...new Bun.Glob("{examples,perf,scripts,spec,src}/**/*.ts").scanSync(tree)].sort();
  const isSpec = (path: string): boolean => path.endsWith(".spec.ts");
  const specs = files.filter(isSpec);
  const matching = (pattern: string): string[] => specs.filter(spec => new Bun.Glob(pattern).match(spec));
  const featureOf = (path: string): string => path.replace(/^(src|spec)\//, "").split(/[/.]/)[0]!;
  const [, direct = [], ...indirect] = [...levels(changed, importersIn(files, tree))].map(level =>
    level.filter(isSpec),
  );
  const sameName = changed.flatMap(path => matching(`spec/${featureOf(path)}/**/${basename(path, ".ts")}.spec.ts`));
  const readers = changed.flatMap(path => READERS[path.split("/")[0]!] ?? []).flatMap(matching);
  const ofFeature = changed.flatMap(path => matching(`spec/${featureOf(path)}{.spec.ts,/**}`));
  const distant = indirect.map(level => level.filter(spec => ["verify", "features"].includes(tierOf(spec))));
  return [specs.filter(spec => changed.includes(spec)), [...sameName, ...readers], direct, ofFeature, ...distant];
}

/** Matches imports, and also scripts that specs spawn by a relative path. */
const RELATIVE_PATH = /"(\.\.?\/[^"\n]+\.(?:ts|lua))"/g;

/** Maps each TypeScript or Lua file to those that import it. */
function importersIn(files: readonly string[], tree: string): Map<string, Set<string>> {
  const importers = new Map<string, Set<string>>();
  for (const path of files) {
    for (const [, specifier] of readFileSync(join(tree, path), "utf8").matchAll(RELATIVE_PATH)) {
      const imported = join(dirname(path), specifier!);
      importers.set(imported, (importers.get(imported) ?? new Set()).add(path));
    }
  }
  return importers;
}

/**
 * Returns the C tests that use a changed file, by including its header or calling its public functions. If none do,
 * looks for tests that use it indirectly, and then for tests that use other files in its directory.
 */
export function nearestCoreTests(changed: readonly string[], tree = root): string[] {
  const files = ["csrc", TESTS]
    .flatMap(directory => [...new Bun.Glob(`${directory}/**/*.{c,h}`).scanSync(tree)])
    .sort();
  const tests = new Set(files.filter(path => path.startsWith(TESTS) && path.endsWith(".c")).map(unitOf));
  const users = usersIn(files, tree);
  const found = new Set<string>();
  for (const path of changed.filter(path => /\.[ch]$/.test(path))) {
    const neighbours = files.filter(file => dirname(file) === dirname(path)).map(unitOf);
    const near = nearest([unitOf(path)], users, tests);
    for (const test of near.length > 0 ? near : nearest(neighbours, users, tests)) found.add(`${test}.c`);
  }
  return [...found].sort();
}

/** Returns the tests that depend on the `start` units through the fewest intermediate files. */
function nearest(start: readonly string[], users: ReadonlyMap<string, Set<string>>, tests: Set<string>): string[] {
  const found = levels(start, users).map(level => level.filter(unit => tests.has(unit)));
  return found.find(level => level.length > 0) ?? [];
}

/** Breadth-first search: yields `start`, then its users, then their users, and so on. */
function* levels(start: readonly string[], users: ReadonlyMap<string, Set<string>>): Generator<string[]> {
  const reached = new Set(start);
  for (let level = new Set(start); level.size > 0;) {
    yield [...level];
    level = new Set([...level].flatMap(unit => [...(users.get(unit) ?? [])]).filter(unit => !reached.has(unit)));
    for (const unit of level) reached.add(unit);
  }
}

const TESTS = "spec/csrc";

/** Strips the extension, so that a C file and its header count as one unit. */
const unitOf = (path: string) => path.replace(/\.[ch]$/, "");

const INCLUDE = /^[ \t]*#[ \t]*include[ \t]*"([^"]+)"/gm;
const PUBLIC_FUNCTION = /^PLASMID_API [^(]*?\b(\w+)\(/gm;
const PUBLIC_CALL = /\b(plasmid_\w+)\(/g;

/** Maps each unit to its users: the units that include its header or call its public functions. */
function usersIn(files: readonly string[], tree: string): Map<string, Set<string>> {
  const texts = new Map(files.map(path => [path, readFileSync(join(tree, path), "utf8")]));
  const names = (text: string, what: RegExp) => [...text.matchAll(what)].map(match => match[1]!);
  const definers = new Map<string, string>();
  for (const [path, text] of texts) {
    if (path.endsWith(".c")) for (const name of names(text, PUBLIC_FUNCTION)) definers.set(name, path);
  }
  const users = new Map<string, Set<string>>();
  for (const [path, text] of texts) {
    const included = names(text, INCLUDE).map(name =>
      [dirname(path), "csrc", "csrc/include", TESTS]
        .map(directory => join(directory, name))
        .find(header => texts.has(header)),
    );
    const called = names(text, PUBLIC_CALL).map(name => definers.get(name));
    for (const used of [...included, ...called]) {
      if (used === undefined) continue;
      const unit = unitOf(used);
      users.set(unit, (users.get(unit) ?? new Set()).add(unitOf(path)));
    }
  }
  return users;
}

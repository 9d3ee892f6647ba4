import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { run } from "../command.ts";
import { root } from "../paths.ts";

/**
 * Returns the files changed or added since this branch forked from `main`. On `main`, or if it does not exist, returns
 * the files with uncommitted changes. If nothing has changed, returns the files of the last commit. Each has its diff,
 * which is empty for an untracked file.
 */
export async function changedFiles(): Promise<Map<string, string>> {
  const fork = await run(["git", "merge-base", "main", "HEAD"]);
  const base = fork.code === 0 ? fork.output.trim() : "HEAD";
  const changes = await changesIn("diff", base);
  for (const path of await namesFrom("ls-files", "--others", "--exclude-standard")) changes.set(path, "");
  return changes.size > 0 ? changes : await changesIn("show", "--format=", "HEAD");
}

async function changesIn(...command: string[]): Promise<Map<string, string>> {
  const changes = new Map<string, string>();
  for (const path of await namesFrom(...command, "--name-only")) changes.set(path, await git(...command, "--", path));
  return changes;
}

async function namesFrom(...command: string[]): Promise<string[]> {
  return (await git(...command, "-z")).split("\0").slice(0, -1);
}

async function git(...command: string[]): Promise<string> {
  const { code, output } = await run(["git", ...command]);
  if (code !== 0) throw new Error(`git ${command.join(" ")} failed: ${output}`);
  return output;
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

// Derives specifiers from the paths of files. They are the same on every machine, and for every build of a package.

import { existsSync, readFileSync } from "node:fs";
import { dirname, join, posix, relative, sep } from "node:path";
import { attempt } from "../../base/attempt.ts";

interface Manifest {
  readonly name?: unknown;
  readonly version?: unknown;
  readonly exports?: unknown;
  readonly main?: unknown;
  readonly module?: unknown;
  readonly dependencies?: object;
  readonly peerDependencies?: object;
}

export interface Package {
  /** "." if it has none. */
  readonly name: string;
  readonly directory: string;
  /** Whether others import it by name: it is installed, or declares `exports`. */
  readonly isLibrary: boolean;
  readonly hasExports: boolean;
  /** Set only for a library. */
  readonly version: string | undefined;
  readonly dependencies: readonly string[];
  /** Each subpath with each of its targets, under any condition. */
  readonly entries: readonly (readonly [subpath: string, target: string])[];
}

/** How a file can be named. A lower rank is a better name. */
export interface Specifier {
  readonly text: string;
  readonly rank: number;
}

const RANK = { root: 0, subpath: 1, inBuild: 2, path: 3 } as const;

/** Whether a package declares the specifier, so that it can be imported. */
export const isEntry = ({ rank }: Specifier): boolean => rank === RANK.root || rank === RANK.subpath;

const OUTPUTS = ["dist", "build", "out"];
const SOURCE_OR_OUTPUT = /^(?:src|dist|build|out)(?=\/)/;

const EXTENSION = /\.(?:[cm]?[jt]s|[jt]sx|node)$/;
const INSTALLED = /^.*[/\\]node_modules[/\\]((?:@[^/\\]+[/\\])?[^./\\][^/\\]*)(?=[/\\]|$)/s;

const byDirectory = new Map<string, Package>();

/** Returns the package that a directory belongs to, if its path shows that. */
export function installedAt(directory: string): { directory: string; name: string } | undefined {
  const found = INSTALLED.exec(directory);
  return found === null ? undefined : { directory: found[0], name: found[1]!.replace(sep, "/") };
}

/** Returns the directory of the package that a file belongs to, and its name if the path shows that. */
function locate(directory: string): [directory: string, name?: string] {
  const installed = installedAt(directory);
  if (installed !== undefined) return [installed.directory, installed.name];
  let nameless: string | undefined;
  for (let at = directory, before = ""; at !== before; before = at, at = dirname(at)) {
    const manifest = manifestIn(at);
    if (typeof manifest?.name === "string") return [at];
    if (existsSync(join(at, "node_modules"))) return [manifest === undefined ? (nameless ?? at) : at];
    // A build directory often has a package.json that only sets `type`.
    if (manifest !== undefined) nameless = at;
  }
  return [nameless ?? process.cwd()];
}

function manifestIn(directory: string): Manifest | undefined {
  return attempt(() => Object(JSON.parse(readFileSync(join(directory, "package.json"), "utf8").trimStart())));
}

/** Returns the package that the files of a directory belong to. */
export function packageAt(directory: string): Package {
  return byDirectory.getOrInsertComputed(directory, () => {
    const [root, installedAs] = locate(directory);
    return byDirectory.getOrInsertComputed(join(root, "package.json"), () => readPackage(root, installedAs));
  });
}

function readPackage(directory: string, installedAs: string | undefined): Package {
  const { name, version, exports, main, module, dependencies, peerDependencies } = manifestIn(directory) ?? {};
  const hasName = typeof name === "string" && name !== "";
  const isLibrary = installedAs !== undefined || (hasName && exports !== undefined);
  const entries: [string, string][] = [];
  const add = (subpath: string, target: unknown): void => {
    if (typeof target === "string") entries.push([subpath, posix.normalize(target)]);
    else for (const [key, inner] of Object.entries(target ?? {})) add(key.startsWith(".") ? key : subpath, inner);
  };
  add(".", exports ?? [main ?? "index", module]);
  return {
    name: installedAs ?? (hasName ? name : "."),
    directory,
    isLibrary,
    hasExports: exports !== undefined,
    version: isLibrary && typeof version === "string" ? version : undefined,
    dependencies: Object.keys({ ...dependencies, ...peerDependencies }),
    entries,
  };
}

export function withoutExtension(path: string): string {
  return path.replace(EXTENSION, "");
}

/** Returns all specifiers by which a reader knows a file, the writer's choice first. */
export function specifiersOf(file: string, owner: Package): Specifier[] {
  const path = relative(owner.directory, file).replaceAll(sep, "/");
  const stem = withoutExtension(path);
  const found: Specifier[] = [];
  const add = (subpath: string, rank: number) => found.push({ text: owner.name + subpath.slice(1), rank });
  for (const [subpath, target] of owner.entries) {
    const [before, after] = target.split("*") as [string, string?];
    const isRoot = subpath === ".";
    if (after === undefined) {
      const isTarget = [stem, stem.replace(/\/index$/, "")].includes(withoutExtension(target).replace(/\/$/, ""));
      if (isTarget) add(subpath, isRoot ? RANK.root : RANK.subpath);
    } else if (subpath !== `./${target}` && path.startsWith(before) && path.endsWith(after)) {
      // A pattern that maps each file to itself would expose the directories of the builds.
      add(subpath.split("*").join(path.slice(before.length, path.length - after.length)), RANK.subpath);
    }
    const build = `${posix.dirname(target)}/`;
    if (isRoot && stem.startsWith(build)) add(`./${stem.slice(build.length)}`, RANK.inBuild);
  }
  add(`./${stem}`, owner.isLibrary ? RANK.path : -1);
  // Bun often runs an application's sources, and Node.js its compiled files.
  if (!owner.isLibrary && SOURCE_OR_OUTPUT.test(stem))
    for (const directory of stem.startsWith("src/") ? OUTPUTS : ["src"])
      add(`./${stem.replace(SOURCE_OR_OUTPUT, directory)}`, RANK.path);
  return found.sort((a, b) => a.rank - b.rank || a.text.length - b.text.length);
}

/** Splits a specifier into its package and the path within that. */
export function splitSpecifier(specifier: string): [name: string, path: string] {
  const name = /^(?:@[^/]*\/)?[^/]*/.exec(specifier)![0];
  return [name, specifier.slice(name.length + 1)];
}

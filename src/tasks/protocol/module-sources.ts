/** Reads a module and its relative imports from disk, to tell versions of the code apart. */
import { readFileSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";

export interface Sources {
  /** A hash of all contents. It ignores paths, so that copies of one release have the same version. */
  readonly version: string;
  /** A hash of each file's content, by path. */
  readonly hashes: ReadonlyMap<string, number | bigint>;
  /** The `stampOf` each path whose change calls for another scan. */
  readonly stamps: ReadonlyMap<string, string>;
}

const scans = new Map<string, Sources>();

/**
 * Describes the current contents of a module and its relative imports, or returns undefined if the module does not
 * exist. Parsing them takes long, so the result is reused until a file changes.
 */
export function sourcesOf(module: string): Sources | undefined {
  const known = scans.get(module);
  if (known?.stamps.entries().every(([path, stamp]) => stampOf(path) === stamp)) return known;
  const sources = scan(module);
  if (sources !== undefined) scans.set(module, sources);
  return sources;
}

/** See `Sources.version`. */
export function sourceVersionOf(module: string): string | undefined {
  return sourcesOf(module)?.version;
}

/** Returns a string that changes when the file does. */
function stampOf(path: string): string {
  try {
    const { ino, size, ctimeMs } = statSync(path);
    return `${ino} ${size} ${ctimeMs}`;
  } catch {
    return "";
  }
}

function scan(module: string): Sources | undefined {
  const texts = new Map<string, string>();
  const stamps = new Map<string, string>();
  const open = [module];
  for (let path = open.pop(); path !== undefined; path = open.pop()) {
    if (texts.has(path)) continue;
    // Stamp each file before reading it, so that a concurrent edit causes another scan.
    stamps.set(path, stampOf(path));
    try {
      const text = readFileSync(path, "utf8");
      texts.set(path, text);
      open.push(...importsOf(path, text));
    } catch {
      if (path === module) return undefined;
    }
  }
  const hashes = new Map(texts.entries().map(([path, text]) => [path, Bun.hash(text)]));
  return { version: Bun.SHA256.hash([...texts.values()].join("\0"), "hex"), hashes, stamps };
}

/** Returns the paths of a module's relative imports. Imported packages are ignored. */
function importsOf(path: string, text: string): string[] {
  const loader = /\.([cm]?[jt]sx?)$/.exec(path)?.[1]?.replace(/^[cm]/, "");
  if (loader === undefined) return [];
  const imports = new Bun.Transpiler({ loader: loader as "ts" }).scanImports(text);
  return imports.filter(({ path }) => path.startsWith(".")).map(found => pathOf(found.path, dirname(path)));
}

// A missing file is represented by its directory, whose stamp changes when the file is created.
function pathOf(specifier: string, directory: string): string {
  try {
    return Bun.resolveSync(specifier, directory);
  } catch {
    return dirname(resolve(directory, specifier));
  }
}

/** Reads a module and its relative imports from disk, to tell versions of the code apart. */
import { readFileSync, statSync } from "node:fs";
import { dirname } from "node:path";

interface Scan {
  readonly version: string;
  /** The `stampOf` each file, by path. */
  readonly stamps: readonly (readonly [path: string, stamp: string])[];
}

const scans = new Map<string, Scan>();

/**
 * Returns a hash of the current contents of a module and its relative imports, or undefined if the module does not
 * exist. It ignores paths, so that copies of one release have the same version.
 */
export function sourceVersionOf(module: string): string | undefined {
  const known = scans.get(module);
  if (known?.stamps.every(([path, stamp]) => stampOf(path) === stamp)) return known.version;
  const stamps: [string, string][] = [];
  // Stamp each file before reading it, so that a concurrent edit causes another scan.
  const sources = readSources(module, path => stamps.push([path, stampOf(path)]));
  if (sources.size === 0) return undefined;
  const version = Bun.SHA256.hash([...sources.values()].join("\0"), "hex");
  scans.set(module, { version, stamps });
  return version;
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

/** Maps the paths of a module and its relative imports to their source. Empty if the module does not exist. */
export function readSources(module: string, beforeRead?: (path: string) => void): Map<string, string> {
  const sources = new Map<string, string>();
  const open = [module];
  for (let path = open.pop(); path !== undefined; path = open.pop()) {
    if (sources.has(path)) continue;
    beforeRead?.(path);
    try {
      const text = readFileSync(path, "utf8");
      sources.set(path, text);
      open.push(...importsOf(path, text));
    } catch {
      if (path === module) return new Map();
    }
  }
  return sources;
}

/** Returns the paths of a module's relative imports. Imported packages are ignored. */
function importsOf(path: string, text: string): string[] {
  const loader = /\.([cm]?[jt]sx?)$/.exec(path)?.[1]?.replace(/^[cm]/, "");
  if (loader === undefined) return [];
  const imports = new Bun.Transpiler({ loader: loader as "ts" }).scanImports(text);
  return imports.filter(({ path }) => path.startsWith(".")).map(found => Bun.resolveSync(found.path, dirname(path)));
}

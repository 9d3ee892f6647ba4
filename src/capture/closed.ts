import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { CLOCK_STEP_MS, FileLog, TransformCache } from "./cache.ts";
import {
  type Closed,
  changedAt,
  checksumOf,
  closedName,
  hashModuleNames,
  type LoggedFile,
  readLog,
  resolve,
} from "./start.ts";

/**
 * Returns whether the log of loaded files is closed, meaning that every relative import of a logged file resolves to a
 * logged file, or to a file that is never rewritten. Caches the result and compacts the log. If a file created during
 * this run may shadow an imported one, returns false without caching, because Bun's cached directory listings may be
 * stale.
 */
export function noteClosed(directory: string, name: string, filter: RegExp): boolean {
  const cache = new TransformCache([directory]);
  new FileLog(cache, name).files();
  const log = readLog(directory, name);
  if (log === undefined) return false;
  const directories = shadowableDirectories(log.files, filter);
  const described = directories && [...directories].map(describeDirectory);
  if (directories && [...directories].some(path => hasChanged(path) && hasAmbiguousNames(path))) return false;
  const record: Closed = [log.state, described];
  const bytes = Buffer.from(JSON.stringify(record));
  cache.write(closedName(name), Buffer.concat([Buffer.from(`${checksumOf(bytes)}\n`), bytes]));
  return directories !== null;
}

function describeDirectory(path: string): [path: string, changed: number, modules: string] {
  const changed = changedAt(path) ?? 0;
  // A second change right now could get the same timestamp. Record 0 then, so that the next run compares file names.
  return [path, changed > Date.now() - CLOCK_STEP_MS ? 0 : changed, hashModuleNames(path)];
}

/** Whether the directory has changed since this process started. */
function hasChanged(directory: string): boolean {
  return (changedAt(directory) ?? 0) > performance.timeOrigin - CLOCK_STEP_MS;
}

/** Whether an import without an extension could match two entries of the directory. */
function hasAmbiguousNames(directory: string): boolean {
  const names = readdirSync(directory).filter(name => /\.[cm]?[jt]sx?$|^[^.]+$/.test(name));
  return new Set(names.map(name => name.replace(/\.\w+$/, ""))).size < names.length;
}

/** Returns the directories where a new file could shadow an import; null if an import may reach an unlogged file. */
function shadowableDirectories(files: readonly LoggedFile[], filter: RegExp): Set<string> | null {
  const paths = new Set(files.map(({ path }) => path));
  const directories = new Set<string>();
  for (const { path, relative, attributed } of files) {
    if (!relative) return null;
    const from = dirname(path);
    for (const specifier of attributed) if (filter.test(resolve(specifier, from) ?? path)) return null;
    for (const specifier of relative) {
      const named = join(from, specifier);
      // The specifier names the file exactly, so nothing can shadow it.
      if (paths.has(named)) continue;
      const found = resolve(specifier, from);
      if (found === undefined || (filter.test(found) && !paths.has(found))) return null;
      if (found === named) continue;
      // A symlink or a directory's package.json can redirect the import without any new file appearing.
      const stem = named.replace(/\.[cm]?jsx?$/, "");
      const isDirectMatch = found.startsWith(stem) && /^(?:\/index)?\.\w+$/.test(found.slice(stem.length));
      if (!isDirectMatch || existsSync(join(named, "package.json"))) return null;
      directories.add(dirname(named)).add(dirname(found));
    }
  }
  return directories;
}

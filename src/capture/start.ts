import { lstatSync, mkdirSync, readdirSync, readFileSync, realpathSync, type Stats } from "node:fs";
import type { BunPlugin, Loader, OnLoadResultSourceCode, PluginBuilder } from "bun";

// When the cache is up to date, the preload runs only this file. To load fast, it imports nothing but `node:fs`.

/** The result of rewriting a module. */
export interface Rewritten {
  /** The new source as UTF-8, which Bun loads much faster than a string; null if the module is unchanged. */
  readonly text: Uint8Array | null;
  /** The specifiers of imports with attributes, which load text or data, not modules. */
  readonly attributed: readonly string[];
  /** The relative specifiers that the module imports; null or undefined if they are not all known. */
  readonly relative?: readonly string[] | null | undefined;
}

/** An application file as it was loaded. */
export interface LoadedFile extends Rewritten {
  readonly path: string;
}

/** Identifies a version of a file: mtime, ctime, size and inode. */
export type Stamp = readonly [modified: number, changed: number, bytes: number, inode: number];

export interface LoggedFile extends LoadedFile {
  readonly stamp: Stamp;
}

/** A file's record in the log. `bytes` is the length of the rewritten source, or -1 if the file is unchanged. */
export type Header = [
  path: string,
  stamp: Stamp,
  attributed: readonly string[],
  relative: readonly string[] | null | undefined,
  bytes: number,
];

/** The hooks that handle modules which are not in the cache. */
export interface Hooks {
  resolve(specifier: string, importer: string): { path: string } | undefined;
  load(path: string): OnLoadResultSourceCode;
}

/** The remainder of the preload, which is loaded on first use. */
export interface LazyPreload {
  /** Installs the hooks. `note` caches whether the logged files cover all imports; `isNoted` says if it has. */
  addHooks(
    build: PluginBuilder,
    filter: RegExp,
    files: readonly LoadedFile[],
    note: () => void,
    isNoted: boolean,
  ): Hooks;
  noteClosed(directory: string, name: string, filter: RegExp): boolean;
}

/** The log is compacted when it exceeds this many blocks, or this many stale records. */
const MAX_BLOCKS = 32;
const MAX_STALE = 1000;

const source = import.meta.dir.slice(0, import.meta.dir.lastIndexOf("/"));

/** The module that exports `capture`. */
export const runtime = `${source}/codec/functions/runtime.js`;

/** Replaces a module's cached source once Bun has loaded it, so that a second load rereads the file. */
export const CONSUMED = new Uint8Array();

/**
 * A Bun plugin that wraps functions and classes in `capture` calls. It handles .ts, .tsx, .mts, .mjs and .jsx files,
 * and .js files if the working directory's package.json has `"type": "module"`. It skips `node_modules` and Plasmid
 * itself.
 *
 * Files from earlier runs are served from the cache. The first cache miss loads the rest of the preload.
 */
export function capturePlugin(rest: LazyPreload): BunPlugin {
  return { name: "plasmid-store/capture", setup: build => setup(build, rest) };
}

function setup(build: PluginBuilder, rest: LazyPreload): void {
  const filter = new RegExp(`^(?!.*/node_modules/|${escapeRegExp(source)}/).*\\.(?:${extensions().join("|")})$`);
  const directory = cacheDirectories().find(isPrivate);
  const name = logName(versionOf(runtime), filter);
  const log = directory === undefined ? undefined : readLog(directory, name);
  const files = new Map((log?.files ?? []).map(file => [file.path, file as LoadedFile]));
  let hooks: Hooks | undefined;
  const note = () => directory !== undefined && rest.noteClosed(directory, name, filter);
  const allHooks = (): Hooks => {
    hooks ??= rest.addHooks(build, filter, [...files.values()], note, closed !== undefined);
    return hooks;
  };

  const rewritten = [...files.values()].filter(({ text }) => text !== null).map(({ path }) => path);
  if (rewritten.length > 0) {
    build.onLoad({ filter: pathFilter(rewritten) }, ({ path }) => {
      const file = files.get(path)!;
      // If a module is loaded a second time, its file may have changed, so bypass the logged source.
      if (hooks !== undefined || file.text === CONSUMED) return allHooks().load(path);
      files.set(path, { ...file, text: CONSUMED });
      return { contents: file.text!, loader: loaderOf(path) };
    });
  }
  const closed = directory === undefined || log === undefined ? undefined : isClosed(directory, name, log, note);
  if (closed !== true) {
    allHooks();
    return;
  }

  // All relative imports lead to cached files, so hook only the other specifiers, which may reach uncached files.
  const seen = new Set<string>();
  let isResolving = false;
  build.onResolve(
    { filter: new RegExp(`^(?!\\.|node:|bun:|${escapeRegExp(runtime)}$)`) },
    ({ path: specifier, importer }) => {
      // `isResolving` prevents recursion: the `resolve` call below makes Bun call this hook again.
      if (hooks !== undefined || isResolving || files.has(specifier)) return undefined;
      const from = importer.slice(0, importer.lastIndexOf("/") + 1);
      const key = `${from}\0${specifier}`;
      if (seen.has(key)) return undefined;
      seen.add(key);
      isResolving = true;
      const path = resolve(specifier, from);
      isResolving = false;
      if (path === undefined || !filter.test(path) || files.has(path)) return undefined;
      return allHooks().resolve(specifier, importer);
    },
  );
}

/**
 * The cached result of `isClosed` for one state of the log. Lists the directories in which a new module could shadow an
 * imported one, each with its ctime and a hash of its module names. The list is null if the log is not closed.
 */
export type Closed = [state: string, directories: [path: string, changed: number, modules: string][] | null];

/**
 * Whether every relative import of a logged file resolves to a logged file or to one that is never rewritten. The run
 * that filled the log normally cached the answer; if it was killed first, this run computes it. Returns undefined if a
 * file has changed, so that this run has to update the log.
 */
function isClosed(directory: string, name: string, log: Log, note: () => boolean): boolean | undefined {
  if (log.files.length === 0 && log.isCompact) return undefined;
  const record = log.isCompact ? readClosed(directory, name) : undefined;
  if (record !== undefined && record[0] === log.state) {
    if (record[1] === null) return false;
    if (record[1].every(([path, at, modules]) => changedAt(path) === at || hashModuleNames(path) === modules))
      return true;
  }
  return log.isCurrent ? note() : undefined;
}

function readClosed(directory: string, name: string): Closed | undefined {
  const bytes = mapFile(directory, closedName(name));
  const end = bytes?.indexOf(10) ?? -1;
  if (bytes === undefined || bytes.toString("latin1", 0, end) !== checksumOf(bytes.subarray(end + 1))) return undefined;
  return JSON.parse(bytes.toString("utf8", end + 1));
}

export function closedName(name: string): string {
  return `closed-${name}`;
}

export function changedAt(directory: string): number | undefined {
  return tryLstat(directory)?.ctimeMs;
}

/** Returns a hash of the module names in a directory. */
export function hashModuleNames(directory: string): string {
  try {
    const names = readdirSync(directory).filter(name => /\.[cm]?[jt]sx?$|^package\.json$/.test(name));
    return checksumOf(Buffer.from(names.sort().join("/")));
  } catch {
    return "";
  }
}

export interface Log {
  /** The logged files that are unchanged on disk. */
  readonly files: LoggedFile[];
  /** Whether all logged files are unchanged on disk. */
  readonly isCurrent: boolean;
  /** False if the log should be compacted. */
  readonly isCompact: boolean;
  /** A fingerprint of the log's contents and the number of unchanged files. */
  readonly state: string;
}

export function readLog(directory: string, name: string): Log | undefined {
  const bytes = mapFile(directory, name);
  return bytes && logOf(bytes);
}

/** Parses a log written by `FileLog`, and drops the files that have changed on disk since. */
export function logOf(log: Buffer): Log {
  const found = new Map<string, LoggedFile>();
  let at = 0;
  const sums: string[] = [];
  let records = 0;
  while (at < log.length) {
    const block = blockAt(log, at);
    // An invalid block means that a writer was killed while appending, so the rest of the log can't be parsed.
    if (block === undefined) break;
    for (const file of block.files) found.set(file.path, file);
    records += block.files.length;
    sums.push(block.sum);
    at = block.end;
  }
  const files = [...found.values()].filter(({ path, stamp }) => isSame(stamp, stampOf(path)));
  const isCompact = at >= log.length && sums.length <= MAX_BLOCKS && records - files.length <= MAX_STALE;
  return { files, isCurrent: files.length === found.size, isCompact, state: `${sums} ${files.length}` };
}

/** Parses one block of the log. Returns undefined if it is truncated or corrupt. */
function blockAt(log: Buffer, start: number): { sum: string; files: LoggedFile[]; end: number } | undefined {
  const headersAt = log.indexOf(10, start) + 1;
  const [sum = "", length] = log.toString("latin1", start, headersAt).split(" ");
  const end = headersAt + Number(length);
  if (checksumOf(log.subarray(headersAt, end)) !== sum) return undefined;
  let at = log.indexOf(10, headersAt) + 1;
  const headers: Header[] = JSON.parse(log.toString("utf8", headersAt, at));
  const files = headers.map(([path, stamp, attributed, relative, bytes]) => {
    const text = bytes < 0 ? null : log.subarray(at, at + bytes);
    at += text?.length ?? 0;
    return { path, stamp, attributed, relative, text };
  });
  return { sum, files, end };
}

/** A checksum that detects partial writes. */
export function checksumOf(bytes: Uint8Array): string {
  return String(Bun.hash(bytes));
}

/** Returns a file's stamp, or undefined if it is not a regular file or changed after the time `latest`. */
export function stampOf(path: string, latest = Number.POSITIVE_INFINITY): Stamp | undefined {
  const info = tryLstat(path);
  if (info === undefined || !info.isFile() || info.ctimeMs > latest) return undefined;
  return [info.mtimeMs, info.ctimeMs, info.size, info.ino];
}

const MAYBE_MISSING = { throwIfNoEntry: false } as const;

function tryLstat(path: string): Stats | undefined {
  try {
    return lstatSync(path, MAYBE_MISSING);
  } catch {
    return undefined; // a parent directory was replaced by a file
  }
}

/** Compares field by field, because converting a stamp to a string costs as much as the `lstat` call. */
function isSame(a: Stamp, b: Stamp | undefined): boolean {
  return b !== undefined && a[0] === b[0] && a[1] === b[1] && a[2] === b[2] && a[3] === b[3];
}

/**
 * Maps a cache file into memory, because the caller may need only part of it. This is safe because cache files are
 * replaced or appended to, never truncated.
 */
function mapFile(directory: string, name: string): Buffer | undefined {
  try {
    const { buffer, byteOffset, length } = Bun.mmap(`${directory}/${name}`, { shared: false });
    return Buffer.from(buffer, byteOffset, length);
  } catch {
    return undefined;
  }
}

/**
 * Candidate cache directories: `PLASMID_CAPTURE_CACHE` (empty disables the cache), or else the user's cache directory
 * and then one in the temporary directory.
 */
export function cacheDirectories(): string[] {
  const { PLASMID_CAPTURE_CACHE: configured, XDG_CACHE_HOME: caches, HOME: home, TMPDIR: temporary } = process.env;
  if (configured !== undefined) return configured.startsWith("/") ? [configured] : [];
  const base = caches || (home && `${home}/.cache`);
  const directories = base ? [`${base}/plasmid/capture`] : [];
  return [...directories, `${temporary || "/tmp"}/plasmid-capture-${process.getuid?.()}`].filter(path =>
    path.startsWith("/"),
  );
}

/** Creates the directory if needed. Returns true if only the current user and root can modify or replace it. */
export function isPrivate(directory: string): boolean {
  try {
    if (lstatSync(directory, MAYBE_MISSING) === undefined) mkdirSync(directory, { recursive: true, mode: 0o700 });
    const own = process.getuid!();
    const real = realpathSync(directory);
    const { uid, mode } = lstatSync(real);
    if (uid !== own || (mode & 0o077) !== 0) return false;
    for (let parent = real; parent !== "/";) {
      parent = parent.slice(0, parent.lastIndexOf("/")) || "/";
      const { uid, mode } = lstatSync(parent);
      const isSticky = (mode & 0o1000) !== 0;
      if ((uid !== own && uid !== 0) || ((mode & 0o022) !== 0 && !isSticky)) return false;
    }
    return true;
  } catch {
    return false;
  }
}

/** Returns the file name of the application's log. */
export function logName(version: string, filter: RegExp): string {
  return `program-${Bun.hash([version, filter.source, process.cwd(), Bun.main].join("\n")).toString(36)}`;
}

/** Fingerprints everything that affects rewriting: this directory's files and the versions of Bun and the parsers. */
export function versionOf(runtime: string): string {
  const own = readdirSync(import.meta.dir).map(name => stampOf(`${import.meta.dir}/${name}`));
  const manifest = stampOf(`${import.meta.dir}/../../package.json`);
  return [process.versions.bun, manifest, ...own, runtime, process.env.NODE_ENV].join("\n");
}

/** Lets the codec ask about imports. A global reaches every copy of the codec, without loading one. */
export function offerIsReassigned(load: () => { isReassigned(specifier: string, name: string): boolean }): void {
  let loaded: ReturnType<typeof load> | undefined;
  Reflect.set(globalThis, Symbol.for("plasmid.isReassigned"), (specifier: string, name: string) => {
    loaded ??= load();
    return loaded.isReassigned(specifier, name);
  });
}

export function resolve(specifier: string, directory: string): string | undefined {
  try {
    return Bun.resolveSync(specifier, directory);
  } catch {
    return undefined; // Bun's loader reports the error
  }
}

/** Returns a regular expression for exactly these paths, grouped by directory so that most other paths fail early. */
export function pathFilter(paths: readonly string[]): RegExp {
  const directories = new Map<string, string[]>();
  for (const path of paths) {
    const end = path.lastIndexOf("/") + 1;
    directories.getOrInsert(path.slice(0, end), []).push(path.slice(end));
  }
  // Join the file names with "/", which none contains, to escape them in one call. Then turn each "/" into "|".
  const groups = [...directories].map(
    ([directory, names]) => `${escapeRegExp(directory)}(?:${escapeRegExp(names.join("/")).replaceAll("/", "|")})`,
  );
  // JavaScriptCore compiles a long alternation three times as fast inside a lookahead.
  return new RegExp(`^(?=(?:${groups.join("|")})$)`);
}

function extensions(): string[] {
  const always = ["ts", "tsx", "mts", "mjs", "jsx"];
  try {
    const { type } = JSON.parse(readFileSync("package.json", "utf8"));
    return type === "module" ? [...always, "js"] : always;
  } catch {
    return always;
  }
}

export function escapeRegExp(path: string): string {
  return path.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}

export function loaderOf(path: string): Loader {
  return path.replace(/^.*\.m?([jt]sx?)$/, "$1") as Loader;
}

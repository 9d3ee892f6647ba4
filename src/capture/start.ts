import { lstatSync, mkdirSync, readdirSync, readFileSync, realpathSync, type Stats } from "node:fs";
import type { BunPlugin, Loader, OnLoadResultSourceCode, PluginBuilder } from "bun";

// A start whose modules are all in the cache loads only this file of the preload, so it imports nothing but `node:fs`.

/** The result for a module's text. */
export interface Rewritten {
  /** The new text, as `bytesOf` writes it. null: the module is unchanged. */
  readonly text: Uint8Array | null;
  /** The specifiers of imports with attributes, which load text or data, not modules. */
  readonly attributed: readonly string[];
  /** The relative specifiers that it imports; without them it may import any. */
  readonly relative?: readonly string[] | null | undefined;
  /** The specifiers of its imports that Bun does not ask plugins about, such as `./file` and the names of packages. */
  readonly unasked?: readonly string[] | undefined;
}

/** A file of the program as it was loaded. */
export interface LoadedFile extends Rewritten {
  readonly path: string;
}

/** Times of the last changes, size and inode. */
export type Stamp = readonly [modified: number, changed: number, bytes: number, inode: number];

export interface Known extends LoadedFile {
  readonly stamp: Stamp;
}

/** `bytes`: the length of the text; -1 if the file runs as it is. */
export type Header = [
  path: string,
  stamp: Stamp,
  attributed: readonly string[],
  relative: readonly string[] | null | undefined,
  unasked: readonly string[] | undefined,
  bytes: number,
];

/** The hooks that handle modules which are not in the cache. */
export interface Hooks {
  resolve(specifier: string, importer: string): { path: string } | undefined;
  load(path: string): OnLoadResultSourceCode;
}

/** The rest of the preload, which is loaded when it is called. */
export interface Rest {
  /** `note` finds out for the next start whether the log is closed. `isNoted`: the cache says so for these files. */
  addHooks(
    build: PluginBuilder,
    filter: RegExp,
    files: readonly LoadedFile[],
    note: () => void,
    isNoted: boolean,
  ): Hooks;
  noteClosed(folder: string, name: string, filter: RegExp): boolean;
}

/** The log is written again when it has more blocks than this, or more records that are out of date. */
const MOST_BLOCKS = 32;
const MOST_STALE = 1000;

const source = import.meta.dir.slice(0, import.meta.dir.lastIndexOf("/"));

/** The module that has `capture`. */
export const runtime = `${source}/codec/functions/runtime.ts`;

/** Replaces the text of a loaded file. */
export const NOTHING = new Uint8Array();

/**
 * A plugin for Bun's loader that writes `capture` around functions and classes. It takes .ts, .tsx, .mts, .mjs and .jsx, and .js where
 * package.json in the working directory says `"type": "module"`; nothing below a `node_modules`, and nothing of Plasmid's own.
 *
 * It serves the files that the program loaded before from the cache. The first other file loads the rest of the preload.
 */
export function capturePlugin(rest: Rest): BunPlugin {
  return { name: "plasmid-store/capture", setup: build => setup(build, rest) };
}

function setup(build: PluginBuilder, rest: Rest): void {
  const filter = new RegExp(`^(?!.*/node_modules/|${literal(source)}/).*\\.(?:${extensions().join("|")})$`);
  const folder = cacheFolders().find(isPrivate);
  const name = programName(versionOf(runtime), filter);
  const log = folder === undefined ? undefined : readLog(folder, name);
  const files = new Map((log?.files ?? []).map(file => [file.path, file as LoadedFile]));
  let hooks: Hooks | undefined;
  const note = () => folder !== undefined && rest.noteClosed(folder, name, filter);
  const allHooks = (): Hooks => {
    hooks ??= rest.addHooks(build, filter, [...files.values()], note, closed !== undefined);
    return hooks;
  };

  const rewritten = [...files.values()].filter(({ text }) => text !== null).map(({ path }) => path);
  if (rewritten.length > 0) {
    build.onLoad({ filter: onlyPaths(rewritten) }, ({ path }) => {
      const file = files.get(path)!;
      // A module that is loaded again may have changed.
      if (hooks !== undefined || file.text === NOTHING) return allHooks().load(path);
      files.set(path, { ...file, text: NOTHING });
      return sourceOf(file.text!, path);
    });
  }
  const closed = folder === undefined || log === undefined ? undefined : isClosed(folder, name, log, note);
  if (closed !== true) {
    allHooks();
    return;
  }

  // Only relative imports are known to stay within the log: packages import files of the program by other specifiers.
  const asked = new Set<string>();
  let isResolving = false;
  build.onResolve(
    { filter: new RegExp(`^(?!\\.|node:|bun:|${literal(runtime)}$)`) },
    ({ path: specifier, importer }) => {
      // The look itself resolves, which asks again.
      if (hooks !== undefined || isResolving || files.has(specifier)) return undefined;
      const from = importer.slice(0, importer.lastIndexOf("/") + 1);
      const question = `${from}\0${specifier}`;
      if (asked.has(question)) return undefined;
      asked.add(question);
      isResolving = true;
      const path = resolve(specifier, from);
      isResolving = false;
      if (path === undefined || !filter.test(path) || files.has(path)) return undefined;
      return allHooks().resolve(specifier, importer);
    },
  );
}

/**
 * What an earlier start found out about a state of the log: the folders in which a new module could take the place of another, with the time
 * of the last change and the modules of each; null: the log is not closed.
 */
export type Closed = [state: string, folders: [path: string, changed: number, modules: string][] | null];

/**
 * Whether the relative imports of all files in the log lead only to files in the log, or to files that are never rewritten. The start that
 * filled the log has noted it; if that start was killed before, this one does. undefined: a file has changed, so this start fills the log.
 */
function isClosed(folder: string, name: string, log: Log, note: () => boolean): boolean | undefined {
  if (log.files.length === 0 && log.isOrdered) return undefined;
  const noted = log.isOrdered ? readClosed(folder, name) : undefined;
  if (noted !== undefined && noted[0] === log.state) {
    if (noted[1] === null) return false;
    if (noted[1].every(([path, at, modules]) => changedAt(path) === at || modulesIn(path) === modules)) return true;
  }
  return log.isCurrent ? note() : undefined;
}

function readClosed(folder: string, name: string): Closed | undefined {
  const bytes = map(folder, closedName(name));
  const end = bytes?.indexOf(10) ?? -1;
  if (bytes === undefined || bytes.toString("latin1", 0, end) !== sumOf(bytes.subarray(end + 1))) return undefined;
  return JSON.parse(bytes.toString("utf8", end + 1));
}

export function closedName(name: string): string {
  return `closed-${name}`;
}

export function changedAt(folder: string): number | undefined {
  return infoOf(folder)?.ctimeMs;
}

/** Changes with the names of the modules in a folder. */
export function modulesIn(folder: string): string {
  try {
    const names = readdirSync(folder).filter(name => /\.[cm]?[jt]sx?$|^package\.json$/.test(name));
    return sumOf(Buffer.from(names.sort().join("/")));
  } catch {
    return "";
  }
}

export interface Log {
  /** Those that have not changed since. */
  readonly files: Known[];
  /** Whether no file has changed since. */
  readonly isCurrent: boolean;
  /** Whether the log needs not be written again. */
  readonly isOrdered: boolean;
  /** Changes with the contents of the log, and with the number of files that have changed since. */
  readonly state: string;
}

export function readLog(folder: string, name: string): Log | undefined {
  const bytes = map(folder, name);
  return bytes && logOf(bytes);
}

/** Reads a log as `Program` writes it. */
export function logOf(log: Buffer): Log {
  const found = new Map<string, Known>();
  let at = 0;
  const sums: string[] = [];
  let records = 0;
  while (at < log.length) {
    const block = blockAt(log, at);
    // A process was killed while it wrote: what follows can't be told apart.
    if (block === undefined) break;
    for (const file of block.files) found.set(file.path, file);
    records += block.files.length;
    sums.push(block.sum);
    at = block.end;
  }
  const files = [...found.values()].filter(({ path, stamp }) => isSame(stamp, stampOf(path)));
  const isOrdered = at >= log.length && sums.length <= MOST_BLOCKS && records - files.length <= MOST_STALE;
  return { files, isCurrent: files.length === found.size, isOrdered, state: `${sums} ${files.length}` };
}

/** undefined if it is not whole. */
function blockAt(log: Buffer, start: number): { sum: string; files: Known[]; end: number } | undefined {
  const headersAt = log.indexOf(10, start) + 1;
  const [sum = "", length] = log.toString("latin1", start, headersAt).split(" ");
  const end = headersAt + Number(length);
  if (sumOf(log.subarray(headersAt, end)) !== sum) return undefined;
  let at = log.indexOf(10, headersAt) + 1;
  const headers: Header[] = JSON.parse(log.toString("utf8", headersAt, at));
  const files = headers.map(([path, stamp, attributed, relative, unasked, bytes]) => {
    const text = bytes < 0 ? null : log.subarray(at, at + bytes);
    at += text?.length ?? 0;
    return { path, stamp, attributed, relative, unasked, text };
  });
  return { sum, files, end };
}

/** Tells a text that was written whole from one that was not. */
export function sumOf(bytes: Uint8Array): string {
  return String(Bun.hash(bytes));
}

/** Changes with each change of the file; undefined if the file changed after `latest`, or is none. */
export function stampOf(path: string, latest = Number.POSITIVE_INFINITY): Stamp | undefined {
  const info = infoOf(path);
  if (info === undefined || !info.isFile() || info.ctimeMs > latest) return undefined;
  return [info.mtimeMs, info.ctimeMs, info.size, info.ino];
}

const MAYBE_MISSING = { throwIfNoEntry: false } as const;

function infoOf(path: string): Stats | undefined {
  try {
    return lstatSync(path, MAYBE_MISSING);
  } catch {
    return undefined; // a file has taken the place of a folder above
  }
}

/** Compares numbers: the text of a stamp costs as much time as the call that reads it. */
function isSame(a: Stamp, b: Stamp | undefined): boolean {
  return b !== undefined && a[0] === b[0] && a[1] === b[1] && a[2] === b[2] && a[3] === b[3];
}

/** Maps a file, because the caller may need only a part of it. Files of the cache are replaced or grow, but are never truncated. */
export function map(folder: string, name: string): Buffer | undefined {
  try {
    const { buffer, byteOffset, length } = Bun.mmap(`${folder}/${name}`, { shared: false });
    return Buffer.from(buffer, byteOffset, length);
  } catch {
    return undefined;
  }
}

/** `PLASMID_CAPTURE_CACHE`, or the user's folder for caches, or one in the folder for temporary files. Empty: no cache. */
export function cacheFolders(): string[] {
  const { PLASMID_CAPTURE_CACHE: given, XDG_CACHE_HOME: caches, HOME: home, TMPDIR: temporary } = process.env;
  if (given !== undefined) return given.startsWith("/") ? [given] : [];
  const base = caches || (home && `${home}/.cache`);
  const folders = base ? [`${base}/plasmid/capture`] : [];
  return [...folders, `${temporary || "/tmp"}/plasmid-capture-${process.getuid!()}`].filter(path =>
    path.startsWith("/"),
  );
}

/** Makes the folder if it is missing. True if no other user, but for root, can change its contents, or replace it. */
export function isPrivate(folder: string): boolean {
  try {
    if (lstatSync(folder, MAYBE_MISSING) === undefined) mkdirSync(folder, { recursive: true, mode: 0o700 });
    const own = process.getuid!();
    const real = realpathSync(folder);
    const { uid, mode } = lstatSync(real);
    if (uid !== own || (mode & 0o077) !== 0) return false;
    for (let above = real; above !== "/"; ) {
      above = above.slice(0, above.lastIndexOf("/")) || "/";
      const { uid, mode } = lstatSync(above);
      const isSticky = (mode & 0o1000) !== 0;
      if ((uid !== own && uid !== 0) || ((mode & 0o022) !== 0 && !isSticky)) return false;
    }
    return true;
  } catch {
    return false;
  }
}

/** The name of the program's log. */
export function programName(version: string, filter: RegExp): string {
  return `program-${Bun.hash([version, filter.source, process.cwd(), Bun.main].join("\n")).toString(36)}`;
}

/** Changes with all that decides what a text is rewritten to: the files of this folder, and the versions of Bun and of the parsers. */
export function versionOf(runtime: string): string {
  const own = readdirSync(import.meta.dir).map(name => stampOf(`${import.meta.dir}/${name}`));
  const manifest = stampOf(`${import.meta.dir}/../../package.json`);
  return [Bun.version, manifest, ...own, runtime, process.env.NODE_ENV].join("\n");
}

export function resolve(specifier: string, folder: string): string | undefined {
  try {
    return Bun.resolveSync(specifier, folder);
  } catch {
    return undefined; // the loader says so itself
  }
}

/** Returns a filter for these paths. It groups them by folder, so that most other paths fail early. */
export function onlyPaths(paths: readonly string[]): RegExp {
  const folders = new Map<string, string[]>();
  for (const path of paths) {
    const end = path.lastIndexOf("/") + 1;
    const folder = path.slice(0, end);
    const names = folders.get(folder);
    if (names === undefined) folders.set(folder, [path.slice(end)]);
    else names.push(path.slice(end));
  }
  // All names of a folder are escaped at once; no name holds a slash.
  const groups = [...folders].map(
    ([folder, names]) => `${literal(folder)}(?:${literal(names.join("/")).replaceAll("/", "|")})`,
  );
  // Within a lookahead the engine compiles a long list in a third of the time.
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

export function literal(path: string): string {
  return path.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}

/** Returns a text in UTF-8. It begins with a byte order mark unless it is ASCII, so that a start need not search it. */
export function bytesOf(text: string): Buffer {
  return Buffer.from(Buffer.byteLength(text) === text.length ? text : `\uFEFF${text}`);
}

/** Returns a text of `bytesOf` for the loader. Bun loads bytes several times as fast as a string, but reads them as Latin-1. */
export function sourceOf(bytes: Uint8Array, path: string): OnLoadResultSourceCode {
  return { contents: bytes[0] === 0xef ? new TextDecoder().decode(bytes) : bytes, loader: loaderOf(path) };
}

export function loaderOf(path: string): Loader {
  return path.replace(/^.*\.m?([jt]sx?)$/, "$1") as Loader;
}

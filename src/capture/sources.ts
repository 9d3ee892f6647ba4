import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { FileLog, type TransformCache } from "./cache.ts";
import { CONSUMED, type LoadedFile, logName, type Rewritten, resolve, versionOf } from "./start.ts";

/** An import that needs special handling: its file was rewritten, or it has attributes (`with { type }`). */
export type Found = { readonly kind: "rewritten" | "attributed"; readonly path: string };

/** Tracks which of an application's files are rewritten, and their rewritten source. */
export class Sources {
  /** Number of files that this run has added to the on-disk log of loaded files. */
  added = 0;
  readonly #filter: RegExp;
  readonly #runtime: string;
  readonly #cache: TransformCache;
  readonly #version: string;
  readonly #program: FileLog;
  /** Specifiers that were already inspected, by the importer's directory. */
  readonly #known = new Map<string, Set<string>>();
  /** The most recent importer, cached because a module's imports are usually resolved consecutively. */
  #importer = "";
  #knownForImporter = this.#knownIn("");
  /** Paths of inspected files that need no rewriting. */
  readonly #plain = new Set<string>();
  readonly #attributed = new Set<string>();
  readonly #texts = new Map<string, Uint8Array>();

  /** `filter` matches the paths that may be rewritten. `runtime` is the module that exports `capture`. */
  constructor(filter: RegExp, runtime: string, cache: TransformCache) {
    this.#filter = filter;
    this.#runtime = runtime;
    this.#cache = cache;
    this.#version = versionOf(runtime);
    this.#program = new FileLog(cache, logName(this.#version, filter));
  }

  /** Registers the files that earlier runs logged, so that they are not inspected again. */
  remember(files: readonly LoadedFile[]): void {
    for (const file of files) this.#record(file.path, file);
  }

  /** Whether the loader must call `find`: true once per file, and always for an import with attributes. */
  isNew(specifier: string, importer: string): boolean {
    if (this.#attributed.size > 0 && this.#attributed.has(`${importer}\0${specifier}`)) return true;
    if (importer !== this.#importer) {
      this.#importer = importer;
      this.#knownForImporter = this.#knownIn(importer.slice(0, importer.lastIndexOf("/") + 1));
    }
    if (this.#knownForImporter.has(specifier)) return false;
    this.#knownForImporter.add(specifier);
    return true;
  }

  /** Returns how the loader must handle an import, or undefined if Bun can load it as usual. */
  find(specifier: string, importer: string): Found | undefined {
    // Skip relative imports inside packages: a package can reach application files only by absolute path.
    if (specifier.startsWith(".") && importer.includes("/node_modules/")) return undefined;
    const isAttributed = this.#attributed.has(`${importer}\0${specifier}`);
    const directory = dirname(importer);
    if (!isAttributed && specifier.startsWith("../") && this.#isRecorded(join(directory, specifier))) return undefined;
    const path = resolve(specifier, directory);
    if (path === undefined || !this.#filter.test(path)) return undefined;
    if (isAttributed) return { kind: "attributed", path };
    if (this.#isRecorded(path)) return undefined;
    const rewritten = this.#rewritten(readFileSync(path), path);
    this.#record(path, rewritten);
    this.#program.add({ path, ...rewritten });
    this.added++;
    return rewritten.text === null ? undefined : { kind: "rewritten", path };
  }

  /** Returns a file's rewritten source. A repeated load rereads the file, which may have changed. */
  text(path: string): Uint8Array {
    const ready = this.#texts.get(path);
    this.#texts.set(path, CONSUMED);
    if (ready !== undefined && ready !== CONSUMED) return ready;
    const source = readFileSync(path);
    return this.#rewritten(source, path).text ?? source;
  }

  #knownIn(directory: string): Set<string> {
    return this.#known.getOrInsertComputed(directory, () => new Set());
  }

  #isRecorded(path: string): boolean {
    return this.#texts.has(path) || this.#plain.has(path);
  }

  #record(path: string, { text, attributed }: Rewritten): void {
    const name = path.lastIndexOf("/") + 1;
    this.#knownIn(path.slice(0, name)).add(`./${path.slice(name)}`);
    if (text === null) this.#plain.add(path);
    else this.#texts.set(path, text);
    for (const specifier of attributed) this.#attributed.add(`${path}\0${specifier}`);
  }

  /** Rewrites a file. Results are cached by content and base name, so a moved file is not rewritten again. */
  #rewritten(source: Buffer, path: string): Rewritten {
    const key = new Bun.CryptoHasher("sha256")
      .update(`${this.#version}\n${basename(path)}\n`)
      .update(source)
      .digest("hex");
    const entry = this.#cache.memoize(key, () => this.#entryOf(source, path));
    const end = entry.indexOf(10);
    const [isRewritten, attributed, relative] = JSON.parse(entry.toString("utf8", 0, end));
    return { text: isRewritten ? entry.subarray(end + 1) : null, attributed, relative };
  }

  /** A cache entry is one JSON header line followed by the rewritten source. */
  #entryOf(source: Buffer, path: string): Buffer {
    const { relativeImportsOf } = require("./imports.ts") as typeof import("./imports.ts");
    const { markAsTranspiled } = require("./compiled.ts") as typeof import("./compiled.ts");
    const { attributedImports, rewrite } = require("./rewrite.ts") as typeof import("./rewrite.ts");
    const before = textOf(source);
    const after = rewrite(before, path, this.#runtime);
    const attributed = attributedImports(before);
    const relative = relativeImportsOf(after ?? before, path);
    const text = Buffer.from(after === null ? "" : (markAsTranspiled(after, path) ?? after));
    return Buffer.concat([Buffer.from(`${JSON.stringify([after !== null, attributed, relative])}\n`), text]);
  }
}

function textOf(source: Buffer): string {
  return source.toString("utf8").replace(/^\uFEFF/, "");
}

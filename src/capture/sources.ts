import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Cache } from "./cache.ts";
import { Program } from "./program.ts";
import { bytesOf, type LoadedFile, NOTHING, programName, type Rewritten, resolve, sumOf, versionOf } from "./start.ts";

/** An import that the loader must handle. */
export type Found = { readonly kind: "rewritten" | "attributed"; readonly path: string };

/** The files of a program: which ones are rewritten, and to what. */
export class Sources {
  /** How many files were added to those that later starts know. */
  added = 0;
  readonly #filter: RegExp;
  readonly #runtime: string;
  readonly #cache: Cache;
  readonly #version: string;
  readonly #program: Program;
  /** Specifiers that need no second look, by the folder that they start from. */
  readonly #known = new Map<string, Set<string>>();
  /** The module whose imports are being resolved: most come one after the other. */
  #importer = "";
  #knownThere = this.#knownIn("");
  /** Paths of files that were looked at and run as they are. */
  readonly #plain = new Set<string>();
  readonly #attributed = new Set<string>();
  readonly #texts = new Map<string, Uint8Array>();
  /** Imports that Bun does not ask about, of the files that were noted since `nextUnasked` returned undefined. */
  readonly #unasked: [specifier: string, importer: string][] = [];

  /** `filter`: the paths of files that may be rewritten. `runtime`: the module that has `capture`. */
  constructor(filter: RegExp, runtime: string, cache: Cache) {
    this.#filter = filter;
    this.#runtime = runtime;
    this.#cache = cache;
    this.#version = versionOf(runtime);
    this.#program = new Program(cache, programName(this.#version, filter));
  }

  /** Takes over files that need not be looked at. */
  remember(files: readonly LoadedFile[]): void {
    for (const file of files) this.#note(file.path, file);
  }

  /** Whether the loader has to ask `find`: true once for each file, and for each import with attributes. */
  isNew(specifier: string, importer: string): boolean {
    if (this.#attributed.size > 0 && this.#attributed.has(`${importer}\0${specifier}`)) return true;
    if (importer !== this.#importer) {
      this.#importer = importer;
      this.#knownThere = this.#knownIn(importer.slice(0, importer.lastIndexOf("/") + 1));
    }
    if (this.#knownThere.has(specifier)) return false;
    this.#knownThere.add(specifier);
    return true;
  }

  /** The next import that is new and that Bun does not ask about; undefined if there is none. The caller asks `find`. */
  nextUnasked(): [specifier: string, importer: string] | undefined {
    let next = this.#unasked.pop();
    while (next !== undefined && !this.isNew(...next)) next = this.#unasked.pop();
    return next;
  }

  /** The special treatment that the file needs; undefined if it is loaded as usual. */
  find(specifier: string, importer: string): Found | undefined {
    // A package imports files of the program by their whole paths only.
    if (specifier.startsWith(".") && importer.includes("/node_modules/")) return undefined;
    const isAttributed = this.#attributed.has(`${importer}\0${specifier}`);
    const folder = dirname(importer);
    if (!isAttributed && specifier.startsWith("../") && this.#isNoted(join(folder, specifier))) return undefined;
    const path = resolve(specifier, folder);
    if (path === undefined || !this.#filter.test(path)) return undefined;
    if (isAttributed) return { kind: "attributed", path };
    if (this.#isNoted(path)) return undefined;
    const rewritten = this.#rewritten(readFileSync(path), path);
    this.#note(path, rewritten);
    this.#program.add({ path, ...rewritten });
    this.added++;
    return rewritten.text === null ? undefined : { kind: "rewritten", path };
  }

  /** The text of a rewritten file, which is read again when the program loads it again: it may have changed. */
  text(path: string): Uint8Array {
    const ready = this.#texts.get(path);
    this.#texts.set(path, NOTHING);
    if (ready !== undefined && ready !== NOTHING) return ready;
    const source = readFileSync(path);
    return this.#rewritten(source, path).text ?? bytesOf(textOf(source));
  }

  #knownIn(folder: string): Set<string> {
    let known = this.#known.get(folder);
    if (known === undefined) {
      known = new Set();
      this.#known.set(folder, known);
    }
    return known;
  }

  #isNoted(path: string): boolean {
    return this.#texts.has(path) || this.#plain.has(path);
  }

  #note(path: string, { text, attributed, unasked = [] }: Rewritten): void {
    const name = path.lastIndexOf("/") + 1;
    this.#knownIn(path.slice(0, name)).add(`./${path.slice(name)}`);
    if (text === null) this.#plain.add(path);
    else this.#texts.set(path, text);
    for (const specifier of attributed) this.#attributed.add(`${path}\0${specifier}`);
    for (const specifier of unasked) this.#unasked.push([specifier, path]);
  }

  /** The key is the content and the name, so a moved or restored file is not rewritten again. */
  #rewritten(source: Buffer, path: string): Rewritten {
    const key = new Bun.CryptoHasher("sha256")
      .update(`${this.#version}\n${basename(path)}\n`)
      .update(source)
      .digest("hex");
    const cached = this.#cache.read(key);
    // The first line: whether the module was rewritten, its imports with attributes, its relative ones, those that Bun does not ask about,
    // and the sum of the text, which follows.
    const end = cached?.indexOf(10) ?? -1;
    if (cached !== undefined && end >= 0) {
      const [isRewritten, attributed, relative, unasked, sum] = JSON.parse(cached.toString("utf8", 0, end));
      const text = cached.subarray(end + 1);
      if (sumOf(text) === sum) return { text: isRewritten ? text : null, attributed, relative, unasked };
    }
    const { importsOf } = require("./imports.ts") as typeof import("./imports.ts");
    const { compiled } = require("./compiled.ts") as typeof import("./compiled.ts");
    const { attributedImports, rewrite } = require("./rewrite.ts") as typeof import("./rewrite.ts");
    const before = textOf(source);
    const after = rewrite(before, path, this.#runtime);
    const attributed = attributedImports(before);
    const { relative, unasked } = importsOf(after ?? before, path);
    const text = bytesOf(after === null ? "" : (compiled(after, path) ?? after));
    const header = Buffer.from(`${JSON.stringify([after !== null, attributed, relative, unasked, sumOf(text)])}\n`);
    this.#cache.write(key, Buffer.concat([header, text]));
    return { text: after === null ? null : text, attributed, relative, unasked };
  }
}

function textOf(source: Buffer): string {
  return source.toString("utf8").replace(/^\uFEFF/, "");
}

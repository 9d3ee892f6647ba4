/**
 * Identifies the same task or actor across processes. Module and name usually suffice, but all modules of a bundle
 * share one path, and a factory can define a name repeatedly. Such definitions get a key of the form
 * `name#variant-fingerprint`. A process without that fingerprint rejects the call rather than run the wrong code.
 */

import { PACKAGE_ROOT, PEERS_ADVICE } from "../../base/package-root.ts";
import type { Callable } from "../../codec/index.ts";
import { isBundled } from "../../runtime/bundle.ts";
import { callSite } from "../../runtime/context/call-site.ts";
import { isNodeExecutable } from "../../runtime/process/process.ts";
import { wyhash } from "../../runtime/values/hash.ts";
import { random } from "../../runtime/values/random.ts";

/** Definitions retained per name. A factory can be called any number of times, so older ones are dropped. */
const MAX_DEFINITIONS = 1000;

const MARK = "#variant-";
const FINGERPRINT = new RegExp(`${MARK}[0-9a-f]{16,32}`, "g");

/** Used as the call site of definitions created after their module has loaded. It is unique to this thread. */
const THIS_THREAD = `${process.pid} ${random()}`;

/**
 * Globals that an application is unlikely to shadow. A function's source does not reveal whether `URL`, `Worker` or
 * `Event` is the global or a variable of its factory, so all other names count as captured variables.
 */
const BUILT_INS =
  /^(?:Array|ArrayBuffer|Atomics|BigInt|Boolean|Buffer|Bun|DataView|Date|(?:Range|Type)?Error|Infinity|JSON|Map|Math|NaN|Number|Object|Promise|Reflect|RegExp|Set|String|Symbol|TextDecoder|TextEncoder|(?:Float|(?:Big)?(?:Int|Uint))\d+Array)$/;

const DEFINING_COPIES = Symbol.for("plasmid.definingCopies");

/** For each module with definitions, the directory of the package copy that holds them. Shared by all copies. */
const definingCopies: Map<string, string> = Reflect.get(globalThis, DEFINING_COPIES) ?? new Map();
Reflect.set(globalThis, DEFINING_COPIES, definingCopies);

/** Returns the files in which tasks or actors have been defined. */
export function definingModules(): Iterable<string> {
  return definingCopies.keys();
}

const claimed = new Set<string>();

/** Like `definingModules`, without the files that the runtime has certainly loaded itself. */
export function claimedModules(): Iterable<string> {
  return claimed;
}

/** A module's `import.meta`, or the `module` of CommonJS. */
export type ModuleMeta = Partial<ImportMeta> & { readonly exports?: unknown };

/** Returns the file of a module. Runtimes and bundlers set different fields. */
export function pathOf(meta: ModuleMeta | undefined): string | undefined {
  // The `path` of a CommonJS module is its directory.
  const path = meta?.exports === undefined ? (meta?.path ?? meta?.filename) : meta.filename;
  if (typeof path === "string") return path;
  const url = meta?.url;
  if (typeof url !== "string" || !url.startsWith("file:")) return undefined;
  return process.getBuiltinModule("node:url").fileURLToPath(url);
}

/** What to do if `pathOf` finds no file although the argument is `import.meta`. */
export function bundledMetaAdvice(): string {
  if (isNodeExecutable())
    return "The modules in a single executable application have no file for workers to import, and it cannot start workers. Run the application with node";
  // Nitro replaces `import.meta.url` with a field of this global, which names the server.
  if ("_importMeta_" in globalThis)
    return "Nitro and Nuxt merge this module with the server, which workers must not run. Move it to a package in node_modules, which they keep out of the bundle";
  return "A bundler may have emptied import.meta: pass { url: import.meta.url } with webpack, build with --format=esm and --splitting with esbuild, or keep this module out of the bundle";
}

/**
 * Identifies one evaluation of a module by its `import.meta` or `module`. In a bundle from another node, that is the
 * prototype. Literals such as `{ filename }` all count as one evaluation.
 */
function evaluationOf(meta: ModuleMeta): unknown {
  const isOriginal = "exports" in meta || ("url" in meta && !Object.hasOwn(meta, "path"));
  return isOriginal ? meta : Object.getPrototypeOf(meta);
}

/** The key by which messages refer to a definition. It changes when another definition with the same name appears. */
export interface Identity {
  readonly key: string;
}

interface Definition<T> extends Identity {
  key: string;
  value: T;
  readonly code: readonly Callable[];
  /** Hash of the source text. */
  readonly text: string;
  /** Hash of the top-level statement that created this definition, and of how many it had created before. */
  readonly origin: string;
}

/** The definitions that share a module and name. */
interface DefinitionGroup<T> {
  /** Identifies one evaluation of the module. Re-evaluating the module replaces its definitions. */
  readonly evaluation: unknown;
  readonly definitions: Definition<T>[];
  readonly countsBySite: Map<string, number>;
}

/** A registry of this thread's tasks or actors. */
export class Definitions<T> {
  /** By module, then by name. Every call looks up its task, and building a joint key would take longer than that. */
  readonly #modules = new Map<string, Map<string, DefinitionGroup<T>>>();
  /** Grows whenever a module with definitions is evaluated. */
  loadCount = 0;

  /** Registers the value that `create` returns. `main` is its function or class, and `factory` instantiates that class. */
  add(meta: ModuleMeta, name: string, main: Callable, create: (identity: Identity) => T, factory?: Callable): T {
    const code: readonly Callable[] = factory === undefined ? [main] : [main, factory];
    const { definitions, countsBySite } = this.#groupOf(meta, name);
    definingCopies.set(pathOf(meta)!, PACKAGE_ROOT);
    // Only Bun's own `import.meta` inherits this. Bun doesn't list a module while it runs, which would look like a bundle.
    if (!("path" in meta) || Object.hasOwn(meta, "path")) claimed.add(pathOf(meta)!);
    const text = hash(code.map(part => Function.prototype.toString.call(part)).join("\n"));
    const sameSource = definitions.filter(other => other.text === text);
    const same = sameSource.find(other => code.every((part, i) => part === other.code[i] || isSelfContained(part)));
    if (same !== undefined) {
      same.value = create(same);
      return same.value;
    }

    const site = callSite(this.add);
    const place = `${text} ${site === null ? THIS_THREAD : `${site.module}:${site.position}`}`;
    const count = countsBySite.get(place) ?? 0;
    countsBySite.set(place, count + 1);
    const added = { key: name, code, text, origin: hash(`${place} ${count}`) } as Definition<T>;
    added.value = create(added);
    if (definitions.length === 1) definitions[0]!.key = `${name}${MARK}${definitions[0]!.text}`;
    if (definitions.length > 0) added.key = `${name}${MARK}${text}`;
    if (sameSource.length > 0)
      for (const twin of [sameSource[0]!, added]) twin.key = `${name}${MARK}${text}${twin.origin}`;
    // Never evict the first definition, which is the most likely to exist in workers.
    if (definitions.push(added) > MAX_DEFINITIONS) definitions.splice(1, 1);
    return added.value;
  }

  /** Whether an earlier evaluation of this module has defined the name, and this one has not yet. */
  isReload(meta: ModuleMeta, name: string): boolean {
    const known = this.#modules.get(pathOf(meta)!)?.get(name);
    return known !== undefined && known.evaluation !== evaluationOf(meta);
  }

  /** Returns the definition with this key, or undefined if none or several match. */
  find(module: string, key: string): T | undefined {
    const byName = this.#modules.get(module);
    const exact = byName?.get(key)?.definitions;
    if (exact?.length === 1) return exact[0]!.value;
    const name = exact === undefined ? withoutFingerprints(key) : key;
    const wanted = key.slice(name.length + MARK.length);
    const definitions = exact ?? byName?.get(name)?.definitions ?? [];
    const matches = definitions.filter(({ text, origin }) => `${text}${origin}`.startsWith(wanted));
    // Matches with identical source come from repeated calls of one factory. Use the first of them.
    return matches.every(({ text }) => text === matches[0]!.text) ? matches[0]?.value : undefined;
  }

  /** Explains a failed `find` if duplicate names, a bundle or another copy caused it. Completes "the module ...". */
  conflictOf(module: string, key: string): string | undefined {
    const name = withoutFingerprints(key);
    if (name === key && !this.#modules.get(module)?.has(name)) return packagingProblem(module, name);
    return `has several definitions of "${name}", and this process cannot find the one that was called. Give each its own name, and define it at the top of its module. The modules of a bundle count as one`;
  }

  #groupOf(meta: ModuleMeta, name: string): DefinitionGroup<T> {
    const evaluation = evaluationOf(meta);
    const byName = this.#modules.getOrInsert(pathOf(meta)!, new Map());
    const known = byName.get(name);
    if (known !== undefined && known.evaluation === evaluation) return known;
    const group = { evaluation, definitions: [], countsBySite: new Map() };
    byName.set(name, group);
    this.loadCount++;
    return group;
  }
}

/** Maps a module directory of the submitter to the directory that holds the same modules here. */
export type Relocation = readonly [from: string, to: string];

let relocation: Relocation | undefined;

/** Sets where the submitter of the current call has its modules. */
export function setRelocation(next: Relocation | undefined): void {
  relocation = next;
}

/** Translates the module of a task or actor class that was passed as a value. */
export function localPathOf(module: string): string {
  if (relocation === undefined) return module;
  const [from, to] = relocation;
  return `${module}/`.startsWith(`${from}/`) && !module.startsWith(`${to}/`) ? to + module.slice(from.length) : module;
}

/** Shared by all copies of this package in a process. */
const FOREIGN_BUNDLE = Symbol.for("plasmid.foreignBundle");

/** Records that this copy of the package is in a bundle, and was loaded by the worker of another copy. */
export function reportForeignBundle(): void {
  Reflect.set(globalThis, FOREIGN_BUNDLE, true);
}

function packagingProblem(module: string, name: string): string | undefined {
  if (FOREIGN_BUNDLE in globalThis)
    return "is or imports a bundle with its own copy of plasmid-store. Start the server with --modules and the bundle's entry file, or bundle with --external plasmid-store";
  const copy = definingCopies.get(module) ?? PACKAGE_ROOT;
  if (copy !== PACKAGE_ROOT)
    return `imports the copy of plasmid-store in ${copy}, but this process runs the one in ${PACKAGE_ROOT}. Install one copy for all modules, in a node_modules directory above them, or start a server for each release. ${PEERS_ADVICE}`;
  if (!isBundled) return undefined;
  return `has not defined "${name}" where it opens its pool. In a bundle, import tasks and actors before that, or lazily with --splitting`;
}

/** Replaces the definition keys in a string with plain names, for display. */
export function withoutFingerprints(text: string): string {
  return text.replace(FINGERPRINT, "");
}

function hash(text: string): string {
  return wyhash(text).toString(16).padStart(16, "0");
}

/** Whether the code captures nothing but built-ins such as `Math`, so any two copies of it behave the same. */
function isSelfContained(code: Callable): boolean {
  const { sourceOf } = require("../../codec/functions/source.ts") as typeof import("../../codec/functions/source.ts");
  const { free, problem, usesThis, extendsParent } = sourceOf(code);
  return problem === null && !usesThis && !extendsParent && free.every(name => BUILT_INS.test(name));
}

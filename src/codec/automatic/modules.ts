// The table of loaded modules that writers and readers search.

import { readFileSync, realpathSync } from "node:fs";
import { dirname, join, sep } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { PACKAGE_ROOT } from "../../base/package-root.ts";
import { warnOnce } from "../../base/warnings.ts";
import { hasOwnMeta } from "../../runtime/bundle.ts";
import {
  fileOf,
  listingFailure,
  loadedModules,
  type ModuleState,
  stateOf,
} from "../../runtime/modules/loaded-modules.ts";
import { mainFile, uptimeMs } from "../../runtime/process/process.ts";
import {
  installedAt,
  type Package,
  packageAt,
  type Specifier,
  specifiersOf,
  splitSpecifier,
  withoutExtension,
} from "./packages.ts";

/** This package's classes are registered if they can travel. */
const OWN_DIRECTORIES = hasOwnMeta ? ["src", "types", "prebuilds"].map(name => join(PACKAGE_ROOT, name, sep)) : [];

/** The real path of the main script, without the extension that a command line may omit. */
export const mainScript: string = withoutExtension(attempt(() => realpathSync(mainFile())) ?? mainFile());

export function textOf(file: string): string {
  return file.endsWith(".node") ? "" : (attempt(() => readFileSync(file, "utf8")) ?? "");
}

export class LoadedModule {
  readonly isInstalled: boolean;
  #package: Package | undefined;
  #specifiers: readonly Specifier[] | undefined;

  constructor(
    readonly key: string,
    readonly file: string,
  ) {
    this.isInstalled = file.includes(`${sep}node_modules${sep}`);
  }

  get isIndex(): boolean {
    return /[/\\]index\.\w+$/.test(this.file);
  }

  get package(): Package {
    this.#package ??= packageAt(dirname(this.file));
    return this.#package;
  }

  /** Like `package.name`, but reads no package.json of an installed package. */
  get packageName(): string {
    return (this.isInstalled ? installedAt(dirname(this.file))?.name : undefined) ?? this.package.name;
  }

  get specifiers(): readonly Specifier[] {
    this.#specifiers ??= specifiersOf(this.file, this.package);
    return this.#specifiers;
  }

  /** Reads its source. Empty if that fails. */
  text(): string {
    return textOf(this.file);
  }

  get state(): ModuleState | undefined {
    return attempt(() => stateOf(this.key));
  }
}

const keys = new Set<string>();

/** Every module that was ever listed, in that order. One that has been unloaded has no `state`. */
export const modules: LoadedModule[] = [];

/** Once this many listings in a row have found nothing new, those for optional names run at most once per interval. */
const MAX_PROMPT_LISTINGS = 16;
const LISTING_INTERVAL_MS = 100;

let fruitless = 0;
let listedAt = 0;

/** Adds the modules that were loaded since the last call. Returns false if it has skipped that. */
export function listModules(isOptional: boolean): boolean {
  if (isOptional && fruitless >= MAX_PROMPT_LISTINGS && uptimeMs() - listedAt < LISTING_INTERVAL_MS) return false;
  fruitless++;
  listedAt = uptimeMs();
  for (const key of loadedModules()) {
    if (keys.has(key)) continue;
    keys.add(key);
    fruitless = 0;
    const file = fileOf(key);
    if (file === undefined || file.endsWith(".json")) continue;
    if (!OWN_DIRECTORIES.some(directory => file.startsWith(directory))) modules.push(new LoadedModule(key, file));
  }
  return true;
}

/** Call when a search has found nothing. Errors and constants would otherwise lose their classes silently. */
export function warnIfUnlisted(): void {
  const failure = listingFailure();
  if (failure === undefined) return;
  const text = `Classes and functions of ES modules have no automatic names in this process, so their values are refused, and their errors are plain. ${failure}. register() them in every process.`;
  warnOnce("PLASMID_NO_AUTOMATIC_NAMES", text);
}

const byPackage = new Map<string, LoadedModule[]>();
let groupedCount = 0;

/** Returns the listed modules that have a specifier, each with its rank. */
export function modulesWith(specifier: string): { module: LoadedModule; rank: number }[] {
  const [name, path] = splitSpecifier(specifier);
  const stem = path.slice(path.lastIndexOf("/") + 1);
  // Computing specifiers is slow, and only `exports` can give a file one that doesn't end with its name.
  const likely = modulesOf(name).filter(module => module.package.hasExports || module.file.includes(stem));
  return likely.flatMap(module => {
    const rank = module.specifiers.find(({ text }) => text === specifier)?.rank;
    return rank === undefined ? [] : { module, rank };
  });
}

/** Returns the listed modules of all packages with this name. */
export function modulesOf(name: string): readonly LoadedModule[] {
  for (const module of modules.slice(groupedCount)) byPackage.getOrInsert(module.packageName, []).push(module);
  groupedCount = modules.length;
  return byPackage.get(name) ?? [];
}

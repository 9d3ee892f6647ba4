/**
 * `bun --hot` re-evaluates all modules but keeps `globalThis`, where an application may hold stores and refs. Those
 * objects then fail `instanceof` against the reloaded classes, so classes are identified by a mark on their prototype
 * instead. Canary: spec/runtime/hot-reload.spec.ts.
 */
import { isMainThread } from "../process/process.ts";
import type { Reloads } from "./reloads.ts";

interface Mark {
  readonly name: string;
  /** Identifies the installed copy of the package, since copies may differ. It stays the same across reloads. */
  readonly path: string;
}

const MARK = Symbol.for("plasmid.class");

function markOf(value: unknown): Mark | undefined {
  return (value as { [MARK]?: Mark } | null | undefined)?.[MARK];
}

/** Marks a class so that its instances are recognized after a reload. `name` is passed since minifiers change it. */
export function markClass(prototype: object, name: string): void {
  const mark: Mark = { name, path: import.meta.path };
  Object.defineProperty(prototype, MARK, { value: mark });
}

/** Like `instanceof` for a marked class, but also accepts instances from before a reload. */
export function isOfClass<T extends object>(value: unknown, prototype: T): value is T {
  const mark = markOf(value);
  if (mark === undefined) return false;
  const own = markOf(prototype)!;
  return mark === own || (mark.name === own.name && mark.path === own.path);
}

/** Whether `value` is an instance of the marked class from another installed copy of this package. */
export function isOfOtherCopy(value: unknown, prototype: object): boolean {
  const [mark, own] = [markOf(value), markOf(prototype)!];
  return mark?.name === own.name && mark.path !== own.path;
}

/** Returns state that all reloads of this copy of the package share. Only the first calls `create`. */
export function keptAcrossReloads<T>(name: string, create: () => T): T {
  const key = Symbol.for(`plasmid.${name} ${import.meta.path}`);
  const shared = globalThis as Record<symbol, T | undefined>;
  shared[key] ??= create();
  return shared[key];
}

/** Returns what other installed copies of the package keep under `name`. */
export function keptByOtherCopies<T>(name: string): T[] {
  const prefix = `plasmid.${name} `;
  return Object.getOwnPropertySymbols(globalThis)
    .filter(({ description }) => description?.startsWith(prefix) && description !== prefix + import.meta.path)
    .map(key => Reflect.get(globalThis, key));
}

/** Whether `bun --hot` reloads this thread. */
const isHot = process.execArgv.includes("--hot") && isMainThread();

const hot = isHot
  ? keptAcrossReloads("reloads", (): { copies: number; reloads?: Reloads } => ({ copies: 0 }))
  : undefined;

/** Under `bun --hot`, increases with each evaluation of the package. */
export const COPY_NUMBER = hot === undefined ? 0 : ++hot.copies;

/**
 * Like `keptAcrossReloads`, but only under `bun --hot`, where a kept store still runs the code of its own load. A test
 * runner that resets its modules expects new state.
 */
export function keptWhenHot<T>(name: string, create: () => T): T {
  return isHot ? keptAcrossReloads(name, create) : create();
}

/** Returns undefined except under `bun --hot`. */
export function hotReloads(): Reloads | undefined {
  if (hot === undefined) return undefined;
  hot.reloads ??= new (require("./reloads.ts") as typeof import("./reloads.ts")).Reloads();
  return hot.reloads;
}

/** Stops the loops of the old code if there has just been a reload. */
export function checkForReload(): void {
  if (hot?.reloads?.noticeReload()) hot.reloads.check();
}

// A reload evaluates this module before the application's, so the old loops stop before the new code runs.
checkForReload();

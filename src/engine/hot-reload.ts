/**
 * `bun --hot` re-evaluates all modules but keeps `globalThis`, where an application may hold stores and refs. Those
 * objects then fail `instanceof` against the reloaded classes, so classes are identified by a mark on their prototype
 * instead. Canary: spec/engine/hot-reload.spec.ts.
 */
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

/**
 * `bun --hot` loads all modules again, but a program keeps its stores and refs in `globalThis`. Their classes are then not those of the new load,
 * although they have the same code. A mark on the prototypes tells.
 */
interface Mark {
  readonly name: string;
  /** Each load has the same path. A second copy of the package has another one, and may have other code. */
  readonly path: string;
}

const MARK = Symbol.for("plasmid.class");

function markOf(value: unknown): Mark | undefined {
  return (value as { [MARK]?: Mark } | null | undefined)?.[MARK];
}

/** Lets the next load know the objects of a class. `name`: a minifier renames the class itself. */
export function markClass(prototype: object, name: string): void {
  const mark: Mark = { name, path: import.meta.path };
  Object.defineProperty(prototype, MARK, { value: mark });
}

/** As `instanceof` for a marked class, but objects of earlier loads count, too. */
export function isOfClass<T extends object>(value: unknown, prototype: T): value is T {
  const [mark, own] = [markOf(value), markOf(prototype)!];
  return mark === own || (mark?.name === own.name && mark.path === own.path);
}

/** Whether another copy of this package has made the object of a marked class. */
export function isOfOtherCopy(value: unknown, prototype: object): boolean {
  const [mark, own] = [markOf(value), markOf(prototype)!];
  return mark?.name === own.name && mark.path !== own.path;
}

const names = new WeakMap<object, string>();

type ErrorClass = abstract new (...args: never[]) => Error;

/** Gives error classes the names of their exports. A minifier renames the classes, but not the keys of an object. */
export function nameErrors(classes: Record<string, ErrorClass>): void {
  for (const [name, type] of Object.entries(classes)) names.set(type, name);
}

/** The exported name of an error class, or that of a class of the program's own. */
export function errorName(type: { readonly name: string }): string {
  return names.get(type) ?? type.name;
}

/** A method of each error class: whether this name is that of the class or of one that it extends. */
const IS_CALLED = Symbol.for("plasmid.error");
const instanceOf = Function.prototype[Symbol.hasInstance];

/**
 * Makes `instanceof` recognize the errors of other copies of this package by their names. `bun --hot` loads a new copy, while the program may go on
 * with the stores of the earlier one. `base`: the class that all others extend.
 */
export function recognizeErrors(base: ErrorClass): void {
  Object.defineProperties(base, {
    [IS_CALLED]: {
      value(this: ErrorClass, name: string): boolean {
        for (let type = this; type !== Error; type = Object.getPrototypeOf(type))
          if (names.get(type) === name) return true;
        return false;
      },
    },
    [Symbol.hasInstance]: {
      value(this: ErrorClass, error: unknown): boolean {
        if (instanceOf.call(base, error)) return instanceOf.call(this, error);
        const name = names.get(this);
        if (name === undefined || !(error instanceof Error)) return false;
        // The class of another copy has that copy's method.
        const type = error.constructor as { [IS_CALLED]?: (name: string) => boolean } | null | undefined;
        return type?.[IS_CALLED]?.(name) === true;
      },
    },
  });
}

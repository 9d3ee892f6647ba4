const names = new WeakMap<object, string>();

type ErrorClass = abstract new (...args: never[]) => Error;

/** Registers the names of a module's exported error classes. Minifiers rename classes, but not object keys. */
export function nameErrors(exported: Record<string, unknown>): void {
  for (const [name, value] of Object.entries(exported)) if (typeof value === "function") names.set(value, name);
}

/** Returns the registered name of an error class, or its own name for an application's subclass. */
export function errorName(type: { readonly name: string }): string {
  return names.get(type) ?? type.name;
}

/** Key of a static method that tests whether the class or one of its ancestors has the given name. */
const HAS_NAME = Symbol.for("plasmid.error");
const instanceOf = Function.prototype[Symbol.hasInstance];

/**
 * Makes `instanceof` match errors from other copies of this package by class name. `bun --hot` loads a new copy while
 * the application may still use stores from the previous one. `base` is the root of the error hierarchy.
 */
export function recognizeErrors(base: ErrorClass): void {
  Object.defineProperties(base, {
    [HAS_NAME]: {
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
        // The codec decodes an error of an unregistered class, such as TaskError, as an Error with its name and code.
        if (error.constructor === Error && String(Reflect.get(error, "code")).startsWith("ERR_PLASMID_"))
          return this === base || error.name === name;
        // Ask the other copy's class, which has its own name registry.
        const type = error.constructor as { [HAS_NAME]?: (name: string) => boolean } | null | undefined;
        return type?.[HAS_NAME]?.(name) === true;
      },
    },
  });
}

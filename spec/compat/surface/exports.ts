/** The exports of a module at run time: their kinds, and the members of classes. */
export interface Offered {
  kind: string;
  statics?: string[];
  members?: string[];
}

const textOf = (key: PropertyKey) => (typeof key === "symbol" ? `[${key.description}]` : String(key));

/** Members of a class or prototype and of its ancestors, up to the built-in ones. */
function keysOf(start: object, end: readonly unknown[]): string[] {
  const keys = new Set<string>();
  for (let at: object | null = start; at !== null && !end.includes(at); at = Object.getPrototypeOf(at)) {
    for (const key of Reflect.ownKeys(at)) keys.add(textOf(key));
  }
  return [...keys].sort();
}

const builtIn = [Object.prototype, Error.prototype, Function.prototype, Error];
const ofEveryFunction = ["length", "name", "prototype", "arguments", "caller"];

export function offeredBy(module: object): Record<string, Offered> {
  const offered: Record<string, Offered> = {};
  for (const [name, value] of Object.entries(module).sort(([a], [b]) => (a < b ? -1 : 1))) {
    const isClass = typeof value === "function" && /^class\b/.test(Function.prototype.toString.call(value));
    offered[name] = isClass
      ? {
          kind: "class",
          statics: keysOf(value, builtIn).filter(key => !ofEveryFunction.includes(key)),
          members: keysOf(value.prototype, builtIn).filter(key => key !== "constructor"),
        }
      : { kind: typeof value };
  }
  return offered;
}

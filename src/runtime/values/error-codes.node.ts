const { toString: sourceOf } = Function.prototype;

/** Base classes that Node.js does not mark with a symbol, and a snippet of their source. */
const UNMARKED: ReadonlyMap<unknown, string> = new Map([
  ["AbortError", "codes.ERR_INVALID"],
  ["SystemError", "kIsNodeError"],
]);

/** Node.js exports none of these classes. Most hide behind a `constructor` getter, which returns a standard class. */
export function isPrototypeOfErrorCode(prototype: object, isStandard: (parent: object) => boolean): boolean {
  const parent = Object.getPrototypeOf(prototype) as object | null;
  if (parent === null) return false;
  const { get, value: type } = Object.getOwnPropertyDescriptor(prototype, "constructor") ?? {};
  if (!isStandard(parent))
    return (get !== undefined || type?.name === "NodeError") && isPrototypeOfErrorCode(parent, isStandard);
  if (Object.getOwnPropertySymbols(prototype).some(key => key.description === "kIsNodeError")) return true;
  const snippet = typeof type === "function" ? UNMARKED.get(type.name) : undefined;
  return snippet !== undefined && sourceOf.call(type).includes(snippet);
}

export const ORIGIN: ReadonlySet<string | symbol> = new Set();

const { toString: sourceOf } = Function.prototype;

/** Node.js exports none of these classes. It marks all of them with a symbol, except AbortError. */
export function isPrototypeOfErrorCode(prototype: object, isStandard: (parent: object) => boolean): boolean {
  if (!isStandard(Object.getPrototypeOf(prototype) as object)) return false;
  if (Object.getOwnPropertySymbols(prototype).some(key => key.description === "kIsNodeError")) return true;
  const type: unknown = Object.getOwnPropertyDescriptor(prototype, "constructor")?.value;
  return typeof type === "function" && type.name === "AbortError" && sourceOf.call(type).includes("codes.ERR_INVALID");
}

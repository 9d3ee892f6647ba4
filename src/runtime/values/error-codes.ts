import { isNative } from "./is-native.ts";

/**
 * Whether a prototype is the one that the runtime gives to its errors of one code. In Bun, it has no `constructor`, and
 * inherits from the prototype of a standard error class, which `isStandard` recognizes.
 */
export function isPrototypeOfErrorCode(prototype: object, isStandard: (parent: object) => boolean): boolean {
  if (Object.hasOwn(prototype, "constructor") || !isStandard(Object.getPrototypeOf(prototype) as object)) return false;
  const own = (key: string): unknown => Object.getOwnPropertyDescriptor(prototype, key)?.value;
  const toText = own("toString");
  return typeof own("code") === "string" && typeof toText === "function" && isNative(toText);
}

/** Properties in which the engine records where an error was created. They are not encoded. */
export const ORIGIN: ReadonlySet<string | symbol> = new Set([
  "line",
  "column",
  "sourceURL",
  "originalLine",
  "originalColumn",
]);

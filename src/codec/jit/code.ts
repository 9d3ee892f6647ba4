import { FIXSTR } from "../wire/constants.ts";

/** Limits on the objects that get generated code. With more or longer keys, the code would be large and gain little. */
export const MAX_KEYS = 64;
const MAX_KEY_LENGTH = 100;

let canCompile = true;

/**
 * Quotes keys for use in generated code. Returns null if code generation is off, the keys exceed the limits, or one is
 * `__proto__`, which is special in object literals.
 */
export function quoteKeys(keys: readonly string[], maxKeys = MAX_KEYS): string[] | null {
  if (!canCompile || keys.length > maxKeys) return null;
  if (keys.some(key => key === "__proto__" || key.length > MAX_KEY_LENGTH)) return null;
  return keys.map(key => JSON.stringify(key));
}

/** Runs `body` as a function with `variables` in scope. Returns its result, or null if eval is forbidden. */
export function makeCode<T>(variables: Readonly<Record<string, unknown>>, body: string): T | null {
  try {
    return new Function(...Object.keys(variables), body)(...Object.values(variables)) as T;
  } catch {
    // A runtime flag or policy forbids code generation.
    canCompile = false;
    return null;
  }
}

/** Encodes a string as a MessagePack fixstr. Returns null if it is not ASCII, or too long. */
export function encodeFixstr(text: string): number[] | null {
  if (text.length > 31) return null;
  const bytes = Buffer.from(text, "utf8");
  return bytes.length === text.length ? [FIXSTR | text.length, ...bytes] : null;
}

/** A cache of `memoized` is cleared when it reaches this size. */
const MAX_MEMOIZED = 256;
/** A key list is not cached if its JSON is longer than this, because keys can be as large as a message. */
const MAX_MEMOIZED_LENGTH = 4096;

/** Memoizes a function of a key list. */
export function memoized<T, Context = void>(compute: (keys: readonly string[], context: Context) => T): typeof compute {
  const cache = new Map<string, T>();
  return (keys, context) => {
    const name = JSON.stringify(keys);
    if (name.length > MAX_MEMOIZED_LENGTH) return compute(keys, context);
    const cached = cache.get(name);
    if (cached !== undefined) return cached;
    if (cache.size >= MAX_MEMOIZED) cache.clear();
    const result = compute(keys, context);
    cache.set(name, result);
    return result;
  };
}

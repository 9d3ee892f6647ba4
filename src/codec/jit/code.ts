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

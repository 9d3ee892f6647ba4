/** Limits on the objects that get generated code. With more or longer keys, the code would be large and gain little. */
export const MAX_KEYS = 64;
const MAX_KEY_LENGTH = 100;

/**
 * Engines release generated code late, so it has a budget, in characters of source. Each time that this thread has spent
 * it, a shape needs `GROWTH` times as many uses. Code thus grows with the logarithm of the work, and a hot shape still gets it.
 */
export const BUDGET = 1 << 20;
const GROWTH = 4;
const FIRST_REQUIRED_USES = 64;

export const generated = { characters: 0, requiredUses: 0 };

let canCompile = true;

/** Whether the budget allows code for a shape that has been used this often without it. */
export function isAffordable(uses: number): boolean {
  return uses >= generated.requiredUses;
}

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
  generated.characters += body.length;
  if (generated.characters >= BUDGET) {
    generated.characters = 0;
    generated.requiredUses = Math.max(generated.requiredUses * GROWTH, FIRST_REQUIRED_USES);
  }
  try {
    return new Function(...Object.keys(variables), body)(...Object.values(variables)) as T;
  } catch {
    // A runtime flag or policy forbids code generation.
    canCompile = false;
    return null;
  }
}

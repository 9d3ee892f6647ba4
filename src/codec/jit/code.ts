import { FIXSTR } from "../wire/constants.ts";

/** Code for more keys, or longer ones, would be long and save little. */
export const MAX_KEYS = 64;
const MAX_KEY_LENGTH = 100;

let mayMake = true;

/**
 * Keys as they may stand in code: as quoted texts, which JSON makes them. Null if there are too many, or if one is `__proto__`, which
 * would mean something else there.
 */
export function quoteKeys(keys: readonly string[]): string[] | null {
  if (!mayMake || keys.length > MAX_KEYS) return null;
  if (keys.some(key => key === "__proto__" || key.length > MAX_KEY_LENGTH)) return null;
  return keys.map(key => JSON.stringify(key));
}

/** Runs a function body with the variables `known`, and returns the result. Null if the program forbids code from text. */
export function makeCode<T>(known: Readonly<Record<string, unknown>>, body: string): T | null {
  try {
    return new Function(...Object.keys(known), body)(...Object.values(known)) as T;
  } catch {
    // Forbidden here, by a flag or a policy.
    mayMake = false;
    return null;
  }
}

/** The bytes of a text that is ASCII, with its header of one byte; null if it is none, or too long for that. */
export function shortText(text: string): number[] | null {
  if (text.length > 31) return null;
  const bytes = Buffer.from(text, "utf8");
  return bytes.length === text.length ? [FIXSTR | text.length, ...bytes] : null;
}

import { expect } from "bun:test";
import { deepStrictEqual } from "node:assert";
import { isDeepStrictEqual } from "node:util";

export const lodash = require("lodash") as {
  isEqual(a: unknown, b: unknown): boolean;
  map(values: unknown): unknown[];
  toArray(values: unknown): unknown[];
  cloneDeep<T>(value: T): T;
};

function passes(assertion: () => void): boolean {
  try {
    assertion();
    return true;
  } catch {
    return false;
  }
}

/** Whether each of the common deep comparisons finds two values equal. */
export function comparisons(a: unknown, b: unknown) {
  return {
    toEqual: passes(() => expect(a).toEqual(b)),
    toStrictEqual: passes(() => expect(a).toStrictEqual(b)),
    deepStrictEqual: passes(() => deepStrictEqual(a, b)),
    isDeepStrictEqual: isDeepStrictEqual(a, b),
    deepEquals: Bun.deepEquals(a, b),
    lodash: lodash.isEqual(a, b),
  };
}

export const ALWAYS = comparisons(1, 1);
export const NEVER = comparisons(1, 2);

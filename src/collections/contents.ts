import { compareKeys, type Key } from "./keys.ts";
import type { CollectionName } from "./read/entries.ts";

/**
 * Describes the property `contents`, through which deep comparisons see a collection. Each instance must have it,
 * because they ignore inherited properties. Spreading a collection or listing its properties decodes nothing.
 *
 * `read` must return equal arrays for equal collections. A Map would not do: lodash ignores the order of arrays within
 * one, and takes quadratic time.
 */
export function contentsProperty<C>(name: CollectionName, read: (collection: C) => unknown[]): PropertyDescriptor {
  // Structured clone throws at this symbol, before it reaches the entries.
  const type = Symbol.for(name);
  return {
    enumerable: true,
    get(this: C) {
      const readEntries = () => read(this);
      return {
        type,
        get entries() {
          return readEntries();
        },
      };
    },
  };
}

/** Like `compareKeys`, but without ties, so that the result of a sort doesn't depend on the order of insertion. */
export function canonicalOrder(a: Key, b: Key): number {
  return compareKeys(a, b) || compareKeys([a].flat().map(typeRankOf), [b].flat().map(typeRankOf));
}

function typeRankOf(scalar: Key): number {
  return typeof scalar === "bigint" ? 1 : 0;
}

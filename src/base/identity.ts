// Deep comparisons and structured clone see only own enumerable properties. To them, a class whose state is private is
// an empty object: any two instances are equal, and a clone silently has no contents. These properties prevent that.

/** The property of a handle that equals only itself and can't be cloned, such as a lease. Set it to `newIdentity()`. */
export const IDENTITY = "plasmid.identity";

/** Functions are compared by identity, refused by structured clone and omitted from JSON, and cost one allocation. */
export function newIdentity(): unknown {
  return () => {};
}

/**
 * The property that tells apart handles of the same name in different stores. It is a symbol, so that JSON and clones
 * still have just the name, with which another thread can open its own handle.
 */
export const LOCATION: unique symbol = Symbol.for("plasmid.location");

/** The key of a cache's store. It is registered, so that a cache from before a `bun --hot` reload has it too. */
export const STORE_OF_CACHE: unique symbol = Symbol.for("plasmid.storeOfCache");

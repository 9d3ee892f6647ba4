/** The update callbacks with which the CLI and the server change a named map or set. */

import { showValue } from "../base/arguments.ts";
import { ObjectNotFoundError, PlasmidError } from "../base/errors.ts";
import { SharedList, SharedMap, SharedSet } from "../collections/index.ts";
import { isSameKey, type Key } from "../collections/keys.ts";
import { nextTurn } from "../runtime/time/clock.ts";
import { findKey, keyMatcher } from "./entry.ts";

/** How many entries are applied before the event loop runs. */
const BATCH_SIZE = 1 << 13;

/** Describes the location of a value, for error messages. */
export interface Named {
  readonly store: string;
  readonly name: string;
}

/** @throws ObjectNotFoundError if the name is unbound; PlasmidError ERR_PLASMID_INVALID if it has another value */
export function checkKeyed(value: unknown, { store, name }: Named): SharedMap | SharedSet {
  if (value instanceof SharedMap || value instanceof SharedSet) return value;
  if (value === undefined)
    throw new ObjectNotFoundError("nothing has this name", { store, object: JSON.stringify(name) });
  const what = value instanceof SharedList ? "a SharedList" : "an ordinary value";
  throw invalid(name, `is ${what}, and only a SharedMap or SharedSet can be changed by key: replace the whole object`);
}

/** Returns `old` with the entries of `changes`, or `changes` if the name is unbound. @throws as `checkKeyed` */
export async function merged(old: unknown, changes: SharedMap | SharedSet, named: Named): Promise<unknown> {
  if (old === undefined) return changes;
  const collection = checkKeyed(old, named);
  let result = collection;
  if (result instanceof SharedMap && changes instanceof SharedSet)
    throw invalid(named.name, "is a map, but the input is a set: merge records with a key, or pairs");
  if (result instanceof SharedSet && changes instanceof SharedMap)
    throw invalid(named.name, "is a set, but the input is a map: merge its members as a set");
  if (changes.sorted && !result.sorted)
    throw invalid(named.name, "is not sorted, and a merge keeps its order: to sort it, replace it");
  const matchKey = keyMatcher(collection);
  const keyOf = (key: Key): Key => {
    const other = matchKey(key);
    if (isSameKey(other, key) || !changes.has(other)) return other;
    // Both keys occur in the input, so they must stay distinct.
    if (!collection.has(other)) return key;
    const both = `the input has both ${showValue(key)} and ${showValue(other)}`;
    throw invalid(named.name, `has the key ${showValue(other)}, and ${both}, which match it: remove one of them`);
  };
  const match = changes instanceof SharedMap ? ([key, value]: [Key, unknown]) => [keyOf(key), value] : keyOf;
  const rest = changes[Symbol.iterator]() as IteratorObject<never>;
  for (let done = 0; done < changes.size; done += BATCH_SIZE) {
    if (done > 0) await nextTurn();
    result = result.with(rest.take(BATCH_SIZE).map<unknown>(match) as Iterable<never>);
  }
  return result;
}

/** Returns `old` without the keys given as `texts`. @throws as `checkKeyed`; ERR_PLASMID_NO_KEY if one is missing */
export function withoutSpelled(old: unknown, texts: readonly string[], named: Named): SharedMap | SharedSet {
  const collection = checkKeyed(old, named);
  return collection.without(texts.map(text => findKey(collection, text)));
}

function invalid(name: string, problem: string): PlasmidError {
  return new PlasmidError("ERR_PLASMID_INVALID", `${JSON.stringify(name)} ${problem}`);
}

/** What the CLI and the web page need to show a SharedMap, SharedSet or SharedList without decoding all of it. */
import { SharedList, SharedMap, SharedSet } from "../collections/index.ts";
import { ENTRIES } from "../collections/read/entries.ts";

export type Collection = SharedMap | SharedSet | SharedList;

export function isCollection(value: unknown): value is Collection {
  return value instanceof SharedMap || value instanceof SharedSet || value instanceof SharedList;
}

export function describeCollection(collection: Collection): { type: string; size: number } {
  if (collection instanceof SharedList) return { type: "SharedList", size: collection.length };
  const name = collection instanceof SharedMap ? "SharedMap" : "SharedSet";
  return { type: collection.sorted ? `sorted ${name}` : name, size: collection.size };
}

/** An entry that is not decoded yet. */
export interface LazyEntry {
  /** The key in a map, or else the position. */
  readonly key: unknown;
  /** The encoded size, without the large arrays that are read in place. */
  readonly bytes: number;
  read(): unknown;
}

/** @throws DecodeError */
export function* lazyEntries(collection: Collection): Generator<LazyEntry> {
  const entries = collection[ENTRIES];
  const keys = collection instanceof SharedList ? undefined : collection.keys();
  for (let position = 0; position < entries.count; position++) {
    const cursor = entries.stack.open(position);
    const bytes = cursor.end - cursor.p;
    const key = keys?.next().value ?? position;
    if (collection instanceof SharedMap) yield { key, bytes, read: () => collection.get(key) };
    else yield { key: position, bytes, read: () => (collection instanceof SharedList ? collection.at(position) : key) };
  }
}

import { type InspectOptions, inspect } from "node:util";
import { compareKeys, type Key } from "./keys.ts";
import type { CollectionName, Entries } from "./read/entries.ts";

export const INSPECT: unique symbol = Symbol.for("nodejs.util.inspect.custom");

const MAX_SHOWN_ENTRIES = 20;

/** Formats a collection for `console.log`, decoding only the entries that it shows. */
export function inspectEntries(
  entries: Entries,
  itemsAt: (position: number) => readonly unknown[],
  depth: number | null,
  options: InspectOptions,
): string {
  const { name, count } = entries;
  if (depth !== null && depth < 0) return `[${name}(${count})]`;
  if (count === 0) return `${name}(0) {}`;
  const show = (item: unknown) => inspect(item, { ...options, depth: depth === null ? null : depth - 1 });
  const shown = entries.each(itemsAt, 0, Math.min(count, MAX_SHOWN_ENTRIES));
  const lines = shown.map(items => items.map(show).join(" => ")).toArray();
  if (count > lines.length) lines.push(`... ${count - lines.length} more`);
  return `${name}(${count}) {\n${lines.join(",\n").replace(/^/gm, "  ")}\n}`;
}

/**
 * Returns the descriptor of the property `contents`, which exposes a collection's entries to deep equality checks. It
 * must be an own property, because they ignore inherited ones. It is lazy, so spreading a collection decodes nothing.
 *
 * `read` must return equal arrays for equal collections. A Map would not do: lodash ignores the order of arrays within
 * one, and takes quadratic time.
 */
export function contentsProperty<C>(name: CollectionName, read: (collection: C) => unknown[]): PropertyDescriptor {
  // A symbol makes structured clone throw before it has decoded the entries.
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

/** The part of `plasmid inspect` that shows the entries of collections, which the message's tree has only as bytes. */
import { grouped } from "../../codec/inspect/print-tree.ts";
import { elementStep, entryStep, memberStep } from "../../codec/wire/path.ts";
import { SharedMap } from "../../collections/index.ts";
import { describeCollection, isCollection } from "../../formats/collections.ts";
import { isPlainObject } from "../../formats/entry.ts";
import { readableLine } from "./readable.ts";

export interface CollectionSummary {
  readonly path: string;
  readonly type: string;
  readonly size: number;
  /** The first entries, each as a line of text. */
  readonly first: readonly string[];
}

/**
 * Describes the collections in a value, down to `depth` levels and among the first `items` parts of each container.
 *
 * @throws DecodeError
 */
export function summarizeCollections(root: unknown, depth: number, items: number): CollectionSummary[] {
  const summaries: CollectionSummary[] = [];
  const found = new Map([[root, { path: "$", level: 0 }]]);
  for (const [value, { path, level }] of found) {
    if (isCollection(value)) {
      const lines =
        value instanceof SharedMap
          ? value.entries().map(entry => entry.map(readableLine).join(" => "))
          : Iterator.from(value).map(readableLine);
      summaries.push({ path, ...describeCollection(value), first: lines.take(items).toArray() });
    } else if (level < depth) {
      for (const [step, child] of childrenOf(value).take(items))
        found.getOrInsert(child, { path: path + step, level: level + 1 });
    }
  }
  return summaries;
}

function* childrenOf(value: unknown): Generator<[step: string, child: unknown]> {
  if (Array.isArray(value)) yield* value.values().map((child, i) => [elementStep(i, undefined), child]);
  else if (value instanceof Map) yield* value.entries().map(([key, child], i) => [entryStep(2 * i + 1, key), child]);
  else if (isPlainObject(value)) for (const key of Object.keys(value)) yield [memberStep(1, key), value[key]];
}

export function* summaryLines({ path, type, size, first }: CollectionSummary): Generator<string> {
  yield `${path} ${type}, ${grouped(size)} ${size === 1 ? "entry" : "entries"}`;
  for (const line of first) yield `  ${line}`;
  if (size > first.length) yield `  … ${grouped(size - first.length)} more`;
}

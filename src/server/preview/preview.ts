import { DecodeError, decode } from "../../codec/index.ts";
import { treeLines } from "../../codec/inspect/print-tree.ts";
import { readTree } from "../../codec/inspect/tree.ts";
import { isTable } from "../../formats/arrow.ts";
import { isCollection } from "../../formats/collections.ts";
import { isNumeric } from "../../formats/data-formats.ts";
import { entryAt } from "../../formats/entry.ts";
import type { EncodedValue } from "../../object/item.ts";
import { Tensor } from "../../tensor/index.ts";
import { type PartMessages, referenceTable } from "../../transfer/stored-parts.ts";
import { previewArray } from "./array.ts";
import { previewTable } from "./table.ts";
import { treeOf } from "./tree.ts";
import type { Preview } from "./types.ts";

/** Maximum encoded size of a previewed value, excluding its buffers. Decoding more would block the event loop. */
const MAX_BYTES = 2 ** 20;
const MAX_ELEMENTS = 200_000;
const MAX_LINES = 300;

/** A preview loads a larger spilled object from disk only on request. */
export const MAX_RESTORED_BYTES = 2 ** 20;

/**
 * Builds a preview of bounded size, without running any code stored in the value. `keys` selects one entry.
 *
 * @throws as `entryAt`
 */
export function previewOf(
  { inband, buffers, references }: EncodedValue,
  parts: PartMessages = new Map(),
  { keys = [], maxNodes }: { keys?: readonly string[]; maxNodes?: number } = {},
): Preview {
  if (inband.length > MAX_BYTES) return { kind: "too-large", bytes: inband.length };
  const options = { unknown: "keep", maxElements: MAX_ELEMENTS } as const;
  try {
    const table = referenceTable(references, parts, part =>
      decode(part.inband, { ...options, buffers: part.buffers, references: part.references }),
    );
    // Building the preview can fail too, because it decodes the first entries of collections.
    return previewValue(entryAt(decode(inband, { ...options, buffers, references: table }), keys), maxNodes);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    const lines = treeLines(readTree(inband, { depth: 6, items: 30, buffers }));
    return { kind: "message", reason: error.message, lines: lines.take(MAX_LINES).toArray() };
  }
}

function previewValue(value: unknown, maxNodes: number | undefined): Preview {
  if (isTable(value)) return previewTable(value);
  if (value instanceof Tensor) return previewArray(value.dtype, value);
  if (isNumeric(value)) return previewArray(value.constructor.name, new Tensor(value, [value.length]));
  const root = treeOf(value, maxNodes);
  const hasKeys = isCollection(value) || value instanceof Map || root.more !== undefined;
  return { kind: "tree", root, ...(hasKeys && { hasKeys }) };
}

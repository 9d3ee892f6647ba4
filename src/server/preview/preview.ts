import type { Table } from "@uwdata/flechette";
import { attempt } from "../../base/attempt.ts";
import { unpackEntry } from "../../cache/entry.ts";
import { DecodeError, decode } from "../../codec/index.ts";
import { treeLines } from "../../codec/inspect/print-tree.ts";
import { readTree, rootTypeOf } from "../../codec/inspect/tree.ts";
import { isStoredError } from "../../codec/wire/errors.ts";
import { type PartMessages, partRefsOf, referenceTable, withParts } from "../../copy/stored-parts.ts";
import { isTable } from "../../formats/arrow.ts";
import { type NestedCell, rowsOf } from "../../formats/cells.ts";
import { isCollection } from "../../formats/collections.ts";
import { isNumeric } from "../../formats/data-formats.ts";
import { entryAt } from "../../formats/entry.ts";
import { cellText, elementAt, primitiveText } from "../../formats/value-text.ts";
import type { EncodedValue } from "../../object/item.ts";
import { bufferBytes, LONG_MESSAGE, startOfString } from "../../object/long-text.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { attachmentOf, inspectorOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { Tensor } from "../../tensor/index.ts";
import { withLongTables } from "./long-tables.ts";
import { MAX_ROOT_TEXT_LENGTH, MAX_TEXT_LENGTH, treeOf, truncate } from "./tree.ts";
import type { Histogram, Preview } from "./types.ts";

/** Maximum encoded size of a previewed value, excluding its buffers. Decoding more would block the event loop. */
const MAX_BYTES = 2 ** 20;
const MAX_ELEMENTS = 200_000;
const MAX_LINES = 300;

interface PreviewOptions {
  /** Selects one entry of the value. */
  keys?: readonly string[];
  maxNodes?: number;
  /** Whether the object is in a cache's store, which wraps each value with its timestamps. */
  isInCache?: boolean;
}

/** Reading more of a spilled object would block the event loop. */
const MAX_SPILLED_BYTES = 2 ** 18;

/** Whether to leave an object unread. */
export type StaysOnDisk = (ref: ObjectRef) => boolean;

/** Unless `restores`, makes `store` read small spilled objects in place, because restoring them may evict others. */
export function limitDiskReads(store: Store, restores: boolean): StaysOnDisk {
  attachmentOf(store).spilled.readsFromDisk = !restores;
  return ref => {
    const info = inspectorOf(store).objectInfo(ref);
    return !restores && info?.state === "spilled" && info.bytes > MAX_SPILLED_BYTES;
  };
}

/** Previews a message with its parts. */
export async function previewIn(
  store: Store,
  message: EncodedValue,
  staysOnDisk: StaysOnDisk,
  options: PreviewOptions,
): Promise<Preview> {
  if (partRefsOf(message).values().some(staysOnDisk)) return { kind: "on-disk" };
  return await withParts(store, message, parts => previewOf(message, parts, options));
}

/**
 * Builds a preview of bounded size, without running any code stored in the value.
 *
 * @throws as `entryAt`
 */
export function previewOf(
  { inband, buffers, references }: EncodedValue,
  parts: PartMessages = new Map(),
  { keys = [], maxNodes, isInCache }: PreviewOptions = {},
): Preview {
  const tooLarge = (): Preview => {
    const type = keys.length > 0 ? undefined : attempt(() => rootTypeOf(inband, isInCache));
    return { kind: "too-large", bytes: inband.length, type, text: startOfString(inband, MAX_ROOT_TEXT_LENGTH) };
  };
  if (inband.length > MAX_BYTES) return tooLarge();
  const options = { unknown: "keep", maxElements: MAX_ELEMENTS } as const;
  try {
    const table = referenceTable(references, parts, part =>
      decode(part.inband, { ...options, buffers: part.buffers, references: part.references }),
    );
    const value = withLongTables(() => decode(inband, { ...options, buffers, references: table }));
    if (value === LONG_MESSAGE) return { kind: "too-large", bytes: bufferBytes(buffers) };
    const entry = isInCache ? unpackEntry(value) : undefined;
    // Building the preview can fail too, because it decodes the first entries of collections.
    return previewValue(entryAt(entry === undefined ? value : entry.value, keys), maxNodes);
  } catch (error) {
    // The result of a failed call throws its error when it is decoded.
    if (isStoredError(error)) return previewValue(error, maxNodes);
    if (!(error instanceof DecodeError)) throw error;
    if (error.message.includes("maxElements")) return tooLarge();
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

const ROWS = 50;
const COLUMNS = 30;

function previewTable(table: Table): Preview {
  const columns = table.names.slice(0, COLUMNS).map(name => truncate(String(name)));
  const rows = rowsOf(table);
  const cells = Array.from({ length: Math.min(ROWS, rows.length) }, (_, i) => {
    const row = rows.at(i) as NestedCell;
    return columns.map((_, column) => cellText(row.at(column), MAX_TEXT_LENGTH));
  });
  return { kind: "table", rows: rows.length, width: table.names.length, columns, cells };
}

const FIRST = 200;
const SAMPLE = 65_536;
const BINS = 32;

/** Previews an array as its first elements, in row-major order, and a histogram. */
function previewArray(type: string, tensor: Tensor): Preview {
  const textOf = (value: number | bigint) =>
    primitiveText(tensor.dtype === "float32" ? shortest(Number(value)) : value);
  const first = Array.from({ length: Math.min(FIRST, tensor.size) }, (_, i) => textOf(elementAt(tensor, i)));
  const histogram = histogramOf(tensor);
  return { kind: "array", type, shape: tensor.shape, first, ...(histogram !== undefined && { histogram }) };
}

/** The shortest decimal that rounds to the same 32-bit float. */
function shortest(float: number): number {
  for (let digits = 1; digits <= 9; digits++) {
    const rounded = Number(float.toPrecision(digits));
    if (Object.is(Math.fround(rounded), float)) return rounded;
  }
  return float;
}

/** Builds a histogram from a sample of the elements. Returns undefined if it has under two distinct finite values. */
function histogramOf(tensor: Tensor): Histogram | undefined {
  const { size } = tensor;
  const values: number[] = [];
  let low = Number.POSITIVE_INFINITY;
  let high = Number.NEGATIVE_INFINITY;
  for (const at of sampleOf(size)) {
    const value = Number(elementAt(tensor, at));
    if (!Number.isFinite(value)) continue;
    values.push(value);
    if (value < low) low = value;
    if (value > high) high = value;
  }
  const width = high - low;
  if (!(width > 0 && width < Number.POSITIVE_INFINITY)) return undefined;
  const counts = new Array<number>(BINS).fill(0);
  for (const value of values) counts[Math.min(BINS - 1, Math.floor(((value - low) / width) * BINS))]!++;
  return { low, high, counts, sample: values.length, isSample: size > SAMPLE };
}

/**
 * Yields all indexes, or a random one from each of `SAMPLE` equal ranges. A fixed stride would see only one channel of
 * interleaved data. The seed is constant, so that an object's preview doesn't change.
 */
function* sampleOf(size: number): Generator<number, void> {
  const count = Math.min(size, SAMPLE);
  let seed = 0;
  for (let i = 0; i < count; i++) {
    yield Math.floor((i + seed / 2 ** 32) * (size / count));
    seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0;
  }
}

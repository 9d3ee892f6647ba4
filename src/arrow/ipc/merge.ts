import { InvalidArgumentError } from "../../base/errors.ts";
import { checkBatches } from "../check.ts";
import { parseFormat } from "../format.ts";
import {
  integerAt,
  integersOf,
  isValid,
  type StoredArray,
  type StoredBatch,
  type StoredField,
  type StoredSchema,
} from "../stored.ts";
import { ArrayBuilder } from "./builder.ts";
import { viewOf } from "./flatbuffers.ts";
import { validateRows } from "./validate.ts";

/** Maximum number of dictionary values to merge. Each one costs memory, even if it takes no bytes in the input. */
const MAX_MERGED_VALUES = 2 ** 24;

/**
 * Merges each column's dictionaries into one, because the IPC file format doesn't allow replacing a dictionary. The
 * result has one chunk, because polars cannot read deltas, and no repeated values, which pandas refuses.
 *
 * @throws InvalidArgumentError if the dictionaries are damaged or too large, or their orders conflict.
 */
export function mergeDictionaries({ fields }: StoredSchema, batches: readonly StoredBatch[]): StoredBatch[] {
  const merged = mergeColumns(
    fields,
    batches.map(({ columns }) => columns),
  );
  return batches.map(({ length }, i) => ({ length, columns: merged[i]! }));
}

/** Concatenates a dictionary's chunks, for readers that don't support deltas. Returns them unchanged if that fails. */
export function joinDeltas(field: StoredField, chunks: readonly StoredArray[]): readonly StoredArray[] {
  if (chunks.length <= 1) return chunks;
  try {
    validate(field, chunks, field.name);
    const sources = mergeColumn(field, chunks, field.name);
    const builder = new ArrayBuilder(field, sources, reason => cannotMerge(field.name, reason));
    for (const source of sources) builder.append(source);
    return [builder.finish()];
  } catch (error) {
    if (error instanceof InvalidArgumentError) return chunks;
    throw error;
  }
}

/** Merges the dictionaries of each field. Each element of `batches` holds one array per field. */
function mergeColumns(
  fields: readonly StoredField[],
  batches: readonly (readonly StoredArray[])[],
  column?: string,
): StoredArray[][] {
  const columns = fields.map((field, i) =>
    mergeColumn(
      field,
      batches.map(arrays => arrays[i]!),
      column ?? field.name,
    ),
  );
  return batches.map((_, i) => columns.map(arrays => arrays[i]!));
}

/** `column` is the name of the table's column that the field is part of. */
function mergeColumn(field: StoredField, arrays: readonly StoredArray[], column: string): readonly StoredArray[] {
  if (field.children?.length) {
    const children = mergeColumns(
      field.children,
      arrays.map(({ children }) => children!),
      column,
    );
    return arrays.map((array, i) => ({ ...array, children: children[i]! }));
  }
  if (field.dictionary === undefined) return arrays;
  const originals = [...new Set(arrays.map(({ dictionary }) => dictionary!))];
  // Merge nested dictionaries first, so that equal values have equal indexes in all chunks.
  const chunks = mergeColumn(field.dictionary, originals.flat(), column);
  if (chunks.length <= 1 && originals.length <= 1) return arrays.map(array => ({ ...array, dictionary: chunks }));
  const fail = (reason: string) => cannotMerge(column, reason);
  if (lengthOf(chunks) > MAX_MERGED_VALUES) fail(`they have more than ${MAX_MERGED_VALUES} values`);
  validate(field, arrays, column);

  const builder = new ArrayBuilder(field.dictionary, chunks, fail);
  const indexes = new Int32Array(lengthOf(chunks));
  let end = 0;
  for (const chunk of chunks) for (let i = 0; i < chunk.length; i++) indexes[end++] = builder.intern(chunk, i);
  const dictionary = [builder.finish()];

  /** The new index of each value, for the dictionaries in which any has changed. */
  const mappings = new Map<readonly StoredArray[], Int32Array>();
  let start = 0;
  for (const original of originals) {
    const mapping = indexes.subarray(start, start + lengthOf(original));
    if (field.ordered && mapping.some((index, i) => i > 0 && index < mapping[i - 1]!)) fail("their orders differ");
    if (mapping.some((index, i) => index !== i)) mappings.set(original, mapping);
    start += mapping.length;
  }
  return arrays.map(array => {
    const mapping = mappings.get(array.dictionary!);
    return { ...(mapping ? reindex(field, array, mapping, fail) : array), dictionary };
  });
}

/** Checks all offsets and indexes, because a table from a store has only had its buffer sizes checked. */
function validate(field: StoredField, arrays: readonly StoredArray[], name: string): void {
  const schema = { fields: [{ ...field, name }] };
  const batches = arrays.map(array => ({ length: array.length, columns: [array] }));
  checkBatches(schema, batches);
  validateRows(schema, batches);
}

function reindex(
  { format }: StoredField,
  array: StoredArray,
  mapping: Int32Array,
  fail: (reason: string) => never,
): StoredArray {
  const { bitWidth = 0, signed } = parseFormat(format);
  const count = 2 ** (signed ? bitWidth - 1 : bitWidth);
  const old = viewOf(array.buffers[1]!);
  const indexes = new Int32Array(array.length);
  for (let i = 0; i < indexes.length; i++) {
    if (!isValid(array, i)) continue;
    const index = integerAt(old, i, bitWidth / 8);
    // Only an unsigned index can read as negative here.
    indexes[i] = mapping[index < 0 ? index + count : index]!;
    if (indexes[i]! >= count) fail(`together they have too many values for its index type, which allows ${count}`);
  }
  return { ...array, buffers: [array.buffers[0]!, integersOf(indexes, bitWidth / 8)] };
}

const lengthOf = (chunks: readonly StoredArray[]) => chunks.reduce((sum, { length }) => sum + length, 0);

function cannotMerge(column: string, reason: string): never {
  throw new InvalidArgumentError(
    `an Arrow file needs one dictionary for column ${JSON.stringify(column)}, but those of its batches cannot be merged: ${reason}`,
    {},
    "Get the table as an Arrow stream.",
  );
}

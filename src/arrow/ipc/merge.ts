import { InvalidArgumentError } from "../../base/errors.ts";
import { elementBytes, isBinary, offsetBytes, parseFormat, type TypeInfo } from "../format.ts";
import {
  type Elements,
  isValid,
  type StoredArray,
  type StoredBatch,
  type StoredField,
  type StoredSchema,
  viewAs,
} from "../stored.ts";

/** Maximum number of dictionary values to merge. Each one costs memory, even if it takes no bytes in the input. */
const MAX_MERGED_VALUES = 2 ** 24;

const INDEX_ARRAYS = {
  c: Int8Array,
  C: Uint8Array,
  s: Int16Array,
  S: Uint16Array,
  i: Int32Array,
  I: Uint32Array,
  l: BigInt64Array,
  L: BigUint64Array,
};

/**
 * Merges each column's dictionaries into one, because the IPC file format doesn't allow replacing a dictionary.
 *
 * @throws InvalidArgumentError if the result would be too long, or contradict an ordered dictionary.
 */
export function mergeDictionaries({ fields }: StoredSchema, batches: readonly StoredBatch[]): StoredBatch[] {
  const merged = mergeColumns(
    fields,
    batches.map(({ columns }) => columns),
  );
  return batches.map(({ length }, i) => ({ length, columns: merged[i]! }));
}

/** Merges the dictionaries of each column. Each element of `batches` holds one array per field. */
function mergeColumns(fields: readonly StoredField[], batches: readonly (readonly StoredArray[])[]): StoredArray[][] {
  const columns = fields.map((field, i) =>
    mergeColumn(
      field,
      batches.map(arrays => arrays[i]!),
    ),
  );
  return batches.map((_, i) => columns.map(arrays => arrays[i]!));
}

function mergeColumn(field: StoredField, arrays: readonly StoredArray[]): readonly StoredArray[] {
  if (field.children !== undefined) {
    const children = mergeColumns(
      field.children,
      arrays.map(({ children }) => children!),
    );
    return arrays.map((array, i) => ({ ...array, children: children[i]! }));
  }
  if (field.dictionary === undefined) return arrays;
  const originals = [...new Set(arrays.map(({ dictionary }) => dictionary!))];
  const parts = originals.flat();
  if (parts.length <= 1 && originals.length <= 1) return arrays;
  if (lengthOf(parts) > MAX_MERGED_VALUES) throw cannotMerge(field, `they have more than ${MAX_MERGED_VALUES} values`);
  const [dictionary, indexes] = mergeParts(field.dictionary, mergeColumn(field.dictionary, parts));
  const mappings = new Map<readonly StoredArray[], number[]>();
  let start = 0;
  for (const original of originals) {
    const end = start + lengthOf(original);
    const mapping = indexes.slice(start, end);
    if (field.ordered && mapping.some((index, i) => i > 0 && index < mapping[i - 1]!))
      throw cannotMerge(field, "their orders differ");
    mappings.set(original, mapping);
    start = end;
  }
  return arrays.map(array => ({ ...reindex(field, array, mappings.get(array.dictionary!)!), dictionary }));
}

/**
 * Merges the parts of a dictionary, and returns it with each value's new index. Strings and fixed-width values are
 * deduplicated into one part, as polars and pandas require. Other types keep their parts, which are written as deltas.
 */
function mergeParts(
  field: StoredField,
  parts: readonly StoredArray[],
): [dictionary: readonly StoredArray[], indexes: number[]] {
  const type = parseFormat(field.format);
  if (elementBytes(type) === 0 && !isBinary(type)) return [parts, Array.from({ length: lengthOf(parts) }, (_, i) => i)];
  const known = new Map<string | null, number>();
  const indexes = parts.flatMap(part => valuesOf(type, part).map(value => known.getOrInsert(value, known.size)));
  return [[arrayOf(type, [...known.keys()])], indexes];
}

/** Returns the bytes of each value as a Latin-1 string, or null for a null value. */
function valuesOf(type: TypeInfo, array: StoredArray): (string | null)[] {
  const { length, buffers } = array;
  const data = buffers.at(-1)!;
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  const offsets = isBinary(type) ? viewAs(offsetArray(type), buffers[1]!) : undefined;
  const start = (i: number) => (offsets ? Number(offsets[i]) : i * elementBytes(type));
  return Array.from({ length }, (_, i) =>
    isValid(array, i) ? bytes.toString("latin1", start(i), start(i + 1)) : null,
  );
}

function arrayOf(type: TypeInfo, values: readonly (string | null)[]): StoredArray {
  const { length } = values;
  const nullAt = values.indexOf(null);
  const validity = nullAt < 0 ? null : new Uint8Array(Math.ceil(length / 8)).fill(255);
  if (validity !== null) validity[nullAt >> 3]! ^= 1 << (nullAt % 8);
  const filled = values.map(value => value ?? "\0".repeat(elementBytes(type)));
  const buffers: StoredArray["buffers"] = [validity, Buffer.from(filled.join(""), "latin1")];
  if (isBinary(type)) {
    const offsets = new (offsetArray(type))(length + 1);
    for (let i = 0, end = 0; i < length; i++) {
      end += filled[i]!.length;
      setInteger(offsets, i + 1, end);
    }
    buffers.splice(1, 0, offsets);
  }
  return { length, nullCount: nullAt < 0 ? 0 : 1, buffers };
}

function reindex(field: StoredField, array: StoredArray, mapping: readonly number[]): StoredArray {
  if (mapping.every((index, i) => index === i)) return array;
  const { length, buffers } = array;
  const IndexArray = INDEX_ARRAYS[field.format as keyof typeof INDEX_ARRAYS];
  const old = viewAs(IndexArray, buffers[1]!);
  const indexes = new IndexArray(length);
  for (let i = 0; i < length; i++) {
    if (!isValid(array, i)) continue;
    const index = mapping[Number(old[i])];
    if (index === undefined) throw cannotMerge(field, `index ${old[i]} is not in its dictionary`);
    setInteger(indexes, i, index);
    if (Number(indexes[i]) !== index) throw cannotMerge(field, "together they have too many values for its index type");
  }
  return { ...array, buffers: [buffers[0]!, indexes] };
}

const lengthOf = (parts: readonly StoredArray[]) => parts.reduce((sum, { length }) => sum + length, 0);
const offsetArray = (type: TypeInfo) => (offsetBytes(type) === 8 ? BigInt64Array : Int32Array);

function setInteger(array: Elements, i: number, value: number): void {
  array[i] = array.BYTES_PER_ELEMENT === 8 ? BigInt(value) : value;
}

function cannotMerge({ name }: StoredField, reason: string): InvalidArgumentError {
  return new InvalidArgumentError(
    `an Arrow file needs one dictionary for column ${JSON.stringify(name)}, but those of its batches cannot be merged: ${reason}`,
    {},
    "Get the table as an Arrow stream.",
  );
}

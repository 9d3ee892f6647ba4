import { InvalidArgumentError } from "../base/errors.ts";
import { VIEW_BYTES } from "./binary-views.ts";
import {
  elementBytes,
  hasOffsets,
  hasValidity,
  isBinary,
  isListView,
  isView,
  offsetBytes,
  parseFormat,
  Type,
  type TypeInfo,
} from "./format.ts";
import type { StoredArray, StoredBatch, StoredField, StoredSchema } from "./stored.ts";

/**
 * Validates the buffer sizes of a table written by another process. Without this check, the Arrow libraries would
 * return undefined for missing elements, and allocate memory to pad short columns.
 *
 * @throws InvalidArgumentError if a column does not have the elements that its batch declares.
 */
export function checkBatches({ fields }: StoredSchema, batches: readonly StoredBatch[]): void {
  const checked: Dictionaries = new Map();
  for (const { length, columns } of batches) {
    if (columns.length !== fields.length) throw new InvalidArgumentError("an Arrow table lacks some of its columns");
    for (const [i, column] of columns.entries()) {
      if (column.length !== length) throw damaged(fields[i]!, `${column.length} elements for ${length} rows`);
      checkColumn(fields[i]!, column, length, checked);
    }
  }
}

/** The dictionary last checked for each field, so that one shared by many batches is checked once. */
type Dictionaries = Map<StoredField, readonly StoredArray[]>;

/** Checks that a column has at least `needed` elements. */
function checkColumn(field: StoredField, column: StoredArray, needed: number, checked: Dictionaries): void {
  const { length, buffers, children = [], dictionary = [] } = column;
  if (!Number.isSafeInteger(length) || length < needed) throw damaged(field, `${length} elements of ${needed}`);
  const type = parseFormat(field.format);
  const sizes = length === 0 ? [] : minBytes(type, length);
  if (hasValidity(type)) sizes.unshift(buffers[0] === null ? 0 : Math.ceil(length / 8));
  for (const [i, bytes] of sizes.entries()) checkBuffer(field, column, i, bytes);
  if (length > 0 && isBinary(type)) checkBuffer(field, column, 2, lastOffset(type, column));
  const childFields = field.children ?? [];
  if (children.length !== childFields.length)
    throw damaged(field, `${children.length} children of ${childFields.length}`);
  for (const [i, child] of children.entries()) checkColumn(childFields[i]!, child, minElements(type, length), checked);
  if (field.dictionary === undefined || checked.get(field) === dictionary) return;
  checked.set(field, dictionary);
  for (const chunk of dictionary) checkColumn(field.dictionary, chunk, 0, checked);
}

function checkBuffer(field: StoredField, { buffers }: StoredArray, index: number, bytes: number): void {
  const buffer = buffers[index];
  const found = ArrayBuffer.isView(buffer) ? buffer.byteLength : 0;
  if (found < bytes) throw damaged(field, `${found} bytes of ${bytes} in buffer ${index}`);
}

function lastOffset(type: TypeInfo, { length, buffers }: StoredArray): number {
  const offsets = new DataView(buffers[1]!.buffer, buffers[1]!.byteOffset);
  return offsetBytes(type) === 8 ? Number(offsets.getBigUint64(length * 8, true)) : offsets.getUint32(length * 4, true);
}

/** Returns the minimum size of each buffer that follows the validity bitmap. Variable-size data buffers are omitted. */
function minBytes(type: TypeInfo, length: number): number[] {
  if (type.typeId === Type.Bool) return [Math.ceil(length / 8)];
  if (type.typeId === Type.Union) return type.mode === 1 ? [length, length * 4] : [length];
  if (isView(type)) return [length * VIEW_BYTES];
  if (isListView(type)) return [length * offsetBytes(type), length * offsetBytes(type)];
  if (hasOffsets(type)) return [(length + 1) * offsetBytes(type)];
  const bytes = elementBytes(type);
  return bytes === 0 ? [] : [length * bytes];
}

/** The minimum length of each child array. Children addressed by offsets may have any length. */
function minElements(type: TypeInfo, length: number): number {
  if (type.typeId === Type.FixedSizeList) return length * type.stride!;
  return type.typeId === Type.Struct || (type.typeId === Type.Union && type.mode === 0) ? length : 0;
}

function damaged({ name }: StoredField, found: string): InvalidArgumentError {
  return new InvalidArgumentError(`column ${JSON.stringify(name)} of an Arrow table has only ${found}`);
}

import { InvalidArgumentError } from "../../base/errors.ts";
import { MAX_INLINE_BYTES, VIEW_BYTES } from "../binary-views.ts";
import { countZeros } from "../bits.ts";
import { elementBytes, hasOffsets, isBinary, isListView, isView, offsetBytes, parseFormat, Type } from "../format.ts";
import type { StoredArray, StoredBatch, StoredField, StoredSchema } from "../stored.ts";
import { integerAt, isValid } from "../stored.ts";
import { viewOf } from "./flatbuffers.ts";
import type { IpcArray } from "./read.ts";

/** The null count that means "not computed". */
const UNKNOWN = -1;

/** The maximum precision of a decimal, by its width in bits. */
const MAX_DIGITS: Readonly<Record<number, number>> = { 32: 9, 64: 18, 128: 38, 256: 76 };

/**
 * Bounds-checks all offsets and indexes in a table, in linear time, because readers follow them unchecked. The table
 * must already have passed `checkBatches`. Plain values are not checked: common writers exceed their ranges, for
 * example with a time of 24:00 or a date that is not midnight.
 *
 * @throws InvalidArgumentError
 */
export function validateRows({ fields }: StoredSchema, batches: readonly StoredBatch[]): void {
  const dictionaryLengths = new Map<readonly StoredArray[], number>();
  const visit = (field: StoredField, array: IpcArray, column: string, hasExactNulls = true): void => {
    const { children, dictionary } = array;
    // Below a fixed-size list, allow a null count that is too low: flechette doesn't count the children of null lists.
    const isExactBelow = hasExactNulls && !field.format.startsWith("+w:");
    for (const [i, child] of children?.entries() ?? []) visit(field.children![i]!, child, column, isExactBelow);
    const total =
      dictionary &&
      dictionaryLengths.getOrInsertComputed(dictionary, chunks => {
        for (const chunk of chunks) visit(field.dictionary!, chunk, column);
        return chunks.reduce((sum, { length }) => sum + length, 0);
      });
    const fault = nullsFault(array, hasExactNulls) ?? faultOf(field, array, array.dictionaryLength ?? total);
    if (fault !== undefined) throw damaged(column, fault);
  };
  for (const field of fields) validateType(field, field.name);
  for (const { columns } of batches) for (const [i, field] of fields.entries()) visit(field, columns[i]!, field.name);
}

function damaged(column: string, fault: string): InvalidArgumentError {
  return new InvalidArgumentError(
    `column ${JSON.stringify(column)} of the Arrow table is damaged: ${fault}`,
    {},
    "Write the file again.",
  );
}

function validateType({ format, children = [], dictionary }: StoredField, column: string): void {
  const { typeId, precision = 0, bitWidth = 0, typeIds = [] } = parseFormat(format);
  if (typeId === Type.Decimal && (precision < 1 || precision > MAX_DIGITS[bitWidth]!))
    throw damaged(column, `a decimal of ${bitWidth} bits cannot have ${precision} digits`);
  if (new Set(typeIds.filter(id => id >= 0 && id <= 127)).size < typeIds.length)
    throw damaged(column, "the type ids of a union must be distinct, and from 0 to 127");
  for (const child of dictionary ? [dictionary] : children) validateType(child, column);
}

function nullsFault({ length, nullCount, buffers: [validity] }: StoredArray, isExact: boolean): string | undefined {
  if (nullCount === 0 || nullCount === UNKNOWN || !validity) return undefined;
  const found = countZeros(validity as Uint8Array, length);
  const isRight = isExact ? nullCount === found : nullCount > 0 && nullCount <= found;
  return isRight ? undefined : `it declares ${nullCount} nulls, but has ${found}`;
}

/** Describes the first error in an array, not counting its children. */
function faultOf(
  { format, children = [] }: StoredField,
  array: StoredArray,
  dictionaryLength?: number,
): string | undefined {
  if (array.length === 0) return undefined;
  const type = parseFormat(format);
  if (dictionaryLength !== undefined) return indexesFault(array, elementBytes(type), type.signed!, dictionaryLength);
  if (isView(type)) return viewsFault(array);
  if (type.typeId === Type.Union) return unionFault(array, type.typeIds!);
  if (type.typeId === Type.RunEndEncoded) return runsFault(array, elementBytes(parseFormat(children[0]!.format)));
  if (!hasOffsets(type)) return undefined;
  const [child] = array.children ?? [];
  if (type.typeId === Type.Map && (hasNulls(child!) || hasNulls(child!.children![0]!))) return "a map has a null key";
  if (isListView(type)) return listViewsFault(array, offsetBytes(type), child!.length);
  return offsetsFault(array, offsetBytes(type), isBinary(type) ? array.buffers[2]!.byteLength : child!.length);
}

function offsetsFault({ length, buffers }: StoredArray, width: number, end: number): string | undefined {
  const offsets = viewOf(buffers[1]!);
  for (let i = 0, previous = 0; i <= length; i++) {
    const offset = integerAt(offsets, i, width);
    if (offset < previous || offset > end) return `offset ${i} is ${offset}, outside of ${previous} to ${end}`;
    previous = offset;
  }
  return undefined;
}

function listViewsFault({ length, buffers }: StoredArray, width: number, end: number): string | undefined {
  const [offsets, sizes] = [viewOf(buffers[1]!), viewOf(buffers[2]!)];
  for (let i = 0; i < length; i++) {
    const offset = integerAt(offsets, i, width);
    const size = integerAt(sizes, i, width);
    if (offset < 0 || size < 0 || offset + size > end) return `list ${i} lies outside of the ${end} values`;
  }
  return undefined;
}

function indexesFault(array: StoredArray, width: number, isSigned: boolean, count: number): string | undefined {
  const indexes = viewOf(array.buffers[1]!);
  const wrap = isSigned ? 0 : 2 ** (8 * width);
  for (let i = 0; i < array.length; i++) {
    const signed = integerAt(indexes, i, width);
    const index = signed < 0 ? signed + wrap : signed;
    if ((index < 0 || index >= count) && isValid(array, i))
      return `element ${i} has index ${index}, but its dictionary has ${count} values`;
  }
  return undefined;
}

function viewsFault(array: StoredArray): string | undefined {
  const [views, ...data] = array.buffers.slice(1).map(buffer => viewOf(buffer!)) as [DataView, ...DataView[]];
  for (let i = 0, at = 0; i < array.length; i++, at += VIEW_BYTES) {
    if (!isValid(array, i)) continue;
    const size = views.getInt32(at, true);
    if (size < 0) return `view ${i} has a negative length`;
    if (size <= MAX_INLINE_BYTES) {
      for (let padding = at + 4 + size; padding < at + VIEW_BYTES; padding++)
        if (views.getUint8(padding) !== 0) return `view ${i} has more bytes than its length`;
      continue;
    }
    const buffer = data[views.getInt32(at + 8, true)];
    const offset = views.getInt32(at + 12, true);
    if (buffer === undefined || offset < 0 || offset + size > buffer.byteLength)
      return `view ${i} lies outside of its buffer`;
    if (buffer.getInt32(offset) !== views.getInt32(at + 4)) return `view ${i} does not match the bytes it points to`;
  }
  return undefined;
}

function unionFault({ length, buffers, children }: StoredArray, typeIds: readonly number[]): string | undefined {
  const ids = buffers[0] as Uint8Array;
  const offsets = buffers[1] && viewOf(buffers[1]);
  const childOf = new Int8Array(256).fill(-1);
  for (const [child, id] of typeIds.entries()) childOf[id] = child;
  const previous = new Int32Array(typeIds.length);
  for (let i = 0; i < length; i++) {
    const child = childOf[ids[i]!]!;
    if (child < 0) return `element ${i} has the unknown type id ${ids[i]}`;
    if (!offsets) continue;
    const offset = integerAt(offsets, i, 4);
    if (offset < previous[child]! || offset >= children![child]!.length)
      return `element ${i} has offset ${offset}, which is out of order or outside of its values`;
    previous[child] = offset;
  }
  return undefined;
}

function runsFault({ length, children }: StoredArray, width: number): string | undefined {
  const [runs, values] = children as [StoredArray, StoredArray];
  if (hasNulls(runs) || values.length < runs.length) return "a run lacks its end or its value";
  const ends = viewOf(runs.buffers[1]!);
  let previous = 0;
  for (let i = 0; i < runs.length; i++) {
    const end = integerAt(ends, i, width);
    if (end <= previous) return `run ${i} ends at ${end}, but begins at ${previous}`;
    previous = end;
  }
  return previous < length ? `its runs cover ${previous} of ${length} elements` : undefined;
}

const hasNulls = ({ length, nullCount, buffers }: StoredArray) =>
  nullCount === UNKNOWN ? countZeros(buffers[0] as Uint8Array, length) > 0 : nullCount > 0;

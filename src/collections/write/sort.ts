import { compareKeys, type Key } from "../keys.ts";
import { free } from "./byte-writer.ts";
import { KEYS_PER_STEP, type Keys } from "./index-builder.ts";

/** At most this many keys are in the heap at once. More would survive young collections, and pile up as garbage. */
const RUN_LENGTH = 1 << 12;

/** Returns the entry numbers in key order, in steps. It is a stable merge sort, which decodes a key once per pass. */
export function* sortedOrder(keys: Keys): Generator<void, Uint32Array<ArrayBuffer>> {
  const { count } = keys;
  let order = new Uint32Array(count);
  for (let start = 0; start < count; start += RUN_LENGTH) {
    if (start > 0) yield;
    order.set(sortRun(keys, start, Math.min(start + RUN_LENGTH, count)), start);
  }
  let merged = new Uint32Array(count > RUN_LENGTH ? count : 0);
  for (let length = RUN_LENGTH; length < count; length *= 2) {
    for (let start = 0; start < count; start += 2 * length) {
      const middle = start + length;
      yield* merge(
        keys,
        order.subarray(start, middle),
        order.subarray(middle, middle + length),
        merged.subarray(start),
      );
    }
    [order, merged] = [merged, order];
  }
  free(merged);
  return order;
}

function sortRun(keys: Keys, start: number, end: number): number[] {
  const run: Key[] = [];
  const entries: number[] = [];
  for (let entry = start; entry < end; entry++) {
    run.push(keys.keyAt(entry));
    entries.push(entry);
  }
  return entries.sort((a, b) => compareKeys(run[a - start]!, run[b - start]!));
}

function* merge(keys: Keys, left: Uint32Array, right: Uint32Array, target: Uint32Array): Generator<void> {
  const taken = { left: 0, right: 0 };
  // Skip the merge if the runs are already in order, which saves decoding their keys.
  if (right.length > 0 && compareKeys(keys.keyAt(left.at(-1)!), keys.keyAt(right[0]!)) > 0)
    while (mergeStep(keys, left, right, target, taken)) yield;
  target.set(left.subarray(taken.left), taken.left + taken.right);
  target.set(right.subarray(taken.right), left.length + taken.right);
}

/** Continues a merge after the entries that are `taken`. Returns whether both sides have more. */
function mergeStep(
  keys: Keys,
  left: Uint32Array,
  right: Uint32Array,
  target: Uint32Array,
  taken: { left: number; right: number },
): boolean {
  let { left: i, right: k } = taken;
  let leftKey: Key | undefined;
  let rightKey: Key | undefined;
  for (const end = i + k + KEYS_PER_STEP; i + k < end && i < left.length && k < right.length; ) {
    leftKey ??= keys.keyAt(left[i]!);
    rightKey ??= keys.keyAt(right[k]!);
    if (compareKeys(leftKey, rightKey) <= 0) {
      target[i + k] = left[i++]!;
      leftKey = undefined;
    } else {
      target[i + k] = right[k++]!;
      rightKey = undefined;
    }
  }
  taken.left = i;
  taken.right = k;
  return i < left.length && k < right.length;
}

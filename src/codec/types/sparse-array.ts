import { isIntegerIn } from "../../base/arguments.ts";
import type { Composite } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { isIndex } from "./property.ts";

/**
 * Arrays up to this length are always written densely, holes included. JavaScriptCore allocates all their slots, so
 * accepting the sparse form would let a short message exhaust memory.
 */
const DENSE_LENGTH = 100_000;
const SAMPLES = 64;
const MAX_LENGTH = 0xffffffff;

/** Whether an array is mostly holes, judging by 64 evenly spaced samples. A wrong guess only costs bytes. */
export function isSparse(array: readonly unknown[]): boolean {
  return array.length > DENSE_LENGTH && isMostlyHoles(array);
}

function isMostlyHoles(array: readonly unknown[]): boolean {
  const length = array.length;
  let holes = 0;
  for (let i = 0; i < SAMPLES; i++) {
    const at = Math.floor((i * (length - 1)) / (SAMPLES - 1));
    if (array[at] === undefined && !Object.hasOwn(array, at)) holes++;
  }
  return holes > SAMPLES / 2;
}

/**
 * Returns `CONSTANT_UNDEFINED` or `CONSTANT_HOLE` for an element that reads as undefined. `hasOwn` takes up to 1 µs for
 * an index, so it is called only if `Array.prototype` has that index too.
 */
export function undefinedOrHole(array: readonly unknown[], index: number): number {
  if (!(index in array)) return c.CONSTANT_HOLE;
  return !(index in Array.prototype) || Object.hasOwn(array, index) ? c.CONSTANT_UNDEFINED : c.CONSTANT_HOLE;
}

/** An array that is mostly holes, encoded as the map `{ null: length, index: element, … }` with ascending indexes. */
export const sparseArray: Composite<unknown[]> = {
  kind: "composite",
  code: c.EXT_SPARSE_ARRAY,
  prototypes: [],
  pairs: true,
  step: (index, key) => (index % 2 === 0 ? "" : `[${String(key)}]`),
  repeatsStrings: true,
  fieldsToCreate: 2,

  fields(value) {
    const fields: unknown[] = [null, value.length];
    for (const key of Object.keys(value)) {
      // Stop at the first named property. Indexes are listed first, and named properties are not written here.
      if (!isIndex(key)) break;
      fields.push(Number(key), value[Number(key)]);
    }
    return fields;
  },

  create([mark, length]) {
    if (mark !== null || typeof length !== "number" || !isIntegerIn(length, DENSE_LENGTH + 1, MAX_LENGTH)) return null;
    const array: unknown[] = [];
    // Setting `length` would make V8 allocate up to 256 MiB of empty slots.
    array[length - 1] = undefined;
    Reflect.deleteProperty(array, length - 1);
    return array;
  },

  fill(object, fields) {
    const length = object.length;
    for (let i = 2; i < fields.length; i += 2) {
      const index = fields[i] as number;
      if (!isIntegerIn(index, 0, length - 1)) return false;
      object[index] = fields[i + 1];
    }
    return true;
  },
};

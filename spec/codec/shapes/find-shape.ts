import { findFork, ROOT, type TreeShape } from "../../../src/codec/shapes/shape-tree.ts";
import { encodeKey, wordsOfKey } from "../../../src/codec/wire/encoded-keys.ts";

/** Returns the shape with these keys if the decoder's tree has it. It does not count as a use. */
export function findShape(keys: readonly string[]): TreeShape | null {
  let shape: TreeShape | null = ROOT;
  let w = 0;
  for (const [index, key] of keys.entries()) {
    const view = encodeKey(key);
    if (shape.keys[index] !== key) shape = findFork(shape, index, keys.length, w, view, 0, view.byteLength);
    if (shape === null) return null;
    w += wordsOfKey(view.byteLength);
  }
  return shape;
}

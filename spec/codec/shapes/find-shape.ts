import { MAX_KNOWN_KEYS } from "../../../src/codec/jit/shape-code.ts";
import { findFork, nodeAfter, rootOf, shapeAt, type TreeShape, words } from "../../../src/codec/shapes/shape-tree.ts";
import { encodeKey, isKeyAt } from "../../../src/codec/wire/encoded-keys.ts";

/** Returns the shape with these keys if the decoder's tree has it. It does not count as a use. */
export function findShape(keys: readonly string[]): TreeShape | null {
  if (keys.length > MAX_KNOWN_KEYS) return null;
  let node = rootOf(keys.length);
  for (const key of keys.map(encodeKey)) {
    if (!isKeyAt(words, node, key, 0, key.byteLength)) node = findFork(node, key, 0, key.byteLength);
    if (node === 0) return null;
    node = nodeAfter(node, key.byteLength);
  }
  return shapeAt(node);
}

import type { EncodeContext } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import { baseTypeOf } from "../registry/base.ts";
import { membersOf } from "../types/collections.ts";
import { isSparse, sparseArray, undefinedOrHole } from "../types/sparse-array.ts";

/** The non-recursive methods of `ValueWriter`, which the iterative writer calls. */
interface IterativeEncoder extends EncodeContext {
  typeIn(value: object): Leaf | Composite | null;
  partsOf(type: Composite, value: object): readonly unknown[];
  writeShallow(value: unknown, p: number): number;
  writeLeaf(type: Leaf, value: object, p: number): number;
  writePartsHeader(type: Composite, count: number, p: number): number;
  beginCreate(object: object): void;
  endCreate(): void;
}

/** A container being written. For maps, `children` includes the keys. */
interface Frame {
  readonly children: readonly unknown[];
  /** The child count written to the header. A getter may change the array's length later. */
  readonly count: number;
  next: number;
  /** Offset of the extension header, whose size is patched at the end; -1 for a plain array or map. */
  readonly start: number;
  /** Whether the first child is the object itself, to be written as its underlying built-in type (array, Map, etc.). */
  readonly wraps: boolean;
  /** Number of children that must be written before a back reference to the object is allowed; -1 if none. */
  readonly createdAfter: number;
}

/**
 * Writes a deeply nested object with an explicit stack, because the call stack overflows near 10,000 levels. `type` is
 * null for a plain array or object. Produces the same bytes as the recursive path, but is slower.
 */
export function writeIteratively(encoder: IterativeEncoder, root: object, type: Composite | null, p: number): number {
  const stack: Frame[] = [];
  let frame: Frame | undefined = open(root, type);
  while (frame !== undefined) {
    if (frame.next === frame.createdAfter) encoder.endCreate();
    if (frame.next === frame.count) {
      if (frame.start >= 0) encoder.closeExt(frame.start, p);
      frame = stack.pop();
      continue;
    }
    const index: number = frame.next++;
    const child: unknown = frame.children[index];
    if (child === undefined) {
      p = encoder.writeConstant(undefinedOrHole(frame.children, index), p);
      continue;
    }
    if (index === 0 && frame.wraps) {
      const type = baseTypeOf(child as object);
      if (type?.kind === "leaf") {
        p = encoder.writeLeaf(type, type.unwrap?.(child as object) ?? (child as object), p);
      } else {
        stack.push(frame);
        frame = open(child as object, type);
      }
      continue;
    }
    const end = encoder.writeShallow(child, p);
    if (end >= 0) {
      p = end;
    } else {
      stack.push(frame);
      frame = open(child as object, encoder.typeIn(child as object) as Composite | null);
    }
  }
  return p;

  function open(value: object, chosen: Composite | null): Frame {
    let type = chosen;
    if (type === null && Array.isArray(value)) {
      if (value.length >>> 0 !== value.length) encoder.refuse(value);
      if (!isSparse(value)) {
        p = encoder.writeArrayHeader(value.length, p);
        return { children: value, count: value.length, next: 0, start: -1, wraps: false, createdAfter: -1 };
      }
      type = sparseArray as unknown as Composite;
    }
    if (type === null) {
      const members = membersOf(value as Record<string, unknown>);
      p = encoder.writeMapHeader(members.length / 2, p);
      return { children: members, count: members.length, next: 0, start: -1, wraps: false, createdAfter: -1 };
    }
    const parts = encoder.partsOf(type, value);
    const start = p;
    p = encoder.writePartsHeader(type, parts.length, p);
    const wraps = type.wraps === true;
    const createdAfter = wraps || type.partsToCreate === 0 ? -1 : type.partsToCreate;
    if (createdAfter >= 0) encoder.beginCreate(value);
    return { children: parts, count: parts.length, next: 0, start, wraps, createdAfter };
  }
}

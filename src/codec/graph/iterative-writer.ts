import type { EncodeContext } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import { baseTypeOf } from "../registry/by-prototype.ts";
import { everySecond } from "../shapes/keys.ts";
import { kindAmong, PLAIN, type WrittenShapes } from "../shapes/written-shapes.ts";
import { membersOf } from "../types/collections.ts";
import { isSparse, sparseArray, undefinedOrHole } from "../types/sparse-array.ts";

/** The non-recursive methods of `ValueWriter`, which the iterative writer calls. */
interface IterativeEncoder extends EncodeContext {
  readonly shapes: WrittenShapes;
  openCustom: number;
  typeIn(value: object): Leaf | Composite | null;
  fieldsOf(type: Composite, value: object): readonly unknown[];
  writeShallow(value: unknown, p: number): number;
  writeLeaf(type: Leaf, value: object, p: number): number;
  writeFieldsHeader(type: Composite, count: number, p: number): number;
  beginCreate(object: object): void;
  endCreate(): void;
}

/** A container being written. For maps, `children` includes the keys. */
class Frame {
  /** The child count written to the header. A getter may change the array's length later. */
  readonly count: number;
  next = 0;
  /** The extension type, or null for a plain array, a plain map or a shaped object. */
  type: Composite | null = null;
  /** Offset of the extension header, whose size is patched at the end. */
  start = -1;
  /** Number of children that must be written before a back reference to the object is allowed; -1 if none. */
  createdAfter = -1;
  /** The shape that the object defines at its end, if any. */
  shape: { readonly keys: readonly string[]; readonly kind: number } | null = null;
  isPlainMap = false;

  constructor(
    readonly object: object,
    readonly children: readonly unknown[],
  ) {
    this.count = children.length;
  }
}

/**
 * Writes a deeply nested object with an explicit stack, because the call stack overflows near 10,000 levels. `type` is
 * null for a plain array or object. It is slower than the recursive path.
 */
export function writeIteratively(encoder: IterativeEncoder, root: object, type: Composite | null, p: number): number {
  const stack: Frame[] = [];
  // Without `identity`, nothing else would stop a cycle.
  const ancestors = encoder.identity ? null : new Set([root]);
  let frame: Frame | undefined = open(root, type);
  while (frame !== undefined) {
    if (frame.next === frame.createdAfter) encoder.endCreate();
    if (frame.next === 1 && frame.type?.isCustom === true) encoder.openCustom++;
    if (frame.next === frame.count) {
      if (frame.type?.isCustom === true) encoder.openCustom--;
      if (frame.type !== null) encoder.closeExt(frame.start, p);
      if (frame.shape !== null) encoder.shapes.define(encoder, frame.shape.keys, frame.shape.kind, p, null);
      const outer = stack.pop();
      if (outer?.object !== frame.object) ancestors?.delete(frame.object);
      frame = outer;
      continue;
    }
    const inner = writeNext(frame);
    if (inner === null) continue;
    stack.push(frame);
    frame = inner;
  }
  return p;

  /** Writes the next child of a frame. If that is a container, writes its header and returns its frame. */
  function writeNext(frame: Frame): Frame | null {
    const index = frame.next++;
    const child = frame.children[index];
    if (child === undefined) {
      p = encoder.writeConstant(undefinedOrHole(frame.children, index), p);
    } else if (frame.isPlainMap && index % 2 === 0) {
      p = encoder.writeString(child as string, p);
    } else if (typeof child === "string" && frame.type !== null && frame.type.repeatsStrings !== true) {
      p = encoder.writeFullText(child, p);
    } else if (index === 0 && frame.type?.wraps === true) {
      // The first field is the object itself, to be written as its underlying built-in type (array, Map, etc.).
      const base = baseTypeOf(child as object);
      if (base?.kind !== "leaf") return open(child as object, base);
      p = encoder.writeLeaf(base, base.unwrap?.(child as object) ?? (child as object), p);
    } else {
      const end = encoder.writeShallow(child, p);
      if (end < 0) return openChild(child as object);
      p = end;
    }
    return null;
  }

  function openChild(child: object): Frame {
    if (ancestors?.has(child) === true) encoder.refuse(child);
    ancestors?.add(child);
    return open(child, encoder.typeIn(child) as Composite | null);
  }

  function open(value: object, chosen: Composite | null): Frame {
    let type = chosen;
    if (type === null && Array.isArray(value)) {
      if (value.length >>> 0 !== value.length) encoder.refuse(value);
      if (!isSparse(value)) {
        p = encoder.writeArrayHeader(value.length, p);
        return new Frame(value, value);
      }
      type = sparseArray as unknown as Composite;
    }
    const fields = type === null ? membersOf(value as Record<string, unknown>) : encoder.fieldsOf(type, value);
    const frame = new Frame(value, fields);
    const firstKey = type === null ? 0 : type.firstKey;
    if (firstKey !== undefined && encoder.format === 2) {
      frame.shape = {
        keys: everySecond<string>(fields, firstKey),
        kind: type === null ? PLAIN : kindAmong(fields, firstKey),
      };
      const { shapes } = encoder;
      const q = shapes.writeReference(encoder, shapes.find(frame.shape.keys, frame.shape.kind), p);
      if (q >= 0) {
        p = q;
        return new Frame(value, everySecond(fields, firstKey + 1));
      }
    }
    if (type === null) {
      frame.isPlainMap = true;
      p = encoder.writeMapHeader(fields.length / 2, p);
      return frame;
    }
    frame.type = type;
    frame.start = p;
    p = encoder.writeFieldsHeader(type, fields.length, p);
    if (type.wraps !== true && type.fieldsToCreate > 0) {
      frame.createdAfter = type.fieldsToCreate;
      encoder.beginCreate(value);
    }
    return frame;
  }
}

import { isObject } from "../classes/intrinsics.ts";
import type { EncodeContext } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import { baseTypeOf } from "../registry/by-prototype.ts";
import { isRequired } from "../registry/extras.ts";
import { isPlain, typeOf } from "../registry/select.ts";
import { hiddenAt } from "../registry/with-extras.ts";
import { membersOf } from "../types/collections.ts";
import { isSparse, sparseArray } from "../types/sparse-array.ts";
import { REFERENCE_MARK } from "../wire/constants.ts";
import { elementStep, formatPath, memberStep, type Step } from "../wire/path.ts";

/** An object that a walk has entered. The walk is at child `index` of `contents[0]`. */
export interface Parent {
  readonly object: object;
  readonly contents: Contents[];
  index: number;
}

/**
 * Visits the parts of a value that could fail to encode (objects, functions and symbols), in encoding order and without
 * recursion. It starts at the root, and descends only where the caller calls `enter`, so the caller must stop cycles.
 */
export class Walk {
  /** The objects that contain `value`, outermost first. */
  readonly parents: Parent[] = [];

  constructor(public value: unknown) {}

  /** Visits these children of `value` next. */
  enter(contents: Contents[]): void {
    if (contents.length > 0) this.parents.push({ object: this.value as object, contents, index: -1 });
  }

  /** Moves to the next value. Returns false if there is none. */
  next(): boolean {
    for (let parent = this.parents.at(-1); parent !== undefined; parent = this.parents.at(-1)) {
      const children = parent.contents[0]?.children;
      if (children === undefined) {
        this.parents.pop();
      } else if (++parent.index < children.length) {
        this.value = children[parent.index];
        if (isObject(this.value) || typeof this.value === "symbol") return true;
      } else {
        parent.contents.shift();
        parent.index = -1;
      }
    }
    return false;
  }

  path(): string {
    return formatPath(this.parents.map(stepOf));
  }
}

/** Returns the path segment of a parent's current child. */
export function stepOf({ contents: [current], index }: Parent): string {
  return current!.step(index, current!.children[index - 1]);
}

/** Returns the key of a parent's current child if that is a non-enumerable property, which may be omitted. */
export function hiddenKeyOf({ contents: [current], index }: Parent): unknown {
  return current!.hiddenAt?.(index);
}

/** A value's children in encoding order, and how to format their path segments. */
export interface Contents {
  readonly step: Step;
  /** Returns the key if the child at `index` is a non-enumerable property, which may be omitted. */
  readonly hiddenAt?: (index: number) => unknown;
  /** Number of leading children needed to create the object. These must not refer back to it. */
  readonly needed: number;
  readonly children: readonly unknown[];
}

/**
 * Returns a value's children. A value with extras (a subclass or added properties) has several
 * entries, innermost first.
 */
export function contentsOf(value: unknown, encoder: EncodeContext): Contents[] {
  if (!isObject(value) || isReference(value)) return [];
  const type = typeIn(value, encoder);
  if (type?.kind !== "composite" || type.wraps !== true) return fieldsOf(type, value, encoder);
  const extras = type.fields(value, encoder);
  return [
    ...fieldsOf(baseTypeOf(extras[0] as object), extras[0] as object, encoder),
    {
      step: (i, key) => type.step(i + 1, key),
      needed: 0,
      children: extras.slice(1),
      hiddenAt(i) {
        const key = hiddenAt(extras, i + 1) as string | symbol | undefined;
        return key === undefined || isRequired(extras[0] as object, key, encoder) ? undefined : key;
      },
    },
  ];
}

function fieldsOf(type: Leaf | Composite | null, value: object, encoder: EncodeContext): Contents[] {
  if (type?.kind === "leaf") return [];
  if (type !== null) return [{ step: type.step, needed: type.fieldsToCreate, children: type.fields(value, encoder) }];
  if (!Array.isArray(value))
    return [{ step: memberStep, needed: 0, children: membersOf(value as Record<string, unknown>) }];
  if (!isSparse(value)) return [{ step: elementStep, needed: 0, children: value }];
  return [{ step: sparseArray.step, needed: 0, children: sparseArray.fields(value, encoder) }];
}

/** Returns the extension type that encodes an object, or null if it is plain. */
export function typeIn(value: object, encoder: EncodeContext): Leaf | Composite | null {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return isPlain(value, prototype, encoder) ? null : typeOf(value, prototype, encoder);
}

export function isReference(value: object): boolean {
  return (value as { [REFERENCE_MARK]?: unknown })[REFERENCE_MARK] === true;
}

import { AutomaticNames, writtenNameOf } from "../codec/automatic/names.ts";
import type { Name } from "../codec/classes/callable.ts";
import { nameOf } from "../codec/classes/names.ts";
import { constructorOf, UnsupportedValue } from "../codec/classes/unsupported-reasons.ts";
import type { TypeOptions } from "../codec/context.ts";
import { isReference } from "../codec/graph/walk.ts";
import { typeOf } from "../codec/registry/select.ts";
import { nullObject } from "../codec/types/collections.ts";
import { instance } from "../codec/types/instance.ts";
import * as f from "./format.ts";

/** An object's class or null prototype. Plain objects have null instead of a `Kind`. */
export interface Kind {
  /** `HAS_NO_PROTOTYPE` or `HAS_CLASS`. Stored data may also have `IS_FROZEN`, which has no effect. */
  readonly traits: number;
  readonly className: Name | null;
}

/**
 * Returns options that match those of embedded messages. Names are forced, because a builder itself writes only
 * instances and enumerable properties, none of which are optional.
 */
export function entryTypeOptions(): TypeOptions {
  const automatic = new AutomaticNames(true).force();
  return { code: false, plainErrors: true, automatic, hintsClasses: true, repairs: null };
}

export function isSameKind(a: Kind | null, b: Kind | null): boolean {
  if (a === null || b === null) return a === b;
  return (
    a.traits === b.traits && a.className?.name === b.className?.name && a.className?.module === b.className?.module
  );
}

/**
 * Returns the kind of an object that is not an array, if the codec would write nothing else but its enumerable
 * properties. Otherwise, the object needs a message, and the result is null.
 */
export function kindOf(object: object, prototype: object | null, options: TypeOptions): Kind | null {
  const type = codecTypeOf(object, prototype, options);
  if (type === nullObject) return { traits: f.HAS_NO_PROTOTYPE, className: null };
  if (type !== instance) return null;
  const ctor = constructorOf(object)!;
  return { traits: f.HAS_CLASS, className: nameOf(ctor) ?? writtenNameOf(ctor)! };
}

/** Returns undefined for a ref, and for an object that the encoder will reject with a full explanation. */
function codecTypeOf(object: object, prototype: object | null, options: TypeOptions): unknown {
  try {
    return isReference(object) ? undefined : typeOf(object, prototype, options);
  } catch (error) {
    if (error instanceof UnsupportedValue) return undefined;
    throw error;
  }
}

import type { DecodeContext, EncodeContext } from "./context.ts";
import type { Step } from "./wire/path.ts";

/**
 * Reads the payload of `size` bytes at `decoder.p` and advances past it. If its type can be the target of a back
 * reference, it must call `decoder.track` for each object it creates, in the order the encoder numbered them.
 */
export type PayloadReader = (decoder: DecodeContext, size: number) => unknown;

/** The common part of leaves and composites. */
interface ObjectType {
  /** Objects with one of these prototypes have this type. So do subclass instances, wrapped in `EXT_WITH_EXTRAS`. */
  readonly prototypes: readonly object[];
  /** Tests an object's internal slots, ignoring its prototype. Omitted by types without internal slots. */
  isInstance?(value: object): boolean;
  /** Fast check that an instance is extensible and has no own properties. May return false if unsure. */
  isBare?(value: object): boolean;
  /** Returns an equivalent object without the subclass or own properties that could shadow what the type reads. */
  unwrap?(value: object): object;
  /** Whether the type writes this own property itself. Other properties go into `EXT_WITH_EXTRAS`. Default: false. */
  owns?(value: object, key: string | symbol): boolean;
  /**
   * Called when the encoder has chosen this type for an object, possibly more than once. May record the object in
   * `encoder.stateOf()`, and may return another type to write it with.
   */
  refine?(value: object, encoder: EncodeContext): Composite | undefined;
}

/** An extension type for objects that contain no other values, such as a Date or a typed array. */
export interface Leaf<T extends object = object> extends ObjectType {
  readonly kind: "leaf";
  /** Payload readers by extension code. */
  readonly readers: ReadonlyMap<number, PayloadReader>;
  /** Explains why `value` can't be encoded, or returns null. Throws TypeError if `value` lacks the internal slots. */
  unsupportedReason(value: T, encoder: EncodeContext): string | null;
  /** Writes the extension header and payload. */
  write(encoder: EncodeContext, value: T, p: number): number;
}

/**
 * An extension type for objects that contain other values, such as a Map or a Set. The payload is a MessagePack array
 * of the parts, or a map if `pairs` is set, so any MessagePack reader can inspect it. The codec reads and writes the
 * parts, and handles nesting, cycles and malformed input.
 */
export interface Composite<T extends object = object> extends ObjectType {
  readonly kind: "composite";
  /** Extension code. Codes below 16 are wrappers, which share the back-reference number of their first part. */
  readonly code: number;
  /** Whether the parts alternate between keys and values. */
  readonly pairs: boolean;
  /** Formats the path segment for a part. */
  readonly step: Step;
  /**
   * Number of leading parts that `create` needs. They can't refer to the object, so a cycle through them is rejected.
   */
  readonly partsToCreate: number;
  /** Whether the first part is the value itself, to be written as its base type. */
  readonly wraps?: boolean;
  /** Splits a value into parts. May throw UnsupportedValue, or TypeError if it has the prototype but not the slots. */
  parts(value: T, encoder: EncodeContext): readonly unknown[];
  /** Called before the first part is read, to reject the input early. */
  guard?(decoder: DecodeContext): void;
  /** Creates the empty object, or returns null for invalid parts. An exception becomes the cause of a DecodeError. */
  create(parts: readonly unknown[], decoder: DecodeContext): T | null;
  /** Populates the object from all parts, including those passed to `create`. Returns false or throws if invalid. */
  fill(object: T, parts: readonly unknown[], decoder: DecodeContext): boolean;
}

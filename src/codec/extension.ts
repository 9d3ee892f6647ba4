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
  /** Fast check that an instance has no own properties. May return false if unsure. */
  isBare?(value: object): boolean;
  /** Returns an equivalent object with no subclass or own properties, which could override the built-in getters. */
  unwrap?(value: object): object;
  /** Whether the type writes this own property itself. Other properties go into `EXT_WITH_EXTRAS`. Default: false. */
  owns?(value: object, key: string | symbol): boolean;
  /**
   * Called when the encoder has chosen this type for an object, possibly more than once. May record the object in
   * `encoder.stateOf()`, and may return another type to write it with.
   */
  refine?(value: object, encoder: EncodeContext): Composite | undefined;
}

/** What the type of a built-in class declares besides its encoding. All of it is required, so that none is forgotten. */
export interface Builtin<T extends object = object> {
  /** Its name in the output of `explain` and `plasmid inspect`. */
  readonly label: string;
  /** The methods and setters that change an instance even if it is frozen. They throw in a value that reads share. */
  readonly mutators: readonly string[];
  /** Whether an instance can't be frozen, or would no longer work. Default: false. */
  staysWritable?(value: T): boolean;
  /**
   * Lists what an instance holds besides its properties, or returns null if that can't be read. Instances are equal if
   * their contents and properties are, and freezing one includes the objects among its contents.
   */
  contents(value: T): readonly unknown[] | null;
  /** Returns the string that stands for an instance in JSON and in previews, or null if there is none. */
  text(value: T): string | null;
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
 * of the fields, or a map if `pairs` is set, so any MessagePack reader can inspect it. The codec reads and writes the
 * fields, and handles nesting, cycles and malformed input.
 */
export interface Composite<T extends object = object> extends ObjectType {
  readonly kind: "composite";
  /** Extension code. A type with a code below 16 only wraps its first field, so it gets no back-reference number. */
  readonly code: number;
  /** Whether the fields alternate between keys and values. */
  readonly pairs: boolean;
  /** Formats a field's segment in error paths, such as `.name` or `[3]`. */
  readonly step: Step;
  /** Number of leading fields that `create` needs. These fields must not refer back to the object. */
  readonly fieldsToCreate: number;
  /** Whether the first field is the value itself, to be written as its underlying built-in type (array, Map, etc.). */
  readonly wraps?: boolean;
  /** Whether the first field is application code, to which the decoder passes the other fields. */
  readonly isCustom?: boolean;
  /** Whether fields may be string back references. Leave unset if the type parses them: the work would be unbounded. */
  readonly repeatsStrings?: boolean;
  /** If the object defines a shape: the index of its first key. The field before that, if any, is its class. */
  readonly firstKey?: number;
  /** Splits a value into fields. Throws UnsupportedValue, or TypeError if it only inherits from the class. */
  fields(value: T, encoder: EncodeContext): readonly unknown[];
  /** Called before the first field is read, to reject the input early. */
  guard?(decoder: DecodeContext): void;
  /** Creates the empty object, or returns null for invalid fields. An exception becomes the cause of a DecodeError. */
  create(fields: readonly unknown[], decoder: DecodeContext): T | null;
  /**
   * Populates the object from all fields, including those passed to `create`. Returns false or throws if invalid. A type
   * that `wraps` may return another object to use instead.
   */
  fill(object: T, fields: readonly unknown[], decoder: DecodeContext): boolean | object;
}

/** Returns the common members of a composite that always has `count` fields, all of which `create` needs. */
export function fixedFields(code: number, count: number, step: Step = () => "") {
  const fill = (_: object, fields: readonly unknown[]) => fields.length === count;
  return { kind: "composite", code, pairs: false, step, fieldsToCreate: count, fill } as const;
}

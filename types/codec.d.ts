// The public API of plasmid-store/codec, written by `bun run types`.

import type { Duration, PlasmidError, Size } from "./index.js";

/** A class or a function. */
export type Callable = ((...args: never[]) => unknown) | (abstract new (...args: never[]) => unknown);

/** Returns the current values of a function's outer variables, by name. */
export type Captures = () => object;

/** A class, abstract or not. */
export type Class<T = unknown> = abstract new (...args: never[]) => T;

/**
 * The bytes are not a valid message, or use a format version, type or class that this decoder does not know.
 *
 * @example `decode(Uint8Array.of(0xc1)); // throws a DecodeError`
 */
export declare class DecodeError extends PlasmidError {
  readonly code: "ERR_PLASMID_DECODE";
  /** The byte offset in the message at which decoding failed. */
  readonly offset: number;
  /** The path of the value being decoded at that offset: `$.rows[3]`. */
  readonly path: string;
  constructor(message: string, offset: number, path: string, options?: ErrorOptions);
}

/** The options of `decode`. */
export interface DecodeOptions extends DecoderOptions {
  /** The `buffers` filled by `encode`, or copies of them. Decoded typed arrays view this memory. Default: none. */
  buffers?: ArrayLike<ArrayBufferLike | Uint8Array>;
  /** The reference table that the message's indexes point into. Default: none. */
  references?: ArrayLike<unknown>;
}

/**
 * Decodes many messages with the same options. An error in one message does not affect the next.
 *
 * Reentrant calls, for example from a getter on `buffers` or `references`, are safe.
 *
 * @example
 * ```ts
 * const decoder = new Decoder({ maxElements: 1_000_000 });
 * for (const message of [bytes, bytes]) console.log(decoder.decode(message));
 * ```
 */
export declare class Decoder {
  #private;
  constructor(options?: DecoderOptions);
  /** @internal */
  constructor(internal: never);
  /**
   * Decodes a message.
   *
   * @throws DecodeError if the message is invalid, or needs a buffer or reference that is missing.
   * @example `const value = new Decoder().decode(bytes);`
   */
  decode(
    bytes: Uint8Array,
    buffers?: ArrayLike<ArrayBufferLike | Uint8Array> | null,
    references?: ArrayLike<unknown> | null,
  ): unknown;
  /**
   * Decodes the message in `source[start, end)`. The result may alias `buffers`, but never `source`. The decoder
   * retains `source`, because the next message is often in the same memory.
   *
   * @throws the errors of `decode`; RangeError if `end` is outside of `source`.
   * @example
   * ```ts
   * const memory = new Uint8Array(1000);
   * const length = new Encoder().encodeInto([1, 2], memory);
   * console.log(new Decoder().decodeFrom(memory, 0, length, null, null)); // [ 1, 2 ]
   * ```
   */
  decodeFrom(
    source: Uint8Array,
    start: number,
    end: number,
    buffers: ArrayLike<ArrayBufferLike | Uint8Array> | null,
    references: ArrayLike<unknown> | null,
  ): unknown;
}

/**
 * Options for a `Decoder`. The limits guard against untrusted messages. Even without them, memory use is proportional
 * to the message size.
 */
export interface DecoderOptions extends ResolveOptions {
  /** Maximum nesting depth. Default: unlimited; deep values don't overflow the call stack. */
  maxDepth?: number;
  /** Maximum total number of container elements; map keys and values count separately. Default: unlimited. */
  maxElements?: number;
  /** Maximum number of resizable buffers. Default: 4096, because creating one costs as much as copying 100 KB. */
  maxResizable?: number;
  /**
   * Time limit for values whose estimated cost is superlinear, such as RegExps with many named groups, Headers with many
   * names, and URLs with long non-ASCII hosts: milliseconds, or a string like `"1s"`. Default: 100, plus 0.5 per KB of
   * message.
   */
  maxWork?: Duration;
  /**
   * Evaluates the source text of functions and classes in the message. This runs arbitrary code, so enable it only for
   * trusted senders. Default: false, which rejects such messages.
   */
  code?: boolean;
  /** The `shared` list that the encoder has filled with the message's SharedArrayBuffers. Default: none. */
  shared?: ArrayLike<SharedArrayBuffer>;
}

/**
 * A value cannot be encoded. The message gives the path and type of the offending part, and how to fix it.
 *
 * @example `encode({ later: Promise.resolve(1) }); // throws an EncodeError`
 */
export declare class EncodeError extends PlasmidError {
  readonly code: "ERR_PLASMID_ENCODE";
  /** The path of the offending part: `$.workers[3].lock`. */
  readonly path: string;
  constructor(message: string, path: string, options?: ErrorOptions);
}

/**
 * The options of `encode`.
 *
 * @example
 * ```ts
 * const buffers: Uint8Array[] = [];
 * const message = encode({ rows }, { buffers });
 * decode(message, { buffers });
 * ```
 */
export interface EncodeOptions extends Omit<EncoderOptions, "acceptReferences"> {
  /**
   * Enables zero-copy encoding: views of large buffers are appended to this list instead of being copied into the
   * message. `decode` needs the same buffers in the same order. Messages can share a list, in which case each needs the
   * whole list. Default: none.
   */
  buffers?: Uint8Array[];
  /** Minimum size of a buffer that goes into `buffers`, in bytes or as a string like `"4KiB"`. Default: 512. */
  bufferThreshold?: Size;
  /**
   * Called for each large buffer; return false to copy it into the message. It may be called twice for a buffer and
   * must return the same result. Ignored without `buffers`. Default: no filter.
   */
  bufferFilter?: (bytes: Uint8Array) => boolean;
  /** Assigns indexes to store refs. Default: none, which rejects refs. */
  references?: ReferenceEncoder;
  /**
   * Uses only standard MessagePack types, for readers in other languages. Default: false.
   *
   * Rejects undefined, holes, Sets, most typed arrays, classes and cycles. Shared objects are duplicated. A Map becomes
   * a map, a BigInt of up to 64 bits an integer, and an ArrayBuffer a bin. Can't be combined with `buffers`,
   * `references` or `code`.
   */
  standard?: boolean;
}

/**
 * Encodes many values with the same options, reusing its memory between calls.
 *
 * Reentrant calls, for example from a getter in the value, are safe.
 *
 * @example
 * ```ts
 * const encoder = new Encoder();
 * const message = encoder.encode({ rows });
 * console.log(new Decoder().decode(message, encoder.buffers));
 * ```
 */
export declare class Encoder {
  /** Buffers of at least this many bytes are added to `buffers`, not copied. */
  bufferThreshold: number;
  /** The large buffers of the last value, which the decoder needs. Valid until the next call. */
  buffers: Uint8Array[];
  /** The references in the last value, which the decoder needs. Valid until the next call. */
  references: object[];
  /** Whether shared objects and cycles are preserved. */
  identity: boolean;
  /** Whether store refs are accepted. */
  acceptReferences: boolean;
  /** Whether functions and classes may be encoded as source text. */
  readonly code: boolean;
  /** Whether errors keep their stacks. */
  readonly errorStacks: boolean;
  /** Whether errors of unregistered classes are encoded as the nearest built-in error class. */
  readonly plainErrors: boolean;
  #private;
  constructor(options?: EncoderOptions);
  /**
   * Encodes a value into new memory. Sets `buffers` and `references`.
   *
   * @throws EncodeError if part of the value can't be encoded; any error thrown by a getter.
   * @example `const message = new Encoder().encode([1, 2]);`
   */
  encode(value: unknown): Uint8Array<ArrayBuffer>;
  /**
   * Encodes a value at the start of `target`. Reusing one `target` is fastest. Sets `buffers` and `references`.
   *
   * @returns the message length, or -1 if the message does not fit or the encoder is in use. After -1, the contents of
   * `target` are unspecified; fall back to `encode`.
   * @throws the errors of `encode`
   * @example
   * ```ts
   * const memory = new Uint8Array(1000);
   * const length = new Encoder().encodeInto([1, 2], memory);
   * ```
   */
  encodeInto(value: unknown, target: Uint8Array): number;
}

/** The options of an `Encoder`. */
export interface EncoderOptions {
  /**
   * Minimum size of a buffer that goes into `encoder.buffers`, in bytes or as a string like `"4KiB"`. Default: 512;
   * `Infinity` copies all buffers.
   */
  bufferThreshold?: Size;
  /** Called for each large buffer, possibly twice; return false to copy it into the message. Default: no filter. */
  bufferFilter?: (bytes: Uint8Array) => boolean;
  /** Accepts store refs and lists them in `encoder.references`. Default: false. */
  acceptReferences?: boolean;
  /** Assigns indexes to store refs. Default: their position in `encoder.references`. */
  references?: ReferenceEncoder;
  /**
   * Encodes functions and classes without a registered name as source text, which a decoder with the same option
   * evaluates. Declare the variables they close over with `capture`. Default: false.
   */
  code?: boolean;
  /**
   * Names classes and functions that are not registered after the module that exports them, as a store does. The decoder
   * needs the same option. Default: false.
   */
  automaticNames?: boolean;
  /** Includes error stacks, as structured clone does. Default: true. */
  errorStacks?: boolean;
  /**
   * By default, an error of an unregistered class is encoded as the nearest built-in error class, with its name and
   * encodable properties, unless `code` can send its class. True never sends the class, and uses its name if the error
   * has none of its own. False rejects such errors instead of converting them.
   */
  plainErrors?: boolean;
  /** Receives the value's SharedArrayBuffers, for a decoder in the same process. Default: none, which rejects them. */
  shared?: SharedArrayBuffer[];
  /**
   * Preserves shared objects and cycles. With false, encoding is faster, but an object that occurs twice is written
   * twice, and a cycle is rejected. Functions and ArrayBuffers always keep their identity. Default: true.
   */
  identity?: boolean;
}

/** The options of `explain`. */
export interface ExplainOptions {
  /** Minimum size of a buffer that is shared instead of copied, in bytes or as a string like `"4KiB"`. Default: 512. */
  bufferThreshold?: Size;
  /** Encodes functions and classes as source text. Default: false. */
  code?: boolean;
  /** Maximum depth of the result. Default: 4. */
  depth?: number;
  /** Maximum number of parts listed per container. Default: 10. */
  items?: number;
}

/** The encoding of one part of a value. */
export interface ExplainedPart {
  readonly path: string;
  /** A short description: `Float64Array(1000)`, `object, 3 properties`. */
  readonly type: string;
  /**
   * `shared`: out of band, without a copy. `reducer`: converted by a reduce method or serializer. `code`: source text.
   * `reference`: a name or a ref. `again`: a back reference to an earlier object or string. `copied`: everything else.
   */
  readonly how: How;
  /** Bytes in the message, including children. */
  readonly bytes: number;
  /** Bytes out of band, including children. */
  readonly shared: number;
}

/**
 * The encoding of a value. It prints as a tree.
 *
 * @example `const { bytes, shared } = explain({ rows });`
 */
export declare class Explanation {
  /** The size of the message in bytes. */
  readonly bytes: number;
  /** The total size of the out-of-band buffers in bytes. */
  readonly shared: number;
  readonly parts: readonly ExplainedPart[];
  #private;
  constructor(
    /** The size of the message in bytes. */
    bytes: number,
    /** The total size of the out-of-band buffers in bytes. */
    shared: number,
    parts: readonly ExplainedPart[],
    lines: readonly string[],
  );
  toString(): string;
}

/**
 * A part of a value that cannot be encoded. It prints like Ray's class of this name.
 *
 * @example
 * ```ts
 * const { failures } = inspectSerializability({ later: Promise.resolve(1) }, { stream: null });
 * console.log(failures[0]?.path); // "$.later"
 * ```
 */
export declare class FailTuple {
  /** The name of the property or captured variable, or the index. */
  readonly name: string;
  /** The path in the value: `$.workers[3].lock`. */
  readonly path: string;
  readonly obj: unknown;
  /** The object that contains it; undefined for the value itself. */
  readonly parent: unknown;
  /** Why it can't be encoded, and how to fix that. */
  readonly reason: string;
  constructor(
    /** The name of the property or captured variable, or the index. */
    name: string,
    /** The path in the value: `$.workers[3].lock`. */
    path: string,
    obj: unknown,
    /** The object that contains it; undefined for the value itself. */
    parent: unknown,
    /** Why it can't be encoded, and how to fix that. */
    reason: string,
  );
  toString(): string;
}

/** The options of `inspectSerializability`. */
export interface InspectOptions {
  /** The name of the value in the output. Default: `value`. */
  name?: string;
  /** Maximum depth of the printed tree. It does not limit the search. Default: 3. */
  depth?: number;
  /**
   * Checks functions and unregistered classes as source text, like `encode`'s `code` option. Default: true, because
   * captured variables are a common cause of failures.
   */
  code?: boolean;
  /** Accepts store refs, as `Store.put` does. Default: true. */
  references?: boolean;
  /** Where to print the report, or null for no output. Default: `console`. */
  stream?: {
    write(text: string): unknown;
  } | null;
}

/** The name of a class or function in messages: its registered name, or its name among the exports of a module. */
export interface Name {
  readonly name: string;
  /** The registered specifier of the module; null for a name from `register`. */
  readonly module: string | null;
}

/**
 * The name of a class or function that is not registered in this process. It encodes back to the same name.
 *
 * @example `const names = (value: unknown) => (value instanceof OpaqueName ? [value.name] : []);`
 */
export declare class OpaqueName implements Name {
  readonly name: string;
  readonly module: string | null;
  constructor(name: string, module: string | null);
}

/**
 * An object whose class is not registered in this process. It encodes back to the same bytes.
 *
 * @example
 * ```ts
 * const value = decode(bytes, { unknown: "keep" });
 * if (value instanceof OpaqueValue) console.log(value.class.name, value.parts);
 * ```
 */
export declare class OpaqueValue {
  /** The name of its class, or of the function that builds it. */
  readonly class: Name;
  /** Its MessagePack extension type. */
  readonly type: number;
  /** The extension's parts, including the class. For an instance: null, the class, then keys and values. */
  readonly parts: readonly unknown[];
  /** Its subclass and extra properties (extension type 11), or null. */
  around: readonly unknown[] | null;
  constructor(type: number, name: Name, parts: readonly unknown[]);
}

/**
 * Maps store refs to indexes in a table that the caller maintains.
 *
 * @example
 * ```ts
 * const refs: object[] = [];
 * const references: ReferenceEncoder = { index: reference => refs.push(reference) - 1 };
 * decode(encode([ref], { references }), { references: refs });
 * ```
 */
export interface ReferenceEncoder {
  /**
   * Returns the index of a reference in the decoder's table, 0 to 2^32 - 1. It must return the same index for the same
   * reference.
   */
  index(reference: object): number;
}

/**
 * Controls how the class and function names in a message are resolved.
 *
 * @example `decode(bytes, { unknown: "keep", resolve: ({ name }) => (name === "Point" ? class Point {} : undefined) });`
 */
export interface ResolveOptions {
  /** Called for names that are neither registered nor exported by a loaded module. Return undefined if the name is unknown. Default: none. */
  resolve?: (name: Name) => Callable | undefined;
  /**
   * Specifiers of the modules that the decoder may import: as the sender registered them, or any that export a class
   * with an automatic name. Relative ones resolve against the working directory. Default: none, because importing runs code.
   */
  imports?: readonly string[];
  /**
   * What to do with instances of unknown classes: `"refuse"` throws a DecodeError that names the class, and `"keep"`
   * returns an OpaqueValue, which encodes back to the same bytes. Default: `"refuse"`.
   */
  unknown?: "refuse" | "keep";
  /**
   * Looks up automatic names among the loaded modules, as a store does. The message then chooses which exported classes
   * its objects get, so enable it only for trusted senders. Default: false.
   */
  automaticNames?: boolean;
}

/** The result of `inspectSerializability`. */
export interface Serializability {
  /** Whether it can be encoded with these options. With those of a default store, `needsCode` must be empty too. */
  readonly ok: boolean;
  /** The parts that cannot be encoded, in the order of encoding; at most 1,000. */
  readonly failures: readonly FailTuple[];
  /** The parts that can be encoded only with `code: true`, or after `register`. */
  readonly needsCode: readonly FailTuple[];
}

/**
 * Converts instances of a class to encodable data and back.
 *
 * @example
 * ```ts
 * const serializer: Serializer<Date, number> = {
 *   serialize: date => date.getTime(),
 *   deserialize: time => new Date(time),
 * };
 * ```
 */
export interface Serializer<T = unknown, D = unknown> {
  /** Returns any encodable value that represents `object`. May be called more than once per message. */
  serialize(object: T): D;
  /**
   * Rebuilds the object. If `data` refers to an object that contains this one, that object is still incomplete: store
   * the reference and read it later. `type` is the original class if registered, otherwise the serializer's class.
   */
  deserialize(data: D, type: Class<T>): T;
  /** The name of the class in messages, if `register` has not named it. Default: the class's own name. */
  name?: string;
}

/**
 * Declares the outer variables of a function or class, so that its code can be encoded:
 * `capture(fn, () => ({ a, b }))`. Each encoding calls the thunk for the current values. The thunk may return the
 * function itself, too.
 *
 * Decoded functions with the same thunk share their variables, as closures do. Functions with different thunks share
 * only the objects in them. `shared` declares variables of an outer scope that other functions use, too.
 *
 * An arrow function that uses the outer `this` declares it as well: `() => ({ this: this })`.
 *
 * @param shared the thunk of an enclosing scope, or the result of `scope`
 * @returns the function
 * @throws InvalidArgumentError if an argument is not a function
 * @example
 * ```ts
 * const rate = 0.19;
 * const gross = capture((net: number) => net * (1 + rate), () => ({ rate }));
 * const bytes = encode(gross, { code: true });
 * ```
 */
export declare function capture<F extends Function>(fn: F, captures: Captures, shared?: Captures): F;

/**
 * Decodes a message.
 *
 * @throws DecodeError for an invalid message; TypeError if `bytes` is not a Uint8Array; InvalidArgumentError for an
 * invalid option.
 * @example `console.log(decode(encode(new Map([["a", 1n]])))); // Map(1) { "a" => 1n }`
 */
export declare function decode(bytes: Uint8Array, options?: DecodeOptions): unknown;

/**
 * Removes the serializer of a class, if it has one.
 *
 * @example
 * ```ts
 * class Angle {}
 * deregisterSerializer(Angle);
 * ```
 */
export declare function deregisterSerializer(type: Class): void;

/**
 * Encodes a value. The message is MessagePack, with extension types for what MessagePack lacks.
 *
 * @throws EncodeError if part of the value can't be encoded; TypeError for conflicting options; InvalidArgumentError
 * for an invalid option; any error thrown by a getter.
 * @example
 * ```ts
 * import { writeFile } from "node:fs/promises";
 * await writeFile("rows.bin", encode({ rows, made: new Date() }));
 * ```
 */
export declare function encode(value: unknown, options?: EncodeOptions): Uint8Array<ArrayBuffer>;

/**
 * Like `encode`, but also accepts Blobs and Files, and awaits their bytes. Later mutations don't affect the result.
 *
 * @throws the errors of `encode`, as a rejection; EncodeError if a Blob cannot be read, with the original error as
 * `cause`.
 * @example `const bytes = await encodeAsync({ file: new File(["a,b"], "table.csv") });`
 */
export declare function encodeAsync(value: unknown, options?: EncodeOptions): Promise<Uint8Array<ArrayBuffer>>;

/**
 * Encodes a value, and returns how each of its parts was encoded and how many bytes it takes.
 *
 * @throws EncodeError if the value cannot be encoded; `inspectSerializability` returns all reasons
 * @example
 * ```ts
 * console.log(`${explain({ rows, label: "raw" })}`);
 * ```
 */
export declare function explain(value: unknown, options?: ExplainOptions): Explanation;

/**
 * Finds all parts of a value that cannot be encoded, and the reasons; `encode` stops at the first. It checks
 * containers, members of instances, captured variables and static members of classes. It prints a tree like
 * `ray.util.inspect_serializability`.
 *
 * @example `inspectSerializability({ later: Promise.resolve(1) }); // prints the reason`
 */
export declare function inspectSerializability(value: unknown, options?: InspectOptions): Serializability;

/**
 * Gives a class or function a name for messages, which takes precedence over that of its export. Both sides must use the same name; the
 * class's own name does not matter. A value can have several names: encoders use the first, and decoders accept all. A
 * reloaded module may register its names again, after which old instances decode as the new classes.
 *
 * A message can construct a registered class or call a registered function with any arguments, so register only safe
 * ones.
 *
 * @throws InvalidArgumentError if the name belongs to another value, or the value is not a class or function.
 * @example
 * ```ts
 * class Point {
 *   constructor(readonly x: number) {}
 * }
 * register("Point", Point);
 * console.log(decode(encode(new Point(1)))); // Point { x: 1 }
 * ```
 */
export declare function register<T extends Callable>(name: string, value: T): T;

/**
 * Registers all classes and functions that a module exports: `registerModule("app/shapes", await
 * import("./shapes.ts"))`. The specifier is only a name, which must be the same on both sides. Registering a module
 * again replaces its names.
 *
 * @example `registerModule("app/shapes", { Circle: class Circle {} });`
 */
export declare function registerModule(specifier: string, namespace: object): void;

/**
 * Sets the serializer of a class and its subclasses for this process. A second call replaces the first. An instance of
 * a subclass is refused if `deserialize` would return another class. A subclass can have its own serializer or reduce
 * method.
 *
 * The class must have the same name in the decoding process. That is its name from `register` if it has one, otherwise
 * `serializer.name`, otherwise the class's own name.
 *
 * @throws InvalidArgumentError if an argument is invalid, or the name belongs to another class.
 * @example
 * ```ts
 * class Angle {
 *   constructor(readonly degrees: number) {}
 * }
 * registerSerializer(Angle, { serialize: angle => angle.degrees, deserialize: degrees => new Angle(degrees) });
 * ```
 */
export declare function registerSerializer<T, D>(type: Class<T>, serializer: Serializer<T, D>): void;

/**
 * Declares a scope for `capture`: the variables of a thunk, inside those of an outer one.
 *
 * @example
 * ```ts
 * let count = 0;
 * const counter = scope(() => ({ count }));
 * const next = capture(() => ++count, counter);
 * ```
 */
export declare function scope(captures: Captures, outer?: Captures): Captures;

/**
 * Removes a name that `register` added, if it exists.
 *
 * @example `unregister("Point");`
 */
export declare function unregister(name: string): void;

/**
 * Removes the names that `registerModule` added, if there are any.
 *
 * @example `unregisterModule("app/shapes");`
 */
export declare function unregisterModule(specifier: string): void;

/** How a part of a value was encoded; see `ExplainedPart.how`. */
type How = "copied" | "shared" | "reducer" | "code" | "reference" | "again";

export {};

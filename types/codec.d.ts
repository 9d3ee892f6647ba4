// The public API of plasmid-store/codec, written by `bun run types`.

import type { PlasmidError } from "./index.js";

/**
 * A class or a function.
 *
 * @example `const callable: Callable = Date;`
 */
export type Callable = ((...args: never[]) => unknown) | (abstract new (...args: never[]) => unknown);

/**
 * Returns the current values of a function's outer variables, by name.
 *
 * @example `const captures: Captures = () => ({ rows });`
 */
export type Captures = () => object;

/**
 * A class, abstract or not.
 *
 * @example `const type: Class<Date> = Date;`
 */
export type Class<T = unknown> = abstract new (...args: never[]) => T;

/**
 * The bytes are not a valid message, or this decoder does not know their version, type or class.
 *
 * @example `decode(Uint8Array.of(0xc1)); // throws a DecodeError`
 */
export declare class DecodeError extends PlasmidError {
  /** The offset of the fault in the message, in bytes. */
  readonly offset: number;
  /** The path of the member that contains the fault: `$.rows[3]`. */
  readonly path: string;
  constructor(message: string, offset: number, path: string, options?: ErrorOptions);
}

/**
 * The options of `decode`.
 *
 * @example `decode(bytes, { maxDepth: 100, maxElements: 1_000_000 });`
 */
export interface DecodeOptions extends DecoderOptions {
  /**
   * The `buffers` of `encode`, or copies of them, as ArrayBuffers or Uint8Arrays. The decoded typed arrays are views of them. Default: none.
   */
  buffers?: ArrayLike<ArrayBufferLike | Uint8Array>;
  /** The references, by the indexes in the message. Default: none. */
  references?: ArrayLike<unknown>;
  /** The `shared` list of `encode`. Default: none. */
  shared?: ArrayLike<SharedArrayBuffer>;
}

/**
 * Decodes many messages with the same options. An error in one message does not affect the next.
 *
 * If a getter in the given tables calls the same decoder, another decoder handles that call.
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
   * Decodes the message in `source[start, end)`. The value has no views of `source`, only of `buffers`. The decoder keeps a reference to
   * `source`, because the next message is often in the same memory.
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
 * The options of a `Decoder`. The limits are for untrusted messages. Without them, memory is still in proportion to the message.
 *
 * @example `const decoder = new Decoder({ maxDepth: 100, unknown: "keep" });`
 */
export interface DecoderOptions extends ResolveOptions {
  /** The greatest depth of nested containers. Default: no limit; the size of the stack does not matter. */
  maxDepth?: number;
  /** The greatest number of elements in all containers together; keys and values of maps count separately. Default: no limit. */
  maxElements?: number;
  /** The greatest number of resizable buffers. Default: 4096, because creating one takes as long as copying 100 KB. */
  maxResizable?: number;
  /**
   * The greatest estimated time for values whose cost grows faster than their size, in milliseconds. Examples are RegExps with many named
   * groups, Headers with many names, and URLs with long hosts that are not ASCII. Default: 100, plus 0.5 for each KB of the message.
   */
  maxWorkMs?: number;
  /**
   * Evaluates the source text of functions and classes in the message, which can run any code in this process. Use it only for trusted
   * senders. Default: false; such a message is then an error.
   */
  code?: boolean;
  /** The SharedArrayBuffers, by the indexes in the message. Default: none. */
  shared?: ArrayLike<SharedArrayBuffer>;
}

/**
 * A value cannot be encoded. The message names the member, its type and a solution.
 *
 * @example `encode({ later: Promise.resolve(1) }); // throws an EncodeError`
 */
export declare class EncodeError extends PlasmidError {
  /** The path of the member in the value: `$.workers[3].lock`. */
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
export interface EncodeOptions {
  /**
   * With this list, `encode` does not copy large buffers. It adds views of the value's own memory to the list, and `decode` needs the same
   * buffers in the same order. Several messages can share a list, which keeps its elements; then each of them needs the whole list. Default: none.
   */
  buffers?: Uint8Array[];
  /** The smallest size of a large buffer in bytes. Default: 512. It has no effect without `buffers`. */
  bufferThreshold?: number;
  /**
   * Called with each large buffer; false keeps the buffer in the message. It may get a buffer twice, and must then return the same. It has
   * no effect without `buffers`. Default: no filter.
   */
  bufferFilter?: (bytes: Uint8Array) => boolean;
  /** Numbers the references to objects of a store. Default: none; such references are then errors. */
  references?: ReferenceEncoder;
  /**
   * Uses only the types of the MessagePack specification, for readers in other languages. Default: false.
   *
   * Values without such a type are errors: undefined, holes, Sets, most typed arrays, classes and cycles. Shared objects are repeated. A Map
   * becomes a map, a BigInt of up to 64 bits an integer, an ArrayBuffer a bin. The option excludes `buffers`, `references` and `code`.
   */
  standard?: boolean;
  /**
   * Encodes functions and classes as their source text, which a decoder with the same option evaluates. `capture` declares the variables
   * that they use. Default: false.
   */
  code?: boolean;
  /** Encodes the stacks of errors, as structured clone does. Default: true. */
  errorStacks?: boolean;
  /**
   * Encodes errors of classes without a registered name as the nearest class of the engine, with their names and properties. Default: false;
   * they are then errors.
   */
  plainErrors?: boolean;
  /**
   * With this list, `encode` adds SharedArrayBuffers to it, and `decode` needs the same ones. They stay shared between the threads of a
   * process. Default: none; they are then errors.
   */
  shared?: SharedArrayBuffer[];
}

/**
 * Encodes many values with the same options. It reuses its memory for each call.
 *
 * If a getter in the value calls the same encoder, another encoder handles that call.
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
  /** Whether references may be written. */
  acceptReferences: boolean;
  /** Whether functions and classes may be written by value. */
  readonly code: boolean;
  /** Whether errors keep their stacks. */
  readonly errorStacks: boolean;
  /** Whether errors of classes without a name become those of the nearest class of the engine. */
  readonly plainErrors: boolean;
  #private;
  constructor(options?: EncoderOptions);
  /**
   * Encodes a value into new memory. Sets `buffers` and `references`.
   *
   * @throws EncodeError if a part of the value cannot be encoded; the errors of getters.
   * @example `const message = new Encoder().encode([1, 2]);`
   */
  encode(value: unknown): Uint8Array<ArrayBuffer>;
  /**
   * Encodes a value to the start of `target`, and is fastest with the same `target` each time. Sets `buffers` and `references`.
   *
   * @returns the length of the message. -1 if it does not fit, which leaves `target` undefined, or if this encoder is in use: call `encode`
   * then.
   * @throws the errors of `encode`
   * @example
   * ```ts
   * const memory = new Uint8Array(1000);
   * const length = new Encoder().encodeInto([1, 2], memory);
   * ```
   */
  encodeInto(value: unknown, target: Uint8Array): number;
}

/**
 * The options of an `Encoder`.
 *
 * @example `const encoder = new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });`
 */
export interface EncoderOptions {
  /**
   * Buffers of at least this many bytes are added to `encoder.buffers`, not copied. Default: 512. `Infinity` keeps all buffers in the
   * message.
   */
  bufferThreshold?: number;
  /** Called with each large buffer, perhaps twice; false keeps the buffer in the message. Default: no filter. */
  bufferFilter?: (bytes: Uint8Array) => boolean;
  /** Accepts references, and lists them in `encoder.references`. Default: false. */
  acceptReferences?: boolean;
  /** Numbers the references; replaces `encoder.references`. Default: the order in that list. */
  references?: ReferenceEncoder;
  /** Encodes functions and classes without a registered name as source text. Default: false. */
  code?: boolean;
  /** Encodes the stacks of errors, as structured clone does. Default: true. */
  errorStacks?: boolean;
  /**
   * Encodes errors of classes without a registered name as the nearest class of the engine, with their names and properties. Default: false;
   * they are then errors.
   */
  plainErrors?: boolean;
  /** Receives the SharedArrayBuffers, which cannot leave their process. Default: none; they are then errors. */
  shared?: SharedArrayBuffer[];
}

/**
 * The options of `explain`.
 *
 * @example
 * ```ts
 * console.log(`${explain({ rows }, { depth: 1 })}`);
 * ```
 */
export interface ExplainOptions {
  /** The smallest size of a buffer that is shared, not copied, in bytes. Default: 512. */
  bufferThreshold?: number;
  /** Encodes functions and classes as source text. Default: false. */
  code?: boolean;
  /** The number of levels in the result. Default: 4. */
  depth?: number;
  /** The number of parts in each level. Default: 10. */
  items?: number;
}

/**
 * The encoding of one part of a value.
 *
 * @example `const largest = explain({ rows }).parts.toSorted((a, b) => b.bytes - a.bytes)[0];`
 */
export interface ExplainedPart {
  readonly path: string;
  /** A short description: `Float64Array(1000)`, `object, 3 properties`. */
  readonly type: string;
  /**
   * `shared`: its bytes are out of band, without a copy. `reducer`: a reduce method or serializer converts it. `code`: source text.
   * `reference`: a name or a ref. `again`: a repeated object. `copied`: all other parts.
   */
  readonly how: How;
  /** Its size in the message in bytes, with all its parts. */
  readonly bytes: number;
  /** Its size out of band in bytes, with all its parts. */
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
  /** The size of the buffers out of band in bytes. */
  readonly shared: number;
  readonly parts: readonly ExplainedPart[];
  #private;
  constructor(
    /** The size of the message in bytes. */
    bytes: number,
    /** The size of the buffers out of band in bytes. */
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
  /** The reason, and a solution. */
  readonly reason: string;
  constructor(name: string, path: string, obj: unknown, parent: unknown, reason: string);
  toString(): string;
}

/**
 * The options of `inspectSerializability`.
 *
 * @example `inspectSerializability({ rows }, { name: "features", depth: 1 });`
 */
export interface InspectOptions {
  /** The name of the value in the output. Default: `value`. */
  name?: string;
  /** The number of levels in the output. It does not limit the search. Default: 3. */
  depth?: number;
  /**
   * Checks functions and unnamed classes as source text, like the option of `encode`. Default: true, because their captured variables are a
   * common reason of failures.
   */
  code?: boolean;
  /** Accepts references to objects of a store, as stores do. Default: true. */
  references?: boolean;
  /** Receives the output; null: no output. Default: `console`. */
  stream?: {
    write(text: string): unknown;
  } | null;
}

/**
 * The name of a class or function in messages: its registered name, or its name among the exports of a module.
 *
 * @example `const resolve = ({ name }: Name) => (name === "Point" ? class Point {} : undefined);`
 */
export interface Name {
  readonly name: string;
  /** The registered specifier of the module; null for a name from `register`. */
  readonly module: string | null;
}

/**
 * The name of a class or function that is not registered here. Encoding it gives the same name again.
 *
 * @example `const names = (value: unknown) => (value instanceof OpaqueName ? [value.name] : []);`
 */
export declare class OpaqueName implements Name {
  readonly name: string;
  readonly module: string | null;
  constructor(name: string, module: string | null);
}

/**
 * An object whose class is not registered here. Encoding it gives the same bytes again.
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
  /** Its extension type (see docs/format.md). */
  readonly type: number;
  /** The parts of the extension, with the class. An instance has nil, the class, then its keys and values. */
  readonly parts: readonly unknown[];
  /** The parts of an extension of type 11 around it (docs/format.md): class, lock, flags and further properties; null without one. */
  around: readonly unknown[] | null;
  constructor(type: number, name: Name, parts: readonly unknown[]);
}

/**
 * Numbers references for a table of the caller.
 *
 * @example
 * ```ts
 * const refs: object[] = [];
 * const references: ReferenceEncoder = { index: reference => refs.push(reference) - 1 };
 * decode(encode([ref], { references }), { references: refs });
 * ```
 */
export interface ReferenceEncoder {
  /** Returns the index of a reference in the decoder's table, 0 to 2^32 - 1. It must return the same index for the same reference. */
  index(reference: object): number;
}

/**
 * The sources of the classes and functions that a message names.
 *
 * @example `decode(bytes, { unknown: "keep", resolve: ({ name }) => (name === "Point" ? class Point {} : undefined) });`
 */
export interface ResolveOptions {
  /** Called with names that are not registered. It returns undefined if it does not know them. Default: none. */
  resolve?: (name: Name) => Callable | undefined;
  /**
   * Modules that the decoder may import for a message, by the specifiers that the writer registered. Relative ones start at the working
   * directory. Default: none, because an import runs code.
   */
  imports?: readonly string[];
  /**
   * The result for objects of unknown classes. `"refuse"`: a DecodeError that names the class. `"keep"`: an OpaqueValue, which encodes to the
   * same bytes. Default: `"refuse"`.
   */
  unknown?: "refuse" | "keep";
}

/**
 * The result of `inspectSerializability`.
 *
 * @example `const { ok, failures } = inspectSerializability({ rows }, { stream: null });`
 */
export interface Serializability {
  readonly ok: boolean;
  /** The parts that cannot be encoded, in the order of encoding; at most 1,000. */
  readonly failures: readonly FailTuple[];
}

/**
 * Converts the objects of a class to data and back.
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
  /** Returns the data of an object, which can be any value that can be encoded. One message may call it more than once. */
  serialize(object: T): D;
  /**
   * Returns the object for the data. If the data refers to an object that contains this one, that object is not complete yet: keep it, and read
   * it later. `type` is the class of the original object if that has a name, otherwise the class with the serializer.
   */
  deserialize(data: D, type: Class<T>): T;
  /** The name of the class in messages, if `register` has not named it. Default: the class's own name. */
  name?: string;
}

/**
 * Declares the outer variables of a function or class, so that its code can be encoded: `capture(fn, () => ({ a, b }))`. Each encoding calls
 * the thunk for the current values. The thunk may return the function itself, too.
 *
 * Decoded functions with the same thunk share their variables, as closures do. Functions with different thunks share only the objects in
 * them. `shared` declares variables of an outer scope that other functions use, too.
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
 * @throws DecodeError if the bytes are not a valid message; TypeError if they are not a Uint8Array; InvalidArgumentError for a wrong option.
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
 * Encodes a value. Plain data becomes MessagePack; docs/format.md describes the extensions for all other values.
 *
 * @throws EncodeError if a part of the value cannot be encoded; TypeError if the options exclude each other; InvalidArgumentError for a wrong one; the errors of getters.
 * @example `await Bun.write("rows.bin", encode({ rows, made: new Date() }));`
 */
export declare function encode(value: unknown, options?: EncodeOptions): Uint8Array<ArrayBuffer>;

/**
 * Like `encode`, but also accepts Blobs and Files, whose bytes it awaits. The message has the value as it is at the call.
 *
 * @throws the errors of `encode`, as a rejection; EncodeError if a Blob cannot be read, with the original error as `cause`.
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
 * Finds all parts of a value that cannot be encoded, and the reasons; `encode` stops at the first. It checks containers, members of instances,
 * captured variables of functions and static members of classes. It prints a tree like `ray.util.inspect_serializability`.
 *
 * @example `inspectSerializability({ later: Promise.resolve(1) }); // prints the reason`
 */
export declare function inspectSerializability(value: unknown, options?: InspectOptions): Serializability;

/**
 * Registers a class or function under a name, so that messages can refer to it. Both sides must use the same name; the class's own name does
 * not matter. A value can have several names: messages use the first, and decoders accept all. A module that is evaluated again can register
 * its names again. They then refer to the new classes, also for objects of the old ones.
 *
 * A message can construct a registered class and call a registered function with any arguments, so register only safe ones.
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
 * Registers all classes and functions that a module exports: `registerModule("app/shapes", await import("./shapes.ts"))`. The specifier is
 * only a name, which must be the same on both sides. Registering a module again replaces its names.
 *
 * @example `registerModule("app/shapes", { Circle: class Circle {} });`
 */
export declare function registerModule(specifier: string, namespace: object): void;

/**
 * Sets the serializer of a class and its subclasses for this process. A second call replaces the first. A subclass can have its own serializer
 * or reduce method.
 *
 * The class must have the same name on the other side: that of `register`, or `name`, or the class's own.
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

/** The encoding of a part of a value. */
type How = "copied" | "shared" | "reducer" | "code" | "reference" | "again";

export {};

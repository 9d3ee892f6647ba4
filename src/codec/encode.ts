import { checkOptions, shown, warnOnce } from "../base/arguments.ts";
import { Blobs } from "./blobs.ts";
import { BufferList } from "./buffers/buffer-list.ts";
import { Encoder } from "./encoder.ts";
import { StandardWriter } from "./standard.ts";
import type { ReferenceEncoder } from "./tables/back-reference-writer.ts";
import { DEFAULT_BUFFER_THRESHOLD } from "./wire/constants.ts";
import { EncodeError } from "./wire/errors.ts";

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

/** Null while it is in use: an `encode` in a getter creates its own encoder. */
let spare: Encoder | null = null;
let spareApart: Encoder | null = null;

/**
 * Encodes a value. Plain data becomes MessagePack; docs/format.md describes the extensions for all other values.
 *
 * @throws EncodeError if a part of the value cannot be encoded; TypeError if the options exclude each other; InvalidArgumentError for a wrong one; the errors of getters.
 * @example `await Bun.write("rows.bin", encode({ rows, made: new Date() }));`
 */
export function encode(value: unknown, options?: EncodeOptions): Uint8Array<ArrayBuffer> {
  if (options !== undefined && options !== null) return encodeWith(value, options);
  const encoder = spare ?? new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });
  spare = null;
  try {
    return encoder.encode(value);
  } finally {
    spare = encoder;
  }
}

/**
 * Like `encode`, but also accepts Blobs and Files, whose bytes it awaits. The message has the value as it is at the call.
 *
 * @throws the errors of `encode`, as a rejection; EncodeError if a Blob cannot be read, with the original error as `cause`.
 * @example `const bytes = await encodeAsync({ file: new File(["a,b"], "table.csv") });`
 */
export async function encodeAsync(value: unknown, options?: EncodeOptions): Promise<Uint8Array<ArrayBuffer>> {
  const given = { ...checked(options ?? {}) };
  const blobs = new Blobs();
  const cloning = { ...given, keepsShared: true, keepsBuffers: given.buffers !== undefined };
  return blobs.run(value, value => encodeWith(value, given, blobs), cloning);
}

/** @internal Returns the bytes of `encodeAsync` without a copy of large buffers. Only a value with Blobs needs a promise. */
export function encodePieces(value: unknown): Uint8Array[] | Promise<Uint8Array[]> {
  const blobs = new Blobs();
  const toPieces = (value: unknown) => {
    const encoder = spare ?? new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });
    spare = null;
    encoder.attachment = blobs;
    try {
      return encoder.encodePieces(value);
    } finally {
      encoder.attachment = null;
      spare = encoder;
    }
  };
  return blobs.run(value, toPieces, { keepsBuffers: true });
}

// A list in the place of the options would get no buffers.
function checked(options: EncodeOptions): EncodeOptions {
  checkOptions(options, "{ buffers }");
  const { buffers, shared } = options;
  if (isList(buffers) && isList(shared)) return options;
  return { ...options, buffers: listOf("buffers", buffers), shared: listOf("shared", shared) };
}

function isList(list: unknown): boolean {
  return list === undefined || Array.isArray(list);
}

function listOf<T>(name: string, list: T[] | undefined): T[] | undefined {
  if (isList(list)) return list;
  warnOnce(name, () => `${name} is ${shown(list)}, and is ignored. Give an array, which gets them.`);
  return undefined;
}

function encodeWith(value: unknown, options: EncodeOptions, blobs: Blobs | null = null): Uint8Array<ArrayBuffer> {
  const { buffers, bufferFilter, references, code, errorStacks, plainErrors, shared } = checked(options);
  if (options.standard === true) {
    if (buffers === undefined && references === undefined && code !== true) return new StandardWriter().encode(value);
    throw new TypeError("`standard` excludes `buffers`, `references` and `code`, which need extensions");
  }
  const threshold = options.bufferThreshold ?? DEFAULT_BUFFER_THRESHOLD;
  const bufferThreshold = buffers === undefined ? Number.POSITIVE_INFINITY : threshold;
  if (buffers?.length === 0 && blobs === null && isBuffersOnly(options)) {
    return encodeApart(value, buffers, bufferThreshold);
  }
  const encoder = new Encoder({ bufferThreshold, bufferFilter, references, code, errorStacks, plainErrors, shared });
  encoder.attachment = blobs;
  const known = buffers?.length ?? 0;
  if (buffers !== undefined && known > 0) encoder.before = BufferList.of(buffers);
  const message = encoder.encode(value);
  // The value is encoded again once its Blobs were read.
  if (buffers !== undefined && blobs?.incomplete !== true) addTo(buffers, known, encoder.buffers);
  return message;
}

/** Adds the buffers of a message to the list, whose length was `known` when the message began. */
function addTo(buffers: Uint8Array[], known: number, added: readonly Uint8Array[]): void {
  if (added.length === 0) return;
  if (buffers.length !== known) {
    throw new EncodeError("a getter changed the list of `buffers` meanwhile; give it a list of its own", "$");
  }
  for (const buffer of added) buffers.push(buffer);
}

/** Whether a cached encoder can be used: all other options belong to the constructor. */
function isBuffersOnly({ bufferFilter, references, code, errorStacks, plainErrors, shared }: EncodeOptions): boolean {
  if (bufferFilter !== undefined || references !== undefined || shared !== undefined) return false;
  return code === undefined && errorStacks === undefined && plainErrors === undefined;
}

/** Encodes with a cached encoder, which must not keep the value's buffers. */
function encodeApart(value: unknown, buffers: Uint8Array[], bufferThreshold: number): Uint8Array<ArrayBuffer> {
  const encoder = spareApart ?? new Encoder();
  spareApart = null;
  encoder.bufferThreshold = bufferThreshold;
  try {
    const message = encoder.encode(value);
    addTo(buffers, 0, encoder.buffers);
    return message;
  } finally {
    encoder.buffers.length = 0;
    spareApart = encoder;
  }
}

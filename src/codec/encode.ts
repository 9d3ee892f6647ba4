import { asInvalid, checkOptions } from "../base/arguments.ts";
import { OptionNames } from "../base/option-names.ts";
import type { Size } from "../base/units/size.ts";
import { Blobs } from "./blobs.ts";
import { BufferList } from "./buffers/buffer-list.ts";
import { checkList, ENCODING_NAMES, Encoder, type EncoderOptions, thresholdOf } from "./encoder.ts";
import { StandardWriter } from "./standard.ts";
import type { ReferenceEncoder } from "./tables/back-reference-writer.ts";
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

const OPTION_NAMES = new OptionNames<EncodeOptions>("encode", { ...ENCODING_NAMES, buffers: 1, standard: "boolean" });

/** Cached encoder. Null while in use, so a reentrant `encode` from a getter creates its own. */
let cachedEncoder: Encoder | null = null;
/** Like `cachedEncoder`, for calls with options, which each call sets. */
let cachedOptionsEncoder: Encoder | null = null;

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
export function encode(value: unknown, options?: EncodeOptions): Uint8Array<ArrayBuffer> {
  if (options !== undefined && options !== null) return encodeWith(value, options);
  const encoder = cachedEncoder ?? new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });
  cachedEncoder = null;
  try {
    return encoder.encode(value);
  } finally {
    cachedEncoder = encoder;
  }
}

/**
 * Like `encode`, but also accepts Blobs and Files, and awaits their bytes. Later mutations don't affect the result.
 *
 * @throws the errors of `encode`, as a rejection; EncodeError if a Blob cannot be read, with the original error as
 * `cause`.
 * @example `const bytes = await encodeAsync({ file: new File(["a,b"], "table.csv") });`
 */
export async function encodeAsync(value: unknown, options?: EncodeOptions): Promise<Uint8Array<ArrayBuffer>> {
  const resolved = { ...validateOptions(options ?? {}) };
  const blobs = new Blobs();
  const cloning = { ...resolved, keepsShared: true, keepsBuffers: resolved.buffers !== undefined };
  return blobs.run(value, value => encodeWith(value, resolved, blobs), cloning);
}

/** @internal Like `encodeAsync`, but returns chunks that alias large buffers. Synchronous unless there are Blobs. */
export function encodePieces(value: unknown): Uint8Array[] | Promise<Uint8Array[]> {
  const blobs = new Blobs();
  const toPieces = (value: unknown) => {
    const encoder = cachedEncoder ?? new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });
    cachedEncoder = null;
    encoder.attachment = blobs;
    try {
      return encoder.encodePieces(value);
    } finally {
      encoder.attachment = null;
      cachedEncoder = encoder;
    }
  };
  return blobs.run(value, toPieces, { keepsBuffers: true });
}

function validateOptions(options: EncodeOptions): EncodeOptions {
  checkOptions(options, "{ buffers }", OPTION_NAMES, true);
  checkList(options.buffers, "buffers");
  return options;
}

function encodeWith(value: unknown, options: EncodeOptions, blobs: Blobs | null = null): Uint8Array<ArrayBuffer> {
  const { buffers, bufferFilter, references, code, errorStacks, plainErrors, shared, automaticNames } =
    validateOptions(options);
  if (options.standard === true) {
    if (buffers === undefined && references === undefined && code !== true) return new StandardWriter().encode(value);
    throw asInvalid(
      new TypeError("`standard` can't be combined with `buffers`, `references` or `code`, which need extensions"),
    );
  }
  const threshold = thresholdOf(options.bufferThreshold);

  const startLength = buffers?.length ?? 0;
  // Only the constructor can set these options.
  const isCached =
    shared === undefined &&
    (bufferFilter ?? references ?? code ?? errorStacks ?? plainErrors ?? automaticNames) === undefined;
  const encoder =
    (isCached && cachedOptionsEncoder) ||
    new Encoder({ bufferFilter, references, code, errorStacks, plainErrors, shared, automaticNames });
  if (isCached) cachedOptionsEncoder = null;
  try {
    encoder.bufferThreshold = buffers === undefined ? Number.POSITIVE_INFINITY : threshold;
    encoder.identity = options.identity !== false;
    encoder.attachment = blobs;
    if (startLength > 0) encoder.before = BufferList.of(buffers!);
    const message = encoder.encode(value);
    // A message with Blob placeholders is discarded, and the value is encoded again after the reads.
    if (buffers !== undefined && blobs?.incomplete !== true) appendBuffers(buffers, startLength, encoder.buffers);
    return message;
  } finally {
    // A cached encoder must retain nothing of the caller's.
    encoder.attachment = encoder.before = null;
    if (encoder.buffers.length > 0) encoder.buffers.length = 0;
    if (isCached) cachedOptionsEncoder = encoder;
  }
}

/** Appends a message's buffers to the caller's list. `startLength` is the list's length when encoding began. */
function appendBuffers(buffers: Uint8Array[], startLength: number, added: readonly Uint8Array[]): void {
  if (added.length === 0) return;
  if (buffers.length !== startLength) {
    throw new EncodeError("a getter modified `buffers` during encoding; use a separate list in the getter", "$");
  }
  for (const buffer of added) buffers.push(buffer);
}

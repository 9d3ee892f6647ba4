import { KIND_UINT8 } from "./buffers/typed-array.ts";
import { findHidden } from "./graph/hidden.ts";
import { hasTextsBeyond } from "./graph/text-bytes.ts";
import { explainRevoked, isAboutHidden, isAboutRemoved } from "./graph/unsupported-value.ts";
import { ValueWriter } from "./graph/value-writer.ts";
import type { ReferenceEncoder } from "./tables/back-reference-writer.ts";
import { writeInline } from "./types/view-forms.ts";
import { isPlainBytes } from "./types/views.ts";
import * as c from "./wire/constants.ts";
import { EncodeError } from "./wire/errors.ts";
import { FULL } from "./wire/output.ts";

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
export class Encoder extends ValueWriter {
  /** Buffers of at least this many bytes are added to `buffers`, not copied. */
  declare bufferThreshold: number;
  /** The large buffers of the last value, which the decoder needs. Valid until the next call. */
  declare buffers: Uint8Array[];
  /** The references in the last value, which the decoder needs. Valid until the next call. */
  declare references: object[];
  /** Whether references may be written. */
  acceptReferences: boolean;
  /** Whether functions and classes may be written by value. */
  readonly code: boolean;
  /** Whether errors keep their stacks. */
  readonly errorStacks: boolean;
  /** Whether errors of classes without a name become those of the nearest class of the engine. */
  readonly plainErrors: boolean;
  /** @internal Where SharedArrayBuffers go. */
  readonly shared: SharedArrayBuffer[] | null;
  private readonly options: EncoderOptions | undefined;
  private active = false;

  constructor(options?: EncoderOptions) {
    super(hasTextsBeyond);
    this.bufferThreshold = options?.bufferThreshold ?? c.DEFAULT_BUFFER_THRESHOLD;
    this.bufferFilter = options?.bufferFilter ?? null;
    this.acceptReferences = options?.acceptReferences ?? options?.references !== undefined;
    this.code = options?.code === true;
    this.errorStacks = options?.errorStacks !== false;
    this.plainErrors = options?.plainErrors === true;
    this.shared = options?.shared ?? null;
    this.options = options;
    this.referenceEncoder = options?.references ?? null;
  }

  /**
   * Encodes a value into new memory. Sets `buffers` and `references`.
   *
   * @throws EncodeError if a part of the value cannot be encoded; the errors of getters.
   * @example `const message = new Encoder().encode([1, 2]);`
   */
  encode(value: unknown): Uint8Array<ArrayBuffer> {
    if (this.active) return this.encodeAside(value);
    if (this.fixed) this.useOwn();
    try {
      return this.takeMessage(this.run(value));
    } finally {
      this.recycle();
    }
  }

  /** @internal Like `encode`, but returns the message in pieces. Those of large buffers are views of the value. */
  encodePieces(value: unknown): Uint8Array[] {
    if (this.active) return [this.encodeAside(value)];
    if (this.fixed) this.useOwn();
    try {
      return this.takePieces(this.run(value));
    } finally {
      this.recycle();
    }
  }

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
  encodeInto(value: unknown, target: Uint8Array): number {
    if (this.active) return -1;
    this.useTarget(target);
    try {
      return this.run(value);
    } catch (error) {
      if (error === FULL) return -1;
      throw error;
    }
  }

  /**
   * Like `encodeInto`, but returns a message that does not fit. Its bytes are valid until the next call. It reads the value only once, so
   * getters run once.
   *
   * @internal
   */
  encodeIntoOwn(value: unknown, target: Uint8Array): number | Uint8Array {
    if (this.active) return this.encodeAside(value);
    this.useTarget(target);
    this.mayOverflow = true;
    try {
      const end = this.run(value);
      return this.fixed ? end : this.bytes.subarray(0, end);
    } finally {
      this.endOverflow();
    }
  }

  private run(value: unknown): number {
    if (ArrayBuffer.isView(value) && isPlainBytes(value) && value.length < this.bufferThreshold)
      return this.writeOnlyBytes(value);
    try {
      return this.attempt(value);
    } catch (error) {
      if (!(error instanceof EncodeError)) throw error;
      if (isAboutHidden(error)) this.hidden = findHidden(this, value);
      // The first read of `os.cpus()` replaces a function by data.
      if (this.hidden === null && !isAboutRemoved(error)) throw error;
    }
    // The refused values are reached through hidden properties alone, so these are left out. Or they are gone.
    this.ownChunks.clear();
    try {
      return this.attempt(value);
    } finally {
      this.hidden = null;
    }
  }

  /** Writes a message that is only bytes. It needs no numbers and no extents, which take most of the time of a short one. */
  private writeOnlyBytes(bytes: Uint8Array): number {
    this.openTables();
    this.closeTables();
    this.headBytes = 0;
    return writeInline(this, KIND_UINT8, bytes, 0);
  }

  private attempt(value: unknown): number {
    this.active = true;
    this.root = value;
    this.areTextsCounted = false;
    this.openTables();
    try {
      let end = this.write(value, 0, 0);
      if (this.states !== null && this.needsSecondPass()) {
        this.forgetObjects();
        this.openTables();
        this.ownChunks.clear();
        end = this.write(value, 0, 0);
      }
      if (this.usedRanges.unsettled) end = this.rewriteViews(end);
      this.headBytes = 0;
      return this.refersBack ? this.wrapGraph(end) : end;
    } catch (error) {
      throw (error instanceof TypeError ? explainRevoked(this, value, error) : null) ?? error;
    } finally {
      this.active = false;
      this.states = null;
      this.root = undefined;
      this.closeTables();
    }
  }

  private encodeAside(value: unknown): Uint8Array<ArrayBuffer> {
    const { bufferThreshold, acceptReferences } = this;
    const other = new Encoder({ ...this.options, bufferThreshold, acceptReferences });
    other.attachment = this.attachment;
    other.copiesShared = this.copiesShared;
    const message = other.encode(value);
    this.buffers = other.buffers;
    this.references = other.references;
    return message;
  }
}

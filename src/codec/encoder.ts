import { KIND_UINT8 } from "./buffers/typed-array.ts";
import { findHidden } from "./graph/hidden.ts";
import { stringsExceed } from "./graph/string-bytes.ts";
import { explainRevoked, isHiddenValueError, isRemovedValueError } from "./graph/unsupported-value.ts";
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
   * Minimum size in bytes of a buffer that goes into `encoder.buffers`. Default: 512; `Infinity` copies all buffers.
   */
  bufferThreshold?: number;
  /** Called for each large buffer, possibly twice; return false to copy it into the message. Default: no filter. */
  bufferFilter?: (bytes: Uint8Array) => boolean;
  /** Accepts store refs and lists them in `encoder.references`. Default: false. */
  acceptReferences?: boolean;
  /** Assigns indexes to store refs. Default: their position in `encoder.references`. */
  references?: ReferenceEncoder;
  /** Encodes functions and classes without a registered name as source text. Default: false. */
  code?: boolean;
  /** Includes error stacks, as structured clone does. Default: true. */
  errorStacks?: boolean;
  /**
   * Encodes errors of unregistered classes as the nearest built-in error class, preserving their names and properties.
   * Default: false, which rejects them.
   */
  plainErrors?: boolean;
  /** Receives the value's SharedArrayBuffers, which can't leave their process. Default: none, which rejects them. */
  shared?: SharedArrayBuffer[];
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
export class Encoder extends ValueWriter {
  /** Buffers of at least this many bytes are added to `buffers`, not copied. */
  declare bufferThreshold: number;
  /** The large buffers of the last value, which the decoder needs. Valid until the next call. */
  declare buffers: Uint8Array[];
  /** The references in the last value, which the decoder needs. Valid until the next call. */
  declare references: object[];
  /** Whether store refs are accepted. */
  acceptReferences: boolean;
  /** Whether functions and classes may be encoded as source text. */
  readonly code: boolean;
  /** Whether errors keep their stacks. */
  readonly errorStacks: boolean;
  /** Whether errors of unregistered classes are encoded as the nearest built-in error class. */
  readonly plainErrors: boolean;
  /** @internal Receives the value's SharedArrayBuffers. */
  readonly shared: SharedArrayBuffer[] | null;
  private readonly options: EncoderOptions | undefined;
  private active = false;

  constructor(options?: EncoderOptions) {
    super(stringsExceed);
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
   * @throws EncodeError if part of the value can't be encoded; any error thrown by a getter.
   * @example `const message = new Encoder().encode([1, 2]);`
   */
  encode(value: unknown): Uint8Array<ArrayBuffer> {
    if (this.active) return this.encodeReentrant(value);
    if (this.fixed) this.useOwn();
    try {
      return this.takeMessage(this.run(value));
    } finally {
      this.recycle();
    }
  }

  /** @internal Like `encode`, but returns the message in chunks. Large buffers are aliased, not copied. */
  encodePieces(value: unknown): Uint8Array[] {
    if (this.active) return [this.encodeReentrant(value)];
    if (this.fixed) this.useOwn();
    try {
      return this.takePieces(this.run(value));
    } finally {
      this.recycle();
    }
  }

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
   * @internal Like `encodeInto`, but a message that does not fit is returned in the encoder's own memory, valid until
   * the next call. Avoids a second pass, so getters run once.
   */
  encodeIntoOwn(value: unknown, target: Uint8Array): number | Uint8Array {
    if (this.active) return this.encodeReentrant(value);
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
      if (isHiddenValueError(error)) this.hidden = findHidden(this, value);
      // Retry only if `hidden` lists properties to omit, or if the bad value vanished once read (as in `os.cpus()`).
      if (this.hidden === null && !isRemovedValueError(error)) throw error;
    }
    // Second attempt: each unsupported value has either disappeared or is in a property that `hidden` now omits.
    this.ownChunks.clear();
    try {
      return this.attempt(value);
    } finally {
      this.hidden = null;
    }
  }

  /** Fast path for a lone Uint8Array. Skips object and range tracking, which dominate the cost of a short message. */
  private writeOnlyBytes(bytes: Uint8Array): number {
    this.openTables();
    this.closeTables();
    this.headBytes = 0;
    return writeInline(this, KIND_UINT8, bytes, 0);
  }

  private attempt(value: unknown): number {
    this.active = true;
    this.root = value;
    this.stringsCounted = false;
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
      return this.hasBackReferences ? this.wrapGraph(end) : end;
    } catch (error) {
      throw (error instanceof TypeError ? explainRevoked(this, value, error) : null) ?? error;
    } finally {
      this.active = false;
      this.states = null;
      this.root = undefined;
      this.closeTables();
    }
  }

  private encodeReentrant(value: unknown): Uint8Array<ArrayBuffer> {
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

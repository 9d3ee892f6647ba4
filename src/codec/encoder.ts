import { checkOptions, showValue, warnOnce } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { type Size, tryParseSize } from "../base/units/size.ts";
import { AutomaticNames } from "./automatic/names.ts";
import { KIND_UINT8 } from "./buffers/typed-array.ts";
import type { Repairs } from "./context.ts";
import { ErrorCopier } from "./graph/error-copier.ts";
import { warnOfLosses } from "./graph/losses.ts";
import { findRepairs } from "./graph/repairs.ts";
import { stringsExceed } from "./graph/string-bytes.ts";
import { explainRevoked, removedValueErrors, repairableErrors } from "./graph/unsupported-value.ts";
import { ValueWriter } from "./graph/value-writer.ts";
import type { ReferenceEncoder } from "./tables/back-reference-writer.ts";
import { writeInline } from "./types/view-encodings.ts";
import { isPlainBytes } from "./types/views.ts";
import * as c from "./wire/constants.ts";
import { EncodeError, withCallerStack } from "./wire/errors.ts";
import type { MessageFormat } from "./wire/header.ts";
import { FULL } from "./wire/output.ts";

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
   * The newest message format to write. Format 1 is larger and slower, but every release can read it. A message
   * that gains nothing from format 2 has format 1 anyway. Default: 2.
   */
  format?: MessageFormat;
  /**
   * Preserves shared objects and cycles. With false, encoding is faster, but an object that occurs twice is written
   * twice, and a cycle is rejected. Functions and ArrayBuffers always keep their identity. Default: true.
   */
  identity?: boolean;
}

/** The options that `Encoder` and `encode` have in common. */
export const ENCODING_NAMES = {
  bufferThreshold: 1,
  bufferFilter: 1,
  references: 1,
  code: 1,
  automaticNames: 1,
  errorStacks: 1,
  plainErrors: 1,
  shared: 1,
  format: 1,
  identity: 1,
} as const;

const OPTION_NAMES = new OptionNames<EncoderOptions>("Encoder", { ...ENCODING_NAMES, acceptReferences: 1 });

/** @internal Is notified of the messages of all encoders. */
export interface EncodeObserver {
  started(value: unknown): void;
  encoded(message: Uint8Array, buffers: readonly Uint8Array[]): void;
  /** The message did not fit the target of `encodeInto`. */
  outgrewBuffer(): void;
  failed(error: unknown): void;
}

let observer: EncodeObserver | undefined;

/** @internal Used by `PLASMID_CODEC_DEBUG`. */
export function observeEncoders(replacement: EncodeObserver): void {
  observer = replacement;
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
  /** The newest format that messages may have. */
  declare format: MessageFormat;
  /** Whether shared objects and cycles are preserved. */
  declare identity: boolean;
  /** Whether store refs are accepted. */
  acceptReferences: boolean;
  /** Whether functions and classes may be encoded as source text. */
  readonly code: boolean;
  /** Whether errors keep their stacks. */
  readonly errorStacks: boolean;
  /** Whether errors of unregistered classes are encoded as the nearest built-in error class. */
  readonly plainErrors: boolean;
  /** @internal */
  readonly automatic: AutomaticNames;
  /** @internal */
  readonly hintsClasses: boolean;
  /** @internal Receives the value's SharedArrayBuffers. */
  readonly shared: SharedArrayBuffer[] | null;
  private readonly options: EncoderOptions | undefined;
  private active = false;
  /** @internal False for trial encodings, which must not use up a warning. */
  warns = true;

  constructor(options?: EncoderOptions) {
    super(stringsExceed);
    checkOptions(options, "{ code: true }", OPTION_NAMES);
    this.bufferThreshold = thresholdOf(options?.bufferThreshold);
    this.bufferFilter = options?.bufferFilter ?? null;
    this.acceptReferences = options?.acceptReferences ?? options?.references !== undefined;
    this.code = options?.code === true;
    this.errorStacks = options?.errorStacks !== false;
    this.plainErrors = options?.plainErrors ?? !this.code;
    this.namesErrors = options?.plainErrors === true;
    this.automatic = new AutomaticNames(options?.automaticNames === true);
    this.hintsClasses = this.automatic.isEnabled && options?.plainErrors !== true;
    this.shared = options?.shared ?? null;
    this.format = checkFormat(options?.format);
    this.identity = options?.identity !== false;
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
    observer?.started(value);
    try {
      const message = this.takeMessage(this.run(value));
      observer?.encoded(message, this.buffers);
      return message;
    } catch (error) {
      observer?.failed(error);
      throw error;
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
    observer?.started(value);
    try {
      const end = this.run(value);
      observer?.encoded(target.subarray(0, end), this.buffers);
      return end;
    } catch (error) {
      if (error === FULL) {
        observer?.outgrewBuffer();
        return -1;
      }
      observer?.failed(error);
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
    this.mayOutgrow = true;
    observer?.started(value);
    try {
      const end = this.run(value);
      observer?.encoded(this.bytes.subarray(0, end), this.buffers);
      return this.fixed ? end : this.bytes.subarray(0, end);
    } catch (error) {
      observer?.failed(error);
      throw error;
    } finally {
      this.endOutgrowing();
    }
  }

  private run(value: unknown): number {
    if (ArrayBuffer.isView(value) && isPlainBytes(value) && value.length < this.bufferThreshold)
      return this.writeOnlyBytes(value);
    this.automatic.reset();
    try {
      return this.attempt(value);
    } catch (error) {
      return this.recover(value, error);
    }
  }

  private recover(value: unknown, error: unknown): number {
    const { automatic } = this;
    try {
      return this.repair(value, error);
    } catch (error) {
      const hasUnusedNames = automatic.isSuspended || (this.code && automatic.isEnabled && !automatic.isForced);
      // Nobody sees the errors of a trial encoding.
      if (!(hasUnusedNames && error instanceof EncodeError)) throw this.warns ? withCallerStack(error) : error;
    }
    automatic.force();
    this.ownChunks.clear();
    try {
      return this.attempt(value);
    } catch (error) {
      return this.recover(value, error);
    }
  }

  /** Encodes a value again after `error`, if each unsupported part has either disappeared or can be left out. */
  private repair(value: unknown, error: unknown): number {
    if (!(error instanceof EncodeError)) throw error;
    if (repairableErrors.has(error)) this.repairs = this.findRepairs(value);
    this.checkSuspects(value, false);
    // A bad value may vanish once it is read, as in `os.cpus()`.
    if (this.repairs === null && !removedValueErrors.has(error)) throw error;
    const { format } = this;
    // The path search also fails if format 2's write order entered a cycle at a reducer, so retry in format 1.
    if (removedValueErrors.has(error)) this.format = 1;
    this.ownChunks.clear();
    try {
      return this.attempt(value);
    } finally {
      this.repairs = null;
      this.format = format;
    }
  }

  /** @internal */
  findRepairs(value: unknown): Repairs | null {
    if (this.options?.plainErrors === false) return findRepairs(this, value, null);
    let trial: Encoder | undefined;
    return findRepairs(this, value, error => {
      trial ??= new Encoder({ acceptReferences: this.acceptReferences, plainErrors: false });
      const { hintsClasses, warns } = this;
      return new ErrorCopier(trial, { usesJson: true, hintsClasses, warns }).run(error) as object;
    });
  }

  /** @internal Called at the end of a message that has `suspects`. */
  protected checkSuspects(value: unknown, isEncoded: boolean): void {
    if (isEncoded && this.warns) warnOfLosses(this, this.destination?.valueIn?.(value) ?? value, "$");
    else this.suspects.clear();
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
      end = this.addHeader(end);
      if (this.suspects.size > 0) this.checkSuspects(value, true);
      return end;
    } catch (error) {
      this.checkSuspects(value, false);
      throw (error instanceof TypeError ? explainRevoked(this, value, error) : null) ?? error;
    } finally {
      this.active = false;
      this.states = null;
      this.root = undefined;
      this.closeTables();
    }
  }

  private encodeReentrant(value: unknown): Uint8Array<ArrayBuffer> {
    const { bufferThreshold, acceptReferences, format, identity } = this;
    const other = new Encoder({ ...this.options, bufferThreshold, acceptReferences, format, identity });
    other.attachment = this.attachment;
    other.copiesShared = this.copiesShared;
    const message = other.encode(value);
    this.buffers = other.buffers;
    this.references = other.references;
    return message;
  }
}

/** @internal Returns the value of the `format` option, or its default. */
export function checkFormat(format: MessageFormat | undefined): MessageFormat {
  const version = format ?? c.FORMAT_VERSION;
  if (version === 1 || version === 2) return version;
  throw new InvalidArgumentError(`format is ${showValue(format)}`, {}, "pass 1 or 2");
}

/** Returns `bufferThreshold` in bytes. Only warns about a malformed string, because earlier releases accepted any. */
export function thresholdOf(threshold: Size | undefined): number {
  if (typeof threshold !== "string") return threshold ?? c.DEFAULT_BUFFER_THRESHOLD;
  const bytes = tryParseSize(threshold) ?? Number(threshold);
  if (!Number.isNaN(bytes)) return bytes;
  const advice = 'Use a number of bytes or a string like "4KiB".';
  warnOnce("bufferThreshold", () => `bufferThreshold is ${showValue(threshold)}, and is ignored. ${advice}`);
  return c.DEFAULT_BUFFER_THRESHOLD;
}

import { checkFunction, checkOptions, showValue } from "../base/arguments.ts";
import { attempt } from "../base/attempt.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { type Size, tryParseSize } from "../base/units/size.ts";
import { AutomaticNames } from "./automatic/names.ts";
import { KIND_UINT8 } from "./buffers/typed-array.ts";
import type { Repairs } from "./context.ts";
import { Decoder } from "./decoder.ts";
import { ErrorCopier } from "./graph/error-copier.ts";
import { findRepairs } from "./graph/repairs.ts";
import { stringsExceed } from "./graph/string-bytes.ts";
import { explainRevoked, removedValueErrors, repairableErrors } from "./graph/unsupported-value.ts";
import { ValueWriter } from "./graph/value-writer.ts";
import type { ReferenceEncoder } from "./tables/back-reference-writer.ts";
import { writeInline } from "./types/view-encodings.ts";
import { isPlainBytes } from "./types/views.ts";
import * as c from "./wire/constants.ts";
import { EncodeError, withCallerStack } from "./wire/errors.ts";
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
  code: "boolean",
  automaticNames: "boolean",
  errorStacks: "boolean",
  plainErrors: "boolean",
  shared: 1,
  identity: "boolean",
} as const;

const OPTION_NAMES = new OptionNames<EncoderOptions>("Encoder", { ...ENCODING_NAMES, acceptReferences: "boolean" });

/** @internal Wraps the encoding of each message. `encode` throws `FULL` if that does not fit the target of `encodeInto`. */
export type EncodeObserver = (value: unknown, encode: () => { message: Uint8Array; buffers: Uint8Array[] }) => void;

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
  /** @internal Nobody sees the errors of a trial encoding, so they need no stack. */
  isTrial = false;

  constructor(options?: EncoderOptions) {
    super(stringsExceed);
    checkOptions(options, "{ code: true }", OPTION_NAMES);
    this.bufferThreshold = thresholdOf(options?.bufferThreshold);
    this.bufferFilter = options?.bufferFilter ?? null;
    if (this.bufferFilter !== null) checkFunction(this.bufferFilter, "bufferFilter");
    this.acceptReferences = options?.acceptReferences ?? options?.references !== undefined;
    this.code = options?.code === true;
    this.errorStacks = options?.errorStacks !== false;
    this.plainErrors = options?.plainErrors ?? !this.code;
    this.namesErrors = options?.plainErrors === true;
    this.automatic = new AutomaticNames(options?.automaticNames === true);
    this.hintsClasses = this.automatic.isEnabled && options?.plainErrors !== true;
    checkList(options?.shared, "shared");
    this.shared = options?.shared ?? null;
    this.identity = options?.identity !== false;
    this.options = options;
    this.referenceEncoder = options?.references ?? null;
    if (this.referenceEncoder !== null) checkFunction(this.referenceEncoder.index, "references.index");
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
    this.mayOutgrow = true;
    try {
      const end = this.run(value);
      return this.fixed ? end : this.bytes.subarray(0, end);
    } finally {
      this.endOutgrowing();
    }
  }

  private runObserved(value: unknown, observe: EncodeObserver): number {
    let end = 0;
    observe(value, () => {
      end = this.run(value, true);
      return { message: this.takeMessage(end), buffers: this.buffers };
    });
    return end;
  }

  private run(value: unknown, isObserved = false): number {
    if (observer !== undefined && !isObserved) return this.runObserved(value, observer);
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
      if (!(hasUnusedNames && error instanceof EncodeError)) throw this.isTrial ? error : withCallerStack(error);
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
      return new ErrorCopier(trial, { usesJson: true, hintsClasses: this.hintsClasses }).run(error) as object;
    });
  }

  /** @internal */
  roundTrip(value: object): (() => unknown) | null {
    const { code, acceptReferences, plainErrors } = this;
    const options = { code, automaticNames: this.automatic.isEnabled, shared: this.shared === null ? undefined : [] };
    const trial = new Encoder({ ...options, acceptReferences, plainErrors, bufferThreshold: Infinity });
    trial.isTrial = true;
    trial.attachment = this.attachment;
    const message = attempt(() => trial.encode(value));
    if (message === undefined) return null;
    const decoder = new Decoder({ ...options, maxWork: Infinity, maxResizable: Infinity });
    return () => decoder.decodeFrom(message, 0, message.length, null, trial.references);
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
      let end = this.writeRoot(value);
      if (this.states?.values().some(state => state.needsSecondPass)) {
        this.forgetObjects();
        this.openTables();
        this.ownChunks.clear();
        end = this.writeRoot(value);
      }
      if (this.usedRanges.unsettled) end = this.rewriteViews(end);
      return this.addHeader(end);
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
    const { bufferThreshold, acceptReferences, identity } = this;
    const other = new Encoder({ ...this.options, bufferThreshold, acceptReferences, identity });
    other.format = this.format;
    other.attachment = this.attachment;
    const message = other.encode(value);
    this.buffers = other.buffers;
    this.references = other.references;
    return message;
  }
}

/** Returns `bufferThreshold` in bytes. @throws InvalidArgumentError if it is not a size */
export function thresholdOf(threshold: Size | undefined): number {
  const bytes = typeof threshold === "string" ? tryParseSize(threshold) : (threshold ?? c.DEFAULT_BUFFER_THRESHOLD);
  if (typeof bytes === "number" && bytes >= 0) return bytes;
  const advice = 'use a number of bytes or a string like "4KiB"';
  throw new InvalidArgumentError(`bufferThreshold is ${showValue(threshold)}`, {}, advice);
}

/** @throws InvalidArgumentError if the option `name`, which receives buffers, is set to something other than an array */
export function checkList(list: unknown, name: string): void {
  if (list !== undefined && !Array.isArray(list))
    throw new InvalidArgumentError(`${name} is ${showValue(list)}`, {}, "pass an array to receive the buffers");
}

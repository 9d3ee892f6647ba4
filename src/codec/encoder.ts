import type { Blobs } from "./blobs.ts";
import { isArrayBuffer } from "./buffers/buffer-fields.ts";
import { KIND_UINT8 } from "./buffers/typed-array.ts";
import type { Callable } from "./classes/names.ts";
import { prototypeReason, UnsupportedValue } from "./classes/unsupported-reasons.ts";
import type { Composite, Leaf } from "./extension.ts";
import { findHidden, type HiddenProperties } from "./graph/hidden.ts";
import { writeIteratively } from "./graph/iterative-writer.ts";
import { explainRevoked, explainUnsupported, isAboutHidden, isAboutRemoved } from "./graph/unsupported-value.ts";
import { NOT_WRITTEN, objectWriters } from "./jit/object-writer.ts";
import { signatureOf } from "./jit/shape-profile.ts";
import { writePackedArray, writePackedMap, writePackedSet } from "./packed/containers.ts";
import { writeList } from "./packed/list.ts";
import { MIN_VIEWS, writeViews } from "./packed/views.ts";
import { baseTypeOf } from "./registry/base.ts";
import { isPlainArray, isPlainObject, typeOf } from "./registry/select.ts";
import { BackReferenceWriter, type ReferenceEncoder } from "./tables/back-reference-writer.ts";
import { isOrdinaryMember } from "./types/builtin-objects.ts";
import { sizeOfMap } from "./types/collections.ts";
import { writeBigInt } from "./types/scalars.ts";
import { emptiness, isSparse, sparseArray } from "./types/sparse-array.ts";
import { writeSymbol } from "./types/symbols.ts";
import { UrlLinks } from "./types/url-links.ts";
import { writeInline } from "./types/view-forms.ts";
import { isBareBuffer, isPlainBytes } from "./types/views.ts";
import { isEngineURL, linkedParams, searchParams, url } from "./types/web.ts";
import * as c from "./wire/constants.ts";
import { DeferredChunks } from "./wire/deferred-chunks.ts";
import { EncodeError } from "./wire/errors.ts";
import { FULL } from "./wire/output.ts";

const INITIAL_BYTES = 4096;
/** An encoder does not keep more than this between messages. The garbage collector may take larger memory. */
const KEPT_BYTES = 1 << 24;

const objectPrototype = Object.prototype;
const URL_TYPE = url as unknown as Composite;
const PARAMS_TYPE = searchParams as unknown as Composite;
const LINKED_TYPE = linkedParams;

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
export class Encoder extends BackReferenceWriter {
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
  /** @internal Whether views of SharedArrayBuffers are written like those of other buffers, for readers in other processes. */
  copiesShared = false;
  /** @internal Hidden properties that can't be encoded, by their object; null as long as none was refused. */
  hidden: HiddenProperties | null = null;
  /** @internal The URLs in the value, and what belongs to them. */
  urls: UrlLinks | null = null;
  /** @internal The bytes of Blobs, if they may be read. */
  blobs: Blobs | null = null;
  private readonly options: EncoderOptions | undefined;
  private active = false;
  private readonly ownGaps = new DeferredChunks();
  /** What `wrapGraph` put before the message. */
  private headBytes = 0;
  private readonly own = { bytes: this.bytes, view: this.view };
  /** Memory of the last message that was larger than an encoder keeps. */
  private large: WeakRef<Uint8Array> | null = null;
  private target: { bytes: Uint8Array; view: DataView } | null = null;
  /** Whether a message that does not fit into the caller's memory continues in the encoder's own. */
  private mayLeave = false;

  constructor(options?: EncoderOptions) {
    super(INITIAL_BYTES);
    this.bufferThreshold = options?.bufferThreshold ?? c.DEFAULT_BUFFER_THRESHOLD;
    this.bufferFilter = options?.bufferFilter ?? null;
    this.acceptReferences = options?.acceptReferences ?? options?.references !== undefined;
    this.code = options?.code === true;
    this.errorStacks = options?.errorStacks !== false;
    this.plainErrors = options?.plainErrors === true;
    this.shared = options?.shared ?? null;
    this.options = options;
    this.referenceEncoder = options?.references ?? null;
    this.useOwn();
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
      this.ownGaps.clear();
      this.keepOwn();
    }
  }

  /** @internal Like `encode`, but returns the message in pieces. Those of large buffers are views of the value. */
  encodePieces(value: unknown): Uint8Array[] {
    if (this.active) return [this.encodeAside(value)];
    if (this.fixed) this.useOwn();
    try {
      return this.ownGaps.pieces(this.copyStart(this.run(value)), this.headBytes);
    } finally {
      this.ownGaps.clear();
      this.keepOwn();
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
    this.mayLeave = true;
    try {
      const end = this.run(value);
      return this.fixed ? end : this.bytes.subarray(0, end);
    } finally {
      this.mayLeave = false;
      if (!this.fixed) {
        this.keepOwn();
        this.deferredChunks = this.ownGaps;
      }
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
    this.ownGaps.clear();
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
      if (this.urls?.unsettled === true) {
        this.forgetObjects();
        this.openTables();
        this.ownGaps.clear();
        end = this.write(value, 0, 0);
      }
      if (this.usedRanges.unsettled) end = this.rewriteViews(this.ownGaps, end);
      this.headBytes = 0;
      return this.refersBack ? this.wrapGraph(end) : end;
    } catch (error) {
      throw (error instanceof TypeError ? explainRevoked(this, value, error) : null) ?? error;
    } finally {
      this.active = false;
      this.urls = null;
      this.root = undefined;
      this.closeTables();
    }
  }

  /** Returns a copy of the message that ends at `end` in the encoder's own memory. */
  private takeMessage(end: number): Uint8Array<ArrayBuffer> {
    if (this.ownGaps.isEmpty) return this.copyStart(end);
    return this.ownGaps.fill(this.bytes, end, this.headBytes);
  }

  private encodeAside(value: unknown): Uint8Array<ArrayBuffer> {
    const { bufferThreshold, acceptReferences } = this;
    const other = new Encoder({ ...this.options, bufferThreshold, acceptReferences });
    other.blobs = this.blobs;
    other.copiesShared = this.copiesShared;
    const message = other.encode(value);
    this.buffers = other.buffers;
    this.references = other.references;
    return message;
  }

  private useTarget(target: Uint8Array): void {
    this.fixed = true;
    this.deferredChunks = null;
    if (this.bytes === target) return;
    if (this.target?.bytes !== target) {
      this.target = { bytes: target, view: new DataView(target.buffer, target.byteOffset, target.byteLength) };
    }
    this.bytes = target;
    this.view = this.target.view;
    this.capacity = target.length;
  }

  /** Moves the bytes before `p` to the encoder's own memory, if the call allows it. */
  protected override leaveFixed(p: number, size: number): void {
    if (!this.mayLeave) super.leaveFixed(p, size);
    const written = this.bytes.subarray(0, p);
    this.useOwn();
    // Writing to new memory takes much longer than a second copy, so only `encode` copies late.
    this.deferredChunks = null;
    this.need(0, p + size);
    this.bytes.set(written);
  }

  /** Uses memory of earlier messages again, because the first write to new memory takes 10 times as long. */
  protected override memoryOf(size: number): Uint8Array {
    if (size <= KEPT_BYTES) return new Uint8Array(Math.min(Math.max(size, this.capacity * 2), KEPT_BYTES));
    const large = this.large?.deref();
    return large !== undefined && large.length >= size ? large : super.memoryOf(size);
  }

  private useOwn(): void {
    this.fixed = false;
    this.deferredChunks = this.ownGaps;
    this.bytes = this.own.bytes;
    this.view = this.own.view;
    this.capacity = this.own.bytes.length;
  }

  private keepOwn(): void {
    if (this.bytes === this.own.bytes) return;
    if (this.capacity > KEPT_BYTES) {
      // It must not wait for the next call to be let go.
      this.large = new WeakRef(this.bytes);
      this.useOwn();
      return;
    }
    this.own.bytes = this.bytes;
    this.own.view = this.view;
  }

  /**
   * Writes any value at `p`; `depth` says how far the recursion went.
   *
   * @internal
   */
  write(value: unknown, p: number, depth: number): number {
    switch (typeof value) {
      case "string":
        return this.writeString(value, p);
      case "number":
        return this.writeNumber(value, p);
      case "object":
        if (value !== null) return this.writeObject(value, p, depth);
        return this.writeByte(c.NIL, p);
      case "boolean":
        return this.writeByte(value ? c.TRUE : c.FALSE, p);
      case "undefined":
        return this.writeConstant(c.CONSTANT_UNDEFINED, p);
      case "bigint":
        return writeBigInt(this, value, p);
      case "symbol":
        return writeSymbol(this, value, p);
      default:
        return this.writeFunction(value as Callable, p, depth);
    }
  }

  /**
   * Like `write`, for an object that is no function.
   *
   * @internal
   */
  writeObject(value: object, p: number, depth: number): number {
    if (Array.isArray(value)) {
      const number = this.memo.add(value);
      if (number >= 0) return this.writeBackReference(number, p);
      if (!isPlainArray(value)) return this.writeTyped(value, Object.getPrototypeOf(value) as object | null, p, depth);
      if (depth >= c.MAX_RECURSION) return writeIteratively(this, value, null, p);
      return this.writeArray(value, p, depth + 1);
    }
    if ((value as { [c.REFERENCE_MARK]?: unknown })[c.REFERENCE_MARK] === true) return this.writeReference(value, p);
    const number = this.memo.add(value);
    if (number >= 0) return this.writeAgain(value, number, p);
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (prototype === objectPrototype) {
      if (depth >= c.MAX_RECURSION) return writeIteratively(this, value, this.typeIn(value) as Composite | null, p);
      return this.writePlainObject(value as Record<string, unknown>, p, depth + 1);
    }
    return this.writeTyped(value, prototype, p, depth);
  }

  /** Writes an object, numbered already, that is more than a plain array or object. */
  private writeTyped(value: object, prototype: object | null, p: number, depth: number): number {
    return this.writeAs(this.typeOf(value, prototype), value, p, depth);
  }

  private writeAs(type: Leaf | Composite | null, value: object, p: number, depth: number): number {
    if (type?.kind === "leaf") return this.writeLeaf(type, value, p);
    if (depth >= c.MAX_RECURSION) return writeIteratively(this, value, type, p);
    if (type !== null) return this.writeComposite(type, value, p, depth + 1);
    if (Array.isArray(value)) return this.writeArray(value, p, depth + 1);
    return this.writeMembers(value as Record<string, unknown>, Object.keys(value), p, depth + 1);
  }

  private writeFunction(value: Callable, p: number, depth: number): number {
    const number = this.memo.add(value);
    if (number >= 0) return this.writeBackReference(number, p);
    return this.writeAs(this.typeOf(value, null), value, p, depth);
  }

  /**
   * Writes what has no parts to descend to, and a back reference for what was met before; gives -1, having numbered the object, for
   * one that the caller must open.
   *
   * @internal
   */
  writeShallow(value: unknown, p: number): number {
    if (typeof value === "function") {
      const number = this.memo.add(value);
      if (number >= 0) return this.writeBackReference(number, p);
      const type = this.typeOf(value, null) as Leaf | Composite;
      return type.kind === "leaf" ? this.writeLeaf(type, value, p) : -1;
    }
    if (typeof value !== "object" || value === null) return this.write(value, p, 0);
    const isArray = Array.isArray(value);
    if (!isArray && (value as { [c.REFERENCE_MARK]?: unknown })[c.REFERENCE_MARK] === true) {
      return this.writeReference(value, p);
    }
    const number = this.memo.add(value);
    if (number >= 0) return this.writeAgain(value, number, p);
    const type = this.typeIn(value);
    return type?.kind === "leaf" ? this.writeLeaf(type, value, p) : -1;
  }

  /**
   * How any object is written, plain ones too, which are null.
   *
   * @internal
   */
  typeIn(value: object): Leaf | Composite | null {
    if (typeof value === "function") return this.typeOf(value, null);
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (Array.isArray(value) ? isPlainArray(value) : prototype === objectPrototype && isPlainObject(value)) return null;
    return this.typeOf(value, prototype);
  }

  /** @internal */
  typeOf(value: object, prototype: object | null): Leaf | Composite | null {
    try {
      const type = typeOf(value, prototype, this);
      return type === URL_TYPE || type === PARAMS_TYPE ? this.linkedType(type, value) : type;
    } catch (error) {
      if (error instanceof UnsupportedValue) this.refuse(value);
      throw error;
    }
  }

  /** The type of a URL, or of parameters that may belong to one. */
  private linkedType(type: Leaf | Composite, value: object): Leaf | Composite {
    this.urls ??= new UrlLinks();
    if (type === PARAMS_TYPE) return this.urls.ownerOf(value) === undefined ? type : LINKED_TYPE;
    if (isEngineURL(value)) this.urls.add(value);
    return type;
  }

  private writeArray(array: readonly unknown[], p: number, depth: number): number {
    const length = array.length;
    // Only a Proxy's can be anything else.
    if (length >>> 0 !== length) this.refuse(array);
    if (isSparse(array)) return this.writeComposite(sparseArray as unknown as Composite, array, p, depth);
    if (this.mayPack(length)) {
      const q = writePackedArray(this, array, p, depth);
      if (q >= 0) return q;
    }
    p = this.writeArrayHeader(length, p);
    if (length >= MIN_VIEWS) {
      const q = writeViews(this, array, length, p);
      if (q >= 0) return q;
    }
    for (let i = 0; i < length; i++) {
      const element = array[i];
      if (typeof element === "number") p = this.writeNumber(element, p);
      else if (typeof element === "string") p = this.writeString(element, p);
      else if (element === undefined) p = this.writeConstant(emptiness(array, i), p);
      else p = this.write(element, p, depth);
    }
    return p;
  }

  private writePlainObject(object: Record<string, unknown>, p: number, depth: number): number {
    const keys = Object.keys(object);
    if (!isOrdinaryMember(object, keys)) return this.writeTyped(object, objectPrototype, p, depth - 1);
    return this.writeMembers(object, keys, p, depth);
  }

  private writeByHabit(object: Record<string, unknown>, keys: readonly string[], p: number, depth: number): number {
    const first = keys[0]!;
    const code = objectWriters.codeFor(signatureOf(keys.length, first.length, first.charCodeAt(0)));
    return code === null ? NOT_WRITTEN : code(this, object, keys, p, depth);
  }

  private writeMembers(object: Record<string, unknown>, keys: readonly string[], p: number, depth: number): number {
    const count = keys.length;
    if (count > 0 && objectWriters.knows(count)) {
      const q = this.writeByHabit(object, keys, p, depth);
      if (q >= 0) return q;
    }
    p = this.writeMapHeader(count, p);
    // for-in reads properties several times faster than `object[keys[i]]`. It may also stray, to inherited properties or past ones
    // that a getter deletes; so it counts only as long as it agrees with the keys.
    let i = 0;
    for (const key in object) {
      if (i >= count || key !== keys[i]) break;
      const value = object[key];
      p = this.writeString(key, p);
      if (typeof value === "number") p = this.writeNumber(value, p);
      else if (typeof value === "string") p = this.writeString(value, p);
      else p = this.write(value, p, depth);
      i++;
    }
    for (; i < count; i++) {
      const key = keys[i]!;
      p = this.write(object[key], this.writeString(key, p), depth);
    }
    return p;
  }

  private writeComposite(type: Composite, value: object, p: number, depth: number): number {
    if (type.code === c.EXT_MAP && this.mayPack(sizeOfMap(value))) {
      const packed = writePackedMap(this, value as Map<unknown, unknown>, p, depth);
      if (packed >= 0) return packed;
    }
    const parts = this.partsOf(type, value);
    if (type.code === c.EXT_SET && this.mayPack(parts.length)) {
      const packed = writePackedSet(this, parts, p, depth);
      if (packed >= 0) return packed;
    }
    let q = this.writePartsHeader(type, parts.length, p);
    let i = 0;
    if (type.wraps === true) {
      const base = baseTypeOf(parts[i++] as object);
      q = this.writeAs(base, base?.underneath?.(value) ?? value, q, depth);
    } else if (type.partsToCreate > 0) {
      this.beginMaking(value);
      for (; i < type.partsToCreate; i++) q = this.write(parts[i], q, depth);
      this.endMaking();
    }
    for (; i < parts.length; i++) q = this.write(parts[i], q, depth);
    this.closeExt(p, q);
    return q;
  }

  /**
   * Writes values as a list, packed or one by one.
   *
   * @internal
   */
  writeList(values: readonly unknown[], count: number, p: number, depth: number): number {
    return writeList(this, values, count, p, depth);
  }

  /** Whether a list of so many elements may be packed. It is the only place that decides it. */
  private mayPack(count: number): boolean {
    return count >= c.PACKED_MIN;
  }

  /**
   * Until `endMaking`, a reference to this object, which is numbered already, would come too early.
   *
   * @internal
   */
  beginMaking(object: object): void {
    this.unmade.push(this.memo.add(object));
  }

  /** @internal */
  endMaking(): void {
    this.unmade.pop();
  }

  /** @internal */
  writePartsHeader(type: Composite, count: number, p: number): number {
    const q = this.writeOpenExtHeader(type.code, 0, p);
    return type.pairs ? this.writeMapHeader(count / 2, q) : this.writeArrayHeader(count, q);
  }

  /** @internal */
  partsOf(type: Composite, value: object): readonly unknown[] {
    try {
      return type.parts(value, this);
    } catch (error) {
      if (error instanceof UnsupportedValue) this.refuse(value, error.cause);
      if (!(error instanceof TypeError)) throw error;
      if (type.prototypes.length > 0 || typeof value === "function" || prototypeReason(value) !== null)
        this.refuse(value);
      throw error;
    }
  }

  /** @internal */
  writeLeaf(type: Leaf, value: object, p: number): number {
    try {
      return type.write(this, value, p);
    } catch (error) {
      if (error instanceof TypeError) this.refuse(value);
      throw error;
    }
  }

  private writeReference(reference: object, p: number): number {
    if (!this.acceptReferences) this.refuse(reference);
    return this.writeIndexExt(c.EXT_REFERENCE, this.indexOf(reference), p);
  }

  /**
   * Says what is wrong with a value, and where in the root it sits.
   *
   * @internal
   */
  refuse(value: unknown, cause?: unknown): never {
    throw explainUnsupported(this, this.root, value, cause);
  }

  protected override bufferAgain(value: ArrayBuffer): void {
    // Finds out whether a SharedArrayBuffer has properties.
    if (!isArrayBuffer(value)) this.typeIn(value);
    // A view that brought it brought its bytes alone.
    else if (!this.usedRanges.withExtras.has(value) && !isBareBuffer(value)) this.refuse(value);
    super.bufferAgain(value);
  }

  protected refuseCycle(): never {
    return this.refuse(undefined);
  }

  /** Announces that the message refers back to parts of itself, so that decoders of others need not remember any. */
  private wrapGraph(end: number): number {
    const size = end + 1 + this.ownGaps.since(0);
    const header = size < 0x100 ? 3 : 6;
    this.headBytes = header + 1;
    this.need(end, header + 1);
    const bytes = this.bytes;
    bytes.copyWithin(header + 1, 0, end);
    if (header === 3) {
      bytes[0] = c.EXT8;
      bytes[1] = size;
      bytes[2] = c.EXT_GRAPH;
    } else {
      this.writeOpenExtHeader(c.EXT_GRAPH, size, 0);
    }
    bytes[header] = c.FORMAT_VERSION;
    return end + header + 1;
  }
}

const debug = +(process.env.PLASMID_CODEC_DEBUG ?? 0);
if (debug > 0)
  (require("./inspect/narrate.ts") as typeof import("./inspect/narrate.ts")).narrate(Encoder.prototype, debug);

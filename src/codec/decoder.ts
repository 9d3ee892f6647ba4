import { asInvalid, checkOptions, showValue, wrongType } from "../base/arguments.ts";
import { attempt } from "../base/attempt.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { type Duration, parseDuration } from "../base/units/duration.ts";
import { search } from "./automatic/load.ts";
import { isAutomatic } from "./automatic/name.ts";
import { resolveAutomatic, unresolvedReason } from "./automatic/resolve.ts";
import type { Callable, Name } from "./classes/callable.ts";
import { findNamed, registeredName, showName } from "./classes/names.ts";
import { OpaqueName } from "./classes/opaque.ts";
import { checkResolveOptions, type ReaderOptions, type ResolveOptions, resolveName } from "./classes/resolver.ts";
import { CompositeReader, Restart } from "./graph/composite-reader.ts";
import { openFrame, readIteratively } from "./graph/iterative-reader.ts";
import { packedReaders } from "./packed/containers.ts";
import { readList } from "./packed/list.ts";
import { compositeOf, readerByCode } from "./registry/by-code.ts";
import { namedConstant } from "./registry/own-constants.ts";
import { type ReadShape, ReadShapes } from "./shapes/read-shapes.ts";
import { BufferSlice } from "./tables/back-reference-reader.ts";
import { allowSlots, detectFrozenPrototype } from "./types/property.ts";
import { readWideText } from "./types/scalars.ts";
import { failSlice, readBin } from "./types/views.ts";
import * as c from "./wire/constants.ts";
import { envelopeOf } from "./wire/envelope.ts";
import { withCallerStack } from "./wire/errors.ts";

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

export const DECODER_OPTION_NAMES = new OptionNames<DecoderOptions>("Decoder", {
  maxDepth: 1,
  maxElements: 1,
  maxResizable: 1,
  maxWork: 1,
  code: "boolean",
  shared: 1,
  resolve: 1,
  imports: 1,
  unknown: 1,
  automaticNames: "boolean",
});

/** The messages that this thread is reading. A deserializer may decode another. */
let openMessages = 0;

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
export class Decoder extends CompositeReader {
  /** @internal */
  readonly maxDepth: number;
  /** @internal */
  readonly code: boolean;
  private readonly maxElements: number;
  /** @internal Maximum recursion depth. Deeper values are read with an explicit stack. */
  readonly recursion: number;
  /** @internal */
  readonly options: (DecoderOptions & ReaderOptions) | undefined;
  private active = false;
  /** The exports of the module of each value that the current message has named automatically. */
  private exported: Map<unknown, unknown> | null = null;

  constructor(options?: DecoderOptions);
  /** @internal For options whose names the caller has checked. */
  constructor(options: (DecoderOptions & ReaderOptions) | undefined, isChecked: true);
  constructor(options?: DecoderOptions, isChecked = false) {
    super();
    if (!isChecked) checkOptions(options, "{ maxDepth: 100 }", DECODER_OPTION_NAMES);
    if (options !== undefined && options !== null) checkResolveOptions(options);
    checkArrayLike(options?.shared, "shared");
    this.options = options;
    this.maxDepth = readLimit(options, "maxDepth") ?? Number.POSITIVE_INFINITY;
    this.maxElements = readLimit(options, "maxElements") ?? Number.POSITIVE_INFINITY;
    this.maxResizable = readLimit(options, "maxResizable") ?? this.maxResizable;
    const maxWork = options?.maxWork ?? null;
    this.maxWorkMs = maxWork === null ? null : parseDuration(maxWork, "maxWork");
    this.code = options?.code === true;
    this.recursion = Math.min(c.MAX_RECURSION, this.maxDepth);
  }

  /**
   * Decodes a message.
   *
   * @throws DecodeError if the message is invalid, or needs a buffer or reference that is missing.
   * @example `const value = new Decoder().decode(bytes);`
   */
  decode(
    bytes: Uint8Array,
    buffers: ArrayLike<ArrayBufferLike | Uint8Array> | null = null,
    references: ArrayLike<unknown> | null = null,
  ): unknown {
    try {
      return this.decodeFrom(bytes, 0, bytes?.length, buffers, references);
    } finally {
      if (!this.active) this.close();
    }
  }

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
  ): unknown {
    if (!(end <= source?.length)) throw outOfBounds(source, end);
    if (this.active) {
      return new Decoder(this.options, true).decodeFrom(source, start, end, buffers, references);
    }
    this.active = true;
    this.open(source, start, end);
    if (this.elementsLeft > this.maxElements) this.elementsLeft = this.maxElements;
    allowSlots(end - start);
    this.format = 1;
    this.buffers = buffers;
    this.references = references;
    let copied: object | undefined;
    openMessages++;
    try {
      if (source[start]! >= c.EXT8 && source[start]! <= c.EXT32) this.readHeader();
      const value = this.read(0);
      if (this.p !== end) this.fail("trailing bytes after the value");
      if (this.finalChecks !== null) for (const check of this.finalChecks) check();
      return value;
    } catch (error) {
      if (error instanceof Restart) copied = error.own;
      else if (!detectFrozenPrototype()) throw withCallerStack(error);
    } finally {
      openMessages--;
      this.active = false;
      this.objects = null;
      this.shapes = null;
      this.exported = null;
      this.finalChecks = null;
      if (this.format !== 1) this.releaseStrings();
      if (this.maxHeight > 0) this.releaseValues(openMessages === 0);
      this.releaseCopy();
      this.buffers = null;
      this.references = null;
    }
    return this.decodeAgain(copied, source, start, end, buffers, references);
  }

  private decodeAgain(copied: object | undefined, ...message: Parameters<Decoder["decodeFrom"]>): unknown {
    const earlier = this.copied;
    if (copied !== undefined) this.copied = [...earlier, copied];
    try {
      return this.decodeFrom(...message);
    } finally {
      this.copied = earlier;
    }
  }

  protected pathAt(at: number): string {
    // Loaded on first use, because every program imports this file. A failure must not hide the decoder's error.
    const load = () => require("./scan/scanner.ts") as typeof import("./scan/scanner.ts");
    return attempt(() => load().locate(this.bytes.subarray(this.start, this.end), at - this.start)) ?? "$";
  }

  /** Reads the `EXT_GRAPH` header, if present, which sets the format and enables back references. */
  private readHeader(isEnclosed = false): void {
    const start = this.p;
    const size = this.readExtSize(this.readByte());
    if (this.p >= this.end || this.bytes[this.p] !== c.EXT_GRAPH) {
      this.p = start;
      return;
    }
    this.p++;
    if (size !== this.end - this.p)
      this.fail(`the graph header declares ${size} bytes, but ${this.end - this.p} remain`, start);
    const version = this.readByte();
    if (version === c.ENVELOPE_FORMAT && !isEnclosed) {
      this.p = envelopeOf(this.bytes, start, this.end)?.start ?? this.fail("the envelope has the wrong header", start);
      if (this.bytes[this.p]! >= c.EXT8 && this.bytes[this.p]! <= c.EXT32) this.readHeader(true);
      return;
    }
    if (version !== 1 && version !== 2) {
      this.fail(`format version ${version}; this decoder supports 1 to 3`, this.p - 1);
    }
    this.format = version;
    const flags = version === 1 ? c.FLAG_GRAPH : this.readByte();
    if (flags > c.FLAG_GRAPH) this.fail(`unknown header flags ${flags}`, this.p - 1);
    if (flags === c.FLAG_GRAPH) this.objects = [];
    if (version === 2) this.shapes = new ReadShapes();
  }

  /** @internal Reads any value. `depth` is the current recursion depth. */
  read(depth: number): unknown {
    if (this.p >= this.end) this.truncated();
    const lead = this.bytes[this.p++]!;
    if (lead < 0x80) return lead;
    if (lead < 0x90) return this.readObject(lead & 0x0f, depth);
    if (lead < 0xa0) return this.readArray(lead & 0x0f, depth);
    if (lead < 0xc0) return this.trackString(this.readString(lead & 0x1f));
    if (lead >= c.FIRST_SLOT) {
      const shape = this.shapeInSlot(lead);
      return shape === null ? lead - 0x100 : this.readShaped(shape, depth);
    }
    // Engines build a jump table only from literals.
    switch (lead) {
      case 0xc0 satisfies typeof c.NIL:
        return null;
      case 0xc2 satisfies typeof c.FALSE:
        return false;
      case 0xc3 satisfies typeof c.TRUE:
        return true;
      case 0xc4 satisfies typeof c.BIN8:
        return readBin(this, this.readByte());
      case 0xc5 satisfies typeof c.BIN16:
        return readBin(this, this.readU16());
      case 0xc6 satisfies typeof c.BIN32:
        return readBin(this, this.readU32());
      case 0xca satisfies typeof c.FLOAT32:
        return this.readF32();
      case 0xcb satisfies typeof c.FLOAT64:
        return this.readF64();
      case 0xcc satisfies typeof c.UINT8:
        return this.readByte();
      case 0xcd satisfies typeof c.UINT16:
        return this.readU16();
      case 0xce satisfies typeof c.UINT32:
        return this.readU32();
      case 0xcf satisfies typeof c.UINT64:
        return this.readU64();
      case 0xd0 satisfies typeof c.INT8:
        return (this.readByte() << 24) >> 24;
      case 0xd1 satisfies typeof c.INT16:
        return (this.readU16() << 16) >> 16;
      case 0xd2 satisfies typeof c.INT32:
        return this.readU32() | 0;
      case 0xd3 satisfies typeof c.INT64:
        return this.readI64();
      case 0xd9 satisfies typeof c.STR8:
        return this.trackString(this.readString(this.readByte()));
      case 0xda satisfies typeof c.STR16:
        return this.trackString(this.readString(this.readU16()));
      case 0xdb satisfies typeof c.STR32:
        return this.trackString(this.readString(this.readU32()));
      case 0xdc satisfies typeof c.ARRAY16:
        return this.readArray(this.readU16(), depth);
      case 0xdd satisfies typeof c.ARRAY32:
        return this.readArray(this.readU32(), depth);
      case 0xde satisfies typeof c.MAP16:
        return this.readObject(this.readU16(), depth);
      case 0xdf satisfies typeof c.MAP32:
        return this.readObject(this.readU32(), depth);
      case 0xc1 satisfies typeof c.SHAPE:
        return this.readShaped(this.readShape(), depth);
      case 0xd4 satisfies typeof c.FIXEXT1:
        if (this.bytes[this.p] !== c.EXT_REPEATED_STRING) break;
        return this.repeatedString(this.readU16() & 0xff, this.p - 3);
      case 0xd5 satisfies typeof c.FIXEXT2:
        if (this.bytes[this.p] !== c.EXT_REPEATED_STRING) break;
        this.p++;
        return this.repeatedString(this.readU16(), this.p - 4);
    }
    return this.readExt(lead, depth);
  }

  /** @internal Returns the shape for a lead byte >= `FIRST_SLOT`, or null if the byte is a negative fixint. */
  shapeInSlot(lead: number): ReadShape | null {
    const { shapes } = this;
    const slot = lead - c.FIRST_SLOT;
    return shapes !== null && slot < shapes.slots.length ? shapes.slots[slot]! : null;
  }

  /** @internal Reads the rest of a long reference to a shape. */
  readShape(): ReadShape {
    return this.shapes?.readLongReference(this) ?? this.fail("reserved MessagePack byte 0xc1", this.p - 1);
  }

  private readShaped(shape: ReadShape, depth: number): unknown {
    if (depth >= this.recursion) return readIteratively(this, openFrame.shaped(this, shape), depth);
    const { count, type, code } = shape;
    this.chargeElements(count);
    if (type !== null) return this.readShapedComposite(shape, type, depth + 1);
    const reader = code === null ? null : this.objects === null ? code.reader : code.graphReader;
    return reader === null ? this.readValues(shape, depth + 1) : reader(this, depth + 1);
  }

  private readArray(count: number, depth: number): unknown[] {
    if (depth >= this.recursion) return readIteratively(this, openFrame.array(this, count), depth) as unknown[];
    this.chargeElements(count);
    const array: unknown[] = count === 0 ? [] : new Array(count);
    if (this.objects !== null) this.objects.push(array);
    for (let i = 0; i < count; i++) {
      // If the message has an array hole here, leave the index unassigned.
      if (this.bytes[this.p] === c.FIXEXT1 && this.skipHole()) continue;
      array[i] = this.readElement(depth + 1);
    }
    return array;
  }

  /** @internal Consumes the next item if it is an array hole, and returns whether it was. */
  skipHole(): boolean {
    const { bytes, p } = this;
    if (this.end - p < 3 || bytes[p] !== c.FIXEXT1) return false;
    if (bytes[p + 1] !== c.EXT_CONSTANT || bytes[p + 2] !== c.CONSTANT_HOLE) return false;
    this.p = p + 3;
    return true;
  }

  private readObject(count: number, depth: number): unknown {
    if (depth >= this.recursion) return readIteratively(this, openFrame.object(this, count), depth);
    this.chargeElements(count * 2);
    return this.readProperties(count, depth + 1);
  }

  /** @internal Reads a property key. Returns null and consumes nothing if the next item is not a string. */
  readKey(): string | null {
    const start = this.p;
    const lead = this.readByte();
    if (lead >= c.FIXSTR && lead < c.NIL) return this.readString(lead & 0x1f);
    if (lead === c.STR8) return this.readString(this.readByte());
    if (lead === c.STR16) return this.readString(this.readU16());
    if (lead === c.STR32) return this.readString(this.readU32());
    if (c.isExt(lead)) {
      const size = this.readExtSize(lead);
      if (this.readByte() === c.EXT_WIDE_TEXT && size <= this.end - this.p) return readWideText(this, size);
    }
    this.p = start;
    if (this.objects !== null) this.fail("object keys must be strings in a message with back references");
    if (this.format === 2) this.fail("object keys must be strings in a message of format 2");
    return null;
  }

  /** @internal Reads an extension's payload size, given its first byte. The type code follows. */
  readExtSize(lead: number): number {
    if (lead >= c.FIXEXT1) return 1 << (lead - c.FIXEXT1);
    if (lead === c.EXT8) return this.readByte();
    if (lead === c.EXT16) return this.readU16();
    return this.readU32();
  }

  private readExt(lead: number, depth: number): unknown {
    const start = this.p - 1;
    const size = this.readExtSize(lead);
    const code = this.readByte();
    const end = this.p + size;
    if (end > this.end) this.truncated();
    let value: unknown;
    const reader = readerByCode[code];
    if (reader !== undefined) {
      value = reader(this, size);
      if (code === c.EXT_WIDE_TEXT) this.trackString(value as string);
    } else {
      switch (code) {
        case c.EXT_BACK_REFERENCE:
          value = this.readBackReference(size);
          if (value instanceof BufferSlice) failSlice(this, start);
          break;
        case c.EXT_REPEATED_STRING:
          value = this.repeatedString(this.readIndex(size), start);
          break;
        case c.EXT_REFERENCE:
          value = this.readReference(size);
          break;
        default: {
          const type = compositeOf(code);
          if (type === undefined) {
            const packed = packedReaders.get(code);
            if (packed === undefined) return this.failType(code, start);
            if (depth >= this.recursion) this.failDepth();
            value = packed(this, depth);
            break;
          }
          if (depth >= this.recursion) return readIteratively(this, openFrame.composite(this, type, end), depth);
          value = this.readComposite(type, depth + 1);
        }
      }
    }
    if (this.p !== end) this.fail(`extension contents don't match the declared size of ${size} bytes`, start);
    return value;
  }

  /** @internal */
  failType(code: number, at: number): never {
    if (code === c.EXT_GRAPH) return this.fail("a graph header is valid only at the start of a message", at);
    if (c.isList(code)) {
      return this.fail(`a packed list, extension type ${code}, outside of a packed container`, at);
    }
    return this.fail(`unknown extension type ${code < 0x80 ? code : code - 0x100}`, at);
  }

  /** @internal */
  readList(depth: number): unknown[] {
    return readList(this, depth);
  }

  /** @internal Throws because packed (columnar) containers, which are only read recursively, are nested too deeply. */
  failDepth(): never {
    return this.fail(`a packed container is nested deeper than ${this.recursion}`);
  }

  /** @internal Returns the SharedArrayBuffer at `index`. `at` is the byte offset to report in errors. */
  sharedBuffer(index: number, at: number): SharedArrayBuffer {
    const shared = this.options?.shared;
    const buffer = shared !== undefined && index < shared.length ? shared[index] : undefined;
    return (
      buffer ?? this.fail(`SharedArrayBuffer ${index} is not among the ${shared?.length ?? 0} given in \`shared\``, at)
    );
  }

  /** @internal Resolves a name to a class or function. `at` is the byte offset to report in errors. */
  resolve(name: Name, at: number): unknown {
    const { options } = this;
    const isExport = isAutomatic(name) && findNamed(name.name, name.module) === undefined;
    let value: unknown;
    try {
      value = isExport ? (this.resolveExport(name) ?? options?.resolve?.(name)) : resolveName(name, options);
    } catch (error) {
      this.fail(`${showName(name)} can't be looked up: ${error instanceof Error ? error.message : error}`, at, error);
    }
    if (value !== undefined) return value;
    if (options?.unknown === "keep" && !(isExport && options.refusal)) return new OpaqueName(name.name, name.module);
    if (isExport) return this.fail(unresolvedReason(name, options), at);
    return this.fail(`class or function ${showName(name)} is not registered; ${REMEDY}`, at);
  }

  private resolveExport(name: Name): unknown {
    const found = resolveAutomatic(name, this.options);
    if (found === undefined) return undefined;
    const { value, exports } = found;
    if (typeof value !== "function") return namedConstant(value as object);
    if (this.active) {
      this.exported ??= new Map();
      this.exported.set(value, exports);
    }
    return value;
  }

  /** @internal */
  mayCall(value: object): boolean {
    if (this.exported?.has(value) !== true || this.code || registeredName(value as Callable) !== undefined) return true;
    return search().isBuilder(value, this.exported.get(value));
  }
}

const REMEDY = 'register() it before decoding, or decode with { resolve }, or with { unknown: "keep" }';

function outOfBounds(source: Uint8Array, end: number): Error {
  if (source === undefined || source === null) return wrongType("the message", source, "a Uint8Array");
  return asInvalid(new RangeError(`end offset ${end} is outside the ${source.length}-byte source`));
}

function readLimit(
  options: DecoderOptions | undefined,
  name: "maxDepth" | "maxElements" | "maxResizable",
): number | undefined {
  const limit = options?.[name] ?? undefined;
  if (limit === undefined || (typeof limit === "number" && limit >= 0)) return limit;
  throw new InvalidArgumentError(`${name} is ${showValue(limit)}`, {}, "pass a non-negative number");
}

/** @throws InvalidArgumentError if the option `name` is set to something other than a list */
export function checkArrayLike(list: ArrayLike<unknown> | undefined, name: string): void {
  if (list !== undefined && list !== null && !(typeof list === "object" && "length" in list))
    throw new InvalidArgumentError(`${name} is ${showValue(list)}`, {}, "pass an array");
}

import * as types from "node:util/types";
import { isOrdinaryAfterBufferRead, isOrdinaryTypedArray } from "../../runtime/values/object-size.ts";
import { isArrayBuffer, isDetached, isResizable, lengthOfBuffer, maxLengthOfBuffer } from "../buffers/buffer-fields.ts";
import {
  bareView,
  ELEMENT_BYTES,
  isOutOfBounds,
  KIND_UINT8,
  makeTrackingView,
  makeView,
  shortView,
  tracksLength,
  VIEW_PROTOTYPES,
  viewKind,
  viewName,
  viewRange,
} from "../buffers/typed-array.ts";
import { engineClass, isEngineClass } from "../classes/intrinsics.ts";
import { isSerialized } from "../classes/serializers.ts";
import type { DecodeContext, EncodeContext } from "../context.ts";
import type { Builtin, Leaf, PayloadReader } from "../extension.ts";
import { BufferSlice } from "../tables/back-reference-reader.ts";
import * as c from "../wire/constants.ts";
import { Gathered } from "../wire/parts.ts";
import { hasNoProperties } from "./property.ts";
import {
  closeShortView,
  writeBuffer,
  writeInline,
  writeOutOfBand,
  writeRange,
  writeShortView,
  writeViewWithBackReference,
} from "./view-encodings.ts";

const uint8Slice = Uint8Array.prototype.slice;

const BINARY: Omit<Builtin<ArrayBufferLike | ArrayBufferView>, "label"> = {
  mutators: [],
  staysWritable: () => true,
  contents(value) {
    const { buffer, byteOffset, byteLength } = ArrayBuffer.isView(value) ? value : new Uint8Array(value);
    return [new Uint8Array(buffer, byteOffset, byteLength).toBase64()];
  },
  text: () => null,
};

export const arrayBuffer: Leaf<ArrayBuffer> & Builtin<ArrayBuffer> = {
  ...BINARY,
  label: "ArrayBuffer",
  kind: "leaf",
  prototypes: [engineClass<ArrayBufferConstructor>("ArrayBuffer").prototype],
  isInstance: types.isArrayBuffer,
  isBare: hasNoProperties,
  readers: new Map<number, PayloadReader>([
    [c.EXT_BUFFER, (decoder, size) => decoder.noteArray(readBuffer(decoder, size))],
    [c.EXT_OUT_OF_BAND, readOutOfBand],
    [c.EXT_RESIZABLE, (decoder, size) => decoder.noteArray(readResizable(decoder, size))],
  ]),
  unsupportedReason: bufferReason,

  write(encoder: EncodeContext, value: ArrayBuffer, p: number): number {
    if (isDetached(value)) encoder.refuse(value);
    const { usedRanges } = encoder;
    usedRanges.any = true;
    const isBare = isBareBuffer(value);
    if (!isBare) usedRanges.withExtras.add(value);
    if (isResizable(value)) return writeResizable(encoder, value, p);
    const bytes = lengthOfBuffer(value);
    // Copy a buffer that has a subclass or properties. Otherwise the decoder would add them to its caller's buffer.
    return writeBuffer(encoder, new Uint8Array(value, 0, bytes), isBare && encoder.isOutOfBand(value, 0, bytes), p);
  },
};

/** A SharedArrayBuffer stays shared: only its index in the `shared` table is written. */
export const sharedBuffer: Leaf<SharedArrayBuffer> & Builtin<SharedArrayBuffer> = {
  ...BINARY,
  label: "SharedArrayBuffer",
  kind: "leaf",
  prototypes: [engineClass<SharedArrayBufferConstructor>("SharedArrayBuffer").prototype],
  isInstance: types.isSharedArrayBuffer,
  readers: new Map([[c.EXT_SHARED, readShared]]),
  unsupportedReason: bufferReason,
  write: writeShared,
};

/**
 * Typed arrays, DataViews and Buffers. A message contains only the bytes of a buffer that the views in the value cover.
 * If several views share a buffer, the first one writes the range from the lowest to the highest covered byte, and the
 * others refer to it.
 */
export const view: Leaf<ArrayBufferView> & Builtin<ArrayBufferView> = {
  ...BINARY,
  label: "view",
  kind: "leaf",
  prototypes: VIEW_PROTOTYPES,
  isInstance: ArrayBuffer.isView,
  isBare: isBareView,
  unwrap: view => (types.isArrayBufferView(view) ? bareView(view) : view),
  readers: new Map<number, PayloadReader>([
    [c.EXT_VIEW, readView],
    [c.EXT_INLINE_VIEW, readInlineView],
    [c.EXT_TRACKING_VIEW, readTrackingView],
  ]),

  unsupportedReason(value, encoder) {
    return bufferReason(viewRange(value).buffer, encoder) ?? (isOutOfBounds(value) ? SHRUNK : null);
  },

  write(encoder: EncodeContext, value: ArrayBufferView, p: number): number {
    const { buffer } = value;
    const bytes = value.byteLength;
    if (bytes === 0 && isDetached(buffer)) encoder.refuse(value);
    if (!isArrayBuffer(buffer) || isResizable(buffer)) return writeUntrimmedView(encoder, value, p);
    const kind = viewKind(value);
    const start = value.byteOffset;
    const end = start + bytes;
    const { usedRanges } = encoder;
    const number = encoder.memo.add(buffer);
    const extent = number < 0 ? usedRanges.addFirstView(buffer, start, end) : usedRanges.addRange(buffer, start, end);
    if (extent !== undefined) return writeRange(encoder, { buffer, kind, start, end, number }, extent, p);
    if (number >= 0) return writeViewWithBackReference(encoder, { kind, at: start, bytes }, number, p);
    if (encoder.isOutOfBand(buffer, 0, bytes))
      return writeOutOfBand(encoder, kind, new Uint8Array(buffer, 0, bytes), p);
    return writeInline(encoder, kind, value instanceof Uint8Array ? value : new Uint8Array(buffer, 0, bytes), p);
  },
};

/**
 * Wraps a view so that only its own bytes are written, as if no other view shared its buffer. It decodes as the view
 * itself. This avoids a copy when several views cover parts of one large buffer.
 */
export class LoneView {
  constructor(readonly view: ArrayBufferView<ArrayBuffer>) {}
}

export const loneView: Leaf<LoneView> = {
  kind: "leaf",
  prototypes: [LoneView.prototype],
  readers: new Map(),
  owns: (_, key) => key === "view",
  unsupportedReason: ({ view: value }, encoder) => view.unsupportedReason(value, encoder),

  write(encoder: EncodeContext, { view: value }: LoneView, p: number): number {
    const kind = viewKind(value);
    const { buffer, byteOffset, byteLength } = value;
    if (isDetached(buffer)) encoder.refuse(value);
    // The decoder gives the view's buffer a back-reference number too. Add a dummy object so that the numbers match.
    encoder.memo.add({});
    return writeWholeView(encoder, kind, buffer, byteOffset, byteLength, p);
  },
};

export const gathered: Leaf<Gathered> = {
  kind: "leaf",
  prototypes: [Gathered.prototype],
  readers: new Map(),
  owns: () => true,
  unsupportedReason: () => null,

  write(encoder: EncodeContext, value: Gathered, p: number): number {
    encoder.memo.add({});
    // Only its length is read before it reaches the store.
    return writeOutOfBand(encoder, KIND_UINT8, value as unknown as Uint8Array, p);
  },
};

/** Writes a view as if its bytes were a whole buffer. The view and the buffer must already have back-reference numbers. */
export function writeWholeView(
  encoder: EncodeContext,
  kind: number,
  buffer: ArrayBuffer,
  start: number,
  bytes: number,
  p: number,
): number {
  const own = new Uint8Array(buffer, start, bytes);
  return encoder.isOutOfBand(buffer, start, start + bytes)
    ? writeOutOfBand(encoder, kind, own, p)
    : writeInline(encoder, kind, own, p);
}

/**
 * Builds the message for a view of `length` elements that covers out-of-band buffer 0, which need not exist yet.
 *
 * @returns a view of the encoder's memory, valid until its next message.
 */
export function wholeViewMessage(encoder: EncodeContext, kind: number, length: number): Uint8Array {
  const q = writeShortView(encoder, { kind, at: 0, bytes: length * ELEMENT_BYTES[kind]! }, 0);
  return encoder.bytes.subarray(0, closeShortView(encoder, 0, encoder.writeIndexExt(c.EXT_OUT_OF_BAND, 0, q)));
}

/** Whether a view has no named properties. */
function isBareView(value: object): boolean {
  if (types.isDataView(value)) return hasNoProperties(value);
  try {
    return ArrayBuffer.isView(value) && isOrdinaryTypedArray(value);
  } catch {
    // The check throws for a typed array that was given the prototype of a DataView.
    return false;
  }
}

/** Whether a view is a non-empty Uint8Array with no subclass or named properties, on a fixed-length ArrayBuffer. */
export function isPlainBytes(value: ArrayBufferView): value is Uint8Array {
  if (Object.getPrototypeOf(value) !== Uint8Array.prototype || !types.isUint8Array(value)) return false;
  const { buffer } = value;
  if (!isOrdinaryAfterBufferRead(value) || isSerialized(Uint8Array.prototype)) return false;
  return value.length > 0 && isArrayBuffer(buffer) && !isResizable(buffer);
}

/** Whether an ArrayBuffer has no subclass and no properties. */
export function isBareBuffer(value: ArrayBuffer): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  const isOwn = prototype === ArrayBuffer.prototype;
  return (isOwn || isEngineClass(prototype?.constructor, "ArrayBuffer")) && hasNoProperties(value);
}

const SHRUNK = "its buffer has shrunk below it; resize it, or leave the view out";
const SHARED_MEMORY =
  "it is shared memory, but a reader would get a copy, so neither side would see the other's writes; pass a copy (.slice()) if the reader only reads it, or use a Counter of plasmid-store/sync; only encode() and decode() keep it shared, with the same `shared` list";

/** Why a buffer, or a view on it, can't be written; null if it can. */
function bufferReason(buffer: ArrayBufferLike, encoder: EncodeContext): string | null {
  if (!types.isAnyArrayBuffer(buffer)) throw new TypeError("not a buffer");
  if (!isArrayBuffer(buffer)) return encoder.shared === null ? SHARED_MEMORY : null;
  return isDetached(buffer)
    ? "its buffer is detached: transferred, or released by the store; encode it before that"
    : null;
}

/** Writes a resizable buffer, always inline: its maximum length, then its bytes. */
function writeResizable(encoder: EncodeContext, value: ArrayBuffer, p: number): number {
  const q = encoder.writeUint(maxLengthOfBuffer(value), encoder.writeOpenExtHeader(c.EXT_RESIZABLE, 0, p));
  const end = encoder.writeBytes(new Uint8Array(value, 0, lengthOfBuffer(value)), q);
  encoder.closeExt(p, end);
  return end;
}

function writeShared(encoder: EncodeContext, value: SharedArrayBuffer, p: number): number {
  if (!types.isSharedArrayBuffer(value)) throw new TypeError("not a SharedArrayBuffer");
  const table = encoder.shared ?? encoder.refuse(value);
  const known = table.indexOf(value);
  return encoder.writeIndexExt(c.EXT_SHARED, known >= 0 ? known : table.push(value) - 1, p);
}

/** Writes a view on a resizable or shared buffer, which is never trimmed to the view's range. */
function writeUntrimmedView(encoder: EncodeContext, value: ArrayBufferView, p: number): number {
  if (isOutOfBounds(value)) encoder.refuse(value);
  const buffer = value.buffer;
  if (!isArrayBuffer(buffer) && encoder.shared === null) encoder.refuse(value);
  const kind = viewKind(value);
  const tracks = tracksLength(value);
  let q = encoder.writeOpenExtHeader(tracks ? c.EXT_TRACKING_VIEW : c.EXT_VIEW, 0, p);
  q = encoder.writeUint(value.byteOffset, encoder.writeByte(kind, q));
  if (!tracks) q = encoder.writeUint(value.byteLength / ELEMENT_BYTES[kind]!, q);
  const number = encoder.memo.add(buffer);
  if (number >= 0) {
    q = encoder.writeBackReference(number, q);
  } else if (isArrayBuffer(buffer)) {
    encoder.usedRanges.any = true;
    q = writeResizable(encoder, buffer, q);
  } else {
    q = writeShared(encoder, buffer, q);
  }
  encoder.closeExt(p, q);
  return q;
}

function readResizable(decoder: DecodeContext, size: number): ArrayBuffer {
  const start = decoder.p;
  const end = start + size;
  const maxByteLength = decoder.readUint();
  const bytes = end - decoder.p;
  if (bytes < 0 || bytes > maxByteLength)
    decoder.fail(`a buffer of ${bytes} bytes that may grow to ${maxByteLength}`, start);
  decoder.chargeResizable(maxByteLength);
  let buffer: ArrayBuffer;
  try {
    buffer = new ArrayBuffer(bytes, { maxByteLength });
  } catch {
    return decoder.fail(`a buffer that may grow to ${maxByteLength} bytes, which exceeds this runtime's limit`, start);
  }
  new Uint8Array(buffer).set(decoder.bytes.subarray(decoder.p, end));
  decoder.p = end;
  return decoder.track(buffer);
}

function readShared(decoder: DecodeContext, size: number): SharedArrayBuffer {
  const start = decoder.p;
  return decoder.track(decoder.sharedBuffer(decoder.readIndex(size), start));
}

function readTrackingView(decoder: DecodeContext): ArrayBufferView {
  const start = decoder.p;
  const slot = decoder.reserve();
  const kind = readKind(decoder);
  const byteOffset = decoder.readUint();
  const buffer = readViewBuffer(decoder);
  const grows = isArrayBuffer(buffer) ? buffer.resizable : types.isSharedArrayBuffer(buffer) && buffer.growable;
  if (!grows) decoder.fail("a length-tracking view on a fixed-length buffer", start);
  if (byteOffset > buffer.byteLength || byteOffset % ELEMENT_BYTES[kind]! !== 0) {
    decoder.fail(`${viewName(kind)} at byte ${byteOffset} of a buffer of ${buffer.byteLength}`, start);
  }
  const result = makeTrackingView(kind, buffer as ArrayBuffer, byteOffset);
  decoder.settle(slot, result);
  return decoder.noteArray(result);
}

function readBuffer(decoder: DecodeContext, size: number): ArrayBuffer {
  const start = decoder.p;
  decoder.p = start + size;
  return decoder.track(copyBuffer(decoder, start, size));
}

/** Reads a MessagePack bin as a Uint8Array. */
export function readBin(decoder: DecodeContext, size: number): Uint8Array {
  const start = decoder.p;
  if (size > decoder.end - start) decoder.truncated();
  decoder.p = start + size;
  const bytes = copyBytes(decoder, start, size);
  decoder.trackView(bytes);
  return bytes;
}

function readInlineView(decoder: DecodeContext, size: number): ArrayBufferView {
  const start = decoder.p;
  if (size === 0) decoder.fail("a view without its kind");
  const kind = readKind(decoder);
  const bytes = size - 1;
  const length = bytes / ELEMENT_BYTES[kind]!;
  if (!Number.isInteger(length))
    decoder.fail(`${bytes} bytes is not a whole number of elements of ${viewName(kind)}`, start);
  decoder.p = start + size;
  const result =
    shortView(kind, decoder.bytes, start + 1, length) ??
    makeView(kind, copyBuffer(decoder, start + 1, bytes), 0, length);
  decoder.trackView(result);
  return result;
}

function readView(decoder: DecodeContext): ArrayBufferView {
  const start = decoder.p;
  const slot = decoder.reserve();
  const kind = readKind(decoder);
  const byteOffset = decoder.readUint();
  const length = decoder.readUint();
  const elementBytes = ELEMENT_BYTES[kind]!;
  let buffer = readViewBuffer(decoder);
  let base = 0;
  let bytes = buffer.byteLength;
  if (buffer instanceof BufferSlice) {
    base = buffer.bytes.byteOffset;
    bytes = buffer.bytes.byteLength;
    buffer = buffer.bytes.buffer as ArrayBuffer;
  }
  if (byteOffset + length * elementBytes > bytes) {
    decoder.fail(
      `${viewName(kind)} of ${length} at ${byteOffset} extends past the end of its buffer of ${bytes} bytes`,
      start,
    );
  }
  if ((base + byteOffset) % elementBytes !== 0) {
    const where = `at byte ${base + byteOffset} of its buffer is not aligned`;
    decoder.fail(`${viewName(kind)} ${where}; pass 8-byte aligned buffers, or copies: .slice()`, start);
  }
  const result = makeView(kind, buffer as ArrayBuffer, base + byteOffset, length);
  decoder.settle(slot, result);
  return decoder.noteArray(result);
}

function readOutOfBand(decoder: DecodeContext, size: number): ArrayBuffer {
  const start = decoder.p;
  const buffer = decoder.readOutOfBand(size);
  if (buffer instanceof BufferSlice) return failSlice(decoder, start);
  return decoder.noteArray(buffer);
}

/** Reads a view's buffer: inline, out of band, or a back reference. */
function readViewBuffer(decoder: DecodeContext): ArrayBufferLike | BufferSlice {
  const start = decoder.p;
  const lead = decoder.readByte();
  if (c.isExt(lead)) {
    const size = decoder.readExtSize(lead);
    const code = decoder.readByte();
    if (size > decoder.end - decoder.p) decoder.truncated();
    if (code === c.EXT_OUT_OF_BAND) return decoder.readOutOfBand(size);
    if (code === c.EXT_BUFFER) return readBuffer(decoder, size);
    if (code === c.EXT_RESIZABLE) return readResizable(decoder, size);
    if (code === c.EXT_SHARED) return readShared(decoder, size);
    const buffer = code === c.EXT_BACK_REFERENCE ? decoder.readBackReference(size) : undefined;
    if (types.isAnyArrayBuffer(buffer) || buffer instanceof BufferSlice) return buffer;
  }
  return decoder.fail("expected a view's buffer", start);
}

/** Rejects a slice of a buffer where an ArrayBuffer is needed, since converting it would silently copy. */
export function failSlice(decoder: DecodeContext, at: number): never {
  return decoder.fail(
    "the message needs a whole ArrayBuffer, but the given buffer is part of a larger one; pass a copy: .slice()",
    at,
  );
}

function readKind(decoder: DecodeContext): number {
  const kind = decoder.readByte();
  if (kind >= ELEMENT_BYTES.length) decoder.fail(`unknown kind of view ${kind}`, decoder.p - 1);
  return kind;
}

/** Copies bytes out of the message, whose memory the caller may reuse. */
function copyBytes(decoder: DecodeContext, start: number, size: number): Uint8Array<ArrayBuffer> {
  const { bytes } = decoder;
  // Use `slice` only on a plain Uint8Array, because a Buffer's `slice` does not copy.
  if (Object.getPrototypeOf(bytes) === Uint8Array.prototype) return uint8Slice.call(bytes, start, start + size);
  const short = shortView(KIND_UINT8, bytes, start, size) as Uint8Array<ArrayBuffer> | null;
  return short ?? new Uint8Array(copyBuffer(decoder, start, size));
}

function copyBuffer(decoder: DecodeContext, start: number, size: number): ArrayBuffer {
  const { buffer, byteOffset } = decoder.bytes;
  if (isArrayBuffer(buffer)) return buffer.slice(byteOffset + start, byteOffset + start + size);
  return new Uint8Array(decoder.bytes.subarray(start, start + size)).buffer;
}

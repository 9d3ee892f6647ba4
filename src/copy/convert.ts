import { InertDecoder, toFormat1 } from "../codec/convert.ts";
import { Encoder } from "../codec/index.ts";
import { ENVELOPE_FORMAT, REFERENCE_MARK } from "../codec/wire/constants.ts";
import { enclose } from "../codec/wire/envelope.ts";
import { formatOf } from "../codec/wire/header.ts";
import { packRefs } from "../native/ref-id.ts";
import type { EncodedValue } from "../object/item.ts";
import { BUFFER_THRESHOLD } from "../object/object-codec.ts";
import { type ObjectRef, unpackRefs } from "../object/ref.ts";
import { refsOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { type PartMessages, referenceTable, withParts } from "./stored-parts.ts";

/** A converted message. It has no views of the store, so it can be cached, or passed to another thread. */
export interface Converted {
  readonly inband: Uint8Array<ArrayBuffer>;
  /** Each element is a new buffer, or an index into the original's buffers. Default: the original's buffers. */
  readonly buffers?: readonly (Uint8Array<ArrayBuffer> | number)[];
  /** Five words per ref. Default: the original's references. */
  readonly references?: Int32Array;
}

/**
 * Merges a stored message's parts into it, and converts it to `format` if it is newer. This needs no classes, and the
 * result is the same on every machine. `store` must have been opened with `openMessages`.
 *
 * @throws (rejects) DecodeError, also if the format can't hold a collection; EncodeError if the result is too large;
 * the errors of `Store.get` for a part
 */
export async function convertMessage(store: Store, message: EncodedValue, format: number): Promise<Converted> {
  if (formatOf(message.inband) < ENVELOPE_FORMAT) return { inband: toFormat1(message) };
  const flat = await withParts(store, message, parts => flatten(message, parts, format));
  // Convert through format 2, so that a node whose copy has that format produces the same bytes.
  return formatOf(flat.inband) > format ? { ...flat, inband: toFormat1(applied(store, message, flat)) } : flat;
}

/** Combines a conversion with `original` into a complete message. Its refs don't keep their objects alive. */
export function applied(
  store: Store,
  original: EncodedValue,
  { inband, buffers, references }: Converted,
): EncodedValue {
  return {
    inband,
    buffers:
      buffers?.map(buffer => (typeof buffer === "number" ? original.buffers[buffer]! : buffer)) ?? original.buffers,
    references:
      references === undefined ? original.references : unpackRefs(references).map(ref => refsOf(store).borrow(ref)),
  };
}

/** The buffers that a conversion has allocated, which can be transferred to another thread. */
export function memoryOf({ inband, buffers = [] }: Converted): ArrayBuffer[] {
  return [inband, ...buffers].flatMap(bytes => (typeof bytes === "number" ? [] : bytes.buffer));
}

function flatten(message: EncodedValue, parts: PartMessages, format: number): Converted {
  const { FlatteningDecoder } =
    require("../collections/versions/flatten.ts") as typeof import("../collections/versions/flatten.ts");
  // Use stand-ins, because flattening would retain real refs until a garbage collection.
  const standIns = ({ references }: EncodedValue) => references.map(ref => ({ [REFERENCE_MARK]: true, ref }));
  const table = referenceTable(standIns(message), parts, part =>
    new InertDecoder().decode(part.inband, part.buffers, standIns(part)),
  );
  const decoder = new FlatteningDecoder(format < ENVELOPE_FORMAT);
  const encoder = new Encoder({ bufferThreshold: BUFFER_THRESHOLD, acceptReferences: true });
  const inband = encoder.encode(decoder.decode(message.inband, message.buffers, table));
  const originals = new Map(message.buffers.map(({ buffer }, index) => [buffer, index]));
  return {
    inband: decoder.version > 1 ? enclose(inband, []) : inband.slice(),
    buffers: encoder.buffers.map(bytes => {
      const index = originals.get(bytes.buffer);
      return index !== undefined && message.buffers[index]!.length === bytes.length ? index : bytes.slice();
    }),
    references: packRefs(encoder.references.map(standIn => (standIn as { ref: ObjectRef }).ref)),
  };
}

import { Encoder } from "../codec/index.ts";
import { InertDecoder } from "../codec/inert-decoder.ts";
import { REFERENCE_MARK } from "../codec/wire/constants.ts";
import { enclose } from "../codec/wire/envelope.ts";
import { packRefs } from "../native/ref-id.ts";
import type { EncodedValue } from "../object/item.ts";
import { BUFFER_THRESHOLD } from "../object/object-encoder.ts";
import { idText, type ObjectRef, unpackRefs } from "../object/ref.ts";
import { refsOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { type PartMessages, referenceTable, withParts } from "./stored-parts.ts";

/** A message without parts. It has no views of the store, so it stays valid between leases of the original. */
export interface Flattened {
  readonly inband: Uint8Array;
  /** Each element is a new buffer, or an index into the original's buffers. */
  readonly buffers: readonly (Uint8Array | number)[];
  /** Five words per ref. */
  readonly references: Int32Array;
}

/**
 * Merges a stored message's parts into it. This needs no classes. `store` must have been opened with `openMessages`.
 *
 * @throws (rejects) DecodeError; EncodeError if the result is too large; the errors of `Store.get` for a part
 */
export function flattenMessage(store: Store, message: EncodedValue): Promise<Flattened> {
  return withParts(store, message, parts => flatten(message, parts));
}

/** Combines a flattened message with `original` into a complete one. Its refs don't keep their objects alive. */
export function applied(
  store: Store,
  original: EncodedValue | undefined,
  { inband, buffers, references }: Flattened,
): EncodedValue {
  return {
    inband,
    buffers: buffers.map(buffer => (typeof buffer === "number" ? original!.buffers[buffer]! : buffer)),
    references: unpackRefs(references).map(ref => refsOf(store).borrow(ref)),
  };
}

function flatten(message: EncodedValue, parts: PartMessages): Flattened {
  const { FlatteningDecoder } =
    require("../collections/versions/flatten.ts") as typeof import("../collections/versions/flatten.ts");
  const decoder = new FlatteningDecoder();
  const encoder = new Encoder({ bufferThreshold: BUFFER_THRESHOLD, acceptReferences: true });
  const inband = encoder.encode(decodeWithStandIns(decoder, message, parts).value);
  return toFlattened(decoder.version > 1 ? enclose(inband, []) : inband.slice(), encoder, message);
}

/** Takes the place of a ref in a merge, which would retain a real one until a garbage collection. */
export interface StandIn {
  readonly [REFERENCE_MARK]: true;
  readonly ref: ObjectRef;
}

export function standInFor(ref: ObjectRef): StandIn {
  return { [REFERENCE_MARK]: true, ref };
}

/** Decodes a message with its parts. `partRefs` has the ref of each part's value. */
export function decodeWithStandIns(
  decoder: InertDecoder,
  message: EncodedValue,
  parts: PartMessages,
): { value: unknown; partRefs: Map<unknown, ObjectRef> } {
  const byId = new Map<string, StandIn>();
  const standIns = ({ references }: EncodedValue) =>
    references.map(ref => byId.getOrInsertComputed(idText(ref), () => standInFor(ref)));
  const table = referenceTable(standIns(message), parts, part =>
    new InertDecoder().decode(part.inband, part.buffers, standIns(part)),
  );
  const partRefs = new Map(parts.keys().map(index => [table[index], message.references[index]!]));
  return { value: decoder.decode(message.inband, message.buffers, table), partRefs };
}

/** Completes what `encoder` has just encoded. Without `original`, its buffers must not be views of a store. */
export function toFlattened(inband: Uint8Array, encoder: Encoder, original?: EncodedValue): Flattened {
  const originals = new Map(original?.buffers.map(({ buffer }, index) => [buffer, index]));
  return {
    inband,
    buffers: encoder.buffers.map(bytes => {
      if (original === undefined) return bytes;
      const index = originals.get(bytes.buffer);
      return index !== undefined && original.buffers[index]!.length === bytes.length ? index : bytes.slice();
    }),
    references: packRefs(encoder.references.map(standIn => (standIn as StandIn).ref)),
  };
}

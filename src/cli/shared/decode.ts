import { Decoder } from "../../codec/index.ts";
import { type PartMessages, referenceTable, withParts } from "../../copy/stored-parts.ts";
import { loadArrow } from "../../formats/arrow.ts";
import type { EncodedValue } from "../../object/item.ts";
import type { Store } from "../../store/store.ts";

/** Whether a message names a module of this package, or merely contains that text. */
export function mentionsModule(message: Uint8Array, module: "arrow" | "collections"): boolean {
  return Buffer.from(message.buffer, message.byteOffset, message.length).includes(`plasmid-store/${module}`);
}

/**
 * Decodes an object without needing its classes or running its code. Arrays in the result are views into the store.
 *
 * @throws DecodeError
 */
export async function decodeObject(message: EncodedValue, parts: PartMessages = new Map()): Promise<unknown> {
  const { inband } = message;
  // Load Arrow only on demand: it dominates startup time, and few objects need it. Any entry of a collection might.
  if (mentionsModule(inband, "arrow") || mentionsModule(inband, "collections")) await loadArrow();
  const noLimit = Number.POSITIVE_INFINITY;
  const decoder = new Decoder({ unknown: "keep", maxWork: noLimit, maxResizable: noLimit });
  const table = referenceTable(message.references, parts, part =>
    decoder.decode(part.inband, part.buffers, part.references),
  );
  return decoder.decode(inband, message.buffers, table);
}

/** Decodes a stored message with its parts, as `decodeObject` does. The value is valid until `work` settles. */
export function withDecoded<R>(store: Store, message: unknown, work: (value: unknown) => R | Promise<R>): Promise<R> {
  return withParts(store, message as EncodedValue, async parts =>
    work(await decodeObject(message as EncodedValue, parts)),
  );
}

// For tools that read messages: the parts of an object in format 3. Each `store` must have been opened with `openMessages`.

import { envelopeOf } from "../codec/wire/envelope.ts";
import { DecodeError } from "../codec/wire/errors.ts";
import type { EncodedValue } from "../object/item.ts";
import type { ObjectRef } from "../object/ref.ts";
import { attachmentOf, inspectorOf } from "../store/access.ts";
import type { Lease } from "../store/read/lease.ts";
import type { Store } from "../store/store.ts";
import { PART_FETCH_TIMEOUT_MS } from "../store/timeouts.ts";

/** The messages of an object's parts, by their indexes among its references. */
export type PartMessages = ReadonlyMap<number, EncodedValue>;

/** Returns the refs of a message's parts, by their indexes. @throws DecodeError */
export function partRefsOf({ inband, references }: EncodedValue): Map<number, ObjectRef> {
  const refAt = (index: number) => {
    if (index < references.length) return references[index]!;
    throw new DecodeError(`the object is damaged: it has no part ${index}; put it again`, 0, "$");
  };
  return new Map(envelopeOf(inband)?.parts.map(index => [index, refAt(index)]));
}

/** Calls `work` with the parts of a message. They are fetched or restored if necessary, and valid until it settles. */
export async function withParts<R>(
  store: Store,
  message: EncodedValue,
  work: (parts: PartMessages) => R | Promise<R>,
): Promise<R> {
  const leases = new Map<number, Lease<unknown>>();
  try {
    for (const [index, ref] of partRefsOf(message)) {
      // A lease would block while it reads from disk, and can't wait for another node.
      const state = inspectorOf(store).objectInfo(ref)?.state;
      if (state !== "sealed" && !(state === "spilled" && attachmentOf(store).spilled.readsFromDisk))
        await store.get(ref, { timeout: PART_FETCH_TIMEOUT_MS });
      leases.set(index, store.lease(ref));
    }
    return await work(new Map(leases.entries().map(([index, { value }]) => [index, value as EncodedValue])));
  } finally {
    for (const lease of leases.values()) lease.finish();
  }
}

/** Returns the reference table for decoding a message: the value of each part takes the place of its ref. */
export function referenceTable(
  references: readonly unknown[],
  parts: PartMessages,
  decode: (part: EncodedValue) => unknown,
): unknown[] {
  return references.map((ref, index) => (parts.has(index) ? decode(parts.get(index)!) : ref));
}

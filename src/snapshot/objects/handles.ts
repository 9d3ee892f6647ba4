// The handle of a Counter, a Channel or the like names one life of its store, so a value that has one cannot be saved.

import { attempt } from "../../base/attempt.ts";
import { ObjectLostError } from "../../base/errors.ts";
import type { Name } from "../../codec/classes/callable.ts";
import { InertDecoder } from "../../codec/inert-decoder.ts";
import { standInFor } from "../../copy/flatten.ts";
import type { EncodedValue } from "../../object/item.ts";

/** The function of `plasmid-store/tasks` that opens a handle. */
const BUILDER = "sharedHandle";
const BUILDER_BYTES = Buffer.from(BUILDER);

/** Makes a copy treat the object like a lost one. */
export class HandleError extends ObjectLostError {}

class HandleFinder extends InertDecoder {
  isFound = false;

  override resolve(name: Name): unknown {
    this.isFound ||= name.name === BUILDER && name.module === "plasmid-store/tasks";
    return super.resolve(name);
  }
}

/** A cheap test of the message in the first `length` bytes, which spares most from being decoded. */
export function mayHoldHandle(bytes: Buffer, length: number): boolean {
  return length > BUILDER.length && bytes.lastIndexOf(BUILDER_BYTES, length - BUILDER.length) >= 0;
}

export function holdsHandle({ inband, buffers, references }: EncodedValue): boolean {
  if (!Buffer.from(inband.buffer, inband.byteOffset, inband.length).includes(BUILDER_BYTES)) return false;
  const finder = new HandleFinder();
  attempt(() => finder.decode(inband, buffers, references.map(standInFor)));
  return finder.isFound;
}

/** The format versions of shared structures. docs/internals/format.md lists them. */

import { VersionError } from "../../base/errors.ts";
import { ChannelHeader } from "../../native/layout.ts";
import { arrayOver, type LiveBytes } from "../../native/views.ts";
import { StructureKind } from "../structure-name.ts";

/** The version of every kind of structure that this release reads and writes. */
export const STRUCTURE_VERSION = 1;

/** Byte offset of the 32-bit format version in each kind of structure. Version N is stored as N - 1. */
const VERSION_OFFSETS: Readonly<Record<StructureKind, number>> = {
  [StructureKind.lock]: 0,
  [StructureKind.semaphore]: 0,
  [StructureKind.limiter]: 0,
  [StructureKind.cache]: 0,
  [StructureKind.failures]: 0,
  [StructureKind.snapshot]: 0,
  [StructureKind.journal]: 0,
  [StructureKind.counter]: 8,
  [StructureKind.channel]: ChannelHeader.version,
};

/** Reads a structure's format version. A structure too short to store one, such as a counter, has version 1. */
export function structureVersion(kind: StructureKind, buffer: LiveBytes): number {
  const offset = VERSION_OFFSETS[kind];
  return buffer.byteLength < offset + 4 ? 1 : arrayOver(Uint32Array, buffer, offset, 1)[0]! + 1;
}

/** The error for a record that a later release wrote. `what` names the record. */
export function laterFormatError(what: string, found: number, supported: number, store: string): VersionError {
  return new VersionError(
    `${what} has format version ${found}, but this release reads version ${supported}`,
    { store },
    "A later release of plasmid-store wrote it. Upgrade plasmid-store.",
  );
}

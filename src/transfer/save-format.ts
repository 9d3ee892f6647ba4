/**
 * The file of a saved store. docs/internals/format.md describes it.
 *
 *   START | record | record | ...
 *   record: length of the header (4 bytes) | header | in-band bytes | buffers | CRC-32 of the record so far (4 bytes)
 */

import { crc32 } from "node:zlib";
import { isCount } from "../base/arguments.ts";
import { PlasmidError } from "../base/errors.ts";
import { decode, encode } from "../codec/index.ts";

export const START = new TextEncoder().encode("plasmid save 1\n");

/** The first record of the file: the store's name and limits. */
export interface StoreHeader {
  store: string;
  capacity: number;
  maxObjects: number;
}

/** An object record. Objects are numbered from 0 in file order. */
export interface ObjectHeader {
  name?: string;
  /** The number of permanent pins: those that last until `unpin` is called. */
  pins?: number;
  /** Whether the object is pinned by its name. */
  pinnedByName?: true;
  /** Whether later objects may contain this one. */
  isContained?: true;
  /** The numbers of the contained objects, in the order of this object's references. */
  contains?: number[];
  /** Byte lengths of the encoded value (`inband`) and of each of its buffers. */
  inband: number;
  buffers: number[];
}

/** The last record. A file without it is truncated. */
export interface EndHeader {
  objects: number;
  /** The tables and clock of a cache. This layer only carries them. */
  cache?: unknown;
}

/** A file is not a saved store, or it is damaged. */
export class SaveFileError extends PlasmidError {
  constructor(what: string) {
    super("ERR_PLASMID_SAVE_FILE", what);
  }
}

/** The error for a file that does not begin with `START`. */
export function unknownStartError(start: Uint8Array, explanation?: string): SaveFileError {
  const version = /^plasmid save (\d+)/.exec(new TextDecoder().decode(start))?.[1];
  if (version === undefined || version === "1")
    return new SaveFileError(
      `this file was not written by plasmid save${explanation === undefined ? "" : `: ${explanation}`}`,
    );
  return new SaveFileError(
    `the file has format version ${version}, but this release reads version 1: upgrade plasmid-store`,
  );
}

/** A record's checksum, computed incrementally. */
export class Checksum {
  value = 0;

  add(bytes: Uint8Array): void {
    this.value = crc32(bytes, this.value);
  }
}

export function wordOf(value: number): Uint8Array {
  const word = new Uint8Array(4);
  new DataView(word.buffer).setUint32(0, value, true);
  return word;
}

export function readWord(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(0, true);
}

/** `format` is that of an object's message. */
export function encodeHeader(header: StoreHeader | ObjectHeader | EndHeader, format = 1): Uint8Array {
  if (format === 1) return encode(header, { standard: true });
  // With another key, an earlier release refuses the record. Otherwise it would load an object that it cannot decode.
  const { inband, ...others } = header as ObjectHeader;
  return encode({ ...others, [`inband${format}`]: inband }, { standard: true });
}

const isCountArray = (value: unknown) => Array.isArray(value) && value.every(isCount);

/** @throws SaveFileError */
export function decodeHeader(bytes: Uint8Array, at: number): StoreHeader | ObjectHeader | EndHeader {
  let header: Record<string, unknown> | null;
  try {
    header = decode(bytes) as Record<string, unknown> | null;
  } catch (error) {
    throw new SaveFileError(`the record at byte ${at} is damaged: ${(error as Error).message}`);
  }
  if (typeof header === "object" && header !== null) {
    for (const key of ["inband2", "inband3"]) if (key in header) header.inband = header[key];
    const { store, capacity, maxObjects, inband, buffers, contains = [], pins = 0, name = "", objects } = header;
    if (typeof store === "string" && isCount(capacity) && isCount(maxObjects)) return header as unknown as StoreHeader;
    const isObject = isCount(inband) && isCountArray(buffers) && isCountArray(contains);
    if (isObject && isCount(pins) && typeof name === "string") return header as unknown as ObjectHeader;
    if (isCount(objects)) return header as unknown as EndHeader;
  }
  throw new SaveFileError(`the record at byte ${at} has an unknown type: a newer version may have written it`);
}

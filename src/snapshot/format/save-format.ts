/**
 * The file of a saved store. docs/internals/format.md describes it.
 *
 *   START | record | record | ...
 *   record: length of the header (4 bytes) | header | in-band bytes | buffers | CRC-32 of the record so far (4 bytes)
 */

import { isCount } from "../../base/arguments.ts";
import { PlasmidError } from "../../base/errors.ts";
import { decode } from "../../codec/index.ts";
import type { StandardWriter } from "../../codec/standard.ts";
import { deadCopyOf, type ObjectRef } from "../../object/ref.ts";
import { xxHash64 } from "../../runtime/values/hash.ts";

export const START = new TextEncoder().encode("plasmid save 1\n");

/** The permissions of every file that a save writes or keeps. Like the store, it is private. */
export const FILE_MODE = 0o600;

/** Bounds the first header. Release 0.7 wrote some of up to 192 KiB. */
export const MAX_STORE_HEADER_BYTES = 2 ** 20;

/** The first record of the file: the store's name and limits. */
export interface StoreHeader {
  store: string;
  capacity: number;
  maxObjects: number;
  /** The capacity that the store was opened with, if it has grown since. */
  resizedFrom?: number;
  /** The random id of the saved store, which changes whenever the store is created again. */
  origin?: string;
  /** Set if the saved store loaded this path with `once`. A recreated store must also load it before saving to it. */
  once?: true;
  /** Increases with each save of one store to one path, so that a file restored from a backup can be detected. */
  generation?: number;
  /** Identifies the directory and the name that the file was saved to. */
  place?: number;
  /** The store's `quarantinedTotal`, if it is not 0. */
  lost?: number;
  /** Set if the store spills and objects were on disk. `bytes` is the size of all objects, in memory or on disk. */
  spill?: { directories: readonly string[]; limit: number; fileBytes: number; bytes: number };
}

/** An object record. Objects are numbered from 0 in file order. */
export interface ObjectHeader {
  name?: string | undefined;
  /** The number of permanent pins: those that last until `unpin` is called. */
  pins?: number;
  /** Whether the object is pinned by its name. */
  pinnedByName?: true;
  /** Whether later objects may contain this one. */
  isContained?: true;
  /** Whether only one record contains it, so that a loader need not remember it afterwards. */
  sole?: true;
  /** The numbers of the contained objects, in the order of this object's references. */
  contains?: number[];
  /** Byte lengths of the encoded value (`inband`) and of each of its buffers. */
  inband: number;
  buffers: number[];
}

/** A record of a counter or channel; see `StructureRecord`. */
export interface StructureHeader {
  structure: Record<string, unknown>;
  /** As for an object. */
  contains?: number[];
}

/** A record of a counter or channel. The code that saves and loads objects passes its fields on unchanged. */
export interface StructureRecord {
  /** A map in standard MessagePack. */
  fields: Record<string, unknown>;
  /** Saved with everything that they contain. If one of them is gone, the record is left out. */
  objects?: readonly ObjectRef[];
  /** The record is left out and reported, because its message has the handle of a shared structure. */
  holdsHandles?: boolean;
}

/** What a save or load has covered besides objects. */
export interface StructureCounts {
  /** The number of counters. Absent if there are none. */
  counters?: number;
  /** The number of messages in channels. Absent if there are none. */
  messages?: number;
}

/** The last record. A file without it is truncated. */
export interface EndHeader {
  objects: number;
  /** The tables and clock of a cache, which the code for objects passes on unchanged. */
  cache?: unknown;
  /** `hashOfLosses`, if the store has lost data. It must be the last key. */
  losses?: string;
}

/** Identifies the store's `quarantinedTotal` at the end of a save, and the names that the save has left out. */
export function hashOfLosses(lost: number, missing: Iterable<string>): string {
  return xxHash64(`${lost} ${[...missing].sort()}`).toString(16);
}

export type Header = StoreHeader | ObjectHeader | StructureHeader | EndHeader;

/** The size of an object's message in the file. */
export function messageBytes({ inband, buffers }: ObjectHeader): number {
  return buffers.reduce((sum, length) => sum + length, inband);
}

/** Marks a dead ref. No message begins with this byte. */
const DEAD_MARK = 0xc1;
const DEAD_BYTES = 9;

/** The message of the record that stands for the object of a dead ref. */
export function deadMessageOf({ a, b }: ObjectRef): Uint8Array {
  return Uint8Array.of(DEAD_MARK, ...wordOf(a), ...wordOf(b));
}

/** The reverse of `deadMessageOf`. Returns undefined for any other message. */
export function deadRefIn(message: Uint8Array): ObjectRef | undefined {
  if (message.length !== DEAD_BYTES || message[0] !== DEAD_MARK) return undefined;
  return deadCopyOf({ a: readWord(message, 1), b: readWord(message, 5) });
}

/**
 * A snapshot file is damaged, cannot be read or written, or must be loaded before it is replaced. For a system error,
 * `cause` is that error.
 *
 * @example
 * ```ts
 * import { writeFile } from "node:fs/promises";
 * await writeFile("notes.txt", "not a snapshot");
 * await load(store, "notes.txt"); // throws a SaveFileError
 * ```
 */
export class SaveFileError extends PlasmidError {
  declare readonly code: "ERR_PLASMID_SAVE_FILE";

  constructor(what: string, cause?: unknown) {
    super("ERR_PLASMID_SAVE_FILE", what, cause === undefined ? undefined : { cause });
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

export function wordOf(value: number): Uint8Array {
  return Uint8Array.of(value, value >>> 8, value >>> 16, value >>> 24);
}

export function readWord(bytes: Uint8Array, at = 0): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}

/** `format` is the format version of the object's message. */
export function encodeHeader(encoder: StandardWriter, header: Header, format = 1): Uint8Array {
  if (format === 1) return encoder.encode(header);
  // The key names the message's format, so that a loader rejects a record that it could not decode.
  const { inband, ...others } = header as ObjectHeader;
  return encoder.encode({ ...others, [`inband${format}`]: inband });
}

const isCountArray = (value: unknown) => Array.isArray(value) && value.every(isCount);

/** @throws SaveFileError */
export function decodeHeader(bytes: Uint8Array, at: number): Header {
  let header: Record<string, unknown> | null;
  try {
    header = decode(bytes) as Record<string, unknown> | null;
  } catch (error) {
    throw new SaveFileError(`the record at byte ${at} is damaged: ${(error as Error).message}`);
  }
  if (typeof header === "object" && header !== null) {
    for (const key of ["inband2", "inband3"]) if (key in header) header.inband = header[key];
    const { store, capacity, maxObjects, inband, buffers, contains = [], pins = 0, name = "", objects } = header;
    if (typeof store === "string" && isCount(capacity) && isCount(maxObjects)) {
      // For a store that only overflowed, release 0.7 wrote a file size of 0, and 64 KiB of unrelated bytes as directories.
      if (!(header as Partial<StoreHeader>).spill?.fileBytes) delete header.spill;
      return header as unknown as StoreHeader;
    }
    const isObject = isCount(inband) && isCountArray(buffers) && isCountArray(contains);
    if (isObject && isCount(pins) && typeof name === "string") return header as unknown as ObjectHeader;
    const isStructure = typeof header.structure === "object" && header.structure !== null && inband === undefined;
    if (isStructure && isCountArray(contains)) return header as unknown as StructureHeader;
    if (isCount(objects)) return header as unknown as EndHeader;
  }
  throw new SaveFileError(`the record at byte ${at} has an unknown type: a newer version may have written it`);
}

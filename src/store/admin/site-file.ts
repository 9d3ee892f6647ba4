/**
 * A process publishes its call sites in a memfd, which disappears on exit and uses no space in the store or its file
 * system. The server reads it through /proc, without the process's cooperation.
 *
 * All Stores and threads of a process share one file, because a terminated Worker could not close its own. Each record
 * holds a checksum (8 bytes), a length (1 byte) and the call site in UTF-8. The checksum also covers the ref, so
 * readers reject both half-written records and records of other objects.
 */

import { closeSync, constants, fstatSync, openSync, readSync, writeSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import type { ProcessId } from "../../base/system/process-id.ts";
import { procDirectory } from "../../base/system/procfs.ts";
import { isInProcess } from "../../native/backend.ts";
import { descriptorsOf, isMemoryFile } from "../../native/memory-file.ts";
import { createMemoryFile } from "../../runtime/core/ffi.ts";
import { crc32, xxHash64 } from "../../runtime/values/hash.ts";

/** The name by which readers find the memfd. Increment its number whenever the file layout changes. */
const NAME = "plasmid-call-sites-1";
const RECORDS = 65_536;
const RECORD_BYTES = 256;
const LENGTH_AT = 8;
const TEXT_AT = 9;
const TEXT_BYTES = RECORD_BYTES - TEXT_AT;

/** The descriptor of this process's call site file: undefined until first use, null if it could not be created. */
let own: number | null | undefined;

/** Publishes an object's call site to other processes. Best effort: never throws. */
export function publishSite(store: string, ref: string, site: string): void {
  if (own === undefined) own = openOwn();
  if (own === null) return;
  const text = shortened(site);
  const record = Buffer.allocUnsafe(TEXT_AT + Buffer.byteLength(text));
  record[LENGTH_AT] = record.write(text, TEXT_AT);
  record.writeBigUInt64LE(checksumOf(ref, record.subarray(TEXT_AT)));
  // Ignore the error: the put has succeeded, and the server just won't show this call site.
  attempt(() => writeSync(own!, record, 0, record.length, offsetOf(store, ref)));
}

/** Reads an object's call site from another process, in short steps. Returns undefined if it can't be found. */
export function* siteSteps(creator: ProcessId, store: string, ref: string): Generator<void, string | undefined> {
  const directory = procDirectory(creator);
  if (directory === undefined) return undefined;
  for (const descriptor of descriptorsOf(directory)) {
    const path = `${directory}/fd/${descriptor}`;
    // Check every descriptor: a process has several call site files if two threads created one concurrently.
    const site = isMemoryFile(path, NAME) ? readSite(path, store, ref) : undefined;
    if (site !== undefined) return site;
    yield;
  }
  return undefined;
}

function openOwn(): number | null {
  if (isInProcess()) return null;
  const existing = descriptorsOf("/proc/self").find(descriptor => isMemoryFile(`/proc/self/fd/${descriptor}`, NAME));
  return existing === undefined ? (createMemoryFile(NAME) ?? null) : Number(existing);
}

function readSite(path: string, store: string, ref: string): string | undefined {
  const record = Buffer.alloc(RECORD_BYTES);
  let file: number | undefined;
  try {
    // The pid may have been reused, so the path could now be a pipe or a terminal.
    file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
    if (!fstatSync(file).isFile()) return undefined;
    readSync(file, record, 0, RECORD_BYTES, offsetOf(store, ref));
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) closeSync(file);
  }
  const text = record.subarray(TEXT_AT, TEXT_AT + record[LENGTH_AT]!);
  return record.readBigUInt64LE() === checksumOf(ref, text) ? text.toString() : undefined;
}

/** Returns the file offset of an object's record. It depends on the object's slot, so live objects rarely collide. */
function offsetOf(store: string, ref: string): number {
  const slot = Number(ref.slice(ref.lastIndexOf("@") + 1));
  return ((crc32(store) + slot) % RECORDS) * RECORD_BYTES;
}

function checksumOf(ref: string, text: Uint8Array): bigint {
  return xxHash64(text, xxHash64(ref));
}

/** Truncates a long call site at the front, because the file name and line are at the end. */
function shortened(site: string): string {
  if (Buffer.byteLength(site) <= TEXT_BYTES) return site;
  const end = Buffer.from(site).subarray(Buffer.byteLength("…") - TEXT_BYTES);
  const firstCharacter = end.findIndex(byte => (byte & 0xc0) !== 0x80);
  return `…${end.toString("utf8", firstCharacter)}`;
}

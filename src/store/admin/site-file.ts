/**
 * A process publishes its call sites in a memfd, which ends with the process and takes no space from a store or its file system. The server
 * opens it through /proc, so the program need not answer.
 *
 * All Stores and threads of a process share one file, because a terminated worker could not close its own. The file is a table of records:
 * a checksum (8 bytes), the length of the text (1 byte), and the text in UTF-8. The checksum also covers the ref, so a reader rejects both
 * a half-written record and that of another object.
 */
import { dlopen } from "bun:ffi";
import { closeSync, constants, fstatSync, openSync, readdirSync, readlinkSync, readSync, writeSync } from "node:fs";
import { isInProcess } from "../../native/backend.ts";

/** Another layout needs another name. */
const NAME = "plasmid-call-sites-1";
const LINK = `/memfd:${NAME} (deleted)`;
const MFD_CLOEXEC = 1;
const RECORDS = 65_536;
const RECORD_BYTES = 256;
const LENGTH_AT = 8;
const TEXT_AT = 9;
const TEXT_BYTES = RECORD_BYTES - TEXT_AT;

/** The file of this process. Undefined: no Store has asked for it yet. Null: the system refuses one. */
let own: number | null | undefined;

/** Makes the site of an object readable to other processes, if the system permits it. It never throws. */
export function publishSite(store: string, ref: string, site: string): void {
  if (own === undefined) own = openOwn();
  if (own === null) return;
  const text = shortened(site);
  const record = Buffer.allocUnsafe(TEXT_AT + Buffer.byteLength(text));
  record[LENGTH_AT] = record.write(text, TEXT_AT);
  record.writeBigUInt64LE(checksumOf(ref, record.subarray(TEXT_AT)));
  try {
    writeSync(own, record, 0, record.length, offsetOf(store, ref));
  } catch {
    // The put has succeeded, and only the server misses the site.
  }
}

/** Reads the site that a process has published for an object, in short steps. Undefined: there is none, or this process may not read it. */
export function* siteSteps(pid: number, store: string, ref: string): Generator<void, string | undefined> {
  for (const descriptor of descriptorsOf(pid)) {
    // Two threads that start at the same instant can make a file each.
    const site = isSiteFile(pid, descriptor) ? readSite(`/proc/${pid}/fd/${descriptor}`, store, ref) : undefined;
    if (site !== undefined) return site;
    yield;
  }
  return undefined;
}

function openOwn(): number | null {
  if (isInProcess()) return null;
  const existing = descriptorsOf("self").find(descriptor => isSiteFile("self", descriptor));
  if (existing !== undefined) return Number(existing);
  try {
    // The loader of musl answers to this name, too.
    const { symbols } = dlopen("libc.so.6", { memfd_create: { args: ["ptr", "u32"], returns: "i32" } });
    const file = symbols.memfd_create(Buffer.from(`${NAME}\0`), MFD_CLOEXEC);
    return file < 0 ? null : file;
  } catch {
    return null;
  }
}

function descriptorsOf(pid: number | "self"): string[] {
  try {
    return readdirSync(`/proc/${pid}/fd`);
  } catch {
    return [];
  }
}

function isSiteFile(pid: number | "self", descriptor: string): boolean {
  try {
    return readlinkSync(`/proc/${pid}/fd/${descriptor}`) === LINK;
  } catch {
    return false;
  }
}

function readSite(path: string, store: string, ref: string): string | undefined {
  const record = Buffer.alloc(RECORD_BYTES);
  let file: number | undefined;
  try {
    // The pid may belong to another process by now, and the path to a pipe or a terminal.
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

/** The slot chooses the record, so short-lived objects do not displace an old one. Each store begins at another record. */
function offsetOf(store: string, ref: string): number {
  const slot = Number(ref.slice(ref.lastIndexOf("@") + 1));
  return ((Bun.hash.crc32(store) + slot) % RECORDS) * RECORD_BYTES;
}

function checksumOf(ref: string, text: Uint8Array): bigint {
  return Bun.hash.xxHash64(text, Bun.hash.xxHash64(ref));
}

/** Keeps the end of a long site, because the file's name and the line are there. */
function shortened(site: string): string {
  if (Buffer.byteLength(site) <= TEXT_BYTES) return site;
  const end = Buffer.from(site).subarray(Buffer.byteLength("…") - TEXT_BYTES);
  const firstCharacter = end.findIndex(byte => (byte & 0xc0) !== 0x80);
  return `…${end.toString("utf8", firstCharacter)}`;
}

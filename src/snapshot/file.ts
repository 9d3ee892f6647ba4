import { closeSync, constants, fstatSync, openSync, readSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";
import { attempt } from "../base/attempt.ts";
import { xxHash32, xxHash64 } from "../runtime/values/hash.ts";
import { ByteReader } from "./format/bytes.ts";
import type { PinnedRecords } from "./format/pinned-records.ts";
import {
  decodeHeader,
  MAX_STORE_HEADER_BYTES,
  readWord,
  SaveFileError,
  START,
  type StoreHeader,
} from "./format/save-format.ts";
import { SavedStore } from "./objects/saved-store.ts";
import { checkRecord } from "./records.ts";

/** The result of `verify`. */
export interface Verified {
  digest: string;
  cacheState: unknown;
  pinned: PinnedRecords;
}

/** Bytes hashed at each end of a file for its fingerprint. */
const END_BYTES = 2 ** 16;

/** An open snapshot. It stays the same if a save replaces the file at its path. */
export class SnapshotFile implements Disposable {
  readonly #fd: number;
  readonly #path: string;
  readonly bytes: number;
  #verified: Verified | undefined;

  private constructor(fd: number, path: string, bytes: number) {
    this.#fd = fd;
    this.#path = path;
    this.bytes = bytes;
  }

  /** Returns undefined if there is no such file. @throws SaveFileError */
  static open(path: string): SnapshotFile | undefined {
    let fd: number;
    try {
      // Opening a named pipe must not block.
      fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
      throw withFile(error, path, "read");
    }
    const stats = fstatSync(fd);
    if (stats.isFile()) return new SnapshotFile(fd, path, stats.size);
    closeSync(fd);
    throw new SaveFileError(`${path} is ${stats.isDirectory() ? "a directory, not a file" : "not a regular file"}`);
  }

  /** Begins a pass over the file. @throws SaveFileError */
  read(explain?: (head: Uint8Array) => string | undefined): Promise<SavedStore> {
    return SavedStore.open(new ByteReader(this.#fd, 0), explain);
  }

  /** Returns undefined if the file does not begin like a snapshot. */
  header(): StoreHeader | undefined {
    const length = Math.min(readWord(this.#bytesAt(START.length, 4)), MAX_STORE_HEADER_BYTES);
    const bytes = this.#bytesAt(START.length + 4, length);
    const header = attempt(() => decodeHeader(bytes, START.length));
    return header !== undefined && "store" in header ? header : undefined;
  }

  /** A hash of the size and both ends, which copies share. Files that differ only in between have the same one. */
  fingerprint(): bigint {
    return xxHash64(this.#bytesAt(0), xxHash64(this.#bytesAt(Math.max(0, this.bytes - END_BYTES)), BigInt(this.bytes)));
  }

  /** Identifies this very file and its contents. A copy has another version, and so has the file after a write. */
  version(): bigint {
    const { ino, mtimeNs } = fstatSync(this.#fd, { bigint: true });
    return xxHash64(`${ino} ${mtimeNs}`, this.fingerprint());
  }

  /** Whether `EndHeader.losses` is `hash`. It is the last value of the last record, before the checksum. */
  hasLosses(hash: string): boolean {
    return Buffer.from(this.#bytesAt(Math.max(0, this.bytes - 4 - hash.length))).indexOf(hash) === 0;
  }

  /** The start of the save that wrote the file, in Unix milliseconds, or 0 for a copy with new timestamps. */
  savedAt(): number {
    const { mtimeMs, ctimeMs } = fstatSync(this.#fd);
    return mtimeMs === ctimeMs ? 0 : mtimeMs;
  }

  #bytesAt(position: number, length = END_BYTES): Uint8Array {
    const bytes = new Uint8Array(length);
    return bytes.subarray(0, readSync(this.#fd, bytes, 0, length, position));
  }

  /** Checks the whole file, unless that has been done. The callbacks may throw to stop it. @throws SaveFileError */
  async verify(onPause: () => void, onName?: (name: string) => void): Promise<Verified> {
    if (this.#verified !== undefined) return this.#verified;
    try {
      const saved = await this.read();
      const pinned = await saved.verify(header => {
        if ("structure" in header) checkRecord(header.structure);
        else if (onName !== undefined && header.name !== undefined) onName(header.name);
      }, onPause);
      this.#verified = { digest: saved.digest, cacheState: saved.cacheState, pinned };
      return this.#verified;
    } catch (error) {
      if (!(error instanceof SaveFileError)) throw withFile(error, this.#path, "read");
      throw new SaveFileError(`${this.#path} was not loaded: ${error.message}`);
    }
  }

  [Symbol.dispose](): void {
    closeSync(this.#fd);
  }
}

export function headerAt(path: string): StoreHeader | undefined {
  using file = SnapshotFile.open(path);
  return file?.header();
}

/** Turns a system error into a SaveFileError, and returns any other as it is. */
export function withFile(error: unknown, path: string, action: "read" | "written"): unknown {
  const { code, syscall, message } = Object(error) as NodeJS.ErrnoException;
  if (syscall === undefined) return error;
  // The rest of the message names the partial file.
  const reason = message.startsWith(`${code}: `) ? message.split(",", 1)[0] : code;
  return new SaveFileError(`${path} cannot be ${action}: ${reason}`, error);
}

/** Identifies a path, to detect backups. Unlike the path, it is equal in all containers that mount the directory. */
export function placeOf(path: string): number {
  return xxHash32(`${statSync(dirname(path), { bigint: true }).ino} ${basename(path)}`);
}

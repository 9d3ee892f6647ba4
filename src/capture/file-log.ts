import type { Cache } from "./cache.ts";
import { checksumOf, type Header, type LoadedFile, type LoggedFile, logOf, stampOf } from "./start.ts";

/** Granularity of file timestamps: two changes within this interval may get the same timestamp. */
export const CLOCK_STEP_MS = 100;

/**
 * An append-only log of the files that an application loaded in earlier runs, with their rewritten source. A warm start
 * reads only this log.
 *
 * The log is a sequence of blocks: a line with a checksum and a length, a line with the headers of some files, and
 * their source. Parsing headers in bulk is much faster, so a log with many blocks is compacted into one.
 */
export class FileLog {
  readonly #cache: Cache;
  readonly #name: string;

  constructor(cache: Cache, name: string) {
    this.#cache = cache;
    this.#name = name;
  }

  /** Returns the logged files that are unchanged on disk. Compacts the log if necessary. */
  files(): LoggedFile[] {
    const log = this.#cache.read(this.#name);
    if (log === undefined) return [];
    const { files, isCompact } = logOf(log);
    if (!isCompact) this.#cache.write(this.#name, blockOf(files));
    return files;
  }

  add(file: LoadedFile): void {
    const stamp = stampOf(file.path, Date.now() - CLOCK_STEP_MS);
    if (stamp !== undefined) this.#cache.append(this.#name, blockOf([{ ...file, stamp }]));
  }
}

function blockOf(files: readonly LoggedFile[]): Buffer {
  const headers = files.map(
    ({ path, stamp, attributed, relative, unhooked, text }): Header => [
      path,
      stamp,
      attributed,
      relative,
      unhooked,
      text?.length ?? -1,
    ],
  );
  const texts = files.map(({ text }) => text ?? new Uint8Array());
  const summed = Buffer.concat([Buffer.from(`${JSON.stringify(headers)}\n`), ...texts]);
  return Buffer.concat([Buffer.from(`${checksumOf(summed)} ${summed.length}\n`), summed]);
}

import { appendFileSync, lstatSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { sha256 } from "../runtime/values/hash.ts";
import {
  cacheDirectories,
  checksumOf,
  type Header,
  isPrivate,
  type LoadedFile,
  type LoggedFile,
  logOf,
  stampOf,
} from "./start.ts";

/** When the cache exceeds this size, the oldest files are removed until it is half as large. */
const MAX_BYTES = 512 * 1024 * 1024;

/** The cache size is checked once per this many writes. */
const PRUNE_EVERY = 1000;

/**
 * A per-user directory of files that speed up the next run. Cached code is executed, so a directory that another user
 * could modify is never used. I/O errors are ignored: they only make startup slower.
 */
export class TransformCache {
  readonly #directory: string | undefined;
  #writes = 0;
  #isWritable = true;

  constructor(directories: readonly string[] = cacheDirectories()) {
    this.#directory = directories.find(isPrivate);
  }

  read(name: string): Buffer | undefined {
    return this.#directory === undefined ? undefined : attempt(() => readFileSync(join(this.#directory!, name)));
  }

  /** Returns the cached result of `compute`. The file starts with a hash, which detects damage. */
  memoize(name: string, compute: () => Buffer): Buffer {
    const cached = this.read(name);
    if (cached && cached.toString("latin1", 0, 64) === sha256(cached.subarray(64))) return cached.subarray(64);
    const bytes = compute();
    this.write(name, Buffer.concat([Buffer.from(sha256(bytes)), bytes]));
    return bytes;
  }

  /** Replaces the file atomically. */
  write(name: string, bytes: Uint8Array): void {
    this.#tryWrite(directory => {
      if (this.#writes++ % PRUNE_EVERY === 0) prune(directory);
      const temporary = join(directory, `.${crypto.randomUUID()}-${name}`);
      writeFileSync(temporary, bytes, { mode: 0o600, flag: "wx" });
      renameSync(temporary, join(directory, name));
    });
  }

  append(name: string, bytes: Uint8Array): void {
    this.#tryWrite(directory => appendFileSync(join(directory, name), bytes, { mode: 0o600 }));
  }

  // Stops writing after the first failure, such as a full or read-only file system.
  #tryWrite(work: (directory: string) => void): void {
    if (this.#directory === undefined || !this.#isWritable) return;
    try {
      work(this.#directory);
    } catch {
      this.#isWritable = false;
    }
  }
}

function prune(directory: string): void {
  const files = readdirSync(directory).map(name => {
    const { size, mtimeMs } = lstatSync(join(directory, name));
    return { path: join(directory, name), size, mtimeMs };
  });
  let bytes = files.reduce((sum, { size }) => sum + size, 0);
  if (bytes <= MAX_BYTES) return;
  for (const { path, size } of files.sort((a, b) => a.mtimeMs - b.mtimeMs)) {
    if (bytes <= MAX_BYTES / 2) return;
    rmSync(path, { force: true });
    bytes -= size;
  }
}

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
  readonly #cache: TransformCache;
  readonly #name: string;

  constructor(cache: TransformCache, name: string) {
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
    ({ path, stamp, attributed, relative, text }): Header => [path, stamp, attributed, relative, text?.length ?? -1],
  );
  const texts = files.map(({ text }) => text ?? new Uint8Array());
  const summed = Buffer.concat([Buffer.from(`${JSON.stringify(headers)}\n`), ...texts]);
  return Buffer.concat([Buffer.from(`${checksumOf(summed)} ${summed.length}\n`), summed]);
}

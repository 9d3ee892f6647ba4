import { appendFileSync, lstatSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cacheDirectories, isPrivate, mapFile } from "./start.ts";

/** When the cache exceeds this size, the oldest files are removed until it is half as large. */
const MAX_BYTES = 512 * 1024 * 1024;

/** The cache size is checked once per this many writes. */
const PRUNE_EVERY = 1000;

/**
 * A per-user directory of files that speed up the next run. Cached code is executed, so a directory that another user
 * could modify is never used. I/O errors are ignored: they only make startup slower.
 */
export class Cache {
  readonly #directory: string | undefined;
  #writes = 0;
  #isWritable = true;

  constructor(directories: readonly string[] = cacheDirectories()) {
    this.#directory = directories.find(isPrivate);
  }

  read(name: string): Buffer | undefined {
    return this.#directory === undefined ? undefined : mapFile(this.#directory, name);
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

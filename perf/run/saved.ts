import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../scripts/paths.ts";

/** A saved document can't be read. */
export class SavedFileError extends Error {}

/** The path of a file shared between commands: in build/perf, or in PLASMID_PERF_KEPT if set. */
export function savedPath(name: string): string {
  return join(process.env.PLASMID_PERF_KEPT ?? join(root, "build", "perf"), name);
}

/** Saves a document atomically, for other commands to read. */
export function save(name: string, document: unknown): void {
  const file = savedPath(name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(`${file}.new`, `${JSON.stringify(document)}\n`);
  renameSync(`${file}.new`, file);
}

/**
 * Reads a saved document. Returns undefined if there is none.
 * @throws SavedFileError if it is unreadable or not JSON
 */
export function readSaved<T>(name: string): T | undefined {
  const file = savedPath(name);
  try {
    return JSON.parse(readFileSync(file, "utf8")) as T;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw new SavedFileError(`${file} can't be read: ${(error as Error).message}. Remove it to start without it.`, {
      cause: error,
    });
  }
}

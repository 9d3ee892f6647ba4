import { afterEach, beforeEach } from "bun:test";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const folders: string[] = [];
/** Read at once, so that no folder lies inside the one of `useTemporaryFolder`. */
const parent = tmpdir();

/** Call this once per file, after `cleanUpAfterEach`. */
export function removeFoldersAfterEach(): void {
  afterEach(() => {
    for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true });
  });
}

/** A folder to spill to, which goes after the test. */
export function spillFolder(): string {
  const made = mkdtempSync(join(parent, "plasmid-spec-spill-"));
  folders.push(made);
  return made;
}

/** Gives each test its own `TMPDIR`, to which calls overflow. Needs `removeFoldersAfterEach`. */
export function useTemporaryFolder(): void {
  const { TMPDIR } = process.env;
  beforeEach(() => {
    process.env.TMPDIR = spillFolder();
  });
  afterEach(() => {
    if (TMPDIR === undefined) delete process.env.TMPDIR;
    else process.env.TMPDIR = TMPDIR;
  });
}

/** The paths of all files below. */
export function filesIn(...roots: string[]): string[] {
  return roots.flatMap(root =>
    readdirSync(root, { recursive: true, withFileTypes: true })
      .filter(entry => entry.isFile() && entry.name !== ".store") // that one says whose the folder is
      .map(entry => join(entry.parentPath, entry.name)),
  );
}

/** Memory that a host shares with one of its processes, which inherits the descriptor. */
import { closeSync, constants, openSync, unlinkSync, writeSync } from "node:fs";
import { join } from "node:path";
import { symbols } from "../../native/symbols.ts";
import { mapFile } from "../../runtime/core/ffi.ts";
import { randomUuid } from "../../runtime/values/random.ts";

/** The Linux `open` flag that creates an unnamed file. `fs.constants` does not define it. */
const O_TMPFILE = constants.O_DIRECTORY | 0o20000000;

export interface SharedFile {
  /** The caller closes it. */
  readonly file: number;
  readonly memory: ArrayBuffer;
}

/** Creates and maps a file of zeros. It has no name, so a crash leaves nothing behind. */
export function createSharedFile(directory: string, bytes: number): SharedFile {
  // Node.js maps files through the core.
  symbols();
  const file = openUnnamed(directory);
  try {
    // Allocate the pages now, so a full file system fails here rather than on first access.
    for (let left = bytes; left > 0; ) left -= writeSync(file, new Uint8Array(left));
    return { file, memory: mapFile(file) };
  } catch (error) {
    closeSync(file);
    throw error;
  }
}

function openUnnamed(directory: string): number {
  try {
    return openSync(directory, O_TMPFILE | constants.O_RDWR, 0o600);
  } catch {
    // Not all file systems support O_TMPFILE.
    const path = join(directory, `.worker-${process.pid}-${randomUuid()}`);
    const file = openSync(path, "wx+", 0o600);
    unlinkSync(path);
    return file;
  }
}

import { closeSync, openSync, readSync } from "node:fs";

const PT_INTERP = 3;
/** Upper bound on the length of a loader's path. */
const MAX_PATH_BYTES = 4096;

/**
 * Returns the dynamic loader of a 64-bit ELF executable, such as `/lib64/ld-linux-x86-64.so.2`, or undefined if it has
 * none or cannot be read.
 */
export function interpreterOf(program: string): string | undefined {
  let file: number;
  try {
    file = openSync(program, "r");
  } catch {
    return undefined;
  }
  try {
    const read = (at: number, bytes: number) => {
      const view = Buffer.alloc(bytes);
      return view.subarray(0, readSync(file, view, 0, bytes, at));
    };
    const header = read(0, 64);
    if (header.length < 64 || header.readUInt32BE(0) !== 0x7f454c46) return undefined;
    const size = header.readUInt16LE(54);
    const table = read(Number(header.readBigUInt64LE(32)), size * header.readUInt16LE(56));
    for (let at = 0; at + size <= table.length; at += size) {
      if (table.readUInt32LE(at) !== PT_INTERP) continue;
      const bytes = Math.min(Number(table.readBigUInt64LE(at + 32)), MAX_PATH_BYTES);
      return read(Number(table.readBigUInt64LE(at + 8)), bytes)
        .toString("latin1")
        .split("\0")[0];
    }
    return undefined;
  } catch {
    return undefined;
  } finally {
    closeSync(file);
  }
}

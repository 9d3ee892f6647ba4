import type { Stamp } from "../protocol/messages.ts";

/**
 * Returns a string that changes when the file does, or when a link leads to another directory. Unlike the mtime, the
 * ctime cannot be restored by an installer. It is self-contained, like `scanGraph`.
 */
export function stampOf(path: string): string {
  try {
    const stats = process.getBuiltinModule("node:fs").statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) return "";
    return stats.isDirectory() ? String(stats.ino) : `${stats.ino} ${stats.size} ${stats.ctimeMs}`;
  } catch {
    return "";
  }
}

export function areCurrent(stamps: readonly Stamp[]): boolean {
  return stamps.every(([path, stamp]) => stampOf(path) === stamp);
}

/** Anonymous in-memory files (memfd). They need no file system, and other users cannot open them. */

import { closeSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { attempt } from "../base/attempt.ts";
import { createMemoryFile } from "../runtime/core/ffi.ts";

const CORE = "libplasmid.so";

/** Lists the open descriptors of a process, or none if it cannot be inspected. */
export function descriptorsOf(procDirectory: string): string[] {
  return attempt(() => readdirSync(`${procDirectory}/fd`)) ?? [];
}

/** Whether a descriptor's path in /proc leads to a memfd with this name. */
export function isMemoryFile(path: string, name: string): boolean {
  return attempt(() => readlinkSync(path)) === `/memfd:${name} (deleted)`;
}

/**
 * Copies the core into a memfd, and returns a path that `dlopen` accepts even if every file system is read-only or
 * noexec. Returns undefined if the system refuses.
 *
 * The descriptor stays open, because the dynamic loader identifies a library by its path. Workers reuse it.
 */
export function coreInMemory(bytes: Uint8Array): string | undefined {
  const pathOf = (descriptor: number | string) => `/proc/self/fd/${descriptor}`;
  let file: number | undefined;
  try {
    const paths = descriptorsOf("/proc/self").map(pathOf);
    const existing = paths.find(path => isMemoryFile(path, CORE) && readFileSync(path).equals(bytes));
    if (existing !== undefined) return existing;
    file = createMemoryFile(CORE);
    if (file === undefined) return undefined;
    writeFileSync(file, bytes);
    return pathOf(file);
  } catch {
    if (file !== undefined) closeSync(file);
    return undefined;
  }
}

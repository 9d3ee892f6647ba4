/** Anonymous in-memory files (memfd). They need no file system, and other users cannot open them. */
import { dlopen } from "bun:ffi";
import { closeSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";

const MFD_CLOEXEC = 1;
const CORE = "libplasmid.so";

/** Creates a memfd and returns its descriptor, or undefined if the system refuses. */
export function createMemoryFile(name: string): number | undefined {
  try {
    // The name "libc.so.6" also works on musl.
    const { symbols } = dlopen("libc.so.6", { memfd_create: { args: ["ptr", "u32"], returns: "i32" } });
    const file = symbols.memfd_create(Buffer.from(`${name}\0`), MFD_CLOEXEC);
    return file < 0 ? undefined : file;
  } catch {
    return undefined;
  }
}

/** Lists the open descriptors of a process, or none if it cannot be inspected. */
export function descriptorsOf(procDirectory: string): string[] {
  try {
    return readdirSync(`${procDirectory}/fd`);
  } catch {
    return [];
  }
}

/** Whether a descriptor's path in /proc leads to a memfd with this name. */
export function isMemoryFile(path: string, name: string): boolean {
  try {
    return readlinkSync(path) === `/memfd:${name} (deleted)`;
  } catch {
    return false;
  }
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

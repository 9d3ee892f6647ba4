import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statfsSync,
} from "node:fs";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { showValue } from "../../base/arguments.ts";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError, SystemError } from "../../base/errors.ts";
import { memoryLimit } from "../../base/system/memory.ts";
import { nearestExisting } from "../../base/system/nearest-existing.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { checkVariables } from "../../base/variables.ts";
import { warn, warnOnce } from "../../base/warnings.ts";
import { isInProcess } from "../../native/backend.ts";
import { inProcessFiles } from "./in-process.ts";

const TMPFS_MAGIC = 0x01021994;
const RAMFS_MAGIC = 0x858458f6;
const PAGE = 4096;
const SUFFIX = ".plasmid";
const MAX_DEFAULT_CAPACITY = 2 ** 30;
const MIN_CAPACITY = 2 ** 20;

/** Returns `PLASMID_DIRECTORY`, or a per-user directory in shared memory. */
export function defaultDirectory(): string {
  return process.env.PLASMID_DIRECTORY || `/dev/shm/plasmid-${userId()}`;
}

/**
 * Resolves the store directory. If other users can write to it (a container volume, or a directory like /tmp), returns
 * a per-user subdirectory.
 *
 * @throws InvalidArgumentError if it is not an absolute path, or if an environment variable is wrong.
 */
export function directoryOf(options: { directory?: string } | undefined): string {
  // Everything that uses a store gets here first, and a misspelt variable could select the wrong one.
  checkVariables();
  const directory = options?.directory ?? defaultDirectory();
  const advice = isInProcess() ? "pass an absolute path" : "use an absolute path, preferably in /dev/shm";
  if (typeof directory !== "string" || !isAbsolute(directory) || directory.includes("\0"))
    throw new InvalidArgumentError(`the directory ${showValue(directory)} is not an absolute path`, {}, advice);
  // For in-process stores, the directory only serves as a namespace, and need not exist.
  return !isInProcess() && isShared(directory) ? join(directory, `plasmid-${userId()}`) : directory;
}

const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;

// Whether the directory is meant for several users: writable by others, and either sticky or a mount point.
// The core rejects any other directory that others can write to, because its mode is probably a mistake.
function isShared(directory: string): boolean {
  try {
    const info = lstatSync(directory);
    if (!info.isDirectory() || (info.mode & WRITABLE_BY_OTHERS) === 0) return false;
    return (info.mode & STICKY) !== 0 || isMountPoint(directory, info.dev);
  } catch {
    return false; // the core reports why it can't be used
  }
}

function isMountPoint(directory: string, device: number): boolean {
  if (lstatSync(join(directory, "..")).dev !== device) return true;
  // A bind mount can be on the same device as its parent.
  const path = realpathSync(directory);
  const mounts = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
  return mounts.some(line => unescapeMount(line.split(" ")[4] ?? "") === path);
}

function unescapeMount(path: string): string {
  return path.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}

function userId(): number {
  return process.geteuid?.() ?? 0;
}

/** Creates a directory's missing parents with mode 0700. The core creates the directory itself. */
export function createParents(directory: string): void {
  const parent = dirname(directory);
  if (existsSync(parent)) return;
  createParents(parent);
  try {
    mkdirSync(parent);
    chmodSync(parent, 0o700); // whatever the umask is
  } catch {
    // Either another process created it first, or the core will report why the directory can't be used.
  }
}

/** Whether a directory's files are in memory. Undefined if it does not exist, or a sandbox denies statfs. */
export function isInMemory(directory: string): boolean | undefined {
  const type = attempt(() => statfsSync(directory))?.type;
  return type === undefined ? undefined : type === TMPFS_MAGIC || type === RAMFS_MAGIC;
}

/** Where calls overflow to: the temporary directory, unless that is in memory and the user has not chosen it. */
export function overflowDirectory(): string {
  if (process.env.TMPDIR) return resolve(process.env.TMPDIR);
  return isInMemory("/tmp") && isInMemory("/var/tmp") === false ? "/var/tmp" : "/tmp";
}

/** Warns once per directory if its stores are not in memory. */
export function warnIfOnDisk(directory: string): void {
  if (isInMemory(directory) !== false) return;
  const text = `the stores in ${directory} are on a disk, which is slower because pages are written back; use /dev/shm`;
  warnOnce("PLASMID_ON_DISK", text);
}

/** Returns the smallest of 1 GiB, half the directory's file system, and half this process's memory limit. */
export function defaultCapacity(directory: string, memory = memoryLimit()): number {
  const { blocks = 0, bsize = 0 } = attempt(() => statfsSync(nearestExisting(directory))) ?? {};
  // Some file systems report a size of 0.
  const fileSystemBytes = blocks * bsize === 0 ? Number.POSITIVE_INFINITY : blocks * bsize;
  const half = Math.floor(Math.min(fileSystemBytes, memory) / 2 / PAGE) * PAGE;
  return Math.max(MIN_CAPACITY, Math.min(MAX_DEFAULT_CAPACITY, half));
}

/** Warns once per process if a store may grow beyond the available memory. */
export function warnIfBeyondMemory(name: string, capacity: number, memory = memoryLimit()): void {
  if (capacity <= memory) return;
  warnOnce(
    "PLASMID_BEYOND_MEMORY",
    "",
    () =>
      `the store "${name}" can grow to ${formatBytes(capacity)}, but this process is limited to ${formatBytes(memory)} of memory ` +
      "and will be killed or throttled if it uses more. Use a smaller capacity, or raise the limit",
  );
}

/** Warns that a store may be inconsistent, because its file was copied while in use. */
export function warnCopiedInUse(name: string): void {
  warn(
    "PLASMID_COPIED_IN_USE",
    `the store "${name}" was copied while a process had the store open or after one was killed. If other processes changed it at that ` +
      "time, its objects may be corrupt. Copy a store with `plasmid save`, or after all its processes have closed it",
  );
}

/** Returns the sorted store names in a directory, or none if it does not exist. */
export function listStores(directory: string): string[] {
  const files = (isInProcess() ? inProcessFiles(directory) : filesIn(directory)).filter(file => file.endsWith(SUFFIX));
  // A file whose name has invalid %XX escapes is not a store.
  return files.flatMap(file => attempt(() => decodeURIComponent(file.slice(0, -SUFFIX.length))) ?? []).sort();
}

function filesIn(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw new SystemError(
      `the store directory ${directory} cannot be listed`,
      { cause: error },
      `check its owner and permissions: ${(error as Error).message}`,
    );
  }
}

/**
 * Replaces a file atomically: the contents go to a partial file next to it, which is renamed once it is complete.
 *
 * Writers need no lock, so a paused one delays nobody. Before its rename, a writer removes the partial files that
 * existed when it began. Their renames then fail, so a slow writer never replaces the file of one that began later.
 * Each writer creates its own partial file before it lists the others, so of any two, at least one sees the other. It
 * removes them before `beforeRename`, so no other writer replaces the file between that call and the rename.
 */

import {
  chmodSync,
  closeSync,
  constants,
  fsync,
  openSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
} from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { attempt } from "../../base/attempt.ts";
import { ownPidNamespace } from "../../base/system/procfs.ts";
import { unixMs } from "../../runtime/process/process.ts";
import { xxHash64 } from "../../runtime/values/hash.ts";
import { randomUuid } from "../../runtime/values/random.ts";
import { ByteWriter } from "./bytes.ts";

/** A partial file that has not grown for this long is removed, even if its writer may be alive. */
const ABANDONED_MS = 60_000;

export interface ReplaceSettings {
  /** Aborting it removes the partial file at once, so that the process can exit. */
  signal?: AbortSignal | undefined;
  /** The permissions of the file. Default: those of the file that it replaces. */
  mode?: number | undefined;
  /** Whether to wait until the file is on the disk. */
  isSynced?: boolean;
  /** Called right before the rename. If it returns false, the file is written again. `spare` is a temporary path. */
  beforeRename?: (spare: string) => boolean;
  /** Whether the file of a writer that began later makes this write unnecessary. Default: it does. */
  isOwnFile?: () => boolean;
}

/** Resolves symbolic links, also in a path that does not exist yet. */
export function canonicalPath(path: string): string {
  try {
    return realpathSync(path);
  } catch (error) {
    const absolute = resolve(path);
    if (codeOf(error) !== "ENOENT" || dirname(absolute) === absolute) throw error;
    const directory = canonicalPath(dirname(absolute));
    const link = attempt(() => readlinkSync(absolute));
    return link === undefined ? join(directory, basename(absolute)) : canonicalPath(resolve(directory, link));
  }
}

/** Keeps the symbolic links to an existing file. `write` may be called again. @throws system errors */
export async function replaceFile<T>(
  file: string,
  write: (writer: ByteWriter) => Promise<T>,
  settings: ReplaceSettings,
): Promise<T> {
  const target = canonicalPath(file);
  for (;;) {
    const written = await tryReplace(target, write, settings);
    if (written === undefined) continue;
    if (settings.isSynced) await syncDirectory(dirname(target));
    return written.result;
  }
}

async function tryReplace<T>(
  target: string,
  write: (writer: ByteWriter) => Promise<T>,
  { signal, mode, isSynced, beforeRename, isOwnFile }: ReplaceSettings,
): Promise<{ result: T } | undefined> {
  const startMs = unixMs();
  const before = statSync(target, { throwIfNoEntry: false });
  const prefix = `.${xxHash64(basename(target)).toString(16)}-`;
  for (const path of partialFiles(dirname(target), prefix)) if (isAbandoned(path)) remove(path);
  const partial = join(dirname(target), `${prefix}${ownPidNamespace()}-${process.pid}-${randomUuid()}.partial`);
  // The permission model of Node.js has no fsync, so there each write waits for the disk.
  const syncsWrites = isSynced && process.permission !== undefined;
  const permissions = mode ?? before?.mode;
  const { O_WRONLY, O_CREAT, O_EXCL, O_DSYNC } = constants;
  const fd = openSync(partial, syncsWrites ? O_WRONLY | O_CREAT | O_EXCL | O_DSYNC : "wx", permissions);
  const removeOwn = () => remove(partial);
  signal?.addEventListener("abort", removeOwn);
  try {
    const earlier = partialFiles(dirname(target), prefix).filter(path => path !== partial);
    const writer = new ByteWriter(fd);
    const result = await write(writer);
    await writer.flush();
    // Some file systems and sandboxes allow neither change.
    if (permissions !== undefined) attempt(() => chmodSync(partial, permissions));
    // The contents are at least as recent as this time.
    attempt(() => utimesSync(partial, startMs / 1000, startMs / 1000));
    if (isSynced && !syncsWrites) await promisify(fsync)(fd);
    signal?.throwIfAborted();
    for (const path of earlier) remove(path);
    if (beforeRename?.(`${partial}.partial`) === false) return undefined;
    try {
      renameSync(partial, target);
    } catch (error) {
      if (codeOf(error) !== "ENOENT") throw error;
      // If a writer that began later has replaced the file, its contents are newer, so this write is not needed.
      const after = statSync(target, { throwIfNoEntry: false });
      if (after === undefined || after.mtimeMs <= startMs || after.mtimeMs === before?.mtimeMs) return undefined;
      if (isOwnFile?.() === false) return undefined;
    }
    return { result };
  } finally {
    signal?.removeEventListener("abort", removeOwn);
    removeOwn();
    closeSync(fd);
  }
}

function partialFiles(directory: string, prefix: string): string[] {
  const names = attempt(() => readdirSync(directory)) ?? [];
  return names.filter(name => name.startsWith(prefix) && name.endsWith(".partial")).map(name => join(directory, name));
}

/** Abandoned files are removed first, because they may take up the space that the new one needs. */
function isAbandoned(partial: string): boolean {
  const [, namespace, pid] = basename(partial).split("-");
  if (Number(namespace) === ownPidNamespace() && !isRunning(Number(pid))) return true;
  return unixMs() - (attempt(() => statSync(partial).ctimeMs) ?? 0) > ABANDONED_MS;
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) !== "ESRCH";
  }
}

/** Makes a rename durable. */
async function syncDirectory(path: string): Promise<void> {
  try {
    // Not a FileHandle, because the one that Yarn's Plug'n'Play substitutes can neither sync nor be disposed of.
    const fd = openSync(path, "r");
    await promisify(fsync)(fd).finally(() => closeSync(fd));
  } catch (error) {
    if (!isSyncRefused(error)) throw error;
  }
}

/** Some systems cannot open or sync a directory, or a file that is only open for reading. */
export function isSyncRefused(error: unknown): boolean {
  return ["EACCES", "EINVAL", "EISDIR", "ENOTSUP", "EPERM", "ERR_ACCESS_DENIED"].includes(codeOf(error)!);
}

function remove(path: string): void {
  attempt(() => rmSync(path, { force: true }));
}

function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code;
}

// A save discards the previous file only with proof that the store has had all of its pinned data. Otherwise the file
// is kept under a name that no other contents can get, and only the user deletes it.

import {
  chmodSync,
  closeSync,
  copyFileSync,
  existsSync,
  fsyncSync,
  linkSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { formatBytes } from "../base/units/size-text.ts";
import { warn } from "../base/warnings.ts";
import { inspectorOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { SnapshotFile } from "./file.ts";
import { isSyncRefused } from "./format/replace-file.ts";
import { FILE_MODE, SaveFileError } from "./format/save-format.ts";
import { hasLoaded } from "./marks.ts";

/** What a save has found out about the previous file before it began to write. */
export interface Previous {
  version: bigint;
  /** Why it must be kept. */
  reason?: string;
  /** Whether a load has completed since, whose objects the save may have missed. */
  isLoadedNow?: () => boolean;
}

export function notLoaded({ name }: Store): string {
  const advice = "load the file before any process writes to the store, or remove it before you save";
  return `the store "${name}" has not loaded all of it. To avoid that, ${advice}`;
}

/** Reads the whole file, unless the store has saved or loaded this very one. `onPause` may throw to stop that. */
export async function inspectPrevious(store: Store, path: string, onPause: () => void): Promise<Previous | undefined> {
  using file = SnapshotFile.open(path);
  if (file === undefined) return undefined;
  const [header, version] = [file.header(), file.version()];
  const isKnown =
    header !== undefined && (header.origin === inspectorOf(store).id || hasLoaded(store, header, { version }));
  if (isKnown || file.bytes === 0) return { version };
  try {
    const { digest, pinned } = await file.verify(onPause);
    const isLoadedNow = () => header !== undefined && hasLoaded(store, header, { digest });
    return pinned.count === 0 || isLoadedNow() ? { version } : { version, reason: notLoaded(store), isLoadedNow };
  } catch (error) {
    if (!(error instanceof SaveFileError)) throw error;
    return { version, reason: "it is damaged, or is not a snapshot that this release can read" };
  }
}

/** Returns why the file has data that the store lacks. `inspected` may be of a file that has been replaced since. */
export function hasUnloaded(store: Store, file: SnapshotFile, inspected: Previous | undefined): string | undefined {
  if (file.header()?.origin === inspectorOf(store).id) return undefined;
  return file.version() === inspected?.version ? inspected.reason : notLoaded(store);
}

/**
 * Preserves `file` as a hard link or copy, atomically. Returns false if another file is at `path` by now. A link would
 * change if someone copied a backup to `path`, so it is only called kept by `finishKeeping`. `spare` is a temporary path.
 */
export function beginKeeping(path: string, file: SnapshotFile, spare: string): boolean {
  const version = file.version();
  const isUnchanged = () => {
    using current = SnapshotFile.open(path);
    return current?.version() === version;
  };
  try {
    // Not all file systems have links, and Linux refuses one to another user's file.
    attempt(() => linkSync(path, spare));
    if (!existsSync(spare)) copyFileSync(path, spare);
    attempt(() => chmodSync(spare, FILE_MODE));
    sync(spare);
    if (!isUnchanged()) return false;
    renameSync(spare, `${path}.${version.toString(16)}.keeping`);
    sync(dirname(path));
    return isUnchanged();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return false;
    throw error;
  } finally {
    rmSync(spare, { force: true });
  }
}

/** Call it after `path` was replaced. It also completes the work of a save that was killed. */
export function finishKeeping(path: string, reason = "an earlier save found data in it that the store lacks"): void {
  for (const keeping of filesOf(path, "keeping")) {
    const kept = keeping.replace(/keeping$/, "kept");
    // Another save may have finished first, or have begun to keep the new file.
    const isRenamed = attempt(() => {
      if (inodeOf(keeping) === inodeOf(path)) return false;
      const isNew = !existsSync(kept);
      if (isNew) renameSync(keeping, kept);
      else rmSync(keeping);
      return isNew;
    });
    if (!isRenamed) continue;
    const sizes = filesOf(path, "kept").flatMap(file => attempt(() => statSync(file).size) ?? []);
    const files = sizes.length === 1 ? "1 kept file takes" : `${sizes.length} kept files take`;
    const bytes = formatBytes(sizes.reduce((sum, size) => sum + size, 0));
    warn(
      "PLASMID_SNAPSHOT_KEPT",
      `The previous ${path} was kept as ${kept}, because ${reason}. ${files} ${bytes}. Delete those that you do not need.`,
    );
  }
}

const inodeOf = (path: string): bigint => statSync(path, { bigint: true }).ino;

/** Lists the files that are named `PATH.ID.ENDING`. */
function filesOf(path: string, ending: "keeping" | "kept"): string[] {
  const [name, suffix] = [basename(path), new RegExp(`^\\.[0-9a-f]+\\.${ending}$`)];
  return (attempt(() => readdirSync(dirname(path))) ?? [])
    .filter(other => other.startsWith(name) && suffix.test(other.slice(name.length)))
    .map(other => join(dirname(path), other));
}

/** The kept file must reach the disk before its replacement does. */
function sync(path: string): void {
  try {
    const fd = openSync(path, "r");
    using _ = { [Symbol.dispose]: () => closeSync(fd) };
    fsyncSync(fd);
  } catch (error) {
    if (!isSyncRefused(error)) throw error;
  }
}

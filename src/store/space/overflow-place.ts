// Where a store's calls overflow to, how much, and why a directory cannot be used. Each write decides that again,
// because a restart may have changed any of it.

import { accessSync, constants, mkdirSync, statfsSync, statSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { memoryLimit } from "../../base/system/memory.ts";
import { isThisProcess, type ProcessId } from "../../base/system/process-id.ts";
import { OverflowPlace, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { isInMemory, overflowDirectory } from "../admin/directory.ts";
import { holderRows } from "../admin/holders.ts";

/** See `plasmid_overflow_place`. */
export interface Place {
  /** An `OverflowState`, or an error code. */
  readonly state: number;
  readonly directory: string;
  readonly bytes: number;
  readonly lostBytes: number;
  readonly isFound: boolean;
  readonly isFixed: boolean;
  readonly promised: number;
}

export function placeOf({ core, at }: Segment): Place {
  const words = new Uint32Array(OverflowPlace.size / 4);
  const state = core.plasmid_overflow_describe(at, words);
  return {
    state,
    directory: Buffer.from(words.buffer, OverflowPlace.directory).toString().split("\0", 1)[0]!,
    bytes: u64(words, OverflowPlace.bytes),
    lostBytes: u64(words, OverflowPlace.lostBytes),
    isFound: words[OverflowPlace.isFound / 4] !== 0,
    isFixed: words[OverflowPlace.isFixed / 4] !== 0,
    promised: words[OverflowPlace.promised / 4]!,
  };
}

/** Returns this process's temporary directory, unless the store's must stay or only that one works. */
export function chooseDirectory(place: Place, others: readonly ProcessId[]): { directory: string; obstacle?: string } {
  const directory = place.isFixed ? place.directory : overflowDirectory();
  // A cleaner may have removed it.
  if (directory === place.directory && !place.isFound) attempt(() => mkdirSync(directory, { mode: 0o700 }));
  const obstacle = obstacleOf(directory, others);
  if (obstacle === undefined) return { directory };
  const isOwnUsable = place.isFound && obstacleOf(place.directory, others) === undefined;
  return isOwnUsable ? { directory: place.directory } : { directory, obstacle };
}

function obstacleOf(directory: string, others: readonly ProcessId[]): string | undefined {
  try {
    accessSync(`${directory}/.`, constants.W_OK);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const cause = { ENOENT: "is missing", EROFS: "is read-only", EACCES: "is read-only for this user" }[code!];
    return `${cause ?? "cannot be used"} (${code}); set TMPDIR to a writable directory`;
  }
  // Another container's mounts cannot be inspected, so there the user must have chosen the directory.
  const stranger = others.find(other => !(shares(other, directory) ?? (!other.elsewhere || process.env.TMPDIR)));
  if (stranger === undefined) return undefined;
  const where = stranger.elsewhere ? "is in another container" : "has a private directory there";
  return `is not shared with process ${stranger.pid}, which ${where}; set TMPDIR to a directory that all of them see`;
}

/** Half of the space that would be free without the files. In memory, they count toward a container's limit. */
export function limitOf(directory: string, usedBytes: number): number {
  const { bavail = 0, bsize = 0 } = attempt(() => statfsSync(directory)) ?? {};
  return Math.floor(Math.min(bavail * bsize + usedBytes, isInMemory(directory) ? memoryLimit() / 2 : 2 ** 50) / 2);
}

/** The other processes that have the store open. */
export function othersOf(segment: Segment): ProcessId[] {
  return holderRows(segment).filter(row => row.pid !== 0 && !isThisProcess(row));
}

/** Whether it is certain that what this process does not find in `directory`, none of the others does. */
export function isSharedByAll(directory: string, others: readonly ProcessId[]): boolean {
  return others.every(other => shares(other, directory) === true);
}

/** Whether another process finds the same at this path, or undefined if that cannot be inspected. */
function shares({ pid, elsewhere }: ProcessId, directory: string): boolean | undefined {
  if (elsewhere) return undefined;
  const identify = (path: string) => {
    const info = attempt(() => statSync(path, { bigint: true }));
    return info && `${info.dev}:${info.ino}`;
  };
  const root = `/proc/${pid}/root`;
  const isSame = identify(root + directory) === identify(directory);
  return identify(`${root}/`) === undefined ? undefined : isSame;
}

import { existsSync, rmSync, writeFileSync } from "node:fs";
import { Lock } from "./lock.ts";

/** The paths of a directory's lockfile and completion marker, both siblings of the directory. */
const lockfileOf = (directory: string) => `${directory}.lock`;
const markerOf = (directory: string) => `${directory}.finished`;

/**
 * Creates a directory unless it is already complete. One process creates it while the others wait; if that process
 * dies, the next one starts over. While the caller holds the returned lock, `removeUnused` leaves the directory alone.
 *
 * Returns undefined after waiting `waitS` seconds for the lock, or if the signal aborts.
 */
export async function createOnce(
  directory: string,
  make: () => Promise<void>,
  waitS: number,
  signal?: AbortSignal,
): Promise<Lock | undefined> {
  // The directory may have been deleted manually.
  const isComplete = () => existsSync(markerOf(directory)) && existsSync(directory);
  for (;;) {
    const shared = await Lock.take(lockfileOf(directory), "shared", waitS, signal);
    if (shared === undefined || isComplete()) return shared;
    await shared[Symbol.asyncDispose]();
    await using exclusive = await Lock.take(lockfileOf(directory), "exclusive", waitS, signal);
    if (exclusive === undefined) return undefined;
    if (isComplete()) continue;
    await make();
    // Write the marker last: a directory without one is rebuilt.
    writeFileSync(markerOf(directory), "");
  }
}

/** Removes a directory, unless a process holds its lockfile. */
export async function removeUnused(directory: string, remove: () => Promise<void>): Promise<void> {
  await using exclusive = await Lock.take(lockfileOf(directory), "exclusive", 0);
  if (exclusive === undefined) return;
  rmSync(markerOf(directory), { force: true });
  await remove();
}

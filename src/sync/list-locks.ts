import { checkStore } from "../store/check-store.ts";
import { type ClaimInfo, Claims } from "../store/shared/claims.ts";
import { StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";

/**
 * A process that has permits of a lock or semaphore, or waits for some.
 *
 * @example `const oldest = Math.max(...listLocks(store).flatMap(({ owners }) => owners.map(({ ms }) => ms)));`
 */
export interface LockUser {
  /** The process. */
  pid: number;
  /** How many permits it has, or wants. */
  permits: number;
  /** For how many milliseconds it has them, or waits. */
  ms: number;
}

/**
 * A lock or semaphore that is in use.
 *
 * @example `const free = listLocks(store).every(({ name }) => name !== "migrate");`
 */
export interface LockInfo {
  /** A semaphore has several permits. */
  kind: "lock" | "semaphore";
  /** As the programs gave it. */
  name: string;
  /** One row for each thread. */
  owners: LockUser[];
  /** The next owner comes first. There is one row for each thread, however many of its callers wait. */
  waiters: LockUser[];
}

/**
 * The locks and semaphores of a store that somebody has, or waits for. It reads the whole list of objects.
 *
 * @example `for (const { name, owners, waiters } of listLocks(store)) console.log(name, owners, waiters);`
 */
export function listLocks(store: Store): LockInfo[] {
  const { structures } = checkStore(store).internals;
  const locks: LockInfo[] = [];
  for (const { structure: found } of store.objects()) {
    if (found?.kind !== "lock" && found?.kind !== "semaphore") continue;
    const { kind, name } = found;
    const structure = structures.open(StructureKind[kind], name, { bytes: 0, stays: false });
    if (structure === undefined) continue;
    const claims = new Claims(structures, structure).list().sort((a, b) => a.token - b.token);
    const usersOf = (owns: boolean) => claims.filter(claim => claim.owns === owns).map(userOf);
    if (claims.length > 0) locks.push({ kind, name, owners: usersOf(true), waiters: usersOf(false) });
  }
  return locks;
}

function userOf({ pid, permits, ms }: ClaimInfo): LockUser {
  return { pid, permits, ms };
}

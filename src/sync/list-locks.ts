import type { ProcessId } from "../base/system/process-id.ts";
import { inspectorOf, structuresOf } from "../store/access.ts";
import { checkStore } from "../store/check-store.ts";
import { type ClaimInfo, Claims } from "../store/shared/claims.ts";
import { StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { prefixOfKind } from "../store/structure-name.ts";

/** A process that holds or is waiting for permits of a lock or semaphore. */
export interface LockUser extends ProcessId {
  /** The number of permits held or requested. */
  permits: number;
  /** How long the permits have been held or awaited, in milliseconds. */
  ms: number;
}

/** A lock or semaphore that is in use. */
export interface LockInfo {
  /** Whether this is a Lock or a Semaphore. */
  kind: "lock" | "semaphore";
  /** The name of the lock or semaphore. */
  name: string;
  /** The current holders, one entry per thread. */
  owners: LockUser[];
  /** The waiters in queue order: one entry per thread, however many of its callers are waiting. */
  waiters: LockUser[];
}

/**
 * Lists a store's locks and semaphores that have a holder or a waiter. Scans all objects in the store.
 *
 * @example `for (const { name, owners, waiters } of listLocks(store)) console.log(name, owners, waiters);`
 */
export function listLocks(store: Store): LockInfo[] {
  const structures = structuresOf(checkStore(store));
  const locks: LockInfo[] = [];
  const patterns = [StructureKind.lock, StructureKind.semaphore].map(prefixOfKind);
  for (const { structure: found } of inspectorOf(store).objects({ patterns })) {
    if (found?.kind !== "lock" && found?.kind !== "semaphore") continue;
    const { kind, name } = found;
    const structure = structures.open(StructureKind[kind], name, { bytes: 0, isPersistent: false });
    if (structure === undefined) continue;
    const claims = new Claims(structures, structure).list().sort((a, b) => a.token - b.token);
    const usersOf = (owns: boolean) => claims.filter(claim => claim.owns === owns).map(userOf);
    if (claims.length > 0) locks.push({ kind, name, owners: usersOf(true), waiters: usersOf(false) });
  }
  return locks;
}

function userOf({ process, permits, ms }: ClaimInfo): LockUser {
  return { ...process, permits, ms };
}

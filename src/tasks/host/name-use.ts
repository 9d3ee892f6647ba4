/** Detects that several pools on one store each have an actor with the same name, which is rarely intended. */

import { PlasmidError } from "../../base/errors.ts";
import { type ProcessId, pidLabel } from "../../base/system/process-id.ts";
import { warnOnce } from "../../base/warnings.ts";
import { wyhash } from "../../runtime/values/hash.ts";
import { gateOf, maintenanceOf, structuresOf } from "../../store/access.ts";
import { InternalName } from "../../store/admin/internal-objects.ts";
import { Claims, claimBytes } from "../../store/shared/claims.ts";
import { StructureKind } from "../../store/shared/structures.ts";
import type { Store } from "../../store/store.ts";

/** More permits than a semaphore can have owners, so that every pool gets one. */
const ONE_OF_MANY = { low: 0, high: 0, permits: 1, limit: 1024 };

/** Names that are valid in a semaphore's name as they are. Others are hashed. */
const PLAIN_NAME = /^[ -~]{0,200}$/;

/**
 * Records that this pool uses an actor name, until the returned function is called, and warns if another pool already
 * does. The record is a permit of a semaphore, because the store releases the permits of a process that is killed.
 */
export function announceName(store: Store, name: string): (() => void) | undefined {
  const structures = structuresOf(store);
  const key = `${InternalName.actor}${PLAIN_NAME.test(name) ? name : wyhash(name).toString(16)}`;
  try {
    maintenanceOf(store).reap();
    const structure = structures.open(StructureKind.semaphore, key, { bytes: claimBytes(), isPersistent: false })!;
    const claims = new Claims(structures, structure);
    const own = claims.tryAcquire(ONE_OF_MANY);
    // Only earlier owners count, so that the first of several pools that start together stays silent.
    const earlier = claims.list().find(({ token }) => token < (own?.token ?? Infinity));
    if (earlier !== undefined)
      warnOnce("PLASMID_SEPARATE_ACTORS", `${store.name} ${key}`, () => warningOf(store.name, name, earlier.process));
    return () =>
      gateOf(store).run(() => {
        if (store.closed) return;
        if (own !== undefined) claims.release(own.row);
        structures.close(structure);
      });
  } catch (error) {
    // The actor matters more than the warning, so a full store is no reason to fail.
    if (error instanceof PlasmidError) return undefined;
    throw error;
  }
}

function warningOf(store: string, name: string, other: ProcessId): string {
  const what = `Another pool on store "${store}", in process ${pidLabel(other)}, also has an actor named ${JSON.stringify(name)}`;
  const advice = "To share one, run `plasmid serve --workers N`, and use Pool.connect in place of Pool.open";
  return `${what}. Actor names are per pool, so these are separate actors. ${advice}.`;
}

// After a reboot, the process that loads a snapshot may be one that states no settings for the store.

import { PlasmidError } from "../base/errors.ts";
import { attachmentOf, maintenanceOf } from "../store/access.ts";
import type { OpenOptions } from "../store/options.ts";
import { openMessages, type Store } from "../store/store.ts";
import type { StoreHeader } from "../transfer/save-format.ts";

/** Objects that a load needs for its own marks and locks. */
const SPARE_OBJECTS = 16;

/**
 * Gives a store the room of the saved one, as far as nobody has chosen otherwise. It ignores failures, because the file may
 * be from another machine. If the room is really needed, the load reports a full store.
 */
export function makeRoom(store: Store, header: StoreHeader, fileBytes: number, records: number): void {
  const maintenance = maintenanceOf(store);
  // Objects are padded in the store, but not in the file.
  const neededBytes = 2 * fileBytes;
  if (!maintenance.growDefault(header.capacity) && neededBytes < header.capacity) maintenance.growDefault(neededBytes);
  // The other settings can only be chosen, so they are left alone if the file fits.
  const { capacity, maxObjects, spillFolders } = store.stats();
  const { spill } = header;
  if (spill && spillFolders === 0 && Math.min(spill.bytes, neededBytes) > capacity) {
    const { directories, limit, fileBytes } = spill;
    choose(store, { spill: { directories, limit: limit || undefined, fileBytes } });
  }
  if (maxObjects < Math.min(header.maxObjects, records + SPARE_OBJECTS))
    choose(store, { maxObjects: header.maxObjects });
}

function choose(store: Store, options: OpenOptions): void {
  const { directory } = attachmentOf(store).segment;
  try {
    openMessages(store.name, { directory, mustExist: true, convert: false, ...options }).close();
  } catch (error) {
    if (!(error instanceof PlasmidError)) throw error;
  }
}

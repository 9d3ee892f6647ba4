import { attempt } from "../base/attempt.ts";
import { PlasmidError, StoreFullError, TableFullError } from "../base/errors.ts";
import { formatBytes } from "../base/units/size-text.ts";
import { warn } from "../base/warnings.ts";
import { attachmentOf, maintenanceOf } from "../store/access.ts";
import type { OpenOptions } from "../store/options.ts";
import { openMessages, type Store } from "../store/store.ts";
import type { StoreHeader } from "./format/save-format.ts";

/** Objects that a load needs for its own marks and locks. */
const SPARE_OBJECTS = 16;

/** Raises a store's limits for a load. Explicit ones yield only to a file from a store of the same name. */
export class Room {
  readonly #store: Store;
  readonly #header: StoreHeader | undefined;
  readonly #neededBytes: number;
  /** Ends the growth if something else is in the way, such as a process that fills the store. */
  #stepsLeft = 8;

  constructor(store: Store, header: StoreHeader | undefined, fileBytes = 0) {
    this.#store = store;
    this.#header = header;
    // Objects are padded in the store, but not in the file.
    this.#neededBytes = 2 * fileBytes;
  }

  /**
   * After a reboot, the loading process may have opened the store with defaults. Failures are ignored, because the file
   * may be from another machine. If the space is really needed, the load reports a full store.
   */
  prepare(records: number): void {
    const [store, header, neededBytes] = [this.#store, this.#header!, this.#neededBytes];
    const maintenance = maintenanceOf(store);
    if (!maintenance.growDefault(header.capacity) && neededBytes < header.capacity)
      maintenance.growDefault(neededBytes);
    const lacksSlots = () => store.stats().maxObjects < Math.min(header.maxObjects, records + SPARE_OBJECTS);
    // Evictable objects never report a full store, so repeat a resize in advance, unless the code has changed since.
    const wasResized = header.store === store.name && header.resizedFrom === maintenance.firstCapacity();
    // Collections need room for merged copies too.
    if (wasResized && (2 * neededBytes > store.stats().largest || lacksSlots())) this.#resize(header.capacity);
    // Once set, `spill` and `maxObjects` cannot be changed, so set them only if the file would not fit otherwise.
    const { capacity, spillDirectories } = store.stats();
    const { spill } = header;
    if (spill && spillDirectories === 0 && Math.min(spill.bytes, neededBytes) > capacity) {
      const { directories, limit, fileBytes } = spill;
      choose(store, { spill: { directories, limit: limit || undefined, fileBytes } });
    }
    if (lacksSlots()) choose(store, { maxObjects: header.maxObjects });
  }

  /** Raises the limit that caused `error`. Returns false if trying again is pointless. */
  growFor(error: unknown): boolean {
    if (!(error instanceof StoreFullError || error instanceof TableFullError)) return false;
    if (this.#header === undefined || this.#stepsLeft-- <= 0) return false;
    const { capacity, maxObjects, quota, charged } = this.#store.stats();
    if (this.#header.store !== this.#store.name) {
      // With overflowed results, a file may hold more than the saved capacity. Only a default yields to that.
      if (this.#neededBytes > this.#header.capacity) maintenanceOf(this.#store).growDefault(this.#neededBytes);
      return this.#store.stats().capacity > capacity;
    }
    // Allow for padding.
    const bytes = error instanceof StoreFullError ? error.bytes + 2 ** 16 : 0;
    if (quota > 0 && bytes > quota - charged) {
      maintenanceOf(this.#store).raiseQuota(Math.max(bytes, quota, this.#neededBytes));
      return this.#warn("This process's quota in the", quota, this.#store.stats().quota);
    }
    // Even the saved capacity may be too small, because others have written first, or because of the load's own marks.
    const larger = [2, 1.25, 1.05].map(factor => Math.ceil(Math.max(factor * capacity, capacity + bytes)));
    const hasGrown = [this.#header.capacity, ...larger].some(size => this.#resize(size));
    return hasGrown && (bytes > 0 || this.#store.stats().maxObjects > maxObjects);
  }

  /** Repeats `work` until the store is large enough for it. */
  async retry<T>(work: () => T | Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (this.growFor(error)) return await this.retry(work);
      throw error;
    }
  }

  #resize(size: number): boolean {
    const store = this.#store;
    const { capacity } = store.stats();
    // Unlike `resize`, this lets the application choose a capacity later.
    maintenanceOf(store).growDefault(size);
    if (store.stats().capacity < size) attempt(() => store.resize(size));
    return store.stats().capacity > capacity && this.#warn("The", capacity, store.stats().capacity);
  }

  #warn(subject: string, from: number, to: number): true {
    const what = `${subject} store "${this.#store.name}" had to grow from ${formatBytes(from)} to ${formatBytes(to)}`;
    warn("PLASMID_SNAPSHOT_GREW", `${what} to load its snapshot. Raise that setting where it is opened.`);
    return true;
  }
}

function choose(store: Store, options: OpenOptions): void {
  const { directory } = attachmentOf(store).segment;
  try {
    openMessages(store.name, { directory, mustExist: true, convert: false, ...options }).close();
  } catch (error) {
    if (!(error instanceof PlasmidError)) throw error;
  }
}

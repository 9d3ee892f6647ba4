// The public API of plasmid-store/snapshot, written by `bun run types`.
declare global {
  interface AbortSignal {}
}
declare global {
  interface URL {}
}

import type { Cache } from "./cache.js";

import type { PlasmidError, Store } from "./index.js";

/** The options of `load`. */
export interface LoadOptions extends SnapshotOptions {
  /**
   * Loads the file only once in the life of the store, so that every process can call `load` when it starts. The others
   * wait, and one of them takes over if the loader dies or fails. A missing file counts as loaded. Default: false.
   */
  once?: boolean;
  /** Replaces the objects or keys that exist, and raises counters. Not allowed with `once`. Default: false. */
  replace?: boolean;
}

/** What `load` has done. */
export interface LoadResult extends StructureCounts {
  /** False if, with `once`, the file was missing or had been loaded already. */
  loaded: boolean;
  /** The number of objects that this call has stored. */
  objects: number;
  /** The number of records that it left out, such as objects whose name was taken, and expired cache entries. */
  skipped: number;
  /**
   * Up to 1,000 names of pinned objects that this call left out, because the store had another value. The next save
   * keeps the file under another name. Absent if there are none.
   */
  conflicts?: string[];
}

/**
 * A snapshot file is damaged, cannot be read or written, or must be loaded before it is replaced. For a system error,
 * `cause` is that error.
 *
 * @example
 * ```ts
 * import { writeFile } from "node:fs/promises";
 * await writeFile("notes.txt", "not a snapshot");
 * await load(store, "notes.txt"); // throws a SaveFileError
 * ```
 */
export declare class SaveFileError extends PlasmidError {
  readonly code: "ERR_PLASMID_SAVE_FILE";
  constructor(what: string, cause?: unknown);
}

/** What `save` has written. */
export interface SaveResult extends StructureCounts {
  /** The number of objects. */
  objects: number;
  /** The size of the file. */
  bytes: number;
  /** The number of objects left out: those that only a process holds, which is normal, and those in `missing`. */
  skipped: number;
  /**
   * What was left out because its data is lost, such as a collection without one of its parts, or because it holds a
   * handle such as a Counter: up to 1,000 names, ref strings of unnamed objects, and `channel NAME` for messages. Absent
   * if there are none.
   */
  missing?: string[];
  /** Likewise, what was saved with a dead ref in place of a pending result, another node's object, or one that was left out. */
  incomplete?: string[];
}

/** The options of `save` and `load`. */
export interface SnapshotOptions {
  /** Aborting it rejects the call with AbortedError. Default: none. */
  signal?: AbortSignal;
  /** Called between slices, and at the end. If it throws, the call rejects with that error. Default: none. */
  onProgress?: (progress: SnapshotProgress) => void;
}

/** How far a save or load has come. */
export interface SnapshotProgress {
  /** The objects saved or loaded so far. */
  objects: number;
  /** The bytes of the file so far. */
  bytes: number;
  /** The size of the file. During a save, it is an estimate. */
  totalBytes: number;
}

/** What a save or load has covered besides objects. */
export interface StructureCounts {
  /** The number of counters. Absent if there are none. */
  counters?: number;
  /** The number of messages in channels. Absent if there are none. */
  messages?: number;
}

/**
 * Loads a file that `save` or `plasmid save` has written. The whole file is verified before anything is loaded. Objects
 * and keys that exist are kept. If the load fails later, what it has loaded stays in the store. A store that is too small
 * for its own snapshot grows, with a warning.
 *
 * @param target A namespace stands for its whole cache.
 * @throws (rejects) SaveFileError if the file is damaged or cannot be read; StoreFullError, TableFullError, AbortedError,
 * StoreClosedError.
 * @example
 * ```ts
 * const { loaded, objects } = await load(store, "features.save", { once: true });
 * ```
 */
export declare function load<T>(
  target: Store | Cache<T>,
  file: string | URL,
  options?: LoadOptions,
): Promise<LoadResult>;

/**
 * Writes a store's named and pinned objects, counters and channels to a file, or a cache's entries. All processes may use
 * the store meanwhile, and may save to the same file. The file is replaced atomically, and is on the disk when the promise
 * resolves. Only its owner can read it. Its directory is created if necessary. If the file is being loaded, the save waits
 * for that.
 *
 * A previous file with pinned data that this store has not loaded is kept under another name, with a warning, until you
 * delete it. If objects of the store have been damaged or lost since the previous save, that file is kept too.
 *
 * @param source A namespace stands for its whole cache.
 * @throws (rejects) SaveFileError if the file cannot be written, or holds data that this store has yet to load;
 * AbortedError, StoreClosedError. The previous file is then unchanged.
 * @example
 * ```ts
 * store.put({ vat: 0.19 }, { name: "settings" });
 * const { objects, bytes } = await save(store, "features.save");
 * ```
 */
export declare function save<T>(
  source: Store | Cache<T>,
  file: string | URL,
  options?: SnapshotOptions,
): Promise<SaveResult>;

export {};

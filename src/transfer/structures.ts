// How counters and channels get into a saved file and back. This layer only carries their records.

import type { ObjectRef } from "../object/ref.ts";
import type { SharedStructure } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import type { StoreHeader } from "./save-format.ts";

/** The size of a `Journal`. */
export const JOURNAL_BYTES = 64;

export interface StructureRecord {
  /** A map in standard MessagePack. */
  fields: Record<string, unknown>;
  /** Saved with everything that they contain. If one of them is gone, the record is left out. */
  objects?: readonly ObjectRef[];
}

/** Each `store` has been opened with `openMessages`. */
export interface Structures {
  /** Yields undefined during long stretches without a record. A record's objects are saved before the next is requested. */
  records(store: Store): Iterable<StructureRecord | undefined> | AsyncIterable<StructureRecord | undefined>;
  /** Called before anything is loaded. @throws SaveFileError */
  check(fields: Record<string, unknown>): void;
  restorer(store: Store, journal: Journal, header: StoreHeader): Restorer;
}

/** Restores the records of one file, in order. `number` counts all records of the file, from 1. */
export interface Restorer extends Disposable {
  /** Returns false if it left the record out. Gets a record again if the previous loader died during that record. */
  restore(record: StructureRecord, number: number): boolean | Promise<boolean>;
  /** Called instead of `restore` for a record that an earlier loader completed. */
  skip(fields: Record<string, unknown>, number: number): void;
  /** Called after the last record, and again if the loader dies before the load is marked as done. */
  finish(): void;
}

/** Shared memory, initially zero, in which a restorer leaves notes for the loader that may take over from it. */
export interface Journal {
  structure: SharedStructure;
  offset: number;
}

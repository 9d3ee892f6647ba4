// How counters and channels get into a saved file and back. This layer only carries their records.

import type { ObjectRef } from "../object/ref.ts";
import type { Store } from "../store/store.ts";

export interface StructureRecord {
  /** A map in standard MessagePack. */
  fields: Record<string, unknown>;
  /** Saved with everything that they contain. If one of them is gone, the record is left out. */
  objects?: readonly ObjectRef[];
}

/** What a save or load has covered besides objects. */
export interface StructureCounts {
  /** The number of counters. Absent if there are none. */
  counters?: number;
  /** The number of messages in channels. Absent if there are none. */
  messages?: number;
}

/** Produces the records for a save. `store` has been opened with `openMessages`. */
export interface Structures {
  /** Yields undefined during long stretches without a record. A record's objects are saved before the next is requested. */
  records(store: Store): Iterable<StructureRecord | undefined>;
  /** Adds a record to `counts`. */
  count(fields: Record<string, unknown>, counts: StructureCounts): void;
}

/** Restores the records of one file, in order. `number` counts all records of the file, from 1. */
export interface Restorer {
  /** Returns false if it left the record out. Gets a record again if the previous loader died during that record. */
  restore(record: StructureRecord, number: number): boolean | Promise<boolean>;
}

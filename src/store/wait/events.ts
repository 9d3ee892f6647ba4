import type { ProcessId } from "../../base/system/process-id.ts";
import { EventKind } from "../../native/code.ts";
import { EventRow, processAt, u64 } from "../../native/layout.ts";
import { refAt } from "../../object/ref.ts";
import { namesOf, type StructureName } from "../structure-name.ts";

/**
 * An event that concerns one object.
 *
 * @example
 * ```ts
 * await using events = store.subscribe({ kinds: ["seal"] });
 * store.put(rows, { name: "rows" });
 * const { value: event } = await events.next();
 * if (event?.kind === "seal") console.log(event.name, event.bytes);
 * ```
 */
export interface ObjectEvent extends ProcessId {
  /**
   * - `existing`: the object existed when the subscription began.
   * - `seal`: a process put or sealed it.
   * - `evict`: the store evicted it to free space.
   * - `spill`, `restore`: it was moved to disk, or back to memory.
   * - `free`: a process freed it.
   * - `lost`: it failed its checksum, in memory or on disk, and was quarantined (`quarantinedTotal`).
   */
  kind: "existing" | "seal" | "evict" | "spill" | "restore" | "free" | "lost";
  /** A string for `ObjectRef.parse`. It does not retain the object. */
  ref: string;
  /** The object's current or last name. Unknown for an object that was lost from memory. */
  name: string | undefined;
  /** Set if the object is a shared structure, such as a lock, counter or channel. */
  structure: StructureName | undefined;
  /** Payload size in bytes. */
  bytes: number;
  /** The process that caused the event. For `existing`: the object's creator, or 0 if it has exited. */
  pid: number;
  /** The time of the event. For `existing`: the creation time, to the second. */
  time: Date;
}

/** A process that had the store open died without closing it, and was reaped. */
export interface DeathEvent extends ProcessId {
  kind: "death";
  /** The process that died. */
  pid: number;
  /** When another process detected the death. */
  time: Date;
}

/** Reports events that were dropped because the subscriber was too slow. */
export interface GapEvent {
  kind: "gap";
  /** The number of missed events of any kind. */
  missed: number;
}

/** The events of `store.subscribe`. */
export type StoreEvent = ObjectEvent | DeathEvent | GapEvent;

/** Decodes a row returned by `plasmid_next_events`. */
export function eventOf(rows: Buffer, words: Uint32Array, start: number): StoreEvent {
  const at = start >> 2;
  const kind = EventKind[words[at + (EventRow.kind >> 2)]!]!;
  if (kind === "gap") return { kind, missed: u64(words, start + EventRow.bytes) };
  const source = processAt(words, start, EventRow);
  const time = new Date(u64(words, start + EventRow.atMs));
  if (kind === "death") return { kind, ...source, time };
  const ref = at + (EventRow.ref >> 2);
  const nameBytes = words[at + (EventRow.nameBytes >> 2)]!;
  const nameAt = start + EventRow.name;
  return {
    kind,
    ref: refAt(words, ref).toString(),
    ...namesOf(rows, nameAt, nameBytes),
    bytes: u64(words, start + EventRow.bytes),
    ...source,
    time,
  };
}

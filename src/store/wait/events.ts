import { EventKind } from "../../native/code.ts";
import { EventRow, u64 } from "../../native/layout.ts";
import { ObjectRef } from "../../object/ref.ts";
import { namesOf, type StructureName } from "../structure-name.ts";

/**
 * An event of one object.
 *
 * @example
 * ```ts
 * await using events = store.subscribe({ kinds: ["seal"] });
 * store.put(rows, { name: "rows" });
 * const { value: event } = await events.next();
 * if (event?.kind === "seal") console.log(event.name, event.bytes);
 * ```
 */
export interface ObjectEvent {
  /**
   * - `existing`: the object existed when the subscription began.
   * - `seal`: a process put or sealed it.
   * - `evict`: the store dropped it for space.
   * - `spill`, `restore`: its bytes went to disk, and came back.
   * - `free`: a process freed it.
   * - `lost`: its checksum was wrong, in memory or on disk, and it was quarantined (`quarantinedTotal`).
   */
  kind: "existing" | "seal" | "evict" | "spill" | "restore" | "free" | "lost";
  /** Text for `ObjectRef.parse`. It does not keep the object. */
  ref: string;
  /** The name that is bound to it, or was until its end. Unknown for an object that was lost from memory. */
  name: string | undefined;
  /** The lock, counter, channel or the like that this object is. */
  structure: StructureName | undefined;
  /** Bytes of payload. */
  bytes: number;
  /** The process that caused the event. For `existing`: the process that made the object, or 0 if that has ended. */
  pid: number;
  /** The time of the event. For `existing`: when the object was made, to the second. */
  time: Date;
}

/**
 * A process that had the store open died without closing it, and was reaped.
 *
 * @example
 * ```ts
 * async function reportDeaths(): Promise<void> {
 *   for await (const event of store.subscribe({ kinds: ["death"] })) {
 *     if (event.kind === "death") console.log(`process ${event.pid} died`);
 *   }
 * }
 * ```
 */
export interface DeathEvent {
  kind: "death";
  /** The process that died. */
  pid: number;
  /** When another process noticed. */
  time: Date;
}

/**
 * A gap: events that the subscriber was too slow for.
 *
 * @example `const missed = (event: StoreEvent) => (event.kind === "gap" ? event.missed : 0);`
 */
export interface GapEvent {
  kind: "gap";
  /** The number of missed events of any kind. */
  missed: number;
}

/**
 * The events of `store.subscribe`.
 *
 * @example `const isEviction = (event: StoreEvent) => event.kind === "evict";`
 */
export type StoreEvent = ObjectEvent | DeathEvent | GapEvent;

/** The event in a row of `plasmid_next_events`. */
export function eventOf(rows: Buffer, words: Uint32Array, start: number): StoreEvent {
  const at = start >> 2;
  const kind = EventKind[words[at + (EventRow.kind >> 2)]!]!;
  if (kind === "gap") return { kind, missed: u64(words, start + EventRow.bytes) };
  const pid = words[at + (EventRow.pid >> 2)]!;
  const time = new Date(u64(words, start + EventRow.atMs));
  if (kind === "death") return { kind, pid, time };
  const ref = at + (EventRow.ref >> 2);
  const nameBytes = words[at + (EventRow.nameBytes >> 2)]!;
  const nameAt = start + EventRow.name;
  return {
    kind,
    ref: new ObjectRef(
      words[ref]!,
      words[ref + 1]!,
      words[ref + 2]!,
      words[ref + 3]!,
      words[ref + 4]!,
      null,
      null,
    ).toString(),
    ...namesOf(rows, nameAt, nameBytes),
    bytes: u64(words, start + EventRow.bytes),
    pid,
    time,
  };
}

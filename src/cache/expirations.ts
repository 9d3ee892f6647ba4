import { arrayOver } from "../native/views.ts";
import type { SharedStructure } from "../store/shared/structures.ts";
import type { Entry } from "./entry.ts";
import type { Invalidations } from "./invalidations.ts";

export const EXPIRATIONS_NAME = "expired";

/** The log has one record per this many tag slots. */
const SLOTS_PER_RECORD = 4;

/** The 64-bit words of a record: its sequence number, that of the slot's previous expiration, and its time. */
const Field = { SEQUENCE: 0, PREVIOUS: 1, TIME: 2 } as const;
const RECORD_WORDS = 3;

/** The size of the table for a cache with this many tag slots. */
export function expirationBytes(tagSlots: number): number {
  return (tagSlots + (tagSlots / SLOTS_PER_RECORD) * RECORD_WORDS) * BigInt64Array.BYTES_PER_ELEMENT;
}

/**
 * Constant-time expiration of entries by tag. Each tag slot holds the sequence number of its latest expiration, and a
 * circular log holds their times. The records of a slot are chained, because an entry's grace period starts at the
 * first expiration after it was computed: counting from the latest would revive entries whose grace period is over.
 */
export class Expirations {
  readonly #invalidations: Invalidations;
  readonly #words: BigInt64Array;

  constructor(invalidations: Invalidations, { buffer }: SharedStructure) {
    this.#invalidations = invalidations;
    this.#words = arrayOver(BigInt64Array, buffer);
  }

  /** Expires, as of `time`, all entries that depend on this tag slot and whose computation has already started. */
  expire(slot: number, time: number): void {
    const words = this.#words;
    const head = this.#invalidations.tagIndexOf(slot)!;
    this.#invalidations.expire(sequence => {
      const at = this.#recordOf(sequence);
      // Readers ignore the record until its sequence number is set, and reach it only through the slot.
      Atomics.store(words, at + Field.SEQUENCE, 0n);
      Atomics.store(words, at + Field.TIME, BigInt(Math.floor(time)));
      for (let previous = Atomics.load(words, head); previous < sequence; previous = Atomics.load(words, head)) {
        Atomics.store(words, at + Field.PREVIOUS, previous);
        Atomics.store(words, at + Field.SEQUENCE, sequence);
        Atomics.compareExchange(words, head, previous, sequence);
      }
    });
  }

  /**
   * Returns when one of an entry's tags was first expired, or Infinity if none was. If the log no longer reaches back
   * that far, returns `createdAt`, which can only shorten the grace period.
   */
  expiredAt({ since, slots, createdAt }: Pick<Entry, "since" | "slots" | "createdAt">): number {
    const words = this.#words;
    let time = Infinity;
    for (const slot of slots) {
      const head = this.#invalidations.tagIndexOf(slot);
      for (let sequence = head === undefined ? 0n : Atomics.load(words, head); sequence > since;) {
        const at = this.#recordOf(sequence);
        const previous = Atomics.load(words, at + Field.PREVIOUS);
        time = Math.min(time, Number(Atomics.load(words, at + Field.TIME)));
        if (Atomics.load(words, at + Field.SEQUENCE) !== sequence || previous >= sequence)
          return Math.min(time, createdAt);
        sequence = previous;
      }
    }
    return time;
  }

  #recordOf(sequence: bigint): number {
    const { tagSlots } = this.#invalidations;
    return tagSlots + (Number(sequence) % (tagSlots / SLOTS_PER_RECORD)) * RECORD_WORDS;
  }
}

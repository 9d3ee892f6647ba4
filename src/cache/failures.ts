import { showValue } from "../base/arguments.ts";
import { StoreError } from "../base/errors.ts";
import { warn } from "../base/warnings.ts";
import { losslessError, withAllClasses } from "../codec/encodable-error.ts";
import { EncodeError } from "../codec/wire/errors.ts";
import { now } from "../runtime/time/clock.ts";
import { type Entry, packEntry, unpackEntry } from "./entry.ts";
import type { Invalidations } from "./invalidations.ts";
import { failedName, isHashed } from "./names.ts";
import { ERROR_TTL_MS, REFRESH_WARNING_INTERVAL_MS } from "./timeouts.ts";

/** Maximum number of errors that a thread retains for their `errorTtl`. */
const MAX_OWN_ERRORS = 1024;

/** What `Failures` needs of `Entries`, which owns it. */
interface EntryStore {
  readonly invalidations: Invalidations;
  clock(): number;
  peek(name: string): unknown;
  read(name: string, key: string, levels: readonly number[]): Entry | undefined;
  validEntry(stored: unknown, name: string, key: string, levels: readonly number[]): Entry | undefined;
  put(name: string, packed: unknown[], life: number): boolean;
}

/**
 * The errors of failed computations. Each is stored as a separate entry, beside the key's value. A caller that handles
 * errors by class must not get a lesser copy, so a thread that cannot get an equivalent one computes the value itself.
 */
export class Failures {
  readonly #entries: EntryStore;
  readonly #cache: string;
  /** By entry name, this thread's packed errors, oldest first. With them, `errorTtl` also holds for unshared ones. */
  readonly #own = new Map<string, unknown[]>();
  #nextWarningAt = -Infinity;

  constructor(entries: EntryStore, cache: string) {
    this.#entries = entries;
    this.#cache = cache;
  }

  /**
   * Stores a computation's error for the threads that wait for its value. `since` is the invalidation sequence number
   * at the start of the computation.
   */
  write(name: string, key: string, error: unknown, errorTtl: number, since: number, tagSlots: readonly number[]): void {
    const entryName = failedName(name);
    const grace = Math.max(0, ERROR_TTL_MS - errorTtl);
    const slots = [...tagSlots, this.#entries.invalidations.slotOfKey(name)];
    const createdAt = this.#entries.clock();
    const entryKey = isHashed(entryName) ? key : undefined;
    this.#own.delete(name);
    if (errorTtl > 0) this.#retain(name, packEntry(error, createdAt, errorTtl, 0, since, slots, entryKey), createdAt);
    const lossless = losslessError(error);
    if (lossless === undefined) return;
    try {
      const packed = packEntry(lossless.copy, createdAt, errorTtl, grace, since, slots, entryKey);
      this.#entries.put(entryName, packed, errorTtl + grace);
    } catch (failure) {
      // The caller should get the computation's error, even if the cache was closed or destroyed meanwhile.
      if (!(failure instanceof StoreError || failure instanceof EncodeError)) throw failure;
    }
  }

  /** Returns a key's stored error if it occurred after time `since`, or is still within its `errorTtl`. */
  read(name: string, key: string, levels: readonly number[], since: number): Entry | undefined {
    const entryName = failedName(name);
    return (
      this.#ifCurrent(this.#sharedEntry(entryName, key, levels), name, since) ??
      this.#ifCurrent(this.#entries.validEntry(this.#own.get(name), entryName, key, levels), name, since)
    );
  }

  #ifCurrent(entry: Entry | undefined, name: string, since: number): Entry | undefined {
    // Under fake timers the error's timestamp can equal `since`. Such an error counts as having occurred before.
    if (entry === undefined || entry.createdAt > since) return entry;
    if (!entry.isFresh) return undefined;
    // A value set after the error supersedes it, even if that value has since expired.
    const value = unpackEntry(this.#entries.peek(name));
    return value !== undefined && value.createdAt >= entry.createdAt ? undefined : entry;
  }

  #sharedEntry(entryName: string, key: string, levels: readonly number[]): Entry | undefined {
    // If this process lacks the error's class, it finds no error, and computes the value itself.
    return withAllClasses(() => this.#entries.read(entryName, key, levels));
  }

  #retain(name: string, packed: unknown[], time: number): void {
    for (const [oldest, entry] of this.#own) {
      if (this.#own.size < MAX_OWN_ERRORS && unpackEntry(entry)!.freshUntil > time) break;
      this.#own.delete(oldest);
    }
    this.#own.set(name, packed);
  }

  /** Warns about a failed refresh. Callers get the stale value, so the error would otherwise go unnoticed. */
  warnOfRefresh(key: string, error: unknown): void {
    if (now() < this.#nextWarningAt) return;
    this.#nextWarningAt = now() + REFRESH_WARNING_INTERVAL_MS;
    const what = `Refreshing ${showValue(key)} in the cache ${showValue(this.#cache)} failed, so callers get the old value`;
    const reason = Error.isError(error) ? Error.prototype.toString.call(error) : showValue(error);
    warn("PLASMID_REFRESH_FAILED", `${what}: ${reason}. stats().total.errors counts all failures.`);
  }
}

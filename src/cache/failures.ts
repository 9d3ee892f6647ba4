import { showValue } from "../base/arguments.ts";
import { StoreError } from "../base/errors.ts";
import { encodableError } from "../codec/encodable-error.ts";
import { DecodeError, EncodeError } from "../codec/wire/errors.ts";
import { now } from "../runtime/time/clock.ts";
import { type Entry, packEntry, unpackEntry } from "./entry.ts";
import type { Invalidations } from "./invalidations.ts";
import { failedName, isHashed } from "./names.ts";
import { ERROR_TTL_MS, REFRESH_WARNING_INTERVAL_MS } from "./timeouts.ts";

/** Maximum number of error classes that a thread remembers. */
const MAX_CLASSES = 1024;

/** What `Failures` needs of `Entries`, which owns it. */
interface EntryStore {
  readonly invalidations: Invalidations;
  clock(): number;
  peek(name: string): unknown;
  read(name: string, key: string, levels: readonly number[]): Entry | undefined;
  put(name: string, packed: unknown[], life: number): boolean;
}

/** The errors of failed computations. Each is stored as a separate entry, beside the key's value. */
export class Failures {
  readonly #entries: EntryStore;
  readonly #cache: string;
  /** By entry name, the prototype of the last error that this thread stored, and when it was stored. */
  readonly #classes = new Map<string, { createdAt: number; prototype: object }>();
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
    this.#rememberClass(name, createdAt, error);
    try {
      const packed = packEntry(encodableError(error), createdAt, errorTtl, grace, since, slots, entryKey);
      this.#entries.put(entryName, packed, errorTtl + grace);
    } catch (failure) {
      // The caller should get the computation's error, even if the cache was closed or destroyed meanwhile.
      if (!(failure instanceof StoreError || failure instanceof EncodeError)) throw failure;
    }
  }

  /** Returns a key's stored error if it occurred after time `since`, or is still within its `errorTtl`. */
  read(name: string, key: string, levels: readonly number[], since: number): Entry | undefined {
    const entry = this.#errorEntry(name, key, levels);
    // Under fake timers the error's timestamp can equal `since`. Such an error counts as having occurred before.
    if (entry === undefined || entry.createdAt > since) return entry;
    if (!entry.isFresh) return undefined;
    // A value set after the error supersedes it, even if that value has since expired.
    const value = unpackEntry(this.#entries.peek(name));
    return value !== undefined && value.createdAt >= entry.createdAt ? undefined : entry;
  }

  // Restores the class of the error, if this thread stored it.
  #errorEntry(name: string, key: string, levels: readonly number[]): Entry | undefined {
    try {
      const entry = this.#entries.read(failedName(name), key, levels);
      const known = this.#classes.get(name);
      if (known?.createdAt === entry?.createdAt && Error.isError(entry?.value))
        Reflect.setPrototypeOf(entry.value, known!.prototype);
      return entry;
    } catch (error) {
      // The error's class is not registered in this process. Report no error, so this thread computes the value itself.
      if (error instanceof DecodeError) return undefined;
      throw error;
    }
  }

  // Decoding loses the class of an error, unless it is registered with the codec.
  #rememberClass(name: string, createdAt: number, error: unknown): void {
    this.#classes.delete(name);
    if (!Error.isError(error)) return;
    if (this.#classes.size >= MAX_CLASSES) this.#classes.delete(this.#classes.keys().next().value!);
    this.#classes.set(name, { createdAt, prototype: Object.getPrototypeOf(error) as object });
  }

  /** Warns about a failed refresh. Callers get the stale value, so the error would otherwise go unnoticed. */
  warnOfRefresh(key: string, error: unknown): void {
    if (now() < this.#nextWarningAt) return;
    this.#nextWarningAt = now() + REFRESH_WARNING_INTERVAL_MS;
    const what = `Refreshing ${showValue(key)} in the cache ${showValue(this.#cache)} failed, so callers get the old value`;
    const reason = Error.isError(error) ? Error.prototype.toString.call(error) : showValue(error);
    process.emitWarning(`${what}: ${reason}. stats().total.errors counts all failures.`, "PlasmidWarning");
  }
}

import { warnOnce } from "../../base/warnings.ts";
import { cacheNameOf, Entries } from "../../cache/entries.ts";
import { type Entry, packEntry, unpackEntry } from "../../cache/entry.ts";
import { EntryBytes } from "../../cache/entry-bytes.ts";
import { Expirations } from "../../cache/expirations.ts";
import { Invalidations } from "../../cache/invalidations.ts";
import { EntryNames, isFailedName, isHashed, parseEntryName } from "../../cache/names.ts";
import { ItemFlag } from "../../native/code.ts";
import { isGone } from "../../native/failure.ts";
import { NO_REF, type ObjectRef } from "../../object/ref.ts";
import { unixMs } from "../../runtime/process/process.ts";
import { attachmentOf, refsOf, structuresOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { PackedItems } from "../../store/write/packed-items.ts";
import type { SmallRecord } from "../format/small-record.ts";
import { checkState, createTableFor, warnOfOldCache } from "./saved-state.ts";

/** An upper bound on the bytes of an object's name and padding. */
const OBJECT_OVERHEAD_BYTES = 1024;
/** Other processes also use space, so the free space is measured again after this many bytes. */
const MAX_UNCHECKED_BYTES = 1 << 20;
/** Enough for the records that a reader has buffered. */
const RUN_BYTES = 1 << 19;
const ROOT_MARK = "=";

/** The values of `SmallRecord.notes`. */
const Note = { UNSEEN: 0, SINGLE: 1, STORED: 2, SKIPPED: 3 } as const;

/**
 * Loads a file's entries into a cache that may be in use. Its clock and tables must stay as they are, so each entry is
 * checked against the saved tables, and stored again with this cache's times and sequence number.
 */
export class SavedEntries implements Disposable {
  readonly #entries: Entries;
  readonly #bytes: EntryBytes;
  readonly #items = new PackedItems(RUN_BYTES);
  readonly #itemBytes = new EntryBytes(this.#items.bytes);
  readonly #once: boolean;
  readonly #replace: boolean;
  /** Deletions after this sequence number affect the loaded entries. */
  readonly #since: number;
  /** The offset that converts a time on the saved cache's clock to this cache's clock. */
  readonly #shift: number = 0;
  readonly #invalidations: Invalidations | undefined;
  readonly #expirations: Expirations | undefined;
  /** Whether a tag has the same slot in both caches. */
  readonly #keepsTags: boolean = true;
  readonly #allLevels: readonly number[] = [];
  /** Bytes that can be stored before the free space is measured again. */
  #room = 0;

  /** With `once`, all writes and deletions in this cache take precedence over the file. @throws SaveFileError */
  constructor(store: Store, saved: unknown, { once, replace }: { once: boolean; replace: boolean }) {
    const state = saved === undefined ? undefined : checkState(saved);
    const { segment, gc } = attachmentOf(store);
    if (state !== undefined) createTableFor(store, state);
    this.#entries = new Entries(cacheNameOf(store.name)!, { directory: segment.directory, gc: gc.mode });
    const { invalidations } = this.#entries;
    // Values of classes that this process does not know pass through unchanged.
    valuesOf(this.#entries.store).codec.decoder.disallowUserCode();
    this.#bytes = new EntryBytes(structuresOf(this.#entries.store).segment.data);
    this.#once = once;
    this.#replace = replace;
    this.#since = once ? 0 : invalidations.sequence;
    if (state === undefined) return;
    const tableOf = (bytes: Uint8Array) => ({ token: 0, ref: NO_REF, buffer: new Uint8Array(bytes).buffer });
    this.#shift = this.#entries.clock() - state.clock - Math.max(0, unixMs() - state.unixMs);
    this.#invalidations = new Invalidations(tableOf(state.invalidations));
    this.#expirations = state.expirations && new Expirations(this.#invalidations, tableOf(state.expirations));
    this.#allLevels = this.#invalidations.namespaceSlots();
    this.#keepsTags = invalidations.adoptNamespaces(this.#invalidations);
  }

  accepts(name: string): boolean {
    return name.startsWith(ROOT_MARK) || parseEntryName(name) !== undefined;
  }

  /** With `once`, loading must not evict: an evicted key could then be restored with its older, saved value. */
  hasRoom(bytes: number, count = 1): boolean {
    if (!this.#once) return true;
    const cost = bytes + count * OBJECT_OVERHEAD_BYTES;
    if (cost > this.#room) {
      const { largest, objects, maxObjects } = this.#entries.store.stats();
      if (cost > largest || objects + count + 1 > maxObjects) return false;
      this.#room = Math.min(largest, (maxObjects - objects - 1) * OBJECT_OVERHEAD_BYTES, MAX_UNCHECKED_BYTES);
    }
    this.#room -= cost;
    return true;
  }

  /** `ref` is a temporary copy of the saved object. Returns false if it is left out. */
  convert(name: string, ref: ObjectRef): boolean {
    const entries = this.#entries;
    return entries.store.lease(refsOf(entries.store).borrow(ref)).useInternally(stored => {
      const entry = unpackEntry(stored);
      const next = entry && this.#renewed(name, entry);
      const state = { ...entries.stateOf(name), max: entries.invalidations.guardOfKey(name, this.#since).max };
      if (next === undefined || (state.owner !== undefined && !this.#mayReplace(name, state.owner))) return false;
      return entries.put(name, next.packed, next.life, state);
    });
  }

  /** Like `convert`, for a message without buffers or refs. Returns undefined if the caller must use `convert`. */
  convertSmall(name: string, bytes: Buffer, start: number, length: number): boolean | undefined {
    const { store, objects, invalidations } = this.#entries;
    const owner = this.#once ? undefined : objects.find(name);
    if ((owner !== undefined && !this.#mayReplace(name, owner)) || !this.hasRoom(length)) return false;
    const entry = this.#bytes.read(bytes, start, length);
    const next = entry && this.#renewed(name, entry);
    if (next === undefined) return entry && false;
    const { word, max } = invalidations.guardOfKey(name, this.#since);
    // With `isUpdate`, the core creates no handle, which saves the call to release it.
    const condition = { owner, isUpdate: true, structure: invalidations.token, word, max };
    const { objectWriter } = valuesOf(store);
    const ref = objectWriter.tryWriteSmall(this.#bytes.write(next.packed), name, ItemFlag.REPLACE, condition);
    if (ref !== undefined) objects.expire(ref, next.life);
    return ref && true;
  }

  /**
   * Like `convertSmall`, but stores the new keys of the record's whole run in one call. Returns undefined if the caller
   * must use `convertSmall` for this record.
   */
  convertRun(record: SmallRecord): boolean | undefined {
    const { index, notes } = record;
    // Pinned records may be loaded in a pass of their own.
    if (notes[index] === Note.UNSEEN && record.pin === 0) this.#putRun(record);
    return notes[index]! < Note.STORED ? undefined : notes[index] === Note.STORED;
  }

  #putRun(record: SmallRecord): void {
    const { store, invalidations } = this.#entries;
    const { index: first, count, notes } = record;
    const items = this.#items;
    notes.fill(Note.SINGLE, first, count);
    // After a deletion in this cache, each key has a guard of its own.
    if (invalidations.sequence !== this.#since) return;
    const { word, max } = invalidations.guardOfKey(ROOT_MARK, this.#since);
    const time = this.#entries.clock();
    const indexes: number[] = [];
    items.clear();
    for (let index = first; index < count; index++) {
      record.moveTo(index);
      const isPacked = record.pin === 0 ? this.#pack(record, time) : undefined;
      if (isPacked) indexes.push(index);
      else if (isPacked === false) notes[index] = Note.SKIPPED;
    }
    record.moveTo(first);
    if (items.count === 0 || invalidations.sequence !== this.#since || !this.hasRoom(items.size, items.count)) return;
    items.put(structuresOf(store).segment, {
      owner: undefined,
      isUpdate: true,
      structure: invalidations.token,
      word,
      max,
    });
    for (let item = 0; item < items.count; item++) if (items.isStored(item)) notes[indexes[item]!] = Note.STORED;
  }

  /** Returns false if the entry is left out, and undefined if it cannot be packed. */
  #pack(record: SmallRecord, time: number): boolean | undefined {
    const { bytes, nameAt, nameBytes } = record;
    const items = this.#items;
    // Outside of namespaces, the rest of a name makes no difference here.
    const name = nameBytes > 0 && bytes[nameAt] === ROOT_MARK.charCodeAt(0) ? ROOT_MARK : record.name;
    if (name === undefined || !this.accepts(name)) return undefined;
    const at = items.nameAt;
    const entry = this.#itemBytes.read(bytes, record.start, record.inband, at + nameBytes);
    if (entry === undefined) return undefined;
    const next = this.#renewed(name, entry, time);
    if (next === undefined) return false;
    const target = items.bytes;
    for (let i = 0; i < nameBytes; i++) target[at + i] = bytes[nameAt + i]!;
    items.add(nameBytes, this.#itemBytes.write(next.packed), next.life);
    return true;
  }

  [Symbol.dispose](): void {
    this.#entries[Symbol.dispose]();
  }

  #wasDeleted(name: string, entry: Entry): boolean {
    const saved = this.#invalidations;
    if (saved === undefined || entry.since === saved.sequence) return false;
    // Before 0.6, an entry with a hashed name did not record its namespaces, so any `clear` may have been meant for it.
    const isHidden = isHashed(name) && entry.slots.every(slot => saved.tagIndexOf(slot) !== undefined);
    const levels =
      isHidden && new EntryNames().of(entry.key ?? "") !== name ? this.#allLevels : saved.levelsOfName(name);
    return !saved.isAlive(entry.since, entry.slots) || !saved.isAlive(entry.since, levels);
  }

  /** Repacks an entry for this cache, and returns it with its remaining lifetime in ms, or undefined to skip it. */
  #renewed(name: string, entry: Entry, time = this.#entries.clock()): { packed: unknown[]; life: number } | undefined {
    if (isFailedName(name) || this.#wasDeleted(name, entry)) return undefined;
    if (this.#invalidations === undefined) warnOfOldCache();
    const { value, grace, key } = entry;
    const [saved, own] = [this.#invalidations!, this.#entries.invalidations];
    if (!this.#keepsTags && entry.slots.some(slot => saved.tagIndexOf(slot) !== undefined)) {
      warnOnce(
        "PLASMID_SNAPSHOT_SKIPPED",
        `Entries with tags were not loaded into the cache "${cacheNameOf(this.#entries.store.name)}", because it is ` +
          "laid out differently. Open it with the capacity that it had when it was saved.",
      );
      return undefined;
    }
    const slots = this.#keepsTags ? entry.slots : entry.slots.map(slot => own.levelFrom(saved, slot));
    // An entry that this cache has invalidated would take the room of a valid one.
    if (own.sequence !== this.#since && !own.isAlive(this.#since, [...slots, ...own.levelsOfName(name)]))
      return undefined;
    const createdAt = Math.min(time, entry.createdAt + this.#shift);
    const freshUntil = Math.min(entry.freshUntil, this.#expirations?.expiredAt(entry) ?? Infinity) + this.#shift;
    const life = freshUntil + grace - time;
    const ttl = Math.max(0, Math.floor(freshUntil - createdAt));
    return life > 0 ? { packed: packEntry(value, createdAt, ttl, grace, this.#since, slots, key), life } : undefined;
  }

  /** Without `once`, an entry that is deleted or expired but not yet freed counts as missing. */
  #mayReplace(name: string, owner: ObjectRef): boolean {
    if (this.#once || this.#replace) return this.#replace;
    const entries = this.#entries;
    try {
      return entries.store.lease(owner).useInternally(stored => {
        const entry = unpackEntry(stored);
        if (entry === undefined) return false;
        return !entries.revalidate(entry, entries.invalidations.levelsOfName(name)) || !entries.isServable(entry);
      });
    } catch (error) {
      if (isGone(error)) return true;
      throw error;
    }
  }
}

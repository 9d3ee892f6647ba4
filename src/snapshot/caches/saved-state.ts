/**
 * What a saved cache needs besides its entries. They refer to the cache's tables by position and sequence number, and
 * their times are readings of its clock, so a load recreates the tables and lets the clock continue.
 */

import { warnOnce } from "../../base/warnings.ts";
import { cacheNameOf, Entries } from "../../cache/entries.ts";
import { EXPIRATIONS_NAME, expirationBytes } from "../../cache/expirations.ts";
import { INVALIDATIONS_NAME, Invalidations, invalidationBytes, tagSlotsIn } from "../../cache/invalidations.ts";
import { STATS_BYTES, STATS_NAME, StatsRecorder } from "../../cache/stats.ts";
import { arrayOver } from "../../native/views.ts";
import { unixMs } from "../../runtime/process/process.ts";
import { attachmentOf, structuresOf, valuesOf } from "../../store/access.ts";
import { type SharedStructure, StructureKind } from "../../store/shared/structures.ts";
import type { Store } from "../../store/store.ts";
import { SaveFileError } from "../format/save-format.ts";

/** Stands in for the sequence number of a file that has none. No cache is likely to have reached it. */
const UNKNOWN_SEQUENCE = 2 ** 40;

interface SavedState {
  /** The cache's clock and the Unix time at the end of the save, in milliseconds. */
  clock: number;
  unixMs: number;
  /** The invalidation sequence number, read after the tables. */
  sequence: number;
  invalidations: Uint8Array;
  expirations?: Uint8Array;
}

/** Returns undefined if the store holds no cache. Call it after reading the entries, so that it covers all of them. */
export function saveCacheState(store: Store): SavedState | undefined {
  const table = openTable(store, INVALIDATIONS_NAME, 0);
  if (table === undefined) return undefined;
  const expirations = openTable(store, EXPIRATIONS_NAME, 0);
  const { lead, stats } = clockLeadOf(store);
  const state = {
    ...(expirations && { expirations: arrayOver(Uint8Array, expirations.buffer).slice() }),
    invalidations: arrayOver(Uint8Array, table.buffer).slice(),
    sequence: new Invalidations(table).sequence,
    clock: valuesOf(store).cachedObjects().clock() + lead[0]!,
    unixMs: unixMs(),
  };
  for (const open of [table, expirations, stats]) structuresOf(store).close(open);
  return state;
}

/** Opens the entries of a store that holds a cache, without running the code of their classes. */
export function entriesOf(store: Store): Entries | undefined {
  const name = cacheNameOf(store.name);
  const table = name === undefined ? undefined : openTable(store, INVALIDATIONS_NAME, 0);
  if (table === undefined) return undefined;
  structuresOf(store).close(table);
  const { segment, gc } = attachmentOf(store);
  const entries = new Entries(name!, { directory: segment.directory, gc: gc.mode });
  valuesOf(entries.store).codec.decoder.disallowUserCode();
  return entries;
}

export function warnOfOldCache(): void {
  const text =
    "Release 0.2 saved this cache with no record of deletions by tag or namespace. Call clear() if it had any.";
  warnOnce("PLASMID_SNAPSHOT_OLD_CACHE", text);
}

/**
 * Applies a file's state to the store that its entries were loaded into unchanged. Check `obstacleTo` first.
 *
 * @throws SaveFileError, StoreFullError
 */
export function loadCacheState(store: Store, saved: unknown): void {
  const state = saved === undefined ? undefined : checkState(saved);
  const { lead } = clockLeadOf(store);
  if (state === undefined) warnOfOldCache();
  else {
    const { clock, invalidations, expirations } = state;
    lead[0] = clock + Math.max(0, unixMs() - state.unixMs) - valuesOf(store).cachedObjects().clock();
    if (expirations !== undefined) restoreTable(store, EXPIRATIONS_NAME, expirations);
    restoreTable(store, INVALIDATIONS_NAME, invalidations);
  }
  // An invalidation only affects entries with a lower sequence number.
  const table = openTable(store, INVALIDATIONS_NAME, invalidationBytes(store.stats().capacity))!;
  new Invalidations(table).advanceTo(state?.sequence ?? UNKNOWN_SEQUENCE);
}

/** Unless the cache exists, gives it a table of the saved size, in which tags keep their slots. */
export function createTableFor(store: Store, { invalidations: { length } }: SavedState): void {
  if (16 * length <= store.stats().capacity) structuresOf(store).close(openTable(store, INVALIDATIONS_NAME, length));
}

/** Returns why the store cannot take over a file's state, without which deleted entries would be back. */
export function obstacleTo(store: Store, saved: unknown): string | undefined {
  // Its own entries depend on the tables that it has.
  const table = openTable(store, INVALIDATIONS_NAME, 0);
  structuresOf(store).close(table);
  if (table !== undefined) return "the cache already exists";
  if (saved === undefined) return undefined;
  const { invalidations, expirations } = checkState(saved);
  const bytes = invalidations.length + (expirations?.length ?? 0);
  return 2 * bytes > store.stats().capacity ? "the capacity is too small for the record of deletions" : undefined;
}

/** @throws SaveFileError */
export function checkState(saved: unknown): SavedState {
  const { clock, unixMs, sequence, invalidations, expirations } = Object(saved) as Partial<SavedState>;
  const tagSlots = invalidations instanceof Uint8Array ? tagSlotsIn(invalidations.length) : undefined;
  const hasTables =
    tagSlots !== undefined &&
    (expirations === undefined ||
      (expirations instanceof Uint8Array && expirations.length === expirationBytes(tagSlots)));
  if (hasTables && Number.isFinite(clock) && Number.isFinite(unixMs) && Number.isSafeInteger(sequence))
    return saved as SavedState;
  throw new SaveFileError("the state of the cache in the last record is damaged");
}

function clockLeadOf(store: Store): { lead: Float64Array; stats: SharedStructure } {
  const structures = structuresOf(store);
  const stats = structures.open(StructureKind.cache, STATS_NAME, { bytes: STATS_BYTES, isPersistent: true })!;
  const counters = new StatsRecorder(structures, stats);
  counters.close();
  return { lead: counters.clockLead, stats };
}

function restoreTable(store: Store, name: string, contents: Uint8Array): void {
  arrayOver(Uint8Array, openTable(store, name, contents.length)!.buffer).set(contents);
}

/** With 0 `bytes`, returns undefined instead of creating the table. */
function openTable(store: Store, name: string, bytes: number): SharedStructure | undefined {
  const layout = { bytes, isPersistent: true, isVersioned: false, isPassive: true };
  return structuresOf(store).open(StructureKind.cache, name, layout);
}

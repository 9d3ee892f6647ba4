import { valuesOf } from "../store/access.ts";
import type { Version } from "../store/read/resolver.ts";
import type { Store } from "../store/store.ts";
import { UPDATE_RETRY_MS } from "../store/timeouts.ts";
import type { Turn } from "../store/update/turn.ts";
import { checkDefined, checkResult } from "../store/update/update-options.ts";
import type { Updated } from "../store/update/updater.ts";
import { type Entries, withValuePath } from "./entries.ts";
import { type Entry, packEntry, unpackEntry } from "./entry.ts";
import { Undecoded } from "./entry-decoder.ts";
import { isHashed } from "./names.ts";
import { type Durations, type SetOptions, ttlOf } from "./options.ts";

/** The arguments of `Cache.update`, and what the cache derives from them. */
export interface EntryUpdate {
  readonly name: string;
  readonly key: string;
  readonly levels: readonly number[];
  readonly change: (old: never) => unknown;
  readonly options: SetOptions<never> | undefined;
  readonly times: Durations;
  readonly tagSlots: readonly number[];
}

export function updateEntry(entries: Entries, update: EntryUpdate): unknown {
  const { store, invalidations } = entries;
  const { name, key, levels, change } = update;
  const isFresh = (entry: Entry) => entries.revalidate(entry, levels) && entries.isServable(entry) && entry.isFresh;
  entries.sweeper.beforeWrite();
  using turn = valuesOf(store).updater.turnFor(name);
  for (; ; turn.lost(UPDATE_RETRY_MS)) {
    turn.wait();
    // Read the sequence number first, so that any later deletion has a greater one.
    const { sequence } = invalidations;
    const version = entries.versionOf(name);
    // A read may miss a value that it cannot decode, but an update would replace it for the processes that can.
    const stored = unpackEntry(version.value);
    if (stored?.value instanceof Undecoded && stored.value.error !== undefined && isFresh(stored))
      throw withValuePath(stored.value.error);
    const found = entries.validEntry(version.value, name, key, levels);
    const old = found?.isFresh ? found : undefined;
    const value = checkResult(change(old?.value as never), store.name, "await what it needs before the update");
    checkDefined(value, key, store.name);
    if ((old !== undefined && !isFresh(old)) || !turn.mayPut()) continue;
    const { packed, lifeMs } = successorOf(entries, update, old, value, sequence);
    // As in `set`, the old value must not remain if the new one expires at once.
    if (lifeMs <= 0) {
      if (version.ref === undefined || store.free(version.ref)) return value;
      continue;
    }
    const updated = put(store, name, packed, version, turn);
    if (updated === undefined) continue;
    entries.objects.expire(updated.ref, lifeMs);
    const copy = (updated.value as unknown[])[0];
    return copy instanceof Undecoded ? value : copy;
  }
}

/** Stores the entry if the name is still bound to version `old`. Otherwise returns undefined. */
function put(store: Store, name: string, packed: unknown[], old: Version, turn: Turn): Updated | undefined {
  try {
    return valuesOf(store).updater.put(packed, old, { name, replace: true, pin: false }, turn);
  } catch (error) {
    throw withValuePath(error);
  }
}

/** Packs the entry that follows `old`, and computes how long it lives from now. */
function successorOf(entries: Entries, update: EntryUpdate, old: Entry | undefined, value: unknown, sequence: number) {
  const { name, key, options, times } = update;
  const time = entries.clock();
  const keepsTtl = old !== undefined && options?.ttl === undefined;
  // Counting from the original time keeps rounding errors from adding up over many updates.
  const createdAt = keepsTtl ? old.createdAt : time;
  const ttl = keepsTtl ? Math.round(old.freshUntil - createdAt) : ttlOf(times, value, key);
  const grace = old !== undefined && options?.grace === undefined ? old.grace : times.grace;
  const { since, slots } =
    old !== undefined && options?.tags === undefined ? old : { since: sequence, slots: update.tagSlots };
  const packed = packEntry(value, createdAt, ttl, grace, since, slots, isHashed(name) ? key : undefined);
  return { packed, lifeMs: createdAt - time + ttl + grace };
}

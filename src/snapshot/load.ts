import { attempt } from "../base/attempt.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { warn, warnOnce } from "../base/warnings.ts";
import type { Cache } from "../cache/cache.ts";
import { cacheNameOf } from "../cache/entries.ts";
import { isFull } from "../native/failure.ts";
import { inspectorOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { SavedEntries } from "./caches/saved-entries.ts";
import { headerAt, SnapshotFile, withFile } from "./file.ts";
import { canonicalPath } from "./format/replace-file.ts";
import { SaveFileError, type StructureCounts } from "./format/save-format.ts";
import { type FileId, hasLoaded, LoadState, Mark, stateOf, takeTurn } from "./marks.ts";
import { messagesOf } from "./messages.ts";
import { Conflicts } from "./objects/conflicts.ts";
import type { ObjectSettings } from "./objects/load-objects.ts";
import type { LoadSettings as RecordSettings, SavedStore } from "./objects/saved-store.ts";
import { SharedRefs } from "./objects/shared-refs.ts";
import { checkArguments, checkRunning, SAVE_OPTION_NAMES, type SnapshotOptions } from "./options.ts";
import { Room } from "./room.ts";
import { listed } from "./save.ts";
import { StructureLoader } from "./structures.ts";

/** The options of `load`. */
export interface LoadOptions extends SnapshotOptions {
  /**
   * Loads the file only once in the life of the store, so that every process can call `load` when it starts. The others
   * wait, and one of them takes over if the loader dies or fails. A missing file counts as loaded. Default: false.
   */
  once?: boolean;
  /** Replaces the objects or keys that exist, and raises counters. Not allowed with `once`. Default: false. */
  replace?: boolean;
}

/** What `load` has done. */
export interface LoadResult extends StructureCounts {
  /** False if, with `once`, the file was missing or had been loaded already. */
  loaded: boolean;
  /** The number of objects that this call has stored. */
  objects: number;
  /** The number of records that it left out, such as objects whose name was taken, and expired cache entries. */
  skipped: number;
  /**
   * Up to 1,000 names of pinned objects that this call left out, because the store had another value. The next save
   * keeps the file under another name. Absent if there are none.
   */
  conflicts?: string[];
}

const OPTION_NAMES = SAVE_OPTION_NAMES.extend<LoadOptions>("load", { once: "boolean", replace: "boolean" });

/**
 * Loads a file that `save` or `plasmid save` has written. The whole file is verified before anything is loaded. Objects
 * and keys that exist are kept. If the load fails later, what it has loaded stays in the store. A store that is too small
 * for its own snapshot grows, with a warning.
 *
 * @param target A namespace stands for its whole cache.
 * @throws (rejects) SaveFileError if the file is damaged or cannot be read; StoreFullError, TableFullError, AbortedError,
 * StoreClosedError.
 * @example
 * ```ts
 * const { loaded, objects } = await load(store, "features.save", { once: true });
 * ```
 */
export async function load<T>(
  target: Store | Cache<T>,
  file: string | URL,
  options?: LoadOptions,
): Promise<LoadResult> {
  const { store, path } = checkArguments(target as Store, file, options, OPTION_NAMES);
  const { once = false, replace = false, signal, onProgress } = options ?? {};
  const invalid = (what: string, advice: string) => new InvalidArgumentError(what, { store: store.name }, advice);
  if (once && replace) throw invalid("once and replace are both set", "omit replace: once never overwrites newer data");
  return await loadFile(store, path, { once, replace, signal, onProgress });
}

export interface LoadSettings extends LoadOptions, Pick<ObjectSettings, "onObject"> {
  /** As `plasmid load` without `--once`: a name that is taken is an error, and cache entries are loaded unchanged. */
  isVerbatim?: boolean;
  /** The file, if the caller has opened it. */
  opened?: SnapshotFile | undefined;
}

/** The marks and locks that a load creates only if there is a file. */
const LOAD_MARKS = 7;

const NOTHING: LoadResult = { loaded: false, objects: 0, skipped: 0 };

export async function loadFile(store: Store, name: string, settings: LoadSettings): Promise<LoadResult> {
  const { once, opened } = settings;
  try {
    const path = canonicalPath(name);
    const state = stateOf(store, path);
    if (once) return state === LoadState.DONE ? ignore(store, path) : await loadMarked(store, path, settings);
    using own = opened === undefined ? SnapshotFile.open(path) : undefined;
    const file = opened ?? own;
    if (file === undefined) throw new SaveFileError(`${name} cannot be read: ENOENT. The option once allows that.`);
    // The service that uses this file will load it with `once`, and must find it already loaded.
    if (state !== LoadState.DONE && (state !== LoadState.NONE || file.header()?.once))
      return await loadMarked(store, path, { ...settings, opened: file });
    const result = await loadVerified(store, file, settings);
    using mark = state === LoadState.DONE && settings.replace ? Mark.ofPath(store, path) : undefined;
    mark?.noteLoaded(file);
    return result;
  } catch (error) {
    if (isFull(error)) (error as Error).message += ` The snapshot ${name} was not loaded completely.`;
    throw withFile(error, name, "read");
  }
}

/** Skips a repeated load with `once`, and warns if the file has been replaced since. */
function ignore(store: Store, path: string): LoadResult {
  using mark = Mark.ofPath(store, path);
  // The store does not need the file, so it need not be readable.
  if (mark.fingerprint !== 0n && attempt(() => mark.isMismatchAt(path)))
    warnOnce(
      "PLASMID_SNAPSHOT_REPLACED",
      `${path} was not loaded: it has been replaced, but the store "${store.name}" still exists. To restore a backup, ` +
        "destroy the store first, or load the file with the option replace. The next save keeps it under another name.",
    );
  return { ...NOTHING };
}

/** Loads a file, unless `once` is set and it is loaded already. Records progress for a later loader and for `save`. */
async function loadMarked(store: Store, path: string, settings: LoadSettings): Promise<LoadResult> {
  const header = attempt(() => headerAt(path));
  const room = new Room(store, header);
  using _ = await room.retry(() => takeTurn(store, settings.signal));
  using mark = await room.retry(() => Mark.ofPath(store, path));
  if (mark.state === LoadState.DONE && settings.once) return { ...NOTHING };
  mark.state = LoadState.BEGUN;
  using own = settings.opened === undefined ? SnapshotFile.open(path) : undefined;
  const file = settings.opened ?? own;
  let result = { ...NOTHING };
  const { origin, generation = 0 } = file?.header() ?? {};
  // A file that this same store has saved contains only older data.
  if (settings.once && origin === inspectorOf(store).id) {
    // Earlier saves were not recorded in a mark. A copied file may predate one of them, so treat it as outdated.
    mark.noteSaved(generation + Number(file!.savedAt() === 0), 0);
    mark.state = LoadState.DONE;
    return ignore(store, path);
  }
  if (file !== undefined) {
    const { digest } = await file
      .verify(() => checkRunning(store, settings))
      .catch(error => {
        if (error instanceof SaveFileError && error.cause === undefined) mark.state = LoadState.REFUSED;
        throw error;
      });
    // Omit `onObject`, so that the caller cannot remove objects that the mark counts as loaded.
    result = await loadVerified(store, file, { ...settings, onObject: undefined }, digest);
  } else if (store.stats().maxObjects >= 32 * LOAD_MARKS) {
    // The application must not take the slots that the next load needs, because the object table cannot always grow.
    for (let i = 0; i < LOAD_MARKS; i++) attempt(() => Mark.ofContents(store, `spare ${i}`)[Symbol.dispose]());
  }
  mark.noteLoaded(file);
  mark.state = LoadState.DONE;
  return result;
}

async function loadVerified(
  owner: Store,
  file: SnapshotFile,
  settings: LoadSettings,
  digest?: string,
): Promise<LoadResult> {
  const { once = false, replace = false, isVerbatim } = settings;
  const version = file.version();
  const { cacheState, pinned, digest: contents } = await file.verify(() => checkRunning(owner, settings));
  const saved = await file.read();
  const isCache = cacheNameOf(owner.name) !== undefined;
  if (!isVerbatim && isCache !== (cacheNameOf(saved.header.store) !== undefined))
    throw new SaveFileError(`the file holds "${saved.header.store}", which is ${isCache ? "not " : ""}a cache`);
  new Room(owner, saved.header, file.bytes).prepare(pinned.total);
  using entries = isCache && !isVerbatim ? new SavedEntries(owner, cacheState, { once, replace }) : undefined;
  return await loadRecords(
    owner,
    saved,
    file.bytes,
    { ...settings, converter: entries, pinned, id: { digest: contents, version } },
    digest,
  );
}

/** Loads a file, or a pipe that can't be verified first. `digest` makes it resumable, and requires `takeTurn`. */
export async function loadRecords(
  owner: Store,
  saved: SavedStore,
  totalBytes: number,
  settings: LoadSettings & Pick<RecordSettings, "converter" | "pinned"> & { id?: FileId },
  digest?: string,
): Promise<LoadResult> {
  const { once, replace = false, isVerbatim, signal, onProgress, onObject, converter, pinned, id } = settings;
  checkRunning(owner, settings);
  using store = messagesOf(owner);
  const { header } = saved;
  const room = new Room(store, header, totalBytes);
  using mark = digest === undefined ? undefined : await room.retry(() => Mark.ofContents(store, digest, true));
  const isRepeated = mark?.state === LoadState.DONE;
  if (isRepeated && once) return { ...NOTHING };
  const resumes = mark !== undefined && !isRepeated && !replace;
  using journal = resumes && pinned?.shared.size ? new SharedRefs(store, digest!, pinned.shared) : undefined;
  using restorer = new StructureLoader(store, saved.header, signal, replace);
  const conflicts = resumes ? new Conflicts(store, mark.conflicts, mark.log) : new Conflicts(store);
  using _ = { [Symbol.dispose]: () => warnOfConflicts(conflicts) };
  // The store's values then derive from those in the file.
  const hadAll = header.origin === inspectorOf(store).id || hasLoaded(store, header, { digest: id?.digest });
  const report = (objects: number) => onProgress?.({ objects, bytes: saved.progress, totalBytes });
  const objects = await saved.load(store, replace, {
    keepsExisting: !replace && !isVerbatim,
    // Without a name to find them by, each load would add another pinned copy.
    skipsUnnamed: hadAll && !replace,
    signal,
    onObject,
    converter,
    async restore(record, number) {
      const isRestored = await room.retry(() => restorer.restore(record, number));
      // Of a first file, only the records that are in the store already are skipped.
      if (!isRestored && !restorer.isFirstFile) conflicts.noteLeftOut();
      return isRestored;
    },
    conflicts: hadAll ? undefined : conflicts,
    growFor: error => room.growFor(error),
    pinned,
    journal,
    completed: resumes ? mark.completed : 0,
    onCompleted(records) {
      // Closing the store releases the lock of `takeTurn`, so another loader may be using the mark.
      if (owner.closed) checkRunning(owner, settings);
      if (mark !== undefined) mark.completed = records;
    },
    onPause(objects) {
      report(objects);
      checkRunning(owner, settings);
    },
  });
  journal?.free();
  // A pipe from another store is a copy, which leaves no file to replace.
  const mayBeReplaced = id !== undefined || header.store === store.name;
  // If there is no room for this mark, a save merely keeps the file.
  if (!hadAll && mayBeReplaced)
    attempt(() => Mark.noteOutcome(store, header, id ?? { digest: saved.digest }, conflicts.flags[0]!));
  if (mark !== undefined) mark.state = LoadState.DONE;
  report(objects);
  const result = { loaded: true, objects, skipped: saved.skipped, ...restorer.counts };
  return conflicts.names.size > 0 ? { ...result, conflicts: [...conflicts.names] } : result;
}

function warnOfConflicts({ store, names, hasTakenNames }: Conflicts): void {
  if (!hasTakenNames) return;
  const what = names.size > 0 ? listed([...names]) : "names that an interrupted load had reached";
  const text =
    `The store "${store.name}" already had other or evictable values for ${what}, so the saved ones were not loaded. ` +
    "The next save keeps the file under another name. To get them back, load it into another store, " +
    "or with the option replace, which resets all of the file's names.";
  warn("PLASMID_SNAPSHOT_CONFLICT", text);
}

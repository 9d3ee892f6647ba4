import { mkdirSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { warnOnce } from "../base/warnings.ts";
import type { Cache } from "../cache/cache.ts";
import { unixMs } from "../runtime/process/process.ts";
import { inspectorOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { entriesOf, saveCacheState } from "./caches/saved-state.ts";
import { headerAt, placeOf, SnapshotFile, withFile } from "./file.ts";
import type { ByteWriter } from "./format/bytes.ts";
import { canonicalPath, replaceFile } from "./format/replace-file.ts";
import { FILE_MODE, hashOfLosses, SaveFileError, type StoreHeader } from "./format/save-format.ts";
import { beginKeeping, finishKeeping, hasUnloaded, inspectPrevious, notLoaded, type Previous } from "./keep.ts";
import { LoadState, Mark, stateOf, takeTurn } from "./marks.ts";
import { messagesOf } from "./messages.ts";
import { type SaveResult, saveStore } from "./objects/save-store.ts";
import { checkArguments, checkRunning, SAVE_OPTION_NAMES, type SnapshotOptions } from "./options.ts";
import { structureRecords } from "./structures.ts";

const LISTED_NAMES = 10;

/**
 * Writes a store's named and pinned objects, counters and channels to a file, or a cache's entries. All processes may use
 * the store meanwhile, and may save to the same file. The file is replaced atomically, and is on the disk when the promise
 * resolves. Only its owner can read it. Its directory is created if necessary. If the file is being loaded, the save waits
 * for that.
 *
 * A previous file with pinned data that this store has not loaded is kept under another name, with a warning, until you
 * delete it. If objects of the store have been damaged or lost since the previous save, that file is kept too.
 *
 * @param source A namespace stands for its whole cache.
 * @throws (rejects) SaveFileError if the file cannot be written, or holds data that this store has yet to load;
 * AbortedError, StoreClosedError. The previous file is then unchanged.
 * @example
 * ```ts
 * store.put({ vat: 0.19 }, { name: "settings" });
 * const { objects, bytes } = await save(store, "features.save");
 * ```
 */
export async function save<T>(
  source: Store | Cache<T>,
  file: string | URL,
  options?: SnapshotOptions,
): Promise<SaveResult> {
  const { store, path } = checkArguments(source as Store, file, options, SAVE_OPTION_NAMES);
  const { signal, onProgress } = options ?? {};
  const saved = await saveFile(store, path, { signal, onProgress, createsDirectory: true });
  if (saved.missing !== undefined) warnOnce("PLASMID_SNAPSHOT_MISSING", missingText(store, saved.missing));
  return saved;
}

export interface SaveSettings extends SnapshotOptions {
  createsDirectory?: boolean;
}

export async function saveFile(owner: Store, file: string, settings: SaveSettings): Promise<SaveResult> {
  const { signal, createsDirectory } = settings;
  try {
    const path = canonicalPath(file);
    if (createsDirectory) mkdirSync(dirname(path), { recursive: true });
    if (statSync(path, { throwIfNoEntry: false })?.isFile() === false)
      throw new SaveFileError(`${file} cannot be replaced, because it is not a regular file`);
    const { id } = inspectorOf(owner);
    const startMs = unixMs();
    using marks = new DisposableStack();
    let state: LoadState;
    let mark: Mark | undefined;
    let generation = 0;
    let inspected: Previous | undefined;
    let reason: string | undefined;
    const lost = new Set<string>();
    const write = async (writer: ByteWriter) => {
      state = await awaitLoad(owner, path, signal);
      if (state !== LoadState.NONE) mark ??= marks.use(Mark.ofPath(owner, path));
      inspected = await inspectPrevious(owner, path, () => checkRunning(owner, settings));
      // Other processes may know the file by another path, which has its own mark.
      const previous = headerAt(path);
      generation = 1 + Math.max(mark?.generation ?? 0, previous?.origin === id ? (previous.generation ?? 0) : 0);
      lost.clear();
      const header = { generation, place: placeOf(path), ...(mark && { once: true as const }) };
      return await writeSnapshot(owner, writer, settings, header, lost);
    };
    const beforeRename = (spare: string) => {
      using previous = SnapshotFile.open(path);
      // A load that begins during the save adds objects that the save has missed.
      if (stateOf(owner, path) !== state || inspected?.isLoadedNow?.()) return false;
      if (previous === undefined) return true;
      reason =
        hasUnloaded(owner, previous, inspected) ??
        (mark?.isMismatchAt(path) ? notLoaded(owner) : isBetter(owner, previous, [...lost]));
      return reason === undefined || beginKeeping(path, previous, spare);
    };
    const isOwnFile = () => headerAt(path)?.origin === id;
    const saved = await replaceFile(path, write, { signal, beforeRename, isOwnFile, isSynced: true, mode: FILE_MODE });
    finishKeeping(path, reason);
    if (!owner.closed) mark?.noteSaved(generation, startMs);
    return saved;
  } catch (error) {
    checkRunning(owner, settings);
    throw withFile(error, file, "written");
  }
}

export async function writeSnapshot(
  owner: Store,
  to: ByteWriter,
  settings: SaveSettings,
  header: Partial<StoreHeader> = { generation: 0 },
  lost?: Set<string>,
): Promise<SaveResult> {
  const { onProgress } = settings;
  using store = messagesOf(owner);
  using entries = entriesOf(store);
  const { used, diskBytes } = store.stats();
  const saved = await saveStore(store, to, {
    header,
    structures: structureRecords,
    skips: entries && ((rows, row) => entries.sweeper.lacksValue(rows, row)),
    lost,
    cacheState: () => saveCacheState(store),
    onPause(objects) {
      onProgress?.({ objects, bytes: to.position, totalBytes: Math.max(to.position, used + diskBytes) });
      checkRunning(owner, settings);
    },
  });
  onProgress?.({ objects: saved.objects, bytes: saved.bytes, totalBytes: saved.bytes });
  if (saved.incomplete !== undefined)
    warnOnce(
      "PLASMID_SNAPSHOT_INCOMPLETE",
      `In the snapshot of "${owner.name}", refs without a value became dead in ${listed(saved.incomplete)}.`,
    );
  return saved;
}

export function missingText({ name }: Store, missing: readonly string[]): string {
  return (
    `The snapshot of "${name}" lacks ${listed(missing)}, because data was freed or lost, or holds a handle such as a Counter. ` +
    "Put it again, with a name in place of each handle, or free it."
  );
}

export function listed(names: readonly string[]): string {
  const shown = names.slice(0, LISTED_NAMES).map(name => JSON.stringify(name));
  return shown.join(", ") + (names.length > shown.length ? " and more" : "");
}

/** The previous file is better if the store has lost data, whether this save or an earlier read detected the loss. */
function isBetter(store: Store, file: SnapshotFile, missing: readonly string[]): string | undefined {
  const { quarantinedTotal } = store.stats();
  const previous = file.header();
  const isOwn = previous?.origin === inspectorOf(store).id;
  if (isOwn && file.hasLosses(hashOfLosses(quarantinedTotal, missing))) return undefined;
  if (missing.length > 0) return `the new one lacks ${listed(missing)}`;
  const hasLostMore = previous?.store === store.name && quarantinedTotal > (isOwn ? (previous.lost ?? 0) : 0);
  return hasLostMore ? "damaged objects have been lost since" : undefined;
}

/** Waits for a running load of the file. @throws SaveFileError if the store lacks what the file holds */
async function awaitLoad(store: Store, path: string, signal: AbortSignal | undefined): Promise<LoadState> {
  const refuse = (reason: string, advice: string) =>
    new SaveFileError(`${path} was not replaced, because ${reason}. Load it with the option once, ${advice}.`);
  for (;;) {
    let state = stateOf(store, path);
    if (state === LoadState.BEGUN) {
      using _ = await takeTurn(store, signal);
      state = stateOf(store, path);
    }
    if (state === LoadState.BEGUN)
      throw refuse(`its load into the store "${store.name}" did not finish`, "which resumes that load");
    if (state !== LoadState.NONE) return state;
    const header = headerAt(path);
    if (stateOf(store, path) !== state) continue;
    if (!header?.once || header.store !== store.name || header.origin === inspectorOf(store).id) return state;
    throw refuse(`it holds an earlier life of the store "${store.name}", and has not been loaded`, "or remove it");
  }
}

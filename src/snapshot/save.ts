import { mkdirSync, statSync } from "node:fs";
import { dirname } from "node:path";
import type { Cache } from "../cache/cache.ts";
import { saveCacheState } from "../cache/saved-state.ts";
import { inspectorOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import type { ByteWriter } from "../transfer/bytes.ts";
import { canonicalPath, replaceFile } from "../transfer/replace-file.ts";
import { type SaveResult, saveStore } from "../transfer/save.ts";
import { SaveFileError } from "../transfer/save-format.ts";
import { SnapshotFile, withFile } from "./file.ts";
import { LoadState, stateOf, takeTurn } from "./marks.ts";
import { messagesOf } from "./messages.ts";
import { checkArguments, checkRunning, SAVE_OPTION_NAMES, type SnapshotOptions } from "./options.ts";
import { STRUCTURES } from "./structures.ts";

/**
 * Writes a store's named and pinned objects, counters and channels to a file, or a cache's entries. All processes may use
 * the store meanwhile, and may save to the same file. The file is replaced atomically, and is on the disk when the promise
 * resolves. Its directory is created if necessary. If the file is being loaded, the save waits for that.
 *
 * @param source A namespace stands for its whole cache.
 * @throws (rejects) SaveFileError if the file cannot be written, or holds data that this store has yet to load;
 * AbortedError, StoreClosedError. The previous file is then unchanged.
 * @example
 * ```ts
 * store.put({ vat: 0.19 }, { name: "settings", pin: "name" });
 * const { objects, bytes } = await save(store, "features.save");
 * ```
 */
export async function save<T>(
  source: Store | Cache<T>,
  file: string | URL,
  options?: SnapshotOptions,
): Promise<SaveResult> {
  const { store, path } = checkArguments(source as Store, file, options, SAVE_OPTION_NAMES);
  return await saveFile(store, path, { signal: options?.signal, onProgress: options?.onProgress, isPrivate: true });
}

export interface SaveSettings extends SnapshotOptions {
  /** An earlier message format, for a release that knows no records of counters and channels either. */
  format?: number | undefined;
  /** Creates the directory if it is missing, and a new file that only this user can read. */
  isPrivate?: boolean;
}

export async function saveFile(owner: Store, file: string, settings: SaveSettings): Promise<SaveResult> {
  const { signal, isPrivate } = settings;
  try {
    const path = canonicalPath(file);
    if (isPrivate) mkdirSync(dirname(path), { recursive: true });
    if (statSync(path, { throwIfNoEntry: false })?.isFile() === false)
      throw new SaveFileError(`${file} cannot be replaced, because it is not a regular file`);
    let state: LoadState;
    const write = async (writer: ByteWriter) => {
      state = await awaitLoad(owner, path, signal);
      return await writeSnapshot(owner, writer, settings, state !== LoadState.NONE);
    };
    // A load that begins during the save adds objects that the save has missed.
    const isCurrent = () => stateOf(owner, path) === state;
    return await replaceFile(path, write, { signal, isCurrent, isSynced: true, mode: isPrivate ? 0o600 : undefined });
  } catch (error) {
    checkRunning(owner, settings);
    throw withFile(error, file, "written");
  }
}

export async function writeSnapshot(
  owner: Store,
  to: ByteWriter,
  settings: SaveSettings,
  once = false,
): Promise<SaveResult> {
  const { format, onProgress } = settings;
  using store = messagesOf(owner);
  const { used, diskBytes } = store.stats();
  const saved = await saveStore(store, to, {
    format,
    once,
    structures: format === undefined ? STRUCTURES : undefined,
    cacheState: () => saveCacheState(store),
    onPause(objects) {
      onProgress?.({ objects, bytes: to.position, totalBytes: Math.max(to.position, used + diskBytes) });
      checkRunning(owner, settings);
    },
  });
  onProgress?.({ objects: saved.objects, bytes: saved.bytes, totalBytes: saved.bytes });
  return saved;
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
    using file = SnapshotFile.open(path);
    const header = await file?.header();
    if (stateOf(store, path) !== state) continue;
    if (!header?.once || header.store !== store.name || header.origin === inspectorOf(store).id) return state;
    throw refuse(`it holds an earlier life of the store "${store.name}", and has not been loaded`, "or remove it");
  }
}

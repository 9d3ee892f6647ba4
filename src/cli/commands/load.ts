import { statSync } from "node:fs";
import { CapacityError, NameTakenError, SpillOptionsError, StoreNotFoundError } from "../../base/errors.ts";
import { printable } from "../../base/text/printable.ts";
import { cacheNameOf } from "../../cache/entries.ts";
import { explainFormat } from "../../formats/file-formats.ts";
import { ObjectRef } from "../../object/ref.ts";
import { loadCacheState, obstacleTo } from "../../snapshot/caches/saved-state.ts";
import { SnapshotFile } from "../../snapshot/file.ts";
import type { StoreHeader } from "../../snapshot/format/save-format.ts";
import { type LoadResult, type LoadSettings, loadFile, loadRecords } from "../../snapshot/load.ts";
import { SavedStore } from "../../snapshot/objects/saved-store.ts";
import { refsOf } from "../../store/access.ts";
import { type CreationDefaults, DEFAULTS } from "../../store/options.ts";
import { openMessages, Store } from "../../store/store.ts";
import { collect, command, DIRECTORY_OPTION, Failure, JSON_OPTION, UsageError } from "../shared/command.ts";
import { limitMemory, MAX_EXPANSION_OPTION, readingFile, useCommandFor } from "../shared/files.ts";
import { interruptible } from "../shared/interrupt.ts";
import { print, printJson } from "../shared/output.ts";
import { showSnapshotProgress } from "../shared/progress.ts";
import type { StoreOptions } from "../shared/store-options.ts";
import { contentsText } from "../shared/text.ts";

interface Options extends StoreOptions {
  capacity?: string;
  spill?: string[];
  replace?: true;
  once?: true;
  maxExpansion?: number;
}

export const loadCommand = command("load", {
  usage: "FILE [STORE]",
  summary: "restore a store from a saved file",
  about:
    "Loads a file written by `plasmid save` into a store, with its counters and channels, and the names, pins and " +
    "refs of its objects. STORE defaults to the name of the saved store, and is created with the saved capacity if " +
    "it does not exist. A file is verified before anything is loaded, and a pipe record by record. If the load " +
    "fails, the loaded objects are removed, except with --replace, because the objects they replaced are already " +
    "gone, and with --once, because the next load resumes it. Use --once in boot scripts.",
  examples: ["plasmid load main.save main --once", "zstd -dc main.save.zst | plasmid load - copy --capacity 2GiB"],
})
  .argument("<file>")
  .argument("[store]")
  .option("--capacity <SIZE>", "size of a new store, such as 2GiB")
  .option(
    "--spill <DIR>",
    "spill directory for a new store, for objects that do not fit in memory; can be repeated",
    collect,
  )
  .option("--replace", "replace existing objects that have the same name")
  .option(
    "--once",
    "load the file only once in the life of the store; a missing file is fine, and existing names are kept",
  )
  .option(...MAX_EXPANSION_OPTION)
  .option("--store <NAME>", "alternative to STORE")
  .option(...DIRECTORY_OPTION)
  .option(...JSON_OPTION)
  .action(async (file: string, name: string | undefined, given: Options) => {
    const options = { ...given, store: name ?? given.store };
    const isPipe = file === "-" || statSync(file, { throwIfNoEntry: false })?.isFile() === false;
    if (options.once && options.replace) throw new UsageError("--once never replaces an object: omit --replace");
    if (options.once && isPipe) throw new UsageError("--once needs a regular file, which another loader can resume");
    if (!isPipe) limitMemory(file, options.maxExpansion).count(statSync(file, { throwIfNoEntry: false })?.size ?? 0);
    const load = options.once ? loadOnce : isPipe ? loadPipe : loadRegularFile;
    const result = await interruptible(signal => load(file, options, signal));
    const { store, loaded, objects, counters, messages, conflicts } = result;
    const outcome = loaded ? `${contentsText({ objects, counters, messages })} loaded` : "nothing to load";
    if (options.json)
      printJson({ name: store ?? null, objects, counters, messages, conflicts, ...(options.once && { loaded }) });
    else print(`${printable(store ?? file)}: ${outcome}`);
  });

type Loaded = Omit<LoadResult, "skipped"> & { store: string | undefined };

const explain = (head: Uint8Array) => explainFormat(head, "save", useCommandFor);

async function loadOnce(path: string, options: Options, signal: AbortSignal): Promise<Loaded> {
  // Try the store first: if it has already loaded the file, a file that is now missing or damaged doesn't matter.
  using existing = options.store === undefined ? undefined : openExisting(options.store, options);
  using file = existing === undefined ? SnapshotFile.open(path) : undefined;
  const header = (await file?.read(explain))?.header;
  const name = options.store ?? header?.store;
  using found = header && openExisting(name!, options);
  if (found === undefined) await file?.verify(() => {});
  using created = found === undefined && header !== undefined ? create(name!, header, options) : undefined;
  const store = existing ?? found ?? created;
  if (store === undefined) return { store: name, loaded: false, objects: 0 };
  using progress = showSnapshotProgress(`loading ${store.name}`);
  const settings = { once: true, signal, onProgress: progress.update, opened: file };
  return { store: store.name, ...(await loadFile(store, path, settings)) };
}

async function loadRegularFile(path: string, options: Options, signal: AbortSignal): Promise<Loaded> {
  using file = SnapshotFile.open(path);
  if (file === undefined) throw new Failure(`${path}: no such file or directory (ENOENT). --once allows that`);
  const { header } = await file.read(explain);
  const name = options.store ?? header.store;
  using existing = options.replace ? undefined : openExisting(name, options);
  // Fail early, because loaded counters and messages cannot be rolled back.
  const checkName = (taken: string) => {
    if (existing !== undefined && refsOf(existing).lookUp(taken) !== undefined)
      throw new NameTakenError("the name is taken", { store: name, object: JSON.stringify(taken) });
  };
  const { cacheState } = await file.verify(() => {}, checkName);
  return await loadOrUndo(header, options, signal, async (store, settings) => {
    const isCache = cacheNameOf(store.name) !== undefined;
    // A cache that cannot take over the saved tables gets converted entries, as from the API.
    const isVerbatim = !isCache || obstacleTo(store, cacheState) === undefined;
    const result = await loadFile(store, path, { ...settings, isVerbatim, opened: file });
    if (isCache && isVerbatim) finishCache(store, cacheState);
    return result;
  });
}

function loadPipe(path: string, options: Options, signal: AbortSignal): Promise<Loaded> {
  return readingFile(path, async reader => {
    reader.onRead = limitMemory(path, options.maxExpansion).count;
    const saved = await SavedStore.open(reader, explain);
    return await loadOrUndo(saved.header, options, signal, async (store, settings) => {
      const isCache = cacheNameOf(store.name) !== undefined;
      // The state comes last, so the entries cannot be converted.
      if (isCache) checkCache(store, undefined);
      const result = await loadRecords(store, saved, 0, { ...settings, isVerbatim: true });
      if (isCache) finishCache(store, saved.cacheState);
      return result;
    });
  });
}

/** Calls `load`. If that fails or is interrupted, removes the loaded objects, or the store if it is new. */
async function loadOrUndo(
  header: StoreHeader,
  options: Options,
  signal: AbortSignal,
  load: (store: Store, settings: LoadSettings) => Promise<LoadResult>,
): Promise<Loaded> {
  const { store: name = header.store, directory, replace } = options;
  const existing = openExisting(name, options);
  const store = existing ?? create(name, header, options);
  const loaded: string[] = [];
  const onObject = existing && ((ref: ObjectRef) => loaded.push(ref.toString()));
  const undo = () => {
    if (store.closed) return;
    // With --replace, free none: the objects they replaced are gone, and a replacement may contain other loaded objects.
    if (!replace) for (const text of loaded) store.free(ObjectRef.parse(text));
    store.close();
    if (existing === undefined) Store.destroy(name, { directory });
  };
  signal.addEventListener("abort", undo);
  using progress = showSnapshotProgress(`loading ${store.name}`);
  try {
    const result = await load(store, { replace, signal, onObject, onProgress: progress.update });
    store.close();
    return { store: store.name, ...result };
  } catch (error) {
    undo();
    throw error;
  }
}

function checkCache(store: Store, cacheState: unknown): void {
  const obstacle = obstacleTo(store, cacheState);
  if (obstacle !== undefined)
    throw new Failure(`${obstacle}, so deleted values would be back: load a regular file, which is converted then`);
}

function finishCache(store: Store, cacheState: unknown): void {
  checkCache(store, cacheState);
  loadCacheState(store, cacheState);
}

/** The saved settings are only defaults, so that a service can still pass its own. */
function create(name: string, header: StoreHeader, { directory, capacity, spill }: Options): Store {
  const defaults: CreationDefaults = { [DEFAULTS]: { capacity: header.capacity, maxObjects: header.maxObjects } };
  return openMessages(name, { directory, capacity, spill, ...defaults });
}

/** Opens the store if it exists. It adopts --capacity and --spill, unless a process has stated other values. */
function openExisting(name: string, { directory, capacity, spill }: Options): Store | undefined {
  try {
    return openMessages(name, { directory, capacity, spill, mustExist: true });
  } catch (error) {
    if (error instanceof SpillOptionsError && spill !== undefined) return openExisting(name, { directory, capacity });
    if (error instanceof CapacityError && capacity !== undefined) return openExisting(name, { directory, spill });
    if (error instanceof StoreNotFoundError) return undefined;
    throw error;
  }
}

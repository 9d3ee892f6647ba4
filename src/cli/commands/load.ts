import { StoreNotFoundError } from "../../base/errors.ts";
import { parseSize } from "../../base/size.ts";
import { cacheNameOf } from "../../cache/entries.ts";
import { loadCacheState } from "../../cache/saved-state.ts";
import { explainFormat } from "../../forms/file-formats.ts";
import { ObjectRef } from "../../object/ref.ts";
import { openMessages, Store } from "../../store/store.ts";
import { SavedStore } from "../../transfer/load.ts";
import { collect, command, DIRECTORY_OPTION, JSON_OPTION } from "../shared/command.ts";
import { readingFile, useCommandFor } from "../shared/files.ts";
import { interruptible } from "../shared/interrupt.ts";
import { print, printable, printJson, report } from "../shared/output.ts";
import { showProgress } from "../shared/progress.ts";
import { AS_IS, type StoreOptions } from "../shared/store-options.ts";
import { counted } from "../shared/text.ts";

interface Options extends StoreOptions {
  capacity?: string;
  spill?: string[];
  replace?: true;
}

export const load = command("load", {
  usage: "FILE [STORE]",
  summary: "restore a store from a saved file",
  about:
    "Loads a file written by `plasmid save` into a store, with the names, pins and refs of its objects. STORE " +
    "defaults to the name of the saved store, and is created with the saved capacity if it does not exist. Each " +
    "object is verified before clients can see it. If the load fails, the loaded objects are removed, except " +
    "with --replace, because the objects they replaced are already gone.",
  examples: ["plasmid load main.save", "zstd -dc main.save.zst | plasmid load - copy --capacity 2GiB"],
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
  .option("--store <NAME>", "alternative to STORE")
  .option(...DIRECTORY_OPTION)
  .option(...JSON_OPTION)
  .action(async (file: string, name: string | undefined, options: Options) => {
    const loaded = await interruptible(signal =>
      readingFile(file, async reader => {
        const saved = await SavedStore.open(reader, head => explainFormat(head, "save", useCommandFor));
        const target = openTarget(name ?? options.store ?? saved.header.store, saved, options);
        signal.addEventListener("abort", () => target.undo());
        using _ = showProgress(`loading ${target.store.name}`, () => ({ bytes: reader.position }));
        try {
          const objects = await saved.load(target.store, options.replace === true, ref => target.onLoaded(ref));
          const { name } = target.store;
          if (cacheNameOf(name) !== undefined) finishCache(target.store, saved);
          target.store.close();
          return { name, objects };
        } catch (error) {
          target.undo();
          throw error;
        }
      }),
    );
    if (options.json) printJson(loaded);
    else print(`${printable(loaded.name)}: ${counted(loaded.objects, "object")} loaded`);
  });

function finishCache(store: Store, { cacheState }: SavedStore): void {
  const obstacle = loadCacheState(store, cacheState);
  if (obstacle !== undefined)
    report(
      `${obstacle}, so deleted or expired values may be back, and may ignore their tags. Call clear() if that matters`,
    );
}

/** The store being loaded into. */
interface LoadTarget {
  store: Store;
  onLoaded(ref: ObjectRef): void;
  /** Removes the loaded objects, or the store if it is new. */
  undo(): void;
}

function openTarget(
  name: string,
  { header }: SavedStore,
  { directory, capacity, spill, replace }: Options,
): LoadTarget {
  const existing = openExisting(name, directory);
  if (existing !== undefined) {
    const loaded: string[] = [];
    return {
      store: existing,
      onLoaded: ref => loaded.push(ref.toString()),
      undo() {
        if (existing.closed) return;
        // Free the loaded objects that have not been evicted. With --replace, free none: the objects they replaced are
        // gone, and a replacement may contain other loaded objects.
        if (!replace) for (const text of loaded) existing.free(ObjectRef.parse(text));
        existing.close();
      },
    };
  }
  const { maxObjects } = header;
  const size = capacity === undefined ? header.capacity : parseSize(capacity);
  const store = openMessages(name, { directory, capacity: size, maxObjects, ...(spill && { spill }) });
  return {
    store,
    onLoaded: () => {},
    undo() {
      if (store.closed) return;
      store.close();
      Store.destroy(name, { directory });
    },
  };
}

function openExisting(name: string, directory: string | undefined): Store | undefined {
  try {
    return openMessages(name, { directory, ...AS_IS });
  } catch (error) {
    if (error instanceof StoreNotFoundError) return undefined;
    throw error;
  }
}

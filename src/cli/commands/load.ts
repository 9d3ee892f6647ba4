import { StoreNotFoundError } from "../../base/errors.ts";
import { explainFormat } from "../../forms/file-formats.ts";
import { ObjectRef } from "../../object/ref.ts";
import { parseSize } from "../../store/size.ts";
import { openMessages, Store } from "../../store/store.ts";
import { SavedStore } from "../../transfer/load.ts";
import { command, DIRECTORY_OPTION, JSON_OPTION } from "../frame/command.ts";
import { readingFile, useCommandFor } from "../frame/files.ts";
import { interruptible } from "../frame/interrupt.ts";
import { print, printJson } from "../frame/output.ts";
import { printable } from "../frame/printable.ts";
import { Progress } from "../frame/progress.ts";
import { countOf } from "../frame/text.ts";
import { collect } from "../frame/values.ts";

interface Options {
  store?: string;
  directory?: string;
  capacity?: string;
  spill?: string[];
  replace?: true;
  json?: true;
}

export const load = command("load", {
  usage: "FILE [STORE]",
  summary: "make a store of a saved file",
  about:
    "Puts the objects of a file from `plasmid save` into a store, with their names, pins and refs. STORE is by default the name of the saved one. A " +
    "missing store is made with the saved capacity. Each object is checked before any program can see it. If the load fails, its objects are " +
    "removed again. With --replace they stay, because what they replaced is gone.",
  examples: ["plasmid load main.save", "zstd -dc main.save.zst | plasmid load - copy --capacity 2GiB"],
})
  .argument("<file>")
  .argument("[store]")
  .option("--capacity <SIZE>", "size of a new store, such as 2GiB")
  .option(
    "--spill <DIR>",
    "folder on disk for objects of a new store that do not fit into memory; can be repeated",
    collect,
  )
  .option("--replace", "replace objects that have a saved name")
  .option("--store <NAME>", "the store, instead of STORE")
  .option(...DIRECTORY_OPTION)
  .option(...JSON_OPTION)
  .action(async (file: string, name: string | undefined, options: Options) => {
    const loaded = await interruptible(signal =>
      readingFile(file, async reader => {
        const saved = await SavedStore.open(reader, head => explainFormat(head, "save", useCommandFor));
        const target = openTarget(name ?? options.store ?? saved.header.store, saved, options);
        signal.addEventListener("abort", () => target.undo());
        using _ = new Progress(`loading ${target.store.name}`, () => ({ bytes: reader.position }));
        try {
          const objects = await saved.load(target.store, options.replace === true, ref => target.made(ref));
          const { name } = target.store;
          target.store.close();
          return { name, objects };
        } catch (error) {
          target.undo();
          throw error;
        }
      }),
    );
    if (options.json) printJson(loaded);
    else print(`${printable(loaded.name)}: ${countOf(loaded.objects)} loaded`);
  });

/** A store that is being filled. */
interface LoadTarget {
  store: Store;
  made(ref: ObjectRef): void;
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
    const made: string[] = [];
    return {
      store: existing,
      made: ref => made.push(ref.toString()),
      undo() {
        if (existing.closed) return;
        // An object that was dropped for space is gone already. One that replaced another is the only version left, and may contain the others.
        if (!replace) for (const text of made) existing.free(ObjectRef.parse(text));
        existing.close();
      },
    };
  }
  const { maxObjects } = header;
  const size = capacity === undefined ? header.capacity : parseSize(capacity);
  const store = openMessages(name, { directory, capacity: size, maxObjects, ...(spill && { spill }) });
  return {
    store,
    made: () => {},
    undo() {
      if (store.closed) return;
      store.close();
      Store.destroy(name, { directory });
    },
  };
}

function openExisting(name: string, directory: string | undefined): Store | undefined {
  try {
    return openMessages(name, { directory, mustExist: true, convert: false });
  } catch (error) {
    if (error instanceof StoreNotFoundError) return undefined;
    throw error;
  }
}

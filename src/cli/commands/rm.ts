import {
  CacheKey,
  type CacheOptions,
  cacheOf,
  isAboutKeys,
  NAMESPACE_OPTION,
  withCacheStore,
} from "../shared/cache-key.ts";
import { collect, Failure, UsageError } from "../shared/command.ts";
import { interruptible } from "../shared/interrupt.ts";
import { printJson, report } from "../shared/output.ts";
import { forEachTarget, openToChange, type StoreOptions, storeCommand, updateName } from "../shared/store-options.ts";

interface Options extends StoreOptions, CacheOptions {
  key?: string[];
  pin: boolean;
}

export const rm = storeCommand("rm", {
  usage: "NAME...",
  summary: "remove objects, entries of a map or set, or keys of a cache",
  about:
    "Removes objects, even if they are pinned or in use. Existing views remain readable. NAME may also be a " +
    "ref, as shown by `plasmid ls`. With --key, removes only these entries of a SharedMap or SharedSet, all at once. " +
    "If a key is missing, nothing changes and the exit code is 1. " +
    "With --cache, each NAME is a key. As with `cache.delete`, a value that is being computed will not be stored.",
  examples: [
    "plasmid rm results/old --store main",
    "plasmid rm catalog --key sku-17 --key sku-20 --store main",
    "plasmid rm /users /groups --cache pages",
  ],
})
  .argument("<name...>")
  .option("--key <KEY>", "remove only this entry, spelled as for get; repeat it for several entries", collect)
  .option("--no-pin", "with --key: let a full store evict the new version")
  .option("--cache <NAME>", "delete keys of this cache, instead of objects of --store")
  .option(...NAMESPACE_OPTION)
  .action(async (names: string[], options: Options) => {
    if (!options.pin && options.key === undefined) throw new UsageError("--no-pin needs --key");
    if (isAboutKeys(options)) return removeKeys(names, withCacheStore(options));
    if (options.key !== undefined) return await removeEntries(names, options.key, options);
    const missing: string[] = [];
    forEachTarget(options, names, (store, target, text) => {
      const key = CacheKey.find(store, text);
      key?.delete(options.directory);
      const isFreed = key !== undefined || store.free(target);
      if (!isFreed) missing.push(String(target));
      return isFreed;
    });
    if (missing.length > 0) throw new Failure(`there is no object ${missing.map(name => `"${name}"`).join(", ")}`);
  });

function removeKeys(names: string[], options: Options): void {
  if (options.key !== undefined) throw new UsageError("--key does not apply to a cache: pass its keys as arguments");
  using store = openToChange(options);
  for (const name of names) {
    const key = new CacheKey(cacheOf(store), name, options.namespace);
    if (!key.delete(options.directory)) {
      report(key.missing().message);
      process.exitCode = 1;
    } else if (options.json) printJson({ name });
  }
}

async function removeEntries(names: string[], keys: string[], options: Options): Promise<void> {
  if (names.length > 1) throw new UsageError("--key changes one object: for several keys, repeat --key");
  const name = names[0]!;
  // Removing whole objects should not have to load the collections.
  const { withoutSpelled } = await import("../../formats/change-collection.ts");
  using store = openToChange(options);
  const change = (old: unknown) => withoutSpelled(old, keys, { store: store.name, name });
  await interruptible(signal => updateName(store, name, change, { pin: options.pin && "name", signal }));
  if (options.json) printJson({ name });
}

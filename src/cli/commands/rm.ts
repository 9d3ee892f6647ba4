import { collect, Failure, UsageError } from "../shared/command.ts";
import { interruptible } from "../shared/interrupt.ts";
import { printJson } from "../shared/output.ts";
import { forEachTarget, openStore, type StoreOptions, storeCommand } from "../shared/store-options.ts";
import { updateName } from "../shared/update.ts";

export const rm = storeCommand("rm", {
  usage: "NAME...",
  summary: "remove objects, or entries of a map or set",
  about:
    "Removes objects, even if they are pinned or in use. Existing views remain readable. NAME may also be a " +
    "ref, as shown by `plasmid ls`. With --key, removes only these entries of a SharedMap or SharedSet, all at once, " +
    "and the name keeps its pin. If a key is missing, nothing changes and the exit code is 1.",
  examples: ["plasmid rm results/old --store main", "plasmid rm catalog --key sku-17 --key sku-20 --store main"],
})
  .argument("<name...>")
  .option("--key <KEY>", "remove only this entry, spelled as for get; repeat it for several entries", collect)
  .action(async (names: string[], options: StoreOptions & { key?: string[] }) => {
    if (options.key !== undefined) return await removeEntries(names, options.key, options);
    const missing: string[] = [];
    forEachTarget(options, names, (store, target) => {
      const isFreed = store.free(target);
      if (!isFreed) missing.push(String(target));
      return isFreed;
    });
    if (missing.length > 0) throw new Failure(`there is no object ${missing.map(name => `"${name}"`).join(", ")}`);
  });

async function removeEntries(names: string[], keys: string[], options: StoreOptions): Promise<void> {
  if (names.length > 1) throw new UsageError("--key changes one object: for several keys, repeat --key");
  const name = names[0]!;
  // Removing whole objects should not have to load the collections.
  const { withoutSpelled } = await import("../../forms/change-collection.ts");
  using store = openStore(options);
  const change = (old: unknown) => withoutSpelled(old, keys, { store: store.name, name });
  await interruptible(signal => updateName(store, name, change, { signal }));
  if (options.json) printJson({ name });
}

import { Failure } from "../shared/command.ts";
import { forEachTarget, type StoreOptions, storeCommand } from "../shared/store-options.ts";

export const rm = storeCommand("rm", {
  usage: "NAME...",
  summary: "remove objects",
  about:
    "Removes objects, even if they are pinned or in use. Existing views remain readable. NAME may also be a " +
    "ref, as shown by `plasmid ls`.",
  examples: ["plasmid rm results/old --store main"],
})
  .argument("<name...>")
  .action((names: string[], options: StoreOptions) => {
    const missing: string[] = [];
    forEachTarget(options, names, (store, target) => {
      const isFreed = store.free(target);
      if (!isFreed) missing.push(String(target));
      return isFreed;
    });
    if (missing.length > 0) throw new Failure(`there is no object ${missing.map(name => `"${name}"`).join(", ")}`);
  });

import { forEachTarget, type StoreOptions, storeCommand } from "../shared/store-options.ts";

export const touch = storeCommand("touch", {
  usage: "NAME...",
  summary: "mark objects as recently used",
  about:
    "Marks each object as recently used, without reading it. A full store evicts it after " +
    "the objects that have not been used recently.",
  examples: ["plasmid touch models/latest --store main"],
})
  .argument("<name...>")
  .action((names: string[], options: StoreOptions) => {
    forEachTarget(options, names, (store, target) => store.touch(target));
  });

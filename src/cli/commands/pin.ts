import { forEachTarget, type StoreOptions, storeCommand } from "../shared/store-options.ts";

export const pin = storeCommand("pin", {
  usage: "NAME...",
  summary: "keep objects until they are unpinned",
  about:
    "Adds a pin to each object. The object stays in the store until every pin is removed, or the object itself " +
    "is.",
  examples: ["plasmid pin models/latest --store main"],
})
  .argument("<name...>")
  .action((names: string[], options: StoreOptions) => {
    forEachTarget(options, names, (store, target) => store.pin(target));
  });

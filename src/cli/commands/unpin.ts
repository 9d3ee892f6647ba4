import { forEachTarget, type StoreOptions, storeCommand } from "../shared/store-options.ts";

export const unpin = storeCommand("unpin", {
  usage: "NAME...",
  summary: "remove a pin from objects",
  about:
    "Removes one pin from each object. Without pins, a named object may be evicted when the store needs space, and an unnamed one goes with its last holder.",
  examples: ["plasmid unpin models/latest --store main"],
})
  .argument("<name...>")
  .action((names: string[], options: StoreOptions) => {
    // Pass the unparsed string: one from `ref.export()` can say which pin to remove, and parsing would lose that.
    forEachTarget(options, names, (store, _, text) => store.unpin(text));
  });

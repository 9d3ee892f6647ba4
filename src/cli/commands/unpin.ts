import { command } from "../frame/command.ts";
import { forEachTarget, type StoreOptions, withStoreOptions } from "../frame/store-options.ts";

export const unpin = withStoreOptions(
  command("unpin", {
    usage: "NAME...",
    summary: "remove a pin of objects",
    about: "Removes a pin of each object. The store may drop an object without pins when it needs space.",
    examples: ["plasmid unpin models/latest --store main"],
  }),
)
  .argument("<name...>")
  .action((names: string[], options: StoreOptions) => {
    // The text of an exported ref may name its pin, and the parsed ref does not.
    forEachTarget(options, names, (store, _, text) => store.unpin(text));
  });

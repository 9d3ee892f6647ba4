import { Store } from "../../store/store.ts";
import { command, DIRECTORY_OPTION, JSON_OPTION } from "../frame/command.ts";
import { UsageError } from "../frame/errors.ts";
import { printJson } from "../frame/output.ts";
import { type StoreOptions, storeNamesOf } from "../frame/store-options.ts";

export const destroy = command("destroy", {
  usage: "STORE...",
  summary: "remove whole stores",
  about:
    "Removes stores with all their objects. Programs that have one open get an error at their next call; their views stay good.",
  examples: ["plasmid destroy scratch"],
})
  .argument("[store...]")
  .option("--store <NAME>", "the store, instead of a STORE; PLASMID_STORE does not count here")
  .option(...DIRECTORY_OPTION)
  .option(...JSON_OPTION)
  .action((given: string[], { store, directory, json }: StoreOptions) => {
    const names = storeNamesOf(given, { store });
    if (names.length === 0) throw new UsageError("name the store: plasmid destroy STORE");
    for (const name of names) {
      Store.destroy(name, { directory });
      if (json) printJson({ name });
    }
  });

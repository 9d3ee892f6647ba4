import { rmSync } from "node:fs";
import { lineageFileOf } from "../../cluster/lineage/file.ts";
import { Store } from "../../store/store.ts";
import { command, DIRECTORY_OPTION, JSON_OPTION, UsageError } from "../shared/command.ts";
import { printJson } from "../shared/output.ts";
import { type StoreOptions, storeNamesOf } from "../shared/store-options.ts";

export const destroy = command("destroy", {
  usage: "STORE...",
  summary: "delete entire stores",
  about:
    "Deletes stores and all their objects. Clients that have one open get an error on their next call, but " +
    "their views remain valid.",
  examples: ["plasmid destroy scratch"],
})
  .argument("[store...]")
  .option("--store <NAME>", "alternative to STORE; PLASMID_STORE is ignored")
  .option(...DIRECTORY_OPTION)
  .option(...JSON_OPTION)
  .action((args: string[], { store, directory, json }: StoreOptions) => {
    const names = storeNamesOf(args, { store });
    if (names.length === 0) throw new UsageError("name the store: plasmid destroy STORE");
    for (const name of names) {
      Store.destroy(name, { directory });
      rmSync(lineageFileOf(name, directory), { force: true });
      if (json) printJson({ name });
    }
  });

import { printable } from "../../base/text/printable.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import type { StoreStats } from "../../store/admin/stats.ts";
import { print, printJson } from "../shared/output.ts";
import { openStore, type StoreOptions, storeCommand } from "../shared/store-options.ts";

const BYTES = new Set<keyof StoreStats>([
  "capacity",
  "committed",
  "used",
  "largest",
  "metadata",
  "file",
  "quota",
  "charged",
  "spilledBytes",
  "diskBytes",
]);

export const stat = storeCommand("stat", {
  usage: "[STORE]",
  summary: "print a store's statistics",
  about: "Prints the statistics that `store.stats()` returns. The client count includes this command.",
  examples: ["plasmid stat main", "plasmid stat main --json | jq .used"],
})
  .argument("[store]")
  .action((name: string | undefined, options: StoreOptions) => {
    using store = openStore({ ...options, store: name ?? options.store });
    const stats = store.stats();
    if (options.json) {
      printJson({ name: store.name, ...stats });
      return;
    }
    const lines = Object.entries(stats).map(([key, value]: [string, number]) => {
      const isSize = BYTES.has(key as keyof StoreStats) && value >= 1024;
      return `  ${key.padEnd(16)} ${value}${isSize ? ` (${formatBytes(value)})` : ""}`;
    });
    print([printable(store.name), ...lines].join("\n"));
  });

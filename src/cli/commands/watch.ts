import { formatBytes } from "../../base/units/size-text.ts";
import type { StoreEvent } from "../../store/wait/events.ts";
import { collect } from "../shared/command.ts";
import { untilInterrupted } from "../shared/interrupt.ts";
import { print, printJson } from "../shared/output.ts";
import { openStore, type StoreOptions, storeCommand } from "../shared/store-options.ts";
import { namespaceNote, objectLabel } from "../shared/text.ts";

interface Options extends StoreOptions {
  kind?: Exclude<StoreEvent["kind"], "gap" | "existing">[];
  existing?: true;
}

export const watch = storeCommand("watch", {
  usage: "[STORE]",
  summary: "stream a store's events",
  about:
    "Prints a line for each object that is put, evicted, spilled, restored, freed or lost, and for each process " +
    "that dies. Runs until Ctrl-C.",
  examples: ["plasmid watch main", "plasmid watch main --kind seal --json"],
})
  .argument("[store]")
  .option("--kind <KIND>", "only seal, evict, spill, restore, free, lost or death; can be repeated", collect)
  .option("--existing", "list existing objects first")
  .action(async (name: string | undefined, options: Options) => {
    using store = openStore({ ...options, store: name ?? options.store });
    const { kind: kinds, existing } = options;
    await untilInterrupted(async signal => {
      for await (const event of store.subscribe({ kinds, existing, signal })) {
        if (options.json) printJson(event);
        else print(lineOf(event));
      }
      signal.throwIfAborted();
    });
  });

function lineOf(event: StoreEvent): string {
  if (event.kind === "gap") return `gap: ${event.missed} events were dropped`;
  const start = `${event.time.toISOString()} ${event.kind.padEnd(8)} ${String(event.pid).padStart(8)}`;
  if (event.kind === "death") return `${start}${namespaceNote(event)}`;
  return `${start} ${formatBytes(event.bytes).padStart(10)}  ${objectLabel(event)}${namespaceNote(event)}`;
}

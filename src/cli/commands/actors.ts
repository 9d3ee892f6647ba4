import { printable } from "../../base/text/printable.ts";
import type { StoppedActor } from "../../server/routes/stop-work.ts";
import { reportOf, stopEach, type TaskOptions, taskCommand } from "../shared/cluster-server.ts";
import { print, printJson } from "../shared/output.ts";
import { printableTable } from "../shared/text.ts";

interface Options extends TaskOptions {
  stop?: string[];
}

export const actors = taskCommand("actors", {
  usage: "[OPTION...]",
  summary: "list or stop the actors on the local server",
  about:
    "Lists the live actors of `plasmid serve --workers N`, with the node, state and pending calls of each. A detached " +
    "actor is marked as outdated if its source files have changed since it started. --stop disposes of an actor, " +
    "which does not restart, and waits for its end. A name also finds an actor on another node. Exits with 1 if " +
    "there is no such actor.",
  examples: ["plasmid actors", "plasmid actors --json | jq -r .name", "plasmid actors --stop visits"],
})
  .option("--stop <NAME...>", "stop the actors with these names or IDs")
  .action(async (options: Options) => {
    if (options.stop === undefined) await list(options);
    else await stopEach("actors", options.stop, options, options.json ? printJson : printStopped);
  });

function printStopped({ id, name, node }: StoppedActor): void {
  print(printable(`Actor ${name ?? id} has stopped${node === undefined ? "" : ` on node ${node}`}.`));
}

async function list(options: Options): Promise<void> {
  const { actors: found, node: here } = await reportOf(options, 0);
  if (options.json) {
    for (const actor of found) printJson(actor);
    return;
  }
  const rows = found.map(({ id, type, name, pid, calls, restarts, isOutdated, node, state, note }) => [
    type,
    name === undefined ? "–" : name,
    pid === 0 ? "–" : String(pid),
    String(calls),
    String(restarts),
    id,
    (state === "waiting" ? undefined : (node ?? here)) ?? "–",
    state,
    [note, isOutdated && "outdated code"].filter(Boolean).join("; "),
  ]);
  print(printableTable(["ACTOR", "NAME", "PROCESS", "CALLS", "RESTARTS", "ID", "NODE", "STATE", "NOTE"], rows));
}

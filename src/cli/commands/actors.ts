import { reportOf, type TaskOptions, taskCommand } from "../shared/cluster-server.ts";
import { print, printJson } from "../shared/output.ts";
import { printableTable } from "../shared/text.ts";

export const actors = taskCommand("actors", {
  usage: "[OPTION...]",
  summary: "list the actors on the local server",
  about:
    "Lists the live actors of `plasmid serve --workers N`, with the number of pending calls for each. A detached " +
    "actor is marked as outdated if its source files have changed since it started.",
  examples: ["plasmid actors", "plasmid actors --json | jq -r .name"],
}).action(async (options: TaskOptions) => {
  const { actors: found } = await reportOf(options);
  if (options.json) {
    for (const actor of found) printJson(actor);
    return;
  }
  const rows = found.map(({ type, name, pid, calls, restarts, isOutdated }) => [
    type,
    name === undefined ? "–" : name,
    String(pid),
    String(calls),
    String(restarts),
    isOutdated ? "outdated code" : "",
  ]);
  print(printableTable(["ACTOR", "NAME", "PROCESS", "CALLS", "RESTARTS", "NOTE"], rows));
});

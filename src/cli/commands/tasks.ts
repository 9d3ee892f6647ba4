import { formatBytes } from "../../base/size-text.ts";
import { reportOf, type TaskOptions, taskCommand } from "../shared/cluster-server.ts";
import { print, printJson } from "../shared/output.ts";
import { printableTable } from "../shared/text.ts";

export const tasks = taskCommand("tasks", {
  usage: "[OPTION...]",
  summary: "list the tasks on the local server",
  about: "Lists the workers of `plasmid serve --workers N` and the unfinished tasks.",
  examples: ["plasmid tasks", "plasmid tasks --json | jq .workers"],
}).action(async (options: TaskOptions) => {
  const report = await reportOf(options);
  if (options.json) {
    const { actors: _actors, ...rest } = report;
    printJson(rest);
    return;
  }
  const { waiting, running, done, failed, workers, tasks: found } = report;
  print(`${waiting} waiting, ${running} running, ${done} done, ${failed} of them failed\n`);
  const rowOf = ({ pid, tasks: count, finished, rss }: (typeof workers)[number]) => [
    String(pid),
    String(count),
    String(finished),
    rss === 0 ? "–" : formatBytes(rss),
  ];
  print(printableTable(["WORKER", "TASKS", "FINISHED", "MEMORY"], workers.map(rowOf)));
  if (found.length === 0) return;
  const rows = found.map(({ task, state, pid }) => [task, state, pid === 0 ? "–" : String(pid)]);
  print(`\n${printableTable(["TASK", "STATE", "WORKER"], rows)}`);
});

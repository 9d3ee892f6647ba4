import { printable } from "../../base/text/printable.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { unixMs } from "../../runtime/process/process.ts";
import type { CancelledTask } from "../../server/routes/stop-work.ts";
import { reportOf, stopEach, type TaskOptions, taskCommand } from "../shared/cluster-server.ts";
import { count, UsageError } from "../shared/command.ts";
import { print, printJson } from "../shared/output.ts";
import { formatAge, printableTable } from "../shared/text.ts";

const DEFAULT_LIMIT = 1000;

interface Options extends TaskOptions {
  cancel?: string[];
  limit?: number;
}

export const tasks = taskCommand("tasks", {
  usage: "[OPTION...]",
  summary: "list or cancel the tasks on the local server",
  about:
    "Counts the calls of each task and method on `plasmid serve --workers N`. Lists its groups, the deaths of actors, " +
    "the workers and the unfinished tasks, running ones first. A task's AGE counts from " +
    "when its arguments were ready. --cancel aborts a task's signal, and stops it by force a second later. Its " +
    "caller gets a TaskCancelledError, and it is not retried. In a cluster, use the task's own node or the one that " +
    "runs it. Exits with 1 if a task is unknown or has already ended.",
  examples: [
    "plasmid tasks",
    "plasmid tasks --json | jq .workers",
    "plasmid tasks --cancel 5f0c1e7a9b3d4c2e8a6f1d0b7c9e3a24",
  ],
})
  .option("--cancel <ID...>", "cancel these tasks; the ref of a task's result also works")
  .option("--limit <N>", `list at most N tasks (default: ${DEFAULT_LIMIT})`, count("--limit"))
  .action(async (options: Options) => {
    if (options.cancel === undefined) return await list(options);
    if (options.limit !== undefined) throw new UsageError("--limit does not apply to --cancel");
    await stopEach("tasks", options.cancel, options, options.json ? printJson : printCancelled);
  });

const OUTCOMES = {
  cancelled: "was cancelled",
  done: "has returned a value before it could be stopped",
  cancelling: "is being cancelled: its worker or node has not answered yet",
} as const;

function printCancelled({ id, task, state }: CancelledTask): void {
  print(printable(`Task ${task} (${id}) ${OUTCOMES[state]}.`));
}

function printTable(columns: string[], rows: (string | number)[][]): void {
  const texts = rows.map(row => row.map(String));
  if (rows.length > 0) print(`${printableTable(columns, texts)}\n`);
}

async function list(options: Options): Promise<void> {
  const { limit = DEFAULT_LIMIT } = options;
  const report = await reportOf(options, limit);
  if (options.json) {
    const { actors: _actors, ...rest } = report;
    printJson(rest);
    return;
  }
  const { waiting, running, done, failed, cancelled, calls, groups, deaths, workers, tasks: found } = report;
  const finished = `${done - failed - cancelled} done, ${failed} failed, ${cancelled} cancelled`;
  print(`${waiting} waiting, ${running} running, ${finished}\n`);
  printTable(
    ["CALLS OF", "WAITING", "RUNNING", "DONE", "FAILED", "CANCELLED", "MEDIAN"],
    calls.map(({ task, waiting, running, succeeded, failed, cancelled, medianMs }) => [
      ...[task, waiting, running, succeeded, failed, cancelled],
      medianMs === null ? "–" : `${Number(medianMs.toPrecision(3))} ms`,
    ]),
  );
  printTable(
    ["GROUP", "ACTORS", "WAITING", "RUNNING"],
    groups.map(({ type, actors, waiting, running }) => [type, actors.length, waiting, running]),
  );
  printTable(
    ["DEATH OF", "PROCESS", "AGE", "THEN", "CAUSE"],
    deaths.map(({ type, name = type, pid, atMs, willRestart, cause }) => [
      ...[name, pid || "–", formatAge(unixMs() - atMs), willRestart ? "restarted" : "stopped"],
      cause.replace(/\s+/g, " "),
    ]),
  );
  const rowOf = ({ pid, tasks: count, finished, rss }: (typeof workers)[number]) => [
    String(pid),
    String(count),
    String(finished),
    rss === 0 ? "–" : formatBytes(rss),
  ];
  print(printableTable(["WORKER", "TASKS", "FINISHED", "MEMORY"], workers.map(rowOf)));
  if (found.length === 0) return;
  const rows = found.map(({ id, task, state, pid, ageMs, node, waitsFor }) => [
    task,
    waitsFor ? `waits for ${waitsFor}` : state === "away" && node ? "assigned" : state,
    node === undefined ? (pid === 0 ? "–" : String(pid)) : `on ${node}`,
    ageMs === null ? "–" : formatAge(ageMs),
    id,
  ]);
  print(`\n${printableTable(["TASK", "STATE", "WORKER", "AGE", "ID"], rows)}`);
  if (found.length === limit && found.length < waiting + running) print("… and more: use --limit");
}

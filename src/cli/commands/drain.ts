import { pause } from "../../base/async/race.ts";
import { printable } from "../../base/text/printable.ts";
import { ProgressLine } from "../../base/text/progress-line.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import type { DrainStatus } from "../../cluster/drain/drain.ts";
import { now } from "../../runtime/time/clock.ts";
import type { LocalServer } from "../../store/cluster-client/local-server.ts";
import type { EndingActor } from "../../tasks/host/actors.ts";
import { type ClusterOptions, clusterCommand, serverOf } from "../shared/cluster-server.ts";
import { Failure, time } from "../shared/command.ts";
import { interruptible } from "../shared/interrupt.ts";
import { print, printJson, writeError } from "../shared/output.ts";
import { counted } from "../shared/text.ts";

const PATH = "/v1/cluster/drain";
const POLL_MS = 100;

/** Minimum interval between two lines of progress when the output is not a terminal. */
const LOG_INTERVAL_MS = 2000;

interface Options extends ClusterOptions {
  timeout?: number;
  cancel?: true;
  force?: true;
}

export const drain = clusterCommand("drain", {
  usage: "[OPTION...]",
  summary: "retire this node without losing objects",
  about:
    "Stops the local node from taking tasks, waits for the running ones, moves the actors that other nodes have placed here if they have restarts left and another node has room, and hands the objects that are pinned, " +
    "published or needed elsewhere over to the other nodes. Exits with 0 once that is done, and with 1 if the other " +
    "nodes cannot take the objects. It also exits with 1, but leaves the node drained, if something cannot move and would end with the node: other actors, channels, " +
    "counters, or objects with only a local name. After a timeout or Ctrl-C the server continues: run the command " +
    "again to wait for it, or with --cancel.",
  examples: ["plasmid drain && systemctl poweroff", "plasmid drain --timeout 10m --json", "plasmid drain --cancel"],
})
  .option("--timeout <TIME>", "maximum time to wait, such as 30s or 2m (default: no limit)", time("--timeout"))
  .option("--force", "exit with 0 even if something would end with the node")
  .option("--cancel", "put the node back into service")
  .action(async (options: Options) => {
    const server = serverOf(options);
    if (options.cancel) {
      const status = await server.request<DrainStatus>("DELETE", PATH);
      return options.json ? printJson(status) : print("The node is in service.");
    }
    const deadline = now() + (options.timeout ?? Number.POSITIVE_INFINITY);
    const status = await interruptible(signal => follow(server, deadline, signal));
    if (options.json) printJson(status);
    if (status.state === "failed")
      throw new Failure(`${status.detail}. The node is back in service, and nothing is lost`);
    if (status.state === "active") throw new Failure("the drain was cancelled, or the server was restarted");
    if (status.state === "draining")
      throw new Failure(`timed out: ${describe(status)}. The server continues; stop it with plasmid drain --cancel`);
    const losses = lossesOf(status);
    if (!options.json) print(`${describe(status)}. ${verdictOf(losses)}`);
    if (losses.length > 0 && !options.force)
      throw new Failure(
        "switching this node off would lose what cannot move. Pass --force to accept that, or --cancel to put the node back into service",
      );
  });

/** Starts the drain, and shows its progress until it ends or the deadline passes. */
async function follow(server: LocalServer, deadline: number, signal: AbortSignal): Promise<DrainStatus> {
  const line = new ProgressLine();
  let loggedAt = now();
  let status = await server.request<DrainStatus>("POST", PATH, { signal });
  try {
    while (status.state === "draining" && now() < deadline) {
      if (process.stderr.isTTY) {
        line.update(printable(describe(status)));
      } else if (now() - loggedAt >= LOG_INTERVAL_MS) {
        writeError(`${printable(describe(status))}\n`);
        loggedAt = now();
      }
      await pause(Math.min(POLL_MS, deadline - now()), signal);
      status = await server.request<DrainStatus>("GET", PATH, { signal });
    }
    return status;
  } finally {
    line.clear();
  }
}

function describe(status: DrainStatus): string {
  const { movedObjects, movedBytes, remainingObjects, remainingBytes, remainingTasks, detail } = status;
  return [
    `${counted(movedObjects, "object")} (${formatBytes(movedBytes)}) handed over`,
    ...(remainingObjects > 0 ? [`${remainingObjects} (${formatBytes(remainingBytes)}) left`] : []),
    ...(remainingTasks > 0 ? [`${counted(remainingTasks, "task")} unfinished`] : []),
    ...(detail === undefined ? [] : [detail]),
  ].join(", ");
}

function lossesOf({ actors, localObjects, localStructures }: DrainStatus): string[] {
  return [
    ...actors.map(describeActor),
    ...(localObjects ? [`${counted(localObjects, "object")} with only a local name`] : []),
    ...(localStructures > 0
      ? [localStructures === 1 ? "1 channel or counter" : `${localStructures} channels or counters`]
      : []),
  ];
}

function verdictOf(losses: readonly string[]): string {
  if (losses.length === 0) return "It is safe to switch this node off.";
  return ["These cannot move, and will end when this node is switched off:", ...losses.map(printable)].join("\n  ");
}

function describeActor({ id, type, name, isDetached, state }: EndingActor): string {
  const fate = state === "waiting" ? "waits for a node with room" : "may not have restarted: ask its owner node";
  const note = state === undefined ? "" : `, which has stopped here and ${fate}`;
  return `${isDetached ? "detached " : ""}actor ${type}${name === undefined ? "" : ` ${JSON.stringify(name)}`} (ID ${id})${note}`;
}

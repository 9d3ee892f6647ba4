import type { Command } from "commander";
import { NodeUnavailableError } from "../../base/errors.ts";
import { formatBytes } from "../../base/size-text.ts";
import { LocalServer, type NodeInfo } from "../../store/cluster/local-server.ts";
import type { HostReport } from "../../tasks/host/task-host.ts";
import { command, type Description, DIRECTORY_OPTION, JSON_OPTION } from "./command.ts";
import { printableTable } from "./text.ts";

export interface ClusterOptions {
  socket?: string;
  directory?: string;
  json?: true;
}

/** Creates a command that queries the local server about its cluster. */
export function clusterCommand(name: string, description: Description): Command {
  return withServerOptions(command(name, description));
}

function withServerOptions(command: Command): Command {
  return command
    .option("--socket <PATH>", "Unix socket of the server (default: serve.sock in the store directory)")
    .option(...DIRECTORY_OPTION)
    .option(...JSON_OPTION);
}

export function serverOf({ socket, directory }: ClusterOptions): LocalServer {
  return new LocalServer(undefined, {
    ...(socket !== undefined && { socket }),
    ...(directory !== undefined && { directory }),
  });
}

/** Formats a table of nodes. An asterisk marks the local one. */
export function formatNodes(nodes: readonly NodeInfo[]): string {
  const rows = nodes.map(({ id, name, address, used, capacity, state, isSelf }) => [
    `${isSelf ? "*" : " "} ${name}`,
    id,
    address,
    `${formatBytes(used)} of ${formatBytes(capacity)}`,
    state,
  ]);
  return printableTable(["  NAME", "NODE", "ADDRESS", "USED", "STATE"], rows);
}

export interface TaskOptions extends ClusterOptions {
  store?: string;
}

/** Creates a command that queries the local server about its tasks. */
export function taskCommand(name: string, description: Description): Command {
  const about = "the store (default: PLASMID_STORE, or the first one)";
  return withServerOptions(command(name, description).option("--store <NAME>", about));
}

/** Asks the server for its tasks and actors. @throws NodeUnavailableError, or an error from the server */
export async function reportOf(options: TaskOptions): Promise<HostReport> {
  const server = serverOf(options);
  const { stores } = await server.request<{ stores: { name: string }[] }>("GET", "/v1/stores").catch(explain);
  const store = options.store ?? process.env.PLASMID_STORE ?? stores[0]!.name;
  return await server.request<HostReport>("GET", `/v1/stores/${encodeURIComponent(store)}/tasks`);
}

// Adds a hint to a "server unavailable" error, for users who expect to see a pool that runs inside their application.
function explain(error: unknown): never {
  if (!(error instanceof NodeUnavailableError)) throw error;
  const advice =
    "This command shows only the pool of `plasmid serve --workers N`. For a pool from Pool.open, use pool.progress().";
  throw new NodeUnavailableError(error.message, { cause: error.cause }, advice);
}

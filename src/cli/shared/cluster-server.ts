import type { Command } from "commander";
import { sizeText } from "../../base/size-text.ts";
import { LocalServer, type NodeInfo } from "../../cluster/local-server.ts";
import { DIRECTORY_OPTION, JSON_OPTION } from "./command.ts";
import { printableTable } from "./text.ts";

export interface ClusterOptions {
  socket?: string;
  directory?: string;
  json?: true;
}

/** Adds the options of commands that query the local server about its cluster. */
export function withClusterOptions(command: Command): Command {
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
  const rows = nodes.map(({ id, name, address, used, capacity, isSelf }) => [
    `${isSelf ? "*" : " "} ${name}`,
    id,
    address,
    `${sizeText(used)} of ${sizeText(capacity)}`,
  ]);
  return printableTable(["  NAME", "NODE", "ADDRESS", "USED"], rows);
}

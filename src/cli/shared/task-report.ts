import type { Command } from "commander";
import { NodeUnavailableError } from "../../base/errors.ts";
import type { HostReport } from "../../tasks/host/task-host.ts";
import { type ClusterOptions, serverOf, withClusterOptions } from "./cluster-server.ts";

export interface TaskOptions extends ClusterOptions {
  store?: string;
}

/** Adds the options of commands that query the local server about its tasks. */
export function withTaskOptions(command: Command): Command {
  return withClusterOptions(command.option("--store <NAME>", "the store (default: PLASMID_STORE, or the first one)"));
}

/** Asks the server for its tasks and actors. @throws NodeUnavailableError, or an error from the server */
export async function reportOf(options: TaskOptions): Promise<HostReport> {
  const server = serverOf(options);
  const { stores } = await server.ask<{ stores: { name: string }[] }>("GET", "/v1/stores").catch(explain);
  const store = options.store ?? process.env.PLASMID_STORE ?? stores[0]!.name;
  return await server.ask<HostReport>("GET", `/v1/stores/${encodeURIComponent(store)}/tasks`);
}

// The user may expect to see an application's own pool, which the server knows nothing about.
function explain(error: unknown): never {
  if (!(error instanceof NodeUnavailableError)) throw error;
  const advice =
    "This command shows only the pool of `plasmid serve --workers N`. For a pool from Pool.open, use pool.progress().";
  throw new NodeUnavailableError(error.message, { cause: error.cause }, advice);
}
